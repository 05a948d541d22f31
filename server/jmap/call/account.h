/* account.h: accounts as JMAP names them: "A3-12" is number 12 of partition 3, so a new
 * account with the name of a deleted one is another. Beside its own a client may use the account of
 * each owner that shares a mailbox with it (rule JG1). Thread: the loop of the connection. */
#ifndef SERVER_JMAP_CALL_ACCOUNT_H
#define SERVER_JMAP_CALL_ACCOUNT_H

#include "server/dialog/dialog.h"
#include "server/jmap/form/ids.h"

/* Each returns `text`. */
const char *jmap_account_id(const struct front *f, const char *name, uint64_t number,
			    char text[static JMAP_ID_BYTES]);
/* Of the account that has logged in. */
const char *jmap_own_id(const struct dialog *d, char text[static JMAP_ID_BYTES]);
bool jmap_is_own_id(const struct dialog *d, const char *id);

/* ---- others' accounts ---- */

/* A client, and what its own account says of sharing. */
struct jmap_guest {
	const struct front *front;
	const char *name;
	const Tm__Overview *own; /* the answer to jmap_ask_sharing() */
};

/* Another's account, as one client uses it. */
struct jmap_shared {
	const char *name;
	Tm__Asker asker;
	const char *prefix;   /* "Other Users/joe/": of its mailboxes in the client's own account */
	char **subscriptions; /* without the prefix */
	size_t subscription_count;
};

/* Of a read of the client's own account. */
void jmap_ask_sharing(Tm__ReadOverview *what);
/* The owners that LIST asks (rule H7), by name. They live as long as `a` and the overview. */
char **jmap_owners(const struct jmap_guest *g, struct arena *a, size_t *ret_count);
/* All of it is in `a`. `number` 0: whichever account has the name. */
struct jmap_shared *jmap_shared_make(const struct jmap_guest *g, const char *name, uint64_t number,
				     struct arena *a);
/* The client has begun or ended a subscription there. `a`: as above. */
void jmap_shared_subscribe(struct jmap_shared *s, const char *mailbox, bool on, struct arena *a);

#endif
