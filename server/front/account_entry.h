/* account_entry.h: annotations of an account itself, in reads and ops. Thread: any. */
#ifndef SERVER_FRONT_ACCOUNT_ENTRY_H
#define SERVER_FRONT_ACCOUNT_ENTRY_H

#include "proto/op.pb-c.h"
#include "proto/read.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/bytes.h"

struct front;

/* Its value in the answer to a read of the account's own; empty if there is none. */
struct span account_entry(const Tm__MetadataList *all, const char *name);
/* Returns when it, or an entry directly below it, was last set, or 0 if that is unknown. */
int64_t account_entry_time(const Tm__MetadataList *all, const char *name);
/* One more change of `set`; both are copied. An empty value removes the entry. */
void account_entry_set(struct arena *a, Tm__SetMetadata *set, const char *name, struct span value);
/* Lets a SetMetadata op change entries that its asker may not set directly. The leader still checks
 * the asker's credentials, or a request in flight could undo the securing of the account. Before
 * FEATURE_PAUSES, that is impossible, and the op loses its asker. */
void account_entry_by_server(const struct front *f, Tm__Op *op);

#endif
