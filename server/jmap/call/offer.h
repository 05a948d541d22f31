/* offer.h: what a node offers by JMAP, and what a method needs of that. Pure. */
#ifndef SERVER_JMAP_CALL_OFFER_H
#define SERVER_JMAP_CALL_OFFER_H

#include <stdint.h>

struct auth;

/* Bits of struct jmap_method.needs. */
enum jmap_capability {
	JMAP_CORE = 1,
	JMAP_MAIL = 2,
	JMAP_SUBMISSION = 4,
	JMAP_VACATION = 8,
	JMAP_QUOTA = 16,
	JMAP_SIEVE = 32,
	JMAP_WEB_PUSH = 64,
	JMAP_OF_GUESTS = JMAP_CORE | JMAP_MAIL, /* what others' accounts have */
};

/* What a node offers, as it is configured. */
struct jmap_offer {
	unsigned capabilities;
	uint64_t upload_max_bytes;
	const char *sieve_extensions; /* with JMAP_SIEVE, as is the next */
	unsigned sieve_redirects_max;
	const struct auth *auth; /* with JMAP_WEB_PUSH, as is the next; see vapid.h */
	uint32_t push_key_version;
};

#endif
