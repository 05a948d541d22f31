/* push_request.h: one HTTP request to a push service (RFC 8030), as a transfer of libcurl.
 * Thread: one at a time; push_sender.h moves a request between threads. */
#ifndef SERVER_PUSH_PUSH_REQUEST_H
#define SERVER_PUSH_PUSH_REQUEST_H

#include "server/config/config.h"
#include "server/push/push_encrypt.h"

#include <curl/curl.h>

enum push_outcome {
	PUSH_ACCEPTED,
	PUSH_GONE,      /* 404 or 410: the subscription has ended */
	PUSH_THROTTLED, /* 429 */
	PUSH_REJECTED,  /* another status below 500, which includes redirects */
	PUSH_FAILED,    /* no response, or a status from 500 on */
	PUSH_DENIED,    /* the host has no allowed address (push_url.h) */
	PUSH_OUTCOMES
};

enum { PUSH_ERROR_BYTES = 200, PUSH_REASON_BYTES = 160 };

struct push_result {
	enum push_outcome outcome;
	long status;                  /* 0: there was no response */
	int64_t retry_after_seconds;  /* 0: the response has no Retry-After */
	char error[PUSH_ERROR_BYTES]; /* for operators; quotes of the URL are masked */
};

struct push_request {
	/* Set by the owner, who keeps these valid. */
	const struct config_push *config;
	const char *url;
	struct push_keys keys; /* no bytes: the text is not encrypted */
	struct span text;      /* JSON */
	bool is_urgent;
	long ca_max_age_seconds; /* CA certificates that were read earlier are read again */

	/* Private; {0} at first. */
	CURL *easy;
	struct curl_slist *header;
	struct buf body;
	size_t response_bytes;
	char reason[PUSH_REASON_BYTES]; /* the start of the response's body, in printable ASCII */
	bool has_denied, has_allowed;   /* an address */
};

/* Returns the transfer, or NULL if the request cannot be made. push_request_end() must follow. */
CURL *push_request_begin(struct push_request *r, const char *authorization);
/* Interprets the end of the transfer, and frees it. */
void push_request_end(struct push_request *r, CURLcode rc, struct push_result *ret);

#endif
