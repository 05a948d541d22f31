/* mailbox_wanted.h: from a Mailbox object as the client wants it (RFC 8621 2) to the op that makes
 * it so. Thread: the loop of the connection. */
#ifndef SERVER_JMAP_MAIL_MAILBOX_WANTED_H
#define SERVER_JMAP_MAIL_MAILBOX_WANTED_H

#include "server/jmap/mail/mailboxes.h"

/* {0} is empty. The pointers into the mailboxes are valid until these are read again. */
struct mailbox_wanted {
	const struct shown_mailbox *now; /* NULL: it is created */
	json_t *requested;               /* the properties that the client expects afterwards */
	json_t *wrong;                   /* a set of the invalid properties */
	struct span name;
	const char *parent_id; /* as the client gave it; NULL: the top level */
	Tm__ChangeMailbox op;
};

/* Reads the object of a creation, or a patch for `now`, and checks what does not depend on other
 * mailboxes. Returns false if the patch is invalid. The caller frees *ret in both cases. */
bool mailbox_wanted_read(struct jmap_call *c, const struct mailboxes *all,
			 const struct shown_mailbox *now, json_t *given,
			 struct mailbox_wanted *ret);
void mailbox_wanted_free(struct mailbox_wanted *w);

/* Returns whether the mailbox exists, keeps its name, and has `parent` (NULL: none) already. */
bool mailbox_wanted_stays(const struct mailbox_wanted *w, const struct shown_mailbox *parent);
/* Sets op.name below the parent with this path (NULL: none), in `a`, or marks the name as wrong. */
void mailbox_wanted_set_path(struct jmap_call *c, struct mailbox_wanted *w, const char *parent_path,
			     struct arena *a);
/* Makes the op fail with CHANGED if `m`, which may be NULL, changes before the op is evaluated. */
void mailbox_wanted_base_on(struct mailbox_wanted *w, const struct shown_mailbox *m,
			    struct arena *a);

#endif
