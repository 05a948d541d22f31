/* story_text.h: describes the steps of story.h for users.
 * Private to server/admin. Pure; thread: any. */
#ifndef SERVER_ADMIN_REPORTS_STORY_TEXT_H
#define SERVER_ADMIN_REPORTS_STORY_TEXT_H

#include "server/admin/reports/story.h"

/* Returns {"when":..,"what":..,"text":..,"by":..}. A step may also be "flagged". */
json_t *story_step_json(const struct story *s, const struct story_step *step);
/* Returns the sentences that belong to no step, and that suggest the next check. */
json_t *story_notes_json(const struct story_mail *m);

#endif
