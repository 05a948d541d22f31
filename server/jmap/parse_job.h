/* parse_job.h: parses a request, and does so on a background thread if the request is large.
 * Jansson cannot be interrupted, and needs a quarter of a second for the largest request. Thread:
 * the loop of the connection. */
#ifndef SERVER_JMAP_PARSE_JOB_H
#define SERVER_JMAP_PARSE_JOB_H

#include "server/jmap/call/service.h"
#include "server/jmap/parse.h"

/* Gets the results of jmap_parse(), and takes the reference to `request`. */
typedef void parse_then(struct jmap_session *s, json_t *request, unsigned using,
			struct jmap_problem *problem);

/* Takes over `text`. Calls `then` before it returns or later, but not after parse_job_cancel(). */
void parse_job_begin(struct jmap_session *s, struct buf text, parse_then *then);
/* Returns false if the session has no job. */
bool parse_job_cancel(struct jmap_session *s);

#endif
