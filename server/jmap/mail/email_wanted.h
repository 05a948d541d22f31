/* email_wanted.h: which properties of Emails, and of their parts, a client wants (RFC 8621 4.2). */
#ifndef SERVER_JMAP_MAIL_EMAIL_WANTED_H
#define SERVER_JMAP_MAIL_EMAIL_WANTED_H

#include "server/jmap/form/header_form.h"
#include "storage/base/arena.h"

#include <stddef.h>
#include <stdint.h>

/* A header field as a property: "from", "header:List-Post:asURLs:all". */
struct header_wanted {
	const char *property;
	struct span field;
	enum header_form form;
	bool all; /* a list of all fields of that name; else the last one */
};

/* Sorted by field name, so that the spellings of a property are adjacent. */
struct headers_wanted {
	struct header_wanted *at;
	size_t count;
};

enum email_property {
	EMAIL_ID = 1 << 0,
	EMAIL_BLOB_ID = 1 << 1,
	EMAIL_THREAD_ID = 1 << 2,
	EMAIL_MAILBOX_IDS = 1 << 3,
	EMAIL_KEYWORDS = 1 << 4,
	EMAIL_SIZE = 1 << 5,
	EMAIL_RECEIVED_AT = 1 << 6,
	EMAIL_HEADERS = 1 << 7,
	EMAIL_HAS_ATTACHMENT = 1 << 8,
	EMAIL_PREVIEW = 1 << 9,
	EMAIL_BODY_STRUCTURE = 1 << 10,
	EMAIL_TEXT_BODY = 1 << 11,
	EMAIL_HTML_BODY = 1 << 12,
	EMAIL_ATTACHMENTS = 1 << 13,
	EMAIL_BODY_VALUES = 1 << 14,
};

enum part_property {
	PART_ID = 1 << 0,
	PART_BLOB_ID = 1 << 1,
	PART_SIZE = 1 << 2,
	PART_HEADERS = 1 << 3,
	PART_NAME = 1 << 4,
	PART_TYPE = 1 << 5,
	PART_CHARSET = 1 << 6,
	PART_DISPOSITION = 1 << 7,
	PART_CID = 1 << 8,
	PART_LANGUAGE = 1 << 9,
	PART_LOCATION = 1 << 10,
	PART_SUB_PARTS = 1 << 11,
	PART_DEFAULT = (PART_SUB_PARTS - 1) & ~PART_HEADERS, /* if the client does not say */
};

struct email_wanted {
	unsigned email; /* enum email_property */
	struct headers_wanted headers;
	unsigned part; /* enum part_property */
	struct headers_wanted part_headers;
	bool text_values, html_values, all_values; /* which are in bodyValues */
	bool has_workarounds;                      /* jmap.client-workarounds */
	uint64_t value_max_bytes;                  /* 0: no limit */
};

/* "from", or "header:NAME[:asFORM][:all]". False: it is no field. */
bool header_wanted_read(const char *property, struct header_wanted *ret);
/* Likewise, for the properties that only jmap.client-workarounds allows (rule B3). */
bool header_workaround_read(const char *property, struct header_wanted *ret);

/* Returns the index of the first property for this field name, or w->count if there is none. */
size_t headers_wanted_find(const struct headers_wanted *w, struct span field);

/* Is it a property that only the mail itself tells? */
bool email_is_of_content(const char *property);
/* One more, which outlives `w`. False: there is no such property. */
bool email_want(const char *property, struct arena *a, struct email_wanted *w);

/* From checked arguments of Email/get. NULL, or the property that is none. What it points to lives
 * in the arena, or as long as the arguments. */
const char *email_wanted_read(const json_t *arguments, bool has_workarounds, struct arena *a,
			      struct email_wanted *ret);

/* Does a header have to be read for these? */
static inline bool email_wants_header(const struct email_wanted *w)
{
	return w->headers.count > 0 || (w->email & EMAIL_HEADERS) != 0;
}

/* Is the structure needed? */
static inline bool email_wants_shape(const struct email_wanted *w)
{
	return (w->email & (EMAIL_HAS_ATTACHMENT | EMAIL_BODY_STRUCTURE | EMAIL_TEXT_BODY |
			    EMAIL_HTML_BODY | EMAIL_ATTACHMENTS | EMAIL_BODY_VALUES)) != 0;
}

#endif
