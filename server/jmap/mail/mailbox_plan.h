/* mailbox_plan.h: turns the objects of a Mailbox/set call into one ChangeMailboxes op, of which
 * only the final state must be valid (RFC 8620 5.3).
 *
 * The plan omits objects that are invalid in themselves, and those that update or destroy a mailbox
 * that the same call creates. The caller processes them one by one afterwards.
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_MAIL_MAILBOX_PLAN_H
#define SERVER_JMAP_MAIL_MAILBOX_PLAN_H

#include "server/jmap/mail/mailbox_wanted.h"

/* The objects of a call, each an object by the client's ids. The values of `destroy` are null. */
struct mailbox_objects {
	json_t *create, *update, *destroy;
};

struct planned_mailbox {
	const char *id; /* the client's */
	json_t *list;   /* the member of struct mailbox_objects that has it */
	struct mailbox_wanted wanted;
	bool is_superseded; /* an update of a mailbox that is destroyed; it is not in the op */
};

struct mailbox_plan {
	struct arena arena;
	struct planned_mailbox **mailboxes; /* in the order of the op's changes */
	size_t count;
	Tm__ChangeMailboxes op;
	json_t *subscriptions; /* of a guest, to be changed after the op: booleans by path */
};

/* Returns NULL if the objects are better processed one by one. */
struct mailbox_plan *mailbox_plan_make(struct jmap_call *c, const struct mailboxes *all,
				       const struct mailbox_objects *objects);
/* Accepts NULL, leaves NULL. */
void mailbox_plan_free(struct mailbox_plan **plan);

#endif
