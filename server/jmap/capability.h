/* capability.h: what the server can do by JMAP, as the session resource and requests name it
 * (RFC 8620 2, 3.3). Pure. */
#ifndef SERVER_JMAP_CAPABILITY_H
#define SERVER_JMAP_CAPABILITY_H

#include <jansson.h>
#include <stdint.h>

/* Bits of struct jmap_method.needs. */
enum jmap_capability {
	JMAP_CORE = 1,
	JMAP_MAIL = 2,
	JMAP_SUBMISSION = 4,
	JMAP_VACATION = 8,
	JMAP_QUOTA = 16,
	JMAP_SIEVE = 32,
	JMAP_OF_GUESTS = JMAP_CORE | JMAP_MAIL, /* what others' accounts have */
};

/* What a node offers, as it is configured. */
struct jmap_offer {
	unsigned capabilities;
	uint64_t upload_max_bytes;
	const char *sieve_extensions; /* with JMAP_SIEVE */
};

/* Of "urn:ietf:params:jmap:core"; 0: it is not here. */
unsigned jmap_capability_named(const char *name);

/* An object with what is to be known of each: of the server, and of an account. */
json_t *jmap_server_capabilities(const struct jmap_offer *o);
json_t *jmap_account_capabilities(const struct jmap_offer *o);
/* ... of another's account. */
json_t *jmap_shared_capabilities(const struct jmap_offer *o);

#endif
