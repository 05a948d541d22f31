/* audit_id.h: the ids and limits of the audit log's entries. Thread: any. */
#ifndef STORAGE_BASE_AUDIT_ID_H
#define STORAGE_BASE_AUDIT_ID_H

#include <glib.h>
#include <stdint.h>

enum {
	AUDIT_RANDOM_BITS = 10, /* An id has them below its time, which is in microseconds. */
	AUDIT_TEXT_MAX_BYTES = 700,
	AUDIT_ENTRY_MAX_BYTES = 2000,
	AUDIT_PAGE_MAX = 100, /* so that a page fits one frame */
};

/* Returns the lowest id of this time. */
static inline uint64_t audit_id_at(int64_t unix_microseconds)
{
	return (uint64_t)unix_microseconds << AUDIT_RANDOM_BITS;
}

static inline uint64_t audit_id_generate(uint64_t unix_microseconds)
{
	return unix_microseconds << AUDIT_RANDOM_BITS | g_random_int() % (1U << AUDIT_RANDOM_BITS);
}

static inline int64_t audit_id_seconds(uint64_t id)
{
	return (int64_t)(id >> AUDIT_RANDOM_BITS) / 1000000;
}

#endif
