#include "storage/erase/erase_aside.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/state/deletions.h"

#include <assert.h>
#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

static const char unerased_file[] = "unerased";

struct partition_facts {
	uint64_t deleted_accounts; /* the highest count, because a refilled copy starts at 0 */
	bool has_deletion;
	bool had_copy;
	bool has_chunks; /* to erase, in compressed files */
};

struct erase_aside {
	const char *dir;
	char *path;
	bool is_clustered;
	const struct erasure_state *state;
	struct partition_facts *partitions;
	bool is_saved;
	int64_t due_until;
	struct aside_backlog backlog; /* of the last listing */
};

static bool has_copy(const struct erase_aside *a, unsigned partition)
{
	return a->state->partitions[partition].in_sync_at != 0;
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

static void load_facts(struct erase_aside *a)
{
	const struct erasure_state *s = a->state;
	bool is_pending = s->pending != 0 || s->running != 0;
	FILE *file = fopen(a->path, "re");
	char line[64];
	bool is_intact = file != NULL;

	for (unsigned i = 0; i < s->partition_count; i++) {
		struct partition_facts *p = &a->partitions[i];
		uint64_t known = (uint64_t)s->partitions[i].deleted_accounts;

		if (file == NULL || fgets(line, sizeof(line), file) == NULL ||
		    !parse_line(line, p)) {
			*p = (struct partition_facts){ .deleted_accounts = known,
						       .has_deletion = is_pending && known > 0 };
			is_intact = false;
		}
		p->had_copy |= has_copy(a, i);
	}
	for (unsigned i = 0; i < s->partition_count; i++) {
		struct partition_facts *p = &a->partitions[i];
		int flag = is_intact ? fgetc(file) : EOF;

		p->has_chunks = flag == 'b' || p->has_deletion ||
				(flag != '.' && (is_pending || p->deleted_accounts > 0));
	}
	if (file != NULL)
		(void)fclose(file);
}

static void save_facts(struct erase_aside *a)
{
	struct buf text = { 0 };

	for (unsigned i = 0; i < a->state->partition_count; i++) {
		const struct partition_facts *p = &a->partitions[i];

		buf_printf(&text, "%" PRIu64 " %c%c\n", p->deleted_accounts,
			   p->has_deletion ? 'd' : '.', p->had_copy ? 'c' : '.');
	}
	for (unsigned i = 0; i < a->state->partition_count; i++)
		buf_putc(&text, a->partitions[i].has_chunks ? 'b' : '.');
	buf_putc(&text, '\n');
	a->is_saved = file_replace(a->path, text.at, text.bytes) == OK;
	buf_free(&text);
}

struct erase_aside *erase_aside_new(const char *dir, bool is_clustered,
				    const struct erasure_state *state)
{
	struct erase_aside *a = mem_alloc(sizeof(*a));

	*a = (struct erase_aside){
		.dir = dir,
		.path = g_build_filename(dir, "erasure-partitions", NULL),
		.is_clustered = is_clustered,
		.state = state,
		.partitions = mem_zalloc(state->partition_count, sizeof(*a->partitions)),
	};
	load_facts(a);
	return a;
}

void erase_aside_free(struct erase_aside *a)
{
	g_free(a->path);
	free(a->partitions);
	free(a);
}

/* ---- deletions ---- */

static void set_flag(struct erase_aside *a, bool *flag, bool value)
{
	a->is_saved = a->is_saved && *flag == value;
	*flag = value;
}

void erase_aside_count(struct erase_aside *a, partition_id p, uint64_t deleted_accounts,
		       bool has_deletion)
{
	assert(p.v < a->state->partition_count);
	struct partition_facts *facts = &a->partitions[p.v];

	if (has_deletion || erasure_has_new_deletions(facts->deleted_accounts, deleted_accounts)) {
		set_flag(a, &facts->has_deletion, true);
		set_flag(a, &facts->has_chunks, true);
	}
	if (deleted_accounts > facts->deleted_accounts) {
		facts->deleted_accounts = deleted_accounts;
		a->is_saved = false;
	}
}

void erase_aside_note_messages(struct erase_aside *a)
{
	for (unsigned i = 0; i < a->state->partition_count; i++) {
		set_flag(a, &a->partitions[i].has_deletion, true);
		set_flag(a, &a->partitions[i].has_chunks, true);
	}
}

void erase_aside_suspect(struct erase_aside *a, partition_id p)
{
	assert(p.v < a->state->partition_count);
	if (a->partitions[p.v].deleted_accounts > 0)
		set_flag(a, &a->partitions[p.v].has_chunks, true);
}

void erase_aside_note_unreadable(struct erase_aside *a, partition_id p)
{
	assert(p.v < a->state->partition_count);
	set_flag(a, &a->partitions[p.v].has_chunks, true);
}

/* A crash can lose the record of deleted messages, whereas each start counts the accounts. */
void erase_aside_list_spared(const struct erase_aside *a, struct partition_set *ret)
{
	memset(ret, 0, sizeof(*ret));
	for (unsigned i = 0; a->state->tracks_messages == 0 && i < a->state->partition_count; i++)
		if (!a->partitions[i].has_chunks)
			partition_set_add(ret, (uint16_t)i);
}

/* A deletion that arrived during the pass is pending, and may be in any partition. */
void erase_aside_note_swept(struct erase_aside *a, const struct bulk_erasure *e)
{
	for (unsigned i = 0; a->state->pending == 0 && i < a->state->partition_count; i++)
		if (!partition_set_has(&e->spared, (uint16_t)i) &&
		    !partition_set_has(&e->lacking, (uint16_t)i))
			set_flag(a, &a->partitions[i].has_chunks, false);
}

/* ---- items ---- */

static bool may_contain(const struct aside_item *item, unsigned partition)
{
	return item->partition == ASIDE_ALL_PARTITIONS || (unsigned)item->partition == partition;
}

static bool may_miss_deletions(const struct erase_aside *a, const struct aside_item *item)
{
	for (unsigned i = 0; a->is_clustered && i < a->state->partition_count; i++)
		if (may_contain(item, i) && !has_copy(a, i) &&
		    (a->partitions[i].had_copy || item->partition != ASIDE_ALL_PARTITIONS))
			return true;
	return false;
}

static bool has_deletion(const struct erase_aside *a, const struct aside_item *item)
{
	for (unsigned i = 0; i < a->state->partition_count; i++)
		if (may_contain(item, i) && a->partitions[i].has_deletion)
			return true;
	return false;
}

static bool must_be_erased(const struct erase_aside *a, const struct aside_item *item)
{
	bool is_due = item->reason != ASIDE_DISCARDED || item->created <= a->due_until;

	return has_deletion(a, item) || (is_due && may_miss_deletions(a, item));
}

/* Returns the time in the item's mark, or 0 if it has none. A damaged mark still counts. */
static int64_t unerased_since(const struct aside_item *item)
{
	char path[PATH_MAX];
	g_autofree char *text = NULL;
	gint64 since = MAX(item->created, 1);

	if (access(file_join(path, item->path, unerased_file), F_OK) < 0 && errno == ENOENT)
		return 0;
	if (g_file_get_contents(path, &text, NULL, NULL))
		(void)g_ascii_string_to_signed(g_strchomp(text), 10, 1, clock_real_seconds(),
					       &since, NULL);
	return since;
}

bool erase_aside_is_marked(const struct aside_item *item)
{
	return unerased_since(item) != 0;
}

struct aside_backlog erase_aside_update(struct erase_aside *a, int64_t due_until)
{
	struct aside_backlog backlog = { 0 };
	struct aside_item *items = NULL;
	size_t count = 0;

	a->due_until = due_until;
	if (aside_list(a->dir, &items, &count) < 0) {
		a->backlog.outdated_since = clock_real_seconds() - 1; /* a pass then waits */
		return a->backlog;
	}
	for (unsigned i = 0; i < a->state->partition_count; i++) {
		bool *had_copy = &a->partitions[i].had_copy;

		set_flag(a, had_copy, has_copy(a, i) || (*had_copy && count > 0));
	}
	if (!a->is_saved)
		save_facts(a);
	for (size_t i = 0; i < count; i++) {
		int64_t since = unerased_since(&items[i]);

		backlog.blocked_since = deletion_earlier(backlog.blocked_since, since);
		if (since != 0)
			backlog.blocking[items[i].reason]++;
		else if (backlog.outdated_since == 0 && may_miss_deletions(a, &items[i]))
			backlog.outdated_since = items[i].created;
	}
	free(items);
	a->backlog = backlog;
	return backlog;
}

static int mark_unerased(const struct erase_aside *a, const struct aside_item *item)
{
	char path[PATH_MAX], text[32];

	(void)snprintf(text, sizeof(text), "%" PRId64 "\n", a->state->running);
	int rc = file_replace(file_join(path, item->path, unerased_file), text, strlen(text));

	if (rc == OK)
		log_warn("an erasure waits for data that is kept aside",
			 LOG_STR("path", item->path),
			 LOG_STR("why", "it may hold the only copy of other mail"));
	return rc;
}

int erase_aside_step(struct erase_aside *a)
{
	struct aside_item *items = NULL;
	size_t count = 0;
	int rc = aside_list(a->dir, &items, &count);

	for (size_t i = 0; rc == OK && i < count; i++)
		if (must_be_erased(a, &items[i]) && !erase_aside_is_marked(&items[i]))
			rc = mark_unerased(a, &items[i]);
	free(items);
	/* A deletion that arrived during the pass is still in the files, and so in a later item. */
	for (unsigned i = 0; rc == OK && a->state->pending == 0 && i < a->state->partition_count;
	     i++)
		set_flag(a, &a->partitions[i].has_deletion, false);
	return rc;
}
