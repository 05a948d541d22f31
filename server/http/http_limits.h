/* http_limits.h: the bounds of HTTP alone; those of all stand in storage/base/limits.h. */
#ifndef SERVER_HTTP_HTTP_LIMITS_H
#define SERVER_HTTP_HTTP_LIMITS_H

#include "storage/base/limits.h"

enum {
	HTTP_HEAD_MAX_BYTES = 16 * 1024, /* of a request: its line and its fields */
	HTTP_FIELDS_MAX = 100,
	HTTP_CHUNK_LINE_MAX_BYTES = 1024, /* its size, with what may stand behind it */
	HTTP_TRAILER_MAX_BYTES = 8 * 1024,
	HTTP_IDLE_MAX_SECONDS = 5 * 60,       /* between requests */
	HTTP_LOGIN_SECONDS = 5 * 60,          /* that a login is remembered */
	HTTP_LOGIN_TRUST_MILLISECONDS = 1000, /* after the leader has accepted it */
	HTTP_LOGINS_MAX = 32 * 1024,
};
static_assert(HTTP_HEAD_MAX_BYTES < (int)SESSION_LOGIN_INPUT_MAX_BYTES,
	      "a head can wait to be taken");

#endif
