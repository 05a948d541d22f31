/* story_facts.h: the fields of a complete trace, from which `tidemark trace` makes its text.
 * Private to server/admin. Pure; thread: any. */
#ifndef SERVER_ADMIN_REPORTS_STORY_FACTS_H
#define SERVER_ADMIN_REPORTS_STORY_FACTS_H

#include "server/admin/reports/story_filter.h"

/* Sets the optional fields of the schema `Step` that are not empty. */
void story_put_step_facts(json_t *to, const struct story *s, const struct story_step *step);
/* Sets the fields that concern the whole history, and that can explain an empty result. */
void story_put_summary(json_t *to, const struct story *s, const struct story_filter *f);

#endif
