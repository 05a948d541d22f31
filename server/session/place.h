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
#ifndef SERVER_SESSION_PLACE_H
#define SERVER_SESSION_PLACE_H

#include "server/config/namespaces.h"
#include "server/imap/mailbox_name.h"
#include "server/session/session.h"

struct place {
	const char *account; /* session->dialog.who.account itself, if it is one's own */
	const char *name;    /* NULL: a level above the mailboxes of others, which is none itself */
};

/* Of a good full name. What it points to lives in the session and in `a`. */
struct place place_of(const struct session *s, struct span full, struct arena *a);
/* The same backwards. `account`: as in struct place. The bytes are in `out`, or `name` itself. */
struct span place_full_name(const struct session *s, const char *account, const char *name,
			    struct buf *out);
/* As what a subscription to a good full name is kept; NULL: there can be no such mailbox. */
const char *place_subscription(const struct session *s, struct span full, struct arena *a);
/* The list of one's own account with the full names of the subscriptions, by name; it lives as long
 * as `own` and `a`. */
const Tm__MailboxList *place_told(const struct session *s, const Tm__MailboxList *own,
				  struct arena *a);

/* The same as place_of() without a session, of a name as it is stored; who has kept own mailboxes
 * with such names is to look first. */
struct place place_for(const struct front *f, const char *account, struct span utf8,
		       struct arena *a);
/* Are mailboxes shared here: is there anything but one's own? */
bool place_sharing(const struct session *s);
bool place_sharing_on(const struct front *f);
/* Is it one of sharing.accounts? */
bool place_is_public(const struct session *s, const char *account);
/* Below which of the two a shared account's mailboxes stand. */
const char *place_namespace(const struct session *s, const char *account);
const char *place_namespace_on(const struct front *f, const char *account);
/* Is such a name, or a level above it, among these, which are by name (rule H12)? */
bool place_is_declined(char *const *declined, size_t count, struct span full);
/* sharing.accounts. */
const struct config_strings *place_shared_accounts(const struct session *s);

#endif
