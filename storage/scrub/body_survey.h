/* body_survey.h: names the messages that a store cannot deliver. It goes from the accounts to their
 * mailboxes, messages and chunks, as a client's request would, but asks no other replica and no
 * object store.
 *
 * It only reads, so it also works on a copy of a store. Thread: any that may block. */
#ifndef STORAGE_SCRUB_BODY_SURVEY_H
#define STORAGE_SCRUB_BODY_SURVEY_H

#include "storage/kv/kv_file.h"
#include "storage/state/store.h"

#include <jansson.h>

enum survey_depth {
	SURVEY_SKIP,    /* the body counts as intact */
	SURVEY_PRESENT, /* see kv_bulk_is_present() */
	SURVEY_READ,    /* each chunk is read, and its checksum verified */
	SURVEY_LOST,    /* the body counts as unreadable */
};

struct body_survey {
	struct kv *state;    /* from kv_bulk_new() */
	struct store *store; /* over `state` */
	struct kv_pacer pacer;
	/* Selects how a body is checked. NULL means SURVEY_READ for all. */
	enum survey_depth (*depth)(void *data, guid body);
	void *data;
	size_t listed_max;
};

/* Sets *ret_count to the number of unreadable messages, and *ret to an array of the first
 * `listed_max`, which the caller owns. Each is an object with `partition`, `account`, `mailbox`,
 * `uidvalidity`, `uid`, `id` (the EMAILID), `size` and `saved`. If the rows of a message, a mailbox
 * or an account are unreadable, the keys from there on are absent. Returns OK, ERR_CLOSED if the
 * pacer has cancelled the survey, or another error that has left it incomplete. */
int body_survey_run(const struct body_survey *o, json_t **ret, uint64_t *ret_count);

#endif
