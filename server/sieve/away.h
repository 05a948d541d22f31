/* away.h: the vacation reply of an account, as JMAP sets it and deliveries send it. While it is
 * enabled it is the annotation ENTRY_AWAY:
 *
 *	1700000000 1700600000      from when, and until when, in unix seconds
 *	Out of office              its subject; empty: that of the mail, behind "Auto:"
 *	Content-Type: ...          the rest is a MIME entity
 *
 * A delivery makes a Sieve script of that, so all of RFC 5230 and RFC 3834 holds for it. People can
 * set annotations by hand: the texts stay texts. Pure; any thread. */
#ifndef SERVER_SIEVE_AWAY_H
#define SERVER_SIEVE_AWAY_H

#include "proto/read.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/buf.h"

/* Append the first two lines. `subject` may be NULL. */
void away_put_head(struct buf *out, int64_t from, int64_t until, const char *subject);

/* Ask for what the next one needs, too. */
void away_ask(struct arena *a, Tm__ReadMetadata *what);
/* Append the script for a mail that comes now; nothing if it gets no reply. */
void away_put_script(struct buf *out, const Tm__MetadataList *read, int64_t now);

#endif
