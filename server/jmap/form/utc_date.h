/* utc_date.h: "2014-10-30T06:12:00Z", a UTCDate of RFC 8620 1.4. Pure. */
#ifndef SERVER_JMAP_FORM_UTC_DATE_H
#define SERVER_JMAP_FORM_UTC_DATE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

json_t *utc_date_json(int64_t unix_seconds);
/* Parts of a second are left out. False: it is no string with a date and a time. */
bool utc_date_read(const json_t *date, int64_t *ret);

#endif
