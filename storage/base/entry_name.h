/* entry_name.h: names of annotations, such as "/private/comment" (RFC 5464 3.2), in lower case.
 * Pure; any thread. */
#ifndef STORAGE_BASE_ENTRY_NAME_H
#define STORAGE_BASE_ENTRY_NAME_H

#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stdint.h>

/* The one that is a mailbox's special use (RFC 6154 4). */
#define ENTRY_SPECIAL_USE "/private/specialuse"

/* The one that says whose \Seen a shared mailbox has: "own", each reader's, or "common". */
#define ENTRY_SEEN "/shared/vendor/tidemark/seen"

/* The one that says how many days mail stays in a mailbox; 0: for ever. */
#define ENTRY_KEEP "/shared/vendor/tidemark/keep"

/* Records when the retention period or the special use of a non-empty mailbox last changed (struct
 * rule_change). Only the server sets and reads this entry, and it counts toward no limit. */
#define ENTRY_RULE_CHANGE "/private/vendor/tidemark/rule-change"

/* Where JMAP programs show a mailbox among the others (sortOrder, RFC 8621 2). */
#define ENTRY_SORT_ORDER "/private/vendor/tidemark/sort-order"

/* Annotations of an account itself: its Sieve scripts, and what these remember. */
#define ENTRY_SIEVE_SCRIPTS "/private/vendor/tidemark/sieve/script"
#define ENTRY_SIEVE_LIST    "/private/vendor/tidemark/sieve/list"
#define ENTRY_SIEVE_DONE    "/private/vendor/tidemark/sieve/done"
#define ENTRY_SIEVE_SENT    "/private/vendor/tidemark/sieve/sent"

/* What JMAP clients set for the account: identities, the vacation response, and the reply that
 * deliveries make of that. */
#define ENTRY_JMAP       "/private/vendor/tidemark/jmap"
#define ENTRY_IDENTITIES ENTRY_JMAP "/identity"
#define ENTRY_VACATION   ENTRY_JMAP "/vacation"
#define ENTRY_AWAY       ENTRY_JMAP "/away"

/* What the server alone sets for the account, as no client of any release can set /shared ones
 * there: the addresses that the operator has given it, what it has sent by JMAP, and how much. */
#define ENTRY_SENDING     "/shared/vendor/tidemark/sending"
#define ENTRY_ADDRESSES   ENTRY_SENDING "/addresses"
#define ENTRY_SUBMISSIONS ENTRY_SENDING "/submission"
#define ENTRY_SUBMITTED   ENTRY_SENDING "/count"
#define ENTRY_FORWARDING  ENTRY_SENDING "/forwarding" /* server/sieve/forwarding.h */

/* Begins all that `tidemark import` notes, at mailboxes and at the account. */
#define ENTRY_IMPORT "/private/vendor/tidemark/import"

/* What takes no room from each other: guests can fill half of that of all mailboxes. */
enum entry_room {
	ENTRY_ROOM_MAILBOXES, /* and what people note at the account itself */
	ENTRY_ROOM_SCRIPTS,
	ENTRY_ROOM_MEMORY, /* of the scripts, and of sending: the server bounds it */
	ENTRY_ROOM_JMAP,
	ENTRY_ROOMS,
};
/* Of an annotation of the account itself. */
enum entry_room entry_name_room(const char *name);

bool entry_name_is_private(const char *name);
/* Is it `asked`, or at most `depth` levels below it (UINT32_MAX: at any)? */
bool entry_name_is_within(const char *name, const char *asked, uint32_t depth);

/* "30" or "30d". False: it is something else. */
bool entry_keep_days(struct span value, uint32_t *ret);

/* The value of ENTRY_RULE_CHANGE, stored as two decimal numbers with a space between them. */
struct rule_change {
	uint32_t day;     /* since 1970, in UTC */
	uint32_t uidnext; /* of the mailbox at that time */
};
/* Parses the value. Returns zeros, which mean that nothing changed, if the value is malformed. */
struct rule_change entry_rule_change(struct span value);

#endif
