#include "storage/bodies/bulk.h"

#include "storage/base/bisect.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/bodies/bulk_private.h"
#include "storage/bodies/chunk_record.h"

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
enum { OFFSET_BITS = 40 };

static const char landing_suffix[] = ".bulk", compressed_suffix[] = ".zst";

void bulk_place_put(uint8_t out[static BULK_PLACE_BYTES], const struct bulk_place *p)
{
	be32_put(out, p->file);
	be32_put(out + 4, p->bytes);
	be64_put(out + 8, (uint64_t)p->record_bytes << OFFSET_BITS | p->at);
	be64_put(out + 16, p->sum);
}

bool bulk_place_get(struct span bytes, struct bulk_place *ret)
{
	const uint8_t *at = (const uint8_t *)bytes.at;

	if (bytes.bytes != BULK_PLACE_BYTES || be32_get(at) == 0)
		return false;
	uint64_t offset = be64_get(at + 8);

	*ret = (struct bulk_place){ .file = be32_get(at),
				    .bytes = be32_get(at + 4),
				    .at = offset & ((UINT64_C(1) << OFFSET_BITS) - 1),
				    .sum = be64_get(at + 16),
				    .record_bytes = (uint32_t)(offset >> OFFSET_BITS) };
	return ret->bytes <= LOG_ENTRY_MAX_BYTES && ret->record_bytes <= CHUNK_RECORD_MAX_BYTES &&
	       bulk_is_compressed(ret->file) == (ret->record_bytes != 0);
}

const char *bulk_path(char ret[static PATH_MAX], const char *dir, uint32_t file)
{
	file_path(ret, dir, bulk_file_number(file),
		  bulk_is_compressed(file) ? compressed_suffix : landing_suffix);
	return ret;
}

uint32_t bulk_file_named(const char *name)
{
	uint32_t number = 0;

	if (file_number(name, landing_suffix, &number))
		return number < BULK_COMPRESSED ? number : 0;
	return file_number(name, compressed_suffix, &number) && number > 0 &&
			       number < BULK_COMPRESSED - 1
		       ? number | BULK_COMPRESSED
		       : 0;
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

/* Appends the directory's files up to a number to `files`. */
static int list_directory(const char *dir, uint32_t up_to, GArray *files)
{
	DIR *d = opendir(dir);
	struct stat st;

	if (d == NULL)
		return errno == ENOENT ? OK : file_error();
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is not shared. */
	for (const struct dirent *e; (e = readdir(d)) != NULL;) {
		struct bulk_file f = { .number = bulk_file_named(e->d_name), .ended = true };

		if (f.number == 0 || bulk_file_number(f.number) > up_to ||
		    fstatat(dirfd(d), e->d_name, &st, 0) < 0)
			continue;
		f.bytes = (uint64_t)st.st_size;
		g_array_append_val(files, f);
	}
	closedir(d);
	return OK;
}

static bool is_ended(const struct bulk *b, const struct bulk_file *f)
{
	return bulk_is_compressed(f->number) ? f->ended : f->number <= b->ended;
}

/* Returns the numbers of the files that are being written. The caller holds the lock. */
static GHashTable *open_files(const struct bulk *b)
{
	GHashTable *open = g_hash_table_new(NULL, NULL);

	if (b->number > b->ended)
		g_hash_table_add(open, GUINT_TO_POINTER(b->number));
	for (size_t i = 0; i < b->count; i++)
		if (!is_ended(b, &b->files[i]))
			g_hash_table_add(open, GUINT_TO_POINTER(b->files[i].number));
	return open;
}

/* The operator may have removed a file or put one back. The files that are written during the
 * listing keep their entries. */
static int refresh_files(struct bulk *b, bool is_first)
{
	g_autoptr(GArray) found = g_array_new(FALSE, FALSE, sizeof(struct bulk_file));

	pthread_mutex_lock(&b->lock);
	uint32_t up_to = is_first ? UINT32_MAX : b->highest;
	g_autoptr(GHashTable) open = open_files(b);
	pthread_mutex_unlock(&b->lock);
	int rc = list_directory(b->dir, up_to, found);

	if (rc < 0)
		return rc;
	for (guint i = found->len; i-- > 0;)
		if (g_hash_table_contains(
			    open,
			    GUINT_TO_POINTER(g_array_index(found, struct bulk_file, i).number)))
			g_array_remove_index_fast(found, i);
	g_array_sort(found, ascending);
	pthread_mutex_lock(&b->lock);
	struct bulk_file *before = b->files;
	size_t count = b->count;

	b->count = found->len;
	b->files = mem_resize(NULL, b->count, sizeof(b->files[0]));
	if (b->count > 0)
		memcpy(b->files, found->data, b->count * sizeof(b->files[0]));
	for (size_t i = 0; i < count; i++)
		if (bulk_file_number(before[i].number) > up_to ||
		    g_hash_table_contains(open, GUINT_TO_POINTER(before[i].number)))
			*bulk_list_file(b, before[i].number) = before[i];
	pthread_mutex_unlock(&b->lock);
	free(before);
	return OK;
}

int bulk_refresh_files(struct bulk *b)
{
	return refresh_files(b, false);
}

struct bulk_file *bulk_list_file(struct bulk *b, uint32_t number)
{
	struct bulk_file *listed = bulk_listed_file(b, number);
	size_t i = b->count;

	if (listed != NULL)
		return listed;
	b->files = mem_resize(b->files, ++b->count, sizeof(b->files[0]));
	for (; i > 0 && b->files[i - 1].number > number; i--)
		b->files[i] = b->files[i - 1];
	b->files[i] = (struct bulk_file){ .number = number };
	return &b->files[i];
}

void bulk_unlist_file(struct bulk *b, uint32_t number)
{
	struct bulk_file *listed = bulk_listed_file(b, number);

	if (listed != NULL)
		memmove(listed, listed + 1,
			(--b->count - (size_t)(listed - b->files)) * sizeof(*listed));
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
	b->decompressed = chunk_cache_new();
	pthread_mutex_init(&b->lock, NULL);
	pthread_mutex_init(&b->directory_lock, NULL);
	if (refresh_files(b, true) < 0 && errno != ENOENT) {
		buf_printf(why, "%s: %s", dir, strerror(errno));
		bulk_close(&b);
		return file_error();
	}
	for (size_t i = 0; i < b->count; i++)
		bulk_reserve(b, b->files[i].number);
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
	pthread_mutex_destroy(&b->directory_lock);
	chunk_cache_free(&b->decompressed);
	free(b->needed);
	free(b->added);
	direct_write_free(&b->direct);
	free(b->files);
	free(b->dir);
	free(b);
	*ret = NULL;
}

void bulk_reserve(struct bulk *b, uint32_t file)
{
	uint32_t number = bulk_file_number(file);

	pthread_mutex_lock(&b->lock);
	if (number > b->highest) {
		assert(b->fd < 0 && b->added_count == 0); /* BU3 */
		b->highest = b->number = b->ended = b->last_inherited = number;
	}
	pthread_mutex_unlock(&b->lock);
}

uint32_t bulk_highest(struct bulk *b)
{
	pthread_mutex_lock(&b->lock);
	uint32_t highest = b->highest;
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
	bulk_path(path, b->dir, b->number);
	return fstat(b->fd, &opened) < 0 || stat(path, &named) < 0 ||
	       opened.st_ino != named.st_ino || (uint64_t)named.st_size < b->end;
}

static void begin_adding(struct bulk *b)
{
	bool is_lost = has_lost_open_file(b);

	pthread_mutex_lock(&b->lock);
	bool another = b->number <= b->ended || b->end >= b->file_bytes || is_lost;

	if (another) {
		b->ended = b->highest;
		b->number = ++b->highest;
	}
	b->adding = true;
	pthread_mutex_unlock(&b->lock);
	if (!another)
		return;
	if (b->fd >= 0)
		close(b->fd);
	b->fd = -1;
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
	struct bulk_place p = {
		.file = b->number, .bytes = (uint32_t)chunk.bytes, .at = b->end, .sum = sum
	};

	b->added[b->added_count++] = chunk;
	b->end += chunk.bytes;
	return p;
}

static int file_make(struct bulk *b)
{
	char path[PATH_MAX];

	b->fd = open(bulk_path(path, b->dir, b->number), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (b->fd < 0)
		return file_error();
	pthread_mutex_lock(&b->lock);
	(void)bulk_list_file(b, b->number);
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
	assert(b->adding && b->number > b->ended); /* BU2: it has not settled during the write */
	bulk_list_file(b, b->number)->bytes = b->end;
	b->adding = false;
	pthread_mutex_unlock(&b->lock);
	return OK;
}

/* Returns the index of the first needed file that is not below `file`. The caller holds the
 * lock. */
static size_t find_needed(const struct bulk *b, uint32_t file)
{
	struct bisect search = bisect_all(b->needed_count);

	while (bisect_next(&search))
		bisect_go(&search, b->needed[search.at].number < file);
	return search.lo;
}

static bool is_needed(const struct bulk *b, uint32_t file)
{
	size_t i = find_needed(b, file);

	return i < b->needed_count && b->needed[i].number == file;
}

void bulk_log_ref(struct bulk *b, uint32_t file)
{
	pthread_mutex_lock(&b->lock);
	size_t i = find_needed(b, file);

	if (!is_needed(b, file)) {
		b->needed = mem_resize(b->needed, b->needed_count + 1, sizeof(b->needed[0]));
		memmove(b->needed + i + 1, b->needed + i,
			(b->needed_count++ - i) * sizeof(b->needed[0]));
		b->needed[i] = (struct needed_file){ file, 0 };
	}
	b->needed[i].references++;
	pthread_mutex_unlock(&b->lock);
}

void bulk_log_unref(struct bulk *b, uint32_t file)
{
	pthread_mutex_lock(&b->lock);
	size_t i = find_needed(b, file);

	assert(is_needed(b, file));
	if (--b->needed[i].references == 0)
		memmove(b->needed + i, b->needed + i + 1,
			(--b->needed_count - i) * sizeof(b->needed[0]));
	pthread_mutex_unlock(&b->lock);
}

static uint64_t needed_bytes(const struct bulk *b, size_t i)
{
	const struct bulk_file *f = bulk_listed_file(b, b->needed[i].number);

	return f == NULL ? 0 : f->bytes;
}

uint64_t bulk_log_bytes_from(struct bulk *b, uint32_t file)
{
	uint64_t bytes = 0;

	pthread_mutex_lock(&b->lock);
	for (size_t i = find_needed(b, file); i < b->needed_count; i++)
		bytes += needed_bytes(b, i);
	pthread_mutex_unlock(&b->lock);
	return bytes;
}

uint32_t bulk_log_excess_file(struct bulk *b, uint64_t bytes)
{
	uint64_t sum = 0;
	uint32_t excess = 0;

	pthread_mutex_lock(&b->lock);
	for (size_t i = b->needed_count; excess == 0 && i > 0; i--) {
		sum += needed_bytes(b, i - 1);
		if (sum > bytes && i < b->needed_count)
			excess = b->needed[i - 1].number;
	}
	pthread_mutex_unlock(&b->lock);
	return excess;
}

int bulk_repair(struct bulk *b, const struct bulk_place *p, struct span copy)
{
	char path[PATH_MAX];

	if (bulk_is_compressed(p->file) || p->file <= b->last_inherited || !bulk_holds(b, p))
		return ERR_UNSUPPORTED;
	assert(copy.bytes == p->bytes && bulk_sum(copy) == p->sum);
	int fd = open(bulk_path(path, b->dir, p->file), O_WRONLY | O_CLOEXEC);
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
	if (!bulk_is_compressed(number))
		return number <= b->ended && !is_needed(b, number);
	const struct bulk_file *f = bulk_listed_file(b, number);

	return f == NULL || f->ended;
}

size_t bulk_files(struct bulk *b, struct bulk_file **ret)
{
	pthread_mutex_lock(&b->directory_lock);
	(void)bulk_refresh_files(b); /* after an error, the previous list applies */
	pthread_mutex_unlock(&b->directory_lock);
	pthread_mutex_lock(&b->lock);
	size_t count = b->count;

	*ret = mem_alloc(count * sizeof(**ret));
	for (size_t i = 0; i < count; i++) {
		(*ret)[i] = b->files[i];
		(*ret)[i].ended = is_ended(b, &b->files[i]);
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
	assert(file <= b->highest);
	if (!b->adding && b->ended < file)
		b->ended = file;
	pthread_mutex_unlock(&b->lock);
}

struct bulk_totals bulk_totals(struct bulk *b)
{
	struct bulk_totals t = { 0 };

	pthread_mutex_lock(&b->lock);
	for (size_t i = 0; i < b->count; i++) {
		const struct bulk_file *f = &b->files[i];

		t.bytes += f->bytes;
		if (bulk_is_compressed(f->number))
			continue;
		t.landing_bytes += f->bytes;
		t.settled_landing_bytes += is_settled(b, f->number) ? f->bytes : 0;
		if (!is_ended(b, f))
			t.open = *f;
	}
	pthread_mutex_unlock(&b->lock);
	return t;
}

uint64_t bulk_bytes(struct bulk *b)
{
	uint64_t bytes = 0;

	pthread_mutex_lock(&b->lock);
	for (size_t i = 0; i < b->count; i++)
		bytes += b->files[i].bytes;
	pthread_mutex_unlock(&b->lock);
	return bytes;
}
