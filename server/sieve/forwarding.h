/* forwarding.h: the addresses to which an account forwards its mail. They are an annotation of the
 * account that no mail client can set:
 *
 *	copy                    or "no-copy"
 *	ann@example.org         one line for each address
 *
 * server/lmtp/lmtp_forward.h describes their delivery. Pure; thread: any. */
#ifndef SERVER_SIEVE_FORWARDING_H
#define SERVER_SIEVE_FORWARDING_H

#include "proto/read.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/buf.h"
#include "storage/base/entry_name.h"

enum { FORWARDING_TARGETS_MAX = 4 };

struct mail_forwarding {
	char *to[FORWARDING_TARGETS_MAX];
	size_t count; /* 0: the account does not forward */
	bool keeps_copy;
};

/* Adds the annotation to a read. */
void forwarding_ask(struct arena *a, Tm__ReadMetadata *what);
/* Parses the annotation, which may be empty. The caller calls forwarding_clear(). */
void forwarding_parse(struct span value, struct mail_forwarding *ret);
/* Appends the annotation, or nothing if there is no address. */
void forwarding_put(const struct mail_forwarding *f, struct buf *out);
void forwarding_clear(struct mail_forwarding *f);

#endif
