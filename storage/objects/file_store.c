/* file_store.c: a system call on a network file system may never return. Each attempt therefore
 * runs as a job on a thread of its own, with its own buffers, and the caller can abandon it. */
#include "storage/objects/file_store.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/thread.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define STORE_MARKER "tidemark-store"

enum {
	FILE_JOBS_MAX = 256,
	FILE_PIECE_BYTES = 1024 * 1024,
	ABANDONED_MAX_BYTES = 64 * 1024 * 1024,
};

/* Reference-counted, because jobs may outlive the backend. */
struct file_store {
	struct object_backend backend;
	char *directory;
	_Atomic unsigned jobs;
	_Atomic size_t abandoned_bytes; /* of uploads that still hang */
};

/* Reference-counted by the caller and the job's thread. */
struct file_job {
	struct file_store *store;
	enum object_method method;
	char name[OBJECT_NAME_MAX_BYTES + 2];
	uint64_t offset;
	size_t bytes;
	_Atomic uint64_t active_ms;
	_Atomic bool is_abandoned;
	size_t abandoned_bytes; /* its share of the store's */

	/* The job's thread only, until is_done. */
	struct buf data; /* the bytes to write, those that were read, or the listed entries */
	int error;       /* an errno, or 0 */
	bool has_marker;

	pthread_mutex_t lock;
	pthread_cond_t done;
	bool is_done;
};

static void clear_file_store(void *store)
{
	g_free(((struct file_store *)store)->directory);
}

static void release_file_store(struct object_backend *b)
{
	g_atomic_rc_box_release_full(b, clear_file_store);
}

static void clear_file_job(void *data)
{
	struct file_job *j = data;

	j->store->jobs--;
	j->store->abandoned_bytes -= j->abandoned_bytes;
	release_file_store(&j->store->backend);
	buf_free(&j->data);
	pthread_mutex_destroy(&j->lock);
	pthread_cond_destroy(&j->done);
}

/* The functions that run on the job's thread return an errno, or 0. */

/* Replaces *dir with its subdirectory `name`, which is durably created if necessary. */
static int enter_directory(int *dir, const char *name)
{
	if (mkdirat(*dir, name, 0700) == 0 ? fsync(*dir) < 0 : errno != EEXIST)
		return errno;
	int below = openat(*dir, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (below < 0)
		return errno;
	close(*dir);
	*dir = below;
	return 0;
}

static int write_object_file(struct file_job *j, int *dir)
{
	char *name = j->name;
	int error = 0;

	for (char *slash; (slash = strchr(name, '/')) != NULL; name = slash + 1) {
		*slash = '\0';
		error = enter_directory(dir, name);
		if (error != 0)
			return error;
	}
	int fd = openat(*dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	if (fd < 0)
		return errno;
	for (size_t at = 0; error == 0 && at < j->data.bytes; at += FILE_PIECE_BYTES) {
		if (file_write(fd, at, j->data.at + at,
			       MIN(FILE_PIECE_BYTES, j->data.bytes - at)) != OK)
			error = errno;
		j->active_ms = clock_boot_ms();
	}
	if (error == 0 && (fsync(fd) < 0 || fsync(*dir) < 0))
		error = errno;
	/* The read-back must come from the disk, not from the page cache. */
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	if (close(fd) < 0 && error == 0)
		error = errno;
	if (error != 0)
		(void)unlinkat(*dir, name, 0);
	return error;
}

static int read_object_file(struct file_job *j, int dir)
{
	int fd = openat(dir, j->name, O_RDONLY | O_CLOEXEC);
	int error = fd < 0 ? errno : 0;

	buf_reserve(&j->data, j->bytes);
	while (error == 0 && j->data.bytes < j->bytes && !j->is_abandoned) {
		ssize_t n = pread(fd, j->data.at + j->data.bytes,
				  MIN(FILE_PIECE_BYTES, j->bytes - j->data.bytes),
				  (off_t)(j->offset + j->data.bytes));

		if (n == 0)
			break;
		if (n > 0)
			j->data.bytes += (size_t)n;
		else if (errno != EINTR)
			error = errno;
		j->active_ms = clock_boot_ms();
	}
	if (fd >= 0)
		close(fd);
	return error;
}

static int compare_entry_names(const void *a, const void *b)
{
	return strcmp(((const struct object_entry *)a)->name,
		      ((const struct object_entry *)b)->name);
}

static int list_object_files(struct file_job *j, int dir)
{
	struct dirent **files = NULL;
	int count = scandirat(dir, j->name, &files, NULL, NULL);
	int error = count < 0 && errno != ENOENT ? errno : 0;

	for (int i = 0; i < count; i++) {
		char *name = g_strconcat(j->name, files[i]->d_name, NULL);
		struct object_entry entry = { 0 };
		struct stat st = { 0 };

		if (object_name_is_valid(span_str(name)) && fstatat(dir, name, &st, 0) < 0 &&
		    errno != ENOENT)
			error = errno;
		if (S_ISREG(st.st_mode)) {
			g_strlcpy(entry.name, name, sizeof(entry.name));
			entry.bytes = (uint64_t)st.st_size;
			buf_put(&j->data, &entry, sizeof(entry));
		}
		j->active_ms = clock_boot_ms();
		g_free(name);
		free(files[i]);
	}
	free(files);
	if (j->data.bytes > 0)
		qsort(j->data.at, j->data.bytes / sizeof(struct object_entry),
		      sizeof(struct object_entry), compare_entry_names);
	return error;
}

static int access_directory(struct file_job *j, int *dir)
{
	int marker = openat(*dir, STORE_MARKER, O_RDONLY | O_CLOEXEC);

	if (marker < 0)
		return errno;
	close(marker);
	j->has_marker = true;
	switch (j->method) {
	case OBJECT_PUT: return write_object_file(j, dir);
	case OBJECT_GET: return read_object_file(j, *dir);
	case OBJECT_DELETE: return unlinkat(*dir, j->name, 0) < 0 && errno != ENOENT ? errno : 0;
	case OBJECT_LIST: return list_object_files(j, *dir);
	case OBJECT_LIFECYCLE: break;
	}
	return 0;
}

static void *run_file_job(void *data)
{
	struct file_job *j = data;
	int dir = open(j->store->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	j->error = dir < 0 ? errno : access_directory(j, &dir);
	if (dir >= 0)
		close(dir);
	pthread_mutex_lock(&j->lock);
	j->is_done = true;
	pthread_cond_signal(&j->done);
	pthread_mutex_unlock(&j->lock);
	g_atomic_rc_box_release_full(j, clear_file_job);
	return NULL;
}

/* Returns false if the attempt was cancelled or timed out first. */
static bool await_file_job(struct file_job *j, const struct object_attempt *a)
{
	pthread_mutex_lock(&j->lock);
	while (!j->is_done && !object_attempt_is_cancelled(a) &&
	       !object_attempt_is_overdue(a, j->active_ms)) {
		struct timespec until = thread_deadline_ms(OBJECT_CANCEL_MILLISECONDS / 2);

		(void)pthread_cond_clockwait(&j->done, &j->lock, CLOCK_MONOTONIC, &until);
	}
	bool is_done = j->is_done;

	pthread_mutex_unlock(&j->lock);
	return is_done;
}

static int file_job_result(struct file_job *j, struct object_attempt *a)
{
	const char *directory = j->store->directory;

	if (!j->has_marker && j->error == ENOENT)
		return object_attempt_fail(a, ERR_IO,
					   "the file %s/" STORE_MARKER " is missing; mount the "
					   "directory, or create this file if the store is new",
					   directory);
	if (j->error != 0) {
		int rc = j->error == ENOENT && a->method == OBJECT_GET ? ERR_NOT_FOUND
			 : j->error == ENOSPC || j->error == EDQUOT    ? ERR_NO_SPACE
			 : j->error == EACCES || j->error == EROFS     ? ERR_DENIED
								       : ERR_IO;

		return object_attempt_fail(a, rc, "%s/%s: %s", directory,
					   j->has_marker ? a->name : STORE_MARKER,
					   g_strerror(j->error));
	}
	if (a->method == OBJECT_LIST)
		buf_put_span(&a->page->entries, buf_span(&j->data));
	if (a->method != OBJECT_GET)
		return OK;
	a->call->received = j->data.bytes;
	memcpy(a->to, j->data.at, j->data.bytes);
	if (j->data.bytes < a->bytes)
		return object_attempt_fail(a, ERR_CORRUPT, "the object is shorter than expected");
	return OK;
}

/* Returns NULL if too many jobs hang, or too many bytes of uploads. */
static struct file_job *start_file_job(struct file_store *s, const struct object_attempt *a)
{
	size_t abandoned = s->abandoned_bytes;

	if (a->method == OBJECT_PUT && abandoned > 0 &&
	    abandoned + a->data.bytes > ABANDONED_MAX_BYTES)
		return NULL;
	struct file_job *j = g_atomic_rc_box_new0(struct file_job);

	j->store = g_atomic_rc_box_acquire(s);
	j->method = a->method;
	j->offset = a->offset;
	j->bytes = a->bytes;
	g_strlcpy(j->name, a->name, sizeof(j->name));
	buf_put_span(&j->data, a->data);
	j->active_ms = clock_boot_ms();
	pthread_mutex_init(&j->lock, NULL);
	pthread_cond_init(&j->done, NULL);
	(void)g_atomic_rc_box_acquire(j);
	if (++s->jobs <= FILE_JOBS_MAX && thread_start_detached(run_file_job, j) == OK)
		return j;
	g_atomic_rc_box_release(j);
	g_atomic_rc_box_release_full(j, clear_file_job);
	return NULL;
}

static int fail_unanswered(const struct file_store *s, struct object_attempt *a)
{
	if (object_attempt_is_cancelled(a))
		return ERR_CLOSED;
	a->was_unanswered = true;
	return object_attempt_fail(a, ERR_TIMED_OUT, "%s did not answer in time", s->directory);
}

static int file_attempt(struct object_backend *b, struct object_attempt *a)
{
	struct file_store *s = (struct file_store *)b;
	struct file_job *j = start_file_job(s, a);

	if (j == NULL)
		return fail_unanswered(s, a);
	if (!await_file_job(j, a)) {
		j->is_abandoned = true;
		j->abandoned_bytes = a->data.bytes;
		s->abandoned_bytes += a->data.bytes;
	}
	int rc = j->is_abandoned ? fail_unanswered(s, a) : file_job_result(j, a);

	g_atomic_rc_box_release_full(j, clear_file_job);
	return rc;
}

struct object_backend *file_store_new(const char *directory)
{
	struct file_store *s = g_atomic_rc_box_new0(struct file_store);

	s->backend = (struct object_backend){ file_attempt, release_file_store };
	s->directory = g_strdup(directory);
	return &s->backend;
}
