/* binary_upload.h: messages of an APPEND whose binary parts hold a NUL go up once more, with these
 * parts in base64 (RFC 3516 4.4, storage/mail/binary_parts.h).
 *
 * What came first is durable already and is read back piece by piece, since only at its end is it
 * known which parts have one, and it may be large. Then nobody needs it.
 *
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_COMMAND_BINARY_UPLOAD_H
#define SERVER_IMAP_COMMAND_BINARY_UPLOAD_H

#include "server/imap/command/assembly.h"

struct binary_upload;

/* All of `a` is stored. False: a NUL stands elsewhere, or not all nodes know how to read back. */
bool binary_upload_can(const struct assembly *a);
/* `done` comes once, perhaps from within this call: DONE, TOO_BIG, or why it can't be done now. In
 * the command's arena. */
void binary_upload_begin(struct binary_upload **ret, struct assembly *a, struct command *c,
			 void (*done)(struct session *s, Tm__Outcome outcome));
/* Nobody waits for it any more. Accepts NULL, leaves NULL. */
void binary_upload_drop(struct binary_upload **b);

#endif
