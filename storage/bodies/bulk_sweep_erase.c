/* bulk_sweep_erase.c: repeats the passes of bulk_sweep.h until an erasure is complete. */
#include "storage/base/err.h"
#include "storage/bodies/bulk_sweep_private.h"

#include <stdatomic.h>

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
	sweep_start_over(s);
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
	s->is_routine = e->is_routine;
	/* Another pass would read all places again, and could not end the wait. */
	if (!s->passing && (erasure_outlook(s) != ERR_BUSY || kv_epoch(s->k->state) != s->epoch))
		s->is_due = true;
	int rc = sweep_take_step(s);

	e->written_bytes = s->moved + s->verified;
	if (kv_bulk_is_in_doubt(s->k)) {
		sweep_start_over(s);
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
