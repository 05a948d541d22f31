/* senders.h: applies rule JS1 (server/addresses/sender_check.h) within a JMAP call. senders_check()
 * looks the addresses up, so that senders_allow() can answer immediately. Thread: the loop of the
 * connection. */
#ifndef SERVER_JMAP_SEND_SENDERS_H
#define SERVER_JMAP_SEND_SENDERS_H

#include "server/addresses/sender_check.h"
#include "server/jmap/call/method.h"

struct config;

/* Returns the account's own address, and the operator's from a read of ENTRY_ADDRESSES. Each
 * element is a pair: the address, and the text from which its Identity's id is derived. That text
 * stays when the account is renamed. */
json_t *senders_listed(const struct config *c, const char *key, const char *name,
		       const Tm__MetadataList *read);

/* {0} knows nothing. First in what call->state points to. */
struct senders {
	json_t *listed;             /* senders_listed() */
	json_t *verdicts;           /* address -> true, false, or null while it is not known */
	void *next;                 /* of these */
	struct sender_check *check; /* of `next`; or NULL */
	jmap_step *then;
};

/* Sets `listed` from a read of ENTRY_ADDRESSES. */
void senders_take(struct senders *s, const struct jmap_call *c, const Tm__MetadataList *read);
void senders_free(struct senders *s);
/* Find out what is needed about these addresses, an array; the reference is taken. */
void senders_check(struct jmap_call *c, json_t *addresses, jmap_step *then);

enum sender_verdict senders_allow(const struct jmap_call *c, const char *address);

#endif
