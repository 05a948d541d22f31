/* dkim.h: the life cycle of a domain's DKIM keys: next, active, retired. Only the active key signs.
 * The first key is active immediately, because a signature that cannot be verified counts as none
 * (RFC 6376, section 6.1). */
#ifndef SERVER_KEYS_DKIM_H
#define SERVER_KEYS_DKIM_H

#include "server/keys/domain_keys.h"

enum dkim_step {
	DKIM_READ,     /* generates the first key if this node has a signer (mta.keys) */
	DKIM_ROTATE,   /* generates the first or the next key, unless there is a next one */
	DKIM_ACTIVATE, /* the outcome is DOMAIN_REFUSES without a next key */
};

/* On DONE, *ret has the keys after the step, or is NULL if there are none.
 * Thread: one that may block. */
Tm__Outcome dkim_apply(struct domain_keys *k, const char *domain, enum dkim_step step,
		       struct arena *a, const Tm__DkimRow **ret);
/* Likewise, but makes `key` the active one, because its record is published already. The previous
 * one is retired, unless it has the same selector. */
Tm__Outcome dkim_import(struct domain_keys *k, const char *domain, Tm__DkimKey *key,
			struct arena *a, const Tm__DkimRow **ret);
/* Generates the first key of a new domain in the background. During a bulk import it leaves that to
 * the first DKIM_READ, before which the key's record cannot be published anyway. Thread: any, until
 * domain_keys_stop(). */
void dkim_prepare(struct domain_keys *k, const char *domain);

#endif
