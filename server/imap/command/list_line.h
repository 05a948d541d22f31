/* list_line.h: "* LIST" of one mailbox that nobody asked for, as IMAP4rev2 wants it: with SELECT,
 * and where a mailbox has got another name, or has another one than the client wrote (RFC 9051
 * 6.3.2, 6.3.9.7). Its attributes are those of a LIST without options.
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_COMMAND_LIST_LINE_H
#define SERVER_IMAP_COMMAND_LIST_LINE_H

#include "server/imap/session/place.h"
#include "server/imap/session/session.h"

/* `ch`: from a read by name, with known.want_place; NULL: there is no such mailbox any more. */
void list_line_put(struct session *s, const struct mailbox_name *name, struct span old,
		   const Tm__Changes *ch);

/* What a command that has changed a name, or has met a mailbox by another one, ends with. */
struct list_line {
	const struct mailbox_name *name;
	struct span old;  /* no bytes: only if `name` was written otherwise */
	const char *code; /* of the tag */
	const char *text;
};

/* Say it if there is a reason to, then answer OK with `code` and `text`. */
void list_line_end(struct session *s, const struct place *place, const struct list_line *l);

#endif
