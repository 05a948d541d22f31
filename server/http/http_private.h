/* http_private.h: the session's inside; for the files of this room alone. Thread: as http.h. */
#ifndef SERVER_HTTP_HTTP_PRIVATE_H
#define SERVER_HTTP_HTTP_PRIVATE_H

#include "server/http/http.h"

struct http_request {
	struct buf text; /* of the head, to which it points */
	struct http_head head;
	const struct http_route *route; /* NULL: none is there */

	struct http_body reading;
	struct buf body;
	uint64_t body_bytes; /* so far, also of a streamed body */

	struct buf fields;          /* more of the answer */
	bool has_begun, is_chunked; /* the answer */
	bool is_done;               /* it is complete */
};

static inline struct http_session *http_session_of(struct dialog *d)
{
	return (struct http_session *)d;
}

static inline const struct http_site *http_site_of(const struct http_session *s)
{
	return ((const struct http_service *)s->dialog.service)->site;
}

/* ---- http.c ---- */

/* The client is who it says: take the body, and answer. */
void http_go_on(struct http_session *s);
/* Is this answer the last one? */
bool http_ends_connection(const struct http_session *s);
/* The answer is complete. The request is gone, unless the connection ends. */
void http_done(struct http_session *s);

/* ---- http_login.c ---- */

/* Is the client known already? Else http_go_on() comes later, or it is refused. */
bool http_log_in(struct http_session *s);
void http_login_done(struct dialog *d, enum auth_outcome how, const char *text,
		     const struct auth_account *who);
void http_challenge(struct dialog *d, struct span base64);
/* The account has another password: nobody is let in by what is remembered. */
void http_forget_login(struct http_session *s);
/* 401, with the ways to log in. */
void http_ask_for_login(struct http_session *s, const char *detail);

#endif
