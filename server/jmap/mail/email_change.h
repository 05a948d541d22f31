/* email_change.h: turns the update or the destruction of one Email into the steps of a ChangeEmails
 * op. The steps name the Email's messages as they were read. Thread: the loop of the connection. */
#ifndef SERVER_JMAP_MAIL_EMAIL_CHANGE_H
#define SERVER_JMAP_MAIL_EMAIL_CHANGE_H

#include "server/jmap/call/method.h"

/* How keywords are sent. The last two forms are for leaders without FEATURE_ATOMIC_SET. */
enum keywords_form {
	KEYWORDS_FOR_LEADER, /* the leader computes the difference */
	KEYWORDS_DIFFERENCE, /* from the Email as it was read; the op must require that state */
	KEYWORDS_VERBATIM,   /* all that the patch names, even those that would not change */
};

struct email_planner {
	enum keywords_form form;
	json_t *mailboxes; /* the account's mailbox names by id, if a patch names a mailbox */
	json_t *moved;     /* by Email id: the requested keywords, where a move may lose some */
};

/* Fills `change`, in jmap_arena(). Returns false after listing the Email in "notUpdated". */
bool email_plan_update(struct jmap_call *c, const struct email_planner *p, const Tm__Email *e,
		       const json_t *patch, Tm__EmailChange *change);
void email_plan_destroy(struct jmap_call *c, const Tm__Email *e, Tm__EmailChange *change);

bool email_patch_names_mailboxes(const json_t *patch);

#endif
