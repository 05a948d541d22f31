/* domain_filter.h: a Bloom filter of the domains in which a partition has account names, so that a
 * list of one domain can skip most partitions.
 *
 * The partition's loop adds each account row that it applies. The first reader that needs the
 * filter adds the stored rows, and then marks it as complete. Nothing is ever removed.
 * Thread: any. */
#ifndef STORAGE_BASE_DOMAIN_FILTER_H
#define STORAGE_BASE_DOMAIN_FILTER_H

#include "proto/row.pb-c.h"

#include <stdbool.h>

struct domain_filter;

struct domain_filter *domain_filter_new(void);
struct domain_filter *domain_filter_ref(struct domain_filter *f);
/* Accepts NULL, leaves NULL. */
void domain_filter_unref(struct domain_filter **f);

/* Adds the domains of the account's current and former names. */
void domain_filter_add(struct domain_filter *f, const Tm__AccountRow *row);
void domain_filter_set_complete(struct domain_filter *f);
bool domain_filter_is_complete(const struct domain_filter *f);
/* Returns true only if no name in the partition ends with one of the suffixes ("@example.org"). */
bool domain_filter_excludes(const struct domain_filter *f, char *const *suffixes, size_t count);

#endif
