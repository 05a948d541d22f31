/* service.h: what all connections of JMAP share, and what one of them has under way.
 * Thread: the loop of the connection; struct jmap is fixed at start. */
#ifndef SERVER_JMAP_CALL_SERVICE_H
#define SERVER_JMAP_CALL_SERVICE_H

#include "server/http/http.h"
#include "server/jmap/call/method.h"

#include <glib.h>
#include <jansson.h>

struct jmap_blob;
struct jmap_download;
struct jmap_events;
struct jmap_request;
struct jmap_upload;
struct account_opening;
struct blob_load;
struct blob_reader;
struct json_writer;
struct parse_job;
struct script_check;
struct sending_service;
struct share_lists;
struct sieve;
struct workpool;

struct jmap {
	struct http_service http;        /* first */
	GHashTable *methods;             /* service.c: by name, with their counters */
	struct sieve *sieve;             /* NULL: scripts are off */
	struct sending_service *sending; /* NULL: no mail is sent */
	struct share_lists *shares;
	struct workpool *parsers; /* as in struct jmap_options */
};

/* One of these is under way at a time. */
struct jmap_session {
	struct http_session http; /* first */
	struct jmap_request *request;
	struct jmap_download *download;
	struct jmap_events *events;
	struct jmap_upload *upload;
	struct parse_job *parsing;       /* before `request` */
	struct json_writer *response;    /* of a request that has ended */
	struct blob_reader *reader;      /* for a download or for `load` */
	struct blob_load *load;          /* beside a request */
	struct blob_load *loaded;        /* while its then() runs */
	struct script_check *check;      /* of the call at hand */
	struct account_opening *opening; /* before any of these */
	struct jmap_shared *shared; /* of the call or download at hand; NULL: the client's own */

	/* session.c: the hash of the session resource, and of what that was made from. */
	uint64_t resource, resource_from;
};

static inline struct jmap_session *jmap_session_of(struct http_session *s)
{
	return (struct jmap_session *)s;
}

static inline const struct jmap *jmap_of(const struct jmap_session *s)
{
	return (const struct jmap *)s->http.dialog.service;
}

/* ---- service.c ---- */

/* `lists` ends with NULL, and outlives the service. `m` may be NULL. Thread: main, as the next. */
void jmap_methods_begin(struct jmap *j, const struct jmap_method *const *lists, struct metrics *m);
void jmap_methods_end(struct jmap *j);
/* NULL: there is none of this name. */
const struct jmap_method *jmap_method_find(const struct jmap_session *s, const char *name);

/* Do all nodes know mail as JMAP sees it? Else it is refused. */
bool jmap_is_here(struct http_session *s);

/* One more call of it has ended; NULL: there is no such method. */
void jmap_count_call(const struct jmap_session *s, const struct jmap_method *m, bool is_error);

/* ---- request.c ---- */

/* The call at hand, and back. */
struct jmap_call *jmap_call_of(struct jmap_session *s);
struct jmap_session *jmap_session_of_call(struct jmap_call *c);

/* ---- upload.c ---- */

void jmap_upload_post(struct http_session *s);
void jmap_upload_take(struct http_session *s, struct span piece, bool is_last);
/* Store these bytes, which are taken over, as an upload. `blob` is NULL unless that is DONE. Not
 * called when the client has gone. */
typedef void jmap_upload_then(struct jmap_session *s, Tm__Outcome outcome,
			      const struct jmap_blob *blob);
void jmap_upload_store(struct jmap_session *s, struct buf *bytes, jmap_upload_then *then);
/* The connection is gone. */
void jmap_upload_closed(struct jmap_session *s);
void jmap_upload_drop(struct jmap_session *s);

#endif
