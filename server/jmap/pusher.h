/* pusher.h: sends StateChange objects to the URLs of push subscriptions (RFC 8620, section 7.2).
 *
 *	commit -> notice -> pusher.c -> push_account.c -> push_target.c -> server/push
 *	                    which       reads states and   what one
 *	                    account     subscriptions      subscription lacks
 *
 * The node that leads a partition sends the messages of the partition's accounts, from the loop
 * that owns the partition. A new leader compares each account's states with the checkpoint in its
 * PushRow, so it misses no change and repeats only the most recent ones. */
#ifndef SERVER_JMAP_PUSHER_H
#define SERVER_JMAP_PUSHER_H

#include "storage/base/notice.h"

#include <stdbool.h>

struct front;
struct push_sender;
struct pusher; /* opaque; one for each loop */

struct pusher_options {
	struct front *front;
	struct push_sender *sender;
	bool has_sieve, has_relay; /* these determine which types exist */
};

/* Never NULL. Thread: main, before the loop runs. */
struct pusher *pusher_new(const struct pusher_options *o);
/* Takes a NOTICE_CHANGE, NOTICE_PUSH or NOTICE_LEADER. Thread: the loop's. */
void pusher_notice(struct pusher *p, const struct notice *n);
/* Accepts NULL, leaves NULL. Thread: main, after the loop has ended. */
void pusher_free(struct pusher **p);

#endif
