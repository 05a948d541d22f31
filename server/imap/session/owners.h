/* owners.h: translates between the names by which a client knows other accounts and their keys
 * (storage/base/account_key.h), in "Other Users/NAME", ACL identifiers and quota roots.
 *
 * The names in a command are looked up before the command runs, so a released or reused name never
 * opens the wrong account. For responses, the session remembers the current names of the renamed
 * accounts that it has met. Thread: the session's loop. */
#ifndef SERVER_IMAP_SESSION_OWNERS_H
#define SERVER_IMAP_SESSION_OWNERS_H

#include "server/imap/session/session.h"

/* Returns the key for a normalized name. The result lives as long as the command or `name`. */
const char *owners_key(const struct session *s, const char *name);
/* Returns the current name for a key. The result is valid until the next answer from a leader. */
const char *owners_name(const struct session *s, const char *key);
/* Remembers ReadFrame.current_name of an account. Returns true if its name has changed. */
bool owners_learn(struct session *s, const char *key, const char *current_name);
void owners_free(struct session *s);

/* ---- lookups for the running command ---- */

/* Queue a lookup: of a normalized name, of the owner in a full mailbox name, or of the current name
 * for a key. Each copies its argument. */
void owners_want_key(struct session *s, const char *name);
void owners_want_mailbox(struct session *s, struct span full);
void owners_want_name(struct session *s, const char *key);
/* Runs the queued lookups and then calls `then`, immediately if there are none. With `is_optional`,
 * a partition that does not answer within a second is skipped. Otherwise a failure sets
 * command->owner_outcome. */
void owners_look_up(struct session *s, bool is_optional, plain_then *then);
/* Looks up the names in the command's arguments, unless that is done already. */
void owners_look_up_arguments(struct session *s, plain_then *then);
/* Cancels the command's lookups. */
void owners_drop_lookups(struct command *c);

#endif
