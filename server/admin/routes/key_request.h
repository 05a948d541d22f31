/* key_request.h: runs a request about a domain's keys on a thread that may block. */
#ifndef SERVER_ADMIN_ROUTES_KEY_REQUEST_H
#define SERVER_ADMIN_ROUTES_KEY_REQUEST_H

#include "server/admin/pending.h"
#include "server/keys/domain_keys.h"
#include "storage/base/workpool.h"

struct key_request;

/* Answers q->pending and returns DONE, or returns an outcome for the standard error. */
typedef Tm__Outcome key_request_handler(struct key_request *q);

/* It and its texts are in `arena`, which is wiped afterwards. */
struct key_request {
	struct job job; /* first */
	struct pending *pending;
	struct domain_keys *keys;
	struct arena *arena;
	const char *domain;
	const char *item; /* from the path; may be empty */
	json_t *body;     /* NULL: it is not JSON */
	key_request_handler *handler;
};

/* Suspends the request, and queues it in one of the pools of domain_keys. Thread: admin's. */
void key_request_start(struct account_routes *a, struct request *r, struct workpool *pool,
		       key_request_handler *handler);
/* These answer the request, and return DONE. The first steals `answer`. */
Tm__Outcome key_request_answer(struct key_request *q, json_t *answer);
__attribute__((format(printf, 3, 4))) Tm__Outcome key_request_refuse(struct key_request *q,
								     int status, const char *format,
								     ...);

#endif
