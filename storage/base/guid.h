/* guid.h: draws the ids of message bodies.
 *
 * The rows of bodies and of their references are sorted by these ids. An id that begins with the
 * time puts new rows next to each other, so that compactions leave older rows alone, and messages
 * that arrived together share blocks in the cache. Nothing relies on that order: older releases and
 * JMAP uploads have wholly random ids, and clocks may jump. Thread: any. */
#ifndef STORAGE_BASE_GUID_H
#define STORAGE_BASE_GUID_H

#include "storage/base/ids.h"

guid guid_draw_random(void);
/* Returns 48 bits of milliseconds, followed by 80 random bits. */
guid guid_draw_ordered(void);
/* Returns the time of an id that looks ordered and is not later than `now_ms`, or 0. */
uint64_t guid_time_ms(guid g, uint64_t now_ms);

/* Finds the first id of a set after `after`. Returns ERR_NOT_FOUND if there is none. */
typedef int guid_successor(void *data, guid after, guid *ret);
/* Draws an id after which the set yields a random sample. Half of the draws go to each kind of id,
 * if the set has both. An ordered id is drawn by its time, not by its rank. Returns the errors of
 * `next`, apart from ERR_NOT_FOUND. */
int guid_draw_sample_start(guid_successor *next, void *data, guid *ret);

/* Returns 64 bits that are random for both kinds of id. */
uint64_t guid_fold(const uint8_t id[static sizeof(guid)]);

#endif
