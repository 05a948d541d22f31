/* router_outage.c: since when each partition has been unavailable, and how long a command may
 * therefore still wait for it (O11, O12).
 *
 * A partition is *suspected* when one of its members is silent, or a request has to be repeated.
 * Any answer ends the suspicion. If none arrives, the loop that owns the partition sends probes:
 * reads that the leader, of any release, answers from memory as soon as it has its lease. A
 * suspicion that lasts is thus an outage, whether or not clients send requests.
 *
 * Thread: each router's loop. All loops share the time of the suspicion, which the owner holds. */
#include "replication/router/router_private.h"
#include "storage/base/loop.h"

#include <assert.h>

enum {
	SCAN_MILLISECONDS = 250,
	PROBE_AFTER_MILLISECONDS = 3000, /* A failover normally ends the suspicion earlier. */
	/* The leader may be back although no probe has found that out yet. */
	READ_MIN_MILLISECONDS = 250,
	/* An op that is sent must be withdrawn, which takes longer than to refuse it. */
	OP_MIN_MILLISECONDS = 2000,
	/* A command sends its next op within this time after the last one has failed. */
	NEXT_OP_MILLISECONDS = 2000,
	RECENT_MILLISECONDS = 10000, /* The partitions of one outage resume within this time. */
};

struct probe {
	struct read_call call; /* first */
	Tm__ReadNode what;
};

struct outage {
	_Atomic uint64_t since_ms; /* 0: not suspected. Only the owner's is used, like its probe. */
	struct probe *probe;       /* NULL: none is outstanding */
	_Atomic uint64_t ended_ms, length_ms; /* of the longest recent one; also the owner's */
	uint64_t op_timeout_ms; /* when an op of this loop last reached its deadline, or 0 */
};

static struct outage *shared_outage(const struct router *r, partition_id p)
{
	assert(p.v < r->node->partition_count);
	return &r->node->routers[p.v % r->node->loop_count]->outages[p.v];
}

static uint64_t suspected_since_ms(const struct router *r, partition_id p)
{
	return atomic_load_explicit(&shared_outage(r, p)->since_ms, memory_order_relaxed);
}

/* ---- evidence ---- */

/* Both causes of a suspicion take ROUTER_REPEAT_MILLISECONDS to show. */
void router_suspect(struct router *r, partition_id p, uint64_t now_ms)
{
	uint64_t none = 0;

	if (r->node->options.cluster != NULL && suspected_since_ms(r, p) == 0)
		(void)atomic_compare_exchange_strong(&shared_outage(r, p)->since_ms, &none,
						     now_ms - ROUTER_REPEAT_MILLISECONDS);
}

/* Returns the length of the partition's longest recent outage, or 0. */
static uint64_t recent_outage_ms(const struct router *r, const struct outage *o)
{
	return loop_now_ms(r->loop) < o->ended_ms + RECENT_MILLISECONDS ? o->length_ms : 0;
}

/* Two loops may race to record the end, and either will do. */
void router_note_answer(struct router *r, partition_id p)
{
	uint64_t since_ms = suspected_since_ms(r, p);

	if (since_ms == 0)
		return;
	struct outage *o = shared_outage(r, p);
	uint64_t now_ms = loop_now_ms(r->loop);

	if (now_ms > since_ms + recent_outage_ms(r, o)) {
		o->length_ms = now_ms - since_ms;
		o->ended_ms = now_ms;
	}
	o->since_ms = 0;
}

void router_note_op_done(struct router *r, partition_id p)
{
	r->outages[p.v].op_timeout_ms = 0;
	router_note_answer(r, p);
}

void router_note_op_timeout(struct router *r, partition_id p)
{
	r->outages[p.v].op_timeout_ms = loop_now_ms(r->loop);
}

/* ---- deadlines ---- */

static uint64_t command_deadline_ms(uint64_t command_ms)
{
	return command_ms + ROUTER_WAIT_MILLISECONDS;
}

uint64_t router_give_up_ms(const struct router *r, partition_id p, uint64_t not_before_ms)
{
	uint64_t since_ms = suspected_since_ms(r, p);

	return since_ms == 0 ? UINT64_MAX : MAX(not_before_ms, since_ms + ROUTER_WAIT_MILLISECONDS);
}

uint64_t router_read_patience_ms(const struct router *r, partition_id p, uint64_t command_ms)
{
	uint64_t now_ms = loop_now_ms(r->loop), until_ms = command_deadline_ms(command_ms);

	if (router_give_up_ms(r, p, until_ms) <= now_ms && router_misses_member(r, p))
		return now_ms;
	return MAX(until_ms, now_ms + READ_MIN_MILLISECONDS);
}

/* A partition may answer reads, and so the probes, but commit nothing (R16). */
static bool follows_op_timeout(const struct router *r, partition_id p, uint64_t command_ms)
{
	uint64_t timeout_ms = r->outages[p.v].op_timeout_ms;

	return command_deadline_ms(command_ms) <= timeout_ms &&
	       loop_now_ms(r->loop) < timeout_ms + NEXT_OP_MILLISECONDS;
}

/* Returns how long an op may wait. The time that its command may just have spent in an outage of
 * the partition is deducted, because often only reads resume. */
static uint64_t op_wait_ms(const struct router *r, partition_id p, uint64_t command_ms)
{
	const struct outage *o = shared_outage(r, p);
	uint64_t length_ms = recent_outage_ms(r, o), ended_ms = o->ended_ms;
	uint64_t spent_ms = ended_ms > command_ms ? MIN(length_ms, ended_ms - command_ms) : 0;

	return ROUTER_WAIT_MILLISECONDS -
	       MIN(spent_ms, ROUTER_WAIT_MILLISECONDS - OP_MIN_MILLISECONDS);
}

uint64_t router_op_deadline_ms(const struct router *r, partition_id p, uint64_t command_ms)
{
	uint64_t now_ms = loop_now_ms(r->loop);
	uint64_t give_up_ms = router_give_up_ms(r, p, command_deadline_ms(command_ms));

	if (give_up_ms < now_ms + OP_MIN_MILLISECONDS || follows_op_timeout(r, p, command_ms))
		return 0;
	return MIN(give_up_ms, now_ms + op_wait_ms(r, p, command_ms));
}

/* ---- probes ---- */

/* Like any other read, it has ended the suspicion if it was answered. */
static void on_probe_ended(struct read_call *c, const Tm__ReadFrame *f)
{
	struct outage *o = &c->router->outages[c->read.partition];

	assert(c == &o->probe->call);
	if (f->end)
		g_clear_pointer(&o->probe, g_free);
}

static void send_probe(struct router *r, partition_id p)
{
	struct probe *probe = g_new0(struct probe, 1);

	tm__read__init(&probe->call.read);
	tm__read_node__init(&probe->what);
	probe->call.read.partition = p.v;
	probe->call.read.what_case = TM__READ__WHAT_NODE;
	probe->call.read.node = &probe->what;
	probe->call.frame = on_probe_ended;
	probe->call.is_probe = true;
	r->outages[p.v].probe = probe;
	router_read(r, &probe->call);
}

void router_tick_outages(struct router *r, uint64_t now_ms)
{
	if (r->node->options.cluster == NULL || r->abandoned || now_ms < r->scan_outages_ms)
		return;
	r->scan_outages_ms = now_ms + SCAN_MILLISECONDS;
	for (unsigned i = r->index; i < r->node->partition_count; i += r->node->loop_count) {
		partition_id p = { (uint16_t)i };
		uint64_t since_ms = suspected_since_ms(r, p);

		if (since_ms == 0 && router_misses_member(r, p))
			router_suspect(r, p, now_ms);
		if (since_ms != 0 && now_ms >= since_ms + PROBE_AFTER_MILLISECONDS &&
		    r->outages[i].probe == NULL)
			send_probe(r, p);
	}
}

/* ---- life ---- */

void router_outages_init(struct router *r)
{
	r->outages = g_new0(struct outage, r->node->partition_count);
}

void router_outages_free(struct router *r)
{
	for (unsigned i = 0; i < r->node->partition_count; i++)
		g_free(r->outages[i].probe);
	g_clear_pointer(&r->outages, g_free);
}
