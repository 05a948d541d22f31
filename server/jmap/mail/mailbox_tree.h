/* mailbox_tree.h: an account's mailboxes as JMAP shows them (RFC 8621 2): each below the nearest
 * one that exists, since levels without a mailbox have no id, and named by the rest: "work/2024".
 * Pure. */
#ifndef SERVER_JMAP_MAIL_MAILBOX_TREE_H
#define SERVER_JMAP_MAIL_MAILBOX_TREE_H

#include "proto/read.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/ids.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct shown_mailbox {
	uint64_t id;
	uint64_t changed; /* as in its row */
	const char *name;
	const char *path;                   /* as IMAP has it */
	const struct shown_mailbox *parent; /* NULL: it is at the top */
	const char *role;                   /* NULL: none. No two have the same */
	unsigned sort_order;
	bool subscribed;
	unsigned rights; /* the client's: bits of enum right */
};

struct mailbox_tree {
	struct shown_mailbox *at; /* each behind its parent */
	struct shown_mailbox **by_id;
	size_t count;
};

/* Lives in the arena; its texts as long as the list. */
struct mailbox_tree mailbox_tree_make(const Tm__MailboxList *l, struct arena *a);
/* NULL: none has this id. `p`: the partition of the account. */
const struct shown_mailbox *mailbox_tree_find(const struct mailbox_tree *t, partition_id p,
					      const char *id);
struct shown_mailbox *mailbox_tree_at(const struct mailbox_tree *t, uint64_t number);
/* A Mailbox object without its counts. */
json_t *mailbox_json(partition_id p, const struct shown_mailbox *m);
/* Add them to it. `counts`: of all mailboxes; NULL: it has no mail. */
void mailbox_add_counts(json_t *mailbox, const struct shown_mailbox *m,
			const Tm__MailboxCounts *counts);
/* Into an object: paths by id. */
void mailbox_names_add(partition_id p, const struct mailbox_tree *t, json_t *to);
/* "trash" -> its special use; 0: there is no such role, or nobody can give it. */
unsigned mailbox_use_of_role(const char *role);

#endif
