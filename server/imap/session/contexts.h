/* contexts.h: results of SEARCH and SORT of which a session is told how they change (RFC 5267,
 * UPDATE), until the mailbox is left.
 *
 * In the flow: the command that searched hands over its result with contexts_add(). What the
 * session is told of the mailbox is noted (tell.c, cmd_store.c); before the next tag, and while it
 * idles, contexts_tell() asks the leader which of these messages match now. What is expunged is
 * told with REMOVEFROM just before the EXPUNGE, while its number is good.
 *
 * Time alone changes nothing here: a message that becomes OLDER is looked at when something else
 * happens to it.
 *
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_SESSION_CONTEXTS_H
#define SERVER_IMAP_SESSION_CONTEXTS_H

#include "server/imap/session/session.h"

struct contexts; /* opaque */

struct context_def {
	struct span tag;
	bool uid;            /* UID SEARCH, UID SORT: UIDs are told, else message numbers */
	bool names_mailbox;  /* as RFC 7377 wants it */
	struct span program; /* encoded (search_program.h) */
	struct span keys;    /* SORT: enum sort_key; no bytes: mailbox order */
	struct span items;   /* encoded fetch_items: of new messages that come into it */
};

/* Is there one with this tag? */
bool contexts_has(const struct session *s, struct span tag);
/* Keep a result: `count` UIDs in its order. False: too many, or not enough memory. */
bool contexts_add(struct session *s, const struct context_def *def, const uint32_t *uids,
		  size_t count);
/* "* NO [NOUPDATE "tag"]" */
void contexts_say_refused(struct session *s, struct command *c, struct span tag);
void contexts_cancel(struct session *s, struct span tag);
void contexts_free(struct session *s);

/* These messages are new to the session, or their flags are. */
void contexts_note(struct session *s, const struct uidset *uids);
void contexts_note_changes(struct session *s, const Tm__Changes *ch);
/* These will be told as expunged at once. */
void contexts_tell_gone(struct session *s, const struct uidset *gone);
/* ADDTO and REMOVEFROM for all that was noted; then `done`, at once if there is nothing to ask. */
void contexts_tell(struct session *s, plain_then *done);

#endif
