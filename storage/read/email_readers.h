/* email_readers.h: the readers behind ReadEmails, QueryEmails, ReadMailBytes and ReadMailboxes
 * (proto/read.proto). Each reads an email_view, which it takes over, also on failure. Requests
 * outlive their readers. ERR_BAD_INPUT: what is asked for makes no sense. */
#ifndef STORAGE_READ_EMAIL_READERS_H
#define STORAGE_READ_EMAIL_READERS_H

#include "storage/read/email_past.h"
#include "storage/read/email_view.h"
#include "storage/read/reader.h"

int emails_reader_new(struct email_view **v, const Tm__ReadEmails *request, struct reader **ret);
int query_reader_new(struct email_view **v, const Tm__QueryEmails *request,
		     const struct email_departures *d, struct reader **ret);
/* `from`: it goes on there; may be NULL. */
int mail_bytes_reader_new(struct email_view **v, const Tm__ReadMailBytes *request,
			  const Tm__ReadPosition *from, struct reader **ret);
/* The counts of ReadMailboxes. Never NULL. */
struct reader *counts_reader_new(struct email_view **v);

/* What a mailbox was like when the view was made; also of those without mail. */
struct email_mailbox {
	mailbox_id id;
	char *name;             /* g_malloc'ed */
	uint64_t came, changed; /* the account's numbers, of its row */
	uint64_t newest;        /* modseq */
};
struct email_mailboxes {
	struct email_mailbox *at; /* g_malloc'ed */
	size_t count;
};
/* ReadEmailChanges. Takes over what the boxes have. `follow`: as in its answer. Never NULL. */
struct reader *changes_reader_new(struct email_view **v, const Tm__ReadEmailChanges *request,
				  const struct email_departures *d, struct email_mailboxes boxes,
				  bool follow);

/* Is the answer to a query in these mailboxes alone, whatever the others have? Else NULL. */
const Tm__EmailTerm *query_mailboxes(const Tm__QueryEmails *q);

#endif
