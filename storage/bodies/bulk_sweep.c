#include "storage/bodies/bulk_sweep.h"

#include "storage/base/crash_point.h"
#include "storage/base/direct_write.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/mistakes.h"
#include "storage/bodies/bulk_adopt.h"
#include "storage/bodies/bulk_census.h"
#include "storage/bodies/bulk_mover.h"
#include "storage/bodies/kv_bulk_private.h"

#include <assert.h>
#include <glib.h>
#include <stdatomic.h>
#include <string.h>

enum {
	STEP_PLACES = 20000,  /* looked at in one step, */
	STEP_BYTES = 4 << 20, /* or moved */
	PLACE_COST_BYTES = 64,
	SCARCE_FILES = 4,
	STEPS_FIRST = 10,
	STEPS_BETWEEN = 300, /* passes, */
	MANY_CHUNKS = 512,   /* ... unless more were deleted */
};

struct counted {
	struct file_usage use;
	bool is_counted;       /* the pass reads its places; otherwise `use` has estimates */
	bool is_too_short;     /* for one of its places */
	uint64_t proven;       /* the part of the live bytes that is certain to be in the file */
	uint64_t gaps;         /* zeros between the proven chunks and the next page boundaries */
	bool is_packed;        /* it is compressed, or an older release wrote it without gaps */
	bool is_erased;        /* it had nothing to erase at some time during the current erasure */
	int error;             /* of a read or a trim that can be tried again */
	struct buf kept;       /* struct bulk_place: the unreadable chunks of a file that moves */
	uint64_t trimmed_live; /* the live bytes when the file was last trimmed; 0: never */
	bool moves;            /* out of it, whatever is left */
	bool waits;            /* ... when the log needs it no more */
	uint64_t empty_since;  /* bulk_now(); 0: it is not, as far as we know */
};

struct bulk_sweep {
	/* Fixed. */
	struct kv_bulk *k;

	/* Shared. */
	_Atomic bool is_requested, has_new_places, hurries, expects_deletions, lacks_room;
	_Atomic uint64_t deleted; /* since the last pass began: chunks, about */
	_Atomic uint64_t noted_copy;

	pthread_mutex_t lock; /* protects the rest */
	uint32_t epoch;       /* of state/, to which `files` applies */
	unsigned steps;       /* since the last pass */
	bool is_due;          /* the next step begins a pass */
	bool must_retry;      /* the last pass has left work undone */
	bool empties_landing;
	uint64_t copy;         /* see bulk_sweep_note_copy() */
	uint64_t pinned_bytes; /* of the files that were removed while it has existed */

	/* The last files that the current erasure covers; 0: none. */
	uint32_t last_erased_landing, last_erased_compressed;
	struct partition_set spared;

	/* A pass. */
	struct counted *files; /* ascending */
	size_t count;
	bool passing;
	enum census_scope scope;
	struct bulk_census *census;
	struct bulk_mover *mover;
	uint64_t places;              /* that it has read */
	bool lacks_chunks;            /* a place is lost, or outside of all files */
	struct partition_set lacking; /* where that is so, or a chunk is unreadable */
	uint64_t room;                /* for what is moved next */

	/* A step. */
	unsigned seen;
	size_t moved, verified; /* bytes */
	struct buf value;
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

/* What state/ has said may be undone. */
static void start_over(struct bulk_sweep *s)
{
	give_up_pass(s);
	for (size_t i = 0; i < s->count; i++)
		s->files[i].empty_since = 0;
	s->epoch = kv_epoch(s->k->state);
}

/* ---- counting and moving ---- */

static int file_compare(const void *number, const void *counted)
{
	uint32_t a = *(const uint32_t *)number;
	uint32_t b = ((const struct counted *)counted)->use.file.number;

	return a < b ? -1 : a > b;
}

static struct counted *counted_of(const struct bulk_sweep *s, uint32_t file)
{
	return s->count == 0 ? NULL
			     : bsearch(&file, s->files, s->count, sizeof(*s->files), file_compare);
}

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
		const struct counted *before = counted_of(s, now[i].number);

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

static bool awaits_erasure(const struct bulk_sweep *s, const struct counted *c)
{
	uint32_t file = c->use.file.number;

	return !c->is_erased &&
	       bulk_file_number(file) <= (bulk_is_compressed(file) ? s->last_erased_compressed
								   : s->last_erased_landing);
}

/* Returns true if a place in this file may cover the bytes of a chunk that has to be erased. No
 * release has reused the number of a compressed file. */
static bool needs_proof(const struct bulk_sweep *s, const struct counted *c)
{
	return awaits_erasure(s, c) &&
	       c->use.file.number <= atomic_load(&s->k->ledger.last_ambiguous);
}

static int read_chunk(struct bulk_sweep *s, const struct bulk_place *p)
{
	buf_reset(&s->value);
	buf_reserve(&s->value, p->bytes);
	s->value.bytes = p->bytes;
	return bulk_read(s->k->bulk, p, s->value.at);
}

/* An unreadable chunk keeps its place even if its bytes have to go, so that it comes back with an
 * intact copy of the file. Returns like move(). */
static int keep_unreadable(struct bulk_sweep *s, struct counted *c, struct span key,
			   const struct bulk_place *p, int error)
{
	struct kv_bulk *k = s->k;

	s->verified += p->bytes;
	/* A later put may have replaced the chunk. */
	if (k->state->ops->get(k->state, NULL, KV_BODY, key, &s->value) == OK) {
		int rc = bulk_move_into_row(&k->kv, key, p, buf_span(&s->value));

		return rc < 0 ? rc : 1;
	}
	if (error != ERR_NO_MEMORY && k->on_damage != NULL)
		k->on_damage(k->damage_data, key);
	partition_set_add(&s->lacking, be16_get((const uint8_t *)key.at));
	if (error == ERR_CORRUPT && needs_proof(s, c))
		return 1;
	/* A trim drops the sectors that it cannot read, although the error may pass. */
	if (error == ERR_NO_MEMORY || (error != ERR_CORRUPT && !awaits_erasure(s, c)))
		c->error = error;
	buf_put(&c->kept, p, sizeof(*p));
	return 0;
}

/* Returns 1 if the chunk no longer needs the file once the mover has committed, 0 if it does, or
 * the error of a write. */
static int move(struct bulk_sweep *s, struct counted *c, struct span key,
		const struct bulk_place *p)
{
	struct kv_bulk *k = s->k;
	bool compresses = bulk_compresses(k->bulk);
	bool is_record = compresses && bulk_is_compressed(p->file);
	int rc = is_record ? bulk_read_record(k->bulk, key, p, &s->value) : read_chunk(s, p);

	if (rc < 0)
		return keep_unreadable(s, c, key, p, rc);
	s->moved += s->value.bytes;
	if (is_record)
		rc = bulk_mover_add_record(s->mover, key, buf_span(&s->value), p);
	else if (compresses)
		rc = bulk_mover_add(s->mover, key, buf_span(&s->value),
				    &(struct chunk_origin){ ORIGIN_PLACE, *p });
	else
		rc = bulk_move_into_row(&k->kv, key, p, buf_span(&s->value));
	return rc < 0 ? rc : 1;
}

static bool is_proven(struct bulk_sweep *s, const struct counted *c, const struct bulk_place *p)
{
	if (c->moves || bulk_place_end(p) > c->use.file.bytes)
		return false;
	if (!needs_proof(s, c) || !c->use.file.settled)
		return true;
	s->verified += p->bytes;
	return read_chunk(s, p) == OK;
}

static void count_live(struct bulk_sweep *s, struct counted *c, const struct bulk_place *p)
{
	c->use.live_bytes += bulk_place_extent(p);
	c->is_packed = c->is_packed || direct_gap(p->at) != 0;
	if (is_proven(s, c, p)) {
		c->proven += bulk_place_extent(p);
		c->gaps += direct_gap(p->bytes);
	}
}

static bool is_step_full(const struct bulk_sweep *s)
{
	return s->seen == STEP_PLACES ||
	       s->moved + s->verified >= TEST_BOUND("TIDEMARK_BULK_STEP_BYTES", STEP_BYTES);
}

static int look(void *data, struct span key, const struct bulk_place *p)
{
	struct bulk_sweep *s = data;

	if (key.bytes < sizeof(uint16_t))
		return ERR_CORRUPT;
	uint16_t partition = be16_get((const uint8_t *)key.at);
	struct counted *c = counted_of(s, p->file);
	int rc = c != NULL && c->moves ? move(s, c, key, p) : 0;

	if (rc < 0)
		return rc;
	if (c != NULL && rc == 0) {
		assert(c->is_counted);
		c->use.partition = partition;
		if (c->trimmed_live > 0)
			partition_set_add(&s->lacking, partition);
		count_live(s, c, p);
	}
	if (c != NULL && bulk_place_end(p) > c->use.file.bytes)
		c->is_too_short = true;
	if ((c == NULL || c->is_too_short) && !bulk_holds(s->k->bulk, p)) {
		s->lacks_chunks = true;
		partition_set_add(&s->lacking, partition);
	}
	s->seen++;
	s->places++;
	return is_step_full(s);
}

/* ---- the end of a pass ---- */

static bool has_nothing_to_erase(const struct bulk_sweep *s, const struct counted *c)
{
	if (bulk_is_compressed(c->use.file.number) && c->use.live_bytes > 0 &&
	    partition_set_has(&s->spared, c->use.partition))
		return true;
	return c->proven + (c->is_packed ? 0 : c->gaps) >= c->use.file.bytes &&
	       c->use.live_bytes > 0;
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
}

/* Other moves would delay an erasure, unless it needs the space that they free. */
static void judge(struct bulk_sweep *s, struct counted *c)
{
	const struct bulk_file *f = &c->use.file;

	if (awaits_erasure(s, c) && f->settled && has_nothing_to_erase(s, c))
		c->is_erased = true;
	if ((c->use.live_bytes == 0 && f->settled) || c->moves ||
	    !(c->use.is_chosen || awaits_erasure(s, c)))
		return;
	if (is_erasing(s) && !awaits_erasure(s, c) && !atomic_load(&s->hurries)) {
		s->must_retry = true;
		return;
	}
	c->moves = f->settled && c->use.live_bytes <= s->room;
	c->waits = !f->settled;
	if (c->moves) {
		s->room -= c->use.live_bytes;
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
	atomic_store(&s->lacks_room, false);
	choose_files(s);
	for (size_t i = 0; i < s->count; i++) {
		judge(s, &s->files[i]);
		some_empty = some_empty || is_empty(&s->files[i]);
		s->must_retry = s->must_retry || s->files[i].error == ERR_NO_MEMORY;
	}
	s->empties_landing = s->empties_landing && (s->is_due || s->must_retry);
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
	return atomic_load(&s->is_requested) || (has_changed && deleted > MANY_CHUNKS) ||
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

static int take_step(struct bulk_sweep *s)
{
	struct kv *state = s->k->state;

	s->seen = 0;
	s->moved = s->verified = 0;
	follow_copy(s);
	if (kv_bulk_is_in_doubt(s->k)) {
		start_over(s);
		return ERR_CORRUPT;
	}
	if (kv_epoch(state) != s->epoch) {
		s->is_due = s->is_due || s->passing;
		start_over(s);
	}
	if (!s->passing) {
		remove_empty(s);
		if (!is_pass_due(s))
			return OK;
	}
	int rc = s->passing ? OK : begin(s);

	if (rc == OK)
		rc = bulk_census_step(s->census, look, s);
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
	int rc = take_step(s);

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

bool bulk_sweep_compress(struct kv *kv)
{
	struct bulk_sweep *s = bulk_of(kv)->sweep;

	assert(bulk_compresses(s->k->bulk));
	if (is_space_scarce(s))
		return false;
	pthread_mutex_lock(&s->lock);
	s->empties_landing = s->is_due = true;
	pthread_mutex_unlock(&s->lock);
	return true;
}

/* ---- erasure ---- */

/* Returns 0 if no file is left, 1 if another pass makes progress, or the reason for waiting. */
static int erasure_outlook(const struct bulk_sweep *s)
{
	int rc = 0;

	for (size_t i = 0; i < s->count; i++) {
		const struct counted *c = &s->files[i];

		if (!awaits_erasure(s, c))
			continue;
		if (c->error < 0)
			rc = c->error;
		else if (c->empty_since != 0)
			rc = ERR_BUSY;
		else if (!c->use.file.settled)
			rc = ERR_WOULD_WAIT;
		else if (!c->moves && !s->is_due)
			rc = s->pinned_bytes > 0 ? ERR_BUSY : ERR_NO_SPACE;
		else
			return 1;
	}
	return rc;
}

/* Counts from before the start prove nothing. A compressed file that is created later cannot get a
 * chunk that is deleted already. */
static void begin_erasure(struct bulk_sweep *s, struct bulk_erasure *e)
{
	start_over(s);
	for (size_t i = 0; i < s->count; i++)
		s->files[i].is_erased = false;
	s->last_erased_landing = e->last_file;
	s->last_erased_compressed = bulk_highest(s->k->bulk);
	s->spared = e->spared;
	e->is_begun = true;
}

static int take_erasure_step(struct bulk_sweep *s, struct bulk_erasure *e)
{
	if (!e->is_begun)
		begin_erasure(s, e);
	/* Another pass would read all places again, and could not end the wait. */
	if (!s->passing && (erasure_outlook(s) != ERR_BUSY || kv_epoch(s->k->state) != s->epoch))
		s->is_due = true;
	int rc = take_step(s);

	e->written_bytes = s->moved + s->verified;
	if (kv_bulk_is_in_doubt(s->k)) {
		start_over(s);
		return ERR_CORRUPT;
	}
	if (rc < 0 || s->passing)
		return rc < 0 ? rc : 1;
	rc = erasure_outlook(s);
	if (rc != 0)
		return rc;
	s->last_erased_landing = s->last_erased_compressed = 0;
	atomic_store(&s->k->ledger.last_ambiguous, 0); /* each file was verified or emptied */
	e->lacking = s->lacking;
	if (s->must_retry)
		bulk_sweep_request(s);
	return 0;
}

int bulk_sweep_erase(struct kv *kv, struct bulk_erasure *e)
{
	struct kv_bulk *k = bulk_of(kv);

	bulk_ledger_save(&k->ledger, k->state, k->bulk);
	pthread_mutex_lock(&k->sweep->lock);
	int rc = take_erasure_step(k->sweep, e);

	pthread_mutex_unlock(&k->sweep->lock);
	return kv_bulk_note_erasure(k, rc);
}
