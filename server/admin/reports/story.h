/* story.h: follows each message through the events of GET /accounts/NAME/history. The history knows
 * messages by folder and UID; here a copy, a move or a retried delivery is still the same message.
 * `tidemark trace` (ops/python/tidemark/backup/story.py) follows the same rules. Private to
 * server/admin. Pure; thread: any. */
#ifndef SERVER_ADMIN_REPORTS_STORY_H
#define SERVER_ADMIN_REPORTS_STORY_H

#include <glib.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define RESTORE_PROGRAM "tidemark console" /* the client in the account history */

struct story_step {
	const json_t *event;
	const json_t *about; /* of an arrival or of an attempt to deliver or send; otherwise NULL */
	const char *what;    /* the event's, except that "expunged" is moved, deleted or removed */
	json_int_t folder, to; /* folder ids; 0: none */
	json_int_t repeats;    /* further deferrals for the same reason */
};

/* The time that a message has spent in one folder. */
struct story_stay {
	json_int_t folder;
	uint32_t uid;
	bool has_left;
};

struct story_mail {
	const json_t *about; /* NULL if the message arrived before the history begins */
	GArray *steps;       /* of struct story_step, without flag changes; never empty */
	GArray *stays;       /* of struct story_stay */
};

struct story {
	const json_t *history;
	json_int_t since;     /* the time of the first event; 0: there is none */
	json_int_t recovery;  /* the id of the folder for deleted mail; 0: there is none */
	GPtrArray *mails;     /* of struct story_mail */
	GArray *folder_steps; /* of struct story_step: deletions and renames */

	GHashTable *folders, *latest; /* private */
};

/* `history` must outlive the story. Of a very long history, only the newest events are used. */
void story_build(struct story *s, const json_t *history);
void story_free(struct story *s);

/* Returns the folder's name at the time of `event`, or its last name if `event` is NULL. */
const char *story_folder_name(const struct story *s, json_int_t folder, const json_t *event);
/* Returns true for Trash, Junk and the folder for deleted mail. */
bool story_folder_is_discarded(const struct story *s, json_int_t folder);
/* Returns true if the step brings a deleted message back. */
bool story_step_restores(const struct story_step *step);

static inline struct story_step *story_step_at(const GArray *steps, guint i)
{
	return &g_array_index(steps, struct story_step, i);
}

static inline struct story_stay *story_stay_at(const struct story_mail *m, guint i)
{
	return &g_array_index(m->stays, struct story_stay, i);
}

#endif
