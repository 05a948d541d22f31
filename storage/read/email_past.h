/* email_past.h: which Emails of a view have changed since an earlier state, and were they there?
 *
 *	what went, and what \Deleted hid (departures.h) --+--> by Email --> by thread
 *	messages with a higher modseq --------------------+
 *
 * A message was there at a state if it had come by then, had not gone, and \Deleted did not hide
 * it. The first time that it was hidden or shown after that state tells whether it was hidden; if
 * there was none it is as now. An Email was there if one of its messages was. So this is exact for
 * every state between the earlier one and now.
 *
 * Thread: a reader's, after email_view_learn(); not under mail_ids_lock(). */
#ifndef STORAGE_READ_EMAIL_PAST_H
#define STORAGE_READ_EMAIL_PAST_H

#include "storage/read/email_view.h"

#include <glib.h>

/* What the partition's loop knows of an account's departures, in the turn of the view. */
struct email_departures {
	uint64_t newest;         /* none has a higher number */
	struct flusher *flusher; /* NULL: all are rows already */
};

struct email_period {
	uint64_t since, until; /* numbers of the account; `until` is not above the view's */
	/* An IN_MAILBOX: only messages in these make an Email be there. NULL: all do. */
	const Tm__EmailTerm *in;
};

/* Something of it has changed after `since`, maybe after `until`. */
struct changed_email {
	guid guid;
	uint64_t thread;
	bool was, is; /* there: at `since`, at `until` */
	bool moved;   /* a message came, went, was hidden or shown; else only flags changed */
};

struct deleted_mailbox {
	mailbox_id id;
	uint64_t number;
	char *name;
};

struct email_past {
	GArray *emails;    /* struct changed_email, ascending by guid */
	GArray *mailboxes; /* struct deleted_mailbox: after `since` */
};

/* *ret is valid in any case: email_past_free(). ERR_NOT_FOUND: that is not known any more.
 * ERR_TOO_BIG: more than EMAIL_PAST_MAX_MESSAGES have changed. Else the store failed. */
int email_past_read(const struct email_view *v, const struct email_departures *d,
		    const struct email_period *period, struct email_past *ret);
void email_past_free(struct email_past *p); /* accepts {0}, leaves it */

/* NULL: it has not changed. */
const struct changed_email *email_past_find(const struct email_past *p, guid g);

/* How a reader ends for whom email_past_read() has failed; ERR_... if it is the store's fault. */
int email_past_refuse(int rc, Tm__ReadFrame *frame);

#endif
