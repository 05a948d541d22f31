/* keywords.h: the keyword names of one mailbox: slot -> name (K1). The first spelling is kept;
 * names are compared without ASCII case.
 *
 * A table is reference-counted and immutable as soon as it is shared: the owner's changes copy it
 * then, so that a pin goes on reading the names of its own moment. */
#ifndef STORAGE_MAILBOX_KEYWORDS_H
#define STORAGE_MAILBOX_KEYWORDS_H

#include "storage/base/bytes.h"
#include "storage/base/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct keywords; /* opaque */

/* An empty table with one reference. */
struct keywords *keywords_new(void);
/* One more reference. Thread: the owner's. Returns k. */
struct keywords *keywords_ref(struct keywords *k);
/* Accepts NULL, leaves NULL. Thread: any. */
void keywords_unref(struct keywords **k);

/* The slot of a name, or -1. Thread: any that holds a reference, as below. */
int keywords_find(const struct keywords *k, struct span name);
/* Returns how many different names are not in the table. It stops above MAILBOX_KEYWORDS_MAX,
 * because a client may send a hundred thousand. */
uint32_t keywords_count_new(const struct keywords *k, char **names, size_t count);
/* The name of a slot; `at` is NULL if the slot has none. Valid while the reference is held and the
 * table is not changed. */
struct span keywords_name(const struct keywords *k, uint32_t slot);
/* A hash of the name as it is spelt; 0 if the slot has none. */
uint64_t keywords_hash(const struct keywords *k, uint32_t slot);
/* Slots below it may have names. */
uint32_t keywords_top(const struct keywords *k);
/* How many slots have a name. */
uint32_t keywords_count(const struct keywords *k);
size_t keywords_bytes(const struct keywords *k);

/* Give a slot a (new) name; *k is replaced by a copy if somebody else holds it. ERR_CORRUPT if the
 * slot is not below MAILBOX_KEYWORDS_MAX, or the name is empty, too long or in another slot.
 * Thread: the owner's. */
int keywords_set(struct keywords **k, uint32_t slot, struct span name);
/* Takes a slot's name away, if it has one. *k and the thread are as above. */
void keywords_clear(struct keywords **k, uint32_t slot);

#endif
