/* account_open.h: from the id of another's account to what its leader has to be shown.
 *
 *	id --> the client's own account --> share_list.h, else share_search.h --> then()
 *
 * An owner's leader believes the front end who a guest is. So the client's own account is read each
 * time: its leader refuses a login that no longer counts (rule C7), and tells the groups of now.
 *
 * One at a time in a session. The dialog has to wait meanwhile (dialog_wait()).
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_CALL_ACCOUNT_OPEN_H
#define SERVER_JMAP_CALL_ACCOUNT_OPEN_H

#include "server/jmap/call/account.h"
#include "server/jmap/call/service.h"

/* DONE: `account` is in dialog_arena(); NULL for the client's own, which comes at once. NO_MAILBOX:
 * the client may use no such account. Not called when the client has gone. */
typedef void account_then(struct jmap_session *s, Tm__Outcome outcome, struct jmap_shared *account);
void account_open(struct jmap_session *s, const char *id, account_then *then);
/* Without an id: DONE, when the client's list of shares is that of now. */
void account_list(struct jmap_session *s, account_then *then);
/* The connection is gone. */
void account_open_closed(struct jmap_session *s);

/* As dialog_read(), of the account at hand (jmap_session.shared). */
Tm__Read *account_read(struct jmap_session *s, Tm__Read__WhatCase what);

#endif
