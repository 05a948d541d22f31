/* push_sender.h: sends push messages on a thread of its own, many at a time.
 *
 * In the flow: an event loop -> [a queue per service and account] -> libcurl -> the same loop.
 *
 * A request must fit both its service's and its account's share of the connections (fair.h). A
 * service that responds promptly while it has a backlog also gets reserved connections.
 * The owner bounds the queues, by sending one message per subscription at a time. */
#ifndef SERVER_PUSH_PUSH_SENDER_H
#define SERVER_PUSH_PUSH_SENDER_H

#include "server/push/push_request.h"
#include "server/push/vapid.h"
#include "storage/base/fair.h"

struct loop;
struct metrics;
struct push_post; /* a message from push_send() until its result */
struct push_sender;

enum push_lane {
	PUSH_LANE_CHANGE = FAIR_USERS,
	PUSH_LANE_RETRY = FAIR_FAILING, /* the subscription's previous request has failed */
	PUSH_LANE_VERIFICATION = FAIR_UNVERIFIED, /* limited in rate: a client may give any URL */
};

struct push_message {
	const struct config *config; /* outlives the sender */
	const char *account;
	const char *url;
	struct push_keys keys;
	struct span text;
	const struct vapid_key *vapid;
	enum push_lane lane;
	bool is_urgent;
	int64_t expires; /* unix seconds; no request begins from then on */
};

typedef void push_done(void *data, const struct push_result *result);

/* Returns OK, and *ret owns the sender, or ERR_IO. Thread: main, as for the next. */
int push_sender_open(struct metrics *m, struct push_sender **ret);
/* Call it after the loops have ended and before they are destroyed. Accepts NULL, leaves NULL. */
void push_sender_close(struct push_sender **s);

/* Copies the message. `done` is called once on the loop, never from within this call, and the post
 * is then freed. Thread: the loop's, as for the next. */
struct push_post *push_send(struct push_sender *s, const struct push_message *m, struct loop *l,
			    push_done *done, void *data);
/* No request begins any more, and `done` is not called. Accepts NULL, leaves NULL. */
void push_post_cancel(struct push_post **post);

#endif
