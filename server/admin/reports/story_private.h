/* story_private.h: the stages of story_build(). Private to the files that implement story.h. */
#ifndef SERVER_ADMIN_REPORTS_STORY_PRIVATE_H
#define SERVER_ADMIN_REPORTS_STORY_PRIVATE_H

#include "server/admin/reports/story.h"

/* Flag changes and renames can concern every message, so they have a budget. The unit of work is a
 * look at one step. */
enum {
	STORY_WORK_LOOKUP = 4,
	STORY_WORK_STEP = 100, /* adding one, which also takes memory */
	STORY_WORK_MAX = 300000000,
};

/* ---- the stages, in their order ---- */

/* Initializes the story with one message for each arrival and each attempt. */
void story_follow(struct story *s, const json_t *history, enum story_detail detail);
void story_add_flaggings(struct story *s);
void story_name_from_sources(struct story *s);
/* Joins the stages of one message. Afterwards, messages can no longer be found by their UID. */
void story_link(struct story *s);

/* ---- their tools ---- */

/* Returns the message that has or had this UID, or NULL. */
struct story_mail *story_mail_at(struct story *s, json_int_t folder, uint32_t uid);
/* Returns the stay of a message that story_mail_at() finds. */
const struct story_stay *story_find_stay(struct story *s, json_int_t folder, uint32_t uid);
/* Adds a message that no event names, with the steps of its folder. */
struct story_mail *story_add_old_mail(struct story *s, json_int_t folder, uint32_t uid);
void story_mail_free(struct story_mail *m);
struct story_step story_step_of(const json_t *e, const char *what);
/* Returns an array of uint32_t, which the caller frees. */
GArray *story_uids(struct story *s, const json_t *e, const char *key);
/* Returns false, and marks the story as truncated, once the budget is exhausted. */
bool story_spend(struct story *s, uint64_t work);
/* Returns true if both objects have the same value for the key, or none. */
bool story_agree_on(const json_t *a, const json_t *b, const char *key);

#endif
