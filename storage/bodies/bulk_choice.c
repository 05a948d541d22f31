#include "storage/bodies/bulk_choice.h"

#include <glib.h>
#include <stdlib.h>

enum {
	LANDING_GARBAGE_PART = 3,
	COMPRESSED_GARBAGE_PART = 5, /* so four bytes are copied for each one that is freed */
	NEARLY_EMPTY_PART = 8,
	SHORT_PART = 8, /* of the usual length */
	MERGED_FILES = 8,
	MERGE_GROWTH = 3,
};

/* Each start begins a landing file, so short ones would accumulate unless they are compressed. A
 * file that is still written has chunks that no row in state/ refers to yet. */
static bool is_sparse(const struct choice_rules *rules, const struct file_usage *u)
{
	uint64_t bytes = u->file.bytes;

	if (rules->expects_deletions)
		return u->live_bytes < bytes / NEARLY_EMPTY_PART;
	if (bulk_is_compressed(u->file.number))
		return u->file.ended && u->live_bytes < bytes - bytes / COMPRESSED_GARBAGE_PART;
	if (!u->file.ended)
		return u->live_bytes < bytes / LANDING_GARBAGE_PART;
	return u->live_bytes < bytes - bytes / LANDING_GARBAGE_PART ||
	       (!rules->compresses && bytes < rules->file_bytes / SHORT_PART);
}

static bool is_due(const struct choice_rules *rules, const struct file_usage *u)
{
	return rules->empties_landing && !rules->is_scarce && u->file.settled &&
	       !bulk_is_compressed(u->file.number);
}

static bool may_be_merged(const struct choice_rules *rules, const struct file_usage *u)
{
	return rules->compresses && !rules->expects_deletions && !rules->is_scarce &&
	       bulk_is_compressed(u->file.number) && u->file.settled && !u->is_stuck &&
	       !u->is_chosen && u->live_bytes > 0 && u->file.bytes < rules->file_bytes / SHORT_PART;
}

/* Only the files of one partition and group can be merged. */
static uint32_t owner_of(const struct file_usage *u)
{
	return (uint32_t)u->partition << CHAR_BIT | u->group;
}

static int by_owner_and_size(const void *a, const void *b)
{
	const struct file_usage *x = *(struct file_usage *const *)a;
	const struct file_usage *y = *(struct file_usage *const *)b;

	if (owner_of(x) != owner_of(y))
		return owner_of(x) < owner_of(y) ? -1 : 1;
	return x->live_bytes < y->live_bytes ? -1 : x->live_bytes > y->live_bytes;
}

/* Chooses as many of a group's shortest files as possible. The result is at least MERGE_GROWTH
 * times as long as each of them, which bounds how often a chunk is copied. */
static void choose_merge(struct file_usage **ascending, size_t count)
{
	uint64_t sum = 0;
	size_t merged = 0;

	for (size_t i = 0; i < count; i++) {
		sum += ascending[i]->live_bytes;
		if (i + 1 >= MERGED_FILES && sum >= MERGE_GROWTH * ascending[i]->live_bytes)
			merged = i + 1;
	}
	for (size_t i = 0; i < merged; i++)
		ascending[i]->is_chosen = true;
}

void bulk_choose(const struct choice_rules *rules, struct file_usage **files, size_t count)
{
	g_autofree struct file_usage **shorts = g_new(struct file_usage *, count + 1);
	size_t short_count = 0;

	for (size_t i = 0; i < count; i++) {
		struct file_usage *u = files[i];

		u->is_chosen = !u->is_stuck && (is_sparse(rules, u) || is_due(rules, u));
		if (may_be_merged(rules, u))
			shorts[short_count++] = u;
	}
	/* NOLINTNEXTLINE(bugprone-sizeof-expression): the elements are pointers. */
	qsort(shorts, short_count, sizeof(shorts[0]), by_owner_and_size);
	for (size_t first = 0, end = 0; first < short_count; first = end) {
		while (end < short_count && owner_of(shorts[end]) == owner_of(shorts[first]))
			end++;
		choose_merge(shorts + first, end - first);
	}
}
