/* bound_address.h: the address under which an accepted message waits in the MTA's queue. It
 * identifies the account by its key and id, so the message follows the account through renames and
 * never reaches a later account with the same name:
 *
 *	ID[.kKEY][.dDETAIL][.oORIGINAL]=LABEL.tidemark.invalid
 *
 * LABEL is the account's address, for readers of logs and queues. The optional fields are in
 * base64url, and KEY and ORIGINAL default to LABEL. The domain is reserved (RFC 2606) and always
 * served, so the MTA can route the message after the original domain has been deleted.
 *
 * The address is not signed, because bounces disclose it and because it must outlive a change of
 * the cluster's secret. Instead, it is valid only for queued messages (MX4). Pure; thread: any. */
#ifndef SERVER_ADDRESSES_BOUND_ADDRESS_H
#define SERVER_ADDRESSES_BOUND_ADDRESS_H

#include "storage/base/arena.h"
#include "storage/base/buf.h"
#include "storage/base/ids.h"

struct bound_address {
	const char *key;
	account_id id;
	const char *detail;   /* NULL: there is none */
	const char *original; /* the recipient as the sender wrote it */
};

/* Appends the address, without `original` if that does not fit. Returns false, and appends nothing,
 * if an MTA could not handle the result. */
bool bound_address_put(struct buf *out, const struct bound_address *b, const char *label);
/* Returns false unless this is a valid bound address. The texts are in the arena, and are UTF-8
 * without control characters. */
bool bound_address_parse(struct span local, struct span domain, struct arena *a,
			 struct bound_address *ret);

/* Decodes a field into the arena. Returns NULL unless it is UTF-8 without control characters. */
const char *bound_address_decode(const char *base64url, struct arena *a);

bool bound_address_has_domain(struct span domain);
/* Returns whether an MTA might rewrite the address to a bound one, as in user%domain@localhost. */
bool bound_address_occurs_in(const char *address);

#endif
