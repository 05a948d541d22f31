#include "storage/state/flusher_replace.h"

#include "storage/base/crash_point.h"
#include "storage/state/catch_up.h"
#include "storage/state/flusher_private.h"
#include "storage/state/generation.h"

bool flusher_position(struct flusher *fl, partition_id p, log_seq *ret)
{
	pthread_mutex_lock(&fl->lock);
	const struct flush_state *s = flusher_find(fl, p);
	bool is_written = s != NULL && atomic_load(&s->owner->error) == OK;

	if (is_written)
		ret->v = atomic_load(&s->owner->flushed_seq);
	pthread_mutex_unlock(&fl->lock);
	return is_written;
}

int flusher_snapshot(struct flusher *fl, struct pgen p, struct kv_snapshot **ret, log_seq *ret_seq)
{
	struct kv_snapshot *snapshot = NULL;
	struct log_pos applied = { 0 };

	pthread_mutex_lock(&fl->turn);
	int rc = kv_snapshot(fl->state, &snapshot);
	if (rc == OK)
		rc = generation_applied(fl->state, snapshot, p, &applied);
	pthread_mutex_lock(&fl->lock);
	const struct flush_state *s = flusher_find(fl, p.partition);
	if (rc < 0 && snapshot != NULL && s != NULL && !s->is_replaced) {
		applied.seq.v = atomic_load(&s->owner->flushed_seq);
		rc = OK;
	}
	pthread_mutex_unlock(&fl->lock);
	pthread_mutex_unlock(&fl->turn);
	if (rc < 0) {
		kv_release(fl->state, &snapshot);
		return rc;
	}
	*ret = snapshot;
	*ret_seq = applied.seq;
	return OK;
}

static int catch_up_written(struct flusher *fl, struct kv *next)
{
	struct flush_state *s;
	int rc = OK;

	for (size_t i = 0; flusher_enter(fl, i, &s); i++)
		if (rc == OK && s != NULL && atomic_load(&s->owner->error) == OK)
			rc = catch_up(next, fl->log, s->owner->p,
				      (log_seq){ atomic_load(&s->owner->flushed_seq) });
	return rc;
}

static void give_up_mismatches(struct flusher *fl)
{
	struct flush_state *s;
	struct log_pos applied;

	for (size_t i = 0; flusher_enter(fl, i, &s); i++) {
		if (s == NULL)
			continue;
		s->is_replaced = generation_applied(fl->state, NULL, s->owner->p, &applied) < 0 ||
				 applied.seq.v != atomic_load(&s->owner->flushed_seq);
		if (s->is_replaced && atomic_load(&s->owner->error) == OK)
			flusher_give_up(fl, s, ERR_CORRUPT);
	}
}

int flusher_replace(struct flusher *fl, struct kv **next)
{
	pthread_mutex_lock(&fl->turn);
	pthread_mutex_lock(&fl->lock);
	int rc = fl->held_at > 0 ? ERR_BUSY : OK;
	pthread_mutex_unlock(&fl->lock);

	if (rc == OK)
		rc = catch_up_written(fl, *next);
	if (rc == OK)
		rc = kv_flush(*next);
	if (rc == OK) {
		CRASH_POINT("rebuild.flushed");
		rc = kv_replace(fl->state, next);
	}
	if (rc == OK) {
		CRASH_POINT("rebuild.replaced");
		give_up_mismatches(fl);
	}
	pthread_mutex_unlock(&fl->turn);
	return rc;
}
