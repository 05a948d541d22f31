/* senders.h: applies rule JS1 (server/auth/sender_rule.h) within a JMAP call.
 *
 * joe@example.org is joe's only if no account has that whole name. So the accounts that would come
 * first are looked for, with senders_check(), before senders_allow() can say yes.
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_SEND_SENDERS_H
#define SERVER_JMAP_SEND_SENDERS_H

#include "server/jmap/call/method.h"

struct config;

/* The account's own address, and the operator's from a read of ENTRY_ADDRESSES: an array. */
json_t *senders_listed(const struct config *c, const char *account, const Tm__MetadataList *read);

/* {0} knows nothing. First in what call->state points to. */
struct senders {
	json_t *listed;  /* senders_listed() */
	char **assigned; /* the addresses that the operator has assigned */
	json_t *exists;  /* names of accounts: true, false, or null while it is not known */
	void *next;      /* of these */
	jmap_step *then;
};

/* Sets `listed` and `assigned` from a read of ENTRY_ADDRESSES. */
void senders_take(struct senders *s, const struct jmap_call *c, const Tm__MetadataList *read);
void senders_free(struct senders *s);
/* Find out what is needed about these addresses, an array; the reference is taken. */
void senders_check(struct jmap_call *c, json_t *addresses, jmap_step *then);

enum sender_right {
	SENDER_ALLOWED,
	SENDER_FORBIDDEN,
	SENDER_UNKNOWN, /* a leader has not answered */
};
enum sender_right senders_allow(const struct jmap_call *c, const char *address);

#endif
