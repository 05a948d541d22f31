/* http.h: a service that is asked by HTTP/1.1 (RFC 9110, 9112), on a dialog as all others: TLS,
 * limits, logins and deadlines are those of IMAP.
 *
 * In the flow: conn -> dialog -> http_parse (pure) -> login -> body -> [route] -> answer -> conn.
 *
 *	static void hello(struct http_session *s)
 *	{
 *		http_answer(s, 200, "text/plain", span_str("hello\n"));
 *	}
 *	static const struct http_route routes[] = {
 *		{ .path = "/hello", .methods = HTTP_GET, .run = hello },
 *		{ .path = NULL },
 *	};
 *
 * Rules:
 *   HT1  A client is known before a byte of its body is kept, and before it is told "100 Continue".
 *        A public route is exempt, so its body must be smaller than MEMORY_SMALL_BYTES.
 *   HT2  A route answers once, in run() or later; until then the dialog has to wait for something.
 *   HT3  Each request shows who sends it. What was right is remembered for HTTP_LOGIN_SECONDS, here
 *        as an HMAC; the leader refuses it as soon as the account has another password.
 *   HT4  An answer that is sent before the request's body was read ends the connection. A proxy
 *        stops sending that body, so the bytes that follow could be another client's request.
 *   HT5  The end of an answer releases the request's dialog_charge().
 *   HT6  A request with a bare LF is the last on its connection, since a proxy may frame it
 *        differently. Only a lenient site accepts it.
 *
 * Thread: the loop of the connection. */
#ifndef SERVER_HTTP_HTTP_H
#define SERVER_HTTP_HTTP_H

#include "server/dialog/dialog.h"
#include "server/http/http_parse.h"

struct http_logins;
struct http_request;
struct http_session;

struct http_route {
	const char *path; /* one that ends with "/" also means all below it. NULL: the last route */
	unsigned methods; /* enum http_method; GET is HEAD, too; OPTIONS is otherwise automatic */
	bool is_public;   /* it needs no login, and must not touch an account */
	size_t body_max_bytes;
	/* Returns the limit instead, if the limit depends on the configuration. May be NULL. */
	uint64_t (*body_limit)(const struct front *f);
	const char *too_large; /* what is then said, in JSON; NULL: the usual */
	/* Does the URL itself say who asks? For who can't send an Authorization field. NULL: no. */
	bool (*knows)(struct http_session *s, struct auth_account *ret);
	void (*run)(struct http_session *s);
	/* If it is set, the body is streamed: run() is called before the body, and either answers
	 * or calls http_stream_body(). This function gets each piece, and may make the dialog
	 * wait. */
	void (*take_body)(struct http_session *s, struct span piece, bool is_last);
};

struct http_site {
	const char *name;     /* of the service: "jmap", in the log */
	size_t session_bytes; /* of a struct that begins with a struct http_session */
	const struct http_route *routes;
	const char *fields;    /* of all answers, each with its CRLF */
	unsigned idle_seconds; /* 0: HTTP_IDLE_MAX_SECONDS */
	bool is_lenient; /* it also accepts hand-written requests: http_parse_lenient_head() */

	/* As of a dialog_protocol; each may be NULL. */
	void (*closed)(struct http_session *s);
	void (*end)(struct http_session *s);
	void (*prove)(struct http_session *s);
};

/* What all connections share; the data of their listeners. Fixed while the loops run, but for the
 * logins. First in a larger struct, if there is more. */
struct http_service {
	struct dialog_service dialog; /* first */
	struct dialog_protocol protocol;
	const struct http_site *site;
	struct http_logins *logins;
};

/* `m` may be NULL. So may `accounts`, if all routes are public: then clients have no deadline for a
 * login. http_service_end(), after the loops. Thread: main. */
void http_service_begin(struct http_service *h, const struct http_site *site,
			struct account_sessions *accounts, struct metrics *m);
void http_service_end(struct http_service *h);

struct http_session {
	struct dialog dialog;         /* first */
	struct http_request *request; /* NULL: none is under way */
	bool must_close;              /* after the answer */

	/* What the client has shown last, and when it has to be looked at again. */
	uint8_t shown[32];
	uint64_t shown_until_ms;
	struct meter_limits limits; /* the account's own */
};

/* ---- the request ---- */

const struct http_head *http_head_of(const struct http_session *s);
/* The path behind that of the route, as it was sent. */
struct span http_path_rest(const struct http_session *s);
/* The caller's from now on. */
struct buf http_take_body(struct http_session *s);
/* Starts the calls of take_body(), when the dialog stops waiting. */
void http_stream_body(struct http_session *s);
/* Returns the Content-Length before the body is read, or 0 if the body is chunked. */
uint64_t http_body_bytes(const struct http_session *s);
/* Does the client, or the server in front, speak TLS? */
bool http_is_secure(const struct http_session *s);

/* ---- the answer ---- */

/* One more field of the answer, before it begins. Nothing in it is checked. */
void http_add_field(struct http_session *s, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));
/* Adds fields that are formatted already, each with its CRLF. */
void http_add_fields(struct http_session *s, struct span fields);
/* All of it. */
void http_answer(struct http_session *s, unsigned status, const char *type, struct span body);
/* An error, as RFC 7807 has it. */
void http_refuse(struct http_session *s, unsigned status, const char *detail);
/* Answers 503 after a memory charge was refused. */
void http_refuse_for_memory(struct http_session *s);

/* Or part by part. If it breaks off before http_end(), the client sees that. */
void http_begin(struct http_session *s, unsigned status, const char *type);
void http_put(struct http_session *s, struct span part);
void http_end(struct http_session *s);
/* Has an answer begun? */
bool http_has_begun(const struct http_session *s);

#endif
