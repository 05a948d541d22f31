#include "replication/partition/last_run.h"

#include "storage/base/buf.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/workpool.h"
#include "storage/datadir/identity.h"

#include <glib.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

enum { VERIFIED = '.', UNVERIFIED = '?', OUTDATED = '!' };
enum { STOP_LINE_BYTES = BOOT_BYTES + 17 }; /* with NUL */

struct last_run {
	struct job job; /* first; it writes the file */

	/* Fixed at open. */
	const char *dir;
	char path[PATH_MAX_BYTES + 16];
	unsigned partitions;
	struct workpool *pool;
	char stopped_boot[BOOT_BYTES]; /* of the previous run; empty: it did not stop cleanly */

	/* Shared. */
	_Atomic char *states; /* for each partition; VERIFIED applies only if is_judged */
	_Atomic bool is_judged;
	_Atomic bool is_job_queued;

	pthread_mutex_t mutex; /* of the file, and of: */
	char stop_line[STOP_LINE_BYTES];
};

/* ---- the file ---- */

static void make_stop_line(const char *dir, const char *boot, char ret[static STOP_LINE_BYTES])
{
	char boots[BOOTS_MAX_BYTES];

	if (identity_boots(dir, boots) == OK)
		(void)snprintf(ret, STOP_LINE_BYTES, "%.32s %016" PRIx64, boot,
			       (uint64_t)XXH64(boots, strlen(boots), 0));
	else
		(void)snprintf(ret, STOP_LINE_BYTES, "-");
}

static void put_checksum(struct buf *text)
{
	buf_printf(text, "%016" PRIx64 "\n", (uint64_t)XXH64(text->at, text->bytes, 0));
}

static void save(struct last_run *l)
{
	struct buf text = { 0 };

	(void)pthread_mutex_lock(&l->mutex);
	buf_printf(&text, "%s\n", l->stop_line);
	for (unsigned i = 0; i < l->partitions; i++)
		buf_printf(&text, "%c", atomic_load(&l->states[i]));
	buf_puts(&text, "\n");
	put_checksum(&text);
	int rc = file_replace(l->path, text.at, text.bytes);
	(void)pthread_mutex_unlock(&l->mutex);
	if (rc < 0)
		log_warn("cannot record which replicas are verified", LOG_STR("file", l->path),
			 LOG_ERR(rc));
	buf_free(&text);
}

static void save_in_pool(struct job *job, unsigned worker)
{
	struct last_run *l = (struct last_run *)job;

	(void)worker;
	atomic_store(&l->is_job_queued, false);
	save(l);
}

static void parse(struct last_run *l, const char *text)
{
	char **lines = g_strsplit(text, "\n", 3);
	char expected[STOP_LINE_BYTES];
	struct buf again = { 0 };

	if (g_strv_length(lines) == 3 && strlen(lines[1]) == l->partitions) {
		buf_printf(&again, "%s\n%s\n", lines[0], lines[1]);
		put_checksum(&again);
	}
	if (again.bytes > 0 && span_eq(buf_span(&again), span_str(text))) {
		for (unsigned i = 0; i < l->partitions; i++)
			atomic_store(&l->states[i], lines[1][i]);
		make_stop_line(l->dir, lines[0], expected);
		if (strlen(expected) == STOP_LINE_BYTES - 1 && strcmp(lines[0], expected) == 0)
			memcpy(l->stopped_boot, expected, BOOT_BYTES - 1);
	}
	buf_free(&again);
	g_strfreev(lines);
}

struct last_run *last_run_open(const char *dir, unsigned partitions, struct workpool *pool)
{
	struct last_run *l = mem_zalloc(1, sizeof(*l));
	char *text = NULL;

	l->job.run = save_in_pool;
	l->dir = dir;
	l->partitions = partitions;
	l->pool = pool;
	l->stop_line[0] = '-';
	(void)pthread_mutex_init(&l->mutex, NULL);
	(void)snprintf(l->path, sizeof(l->path), "%s/verified", dir);
	l->states = mem_zalloc(partitions, sizeof(*l->states));
	for (unsigned i = 0; i < partitions; i++)
		atomic_store(&l->states[i], UNVERIFIED);
	if (g_file_get_contents(l->path, &text, NULL, NULL))
		parse(l, text);
	g_free(text);
	return l;
}

void last_run_free(struct last_run **l)
{
	if (*l == NULL)
		return;
	(void)pthread_mutex_destroy(&(*l)->mutex);
	free((*l)->states);
	free(*l);
	*l = NULL;
}

/* ---- the previous run ---- */

void last_run_judge(struct last_run *l, const char *registered_boot)
{
	if (last_run_is_judged(l))
		return;
	bool is_first = registered_boot[0] == '\0';
	bool is_outdated = !is_first && !identity_ran_as(l->dir, registered_boot);
	bool is_clean = strcmp(registered_boot, l->stopped_boot) == 0;

	for (unsigned i = 0; i < l->partitions; i++) {
		if (is_outdated || atomic_load(&l->states[i]) == OUTDATED)
			atomic_store(&l->states[i], OUTDATED);
		else if (is_first)
			atomic_store(&l->states[i], VERIFIED);
		else if (!is_clean)
			atomic_store(&l->states[i], UNVERIFIED);
	}
	if (is_outdated) {
		log_error("the data directory is outdated: it has no record of this node's last "
			  "start, so its replicas rejoin as learners",
			  LOG_STR("file", "boots"), LOG_STR("boot", registered_boot));
		save(l);
	}
	atomic_store(&l->is_judged, true);
}

bool last_run_is_judged(const struct last_run *l)
{
	return atomic_load(&l->is_judged);
}

enum replica_origin last_run_origin(const struct last_run *l, partition_id p)
{
	bool is_judged = last_run_is_judged(l);
	char state = atomic_load(&l->states[p.v]);

	if (state == OUTDATED)
		return ORIGIN_OUTDATED;
	return is_judged && state == VERIFIED ? ORIGIN_CLEAN_STOP : ORIGIN_CRASH;
}

void last_run_note_rejoined(struct last_run *l, partition_id p)
{
	if (atomic_load(&l->states[p.v]) != OUTDATED)
		return;
	atomic_store(&l->states[p.v], UNVERIFIED);
	if (!atomic_exchange(&l->is_job_queued, true) && workpool_offer(l->pool, &l->job) != OK)
		atomic_store(&l->is_job_queued, false); /* the next one writes this, too */
}

/* ---- this run ---- */

void last_run_stop(struct last_run *l, const char *boot, const bool *is_verified)
{
	for (unsigned i = 0; i < l->partitions; i++)
		if (atomic_load(&l->states[i]) != OUTDATED)
			atomic_store(&l->states[i], is_verified[i] ? VERIFIED : UNVERIFIED);
	(void)pthread_mutex_lock(&l->mutex);
	make_stop_line(l->dir, boot, l->stop_line);
	(void)pthread_mutex_unlock(&l->mutex);
	save(l);
}
