#include "replication/placement/disk_report.h"

#include "storage/base/bisect.h"
#include "storage/base/disk_reserve.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <string.h>

enum { FLAG_WAS_SHORT = 1 };
/* Larger sizes are refused, so that a few of them can be added. */
#define REPORT_MAX_BYTES (UINT64_C(1) << 60)

static size_t report_size(unsigned copies)
{
	return sizeof(struct disk_report) + copies * sizeof(struct disk_copy);
}

struct disk_report *disk_report_new(unsigned capacity)
{
	return mem_zalloc(1, report_size(capacity));
}

struct disk_report *disk_report_clone(const struct disk_report *r)
{
	return r == NULL ? NULL : memcpy(disk_report_new(r->count), r, report_size(r->count));
}

void disk_report_divide(struct disk_report *r)
{
	double all = 1, live = (double)(r->data_bytes - r->freeing_bytes);

	for (unsigned i = 0; i < r->count; i++)
		all += (double)r->copies[i].usage;
	for (unsigned i = 0; i < r->count; i++)
		r->copies[i].bytes = (uint64_t)(live * (double)r->copies[i].usage / all);
}

const struct disk_copy *disk_report_find(const struct disk_report *r, partition_id p)
{
	struct bisect b = bisect_all(r->count);

	while (bisect_next(&b))
		bisect_go(&b, r->copies[b.at].partition.v < p.v);
	return b.lo < r->count && r->copies[b.lo].partition.v == p.v ? &r->copies[b.lo] : NULL;
}

/* ---- the wire format ---- */

/* Some network file systems claim a size of several exbibytes. */
static void put_size(struct buf *out, uint64_t bytes)
{
	buf_put_varint(out, bytes < REPORT_MAX_BYTES ? bytes : REPORT_MAX_BYTES);
}

void disk_report_put(struct buf *out, const struct disk_report *r)
{
	uint64_t largest = 0;
	unsigned next = 0;

	for (unsigned i = 0; i < r->count; i++)
		largest = r->copies[i].usage > largest ? r->copies[i].usage : largest;
	uint64_t unit = largest / UINT16_MAX + 1;

	put_size(out, r->total_bytes);
	put_size(out, r->free_bytes);
	put_size(out, r->log_bytes);
	put_size(out, r->data_bytes);
	put_size(out, r->state_bytes);
	put_size(out, r->freeing_bytes);
	buf_put_varint(out, r->was_short ? FLAG_WAS_SHORT : 0);
	buf_put_varint(out, unit);
	buf_put_varint(out, r->count);
	for (unsigned i = 0; i < r->count; i++) {
		uint8_t size[2];

		assert(r->copies[i].partition.v >= next);
		buf_put_varint(out, r->copies[i].partition.v - next);
		be16_put(size, (uint16_t)(r->copies[i].usage / unit));
		buf_put(out, size, sizeof(size));
		next = r->copies[i].partition.v + 1U;
	}
}

static bool take_size(const uint8_t **at, const uint8_t *end, uint64_t *ret)
{
	return varint_get(at, end, ret) && *ret <= REPORT_MAX_BYTES;
}

static bool take_copies(const uint8_t *at, const uint8_t *end, uint64_t unit, unsigned partitions,
			struct disk_report *r)
{
	uint64_t next = 0;

	for (unsigned i = 0; i < r->count; i++, at += 2) {
		uint64_t distance;

		if (!varint_get(&at, end, &distance) || distance >= partitions - next ||
		    end - at < 2)
			return false;
		next += distance + 1;
		r->copies[i] = (struct disk_copy){ .partition = { (uint16_t)(next - 1) },
						   .usage = be16_get(at) * unit };
	}
	return true;
}

int disk_report_take(struct span bytes, unsigned partitions, struct disk_report **ret)
{
	const uint8_t *at = (const uint8_t *)bytes.at, *end = at + bytes.bytes;
	struct disk_report head = { 0 };
	uint64_t flags, unit, count;

	if (!take_size(&at, end, &head.total_bytes) || !take_size(&at, end, &head.free_bytes) ||
	    !take_size(&at, end, &head.log_bytes) || !take_size(&at, end, &head.data_bytes) ||
	    !take_size(&at, end, &head.state_bytes) || !take_size(&at, end, &head.freeing_bytes) ||
	    !varint_get(&at, end, &flags) || !varint_get(&at, end, &unit) ||
	    !varint_get(&at, end, &count) || head.state_bytes > head.data_bytes ||
	    head.freeing_bytes > head.data_bytes || unit > REPORT_MAX_BYTES / UINT16_MAX ||
	    count > partitions)
		return ERR_BAD_INPUT;
	struct disk_report *r = disk_report_new((unsigned)count);

	*r = head;
	r->was_short = (flags & FLAG_WAS_SHORT) != 0;
	r->count = (unsigned)count;
	if (!take_copies(at, end, unit, partitions, r)) {
		free(r);
		return ERR_BAD_INPUT;
	}
	disk_report_divide(r);
	*ret = r;
	return OK;
}

/* ---- margins ---- */

uint64_t disk_usable_bytes(const struct disk_report *r)
{
	return r->free_bytes + r->log_bytes + r->data_bytes;
}

/* A disk is nearly full with less than two reserves free, and until it has four again (room.h).
 * That decides on small disks, and the percentage on large ones. */
uint64_t disk_margin_bytes(const struct disk_report *r, enum disk_margin m)
{
	static const struct {
		unsigned reserves, percent;
	} margins[] = {
		[MARGIN_SHORT] = { 3, 5 },
		[MARGIN_NEEDED] = { 4, 10 },
		[MARGIN_BALANCE] = { 5, 20 },
	};
	uint64_t reserve = disk_reserve_bytes(r->total_bytes);
	uint64_t relative = disk_usable_bytes(r) / 100 * margins[m].percent;

	return relative > margins[m].reserves * reserve ? relative : margins[m].reserves * reserve;
}

bool disk_report_is_short(const struct disk_report *r)
{
	return r->free_bytes + r->log_bytes < disk_margin_bytes(r, MARGIN_SHORT);
}
