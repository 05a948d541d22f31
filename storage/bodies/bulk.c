#include "storage/bodies/bulk.h"

#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/bodies/bulk_private.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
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

enum { CACHED_BYTES = 8 << 20 }; /* of what was written last, and up to twice that */
enum { DISK_PARTS = 256 };       /* a file is one at most */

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

int bulk_refresh_files(struct bulk *b)
{
	pthread_mutex_lock(&b->lock);
	uint32_t ended = b->ended;
	pthread_mutex_unlock(&b->lock);
	return refresh_files(b, ended);
}

struct bulk_file *bulk_listed_file(const struct bulk *b, uint32_t number)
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
	const struct bulk_file *f = bulk_listed_file(b, p->file);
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
	(void)bulk_refresh_files(b); /* after an error, the previous list applies */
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
