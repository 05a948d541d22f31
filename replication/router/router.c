/* router.c: whose a partition is, and what happens when somebody else leads it. Ops go through
 * router_op.c, reads through router_read.c, watches through router_watch.c.
 *
 * What a node knows of who leads may be old, or nothing: then what is asked waits, and is asked
 * again when something newer is heard, and every ROUTER_REFUSED_MILLISECONDS. That is heard from
 * the coordinator, from this node's own replicas, and from who was asked in vain; so a node that
 * alone cannot reach the coordinator follows the others all the same. */
#include "replication/partition/owner.h"
#include "replication/partition/peers.h"
#include "replication/router/admission.h"
#include "replication/router/router_private.h"
#include "replication/transport/heartbeat.h"
#include "replication/transport/peer_protocol.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/random.h"

#include <assert.h>
#include <string.h>

char *router_system_account(const struct router *r, unsigned partition, const char *identifier)
{
	if (partition >= r->node->partition_count)
		return NULL;
	return node_system_account(r->node, (partition_id){ (uint16_t)partition }, identifier);
}

uint64_t router_reader(const struct router *r, const Tm__Asker *asker)
{
	return node_reader(r->node, asker);
}

/* ---- who owns what ---- */

partition_id router_partition(const struct router *r, const char *account)
{
	return node_partition_of(r->node, account);
}

unsigned router_partitions(const struct router *r)
{
	return r->node->partition_count;
}

node_id router_leader(const struct router *r, partition_id p)
{
	return map_leader(r->map, p);
}

static unsigned owner_loop(const struct router *r, partition_id p)
{
	return p.v % r->node->loop_count;
}

/* A node alone leads everything (the back end `local` of the coordinator). */
static void lead_all(struct router *r)
{
	struct configuration c = { .version = 1, .leader = { r->node->db->identity.node } };

	for (unsigned i = 0; i < r->node->partition_count; i++)
		map_note(r->map, (partition_id){ (uint16_t)i }, &c);
}

static bool is_led_here(const struct router *r, partition_id p)
{
	return map_leader(r->map, p).v == r->node->db->identity.node;
}

unsigned router_next_led(const struct router *r, unsigned from)
{
	while (from < router_partitions(r) && !is_led_here(r, (partition_id){ (uint16_t)from }))
		from++;
	return from;
}

bool router_owns(const struct router *r, partition_id p)
{
	return owner_loop(r, p) == r->index && is_led_here(r, p);
}

struct peer_address router_target(const struct router *r, partition_id p, node_id node)
{
	if (node.v == r->node->db->identity.node)
		return (struct peer_address){ .loop = owner_loop(r, p) };
	return (struct peer_address){ .node = node };
}

bool router_remembers(const struct router *r)
{
	return node_remembers(r->node);
}

bool router_knows(const struct router *r, enum feature f)
{
	return node_knows(r->node, f);
}

int router_owner_loop(const struct router *r, const char *account)
{
	if (r->node->options.route_remote)
		return -1;
	return (int)owner_loop(r, router_partition(r, account));
}

bool router_leads_account(const struct router *r, const char *account)
{
	return is_led_here(r, router_partition(r, account));
}

struct partition *router_here(const struct router *r, partition_id p)
{
	if (r->node->options.route_remote || !is_led_here(r, p) || owner_loop(r, p) != r->index)
		return NULL;
	return r->node->owners[r->index]->partitions[p.v];
}

static bool is_silent(const struct router *r, node_id node)
{
	const struct peers *peers = r->node->peers;

	return peers != NULL && node.v != r->node->db->identity.node &&
	       clock_boot_ms() >= heartbeat_silent_since_ms(peers_heartbeat(peers), node) +
					  HEARTBEAT_SILENT_MILLISECONDS;
}

bool router_misses_member(const struct router *r, partition_id p)
{
	node_id leader = map_leader(r->map, p);

	for (unsigned i = 0; i < map_followers(r->map, p); i++)
		if (is_silent(r, map_other(r->map, p, i)))
			return true;
	return leader.v == 0 || is_silent(r, leader);
}

uint64_t router_heartbeat_delay_ms(const struct router *r, partition_id p)
{
	if (r->node->peers == NULL)
		return 0;
	const struct heartbeat *h = peers_heartbeat(r->node->peers);
	uint64_t longest = heartbeat_delay_ms(h, map_leader(r->map, p));

	for (unsigned i = 0; i < map_followers(r->map, p); i++) {
		uint64_t delay = heartbeat_delay_ms(h, map_other(r->map, p, i));

		longest = MAX(longest, delay);
	}
	return longest;
}

bool router_is_throttling(const struct router *r, partition_id p)
{
	return r->node->admission != NULL &&
	       admission_is_moving(r->node->admission, map_leader(r->map, p), p,
				   loop_now_ms(r->loop));
}

node_id router_whom(struct router *r, partition_id p, node_id refused, uint64_t tried)
{
	node_id leader = map_leader(r->map, p);
	bool in_vain = leader.v == refused.v && map_version(r->map, p) == tried;

	if (leader.v == 0 || (!in_vain && !is_silent(r, leader)))
		return leader;
	for (unsigned i = 0; i < CONFIGURATION_OTHERS_MAX; i++) {
		node_id other = map_other(r->map, p, r->asked_instead++ % CONFIGURATION_OTHERS_MAX);

		/* Our own replica has told what it knows. */
		if (other.v != 0 && other.v != r->node->db->identity.node && !is_silent(r, other))
			return other;
	}
	return leader;
}

uint64_t router_repeat_ms(const struct router *r)
{
	return r->node->options.lossy ? ROUTER_LOSSY_MILLISECONDS : ROUTER_REPEAT_MILLISECONDS;
}

/* ---- another leads ---- */

void router_look(struct router *r)
{
	r->look = true;
	loop_mark(r->loop, LOOP_ANSWER);
}

uint64_t router_try_again_ms(struct router *r, partition_id p, uint64_t tried)
{
	if (map_version(r->map, p) <= tried)
		return loop_now_ms(r->loop) + ROUTER_REFUSED_MILLISECONDS;
	router_look(r);
	return loop_now_ms(r->loop);
}

static bool hear(struct router *r, partition_id p, const struct configuration *c)
{
	node_id before = map_leader(r->map, p);

	if (c->leader.v == 0 || !map_note(r->map, p, c))
		return false;
	router_move_ops(r, p, c->leader.v != before.v);
	router_move_reads(r, p);
	if (c->leader.v != before.v)
		router_move_watches(r, p);
	return true;
}

bool router_hear(struct router *r, partition_id p, uint64_t version, node_id leader)
{
	return hear(r, p, &(struct configuration){ .version = version, .leader = leader });
}

void router_note(struct router *r, partition_id p, const struct configuration *c)
{
	loop_assert_mine(r->loop);
	(void)hear(r, p, c);
}

void router_signed_out(struct router *r, partition_id p, account_id a, uint64_t credentials)
{
	loop_assert_mine(r->loop);
	r->sink->signed_out(r->front, p, a, credentials);
}

void router_abandon(struct router *r)
{
	loop_assert_mine(r->loop);
	r->abandoned = true;
	router_abandon_ops(r);
	router_abandon_reads(r);
}

struct sent_chunks *router_sent_chunks(const struct router *r)
{
	return r->node->sent_chunks;
}

unsigned router_upload_window(const struct router *r)
{
	return r->node->options.cluster == NULL ? UPLOAD_WIDE_WINDOW_CHUNKS : r->upload_window;
}

uint64_t router_now_ms(const struct router *r)
{
	return loop_now_ms(r->loop);
}

void router_chunk_answered(struct router *r, uint64_t sent_ms)
{
	if (router_now_ms(r) > sent_ms + UPLOAD_PROMPT_MILLISECONDS)
		r->upload_window = MAX(r->upload_window - 1, UPLOAD_WINDOW_CHUNKS);
	else
		r->upload_window = MIN(r->upload_window + 1, UPLOAD_WIDE_WINDOW_CHUNKS);
}

unsigned router_outstanding(const struct router *r)
{
	return atomic_load(&r->outstanding);
}

/* ---- frames, phases, time ---- */

void router_take_frame(struct router *r, struct peer_frame *f)
{
	loop_assert_mine(r->loop);
	switch ((int)f->kind) {
	case PEER_OP_RESULT: router_take_op_result(r, f); break;
	case PEER_READ_FRAME: router_take_read_frame(r, f); break;
	case PEER_READ_STATE: router_take_read_state(r, f); break;
	case PEER_LEADER:
		if (f->partition.v < r->node->partition_count)
			(void)router_hear(r, f->partition, f->number,
					  (node_id){ (uint32_t)f->modseq });
		break;
	case PEER_HINT: router_take_hint(r, f); break;
	default: break;
	}
}

static void look(struct router *r, uint64_t now_ms)
{
	router_tick_ops(r, now_ms);
	router_tick_reads(r, now_ms);
}

static void answer(struct loop *l, void *data)
{
	struct router *r = data;

	if (r->look) {
		r->look = false;
		look(r, loop_now_ms(l));
	}
	router_answer_refused_ops(r);
	router_answer_ended_reads(r);
}

static void tick(void *data)
{
	struct router *r = data;
	uint64_t now_ms = clock_boot_ms();

	look(r, now_ms);
	router_tick_outages(r, now_ms);
	router_tick_watches(r, now_ms);
	feed_cache_tick(r->feeds, now_ms);
}

static uint64_t tick_ms(const struct node *n)
{
	return n->options.lossy             ? ROUTER_LOSSY_MILLISECONDS
	       : n->options.cluster != NULL ? ROUTER_CLUSTER_TICK_MILLISECONDS
					    : ROUTER_TICK_MILLISECONDS;
}

/* ---- life ---- */

static void on_stop(struct loop *l, void *data)
{
	struct router *r = data;

	(void)l;
	loop_timer_free(&r->tick);
}

struct router *router_new(struct node *n, struct loop *l, void *front)
{
	struct router *r = g_new0(struct router, 1);

	r->node = n;
	r->loop = l;
	r->index = loop_index(l);
	r->front = front;
	r->sink = n->sink;
	r->ops_by_request = g_hash_table_new(g_int64_hash, g_int64_equal);
	r->reads_by_request = g_hash_table_new(g_int64_hash, g_int64_equal);
	r->watches = router_watches_new();
	r->feeds = feed_cache_new();
	r->map = map_new(n->partition_count);
	router_outages_init(r);
	if (n->options.cluster == NULL)
		lead_all(r);
	random_fill(&r->last_request, sizeof(r->last_request));
	r->header_seed = r->last_request;
	r->last_request >>= 1; /* far from its end */
	r->upload_window = UPLOAD_WINDOW_CHUNKS;
	arena_init_large(&r->arena);
	loop_add_phase(l, LOOP_ANSWER, answer, r);
	r->tick = loop_timer_new(l, tick, r);
	loop_timer_start(r->tick, tick_ms(n), tick_ms(n));
	loop_on_stop(l, on_stop, r);
	return r;
}

void router_free(struct router **rr)
{
	struct router *r = *rr;

	if (r == NULL)
		return;
	g_hash_table_destroy(r->ops_by_request);
	g_hash_table_destroy(r->reads_by_request);
	g_hash_table_destroy(r->watches);
	feed_cache_free(&r->feeds);
	map_free(&r->map);
	router_outages_free(r);
	arena_free(&r->arena);
	g_free(r);
	*rr = NULL;
}
