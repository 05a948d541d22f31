#include "storage/backup/data_copy.h"

#include "storage/backup/changes.h"
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/expiry_clock.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"
#include "storage/datadir/identity_locks.h"
#include "storage/log/log_hold.h"
#include "storage/log/marks.h"
#include "storage/state/generation.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { LOOK_SECONDS = 10 }; /* whether somebody still wants it */
enum { COMMITS_WAIT_MILLISECONDS = 2000, COMMITS_POLL_MILLISECONDS = 50 };

struct data_copy {
	/* Fixed. */
	struct db *db;
	const char *dir;
	char path[PATH_MAX_BYTES], made[PATH_MAX_BYTES]; /* DIR/copy, DIR/copy.new */

	/* The thread's while it works. */
	struct log_pos *at;                  /* C of each partition, or less */
	char name[DATA_COPY_NAME_BYTES + 1]; /* of the last one that was taken; empty: the log is
						not kept since then */
	struct log_pos *named_at;            /* C of each partition in that one */
	uint32_t uidvalidity;
	char after[DATA_COPY_NAME_BYTES + 1];

	_Atomic int64_t taken_at, oldest; /* the former is that of the last complete backup */
	_Atomic bool is_incomplete;       /* the last backup */

	pthread_mutex_t lock; /* of: */
	pthread_cond_t changed;
	enum data_copy_state state;
	uint64_t count; /* of the copies that were begun */
	int error;
	bool is_inherited; /* DIR/copy is still that of the previous process */
	bool closing;
	bool has_thread; /* to be joined */
	pthread_t thread;
};

static void copied_path(const struct data_copy *c, char ret[static PATH_MAX_BYTES + 32])
{
	(void)snprintf(ret, PATH_MAX_BYTES + 32, "%s/copied", c->dir);
}

/* DIR/copied: a name, on a line for each partition the place from which its log is kept, and since
 * when there are backups. After an incomplete backup, a last line has the time of the previous
 * complete one; otherwise that is the file's time. */
static int write_copied(const struct data_copy *c, const char *name, bool is_complete)
{
	char path[PATH_MAX_BYTES + 32];
	struct buf text = { 0 };

	copied_path(c, path);
	buf_printf(&text, "%s\n", name);
	for (unsigned i = 0; i < c->db->identity.partitions; i++)
		buf_printf(&text, "%llu %llu\n", (unsigned long long)c->at[i].seq.v,
			   (unsigned long long)c->at[i].version);
	buf_printf(&text, "oldest %lld\n", (long long)c->oldest);
	if (!is_complete)
		buf_printf(&text, "complete %lld\n", (long long)c->taken_at);
	int rc = file_replace(path, text.at, text.bytes);
	buf_free(&text);
	return rc;
}

static bool read_place(FILE *f, struct log_pos *ret)
{
	char line[64], *end;

	if (fgets(line, sizeof(line), f) == NULL)
		return false;
	ret->seq.v = strtoull(line, &end, 10);
	ret->version = strtoull(end, &end, 10);
	return *end == '\n';
}

/* False: the log does not have all that came since. */
static bool read_copied(struct data_copy *c, FILE *f)
{
	char name[DATA_COPY_NAME_BYTES + 2];
	bool whole = fgets(name, sizeof(name), f) != NULL;

	for (unsigned i = 0; whole && i < c->db->identity.partitions; i++) {
		struct log_bounds b;

		log_bounds(c->db->log, (partition_id){ (uint16_t)i }, &b);
		whole = read_place(f, &c->named_at[i]) && b.base.seq.v <= c->named_at[i].seq.v;
	}
	if (whole)
		(void)snprintf(c->name, sizeof(c->name), "%.*s", (int)strcspn(name, "\n"), name);
	return whole;
}

/* Earlier releases wrote neither of these lines. */
static void read_times(struct data_copy *c, FILE *f)
{
	char line[DATA_COPY_NAME_BYTES + 2];

	while (fgets(line, sizeof(line), f) != NULL) {
		if (strncmp(line, "oldest ", 7) == 0)
			c->oldest = strtoll(line + 7, NULL, 10);
		if (strncmp(line, "complete ", 9) == 0) {
			c->taken_at = strtoll(line + 9, NULL, 10);
			c->is_incomplete = true;
		}
	}
	rewind(f);
}

/* As before the restart, unless that was long ago. */
static void hold_again(struct data_copy *c)
{
	char path[PATH_MAX_BYTES + 32];
	struct stat st;

	copied_path(c, path);
	FILE *f = fopen(path, "re");
	if (f == NULL)
		return;
	int64_t written = fstat(fileno(f), &st) == 0 ? st.st_mtime : 0;

	c->taken_at = written;
	read_times(c, f);
	if (expiry_cutoff(LOG_HOLD_MAX_SECONDS) < written && read_copied(c, f))
		log_hold_set(log_hold_of(c->db->log), c->named_at);
	(void)fclose(f);
}

/* ---- its user ---- */

/* Returns the number of running backups. The copy has a hard link to the identity file, which
 * finds a lock on a file that was replaced before this process started. */
static unsigned count_users(const struct data_copy *c)
{
	char path[PATH_MAX_BYTES + 32];

	(void)snprintf(path, sizeof(path), "%s/node", c->path);
	identity_locks_watch(open(path, O_RDONLY | O_CLOEXEC));
	int fd = open(file_join(path, c->dir, "node"), O_RDONLY | O_CLOEXEC);

	identity_locks_watch(fd);
	unsigned count = identity_locks_count();

	return fd < 0 && count == 0 ? 1 : count; /* without the file, a lock cannot be ruled out */
}

static bool is_used(const struct data_copy *c)
{
	return count_users(c) > 0;
}

/* No copy may be in work or ready. Returns false if one is left. */
static bool remove_if_unused(const struct data_copy *c)
{
	if (!is_used(c)) {
		(void)file_remove_tree(c->made);
		(void)file_remove_tree(c->path);
	}
	return access(c->made, F_OK) < 0 && access(c->path, F_OK) < 0;
}

/* Under the lock. Who was killed does not say that he needs it no more, and it keeps the room of
 * all that is deleted meanwhile. */
static void keep_while_used(struct data_copy *c)
{
	while (c->state == DATA_COPY_READY && !c->closing) {
		struct timespec at = thread_deadline_ms(LOOK_SECONDS * UINT64_C(1000));

		if (pthread_cond_timedwait(&c->changed, &c->lock, &at) != ETIMEDOUT || is_used(c) ||
		    c->state != DATA_COPY_READY)
			continue;
		(void)file_remove_tree(c->path);
		c->state = DATA_COPY_NONE;
	}
}

struct data_copy *data_copy_new(struct db *db, const char *dir)
{
	struct data_copy *c = mem_zalloc(1, sizeof(*c));

	c->db = db;
	c->dir = dir;
	(void)snprintf(c->path, sizeof(c->path), "%s/copy", dir);
	(void)snprintf(c->made, sizeof(c->made), "%s/copy.new", dir);
	(void)pthread_mutex_init(&c->lock, NULL);
	pthread_condattr_t attr;
	(void)pthread_condattr_init(&attr);
	(void)pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	(void)pthread_cond_init(&c->changed, &attr);
	(void)pthread_condattr_destroy(&attr);
	c->at = mem_zalloc(db->identity.partitions, sizeof(*c->at));
	c->named_at = mem_zalloc(db->identity.partitions, sizeof(*c->named_at));
	hold_again(c);
	c->is_inherited = !remove_if_unused(c);
	return c;
}

/* ---- on its thread ---- */

/* These are replaced when they change, never written again. */
static int link_small(const struct data_copy *c)
{
	static const char *const names[] = { "node",   "nodes",           "secret",
					     "stores", "self-signed.pem", "self-signed.key" };
	char from[PATH_MAX_BYTES + 32], to[PATH_MAX_BYTES + 32];

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		(void)snprintf(from, sizeof(from), "%s/%s", c->dir, names[i]);
		(void)snprintf(to, sizeof(to), "%s/%s", c->made, names[i]);
		if (link(from, to) < 0 && errno != ENOENT)
			return file_error();
	}
	return OK;
}

/* C of each partition, as the copy has it. */
static int read_applied(struct data_copy *c)
{
	struct store_snapshot *s = NULL;
	int rc = store_snapshot_open(c->db->store, &s);

	c->uidvalidity = 0;
	for (unsigned i = 0; rc == OK && i < c->db->identity.partitions; i++) {
		Tm__PartitionRow row;

		rc = store_partition(s, (partition_id){ (uint16_t)i }, &row);
		if (rc < 0)
			break;
		c->at[i] = (struct log_pos){ { row.applied_seq }, row.applied_version };
		if (row.last_uidvalidity > c->uidvalidity)
			c->uidvalidity = row.last_uidvalidity;
	}
	store_snapshot_close(&s);
	return rc;
}

/* A partition can be dropped while the flusher is held, which leaves it without rows. */
static bool was_dropped(const struct data_copy *c, partition_id p)
{
	struct generation_pointer pointer;
	struct log_pos applied;

	return generation_pointer_read(c->db->state_kv, p, &pointer) == OK &&
	       generation_applied(c->db->state_kv, NULL, (struct pgen){ p, pointer.generation },
				  &applied) == OK &&
	       !log_pos_reaches(applied, c->at[p.v]);
}

/* Follows the checkpoint, so that no mark promises more than its rows have. A dropped partition
 * needs a mark too, because the checkpoint may still have its rows. */
static int write_marks(const struct data_copy *c)
{
	char path[PATH_MAX_BYTES + 32];
	struct marks *marks = NULL;

	(void)snprintf(path, sizeof(path), "%s/marks", c->made);
	int rc = marks_open(path, c->db->identity.partitions, &marks);
	for (partition_id p = { 0 }; rc == OK && p.v < c->db->identity.partitions; p.v++)
		if (c->at[p.v].seq.v > 0)
			marks_set(marks, p, was_dropped(c, p) ? (struct log_pos){ 0 } : c->at[p.v]);
	if (rc == OK)
		rc = marks_write(marks);
	if (rc == OK)
		rc = marks_sync(marks);
	marks_close(&marks);
	return rc;
}

/* Unless the log is kept since the last copy that was taken, it is from now on. */
static void renew_hold(struct data_copy *c)
{
	struct log_hold *h = log_hold_of(c->db->log);
	unsigned count = c->db->identity.partitions;
	g_autofree struct log_pos *held = g_new(struct log_pos, count);

	if (c->name[0] != '\0' && log_hold_get(h, held) &&
	    memcmp(held, c->named_at, count * sizeof(held[0])) == 0)
		return;
	c->name[0] = '\0';
	log_hold_set(h, c->at);
}

/* The copy is as good without them. */
static void add_changes(struct data_copy *c)
{
	char path[PATH_MAX_BYTES + 32];

	(void)snprintf(path, sizeof(path), "%s/changes", c->made);
	if (c->name[0] != '\0' && changes_write(c->db, c->named_at, c->at, path) == OK)
		memcpy(c->after, c->name, sizeof(c->after));
	log_hold_propose(log_hold_of(c->db->log), c->at);
}

/* Holds the flusher, also after an error, and reads C. A follower has every acknowledged change in
 * its log (R3), but applies it only when it learns of the commit. The wait for that is bounded,
 * because an entry may never be committed. */
static int hold_after_commits(struct data_copy *c)
{
	unsigned count = c->db->identity.clustered ? c->db->identity.partitions : 0, reached = 0;
	g_autofree log_seq *ends = g_new(log_seq, count);
	uint64_t end_ms = clock_boot_ms() + COMMITS_WAIT_MILLISECONDS;

	for (unsigned i = 0; i < count; i++)
		ends[i] = marks_acknowledged(c->db->marks, (partition_id){ (uint16_t)i });
	for (;;) {
		int rc = flusher_hold(c->db->flusher);

		if (rc == OK)
			rc = read_applied(c);
		while (reached < count && c->at[reached].seq.v >= ends[reached].v)
			reached++;
		if (rc < 0 || reached == count || clock_boot_ms() >= end_ms)
			return rc;
		flusher_go_on(c->db->flusher);
		g_usleep(COMMITS_POLL_MILLISECONDS * G_TIME_SPAN_MILLISECOND);
	}
}

/* state/ and what belongs to it, while nothing is written there. */
static int copy_state(struct data_copy *c)
{
	int rc = hold_after_commits(c);

	if (rc == OK)
		renew_hold(c);
	if (rc == OK)
		rc = kv_copy(c->db->state_kv, c->made);
	if (rc == OK)
		rc = write_marks(c);
	flusher_go_on(c->db->flusher);
	return rc;
}

static int make_parts(struct data_copy *c)
{
	int rc = file_make_dir(c->made);

	c->after[0] = '\0';
	if (rc == OK)
		rc = copy_state(c);
	if (rc < 0)
		return rc;
	CRASH_POINT("copy.linked");
	add_changes(c);
	return link_small(c);
}

static void *run(void *data)
{
	struct data_copy *c = data;

	(void)file_remove_tree(c->made);
	(void)file_remove_tree(c->path);
	int rc = make_parts(c);

	if (rc == OK)
		rc = file_rename(c->made, c->path);
	if (rc < 0)
		(void)file_remove_tree(c->made);
	(void)pthread_mutex_lock(&c->lock);
	c->state = rc == OK ? DATA_COPY_READY : DATA_COPY_FAILED;
	c->error = rc;
	keep_while_used(c);
	(void)pthread_mutex_unlock(&c->lock);
	return NULL;
}

/* ---- anybody's ---- */

/* Under the lock, which is free meanwhile: the thread has been told to end. */
static void join(struct data_copy *c)
{
	if (!c->has_thread)
		return;
	c->has_thread = false;
	(void)pthread_cond_signal(&c->changed);
	(void)pthread_mutex_unlock(&c->lock);
	(void)pthread_join(c->thread, NULL);
	(void)pthread_mutex_lock(&c->lock);
}

void data_copy_free(struct data_copy **cc)
{
	struct data_copy *c = *cc;

	if (c == NULL)
		return;
	(void)pthread_mutex_lock(&c->lock);
	c->closing = true;
	join(c);
	(void)pthread_mutex_unlock(&c->lock);
	(void)pthread_cond_destroy(&c->changed);
	(void)pthread_mutex_destroy(&c->lock);
	free(c->named_at);
	free(c->at);
	free(c);
	*cc = NULL;
}

int data_copy_begin(struct data_copy *c)
{
	int rc = ERR_BUSY;

	(void)pthread_mutex_lock(&c->lock);
	/* Two backups do not exclude each other if their locks are on different files. */
	if (c->state != DATA_COPY_IN_WORK && count_users(c) <= 1) {
		c->state = DATA_COPY_IN_WORK; /* ends the thread of the one before */
		join(c);
		rc = thread_start(&c->thread, run, c);
		c->has_thread = rc == OK;
		c->count += rc == OK;
		c->state = rc == OK ? DATA_COPY_IN_WORK : DATA_COPY_FAILED;
		c->error = rc;
	}
	(void)pthread_mutex_unlock(&c->lock);
	return rc;
}

int data_copy_taken(struct data_copy *c, const char *name, int64_t oldest, bool is_complete)
{
	size_t bytes = strlen(name);

	if (bytes == 0 || bytes > DATA_COPY_NAME_BYTES || strpbrk(name, "\r\n") != NULL)
		return ERR_BAD_INPUT;
	(void)pthread_mutex_lock(&c->lock);
	c->oldest = oldest;
	int rc = c->state == DATA_COPY_READY ? write_copied(c, name, is_complete) : ERR_NOT_FOUND;
	if (rc == OK) {
		memcpy(c->name, name, bytes + 1);
		memcpy(c->named_at, c->at, c->db->identity.partitions * sizeof(c->at[0]));
		if (is_complete)
			c->taken_at = clock_real_seconds();
		c->is_incomplete = !is_complete;
		log_hold_set(log_hold_of(c->db->log), c->at);
		log_resume_truncations(c->db->log);
	}
	(void)pthread_mutex_unlock(&c->lock);
	return rc;
}

int64_t data_copy_taken_at(const struct data_copy *c)
{
	return c->taken_at;
}

bool data_copy_was_incomplete(const struct data_copy *c)
{
	return c->is_incomplete;
}

int64_t data_copy_oldest(const struct data_copy *c)
{
	return c->oldest;
}

int data_copy_end(struct data_copy *c)
{
	(void)pthread_mutex_lock(&c->lock);
	int rc = c->state == DATA_COPY_IN_WORK ? ERR_BUSY : OK;

	if (rc == OK) {
		(void)file_remove_tree(c->path);
		c->state = DATA_COPY_NONE;
	}
	(void)pthread_mutex_unlock(&c->lock);
	return rc;
}

uint64_t data_copy_count(struct data_copy *c)
{
	(void)pthread_mutex_lock(&c->lock);
	uint64_t count = c->count;
	(void)pthread_mutex_unlock(&c->lock);
	return count;
}

bool data_copy_exists(struct data_copy *c)
{
	(void)pthread_mutex_lock(&c->lock);
	bool exists = c->state == DATA_COPY_IN_WORK || c->state == DATA_COPY_READY;

	c->is_inherited = c->is_inherited && !exists && !remove_if_unused(c);
	exists = exists || c->is_inherited;
	(void)pthread_mutex_unlock(&c->lock);
	return exists;
}

/* Each copy starts by removing the previous one. */
bool data_copy_are_removed(struct data_copy *c, uint64_t count)
{
	(void)pthread_mutex_lock(&c->lock);
	bool are_removed = c->state == DATA_COPY_READY && c->count > count;

	if (c->state == DATA_COPY_NONE || c->state == DATA_COPY_FAILED)
		are_removed = remove_if_unused(c);
	(void)pthread_mutex_unlock(&c->lock);
	return are_removed;
}

void data_copy_look(struct data_copy *c, struct data_copy_facts *ret)
{
	(void)pthread_mutex_lock(&c->lock);
	*ret = (struct data_copy_facts){ .state = c->state, .error = c->error, .path = c->path };
	if (c->state == DATA_COPY_READY) {
		ret->uidvalidity = c->uidvalidity;
		memcpy(ret->after, c->after, sizeof(ret->after));
	}
	(void)pthread_mutex_unlock(&c->lock);
}
