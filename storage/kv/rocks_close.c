/* rocks_close.c: closes an instance, on a thread of its own if it is broken (RK3). */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"
#include "storage/kv/rocks_private.h"

#include <sched.h>
#include <time.h>
#include <unistd.h>

enum { USERS_MILLISECONDS = 20, CLOSE_MAX_MILLISECONDS = 3000 };

static _Atomic unsigned unburied, undeleted;

unsigned rocks_undeleted(void)
{
	return atomic_load(&undeleted);
}

unsigned rocks_unburied(void)
{
	return atomic_load(&unburied);
}

static void end_db(struct rocks *r)
{
	/* Debian's build has its asserts on: handles go first. */
	for (int i = 0; i < ROCKS_FAMILIES; i++)
		rocksdb_column_family_handle_destroy(r->handles[i]);
	rocksdb_close(r->db);
	r->db = NULL;
	rocks_release_threads(r);
}

static void *close_run(void *r)
{
	end_db(r);
	return NULL;
}

/* After a disk error, RocksDB 7.8 may wait forever for a flush when it closes. Returns false if the
 * instance is still open after CLOSE_MAX_MILLISECONDS; the caller then joins *ret. */
static bool close_in_time(struct rocks *r, pthread_t *ret)
{
	struct timespec end;

	if (thread_start(ret, close_run, r) != OK) {
		end_db(r);
		return true;
	}
	(void)clock_gettime(CLOCK_REALTIME, &end);
	end.tv_sec += CLOSE_MAX_MILLISECONDS / 1000;
	return pthread_timedjoin_np(*ret, NULL, &end) == 0;
}

static void remove_away(const struct rocks *r)
{
	if (r->away != NULL)
		(void)file_remove_tree(r->away);
}

static void *bury_run(void *data)
{
	struct rocks *r = data;
	pthread_t closer;

	pthread_setname_np(pthread_self(), "state-close");
	/* Else what it does in the background may wait for room forever, and keep some. Who reads
	 * goes on. */
	rocksdb_cancel_all_background_work(r->db, 0);
	while (atomic_load(&r->users) > 0)
		wait_some(USERS_MILLISECONDS);
	bool is_closed = close_in_time(r, &closer);

	remove_away(r);
	atomic_fetch_sub(&undeleted, 1);
	if (!is_closed) {
		(void)pthread_join(closer, NULL);
		remove_away(r); /* what it has written meanwhile */
	}
	close(r->dir_fd);
	r->dir_fd = -1;
	atomic_fetch_sub(&unburied, 1);
	atomic_store(&r->buried, true);
	return NULL;
}

void rocks_bury(struct rocks *r, const char *away)
{
	if (away != NULL)
		r->away = mem_strdup(away);
	atomic_fetch_add(&unburied, 1);
	atomic_fetch_add(&undeleted, 1);
	(void)thread_start_detached(bury_run, r);
}

void rocks_close(struct rocks *r)
{
	if (r->away == NULL && atomic_load(&r->broken) == OK) {
		while (atomic_load(&r->users) > 0) /* the last steps of a flush */
			sched_yield();
		end_db(r);
		rocks_free(r);
		return;
	}
	if (r->away == NULL)
		rocks_bury(r, NULL);
	uint64_t end = clock_boot_ms() + CLOSE_MAX_MILLISECONDS;
	while (!atomic_load(&r->buried) && clock_boot_ms() < end)
		wait_some(USERS_MILLISECONDS);
	if (atomic_load(&r->buried))
		rocks_free(r);
}
