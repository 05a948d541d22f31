/* request.h: one request of JMAP (RFC 8620 3.3): its calls run one after the other, and their
 * responses become the answer.
 *
 * In the flow: http -> JSON -> [request] -> method.h -> [request] -> `done` -> http.
 *
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_CALL_REQUEST_H
#define SERVER_JMAP_CALL_REQUEST_H

#include "server/jmap/call/method.h"

struct jmap_session;

/* `response` is the object of RFC 8620 3.4 without sessionState, valid during the call only. The
 * request is over. Not called if the client has gone. */
typedef void jmap_request_done(struct jmap_session *s, json_t *response);

/* Run the calls of a Request object that jmap_parse() has made, and which is the request's now. The
 * dialog waits until `done` returns. */
void jmap_request_run(struct jmap_session *s, json_t *object, unsigned using,
		      jmap_request_done *done);

/* The connection is gone. */
void jmap_request_closed(struct jmap_session *s);
/* Nothing of it is under way any more. Fine if there is none. */
void jmap_request_drop(struct jmap_session *s);

#endif
