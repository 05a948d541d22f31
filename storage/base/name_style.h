/* name_style.h: how an account's programs see the names of its mailboxes. After a move from another
 * server they shall find them as they were there, or they load everything again. What is stored
 * never changes:
 *
 *	stored     "/"         "."        "INBOX/"         "INBOX."
 *	INBOX      INBOX       INBOX      INBOX            INBOX
 *	a.b/z      a.b/z       a/b.z      INBOX/a.b/z      INBOX.a/b.z
 *	INBOX/x    INBOX/x     INBOX.x    INBOX/INBOX/x    INBOX.INBOX.x
 *
 * There are two steps, for the prefix says whose a mailbox is, as "Other Users" does:
 *
 *	wire <- name_swap_levels() -> full name <- name_put_full(), name_find_own() -> stored
 *
 * A full name always has "/" between its levels. Parsers and writers of names do the first step
 * (server/imap/syntax, session_put_name()), server/imap/session/place.c the second. Pure; any
 * thread. */
#ifndef STORAGE_BASE_NAME_STYLE_H
#define STORAGE_BASE_NAME_STYLE_H

#include "storage/base/arena.h"
#include "storage/base/buf.h"

#include <stdbool.h>

/* Bits; 0 is how they are stored. */
enum name_style {
	NAMES_PLAIN = 0,
	NAMES_DOTTED = 1 << 0,      /* "." separates levels, and "/" is a letter */
	NAMES_BELOW_INBOX = 1 << 1, /* one's own mailboxes stand below INBOX */
	NAME_STYLES = 4,
};

/* By style, as people write them: "/", ".", "INBOX/", "INBOX."; ends with NULL. */
extern const char *const name_styles[];
/* False: it is none of them. */
bool name_style_of(struct span text, unsigned *ret);

/* What separates levels on the wire. */
static inline char name_separator(unsigned style)
{
	return (style & NAMES_DOTTED) != 0 ? '.' : '/';
}

/* In a dotted style "." and "/" change places, which is the same in both directions. */
void name_swap_levels(unsigned style, char *at, size_t bytes);

/* Append the full name of one's own mailbox. */
void name_put_full(unsigned style, struct span stored, struct buf *out);
/* The same in `a`. */
char *name_full(unsigned style, const char *stored, struct arena *a);
/* The same backwards, as a part of `full`. False: no mailbox of one's own is called so. */
bool name_find_own(unsigned style, struct span full, struct span *ret);

#endif
