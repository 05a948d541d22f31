/* notify.h: what a client asked for with NOTIFY (RFC 5465), and what there is to tell it.
 *
 * Before the first NOTIFY all is as without the extension. After it a session is told of its
 * selected mailbox what SELECTED names, and of others what the other groups name: between commands,
 * in IDLE, and before the tag of commands that may tell everything.
 *
 * In the flow: a hint that something has changed wakes the session (session_wake()). If no command
 * runs, pipeline.c begins one of its own, without a tag, which tells the news as others do:
 * sync.h, then news.h. Each account whose mailboxes are watched is a struct followed.
 *
 * Thread: the session's loop; all of it moves with the session. */
#ifndef SERVER_IMAP_SESSION_NOTIFY_H
#define SERVER_IMAP_SESSION_NOTIFY_H

#include "server/imap/session/session.h"

struct notify; /* opaque */

/* NOTIFY SET. `done` is called when the mailboxes are known, and STATUS was said if it was asked
 * for; it has to ask how that ended. If not with DONE, nothing is watched any more. */
void notify_set(struct session *s, const struct args_notify *a, plain_then *done);
Tm__Outcome notify_end_set(struct session *s);
/* NOTIFY NONE: from now on nothing is told unasked. */
void notify_none(struct session *s);
void notify_free(struct session *s);

/* ---- the selected mailbox ---- */

/* Nothing of it is told but to commands that name what is new. */
bool notify_hides_selected(const struct session *s);
/* Are rows told for changed flags, for changed annotations? */
bool notify_tells_flags(const struct session *s);
bool notify_tells_notes(const struct session *s);
/* Encoded items of new messages; no bytes: none. */
struct span notify_items(const struct session *s);
/* It has changed. */
void notify_hint_selected(struct session *s, modseq newest);
/* It is being left. */
void notify_left(struct session *s);

/* ---- telling ---- */

/* Is there something to tell between commands? */
bool notify_is_due(struct session *s);
/* Begin to: what may be told, and whether the selected mailbox is to be asked. */
enum cmd_tells notify_begin(struct session *s, bool *ret_selected);
/* It was cut off by the client's next command. */
void notify_again(struct session *s);
/* Other mailboxes; then `done`. */
void notify_tell(struct session *s, plain_then *done);
/* May a change of annotations be told, of one's own mailbox `name`, or of the server ("")? */
bool notify_tells_metadata(struct session *s, const char *name);
/* Of those whose mailboxes are watched, the next behind `f` (NULL: one's own) where changed
 * annotations are wanted; NULL at the end. */
struct followed *notify_next_annotated(const struct session *s, struct followed *f);
/* Has one's own account changed since its annotations were told, as of `known`? */
bool notify_has_metadata_news(const struct session *s, modseq known);

/* The session goes to another loop. */
void notify_leave_loop(struct session *s);

/* ---- what the session did itself is no news to it; names are those in the account ---- */

void notify_own_created(struct session *s, const char *account, const char *name, uint64_t id,
			uint32_t uidvalidity);
void notify_own_deleted(struct session *s, const char *account, const char *name);
void notify_own_renamed(struct session *s, const char *account, const char *from, const char *to);
void notify_own_subscribed(struct session *s, const char *full, bool on);
/* `messages` new ones, by one op. */
void notify_own_added(struct session *s, const char *account, const Tm__UidResult *r,
		      uint32_t messages);

#endif
