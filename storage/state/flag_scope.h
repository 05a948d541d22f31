/* flag_scope.h: a summary of a log entry that changes nothing but flags.
 *
 * Reads take flags from memory, so the flusher may write the rows of such an entry late (rule S16).
 * The log tail in memory then grows longer, and each load has to replay it (rule S4). The summary
 * lets a load skip the entries of other accounts and mailboxes without decoding them.
 *
 * The summary is a Bloom filter with one bit for each account and one for each mailbox. The value 0
 * means that the entry may change anything. Pure. */
#ifndef STORAGE_STATE_FLAG_SCOPE_H
#define STORAGE_STATE_FLAG_SCOPE_H

#include "proto/record.pb-c.h"
#include "storage/base/ids.h"

#include <stdbool.h>

/* Returns the summary of an entry, for log_entry.flag_scope. */
uint64_t flag_scope_of(const Tm__LogEntry *entry);
/* Returns false only if the entry certainly does not change the mailbox of this account. Mailbox 0
 * stands for any mailbox. */
bool flag_scope_includes(uint64_t scope, account_id account, mailbox_id mailbox);

#endif
