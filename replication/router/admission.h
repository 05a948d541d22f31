/* admission.h: holds a node's large ops back while the window to their leader is full (N11).
 *
 * In the flow: router_op.c -> [admission] -> the leader -> its followers. An op takes a ticket, and
 * holds it until it is answered. It therefore waits before it is an entry, where it delays neither
 * a commit nor R4's timer. All loops share one queue and one window (send_window.h) per leader.
 *
 *   AQ1  Domains take turns, as do the accounts of a domain. An account's ops keep their order.
 *   AQ2  An op that stays unanswered for ADMISSION_OVERDUE_MILLISECONDS leaves the window, and
 *        holds back its own partition instead. A partition that cannot commit thus delays the
 *        others only once.
 *   AQ3  A ticket stays in its queue if the leader changes. The ops ahead of it are answered by the
 *        new leader, so the queue keeps moving.
 *
 * Thread: any, but a ticket belongs to the loop that has taken it. */
#ifndef REPLICATION_ROUTER_ADMISSION_H
#define REPLICATION_ROUTER_ADMISSION_H

#include "storage/base/ids.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { ADMISSION_OVERDUE_MILLISECONDS = 2000 };

struct admission;        /* opaque */
struct admission_ticket; /* opaque */
struct inbox;

struct admission_request {
	node_id leader; /* 0: unknown */
	partition_id partition;
	const char *account;
	size_t bytes;
	struct inbox *home; /* of the caller's loop */
	/* Sends the op. With `needs_sync`, it has filled the window, which reopens only after a
	 * sync. That is reported at most twice per window. */
	void (*admitted)(void *data, bool needs_sync);
	void *data;
};

/* Never returns NULL. */
struct admission *admission_new(unsigned partitions);
/* Call it after the loops' inboxes were dropped. Accepts NULL, leaves NULL. */
void admission_free(struct admission **a);

/* Sets *ret, and calls r->admitted once: from within this call if there is room, and otherwise
 * later on the caller's loop. The caller must end the ticket with admission_leave(). */
void admission_enter(struct admission *a, const struct admission_request *r, uint64_t now_ms,
		     struct admission_ticket **ret);
/* Returns true until the ticket's `admitted` is called. Accepts NULL. */
bool admission_is_waiting(const struct admission_ticket *t);
/* Applies AQ2. Call it regularly for each ticket. */
void admission_tick(struct admission_ticket *t, uint64_t now_ms);
/* Reports that the op was committed, which adjusts the window. */
void admission_committed(struct admission_ticket *t, uint64_t heartbeat_delay_ms, uint64_t now_ms);
/* Ends the ticket, whose `admitted` is not called afterwards. Accepts NULL, leaves NULL. */
void admission_leave(struct admission_ticket **t, uint64_t now_ms);

/* Returns true if ops wait for this leader only because others are being committed before them.
 * That time counts toward no deadline. */
bool admission_is_moving(struct admission *a, node_id leader, partition_id p, uint64_t now_ms);
/* Returns the same for the queue in which this ticket waits. */
bool admission_ticket_is_moving(const struct admission_ticket *t, uint64_t now_ms);

#endif
