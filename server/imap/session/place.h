/* place.h: whose mailbox a name means, and what it is called there. Beside one's own names there
 * are "Other Users/ACCOUNT/NAME", and "Shared/ACCOUNT/NAME" of the accounts that the operator has
 * named (sharing.accounts). Until all nodes know rights, all names are one's own. Who has made
 * mailboxes with such names by then keeps them: each means his own as long as it exists. The
 * account's leader tells them at the login, when it is asked for namespace_tops().
 *
 * Clients may want their own names below INBOX (storage/base/name_style.h). So what a session knows
 * are *full names*, which become stored ones here, and stored ones become full again.
 *
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_SESSION_PLACE_H
#define SERVER_IMAP_SESSION_PLACE_H

#include "server/dialog/mailbox_ref.h"
#include "server/imap/session/session.h"
#include "server/imap/syntax/mailbox_name.h"

/* Of a good full name. What it points to lives in the session and in `a`. */
struct place place_of(const struct session *s, struct span full, struct arena *a);
/* The same backwards. `account`: as in struct place. The bytes are in `out`, or `name` itself. */
struct span place_full_name(const struct session *s, const char *account, const char *name,
			    struct buf *out);
/* As what a subscription to a good full name is kept; NULL: there can be no such mailbox. */
const char *place_subscription(const struct session *s, struct span full, struct arena *a);
/* Returns a name below "Other Users/NAME" with the key of that account, and other names as they are. */
const char *place_with_key(const struct session *s, struct span full, struct arena *a);
/* Queues lookups (owners.h) of the names that place_told() needs for the subscriptions. Returns
 * false if it needs none. */
bool place_want_subscribed_owners(struct session *s, const Tm__MailboxList *own);
/* Returns the level that stands for another account in full names. */
const char *place_account_name(const struct session *s, const char *account);
/* The list of one's own account with the full names of the subscriptions, by name; it lives as long
 * as `own` and `a`. */
const Tm__MailboxList *place_told(const struct session *s, const Tm__MailboxList *own,
				  struct arena *a);

/* Are mailboxes shared here: is there anything but one's own? */
bool place_sharing(const struct session *s);
/* Is it one of sharing.accounts? */
bool place_is_public(const struct session *s, const char *account);
/* Below which of the two a shared account's mailboxes stand. */
const char *place_namespace(const struct session *s, const char *account);
/* sharing.accounts. */
const struct config_strings *place_shared_accounts(const struct session *s);

#endif
