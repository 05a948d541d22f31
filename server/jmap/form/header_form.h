/* header_form.h: header fields as JMAP tells them (RFC 8621 4.1.2). Pure; any thread after
 * mail_init(). */
#ifndef SERVER_JMAP_FORM_HEADER_FORM_H
#define SERVER_JMAP_FORM_HEADER_FORM_H

#include "storage/base/bytes.h"

#include <jansson.h>
#include <stdbool.h>

struct header_field {
	struct span name;
	struct span value; /* raw: what stands behind the colon, folds and all, without its end */
};

/* What stands before the first empty line of a mail. */
struct span header_of_mail(struct span mail);
/* Takes the next field from the front of a header as it is stored; lines that are none are left
 * out. False: there is none. */
bool header_field_next(struct span *header, struct header_field *ret);

enum header_form {
	HEADER_RAW,
	HEADER_TEXT,
	HEADER_ADDRESSES,
	HEADER_GROUPED_ADDRESSES,
	HEADER_MESSAGE_IDS,
	HEADER_DATE,
	HEADER_URLS,
};

/* "Date"; false: there is no such form. */
bool header_form_named(struct span name, enum header_form *ret);
/* May this field be had in this form? */
bool header_form_fits(struct span field, enum header_form form);
/* null, where there is nothing of that form in it. */
json_t *header_form_json(struct span value, enum header_form form);

/* A string of any bytes: what is no UTF-8 is U+FFFD, and NULs are left out. */
json_t *header_text_json(struct span bytes);

#endif
