/* mailbox_ref.h: resolves a stored mailbox name to the account that owns the mailbox and to its
 * name in that account. Names below "Other Users/ACCOUNT" and "Shared/ACCOUNT" belong to ACCOUNT.
 * All protocols use this; IMAP adds the naming style of its session in server/imap/session/place.h.
 *
 * Thread: the front's loop. */
#ifndef SERVER_DIALOG_MAILBOX_REF_H
#define SERVER_DIALOG_MAILBOX_REF_H

#include "server/config/config.h"
#include "server/config/namespaces.h"
#include "server/front/front.h"
#include "storage/base/arena.h"

struct place {
	const char *account; /* the caller's own pointer, if the mailbox is in its own account */
	const char *name;    /* NULL: a level above other accounts' mailboxes, not a mailbox */
};

/* Resolves the stored name `utf8` as `account` sees it. The result points into `a` and to
 * `account`. An account may own mailboxes with names in the shared namespaces, created before
 * sharing existed; the caller checks for those first. */
struct place place_for(const struct front *f, const char *account, struct span utf8,
		       struct arena *a);
/* Returns the normalized ACCOUNT of a name below "Other Users/ACCOUNT", or NULL for other names.
 * place_for() takes it for a key, which is wrong if that account was renamed. */
const char *place_owner_named(const struct front *f, struct span utf8, struct arena *a);
/* Like place_for(), for such a name whose ACCOUNT is known to have the key `owner`. */
struct place place_for_owner(const char *account, const char *owner, struct span utf8,
			     struct arena *a);
/* Returns such a name with ACCOUNT replaced by `owner`. */
char *place_with_owner(struct span utf8, const char *owner, struct arena *a);
/* Returns the ACCOUNT of such a name as it is written; `at` is NULL for other names. */
struct span place_owner_part(struct span utf8);
/* Returns whether mailbox sharing is enabled and all nodes support it. */
bool place_sharing_on(const struct front *f);
/* Returns the option sharing.accounts. */
const struct config_strings *place_shared_accounts_on(const struct front *f);
/* Returns the namespace in which other users see the mailboxes of `account`. */
const char *place_namespace_on(const struct front *f, const char *account);
/* Returns whether `full` or one of its parents is in the sorted list `declined` (rule H12). */
bool place_is_declined(char *const *declined, size_t count, struct span full);

#endif
