/* email_filter.h: the filter and the order of Email/query (RFC 8621 4.4), as the leader wants them.
 * Pure. */
#ifndef SERVER_JMAP_MAIL_EMAIL_FILTER_H
#define SERVER_JMAP_MAIL_EMAIL_FILTER_H

#include "proto/read.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/buf.h"
#include "storage/base/ids.h"

#include <jansson.h>

/* Both return NULL, or the type of an error, with `why` for programmers. What they make lives in
 * the arena, or as long as the arguments. `p`: the partition of the account. */
const char *email_filter_read(const json_t *filter, partition_id p, struct arena *a,
			      Tm__QueryEmails *to, struct buf *why);
const char *email_sort_read(const json_t *sort, struct arena *a, Tm__QueryEmails *to,
			    struct buf *why);
/* By which properties Emails can be sorted: an array of strings. */
json_t *email_sort_options(void);

#endif
