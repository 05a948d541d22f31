/* new_copies.h: detects that an Email may have gained a message since a front end read it.
 *
 * The leader knows messages, not Emails, so a ChangeEmails op names the messages of each Email. The
 * op would miss a copy that was made after they were read. Each mailbox therefore remembers when it
 * last received copies, by a hash of their source messages. A false alarm only costs a retry.
 *
 * The data is in the leader's memory only. It is written during evaluation, so it also covers the
 * earlier ops of a batch. Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_NEW_COPIES_H
#define STORAGE_CHANGE_NEW_COPIES_H

#include "storage/change/account.h"

/* Records that the next change copies or moves the messages `uids` of `from` to `to`. */
void new_copies_add(struct mailbox *to, const struct mailbox *from, const struct uidset *uids,
		    bool is_move);
/* Records that the next change makes messages appear in `to` that may belong to any Email. */
void new_copies_add_unknown(struct mailbox *to);

/* A Bloom filter of messages. It is 0 if empty; two filters overlap if they share a bit. */
typedef uint64_t message_filter;

message_filter message_filter_of(mailbox_id mailbox, const struct uidset *uids);
/* Returns the messages whose Emails may have gained a message that `who` can see, after the state
 * with the given number. */
message_filter new_copies_since(const struct account *a, const Tm__Asker *who, uint64_t number);

#endif
