/* lmtp_seen.h: what a delivery adds to the memory of what happened to accounts (activity.h): mails
 * that did not get where people look for them. Thread: the front's loop. */
#ifndef SERVER_LMTP_LMTP_SEEN_H
#define SERVER_LMTP_LMTP_SEEN_H

#include "storage/base/ids.h"

struct front;

/* `what`: a constant; `text`: for people. */
void lmtp_seen(struct front *f, const char *account, account_id id, const char *what,
	       const char *text);

#endif
