#include "storage/kv/bulk.h"

#include "storage/base/crash_point.h"
#include "storage/base/direct_write.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include <xxhash.h>

/* It makes XXH3 use the widest vector instructions that the processor has. */
#if defined(__x86_64__) && __has_include(<xxh_x86dispatch.h>)
#include <xxh_x86dispatch.h>
#endif

#define SUFFIX         ".bulk"
#define TRIMMED_SUFFIX ".bulk.new"
enum { CACHED_BYTES = 8 << 20 }; /* of what was written last, and up to twice that */
enum { DISK_PARTS = 256 };       /* a file is one at most */
enum { TRIM_PAGE_BYTES = 4096 };

struct bulk {
	/* Fixed. */
	char *dir;
	uint64_t file_bytes;
	uint32_t last_inherited; /* this process writes only files above it */

	pthread_mutex_t lock;
	struct bulk_file *files; /* ascending; that of this run is the last */
	size_t count;
	struct bulk_reader *readers;
	uint64_t now;
	uint32_t *needed; /* by log/ */
	size_t needed_count;
	uint32_t ended; /* files up to this one get no more chunks */
	bool adding;    /* the newest one does, at this moment */

	/* The log writer's. */
	int fd;             /* -1: the file is not made yet */
	uint32_t number;    /* of the file that is written; 0: none */
	uint64_t end;       /* behind what was added */
	uint64_t kept_from; /* the page cache has let go of what is before */
	struct span *added; /* stands from `added_at` to `end` */
	size_t added_count;
	uint64_t added_at;
	struct direct_write direct;
};

void bulk_place_put(uint8_t out[static BULK_PLACE_BYTES], const struct bulk_place *p)
{
	be32_put(out, p->file);
	be32_put(out + 4, p->bytes);
	be64_put(out + 8, p->at);
	be64_put(out + 16, p->sum);
}

bool bulk_place_get(struct span bytes, struct bulk_place *ret)
{
	const uint8_t *at = (const uint8_t *)bytes.at;

	if (bytes.bytes != BULK_PLACE_BYTES || be32_get(at) == 0)
		return false;
	*ret = (struct bulk_place){ be32_get(at), be32_get(at + 4), be64_get(at + 8),
				    be64_get(at + 16) };
	return ret->bytes <= LOG_ENTRY_MAX_BYTES;
}

uint64_t bulk_sum(struct span chunk)
{
	return XXH3_64bits(chunk.at, chunk.bytes);
}

/* ---- opening ---- */

static int ascending(const void *a, const void *b)
{
	uint32_t x = ((const struct bulk_file *)a)->number;
	uint32_t y = ((const struct bulk_file *)b)->number;

	return x < y ? -1 : x > y;
}

static void file_add(struct bulk *b, uint32_t number, uint64_t bytes)
{
	b->files = mem_resize(b->files, b->count + 1, sizeof(b->files[0]));
	b->files[b->count++] = (struct bulk_file){ .number = number, .bytes = bytes };
}

/* Appends the directory's files up to a number to `files`, ascending. */
static int list_directory(const char *dir, uint32_t up_to, GArray *files)
{
	DIR *d = opendir(dir);
	struct stat st;

	if (d == NULL)
		return errno == ENOENT ? OK : file_error();
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is not shared. */
	for (const struct dirent *e; (e = readdir(d)) != NULL;) {
		struct bulk_file f = { 0 };

		if (!file_number(e->d_name, SUFFIX, &f.number) || f.number == 0 ||
		    f.number > up_to || fstatat(dirfd(d), e->d_name, &st, 0) < 0)
			continue;
		f.bytes = (uint64_t)st.st_size;
		g_array_append_val(files, f);
	}
	closedir(d);
	g_array_sort(files, ascending);
	return OK;
}

/* Reads the list of the files up to a number from the directory, because the operator may have
 * removed a file or put one back. None of these files may be written any more. */
static int refresh_files(struct bulk *b, uint32_t up_to)
{
	GArray *files = g_array_new(FALSE, FALSE, sizeof(struct bulk_file));
	int rc = list_directory(b->dir, up_to, files);

	pthread_mutex_lock(&b->lock);
	for (size_t i = 0; i < b->count; i++)
		if (rc < 0 || b->files[i].number > up_to)
			g_array_append_val(files, b->files[i]);
	b->count = files->len;
	b->files = mem_resize(b->files, b->count, sizeof(b->files[0]));
	if (b->count > 0)
		memcpy(b->files, files->data, b->count * sizeof(b->files[0]));
	pthread_mutex_unlock(&b->lock);
	g_array_unref(files);
	return rc;
}

static int refresh_ended_files(struct bulk *b)
{
	pthread_mutex_lock(&b->lock);
	uint32_t ended = b->ended;
	pthread_mutex_unlock(&b->lock);
	return refresh_files(b, ended);
}

/* Returns NULL if the file is not listed. The caller holds the lock. */
static struct bulk_file *listed_file(const struct bulk *b, uint32_t number)
{
	const struct bulk_file wanted = { .number = number };

	return b->count == 0 ? NULL
			     : bsearch(&wanted, b->files, b->count, sizeof(wanted), ascending);
}

static uint64_t file_bytes(const char *dir)
{
	struct statvfs fs;
	uint64_t bytes = BULK_FILE_BYTES;

	if (statvfs(dir, &fs) == 0 && (uint64_t)fs.f_blocks * fs.f_frsize / DISK_PARTS < bytes)
		bytes = (uint64_t)fs.f_blocks * fs.f_frsize / DISK_PARTS;
	return TEST_BOUND("TIDEMARK_BULK_FILE_BYTES",
			  bytes < BULK_FILE_BYTES / 32 ? BULK_FILE_BYTES / 32 : (uint32_t)bytes);
}

uint64_t bulk_file_bytes(const struct bulk *b)
{
	return b->file_bytes;
}

uint64_t bulk_free_bytes(const struct bulk *b)
{
	struct statvfs fs;

	return statvfs(b->dir, &fs) == 0 ? (uint64_t)fs.f_bavail * fs.f_frsize : UINT64_MAX;
}

int bulk_open_read_only(const char *dir, struct bulk **ret, struct buf *why)
{
	struct bulk *b = mem_zalloc(1, sizeof(*b));

	b->fd = -1;
	b->dir = mem_strdup(dir);
	pthread_mutex_init(&b->lock, NULL);
	if (refresh_files(b, UINT32_MAX) < 0 && errno != ENOENT) {
		buf_printf(why, "%s: %s", dir, strerror(errno));
		bulk_close(&b);
		return file_error();
	}
	bulk_reserve(b, bulk_highest(b));
	b->file_bytes = file_bytes(b->dir);
	*ret = b;
	return OK;
}

int bulk_open(const char *dir, struct bulk **ret, struct buf *why)
{
	int rc = file_make_dir(dir);

	if (rc < 0)
		buf_printf(why, "%s: %s", dir, strerror(errno));
	return rc < 0 ? rc : bulk_open_read_only(dir, ret, why);
}

void bulk_close(struct bulk **ret)
{
	struct bulk *b = *ret;

	if (b == NULL)
		return;
	assert(b->readers == NULL);
	if (b->fd >= 0)
		close(b->fd);
	pthread_mutex_destroy(&b->lock);
	free(b->needed);
	free(b->added);
	direct_write_free(&b->direct);
	free(b->files);
	free(b->dir);
	free(b);
	*ret = NULL;
}

void bulk_reserve(struct bulk *b, uint32_t number)
{
	pthread_mutex_lock(&b->lock);
	if (number > b->number) {
		assert(b->fd < 0 && b->added_count == 0);
		b->number = b->ended = b->last_inherited = number;
	}
	pthread_mutex_unlock(&b->lock);
}

uint32_t bulk_highest(struct bulk *b)
{
	pthread_mutex_lock(&b->lock);
	uint32_t highest = MAX(b->ended, b->count > 0 ? b->files[b->count - 1].number : 0);
	pthread_mutex_unlock(&b->lock);
	return highest;
}

/* ---- writing ---- */

/* Returns true if the open file was removed, replaced or truncated from outside. */
static bool has_lost_open_file(const struct bulk *b)
{
	struct stat opened, named;
	char path[PATH_MAX];

	if (b->fd < 0)
		return false;
	file_path(path, b->dir, b->number, SUFFIX);
	return fstat(b->fd, &opened) < 0 || stat(path, &named) < 0 ||
	       opened.st_ino != named.st_ino || (uint64_t)named.st_size < b->end;
}

static void begin_adding(struct bulk *b)
{
	bool is_lost = has_lost_open_file(b);

	pthread_mutex_lock(&b->lock);
	bool another = b->number <= b->ended || b->end >= b->file_bytes || is_lost;

	if (another)
		b->ended = b->number;
	b->adding = true;
	pthread_mutex_unlock(&b->lock);
	if (!another)
		return;
	if (b->fd >= 0)
		close(b->fd);
	b->fd = -1;
	b->number++;
	b->end = 0;
	b->kept_from = 0;
}

struct bulk_place bulk_add(struct bulk *b, struct span chunk, uint64_t sum)
{
	if (b->added_count == 0) {
		begin_adding(b);
		b->added_at = b->end + direct_gap(b->end);
	}
	b->end += direct_gap(b->end);
	b->added = mem_resize(b->added, b->added_count + 1, sizeof(b->added[0]));
	struct bulk_place p = { b->number, (uint32_t)chunk.bytes, b->end, sum };

	b->added[b->added_count++] = chunk;
	b->end += chunk.bytes;
	return p;
}

static int file_make(struct bulk *b)
{
	char path[PATH_MAX];

	file_path(path, b->dir, b->number, SUFFIX);
	b->fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (b->fd < 0)
		return file_error();
	pthread_mutex_lock(&b->lock);
	if (b->count == 0 || b->files[b->count - 1].number != b->number)
		file_add(b, b->number, 0);
	pthread_mutex_unlock(&b->lock);
	int rc = file_sync_dir(b->dir);
	if (rc < 0) {
		close(b->fd);
		b->fd = -1;
	}
	return rc;
}

/* The page cache keeps what was written last; the rest would take it all, and each new page costs
 * more than one that is used again. */
static void let_go(struct bulk *b)
{
	uint64_t from = b->kept_from;

	if (b->end < from + 2 * CACHED_BYTES)
		return;
	b->kept_from = b->end - CACHED_BYTES;
	(void)posix_fadvise(b->fd, (off_t)from, (off_t)(b->kept_from - from), POSIX_FADV_DONTNEED);
}

int bulk_write(struct bulk *b)
{
	if (b->added_count == 0)
		return OK;
	int rc = FAULT_POINT("bulk.write");

	if (rc == OK && b->fd < 0)
		rc = file_make(b);
	if (rc == OK)
		rc = direct_write(&b->direct, b->fd, b->added_at, b->added, b->added_count);
	if (rc == OK)
		rc = file_sync(b->fd);
	if (rc < 0)
		return rc;
	CRASH_POINT("bulk.synced");
	let_go(b);
	b->added_count = 0;
	pthread_mutex_lock(&b->lock);
	b->files[b->count - 1].bytes = b->end;
	b->adding = false;
	pthread_mutex_unlock(&b->lock);
	return OK;
}

void bulk_log_needs(struct bulk *b, const uint32_t *files, size_t count)
{
	pthread_mutex_lock(&b->lock);
	b->needed = mem_resize(b->needed, count, sizeof(b->needed[0]));
	if (count > 0)
		memcpy(b->needed, files, count * sizeof(b->needed[0]));
	b->needed_count = count;
	pthread_mutex_unlock(&b->lock);
}

void bulk_log_needs_also(struct bulk *b, uint32_t file)
{
	pthread_mutex_lock(&b->lock);
	b->needed = mem_resize(b->needed, b->needed_count + 1, sizeof(b->needed[0]));
	b->needed[b->needed_count++] = file;
	pthread_mutex_unlock(&b->lock);
}

/* ---- reading ---- */

void bulk_enter(struct bulk *b, struct bulk_reader *r)
{
	pthread_mutex_lock(&b->lock);
	*r = (struct bulk_reader){ b->now, b->readers };
	b->readers = r;
	pthread_mutex_unlock(&b->lock);
}

void bulk_leave(struct bulk *b, struct bulk_reader *r)
{
	pthread_mutex_lock(&b->lock);
	struct bulk_reader **at = &b->readers;

	while (*at != r)
		at = &(*at)->next;
	*at = r->next;
	pthread_mutex_unlock(&b->lock);
}

int bulk_read(struct bulk *b, const struct bulk_place *p, void *to)
{
	char path[PATH_MAX];
	int rc = FAULT_POINT("bulk.read");

	if (rc < 0)
		return rc;
	if (bulk_place_is_lost(p))
		return ERR_CORRUPT;
	file_path(path, b->dir, p->file, SUFFIX);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM))
		return ERR_NO_MEMORY;
	if (fd < 0)
		return errno == ENOENT ? ERR_CORRUPT : ERR_IO;
	rc = file_read(fd, p->at, to, p->bytes);
	close(fd);
	if (rc == OK && bulk_sum(span_of(to, p->bytes)) != p->sum)
		rc = ERR_CORRUPT;
	return rc;
}

static void evict_chunk(const struct bulk *b, const struct bulk_place *p)
{
	char path[PATH_MAX];

	file_path(path, b->dir, p->file, SUFFIX);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return;
	(void)posix_fadvise(fd, (off_t)p->at, (off_t)(p->bytes + direct_gap(p->at + p->bytes)),
			    POSIX_FADV_DONTNEED);
	close(fd);
}

int bulk_verify(struct bulk *b, const struct bulk_place *p)
{
	void *chunk = mem_alloc(p->bytes);

	evict_chunk(b, p);
	int rc = bulk_read(b, p, chunk);
	evict_chunk(b, p);
	free(chunk);
	return rc;
}

bool bulk_holds(struct bulk *b, const struct bulk_place *p)
{
	pthread_mutex_lock(&b->lock);
	const struct bulk_file *f = listed_file(b, p->file);
	bool holds = f != NULL && p->at + p->bytes <= f->bytes;
	pthread_mutex_unlock(&b->lock);
	return holds;
}

int bulk_repair(struct bulk *b, const struct bulk_place *p, struct span copy)
{
	char path[PATH_MAX];

	if (p->file <= b->last_inherited || !bulk_holds(b, p))
		return ERR_UNSUPPORTED;
	assert(copy.bytes == p->bytes && bulk_sum(copy) == p->sum);
	file_path(path, b->dir, p->file, SUFFIX);
	int fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? ERR_UNSUPPORTED : file_error();
	int rc = file_write(fd, p->at, copy.at, copy.bytes);
	if (rc == OK)
		rc = file_sync(fd);
	close(fd);
	return rc;
}

/* ---- files ---- */

static bool is_settled(const struct bulk *b, uint32_t number)
{
	for (size_t i = 0; i < b->needed_count; i++)
		if (b->needed[i] == number)
			return false;
	return number <= b->ended;
}

size_t bulk_files(struct bulk *b, struct bulk_file **ret)
{
	(void)refresh_ended_files(b); /* after an error, the previous list applies */
	pthread_mutex_lock(&b->lock);
	size_t count = b->count;

	*ret = mem_alloc(count * sizeof(**ret));
	for (size_t i = 0; i < count; i++) {
		(*ret)[i] = b->files[i];
		(*ret)[i].ended = b->files[i].number <= b->ended;
		(*ret)[i].settled = is_settled(b, b->files[i].number);
	}
	pthread_mutex_unlock(&b->lock);
	return count;
}

bool bulk_is_settled(struct bulk *b, uint32_t file)
{
	pthread_mutex_lock(&b->lock);
	bool settled = is_settled(b, file);
	pthread_mutex_unlock(&b->lock);
	return settled;
}

void bulk_end_file(struct bulk *b, uint32_t file)
{
	pthread_mutex_lock(&b->lock);
	if (!b->adding && b->ended < file)
		b->ended = file;
	pthread_mutex_unlock(&b->lock);
}

uint64_t bulk_bytes(struct bulk *b)
{
	uint64_t sum = 0;

	pthread_mutex_lock(&b->lock);
	for (size_t i = 0; i < b->count; i++)
		sum += b->files[i].bytes;
	pthread_mutex_unlock(&b->lock);
	return sum;
}

static uint64_t made_ns(const char *path)
{
	struct statx st;

	if (statx(AT_FDCWD, path, 0, STATX_BTIME, &st) < 0 || (st.stx_mask & STATX_BTIME) == 0)
		return 0;
	return (uint64_t)st.stx_btime.tv_sec * 1000000000 + st.stx_btime.tv_nsec;
}

/* Under the lock: what is removed meanwhile is none of ours any more. */
static int link_all(const struct bulk *b, const char *to, struct buf *sizes)
{
	char from[PATH_MAX], path[PATH_MAX];

	for (size_t i = 0; i < b->count; i++) {
		file_path(from, b->dir, b->files[i].number, SUFFIX);
		file_path(path, to, b->files[i].number, SUFFIX);
		if (link(from, path) < 0) {
			if (errno != ENOENT || access(from, F_OK) == 0)
				return file_error();
			continue; /* the rows of the copy show what is missing */
		}
		buf_printf(sizes, "%s %llu %llu\n", strrchr(path, '/') + 1,
			   (unsigned long long)b->files[i].bytes,
			   (unsigned long long)made_ns(path));
	}
	return OK;
}

int bulk_link(struct bulk *b, const char *to)
{
	char dir[PATH_MAX - 32], path[PATH_MAX];
	struct buf sizes = { 0 };

	(void)snprintf(dir, sizeof(dir), "%s/bulk", to);
	(void)snprintf(path, sizeof(path), "%s/sizes", dir);
	int rc = file_make_dir(dir);

	if (rc == OK)
		rc = refresh_ended_files(b);
	pthread_mutex_lock(&b->lock);
	if (rc == OK)
		rc = link_all(b, dir, &sizes);
	pthread_mutex_unlock(&b->lock);
	if (rc == OK)
		rc = file_replace(path, sizes.at, sizes.bytes);
	buf_free(&sizes);
	return rc;
}

uint64_t bulk_now(struct bulk *b)
{
	pthread_mutex_lock(&b->lock);
	uint64_t now = ++b->now;
	pthread_mutex_unlock(&b->lock);
	return now;
}

/* The writer may still have it open: it gives its room back at once, unless a copy has it, too. */
static int file_remove(const char *path)
{
	struct stat st;

	if (stat(path, &st) == 0 && st.st_nlink == 1 && truncate(path, 0) < 0)
		return -1;
	return unlink(path);
}

/* The caller holds the lock. */
static bool has_reader_before(const struct bulk *b, uint64_t since)
{
	for (const struct bulk_reader *r = b->readers; r != NULL; r = r->next)
		if (r->began < since)
			return true;
	return false;
}

bool bulk_remove(struct bulk *b, uint32_t file, uint64_t since)
{
	char path[PATH_MAX];

	pthread_mutex_lock(&b->lock);
	bool read = has_reader_before(b, since);

	for (size_t i = 0; !read && i < b->count; i++)
		if (b->files[i].number == file) {
			b->count--;
			memmove(b->files + i, b->files + i + 1,
				(b->count - i) * sizeof(b->files[0]));
		}
	pthread_mutex_unlock(&b->lock);
	if (read)
		return false;
	file_path(path, b->dir, file, TRIMMED_SUFFIX); /* a crash may have left it */
	(void)unlink(path);
	file_path(path, b->dir, file, SUFFIX);
	/* If it cannot be removed, the next listing finds it. */
	if (file_remove(path) == 0)
		CRASH_POINT("bulk.removed");
	return true;
}

/* Copies a place page by page, so that a bad sector costs no more than its own bytes. */
static int copy_damaged_place(int from, int to, const struct bulk_place *p)
{
	char page[TRIM_PAGE_BYTES];
	int rc = OK;

	for (uint64_t at = p->at, end = at + p->bytes; rc == OK && at < end; at += sizeof(page)) {
		ssize_t bytes = pread(from, page, MIN(sizeof(page), end - at), (off_t)at);

		if (bytes > 0)
			rc = file_write(to, at, page, (size_t)bytes);
		else if (bytes < 0 && errno != EIO)
			rc = file_error();
	}
	return rc;
}

static int write_trimmed(int from, const char *path, const struct bulk_place *kept, size_t count)
{
	int to = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	int rc = to < 0 ? file_error() : OK;

	for (size_t i = 0; rc == OK && i < count; i++)
		rc = copy_damaged_place(from, to, &kept[i]);
	if (rc == OK)
		rc = file_sync(to);
	if (to >= 0)
		close(to);
	return rc;
}

/* The old file is not changed, because a copy of the data directory may have a link to it. */
int bulk_trim(struct bulk *b, uint32_t file, uint64_t since, const struct bulk_place *kept,
	      size_t count)
{
	char path[PATH_MAX], trimmed[PATH_MAX];
	struct stat st;

	assert(bulk_is_settled(b, file) && count > 0);
	pthread_mutex_lock(&b->lock);
	bool read = has_reader_before(b, since);
	pthread_mutex_unlock(&b->lock);
	if (read)
		return ERR_BUSY;
	file_path(path, b->dir, file, SUFFIX);
	file_path(trimmed, b->dir, file, TRIMMED_SUFFIX);
	int old = open(path, O_RDWR | O_CLOEXEC);

	if (old < 0)
		return errno == ENOENT ? OK : file_error();
	int rc = write_trimmed(old, trimmed, kept, count);

	pthread_mutex_lock(&b->lock); /* for link_all() */
	struct bulk_file *listed = listed_file(b, file);

	if (rc == OK)
		rc = file_rename(trimmed, path);
	if (listed != NULL && stat(path, &st) == 0)
		listed->bytes = (uint64_t)st.st_size;
	pthread_mutex_unlock(&b->lock);
	if (rc < 0)
		(void)unlink(trimmed);
	else if (fstat(old, &st) == 0 && st.st_nlink == 0 && ftruncate(old, 0) < 0)
		rc = file_error(); /* the writer may still have it open */
	close(old);
	return rc;
}
