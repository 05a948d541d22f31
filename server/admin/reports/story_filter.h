/* story_filter.h: selects messages and folder steps of story.h.
 * Private to server/admin. Pure; thread: any. */
#ifndef SERVER_ADMIN_REPORTS_STORY_FILTER_H
#define SERVER_ADMIN_REPORTS_STORY_FILTER_H

#include "server/admin/reports/story.h"

/* All conditions must hold. They are valid UTF-8, and an empty one selects everything. */
struct story_filter {
	/* These have words, which match as parts of the text in any order and case. */
	const char *search;            /* in any recorded text or a folder's name */
	const char *subject, *address; /* the address includes the sender's name */
	const char *message_id;        /* exact, with or without angle brackets */
	const char *folder;            /* a present or former name, exact */

	/* From story_filter_prepare(). */
	char **search_words, **subject_words, **address_words, *bare_id;
};

void story_filter_prepare(struct story_filter *f);
void story_filter_free(struct story_filter *f);

bool story_filter_has_mail(const struct story_filter *f, const struct story *s,
			   const struct story_mail *m);
bool story_filter_has_folder_step(const struct story_filter *f, const struct story *s,
				  const struct story_step *step);

#endif
