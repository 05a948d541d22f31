/* rocks_sizes.c: the sizes of the tables and blob files that hold bodies. */
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/kv/rocks_private.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PARTITIONS_LOOKED_AT = 64 };
enum { FIRST_LEVEL_BYTES = 256 << 20, LEVEL_GROWTH = 10 }; /* RocksDB's defaults */

struct blob_file {
	uint64_t number; /* the higher, the younger */
	uint64_t bytes;
};

static int by_number(const void *a, const void *b)
{
	const struct blob_file *x = a, *y = b;

	return x->number < y->number ? -1 : x->number > y->number;
}

static size_t blob_files(struct rocks *r, struct blob_file **ret)
{
	int fd = openat(r->dir_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = fd < 0 ? NULL : fdopendir(fd);
	size_t count = 0;
	struct stat st;

	if (d == NULL && fd >= 0)
		close(fd);
	for (struct dirent *e; d != NULL && (e = readdir(d)) != NULL;) {
		char *end;
		unsigned long number = strtoul(e->d_name, &end, 10);

		if (end == e->d_name || strcmp(end, ".blob") != 0 ||
		    fstatat(r->dir_fd, e->d_name, &st, 0) < 0)
			continue;
		*ret = mem_resize(*ret, count + 1, sizeof(**ret));
		(*ret)[count++] = (struct blob_file){ number, (uint64_t)st.st_size };
	}
	if (d != NULL)
		closedir(d);
	return count;
}

/* Of a partition: the first bytes of its keys are its number. */
static uint64_t tables_of(struct rocks *r, uint16_t partition)
{
	uint8_t lo[2], hi[2];
	const char *from = (const char *)lo, *to = (const char *)hi;
	size_t bytes = sizeof(lo);
	uint64_t size = 0;
	char *err = NULL;

	be16_put(lo, partition);
	be16_put(hi, (uint16_t)(partition + 1));
	rocksdb_approximate_sizes_cf(r->db, r->handles[KV_BODY], 1, &from, &bytes, &to, &bytes,
				     &size, &err);
	return rocks_err(err, NULL) == OK ? size : 0;
}

/* Returns the size of a table in the last level, if all tables of bodies have so many bytes. */
static uint64_t deepest_table_bytes(uint64_t total)
{
	uint64_t bytes = BODY_TABLE_BYTES;

	for (total /= LEVEL_GROWTH; total > FIRST_LEVEL_BYTES; total /= LEVEL_GROWTH)
		bytes *= TABLE_GROWTH;
	return bytes;
}

/* The largest of the first ones is as large as any; beside it those tables go that it shares. */
bool rocks_tables_beside(struct rocks *r, uint64_t *ret)
{
	uint64_t largest = 0;

	if (rocksdb_property_int_cf(r->db, r->handles[KV_BODY], "rocksdb.live-sst-files-size",
				    ret) != 0)
		return false;
	uint64_t shared = 2 * deepest_table_bytes(*ret);

	if (*ret <= shared)
		return true;
	for (uint16_t p = 0; p < PARTITIONS_LOOKED_AT; p++) {
		uint64_t size = tables_of(r, p);

		largest = size > largest ? size : largest;
	}
	if (largest > 0 && largest + shared < *ret)
		*ret = largest + shared;
	return true;
}

uint64_t rocks_oldest_blobs(struct rocks *r, uint64_t least, uint64_t most)
{
	struct blob_file *files = NULL;
	size_t count = blob_files(r, &files);
	uint64_t bytes = 0, last = 0;

	if (count > 0)
		qsort(files, count, sizeof(files[0]), by_number);
	for (size_t i = 0; i < count && bytes + files[i].bytes <= most; i++) {
		bytes += files[i].bytes;
		last = files[i].number;
	}
	free(files);
	return bytes < least ? 0 : last;
}

uint64_t rocks_blobs_left(struct rocks *r, uint64_t files, uint64_t last)
{
	struct blob_file *found = NULL;
	size_t count = blob_files(r, &found);
	uint64_t younger = 0;

	for (size_t i = 0; i < count; i++)
		younger += found[i].number > last;
	free(found);
	return count == 0 || younger > files ? 0 : files - younger;
}
