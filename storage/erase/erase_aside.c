#include "storage/erase/erase_aside.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/state/deletions.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

static const char unerased_file[] = "unerased";

struct erase_aside {
	const char *dir;
	bool is_clustered;
	const struct erasure_state *state;
	struct erase_facts *facts;
	int64_t due_until;
	struct aside_backlog backlog; /* of the last listing */
};

struct erase_aside *erase_aside_new(const char *dir, bool is_clustered,
				    const struct erasure_state *state)
{
	struct erase_aside *a = mem_alloc(sizeof(*a));

	*a = (struct erase_aside){ .dir = dir,
				   .is_clustered = is_clustered,
				   .state = state,
				   .facts = erase_facts_new(dir, state) };
	return a;
}

void erase_aside_free(struct erase_aside *a)
{
	erase_facts_free(a->facts);
	free(a);
}

struct erase_facts *erase_aside_facts(const struct erase_aside *a)
{
	return a->facts;
}

static bool may_contain(const struct aside_item *item, unsigned partition)
{
	return item->partition == ASIDE_ALL_PARTITIONS || (unsigned)item->partition == partition;
}

static bool may_miss_deletions(const struct erase_aside *a, const struct aside_item *item)
{
	for (unsigned i = 0; a->is_clustered && i < a->state->partition_count; i++)
		if (may_contain(item, i) && !erase_facts_has_copy(a->facts, i) &&
		    (erase_facts_had_copy(a->facts, i) || item->partition != ASIDE_ALL_PARTITIONS))
			return true;
	return false;
}

static bool has_deletion(const struct erase_aside *a, const struct aside_item *item)
{
	for (unsigned i = 0; i < a->state->partition_count; i++)
		if (may_contain(item, i) && erase_facts_has_deletion(a->facts, i))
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
	erase_facts_update(a->facts, count > 0);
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
	if (rc == OK)
		erase_facts_note_marked(a->facts);
	return rc;
}
