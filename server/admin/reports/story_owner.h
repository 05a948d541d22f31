/* story_owner.h: adapts a trace for the account's owner, who gets no details of the server, of its
 * global scripts or of other users' devices. Private to server/admin. Pure; thread: any. */
#ifndef SERVER_ADMIN_REPORTS_STORY_OWNER_H
#define SERVER_ADMIN_REPORTS_STORY_OWNER_H

#include "server/admin/reports/story.h"
#include "storage/base/buf.h"

/* Rewrites the recorded decisions in plain words. Call it before story_build(). */
void story_owner_reword(json_t *history);
/* Appends who has caused the step, or nothing if that would mean nothing to the owner. */
void story_owner_put_client(struct buf *out, const struct story *s, const struct story_step *step);
/* Removes what only staff may see from the `TracedMail` of `m`, and replaces its notes. */
void story_owner_redact(json_t *traced, const struct story_mail *m);

#endif
