/* jmap_limits.h: the bounds of JMAP alone; those of all stand in storage/base/limits.h. The session
 * resource tells clients those that RFC 8620 2 names. */
#ifndef SERVER_JMAP_FORM_JMAP_LIMITS_H
#define SERVER_JMAP_FORM_JMAP_LIMITS_H

#include "storage/base/limits.h"

enum {
	JMAP_REQUEST_MAX_BYTES = 10 * 1000 * 1000, /* maxSizeRequest */
	JMAP_REQUEST_MAX_CALLS = 64,               /* maxCallsInRequest */
	JMAP_REQUESTS_AT_ONCE = 4, /* maxConcurrentRequests: so many of the largest fit in memory */
	JMAP_GET_MAX_OBJECTS = 1000,              /* maxObjectsInGet */
	JMAP_SET_MAX_OBJECTS = 1000,              /* maxObjectsInSet */
	JMAP_SET_MAX_MEMBERS = 20 * 1000,         /* of one object, with its keywords */
	JMAP_QUERY_MAX_IDS = 100 * 1000,          /* in one answer */
	JMAP_VALUES_MAX_BYTES = 16 * 1024 * 1024, /* texts (bodyValues) of one Email/get */

	JMAP_REQUEST_MAX_VALUES = 200 * 1000, /* commas and brackets: some 50 MB in memory */
	JMAP_REQUEST_MAX_LEVELS = 100,
	/* The memory of one request with its responses. See jmap_charge(). */
	JMAP_MEMORY_MAX_BYTES = ACCOUNT_MEMORY_MAX_BYTES,
	JMAP_SLICE_MILLISECONDS = 30, /* then a request lets other clients be served */
	JMAP_NEW_PARTS_MAX = 1000,    /* body parts of a new Email */
	JMAP_REFERENCES_MAX_BYTES = 10 * 1000 * 1000, /* that those of a request bring */

	JMAP_PROPERTIES_MAX = 200,               /* that a /get names */
	JMAP_EMAIL_FILTER_MAX_BYTES = 64 * 1024, /* as jmap_weigh() counts, like the next */
	JMAP_MAILBOX_FILTER_MAX_BYTES =
		4 * 1024,                 /* with the sort; each mailbox is held against it */
	JMAP_FEW_FILTER_MAX_PARTS = 100,  /* of a query of quotas or scripts; as many to sort by */
	JMAP_FEW_FILTER_MAX_BYTES = 1024, /* of a text in it */

	JMAP_FILE_NAME_MAX_BYTES = 255, /* of a download; a longer one loses its beginning */

	JMAP_OBJECTS_MAX_ATTEMPTS = 100, /* to change annotations, while others change them */
	JMAP_IDENTITIES_MAX = 100,
	JMAP_IDENTITIES_MAX_BYTES = 512 * 1024,
	JMAP_SUBMISSIONS_MAX = 50, /* that an account remembers */
	JMAP_SUBMISSIONS_MAX_BYTES = 128 * 1024,
	JMAP_SUBMISSION_MAX_BYTES = METADATA_VALUE_MAX_BYTES - 100, /* of one, without its id */
	JMAP_SENT_MAX_RECIPIENTS = 100, /* as many as every SMTP server takes */
	JMAP_SENT_HEADER_MAX_BYTES = EMAIL_HEADER_MAX_BYTES,

	JMAP_SHARES_GOOD_MILLISECONDS = 5000, /* then a client's shares are looked for again */
	JMAP_OWNER_GOOD_MILLISECONDS = 250, /* ... or after so long for each owner that is asked */

	JMAP_PING_MIN_SECONDS = 30,
	JMAP_PING_MAX_SECONDS = 3600,
	JMAP_EVENTS_ID_MAX_BYTES = 8192,
	JMAP_EVENTS_OPEN_MILLISECONDS =
		2000,                        /* that a stream waits for others' accounts at first */
	JMAP_EVENTS_REST_MILLISECONDS = 500, /* between two looks at the state */
	JMAP_EVENTS_QUIET_MILLISECONDS = 30 * 1000, /* then a comment keeps the connection open */
};

#endif
