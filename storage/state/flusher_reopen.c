#include "storage/base/limits.h"
#include "storage/state/catch_up.h"
#include "storage/state/flusher_private.h"

/* What of each partition is in state/ and was not on the disk, into `next`. */
static int catch_up_all(struct flusher *fl, struct kv *next)
{
	struct flush_state *s;
	int rc = OK;

	for (size_t i = 0; rc == OK && flusher_enter(fl, i, &s); i++) {
		if (s == NULL || fl->log == NULL || atomic_load(&s->owner->error) != OK)
			continue;
		rc = catch_up(next, fl->log, s->owner->p,
			      (log_seq){ atomic_load(&s->owner->flushed_seq) });
		if (rc < 0 && !flusher_passes(rc)) {
			flusher_give_up(fl, s, rc);
			rc = OK;
		}
	}
	return rc;
}

/* It takes the place of the old one when it has shown that it can bring rows to the disk. */
static int open_next(struct flusher *fl)
{
	struct kv *next = NULL;
	int rc = kv_reopen(fl->state, &next);

	if (rc == OK)
		rc = catch_up_all(fl, next);
	if (rc == OK)
		rc = kv_flush(next);
	if (rc < 0 && next != NULL && kv_must_reopen(next) < 0)
		rc = kv_must_reopen(next); /* not merely "not now" */
	if (rc == OK)
		rc = kv_replace(fl->state, &next);
	kv_close(&next);
	return rc;
}

/* After an error that may pass state/ takes nothing any more; as soon as the disk does again,
 * another one takes its place. Until then, it is as if the disk were full. */
int flusher_open_again(struct flusher *fl, uint64_t now_ms)
{
	int why = kv_must_reopen(fl->state);

	if (now_ms < fl->next_open_ms)
		return ERR_NO_SPACE;
	if (now_ms > fl->next_open_ms + REOPEN_CALM_MILLISECONDS)
		fl->failed_opens = 0;
	fl->next_open_ms = now_ms + REOPEN_MILLISECONDS;
	if (why != ERR_CORRUPT) /* damage says nothing about the free space */
		(void)room_refused(fl->room);
	int rc = open_next(fl);
	if (rc == OK)
		flusher_count(&fl->reopened, 1);
	else if (rc == ERR_NO_SPACE)
		flusher_check_partitions(
			fl); /* the log may still have what is on the disk as rows */
	/* One that was opened counts as well: it may break again at once. */
	if ((rc == OK ? why : rc) != ERR_NO_SPACE && ++fl->failed_opens > fl->opens_max)
		return ERR_IO;
	return rc == OK ? OK : ERR_NO_SPACE;
}
