/* jmap.h: what the modes of JMAP (RFC 8620, 8621) share: accounts with a mailbox of known mails,
 * and requests. The mailbox is filled and verified by IMAP, which tells the ids (RFC 8474).
 *
 * Thread: the main one makes and frees an account; workers only read it. */
#ifndef OPS_LOADGEN_JMAP_H
#define OPS_LOADGEN_JMAP_H

#include "ops/loadgen/load.h"

#include <jansson.h>

enum { JMAP_ID_BYTES = 64, JMAP_STATE_BYTES = 128 };

struct jmap_account {
	char *id, *mailbox_id;
	char *fields;                  /* of each request: Host and Authorization */
	char *api, *events;            /* paths; `events` is a template */
	char (*emails)[JMAP_ID_BYTES]; /* of mail n, from 0 on; its UID is n + 1 */
};

/* ---- the mails: the higher n, the later it was received ---- */

unsigned jmap_thread_of(unsigned n);
void jmap_subject_of(unsigned n, char *to, size_t room);

/* ---- the main thread ---- */

/* All accounts of the run, the first at index 0, each with its mailbox of --messages mails. */
struct jmap_account *jmap_accounts_open(struct load *l);
/* Fill in `emails`. With `unread` no mail has $seen afterwards. */
void jmap_accounts_list(struct load *l, struct jmap_account *all, bool unread);
void jmap_accounts_free(const struct load *l, struct jmap_account *all);

/* Which mails of an account have \Seen, by n. The caller frees it. */
bool *jmap_seen_by_imap(struct load *l, unsigned account);

/* The answer to these method calls, on a connection of its own, and how long it took (`ret_us` may
 * be NULL). The caller frees it. */
char *jmap_ask(struct load *l, const struct jmap_account *a, const char *calls, uint64_t *ret_us);

/* ---- any thread ---- */

/* Queue a request with these method calls: JSON arrays with commas between them. */
void jmap_post(struct wire *w, const struct jmap_account *a, const char *calls);
/* Queue Email/set of $seen. */
void jmap_post_seen(struct wire *w, const struct jmap_account *a, unsigned n, bool seen);
/* Does this answer say that the mail was updated? */
bool jmap_was_updated(const char *answer, const struct jmap_account *a, unsigned n);
/* The string of the first member with this name (in quotes), without reading all the JSON. */
bool jmap_string_of(const char *answer, const char *name, char ret[static JMAP_STATE_BYTES]);
/* The arguments of the i-th response in an answer; NULL if it is not `name`. */
json_t *jmap_response(const json_t *answer, size_t i, const char *name);

/* For struct mode: a connection is ready at once. */
bool jmap_enter(struct client *c, unsigned step, char *text);

#endif
