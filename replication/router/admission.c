#include "replication/router/admission.h"

#include "replication/router/send_window.h"
#include "storage/base/fair.h"
#include "storage/base/inbox.h"

#include <assert.h>
#include <glib.h>
#include <pthread.h>

enum ticket_state {
	TICKET_QUEUED,
	TICKET_GRANTED, /* it is in the window, and in its loop's inbox */
	TICKET_SENT,
	TICKET_OVERDUE, /* AQ2 */
};

struct leader_queue {
	struct admission *admission;
	struct send_window window;
	struct fair_pool *turns;
	size_t in_flight_bytes;
	size_t deferred_bytes; /* that were admitted since the last op that needed a sync */
	unsigned waiting;      /* tickets that are queued or granted */
	uint64_t committed_ms;
};

struct admission {
	pthread_mutex_t lock;
	GHashTable *queues; /* node id -> struct leader_queue */
	unsigned *overdue;  /* by partition: its number of such tickets */
	unsigned partitions;
};

struct admission_ticket {
	struct message message; /* first */

	/* Fixed. */
	struct leader_queue *queue;
	partition_id partition;
	size_t bytes;
	struct inbox *home;
	void *data;

	/* Its loop's. */
	void (*admitted)(void *data,
			 bool needs_sync); /* NULL: it was called, or the op has ended */

	/* Under the lock. */
	enum ticket_state state;
	struct fair_item item;
	uint64_t granted_ms;
	bool needs_sync;
};

static void free_queue(gpointer data)
{
	struct leader_queue *q = data;

	fair_free(&q->turns);
	g_free(q);
}

struct admission *admission_new(unsigned partitions)
{
	struct admission *a = g_new0(struct admission, 1);

	(void)pthread_mutex_init(&a->lock, NULL);
	a->queues = g_hash_table_new_full(NULL, NULL, NULL, free_queue);
	a->overdue = g_new0(unsigned, partitions);
	a->partitions = partitions;
	return a;
}

void admission_free(struct admission **a)
{
	if (*a == NULL)
		return;
	g_hash_table_destroy((*a)->queues);
	g_free((*a)->overdue);
	(void)pthread_mutex_destroy(&(*a)->lock);
	g_clear_pointer(a, g_free);
}

/* ---- under the lock ---- */

static struct leader_queue *ensure_queue(struct admission *a, node_id leader, uint64_t now_ms)
{
	struct leader_queue *q = g_hash_table_lookup(a->queues, GUINT_TO_POINTER(leader.v));

	if (q == NULL) {
		q = g_new0(struct leader_queue, 1);
		q->admission = a;
		q->turns = fair_new(NULL);
		send_window_init(&q->window, now_ms);
		g_hash_table_insert(a->queues, GUINT_TO_POINTER(leader.v), q);
	}
	return q;
}

static void enter_window(struct admission_ticket *t, enum ticket_state state, uint64_t now_ms)
{
	struct leader_queue *q = t->queue;

	t->state = state;
	t->granted_ms = now_ms;
	q->in_flight_bytes += t->bytes;
	q->deferred_bytes += t->bytes;
	t->needs_sync = !send_window_has_room(&q->window, q->in_flight_bytes, now_ms) &&
			q->deferred_bytes >= q->window.bytes / 2;
	if (t->needs_sync)
		q->deferred_bytes = 0;
}

static void leave_window(const struct admission_ticket *t)
{
	assert(t->queue->in_flight_bytes >= t->bytes);
	t->queue->in_flight_bytes -= t->bytes;
}

static void dequeue_ticket(struct admission_ticket *t)
{
	assert(t->state == TICKET_QUEUED);
	fair_dequeue(&t->item);
	fair_release(t->queue->turns, &t->item.share, t->bytes);
}

static uint64_t rank_ticket(const struct fair_item *item, void *admission)
{
	const struct admission *a = admission;
	const struct admission_ticket *t = item->link.data;

	return a->overdue[t->partition.v] > 0 ? FAIR_SKIP_CLIENT : 0;
}

/* Even the caller's own tickets pass through its inbox, which keeps their order (AQ1). */
static void grant_turns(struct leader_queue *q, uint64_t now_ms)
{
	struct admission_ticket *t;

	while (q->waiting > 0 && send_window_has_room(&q->window, q->in_flight_bytes, now_ms) &&
	       (t = fair_next(q->turns, rank_ticket, q->admission)) != NULL) {
		dequeue_ticket(t);
		enter_window(t, TICKET_GRANTED, now_ms);
		inbox_force_one(t->home, &t->message);
	}
}

/* The partition may have had several leaders, and so may wait in several queues (AQ3). */
static void end_overdue(struct admission *a, partition_id p, uint64_t now_ms)
{
	GHashTableIter i;
	gpointer queue;

	assert(a->overdue[p.v] > 0);
	if (--a->overdue[p.v] > 0)
		return;
	g_hash_table_iter_init(&i, a->queues);
	while (g_hash_table_iter_next(&i, NULL, &queue))
		grant_turns(queue, now_ms);
}

static bool queue_is_moving(const struct leader_queue *q, partition_id p, uint64_t now_ms)
{
	return q != NULL && q->waiting > 0 && q->admission->overdue[p.v] == 0 &&
	       now_ms < q->committed_ms + ADMISSION_OVERDUE_MILLISECONDS;
}

/* ---- tickets ---- */

static void lock_admission(struct admission *a)
{
	(void)pthread_mutex_lock(&a->lock);
}

static void unlock_admission(struct admission *a)
{
	(void)pthread_mutex_unlock(&a->lock);
}

static void send_admitted(struct admission_ticket *t)
{
	void (*admitted)(void *data, bool needs_sync) = t->admitted;

	t->admitted = NULL;
	admitted(t->data, t->needs_sync);
}

static void deliver_grant(struct message *m, void *receiver)
{
	struct admission_ticket *t = (struct admission_ticket *)m;

	(void)receiver;
	lock_admission(t->queue->admission);
	assert(t->state == TICKET_GRANTED);
	t->state = TICKET_SENT;
	t->queue->waiting--;
	unlock_admission(t->queue->admission);
	if (t->admitted != NULL)
		send_admitted(t);
	else
		admission_leave(&t, t->granted_ms);
}

static void drop_grant(struct message *m)
{
	g_free(m);
}

void admission_enter(struct admission *a, const struct admission_request *r, uint64_t now_ms,
		     struct admission_ticket **ret)
{
	struct admission_ticket *t = g_new(struct admission_ticket, 1);

	assert(r->partition.v < a->partitions && r->bytes > 0 && *ret == NULL);
	lock_admission(a);
	struct leader_queue *q = ensure_queue(a, r->leader, now_ms);
	bool has_room = q->waiting == 0 && a->overdue[r->partition.v] == 0 &&
			send_window_has_room(&q->window, q->in_flight_bytes, now_ms);

	*t = (struct admission_ticket){
		.message = { .deliver = deliver_grant, .drop = drop_grant },
		.queue = q,
		.partition = r->partition,
		.bytes = r->bytes,
		.home = r->home,
		.data = r->data,
		.admitted = r->admitted,
		.state = TICKET_QUEUED,
	};
	if (has_room) {
		enter_window(t, TICKET_SENT, now_ms);
	} else {
		struct fair_key key = fair_account_key(FAIR_USERS, r->account);

		fair_enqueue(&t->item, fair_force(q->turns, key, t->bytes), t);
		q->waiting++;
		grant_turns(q, now_ms);
	}
	unlock_admission(a);
	*ret = t;
	if (has_room)
		send_admitted(t);
}

bool admission_is_waiting(const struct admission_ticket *t)
{
	return t != NULL && t->admitted != NULL;
}

void admission_tick(struct admission_ticket *t, uint64_t now_ms)
{
	struct admission *a = t->queue->admission;

	lock_admission(a);
	if (t->state == TICKET_SENT && now_ms >= t->granted_ms + ADMISSION_OVERDUE_MILLISECONDS) {
		t->state = TICKET_OVERDUE;
		a->overdue[t->partition.v]++;
		leave_window(t);
		grant_turns(t->queue, now_ms);
	}
	unlock_admission(a);
}

/* The loop that has granted the ticket may have read the clock later than this one. */
void admission_committed(struct admission_ticket *t, uint64_t heartbeat_delay_ms, uint64_t now_ms)
{
	struct leader_queue *q = t->queue;

	lock_admission(q->admission);
	assert(t->state == TICKET_SENT || t->state == TICKET_OVERDUE);
	q->committed_ms = now_ms;
	send_window_answered(&q->window, &(struct send_window_answer){
						 .bytes = t->bytes,
						 .sent_ms = t->granted_ms,
						 .now_ms = MAX(now_ms, t->granted_ms),
						 .heartbeat_delay_ms = heartbeat_delay_ms });
	unlock_admission(q->admission);
}

void admission_leave(struct admission_ticket **ticket, uint64_t now_ms)
{
	struct admission_ticket *t = g_steal_pointer(ticket);

	if (t == NULL)
		return;
	struct leader_queue *q = t->queue;

	t->admitted = NULL;
	lock_admission(q->admission);
	switch (t->state) {
	case TICKET_QUEUED:
		dequeue_ticket(t);
		q->waiting--;
		break;
	case TICKET_GRANTED: t = NULL; break; /* deliver_grant() ends it */
	case TICKET_SENT: leave_window(t); break;
	case TICKET_OVERDUE: end_overdue(q->admission, t->partition, now_ms); break;
	}
	grant_turns(q, now_ms);
	unlock_admission(q->admission);
	g_free(t);
}

bool admission_is_moving(struct admission *a, node_id leader, partition_id p, uint64_t now_ms)
{
	lock_admission(a);
	bool is_moving = queue_is_moving(g_hash_table_lookup(a->queues, GUINT_TO_POINTER(leader.v)),
					 p, now_ms);

	unlock_admission(a);
	return is_moving;
}

bool admission_ticket_is_moving(const struct admission_ticket *t, uint64_t now_ms)
{
	lock_admission(t->queue->admission);
	bool is_moving = queue_is_moving(t->queue, t->partition, now_ms);

	unlock_admission(t->queue->admission);
	return is_moving;
}
