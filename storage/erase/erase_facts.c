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
	bool has_chunks; /* to erase, in compressed files */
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

		p->has_chunks = flag == 'b' || p->has_deletion ||
				(flag != '.' && (is_pending || p->deleted_accounts > 0));
	}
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
		buf_putc(&text, f->partitions[i].has_chunks ? 'b' : '.');
	buf_putc(&text, '\n');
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

void erase_facts_count(struct erase_facts *f, partition_id p, uint64_t deleted_accounts,
		       bool has_deletion)
{
	assert(p.v < f->state->partition_count);
	struct partition_facts *facts = &f->partitions[p.v];

	if (has_deletion || erasure_has_new_deletions(facts->deleted_accounts, deleted_accounts)) {
		set_flag(f, &facts->has_deletion, true);
		set_flag(f, &facts->has_chunks, true);
	}
	if (deleted_accounts > facts->deleted_accounts) {
		facts->deleted_accounts = deleted_accounts;
		f->is_saved = false;
	}
}

void erase_facts_note_messages(struct erase_facts *f)
{
	for (unsigned i = 0; i < f->state->partition_count; i++) {
		set_flag(f, &f->partitions[i].has_deletion, true);
		set_flag(f, &f->partitions[i].has_chunks, true);
	}
}

void erase_facts_suspect(struct erase_facts *f, partition_id p)
{
	assert(p.v < f->state->partition_count);
	if (f->partitions[p.v].deleted_accounts > 0)
		set_flag(f, &f->partitions[p.v].has_chunks, true);
}

void erase_facts_note_unreadable(struct erase_facts *f, partition_id p)
{
	assert(p.v < f->state->partition_count);
	set_flag(f, &f->partitions[p.v].has_chunks, true);
}

/* A crash can lose the record of deleted messages, whereas each start counts the accounts. */
void erase_facts_list_spared(const struct erase_facts *f, struct partition_set *ret)
{
	memset(ret, 0, sizeof(*ret));
	for (unsigned i = 0; f->state->tracks_messages == 0 && i < f->state->partition_count; i++)
		if (!f->partitions[i].has_chunks)
			partition_set_add(ret, (uint16_t)i);
}

/* A deletion that arrived during the pass is pending, and may be in any partition. */
void erase_facts_note_swept(struct erase_facts *f, const struct bulk_erasure *e)
{
	for (unsigned i = 0; f->state->pending == 0 && i < f->state->partition_count; i++)
		if (!partition_set_has(&e->spared, (uint16_t)i) &&
		    !partition_set_has(&e->lacking, (uint16_t)i))
			set_flag(f, &f->partitions[i].has_chunks, false);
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
