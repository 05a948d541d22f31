/* note_parts.h: annotations of a message's parts ("/1.2/comment") want the part to exist (RFC 5257
 * 3.2.1): else the command is BAD. The mailbox's owner is asked for a byte of each part. */
#ifndef SERVER_IMAP_COMMAND_NOTE_PARTS_H
#define SERVER_IMAP_COMMAND_NOTE_PARTS_H

#include "server/imap/session/session.h"

/* The parts that names of entries mean, in the command's arena. */
struct note_parts {
	struct fetch_items items;
	bool of_all; /* each message must have them all; else it is enough if one has them */
	bool good, answered;
	plain_then *then;
};
void note_parts_add(struct command *c, struct note_parts *p, struct span name);
static inline bool note_parts_any(const struct note_parts *p)
{
	return p->items.part_count > 0;
}
/* `then` is called if they exist, or if that cannot be learnt; else the command is answered. The
 * command's state begins with `p`. */
void note_parts_check(struct session *s, struct command *c, const struct uidset *uids,
		      plain_then *then);

/* Has a message of this structure (storage/mail/shape.h) all parts that APPEND annotates? */
bool note_parts_exist(struct command *c, const struct note_list *l, ProtobufCBinaryData shape);

#endif
