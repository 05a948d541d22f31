/* mta_parse.h: the requests of the three protocols that an MTA speaks to Tidemark. The parsers do
 * no I/O and keep no state, and all spans in their results point into their input. */
#ifndef SERVER_MTA_MTA_PARSE_H
#define SERVER_MTA_MTA_PARSE_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

enum {
	MTA_SASL_LINE_MAX_BYTES = 16 * 1024, /* as in Dovecot */
	MTA_LOOKUP_MAX_BYTES = 16 * 1024,
	MTA_POLICY_MAX_BYTES = 24 * 1024,
};

enum mta_parsed { MTA_COMPLETE, MTA_INCOMPLETE, MTA_MALFORMED };

/* ---- Dovecot's auth client protocol ---- */

enum mta_sasl_verb { MTA_SASL_VERSION, MTA_SASL_CPID, MTA_SASL_AUTH, MTA_SASL_CONT };

struct mta_sasl_request {
	enum mta_sasl_verb verb;
	uint32_t id;           /* AUTH, CONT; for CPID, the process id */
	struct span mechanism; /* AUTH */
	struct span address;   /* AUTH: the SMTP client's (rip=); may be empty */
	struct span response;  /* base64; .at is NULL if AUTH has no initial response */
};

/* Parses a line without its end. Returns false if it is malformed, or of another major version. */
bool mta_parse_sasl(struct span line, struct mta_sasl_request *ret);

/* ---- Postfix's socketmap protocol ---- */

struct mta_lookup_request {
	struct span map, key;
};

/* Parses the netstring at the start of `in`. The results are set only for MTA_COMPLETE. */
enum mta_parsed mta_parse_lookup(struct span in, struct mta_lookup_request *ret, size_t *ret_used);

/* ---- Postfix's policy delegation protocol ---- */

/* Attributes that are missing are empty. */
struct mta_policy_request {
	struct span context, login, sender, recipient;
	struct span state, instance, client_address;
	uint32_t process; /* of the MTA, from `instance` or from `process`; 0: unknown */
	uint64_t recipient_count;
	uint64_t size; /* of the message; 0: unknown */
	/* The context was "destinations". That differs from none only for mta_forwards.h, so
	 * `context` is empty. */
	bool has_forward_addresses;
};

/* Parses the request at the start of `in`. The results are set only for MTA_COMPLETE. */
enum mta_parsed mta_parse_policy(struct span in, struct mta_policy_request *ret, size_t *ret_used);

/* ---- addresses ---- */

/* Writes the canonical form of an SMTP client's IP address, or "unknown". */
void mta_parse_client_address(struct span given, char ret[static INET6_ADDRSTRLEN]);

/* Appends the local part of `address`, unquoted, to `local`, and returns the domain. The domain is
 * empty if the address has none. */
struct span mta_split_address(struct span address, struct buf *local);

#endif
