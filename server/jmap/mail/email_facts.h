/* email_facts.h: what the account's rows say of an Email (RFC 8621 4.1.1). Pure. */
#ifndef SERVER_JMAP_MAIL_EMAIL_FACTS_H
#define SERVER_JMAP_MAIL_EMAIL_FACTS_H

#include "proto/read.pb-c.h"
#include "server/jmap/mail/email_wanted.h"
#include "storage/base/ids.h"

#include <jansson.h>

enum {
	EMAIL_FACTS_ALL = EMAIL_ID | EMAIL_BLOB_ID | EMAIL_THREAD_ID | EMAIL_MAILBOX_IDS |
			  EMAIL_KEYWORDS | EMAIL_SIZE | EMAIL_RECEIVED_AT
};

/* A new object with those of `want` (enum email_property) that rows tell, and the id. `p`: the
 * partition of the account. */
json_t *email_facts(partition_id p, const Tm__Email *e, unsigned want);

#endif
