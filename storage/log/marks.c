/* marks.c: two slots per partition, written in turns, each with a counter and a checksum.
 *
 * Format 1, big-endian. Header, 4096 bytes: magic (8) | format (4) | partitions (4) | zeros.
 * Slot, 64 bytes: counter (8) | version (8) | seq (8) | partition (2) | committed seq (8) | zeros |
 * XXH64 of what is before it (8). Releases before 0.13 ignore the committed seq, and write 0. A
 * slot never crosses a sector. */
#include "storage/log/marks.h"

#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"
#include "storage/base/prefetch.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

enum { NEAR_SLOTS = 128 }; /* 8 KiB */
enum { MARKS_FORMAT = 1, HEADER_BYTES = 4096, SLOT_BYTES = 64, SUM_AT = SLOT_BYTES - 8 };
enum { HEADER_USED_BYTES = 16 };
static_assert(512 % SLOT_BYTES == 0 && HEADER_BYTES % 512 == 0, "a slot is within a sector");
static const uint8_t marks_magic[8] = "TMMARKS";

struct mark {
	uint64_t counter; /* of the newest slot; 0: none was ever written */
	struct log_pos pos;
	log_seq committed; /* at most pos.seq */
	bool damaged;      /* there is something, but nothing valid */
};

struct marks {
	struct marks_file file;
	unsigned partitions;
	struct mark *marks;
	_Atomic uint64_t *committed; /* for each partition; any thread */
	pthread_mutex_t lock;        /* for changes of `marks`, the next two, and the file */
	uint8_t *slots;              /* the file behind its header */
	uint64_t *unwritten;         /* a bit for each slot */
	bool must_sync; /* some partition's first mark, or one that fell, is not on the disk yet */
};

static uint64_t slot_offset(unsigned partition, uint64_t counter)
{
	return HEADER_BYTES + ((uint64_t)partition * 2 + counter % 2) * SLOT_BYTES;
}

static void slot_put(uint8_t out[static SLOT_BYTES], unsigned partition, const struct mark *m)
{
	memset(out, 0, SLOT_BYTES);
	be64_put(out, m->counter);
	be64_put(out + 8, m->pos.version);
	be64_put(out + 16, m->pos.seq.v);
	be16_put(out + 24, (uint16_t)partition);
	be64_put(out + 26, m->committed.v);
	be64_put(out + SUM_AT, XXH64(out, SUM_AT, 0));
}

static bool slot_get(const uint8_t in[static SLOT_BYTES], unsigned partition, struct mark *ret)
{
	if (be64_get(in + SUM_AT) != XXH64(in, SUM_AT, 0) || be16_get(in + 24) != partition)
		return false;
	ret->counter = be64_get(in);
	ret->pos.version = be64_get(in + 8);
	ret->pos.seq.v = be64_get(in + 16);
	ret->committed.v = be64_get(in + 26);
	return ret->counter > 0;
}

/* ---- which slots are not in the file yet ---- */

static unsigned slots_count(const struct marks *m)
{
	return 2 * m->partitions;
}

static unsigned slot_of(unsigned partition, uint64_t counter)
{
	return partition * 2 + (unsigned)(counter % 2);
}

static bool is_unwritten(const struct marks *m, unsigned slot)
{
	return (m->unwritten[slot / 64] >> slot % 64 & 1) != 0;
}

/* The first from `slot` on; slots_count(): none. */
static unsigned next_unwritten(const struct marks *m, unsigned slot)
{
	unsigned end = slots_count(m);

	while (slot < end) {
		uint64_t rest = m->unwritten[slot / 64] >> slot % 64;

		if (rest != 0)
			return slot + (unsigned)__builtin_ctzll(rest);
		slot = (slot / 64 + 1) * 64;
	}
	return end;
}

/* ---- opening ---- */

static bool slot_is_empty(const uint8_t in[static SLOT_BYTES])
{
	static const uint8_t zeros[SLOT_BYTES];

	return memcmp(in, zeros, SLOT_BYTES) == 0;
}

static void flip_bit(uint8_t *at, unsigned bit)
{
	at[bit / 8] ^= (uint8_t)(1U << bit % 8);
}

static bool slot_is_intact(const uint8_t in[static SLOT_BYTES], unsigned partition)
{
	struct mark unused;

	return slot_is_empty(in) || slot_get(in, partition, &unused);
}

/* Corrects a single flipped bit. Otherwise a partition would lose its newest mark, and could not
 * start if that was its only one. */
static void slot_correct(uint8_t slot[static SLOT_BYTES], unsigned partition)
{
	if (slot_is_intact(slot, partition))
		return;
	for (unsigned bit = 0; bit < SLOT_BYTES * 8; bit++) {
		flip_bit(slot, bit);
		if (slot_is_intact(slot, partition))
			return;
		flip_bit(slot, bit);
	}
}

static void slot_load(const uint8_t in[static SLOT_BYTES], unsigned partition, struct mark *to)
{
	struct mark one = { 0 };

	if (slot_get(in, partition, &one)) {
		if (one.counter > to->counter)
			*to = one;
	} else if (to->counter == 0 && !slot_is_empty(in)) {
		to->damaged = true;
	}
}

static int marks_load(struct marks *m)
{
	size_t bytes = (size_t)slots_count(m) * SLOT_BYTES;
	unsigned count = slots_count(m);

	m->slots = mem_zalloc(count, SLOT_BYTES);
	m->unwritten = mem_zalloc(count / 64 + 1, sizeof(m->unwritten[0]));
	int rc = m->file.read(m->file.data, HEADER_BYTES, m->slots, bytes);
	for (unsigned i = 0; rc == OK && i < count; i++) {
		uint8_t *slot = m->slots + (size_t)i * SLOT_BYTES;

		slot_correct(slot, i / 2);
		slot_load(slot, i / 2, &m->marks[i / 2]);
	}
	for (unsigned i = 0; i < m->partitions; i++)
		atomic_store(&m->committed[i], m->marks[i].committed.v);
	/* After a failed sync this may not be on the disk, and nothing would bring it there. */
	if (rc == OK)
		rc = m->file.write(m->file.data, HEADER_BYTES, m->slots, bytes);
	return rc < 0 ? rc : m->file.sync(m->file.data);
}

static void header_put(const struct marks *m, uint8_t out[static HEADER_BYTES])
{
	memset(out, 0, HEADER_BYTES);
	memcpy(out, marks_magic, 8);
	be32_put(out + 8, MARKS_FORMAT);
	be32_put(out + 12, m->partitions);
}

/* All slots with this byte, then the header. */
static int marks_make(const struct marks *m, uint8_t byte)
{
	uint8_t block[HEADER_BYTES];
	uint64_t end = slot_offset(m->partitions, 0);
	int rc = OK;

	memset(block, byte, sizeof(block));
	for (uint64_t at = HEADER_BYTES; rc == OK && at < end; at += HEADER_BYTES)
		rc = m->file.write(m->file.data, at, block,
				   end - at < HEADER_BYTES ? (size_t)(end - at) : HEADER_BYTES);
	if (rc == OK)
		rc = m->file.sync(m->file.data);
	header_put(m, block);
	if (rc == OK)
		rc = m->file.write(m->file.data, 0, block, sizeof(block));
	return rc < 0 ? rc : m->file.sync(m->file.data);
}

static bool marks_stores_slots(const struct marks *m)
{
	uint8_t slot[SLOT_BYTES];

	for (unsigned i = 0; i < slots_count(m); i++)
		if (m->file.read(m->file.data, slot_offset(i / 2, i), slot, sizeof(slot)) < 0 ||
		    !slot_is_empty(slot))
			return true;
	return false;
}

/* A new file gets its header and its size; an old one must be ours. The node's identity determines
 * the header, so a single flipped bit is corrected. marks_load() syncs the correction. */
static int marks_header(struct marks *m)
{
	uint8_t header[HEADER_BYTES], expected[HEADER_BYTES];
	static const uint8_t zeros[HEADER_BYTES];
	int flipped = 0;
	int rc = m->file.read(m->file.data, 0, header, sizeof(header));

	if (rc < 0)
		return rc;
	header_put(m, expected);
	if (memcmp(header, zeros, sizeof(header)) == 0) /* intact slots survive a lost header */
		return marks_stores_slots(m)
			       ? m->file.write(m->file.data, 0, expected, sizeof(expected))
			       : marks_make(m, 0);
	for (unsigned i = 0; i < HEADER_USED_BYTES; i++)
		flipped += __builtin_popcount(header[i] ^ expected[i]);
	if (flipped == 1)
		return m->file.write(m->file.data, 0, expected, sizeof(expected));
	return flipped == 0 ? OK : ERR_CORRUPT;
}

int marks_open_file(struct marks_file file, unsigned partitions, struct marks **ret)
{
	struct marks *m = mem_zalloc(1, sizeof(*m));

	m->marks = mem_zalloc(partitions, sizeof(m->marks[0]));
	m->committed = mem_zalloc(partitions, sizeof(m->committed[0]));
	pthread_mutex_init(&m->lock, NULL);
	m->file = file;
	m->partitions = partitions;
	int rc = marks_header(m);
	if (rc == OK)
		rc = marks_load(m);
	if (rc == OK)
		*ret = m;
	else
		marks_close(&m);
	return rc;
}

void marks_close(struct marks **m)
{
	if (*m == NULL)
		return;
	(*m)->file.close((*m)->file.data);
	pthread_mutex_destroy(&(*m)->lock);
	free((*m)->marks);
	free((*m)->committed);
	free((*m)->slots);
	free((*m)->unwritten);
	free(*m);
	*m = NULL;
}

struct log_pos marks_get(const struct marks *m, partition_id p)
{
	assert(p.v < m->partitions);
	return m->marks[p.v].pos;
}

log_seq marks_acknowledged(struct marks *m, partition_id p)
{
	pthread_mutex_lock(&m->lock);
	log_seq seq = marks_get(m, p).seq;

	pthread_mutex_unlock(&m->lock);
	return seq;
}

bool marks_has(const struct marks *m, partition_id p)
{
	assert(p.v < m->partitions);
	return m->marks[p.v].counter > 0;
}

bool marks_damaged(const struct marks *m, partition_id p)
{
	assert(p.v < m->partitions);
	return m->marks[p.v].damaged;
}

void marks_prefetch(const struct marks *m, partition_id p)
{
	prefetch(&m->marks[p.v], sizeof(m->marks[0]));
	prefetch(m->slots + (size_t)slot_of(p.v, 0) * SLOT_BYTES, (size_t)2 * SLOT_BYTES);
}

log_seq marks_committed(const struct marks *m, partition_id p)
{
	assert(p.v < m->partitions);
	return (log_seq){ atomic_load_explicit(&m->committed[p.v], memory_order_relaxed) };
}

void marks_note_committed(struct marks *m, partition_id p, log_seq seq)
{
	assert(p.v < m->partitions);
	atomic_store_explicit(&m->committed[p.v], seq.v, memory_order_relaxed);
}

static log_seq committed_up_to(const struct marks *m, partition_id p, log_seq end)
{
	log_seq committed = marks_committed(m, p);

	return committed.v < end.v ? committed : end;
}

bool marks_catch_up(struct marks *m)
{
	bool has_set = false;

	for (partition_id p = { 0 }; p.v < m->partitions; p.v++) {
		const struct mark *mark = &m->marks[p.v];

		if (committed_up_to(m, p, mark->pos.seq).v <= mark->committed.v)
			continue;
		marks_set(m, p, mark->pos);
		has_set = true;
	}
	return has_set;
}

void marks_set(struct marks *m, partition_id p, struct log_pos pos)
{
	assert(p.v < m->partitions);
	struct mark *old = &m->marks[p.v], next = { .counter = old->counter + 1, .pos = pos };

	next.committed = committed_up_to(m, p, pos.seq);
	if (old->counter > 0 && is_unwritten(m, slot_of(p.v, old->counter)))
		next.counter = old->counter; /* the other slot is what the file has */
	unsigned slot = slot_of(p.v, next.counter);
	pthread_mutex_lock(&m->lock);
	slot_put(m->slots + (size_t)slot * SLOT_BYTES, p.v, &next);
	m->unwritten[slot / 64] |= 1ull << slot % 64;
	m->must_sync = m->must_sync || next.counter == 1 || !log_pos_reaches(pos, old->pos);
	*old = next;
	pthread_mutex_unlock(&m->lock);
}

/* One write for all that stand near each other: a call costs more than the bytes between them,
 * which are as they were. */
static int write_changed_slots(struct marks *m)
{
	unsigned end = slots_count(m), first;

	while ((first = next_unwritten(m, 0)) < end) {
		unsigned last = first, next;

		while ((next = next_unwritten(m, last + 1)) < end && next - last <= NEAR_SLOTS)
			last = next;
		int rc = FAULT_POINT("marks.write");
		if (rc == OK)
			rc = m->file.write(m->file.data,
					   HEADER_BYTES + (uint64_t)first * SLOT_BYTES,
					   m->slots + (size_t)first * SLOT_BYTES,
					   (size_t)(last - first + 1) * SLOT_BYTES);
		if (rc < 0)
			return rc;
		for (unsigned i = first; i <= last; i++)
			m->unwritten[i / 64] &= ~(1ull << i % 64);
	}
	return OK;
}

int marks_write(struct marks *m)
{
	pthread_mutex_lock(&m->lock);
	int rc = write_changed_slots(m);

	pthread_mutex_unlock(&m->lock);
	return rc;
}

bool marks_must_sync(const struct marks *m)
{
	return m->must_sync;
}

int marks_sync(struct marks *m)
{
	int rc = FAULT_POINT("marks.sync");

	if (rc == OK)
		rc = m->file.sync(m->file.data);
	if (rc == OK)
		m->must_sync = false;
	return rc;
}

/* ---- the real file ---- */

static int fd_of(void *data)
{
	return *(int *)data;
}

static int fd_read(void *data, uint64_t offset, void *to, size_t bytes)
{
	return file_read(fd_of(data), offset, to, bytes);
}

static int fd_write(void *data, uint64_t offset, const void *from, size_t bytes)
{
	return file_write(fd_of(data), offset, from, bytes);
}

static int fd_sync(void *data)
{
	return file_sync(fd_of(data));
}

static void fd_close(void *data)
{
	close(fd_of(data));
	free(data);
}

static int file_open(const char *path, int flags, struct marks_file *ret)
{
	int fd = open(path, flags | O_CLOEXEC, 0600);

	if (fd < 0)
		return errno == ENOENT && flags == O_RDONLY ? ERR_NOT_FOUND : file_error();
	int *data = mem_alloc(sizeof(*data));
	*data = fd;
	*ret = (struct marks_file){ fd_read, fd_write, fd_sync, fd_close, data };
	return OK;
}

int marks_open(const char *path, unsigned partitions, struct marks **ret)
{
	struct marks_file file;
	int rc = file_open(path, O_RDWR | O_CREAT, &file);

	return rc < 0 ? rc : marks_open_file(file, partitions, ret);
}

static int skip_write(void *data, uint64_t offset, const void *from, size_t bytes)
{
	(void)data;
	(void)offset;
	(void)from;
	(void)bytes;
	return OK;
}

static int skip_sync(void *data)
{
	(void)data;
	return OK;
}

int marks_open_read_only(const char *path, unsigned partitions, struct marks **ret)
{
	struct marks_file file;
	int rc = file_open(path, O_RDONLY, &file);

	file.write = skip_write;
	file.sync = skip_sync;
	return rc < 0 ? rc : marks_open_file(file, partitions, ret);
}

unsigned marks_stored_partitions(const char *path)
{
	uint8_t header[HEADER_USED_BYTES];
	struct stat st;
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return 0;
	bool is_read = fstat(fd, &st) == 0 && file_read(fd, 0, header, sizeof(header)) == OK;
	unsigned partitions = is_read ? be32_get(header + 12) : 0;

	close(fd);
	return is_read && memcmp(header, marks_magic, sizeof(marks_magic)) == 0 &&
			       (uint64_t)st.st_size == slot_offset(partitions, 0)
		       ? partitions
		       : 0;
}

int marks_renew(const char *path, unsigned partitions)
{
	struct marks m = { .partitions = partitions };
	int rc = file_open(path, O_RDWR | O_CREAT, &m.file);

	if (rc < 0)
		return rc;
	rc = marks_make(&m, 0xff); /* no slot: all of them are damaged */
	m.file.close(m.file.data);
	return rc;
}

/* ---- damage while the file is open ---- */

static bool is_named(const struct marks *m, const char *path)
{
	struct stat held, named;

	return fstat(fd_of(m->file.data), &held) == 0 && stat(path, &named) == 0 &&
	       held.st_dev == named.st_dev && held.st_ino == named.st_ino &&
	       (uint64_t)held.st_size == slot_offset(m->partitions, 0);
}

bool marks_file_differs(struct marks *m, const char *path)
{
	size_t bytes = (size_t)slot_offset(m->partitions, 0);
	uint8_t *stored = mem_alloc(bytes);
	uint8_t header[HEADER_BYTES];

	assert(m->file.write == fd_write);
	header_put(m, header);
	pthread_mutex_lock(&m->lock);
	bool differs = !is_named(m, path) || fd_read(m->file.data, 0, stored, bytes) < 0 ||
		       memcmp(stored, header, sizeof(header)) != 0;

	for (unsigned i = 0; !differs && i < slots_count(m); i++)
		differs = !is_unwritten(m, i) &&
			  memcmp(stored + slot_offset(i / 2, i), m->slots + (size_t)i * SLOT_BYTES,
				 SLOT_BYTES) != 0;
	pthread_mutex_unlock(&m->lock);
	free(stored);
	return differs;
}

/* The descriptor keeps its number, because the log writer syncs it without the lock. A sync that
 * still reaches the old file covers nothing that the new one lacks. */
int marks_rewrite(struct marks *m, const char *path)
{
	size_t bytes = (size_t)slot_offset(m->partitions, 0);
	uint8_t *contents = mem_alloc(bytes);

	assert(m->file.write == fd_write);
	header_put(m, contents);
	pthread_mutex_lock(&m->lock);
	memcpy(contents + HEADER_BYTES, m->slots, bytes - HEADER_BYTES);
	int rc = file_replace(path, contents, bytes);
	int fd = rc == OK ? open(path, O_RDWR | O_CLOEXEC) : -1;

	if (rc == OK && (fd < 0 || dup3(fd, fd_of(m->file.data), O_CLOEXEC) < 0))
		rc = ERR_IO;
	pthread_mutex_unlock(&m->lock);
	if (fd >= 0)
		close(fd);
	free(contents);
	return rc;
}
