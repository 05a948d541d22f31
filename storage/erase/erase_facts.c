#include "storage/erase/erase_facts.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <glib.h>
#include <inttypes.h>
#include <stdio.h>

struct partition_facts {
	uint64_t deleted_accounts; /* the highest count, because a refilled copy starts at 0 */
	bool has_deletion;
	bool had_copy;
	group_set marks;
	group_set claimed;   /* the part of the marks that the current round covers */
	group_set postponed; /* the groups that had no mark when its collection began */
	bool has_group_counts;
	uint64_t deleted_in[GROUPS]; /* as last counted */
};

struct erase_facts {
	char *path;
	const struct erasure_state *state;
	struct partition_facts *partitions;
	bool is_saved;
};

bool erase_facts_has_copy(const struct erase_facts *f, unsigned partition)
{
	return f->state->partitions[partition].in_sync_at != 0;
}

/* ---- the file ---- */

static bool parse_line(const char *line, struct partition_facts *ret)
{
	char *flags;
	uint64_t count = strtoull(line, &flags, 10);

	if (flags == line || strlen(flags) != strlen(" dc\n") || flags[0] != ' ')
		return false;
	*ret = (struct partition_facts){ .deleted_accounts = count,
					 .has_deletion = flags[1] != '.',
					 .had_copy = flags[2] != '.' };
	return true;
}

/* Without counts, the line has only the marks. */
static void put_groups(struct buf *text, const struct partition_facts *p)
{
	buf_printf(text, "%" PRIu32, p->marks);
	for (unsigned g = 1; p->has_group_counts && g < GROUPS; g++)
		buf_printf(text, " %" PRIu64, p->deleted_in[g]);
	buf_putc(text, '\n');
}

/* The checksum has shown that put_groups() wrote the line. */
static void parse_groups(char **at, struct partition_facts *p)
{
	p->marks = (group_set)strtoul(*at, at, 10) & ALL_GROUPS;
	p->has_group_counts = **at == ' ';
	for (unsigned g = 1; p->has_group_counts && g < GROUPS; g++)
		p->deleted_in[g] = strtoull(*at, at, 10);
}

/* Reads the rest of the file, and changes nothing unless it is intact. */
static void load_groups(struct erase_facts *f, FILE *file)
{
	struct buf text = { 0 };
	char line[GROUPS * 24], sum[32];
	unsigned count = 0;

	for (; count < f->state->partition_count && fgets(line, sizeof(line), file); count++)
		buf_puts(&text, line);
	(void)snprintf(sum, sizeof(sum), "%" PRIx64 "\n", bulk_sum(buf_span(&text)));
	buf_putc(&text, '\0');
	if (fgets(line, sizeof(line), file) != NULL && strcmp(line, sum) == 0) {
		char *at = text.at;

		for (unsigned i = 0; i < count; i++)
			parse_groups(&at, &f->partitions[i]);
	}
	buf_free(&text);
}

static void load_facts(struct erase_facts *f)
{
	const struct erasure_state *s = f->state;
	bool is_pending = s->pending != 0 || s->running != 0;
	FILE *file = fopen(f->path, "re");
	char line[64];
	bool is_intact = file != NULL;

	for (unsigned i = 0; i < s->partition_count; i++) {
		struct partition_facts *p = &f->partitions[i];
		uint64_t known = (uint64_t)s->partitions[i].deleted_accounts;

		if (file == NULL || fgets(line, sizeof(line), file) == NULL ||
		    !parse_line(line, p)) {
			*p = (struct partition_facts){ .deleted_accounts = known,
						       .has_deletion = is_pending && known > 0 };
			is_intact = false;
		}
		p->had_copy |= erase_facts_has_copy(f, i);
	}
	for (unsigned i = 0; i < s->partition_count; i++) {
		struct partition_facts *p = &f->partitions[i];
		int flag = is_intact ? fgetc(file) : EOF;

		if (flag == 'b' || p->has_deletion ||
		    (flag != '.' && (is_pending || p->deleted_accounts > 0)))
			p->marks = ALL_GROUPS;
	}
	if (is_intact && fgetc(file) == '\n')
		load_groups(f, file);
	if (file != NULL)
		(void)fclose(file);
}

static void save_facts(struct erase_facts *f)
{
	struct buf text = { 0 };

	for (unsigned i = 0; i < f->state->partition_count; i++) {
		const struct partition_facts *p = &f->partitions[i];

		buf_printf(&text, "%" PRIu64 " %c%c\n", p->deleted_accounts,
			   p->has_deletion ? 'd' : '.', p->had_copy ? 'c' : '.');
	}
	for (unsigned i = 0; i < f->state->partition_count; i++)
		buf_putc(&text, f->partitions[i].marks != 0 ? 'b' : '.');
	buf_putc(&text, '\n');
	size_t groups_at = text.bytes;

	for (unsigned i = 0; i < f->state->partition_count; i++)
		put_groups(&text, &f->partitions[i]);
	buf_printf(&text, "%" PRIx64 "\n",
		   bulk_sum(span_of(text.at + groups_at, text.bytes - groups_at)));
	f->is_saved = file_replace(f->path, text.at, text.bytes) == OK;
	buf_free(&text);
}

struct erase_facts *erase_facts_new(const char *dir, const struct erasure_state *state)
{
	struct erase_facts *f = mem_alloc(sizeof(*f));

	*f = (struct erase_facts){
		.path = g_build_filename(dir, "erasure-partitions", NULL),
		.state = state,
		.partitions = mem_zalloc(state->partition_count, sizeof(*f->partitions)),
	};
	load_facts(f);
	return f;
}

void erase_facts_free(struct erase_facts *f)
{
	g_free(f->path);
	free(f->partitions);
	free(f);
}

/* ---- deletions ---- */

static void set_flag(struct erase_facts *f, bool *flag, bool value)
{
	f->is_saved = f->is_saved && *flag == value;
	*flag = value;
}

static void set_marks(struct erase_facts *f, struct partition_facts *p, group_set marks)
{
	f->is_saved = f->is_saved && p->marks == marks;
	p->marks = marks;
}

void erase_facts_mark(struct erase_facts *f, partition_id p, group_set groups)
{
	assert(p.v < f->state->partition_count && groups <= ALL_GROUPS);
	struct partition_facts *facts = &f->partitions[p.v];

	if (groups != 0)
		groups |= group_bit(GROUP_EVERYONE);
	set_marks(f, facts, facts->marks | groups);
	facts->claimed &= ~groups;
}

static_assert(LOSS_MARGIN % ACCOUNT_GROUPS == 0, "skipped ids are spread evenly");

/* A lower count means that an account has returned, whose next deletion would otherwise be
 * missed. */
static group_set changed_groups(const struct partition_facts *p,
				const struct account_counts *counts)
{
	group_set groups = 0;

	for (unsigned g = 1; g < GROUPS; g++)
		if (counts->deleted_in[g] < p->deleted_in[g] ||
		    (counts->deleted_in[g] - p->deleted_in[g]) % (LOSS_MARGIN / ACCOUNT_GROUPS) !=
			    0)
			groups |= group_bit(g);
	return groups;
}

static void set_group_counts(struct erase_facts *f, struct partition_facts *p,
			     const struct account_counts *counts)
{
	f->is_saved = f->is_saved && p->has_group_counts &&
		      memcmp(p->deleted_in, counts->deleted_in, sizeof(p->deleted_in)) == 0;
	memcpy(p->deleted_in, counts->deleted_in, sizeof(p->deleted_in));
	p->has_group_counts = true;
}

void erase_facts_note_new_copy(struct erase_facts *f, partition_id p,
			       const struct account_counts *counts)
{
	assert(p.v < f->state->partition_count);
	set_group_counts(f, &f->partitions[p.v], counts);
}

/* Without earlier counts, a new deletion may be in any group that has had one. */
void erase_facts_count(struct erase_facts *f, partition_id p, const struct account_counts *counts,
		       bool has_deletion)
{
	assert(p.v < f->state->partition_count);
	struct partition_facts *facts = &f->partitions[p.v];

	if (facts->has_group_counts || counts->deleted != facts->deleted_accounts)
		erase_facts_mark(f, p, changed_groups(facts, counts));
	set_group_counts(f, facts, counts);
	if (has_deletion || erasure_has_new_deletions(facts->deleted_accounts, counts->deleted)) {
		set_flag(f, &facts->has_deletion, true);
		erase_facts_mark(f, p, group_bit(GROUP_EVERYONE));
	}
	if (counts->deleted > facts->deleted_accounts) {
		facts->deleted_accounts = counts->deleted;
		f->is_saved = false;
	}
}

void erase_facts_note_messages(struct erase_facts *f)
{
	for (unsigned i = 0; i < f->state->partition_count; i++) {
		set_flag(f, &f->partitions[i].has_deletion, true);
		erase_facts_mark(f, (partition_id){ (uint16_t)i }, ALL_GROUPS);
	}
}

void erase_facts_suspect(struct erase_facts *f, partition_id p)
{
	assert(p.v < f->state->partition_count);
	if (f->partitions[p.v].deleted_accounts > 0)
		erase_facts_mark(f, p, group_bit(GROUP_EVERYONE));
}

void erase_facts_note_rollback(struct erase_facts *f, partition_id p)
{
	assert(p.v < f->state->partition_count);
	if (f->partitions[p.v].deleted_accounts > 0)
		erase_facts_mark(f, p, ALL_GROUPS);
}

/* ---- rounds ---- */

void erase_facts_claim_marks(struct erase_facts *f)
{
	for (unsigned i = 0; i < f->state->partition_count; i++) {
		struct partition_facts *p = &f->partitions[i];

		p->claimed = p->marks;
		p->postponed = ALL_GROUPS & ~(p->marks | group_bit(GROUP_EVERYONE));
	}
}

void erase_facts_release_uploads(struct erase_facts *f)
{
	for (unsigned i = 0; i < f->state->partition_count; i++)
		f->partitions[i].claimed &= ~group_bit(GROUP_EVERYONE);
}

/* A crash can lose the record of deleted messages, whereas each start counts the accounts. */
void erase_facts_list_spared(const struct erase_facts *f, struct spared_groups *ret)
{
	memset(ret, 0, sizeof(*ret));
	for (unsigned i = 0; f->state->tracks_messages == 0 && i < f->state->partition_count; i++)
		ret->of[i] = (ALL_GROUPS & ~f->partitions[i].marks) | f->partitions[i].postponed;
}

/* If no deletion is pending, the round has covered all marks, also after a restart. */
void erase_facts_note_swept(struct erase_facts *f, const struct bulk_erasure *e)
{
	for (unsigned i = 0; i < f->state->partition_count; i++) {
		struct partition_facts *p = &f->partitions[i];
		group_set covered = f->state->pending == 0 ? p->marks : p->claimed;

		if (!partition_set_has(&e->lacking, (uint16_t)i))
			set_marks(f, p, p->marks & ~(covered & ~e->spared.of[i]));
		p->claimed = p->postponed = 0;
	}
}

/* ---- for erase_aside.h ---- */

bool erase_facts_had_copy(const struct erase_facts *f, unsigned partition)
{
	return f->partitions[partition].had_copy;
}

bool erase_facts_has_deletion(const struct erase_facts *f, unsigned partition)
{
	return f->partitions[partition].has_deletion;
}

void erase_facts_update(struct erase_facts *f, bool has_items)
{
	for (unsigned i = 0; i < f->state->partition_count; i++) {
		bool *had_copy = &f->partitions[i].had_copy;

		set_flag(f, had_copy, erase_facts_has_copy(f, i) || (*had_copy && has_items));
	}
	if (!f->is_saved)
		save_facts(f);
}

/* A deletion that arrived during the pass is still in the files, and so in a later item. */
void erase_facts_note_marked(struct erase_facts *f)
{
	for (unsigned i = 0; f->state->pending == 0 && i < f->state->partition_count; i++)
		set_flag(f, &f->partitions[i].has_deletion, false);
}
