#include "storage/bodies/bulk_sweep.h"

#include "storage/base/direct_write.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <stdatomic.h>
#include <string.h>

enum {
	STEP_PLACES = 20000,  /* looked at in one step, */
	STEP_BYTES = 4 << 20, /* or moved */
	STEPS_FIRST = 10,
	STEPS_BETWEEN = 300, /* passes, */
	MANY_CHUNKS = 512,   /* ... unless more were deleted */
};

struct counted {
	struct bulk_file file;
	uint64_t live;
	uint64_t proven;       /* the part of `live` that is certain to be in the file */
	uint64_t gaps;         /* zeros between the proven chunks and the next page boundaries */
	bool is_packed;        /* an older release wrote it, without gaps */
	bool is_erased;        /* it had no deleted chunk at some time during the current erasure */
	int error;             /* of a read or a trim that can be tried again */
	struct buf kept;       /* struct bulk_place: the unreadable chunks of a file that moves */
	uint64_t trimmed_live; /* `live` when the file was last trimmed; 0: never */
	bool moves;            /* out of it, whatever is left */
	bool waits;            /* ... when the log needs it no more */
	uint64_t empty_since;  /* bulk_now(); 0: it is not, as far as we know */
};

struct bulk_sweep {
	struct kv *state;
	struct bulk *bulk;
	struct bulk_ledger *ledger;
	_Atomic bool has_doubt;
	_Atomic bool hinted;
	_Atomic bool expects_deletions;
	_Atomic unsigned deleted; /* since the last pass: chunks, about */
	unsigned steps;           /* since the last pass */
	uint32_t erase_up_to;     /* the last file that the current erasure covers; 0: none */

	/* A pass. */
	struct counted *files; /* ascending */
	size_t count;
	bool passing;
	struct buf next; /* the key to go on at */
	uint64_t room;   /* for what is moved next */
	bool lacks_room;

	/* A step. */
	struct buf from;
	unsigned seen;
	size_t moved, verified; /* bytes */
	bool has_writes;
	struct kv_batch *batch;
	struct buf value;
};

struct bulk_sweep *bulk_sweep_new(struct kv *state, struct bulk *b, struct bulk_ledger *ledger)
{
	struct bulk_sweep *s = mem_zalloc(1, sizeof(*s));

	s->state = state;
	s->bulk = b;
	s->ledger = ledger;
	s->hinted = true; /* what the last run knew is gone */
	s->steps = STEPS_BETWEEN - STEPS_FIRST;
	s->batch = state->ops->batch_new(state);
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
	s->state->ops->batch_free(s->batch);
	buf_free(&s->next);
	buf_free(&s->from);
	buf_free(&s->value);
	free_counted_files(s);
	free(s);
	*ret = NULL;
}

void bulk_sweep_hint(struct bulk_sweep *s)
{
	atomic_store_explicit(&s->hinted, true, memory_order_relaxed);
	atomic_fetch_add_explicit(&s->deleted, 1, memory_order_relaxed);
}

void bulk_sweep_request(struct bulk_sweep *s)
{
	atomic_fetch_add(&s->deleted, MANY_CHUNKS);
	bulk_sweep_hint(s);
}

void bulk_sweep_expect_deletions(struct bulk_sweep *s, bool expects)
{
	atomic_store(&s->expects_deletions, expects);
}

void bulk_sweep_set_doubt(struct bulk_sweep *s, bool has_doubt)
{
	atomic_store(&s->has_doubt, has_doubt);
}

bool bulk_sweep_lacks_room(const struct bulk_sweep *s)
{
	return s->lacks_room;
}

void bulk_sweep_again(struct bulk_sweep *s)
{
	s->passing = false;
	for (size_t i = 0; i < s->count; i++) /* what state/ said may be undone */
		s->files[i].empty_since = 0;
	bulk_sweep_hint(s);
}

void bulk_sweep_hurry(struct bulk_sweep *s)
{
	if (!s->passing && s->steps >= STEPS_FIRST && s->steps < STEPS_BETWEEN)
		s->steps = STEPS_BETWEEN;
}

/* ---- a pass ---- */

static int file_compare(const void *number, const void *counted)
{
	uint32_t a = *(const uint32_t *)number;
	uint32_t b = ((const struct counted *)counted)->file.number;

	return a < b ? -1 : a > b;
}

static struct counted *counted_of(const struct bulk_sweep *s, uint32_t file)
{
	return s->count == 0 ? NULL
			     : bsearch(&file, s->files, s->count, sizeof(*s->files), file_compare);
}

/* What the last pass found out of a file goes on to hold. */
static void begin(struct bulk_sweep *s)
{
	struct bulk_file *now;
	size_t count = bulk_files(s->bulk, &now);
	struct counted *files = mem_zalloc(count, sizeof(*files));

	for (size_t i = 0; i < count; i++) {
		const struct counted *before = counted_of(s, now[i].number);

		files[i].file = now[i];
		if (before != NULL) {
			files[i].moves = before->moves;
			files[i].is_erased = before->is_erased;
			files[i].empty_since = before->kept.bytes > 0 ? 0 : before->empty_since;
			files[i].trimmed_live = before->trimmed_live;
		}
	}
	free(now);
	free_counted_files(s);
	s->files = files;
	s->count = count;
	s->passing = count > 0;
	s->steps = 0;
	atomic_store(&s->deleted, 0);
	buf_reset(&s->next);
	buf_put_span(&s->next, bulk_ledger_places().lo);
}

static bool awaits_erasure(const struct bulk_sweep *s, const struct counted *c)
{
	return c->file.number <= s->erase_up_to && !c->is_erased;
}

/* Returns true if a place in this file may cover the bytes of a chunk that has to be erased. */
static bool needs_proof(const struct bulk_sweep *s, const struct counted *c)
{
	return awaits_erasure(s, c) && c->file.number <= atomic_load(&s->ledger->last_ambiguous);
}

static int read_value(struct bulk_sweep *s, const struct bulk_place *p)
{
	buf_reset(&s->value);
	buf_reserve(&s->value, p->bytes);
	return bulk_read(s->bulk, p, s->value.at);
}

/* Returns false if the chunk still needs the file. An unreadable chunk keeps its place even if its
 * bytes have to go, so that it comes back with an intact copy of the file. */
static bool move(struct bulk_sweep *s, struct counted *c, struct span key,
		 const struct bulk_place *p)
{
	const struct kv_ops *ops = s->state->ops;
	int rc = read_value(s, p);

	if (rc == OK) {
		ops->batch_put(s->batch, KV_BODY, key, span_of(s->value.at, p->bytes),
			       span_of("", 0));
		s->moved += p->bytes;
	} else {
		s->verified += p->bytes;
	}
	/* A later put may have replaced the chunk. */
	if (rc == OK || ops->get(s->state, NULL, KV_BODY, key, &s->value) == OK) {
		ops->batch_delete(s->batch, KV_PLACES, key);
		s->has_writes = true;
		return true;
	}
	if (rc == ERR_CORRUPT && needs_proof(s, c))
		return true;
	if (rc == ERR_NO_MEMORY)
		c->error = rc;
	buf_put(&c->kept, p, sizeof(*p));
	return false;
}

static bool is_proven(struct bulk_sweep *s, const struct counted *c, const struct bulk_place *p)
{
	if (c->moves || p->at + p->bytes > c->file.bytes)
		return false;
	if (!needs_proof(s, c) || !c->file.settled)
		return true;
	s->verified += p->bytes;
	return read_value(s, p) == OK;
}

static bool is_step_full(const struct bulk_sweep *s)
{
	return s->seen == STEP_PLACES || s->moved + s->verified >= STEP_BYTES;
}

static int look(void *data, struct span key, struct span value)
{
	struct bulk_sweep *s = data;
	struct bulk_place p;

	if (!bulk_place_get(value, &p))
		return ERR_CORRUPT;
	struct counted *c = counted_of(s, p.file);
	if (c != NULL && !(c->moves && move(s, c, key, &p))) {
		c->live += p.bytes;
		c->is_packed = c->is_packed || direct_gap(p.at) != 0;
		if (is_proven(s, c, &p)) {
			c->proven += p.bytes;
			c->gaps += direct_gap(p.bytes);
		}
	}
	kv_key_above(&s->next, key);
	s->seen++;
	return is_step_full(s);
}

/* Is the rest of it better off in state/? A third may be garbage; short files go, too, since short
 * runs of the program would make many. Of a file that is still written, some is not in state/ yet.
 */
static bool is_sparse(const struct bulk_sweep *s, const struct counted *c)
{
	uint64_t third = c->file.bytes / 3;

	if (atomic_load(&s->expects_deletions))
		return c->live < c->file.bytes / 8;
	if (!c->file.ended)
		return c->live < third;
	return c->live < c->file.bytes - third || c->file.bytes < bulk_file_bytes(s->bulk) / 8;
}

static bool has_deleted_chunks(const struct counted *c)
{
	return c->proven + (c->is_packed ? 0 : c->gaps) < c->file.bytes;
}

static void pass_at_once(struct bulk_sweep *s)
{
	bulk_sweep_hint(s);
	s->steps = STEPS_BETWEEN;
}

static void judge(struct bulk_sweep *s, struct counted *c)
{
	if (awaits_erasure(s, c) && c->file.settled && !has_deleted_chunks(c))
		c->is_erased = true;
	if ((c->live == 0 && c->file.settled) || c->moves ||
	    !((is_sparse(s, c) && (c->live == 0 || c->live != c->trimmed_live)) ||
	      awaits_erasure(s, c)))
		return;
	c->moves = c->file.settled && c->live <= s->room;
	c->waits = !c->file.settled;
	if (c->moves) {
		s->room -= c->live;
		pass_at_once(s);
	} else if (c->file.settled) {
		s->lacks_room = s->lacks_room || c->live < ROOM_RESERVE_MAX_BYTES / 2;
		bulk_sweep_hint(s);
	} else if (!c->file.ended) {
		bulk_end_file(s->bulk, c->file.number);
		bulk_sweep_hint(s); /* not at this moment, perhaps */
	}
}

/* The log lets go of a file some time after a pass, and perhaps nothing is deleted any more that
 * would lead to another one. */
static void look_at_waiting(struct bulk_sweep *s)
{
	for (size_t i = 0; i < s->count; i++)
		if (s->files[i].waits && bulk_is_settled(s->bulk, s->files[i].file.number)) {
			pass_at_once(s);
			return;
		}
}

/* A file also counts as empty if only unreadable chunks are left in it. */
static bool is_empty(const struct counted *c)
{
	return c->file.settled && (c->live == 0 || c->kept.bytes > 0) && c->error == OK &&
	       c->empty_since == 0;
}

static int end(struct bulk_sweep *s)
{
	bool some_empty = false;

	s->passing = false;
	s->room = bulk_free_bytes(s->bulk) / 2; /* others need some as well */
	s->lacks_room = false;
	for (size_t i = 0; i < s->count; i++) {
		judge(s, &s->files[i]);
		some_empty = some_empty || is_empty(&s->files[i]);
	}
	if (!some_empty)
		return OK;
	int rc = s->state->ops->flush(s->state); /* BU2 */
	for (size_t i = 0; rc == OK && i < s->count; i++)
		if (is_empty(&s->files[i]))
			s->files[i].empty_since = bulk_now(s->bulk);
	return rc;
}

static void trim(struct bulk_sweep *s, struct counted *c)
{
	c->error = bulk_trim(s->bulk, c->file.number, c->empty_since,
			     (const struct bulk_place *)(void *)c->kept.at,
			     c->kept.bytes / sizeof(struct bulk_place));
	if (c->error < 0)
		return;
	c->trimmed_live = c->live;
	c->empty_since = 0;
	c->moves = false;
	c->is_erased = true;
}

static void remove_empty(struct bulk_sweep *s)
{
	size_t left = 0;

	if (s->passing)
		return;
	for (size_t i = 0; i < s->count; i++) {
		struct counted *c = &s->files[i];

		if (c->empty_since != 0 && c->kept.bytes > 0)
			trim(s, c);
		if (c->empty_since == 0 || c->kept.bytes > 0 ||
		    !bulk_remove(s->bulk, c->file.number, c->empty_since))
			s->files[left++] = *c;
	}
	s->count = left;
}

static bool is_suspended(struct bulk_sweep *s)
{
	return atomic_load(&s->has_doubt) || kv_is_damaged(s->state);
}

int bulk_sweep_step(struct bulk_sweep *s)
{
	if (is_suspended(s)) {
		bulk_sweep_again(s);
		return OK;
	}
	remove_empty(s);
	if (!s->passing) {
		look_at_waiting(s);
		if (atomic_load(&s->deleted) > MANY_CHUNKS)
			bulk_sweep_hurry(s);
		if (++s->steps < STEPS_BETWEEN || !atomic_exchange(&s->hinted, false))
			return OK;
		begin(s);
		if (!s->passing)
			return OK;
	}
	buf_reset(&s->from);
	buf_put_span(&s->from, buf_span(&s->next));
	s->seen = 0;
	s->moved = s->verified = 0;
	s->has_writes = false;
	s->state->ops->batch_clear(s->batch);
	int rc = s->state->ops->iterate(
		s->state, NULL, KV_PLACES,
		(struct kv_range){ buf_span(&s->from), bulk_ledger_places().hi }, look, s);
	if (rc == OK && s->has_writes)
		rc = s->state->ops->write(s->state, s->batch, false);
	if (rc == OK && !is_step_full(s))
		rc = end(s);
	if (rc < 0) {
		s->passing = false;
		bulk_sweep_hint(s);
	}
	return rc;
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
		else if (!c->file.settled)
			rc = ERR_WOULD_WAIT;
		else if (!c->moves)
			rc = ERR_NO_SPACE;
		else
			return 1;
	}
	return rc;
}

int bulk_sweep_erase(struct bulk_sweep *s, struct kv_erasure *e)
{
	if (e->stage == 0) { /* counts from before the start prove nothing */
		for (size_t i = 0; i < s->count; i++)
			s->files[i].is_erased = false;
		bulk_sweep_again(s);
		s->erase_up_to = (uint32_t)e->last_file;
		e->stage = 1;
	}
	if (!s->passing)
		pass_at_once(s);
	s->moved = s->verified = 0;
	int rc = bulk_sweep_step(s);

	if (is_suspended(s)) {
		bulk_sweep_again(s);
		return ERR_CORRUPT;
	}
	e->written_bytes = s->moved + s->verified;
	if (rc < 0 || s->passing)
		return rc < 0 ? rc : 1;
	remove_empty(s);
	rc = erasure_outlook(s);
	if (rc != 0)
		return rc;
	s->erase_up_to = 0;
	atomic_store(&s->ledger->last_ambiguous, 0); /* each file was verified or emptied */
	return 0;
}
