/* story.h: follows each message through the events of GET /accounts/NAME/history. The history knows
 * messages by folder and UID; here a copy, a move or a retried delivery is still the same message.
 * Private to server/admin. Pure; thread: any. */
#ifndef SERVER_ADMIN_REPORTS_STORY_H
#define SERVER_ADMIN_REPORTS_STORY_H

#include <glib.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#define RESTORE_PROGRAM "tidemark console" /* the client in the account history */

struct story_step {
	const json_t *event;
	const json_t *about; /* of an arrival or of an attempt to deliver or send; otherwise NULL */
	const char *what;    /* the event's, except that "expunged" is moved, deleted or removed */
	json_int_t folder, to; /* folder ids; 0: none */
	json_int_t when;
	json_int_t until;   /* of repeated deferrals or flag changes: the last one; otherwise 0 */
	json_int_t changes; /* their number, if it is known and above 1; otherwise 0 */
	guint earlier_copy; /* private */
	bool makes_room;    /* the server has deleted the message from a full recovery folder */
};

/* The time that a message has spent in one folder. */
struct story_stay {
	json_int_t folder;
	uint32_t uid;
	bool has_left;
	const json_t *entry, *exit; /* the events of its first and last step; NULL: unknown */
	guint last_copy;            /* private */
};

struct story_mail {
	json_t *about; /* NULL if the subject, the sender and the size are unknown */
	GArray *steps; /* of struct story_step; never empty */
	GArray *stays; /* of struct story_stay */
	guint present; /* the number of stays that have not ended */
};

enum story_detail {
	STORY_BRIEF,    /* a message has no steps for flag changes and for renames of its folder */
	STORY_COMPLETE, /* it has them, and the limits are higher */
};

struct story {
	const json_t *history;
	json_int_t since;     /* the time of the first event; 0: there is none */
	json_int_t recovery;  /* the id of the folder for deleted mail; 0: there is none */
	GPtrArray *mails;     /* of struct story_mail */
	GArray *folder_steps; /* of struct story_step: deletions and renames */

	enum story_detail detail;
	bool is_for_owner; /* set by the caller, for the texts of story_owner.h */
	bool is_truncated; /* events were left out to bound time and memory */

	/* Private. */
	GHashTable *folders;
	GArray *places;
	uint64_t work;
};

/* `history` must outlive the story. Of a very long history, only the newest events are used. If it
 * has `sources` (history_route.h), messages from other accounts get their subjects from there. */
void story_build(struct story *s, const json_t *history, enum story_detail detail);
void story_free(struct story *s);

/* Inserts a flag change between the steps that begin and end the stay. `is_counted`: the event's
 * number of changes says something about this message. */
void story_insert_flagging(GArray *steps, const struct story_stay *stay, const json_t *event,
			   bool is_counted);

/* Returns true if the folder has or had this name. */
bool story_folder_was_called(const struct story *s, json_int_t folder, const char *name);
/* Returns the folder's name at the time of `event`, or its last name if `event` is NULL. */
const char *story_folder_name(const struct story *s, json_int_t folder, const json_t *event);
/* Returns true for Trash, Junk and the folder for deleted mail. */
bool story_folder_is_discarded(const struct story *s, json_int_t folder);
/* Returns true if the step brings a deleted message back. */
bool story_step_restores(const struct story_step *step);

static inline bool story_step_is(const struct story_step *step, const char *what)
{
	return strcmp(step->what, what) == 0;
}

static inline struct story_step *story_step_at(const GArray *steps, guint i)
{
	return &g_array_index(steps, struct story_step, i);
}

static inline struct story_stay *story_stay_at(const struct story_mail *m, guint i)
{
	return &g_array_index(m->stays, struct story_stay, i);
}

#endif
