/* routes.h: what answers at each URL (jmap.h), but for uploads.
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_ROUTES_H
#define SERVER_JMAP_ROUTES_H

#include "server/jmap/call/service.h"

/* ---- api.c ---- */

#define JMAP_PROBLEM "urn:ietf:params:jmap:error:"

void jmap_api_post(struct http_session *s);
/* Stops waiting to parse a request, because the connection is gone. */
void jmap_api_closed(struct jmap_session *s);
/* Frees a response that is still being sent, if there is one. */
void jmap_api_drop(struct jmap_session *s);

/* ---- session.c ---- */

/* GET of the session resource (RFC 8620 2). */
void jmap_session_get(struct http_session *s);
/* What this node offers now. */
struct jmap_offer jmap_offer_of(const struct jmap_session *s);
/* Its state, which all responses name. */
json_t *jmap_session_state(struct jmap_session *s);

/* ---- download.c ---- */

void jmap_download_get(struct http_session *s);
void jmap_download_drop(struct jmap_session *s);

/* ---- events.c ---- */

void jmap_events_get(struct http_session *s);
/* The client may be gone, which shows only if something is sent. */
void jmap_events_prove(struct http_session *s);
/* The connection is gone. */
void jmap_events_closed(struct jmap_session *s);
void jmap_events_drop(struct jmap_session *s);

#endif
