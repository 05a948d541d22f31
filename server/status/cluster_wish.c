/* cluster_wish.c: whoever asks and whoever answers hold the same note, and the second of them frees
 * it: the answer may come when nobody waits any more. */
#include "server/status/cluster_wish.h"

#include "replication/coordinator/etcd_client.h"
#include "replication/node.h"
#include "replication/node_placer.h"
#include "replication/transport/peer_protocol.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"

#include <pthread.h>
#include <time.h>

enum { WAIT_SECONDS = PLACER_WISH_MILLISECONDS / 1000 + 2 };

struct note {
	pthread_mutex_t lock;
	pthread_cond_t answered;
	bool has_answer, is_left; /* under the lock, as are the next two */
	int rc;
	const char *why;
};

static struct note *note_new(void)
{
	struct note *n = mem_zalloc(1, sizeof(*n));
	pthread_condattr_t attr;

	(void)pthread_mutex_init(&n->lock, NULL);
	(void)pthread_condattr_init(&attr);
	(void)pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	(void)pthread_cond_init(&n->answered, &attr);
	(void)pthread_condattr_destroy(&attr);
	return n;
}

static void note_free(struct note *n)
{
	(void)pthread_cond_destroy(&n->answered);
	(void)pthread_mutex_destroy(&n->lock);
	free(n);
}

/* Thread: loop 0. `why` is a constant. */
static void answer(void *data, int rc, const char *why)
{
	struct note *n = data;

	(void)pthread_mutex_lock(&n->lock);
	n->has_answer = true;
	n->rc = rc;
	n->why = why;
	bool left = n->is_left;
	(void)pthread_cond_signal(&n->answered);
	(void)pthread_mutex_unlock(&n->lock);
	if (left)
		note_free(n);
}

static int wait_for(struct note *n, const char **ret_why)
{
	struct timespec end = thread_deadline_ms(WAIT_SECONDS * UINT64_C(1000));
	int rc = ERR_TIMED_OUT;

	(void)pthread_mutex_lock(&n->lock);
	while (!n->has_answer && rc != 0)
		if (pthread_cond_timedwait(&n->answered, &n->lock, &end) != 0)
			break;
	bool answered = n->has_answer;
	n->is_left = true;
	if (answered) {
		rc = n->rc;
		*ret_why = n->why;
	}
	(void)pthread_mutex_unlock(&n->lock);
	if (answered)
		note_free(n);
	return rc;
}

/* The page knows three kinds of no. */
static int as_told(int rc)
{
	return rc == ERR_EXISTS || rc == ERR_BUSY ? ERR_BAD_INPUT : rc;
}

static int wish(struct node *n, struct placer_wish *w, const char **ret_why)
{
	struct note *note = note_new();

	w->done = answer;
	w->data = note;
	node_set_state(n, w);
	return as_told(wait_for(note, ret_why));
}

static int wish_state(struct node *n, uint32_t node, enum node_state state, const char **ret_why)
{
	return wish(n, &(struct placer_wish){ .node = { node }, .state = state }, ret_why);
}

static int wish_weighing(struct node *n, enum placer_weighing weighing, const struct admin_wish *w,
			 const char **ret_why)
{
	struct placer_wish weigh = { .node = { w->node },
				     .weighing = weighing,
				     .weight_bytes = w->weight_bytes };

	return wish(n, &weigh, ret_why);
}

int cluster_wish(struct node *n, const struct admin_wish *w, const char **ret_why)
{
	struct placer_wish lost = { .node = { w->node }, .state = NODE_REMOVED, .lost = true };
	struct placer_wish aside = { .node = { w->node },
				     .aside = w->kind == ADMIN_WISH_ASIDE ? ASIDE_SET
									  : ASIDE_UNDONE };
	struct placer_wish finalize = { .protocol = peer_protocol() };

	switch (w->kind) {
	case ADMIN_WISH_MEMBER: return wish_state(n, w->node, NODE_MEMBER, ret_why);
	case ADMIN_WISH_DRAINING: return wish_state(n, w->node, NODE_DRAINING, ret_why);
	case ADMIN_WISH_REMOVED: return wish_state(n, w->node, NODE_REMOVED, ret_why);
	case ADMIN_WISH_LOST: return wish(n, &lost, ret_why);
	case ADMIN_WISH_ASIDE:
	case ADMIN_WISH_NOT_ASIDE: return wish(n, &aside, ret_why);
	case ADMIN_WISH_FINALIZE: return wish(n, &finalize, ret_why);
	case ADMIN_WISH_BY_COUNT: return wish_weighing(n, WEIGH_BY_COUNT, w, ret_why);
	case ADMIN_WISH_BY_SIZE: return wish_weighing(n, WEIGH_BY_SIZE, w, ret_why);
	case ADMIN_WISH_WEIGHT: return wish_weighing(n, WEIGH_NODE, w, ret_why);
	case ADMIN_WISH_ACCEPT:
		if (node_placer(n) == NULL)
			return ERR_UNSUPPORTED;
		if (w->etcd != NULL &&
		    !etcd_endpoint_is_good(
			    w->etcd, &(struct etcd_tls){ .ca = n->options.cluster->etcd_ca })) {
			*ret_why = "invalid etcd endpoint: expected https://HOST:PORT";
			return ERR_BAD_INPUT;
		}
		n->coordinator->accept(n->coordinator, w->etcd);
		return OK;
	}
	return ERR_BAD_INPUT;
}
