#include "storage/bodies/bulk_sweep.h"

#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/mistakes.h"
#include "storage/bodies/bulk_adopt.h"
#include "storage/bodies/bulk_sweep_private.h"

#include <assert.h>
#include <glib.h>
#include <stdatomic.h>
#include <string.h>

enum {
	PLACE_COST_BYTES = 64,
	SCARCE_FILES = 4,
	ERASURE_SHARE_PART = 32, /* of bulk/: about so much precedes the next compression */
	STEPS_FIRST = 10,
	STEPS_BETWEEN = 300, /* passes, */
	MANY_CHUNKS = 512,   /* ... unless more were deleted */
};

struct bulk_sweep *bulk_sweep_new(struct kv *kv)
{
	struct bulk_sweep *s = mem_zalloc(1, sizeof(*s));

	s->k = bulk_of(kv);
	s->census = bulk_census_new(kv);
	s->mover = bulk_mover_new(kv);
	s->is_requested = true; /* what the last run knew is gone */
	pthread_mutex_init(&s->lock, NULL);
	return s;
}

static void free_counted_files(struct bulk_sweep *s)
{
	for (size_t i = 0; i < s->count; i++)
		buf_free(&s->files[i].kept);
	free(s->files);
}

void bulk_sweep_free(struct bulk_sweep **ret)
{
	struct bulk_sweep *s = *ret;

	if (s == NULL)
		return;
	bulk_mover_free(&s->mover);
	bulk_census_free(&s->census);
	buf_free(&s->value);
	free_counted_files(s);
	pthread_mutex_destroy(&s->lock);
	free(s);
	*ret = NULL;
}

void bulk_sweep_hint(struct bulk_sweep *s)
{
	atomic_fetch_add_explicit(&s->deleted, 1, memory_order_relaxed);
}

void bulk_sweep_note_places(struct bulk_sweep *s)
{
	atomic_store(&s->has_new_places, true);
}

void bulk_sweep_request(struct bulk_sweep *s)
{
	atomic_store(&s->is_requested, true);
}

void bulk_sweep_expect_deletions(struct bulk_sweep *s, bool expects)
{
	atomic_store(&s->expects_deletions, expects);
}

void bulk_sweep_hurry(struct bulk_sweep *s, bool hurries)
{
	atomic_store(&s->hurries, hurries);
}

bool bulk_sweep_lacks_room(const struct bulk_sweep *s)
{
	return atomic_load(&s->lacks_room);
}

/* The next pass only counts, so it can remove dead files even if no move would succeed. */
static void give_up_pass(struct bulk_sweep *s)
{
	bulk_mover_discard(s->mover);
	for (size_t i = 0; i < s->count; i++)
		s->files[i].moves = false;
	s->lacks_chunks = s->lacks_chunks || s->passing; /* it has not seen all places */
	s->passing = false;
	s->must_retry = true;
}

void sweep_start_over(struct bulk_sweep *s)
{
	give_up_pass(s);
	for (size_t i = 0; i < s->count; i++)
		s->files[i].empty_since = 0;
	s->epoch = kv_epoch(s->k->state);
}

/* ---- the start of a pass ---- */

static bool is_erasing(const struct bulk_sweep *s)
{
	return s->last_erased_compressed != 0;
}

static bool is_indexed(const struct bulk_sweep *s)
{
	return atomic_load(&s->k->ledger.is_indexed);
}

/* A small disk can count as nearly full for months, with a fifth of it free. */
static bool is_space_scarce(const struct bulk_sweep *s)
{
	return atomic_load(&s->hurries) &&
	       bulk_free_bytes(s->k->bulk) < SCARCE_FILES * bulk_file_bytes(s->k->bulk);
}

static bool may_complete_index(const struct bulk_sweep *s)
{
	if (is_indexed(s) || is_erasing(s) || is_space_scarce(s))
		return false;
	struct bulk_totals t = bulk_totals(s->k->bulk);

	return t.bytes > t.landing_bytes;
}

static enum census_scope scope_of_pass(const struct bulk_sweep *s)
{
	if (may_complete_index(s))
		return CENSUS_INDEXING;
	return is_indexed(s) && !is_erasing(s) ? CENSUS_SELECTED : CENSUS_ALL;
}

/* What the last pass found out of a file goes on to hold. */
static int begin(struct bulk_sweep *s)
{
	struct bulk_file *now;

	atomic_store(&s->is_requested, false);
	atomic_store(&s->has_new_places, false);
	atomic_store(&s->deleted, 0);
	s->steps = 0;
	s->scope = scope_of_pass(s);
	int rc = bulk_census_begin(s->census, s->scope);

	if (rc < 0)
		return rc;
	size_t count = bulk_files(s->k->bulk, &now);
	struct counted *files = mem_zalloc(count, sizeof(*files));

	for (size_t i = 0; i < count; i++) {
		const struct counted *before = sweep_file(s, now[i].number);

		files[i].use.file = now[i];
		files[i].is_packed = bulk_is_compressed(now[i].number);
		if (before != NULL) {
			files[i].moves = before->moves;
			files[i].is_erased = before->is_erased;
			files[i].empty_since = before->kept.bytes > 0 ? 0 : before->empty_since;
			files[i].trimmed_live = before->trimmed_live;
		}
		files[i].is_counted = bulk_census_add(s->census, &files[i].use,
						      files[i].moves || files[i].empty_since != 0 ||
							      files[i].trimmed_live > 0);
	}
	free(now);
	free_counted_files(s);
	s->files = files;
	s->count = count;
	s->passing = true;
	s->is_due = s->must_retry = s->lacks_chunks = false;
	s->places = 0;
	memset(&s->lacking, 0, sizeof(s->lacking));
	return OK;
}

/* ---- the end of a pass ---- */

static bool has_nothing_to_erase(const struct bulk_sweep *s, const struct counted *c)
{
	if (bulk_is_compressed(c->use.file.number) && c->use.live_bytes > 0 &&
	    (s->spared.of[c->use.partition] & group_bit(c->use.group)) != 0)
		return true;
	return c->proven + (c->is_packed ? 0 : c->gaps) >= c->use.file.bytes &&
	       c->use.live_bytes > 0;
}

/* A request to compress remains while the disk is too full for it. */
static void defer_compression(struct bulk_sweep *s, bool is_scarce)
{
	bool defers = s->empties_landing && is_scarce;

	if (defers && !s->awaits_space)
		log_info("large messages stay uncompressed until more disk space is free",
			 LOG_U64("free_bytes", bulk_free_bytes(s->k->bulk)));
	s->awaits_space = defers;
}

static void choose_files(struct bulk_sweep *s)
{
	const struct choice_rules rules = {
		.file_bytes = bulk_file_bytes(s->k->bulk),
		.compresses = bulk_compresses(s->k->bulk),
		.empties_landing = s->empties_landing,
		.expects_deletions = atomic_load(&s->expects_deletions),
		.is_scarce = is_space_scarce(s),
	};
	g_autofree struct file_usage **files = g_new(struct file_usage *, s->count + 1);

	for (size_t i = 0; i < s->count; i++) {
		struct counted *c = &s->files[i];

		c->use.is_stuck =
			c->moves || (c->use.live_bytes > 0 && c->use.live_bytes == c->trimmed_live);
		files[i] = &c->use;
	}
	bulk_choose(&rules, files, s->count);
	defer_compression(s, rules.is_scarce);
}

/* Other moves would delay an erasure, unless it needs the space that they free. A routine one takes
 * turns with the compression, for which it leaves most of its files to later passes. */
static bool must_give_way(const struct bulk_sweep *s, const struct counted *c)
{
	bool is_compressed = bulk_is_compressed(c->use.file.number);

	if (!is_erasing(s) || atomic_load(&s->hurries))
		return false;
	if (awaits_erasure(s, c))
		return s->is_routine && is_compressed && s->erasure_share == 0;
	return !s->is_routine || is_compressed || !s->empties_landing;
}

static void judge(struct bulk_sweep *s, struct counted *c)
{
	const struct bulk_file *f = &c->use.file;

	if (awaits_erasure(s, c) && f->settled && has_nothing_to_erase(s, c))
		c->is_erased = true;
	if ((c->use.live_bytes == 0 && f->settled) || c->moves ||
	    !(c->use.is_chosen || awaits_erasure(s, c)))
		return;
	if (must_give_way(s, c)) {
		s->must_retry = true;
		return;
	}
	c->moves = f->settled && c->use.live_bytes <= s->room;
	c->waits = !f->settled;
	if (c->moves) {
		s->room -= c->use.live_bytes;
		if (bulk_is_compressed(f->number))
			s->erasure_share -= MIN(s->erasure_share, c->use.live_bytes);
		s->is_due = true;
	} else if (f->settled) {
		if (c->use.live_bytes < ROOM_RESERVE_MAX_BYTES / 2)
			atomic_store(&s->lacks_room, true);
		s->must_retry = true;
	} else if (!f->ended && !bulk_is_compressed(f->number)) {
		bulk_end_file(s->k->bulk, f->number);
		s->must_retry = true; /* not at this moment, perhaps */
	}
}

/* A file also counts as empty if only unreadable chunks are left in it. */
static bool is_empty(const struct counted *c)
{
	assert(c->is_counted || c->use.live_bytes > 0); /* BI3 */
	return c->use.file.settled && (c->use.live_bytes == 0 || c->kept.bytes > 0) &&
	       c->error == OK && c->empty_since == 0;
}

/* Others need space too, and earlier moves have freed nothing while their files have readers or
 * are in a backup's copy. */
static uint64_t room_for_moves(const struct bulk_sweep *s)
{
	uint64_t test_bytes = TEST_BOUND("TIDEMARK_BULK_MOVE_BYTES", 0);
	uint64_t room = test_bytes > 0 ? test_bytes : bulk_free_bytes(s->k->bulk) / 2;

	room -= MIN(room, s->pinned_bytes);
	for (size_t i = 0; i < s->count; i++)
		if (s->files[i].empty_since != 0)
			room -= MIN(room, s->files[i].use.file.bytes);
	return room;
}

/* Returns true if the counts should be flushed. */
static bool record_counts(struct bulk_sweep *s)
{
	for (size_t i = 0; i < s->count; i++) {
		const struct counted *c = &s->files[i];

		if (c->is_counted && c->use.file.settled && !c->is_too_short) /* BI2 */
			bulk_census_record(s->census, &c->use);
	}
	bool has_written = bulk_census_end(s->census, s->epoch);

	if (s->scope != CENSUS_INDEXING && may_complete_index(s))
		bulk_sweep_request(s);
	return has_written && !atomic_load(&s->hurries);
}

static int end(struct bulk_sweep *s)
{
	bool some_empty = false;
	int rc = bulk_mover_commit(s->mover);

	if (rc < 0)
		return rc;
	bool has_counts = record_counts(s);

	s->passing = false;
	s->room = room_for_moves(s);
	s->erasure_share = 1 + bulk_bytes(s->k->bulk) / ERASURE_SHARE_PART;
	atomic_store(&s->lacks_room, false);
	choose_files(s);
	for (size_t i = 0; i < s->count; i++) {
		judge(s, &s->files[i]);
		some_empty = some_empty || is_empty(&s->files[i]);
		s->must_retry = s->must_retry || s->files[i].error == ERR_NO_MEMORY;
	}
	s->empties_landing = s->empties_landing && (s->is_due || s->must_retry || s->awaits_space);
	if ((some_empty || has_counts) && !mistake_active("bodies-removed-unflushed"))
		rc = kv_flush_since(s->k->state, s->epoch); /* BU2 */
	for (size_t i = 0; some_empty && rc == OK && i < s->count; i++)
		if (is_empty(&s->files[i]))
			s->files[i].empty_since = bulk_now(s->k->bulk);
	return rc == ERR_MISSING ? ERR_BUSY : rc;
}

/* ---- empty files ---- */

/* Returns true if the file turns out to be needed, or that cannot be ruled out. */
static bool has_lacking_chunks(struct bulk_sweep *s, struct counted *c)
{
	if (!s->lacks_chunks || !bulk_is_compressed(c->use.file.number) ||
	    mistake_active("bodies-not-adopted"))
		return false;
	int rc = bulk_adopt(&s->k->kv, &c->use.file);

	if (rc == 0 || (rc == ERR_IO && awaits_erasure(s, c))) /* a bad sector may never heal */
		return false;
	if (rc > 0)
		log_warn("state/ had lost track of stored mail, which was found in bulk/",
			 LOG_U64("file", bulk_file_number(c->use.file.number)),
			 LOG_U64("chunks", (uint64_t)rc));
	c->empty_since = 0;
	c->error = MIN(rc, OK);
	s->is_due = s->is_due || rc > 0;
	s->must_retry = true;
	return true;
}

static void trim(struct bulk_sweep *s, struct counted *c)
{
	c->error = bulk_trim(s->k->bulk, c->use.file.number,
			     (const struct bulk_place *)(void *)c->kept.at,
			     c->kept.bytes / sizeof(struct bulk_place));
	if (c->error < 0)
		return;
	c->trimmed_live = c->use.live_bytes;
	c->empty_since = 0;
	c->moves = false;
	c->is_erased = true;
}

/* Returns false if the file is still there. */
static bool remove_file(struct bulk_sweep *s, struct counted *c)
{
	c->error = bulk_remove(s->k->bulk, c->use.file.number);
	c->empty_since = 0;
	s->must_retry = s->must_retry || c->error < 0;
	if (c->error == OK && s->copy != 0)
		s->pinned_bytes += c->use.file.bytes;
	return c->error == OK;
}

/* A rebuild is a reader until it has replaced state/, so the epoch is checked after the readers. */
static bool may_be_removed(struct bulk_sweep *s, struct counted *c)
{
	return c->empty_since != 0 &&
	       (!bulk_has_reader_before(s->k->bulk, c->empty_since) ||
		mistake_active("bodies-readers-ignored")) &&
	       kv_epoch(s->k->state) == s->epoch && !has_lacking_chunks(s, c);
}

static void remove_empty(struct bulk_sweep *s)
{
	size_t left = 0;

	assert(!s->passing);
	for (size_t i = 0; i < s->count; i++) {
		struct counted *c = &s->files[i];
		bool is_free = may_be_removed(s, c);

		assert(!is_free || c->is_counted); /* BI3 */
		if (is_free && c->kept.bytes > 0)
			trim(s, c);
		else if (is_free && remove_file(s, c))
			continue;
		s->files[left++] = *c;
	}
	s->count = left;
}

/* ---- steps ---- */

/* The log lets go of a file some time after a pass, and perhaps nothing is deleted any more that
 * would lead to another one. */
static bool has_newly_settled_file(const struct bulk_sweep *s)
{
	for (size_t i = 0; i < s->count; i++)
		if (s->files[i].waits && bulk_is_settled(s->k->bulk, s->files[i].use.file.number))
			return true;
	return false;
}

static bool is_pass_due(struct bulk_sweep *s)
{
	uint64_t deleted = atomic_load(&s->deleted);
	bool has_changed = deleted > (is_indexed(s) ? s->count : s->places) / BULK_SWEEP_PART;

	if (s->is_due || has_newly_settled_file(s))
		return true;
	if (++s->steps < STEPS_FIRST)
		return false;
	return atomic_load(&s->is_requested) || (s->awaits_space && !is_space_scarce(s)) ||
	       (has_changed && deleted > MANY_CHUNKS) ||
	       (atomic_load(&s->hurries) && (deleted > 0 || s->must_retry)) ||
	       (s->steps >= TEST_BOUND("TIDEMARK_SWEEP_STEPS", STEPS_BETWEEN) &&
		(has_changed || s->must_retry || may_complete_index(s) ||
		 (is_indexed(s) && atomic_load(&s->has_new_places))));
}

static void follow_copy(struct bulk_sweep *s)
{
	uint64_t copy = atomic_load(&s->noted_copy);

	if (copy == s->copy)
		return;
	s->is_due = s->is_due || (s->pinned_bytes > 0 && s->must_retry);
	s->copy = copy;
	s->pinned_bytes = 0;
}

int sweep_take_step(struct bulk_sweep *s)
{
	struct kv *state = s->k->state;

	s->seen = 0;
	s->moved = s->verified = 0;
	follow_copy(s);
	if (kv_bulk_is_in_doubt(s->k)) {
		sweep_start_over(s);
		return ERR_CORRUPT;
	}
	if (kv_epoch(state) != s->epoch) {
		s->is_due = s->is_due || s->passing;
		sweep_start_over(s);
	}
	if (!s->passing) {
		remove_empty(s);
		if (!is_pass_due(s))
			return OK;
	}
	int rc = s->passing ? OK : begin(s);

	if (rc == OK)
		rc = bulk_census_step(s->census, sweep_visit, s);
	if (rc == OK)
		rc = end(s);
	if (rc < 0) {
		give_up_pass(s);
		s->is_due = false;
	} else if (!s->passing) {
		remove_empty(s);
	}
	return noted(s->k, MIN(rc, OK));
}

int bulk_sweep_step(struct kv *kv, uint64_t *ret_bytes)
{
	struct bulk_sweep *s = bulk_of(kv)->sweep;

	pthread_mutex_lock(&s->lock);
	int rc = sweep_take_step(s);

	if (rc == OK)
		rc = s->passing || s->is_due;
	*ret_bytes = s->moved + s->verified + (uint64_t)s->seen * PLACE_COST_BYTES;
	pthread_mutex_unlock(&s->lock);
	return rc;
}

void bulk_sweep_note_copy(struct kv *kv, uint64_t copy)
{
	atomic_store(&bulk_of(kv)->sweep->noted_copy, copy);
}

void bulk_sweep_compress(struct kv *kv)
{
	struct bulk_sweep *s = bulk_of(kv)->sweep;

	assert(bulk_compresses(s->k->bulk));
	pthread_mutex_lock(&s->lock);
	s->empties_landing = s->is_due = true;
	pthread_mutex_unlock(&s->lock);
}
