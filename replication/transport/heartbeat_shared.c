/* heartbeat_shared.c: what the heartbeats' thread and the loops share (heartbeat.h): the names of
 * what we lead, the marks of what we follow, and what is known of the peers.
 *
 * Invariants:
 *   HB3  a promise is noted before the marks are read for its answer (all sequentially consistent).
 *   HB4  an exception holds the newest time that still counts for its partition. It is published
 *        before the time of the answer that excepts, and taken back after that of one that does
 *        not; a reader looks at it before and after the time. So it never takes the time of an
 *        answer that excepted the partition.
 *   HB5  a beat's send time is read before the names that it carries, and a name's time after it
 *        was entered: a beat that was sent later than the name's time carries it.
 *   HB6  who was stuck notes when it got well, then that it is; a reader takes the time of a beat
 *        first, then looks whether we are stuck, then since when not: no beat from before
 *        counts. */
#include "replication/transport/heartbeat_private.h"
#include "storage/base/bisect.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <assert.h>

/* ---- peers ---- */

/* The peer's place: where it is, or where it would be. */
static size_t place_of(const struct heartbeat *h, node_id node)
{
	size_t at = node.v * 2654435761u % HEARTBEAT_PLACES;

	for (;; at = (at + 1) % HEARTBEAT_PLACES) {
		const struct heartbeat_peer *p = atomic_load(&h->peers[at]);
		if (p == NULL || p->node.v == node.v)
			return at;
	}
}

struct heartbeat_peer *heartbeat_peer_of(const struct heartbeat *h, node_id node)
{
	return atomic_load(&h->peers[place_of(h, node)]);
}

unsigned heartbeat_peers(const struct heartbeat *h, node_id *ret)
{
	unsigned count = 0;

	for (size_t i = 0; i < HEARTBEAT_PLACES; i++) {
		const struct heartbeat_peer *p = atomic_load(&h->peers[i]);

		if (p != NULL && atomic_load(&p->present))
			ret[count++] = p->node;
	}
	return count;
}

static struct heartbeat_peer *peer_new(const struct heartbeat *h, node_id node)
{
	struct heartbeat_peer *p = g_new0(struct heartbeat_peer, 1);

	p->node = node;
	p->excepted = mem_zalloc(h->o.partitions, sizeof(*p->excepted));
	p->named = mem_zalloc(h->o.partitions, sizeof(*p->named));
	p->excepted_now = g_array_new(FALSE, FALSE, sizeof(uint16_t));
	p->named_now = g_array_new(FALSE, FALSE, sizeof(uint16_t));
	return p;
}

struct heartbeat_peer *heartbeat_peer_make(struct heartbeat *h, node_id node)
{
	(void)pthread_mutex_lock(&h->lock);
	size_t at = place_of(h, node);
	struct heartbeat_peer *p = atomic_load(&h->peers[at]);
	if (p == NULL && h->peer_count < HEARTBEAT_PEERS_MAX) {
		h->peer_count++;
		p = peer_new(h, node);
		atomic_store(&h->peers[at], p);
	}
	(void)pthread_mutex_unlock(&h->lock);
	return p;
}

void heartbeat_peer_free(struct heartbeat_peer *p)
{
	if (p == NULL)
		return;
	heartbeat_state_free(&p->state);
	heartbeat_list_free(&p->heard.list);
	g_array_free(p->excepted_now, TRUE);
	g_array_free(p->named_now, TRUE);
	free(p->excepted);
	free(p->named);
	g_free(p);
}

struct link_proof *heartbeat_proof(struct heartbeat *h, node_id peer, enum peer_lane lane)
{
	struct heartbeat_peer *p = heartbeat_peer_make(h, peer);

	assert(lane == LANE_CONTROL || lane == LANE_BULK);
	return p == NULL ? NULL : p->proofs[lane - LANE_CONTROL];
}

unsigned heartbeat_channels(const struct heartbeat *h, node_id peer, enum peer_lane lane)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, peer);

	assert(lane == LANE_CONTROL || lane == LANE_BULK);
	return p == NULL ? 1 : 1 + atomic_load(&p->more_channels[lane - LANE_CONTROL]);
}

/* ---- as a leader ---- */

static struct heartbeat_name *name_at(const struct heartbeat *h, guint i)
{
	return &g_array_index(h->names, struct heartbeat_name, i);
}

/* The first that is not below. Under the lock. */
static guint name_place(const struct heartbeat *h, partition_id p)
{
	struct bisect b = bisect_all(h->names->len);

	while (bisect_next(&b))
		bisect_go(&b, name_at(h, (guint)b.at)->partition.v < p.v);
	return (guint)b.lo;
}

static bool name_eq(const struct heartbeat_name *a, const struct heartbeat_name *b)
{
	bool same = a->version == b->version && a->lead == b->lead && a->count == b->count;

	for (unsigned i = 0; same && i < a->count; i++)
		same = a->members[i].v == b->members[i].v;
	return same;
}

void heartbeat_name(struct heartbeat *h, partition_id p, uint64_t version, enum heartbeat_lead lead,
		    const node_id *members, unsigned count)
{
	struct heartbeat_name name = {
		.partition = p, .version = version, .lead = lead, .count = count
	};

	assert(p.v < h->o.partitions && count <= HEARTBEAT_MEMBERS_MAX);
	for (unsigned i = 0; i < count; i++)
		name.members[i] = members[i];
	(void)pthread_mutex_lock(&h->lock);
	guint at = name_place(h, p);
	bool there = at < h->names->len && name_at(h, at)->partition.v == p.v;
	if (there && name_eq(name_at(h, at), &name)) {
		(void)pthread_mutex_unlock(&h->lock);
		return; /* what counts goes on to count */
	}
	atomic_store(&h->named_ms[p.v], 0);
	if (there)
		*name_at(h, at) = name;
	else
		g_array_insert_val(h->names, at, name);
	(void)pthread_mutex_unlock(&h->lock);
	if (lead == HEARTBEAT_LEADS)
		atomic_store(&h->named_ms[p.v], clock_boot_ms()); /* HB5 */
}

void heartbeat_unname(struct heartbeat *h, partition_id p)
{
	assert(p.v < h->o.partitions);
	atomic_store(&h->named_ms[p.v], 0);
	(void)pthread_mutex_lock(&h->lock);
	guint at = name_place(h, p);
	if (at < h->names->len && name_at(h, at)->partition.v == p.v)
		g_array_remove_index(h->names, at);
	(void)pthread_mutex_unlock(&h->lock);
}

uint64_t heartbeat_counted_ms(const struct heartbeat *h, node_id member, partition_id p)
{
	const struct heartbeat_peer *peer = heartbeat_peer_of(h, member);
	uint64_t named = atomic_load(&h->named_ms[p.v]);

	if (named == 0 || peer == NULL)
		return 0;
	uint64_t before = atomic_load(&peer->excepted[p.v]); /* HB4 */
	uint64_t counted = atomic_load(&peer->counted_ms);
	uint64_t after = atomic_load(&peer->excepted[p.v]);
	if (atomic_load(&h->stopped)) /* HB6 */
		return 0;
	uint64_t well = atomic_load(&h->well_ms);
	if (before != 0)
		counted = before - 1;
	else if (after != 0)
		counted = after - 1;
	return counted > named && counted > well ? counted : 0;
}

static bool has_member(const struct heartbeat_name *n, node_id node)
{
	for (unsigned i = 0; i < n->count; i++)
		if (n->members[i].v == node.v)
			return true;
	return false;
}

void heartbeat_list_names(struct heartbeat *h, node_id peer, struct heartbeat_list *ret)
{
	(void)pthread_mutex_lock(&h->lock);
	for (guint i = 0; i < h->names->len; i++) {
		const struct heartbeat_name *n = name_at(h, i);
		struct heartbeat_item item = { n->partition, n->version, n->lead != HEARTBEAT_LEADS,
					       n->lead == HEARTBEAT_GONE };

		if (has_member(n, peer))
			heartbeat_list_put(ret, item);
	}
	(void)pthread_mutex_unlock(&h->lock);
}

/* ---- as a follower ---- */

void heartbeat_mark(struct heartbeat *h, partition_id p, uint64_t adopted, bool open)
{
	assert(p.v < h->o.partitions);
	atomic_store(&h->marks[p.v], adopted << 1 | open);
}

uint64_t heartbeat_promised_ms(const struct heartbeat *h, node_id leader)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, leader);

	return p == NULL ? 0 : atomic_load(&p->promised_ms);
}

bool heartbeat_leader_stopped(const struct heartbeat *h, node_id leader, partition_id p,
			      uint64_t version)
{
	const struct heartbeat_peer *peer = heartbeat_peer_of(h, leader);

	if (peer == NULL || version == 0)
		return false;
	uint64_t named = atomic_load(&peer->named[p.v]);

	return atomic_load(&peer->stopped) || (named >> 2 == version && (named & 1) != 0);
}

bool heartbeat_leader_is_stuck(const struct heartbeat *h, node_id leader, partition_id p,
			       uint64_t version)
{
	const struct heartbeat_peer *peer = heartbeat_peer_of(h, leader);

	if (peer == NULL || version == 0)
		return false;
	return atomic_load(&peer->stopped) || atomic_load(&peer->named[p.v]) == (version << 2 | 3);
}

uint64_t heartbeat_leader_names(const struct heartbeat *h, node_id leader, partition_id p)
{
	const struct heartbeat_peer *peer = heartbeat_peer_of(h, leader);

	return peer == NULL ? 0 : atomic_load(&peer->named[p.v]) >> 2;
}

void heartbeat_list_exceptions(const struct heartbeat *h, const struct heartbeat_list *named,
			       struct heartbeat_list *ret)
{
	for (size_t i = 0; i < named->count; i++) {
		struct heartbeat_item item = named->items[i];
		uint64_t mark = item.partition.v < h->o.partitions
					? atomic_load(&h->marks[item.partition.v])
					: 0;
		bool open = (mark & 1) != 0, same = mark >> 1 == item.version;

		item.version = mark >> 1;
		item.stopped = item.gone = false;
		if (open || !same)
			heartbeat_list_put(ret, item);
	}
}

/* ---- everyone ---- */

uint64_t heartbeat_silent_since_ms(const struct heartbeat *h, node_id peer)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, peer);
	uint64_t ticked = atomic_load(&h->ticked_ms); /* first */
	uint64_t now = clock_boot_ms();

	/* Whoever woke up together with the heartbeats' thread may be here before it. */
	if (now > ticked + HEARTBEAT_MILLISECONDS + HEARTBEAT_LATE_MILLISECONDS)
		return now;
	/* Who was removed may still lead something, and is missed like a dead one. */
	if (p == NULL || !(atomic_load(&p->present) || atomic_load(&p->removed)))
		return now;
	return atomic_load(&p->silent_since_ms);
}

uint64_t heartbeat_answered_ms(const struct heartbeat *h, node_id peer)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, peer);

	return p == NULL || !atomic_load(&p->present) ? 0 : atomic_load(&p->counted_ms);
}

uint64_t heartbeat_delay_ms(const struct heartbeat *h, node_id peer)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, peer);
	uint64_t answered = heartbeat_answered_ms(h, peer), now = clock_boot_ms();

	if (answered == 0 || now < answered)
		return 0;
	uint64_t last = atomic_load(&p->round_trip_ms), best = atomic_load(&p->best_round_trip_ms);
	/* The beat after the answered one has been on its way for at least this long. */
	uint64_t pending = now - MIN(now, answered + HEARTBEAT_MILLISECONDS);
	uint64_t longest = MAX(last, pending);

	if (now - answered > last + HEARTBEAT_SILENT_MILLISECONDS)
		return 0;
	return longest - MIN(longest, best);
}

bool heartbeat_peer_boot(const struct heartbeat *h, node_id peer, struct boot_id *ret)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, peer);
	pthread_mutex_t *lock = (pthread_mutex_t *)(uintptr_t)&h->lock; /* reading takes it, too */
	bool met = false;

	if (p == NULL)
		return false;
	(void)pthread_mutex_lock(lock);
	met = p->met;
	if (met)
		*ret = p->boot;
	(void)pthread_mutex_unlock(lock);
	return met;
}

bool heartbeat_peer_leaves(const struct heartbeat *h, node_id peer)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, peer);

	return p != NULL && atomic_load(&p->leaving);
}

bool heartbeat_peer_is_stuck(const struct heartbeat *h, node_id peer)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, peer);

	return p != NULL && atomic_load(&p->stopped);
}

bool heartbeat_peer_is_full(const struct heartbeat *h, node_id peer)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, peer);

	return p != NULL && atomic_load(&p->full);
}

bool heartbeat_peer_is_scarce(const struct heartbeat *h, node_id peer)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, peer);

	return p != NULL && (atomic_load(&p->full) || atomic_load(&p->scarce));
}

void heartbeat_announce_sieve(struct heartbeat *h)
{
	assert(!h->started);
	h->has_sieve = true;
}

bool heartbeat_peer_has_sieve(const struct heartbeat *h, bool or_unheard)
{
	enum { LIVE_MILLISECONDS = 5000 }; /* outlasts a lost connection and its redial */
	uint64_t now = clock_boot_ms();

	for (size_t i = 0; i < HEARTBEAT_PLACES; i++) {
		const struct heartbeat_peer *p = atomic_load(&h->peers[i]);

		if (p == NULL)
			continue;
		/* A beat stores these two in the opposite order. */
		uint64_t since_ms = or_unheard ? atomic_load(&p->unheard_ms) : 0;

		if (since_ms == 0)
			since_ms = atomic_load(&p->sieve_ms);
		if (since_ms != 0 && now < since_ms + LIVE_MILLISECONDS)
			return true;
	}
	return false;
}

bool heartbeat_is_stopped(const struct heartbeat *h)
{
	return atomic_load(&h->stopped);
}

/* ---- what is published ---- */

/* The clock is read after the beat came, so the promise is not too short. */
void heartbeat_publish_promise(struct heartbeat_peer *p)
{
	atomic_store(&p->promised_ms, clock_boot_ms() + HEARTBEAT_PROMISE_MILLISECONDS);
}

void heartbeat_publish_boot(struct heartbeat *h, struct heartbeat_peer *p,
			    const struct boot_id *boot)
{
	(void)pthread_mutex_lock(&h->lock);
	p->met = boot != NULL;
	if (boot != NULL)
		p->boot = *boot;
	(void)pthread_mutex_unlock(&h->lock);
}

void heartbeat_publish_silence(struct heartbeat_peer *p)
{
	atomic_store(&p->silent_since_ms, heartbeat_state_silent_since(&p->state));
}

static bool array_has(const GArray *sorted, uint16_t v)
{
	struct bisect b = bisect_all(sorted->len);

	while (bisect_next(&b))
		bisect_go(&b, g_array_index(sorted, uint16_t, b.at) < v);
	return b.lo < sorted->len && g_array_index(sorted, uint16_t, b.lo) == v;
}

/* Entries of `table` for what was in *now and is not in `next`, which takes its place, go. */
static void replace_entries(_Atomic uint64_t *table, GArray **now, GArray *next)
{
	for (guint i = 0; i < (*now)->len; i++) {
		uint16_t v = g_array_index(*now, uint16_t, i);
		if (!array_has(next, v))
			atomic_store(&table[v], 0);
	}
	g_array_free(*now, TRUE);
	*now = next;
}

/* HB4. */
void heartbeat_publish_answer(const struct heartbeat *h, struct heartbeat_peer *p)
{
	GArray *next = g_array_new(FALSE, FALSE, sizeof(uint16_t));

	for (size_t i = 0; i < p->state.excepted_count; i++) {
		const struct heartbeat_exception *e = &p->state.excepted[i];
		if (e->partition.v >= h->o.partitions)
			continue;
		atomic_store(&p->excepted[e->partition.v], e->counted_ms + 1);
		g_array_append_val(next, e->partition.v);
	}
	atomic_store(&p->counted_ms, p->state.answered_ms);
	atomic_store(&p->round_trip_ms, p->state.round_trip_ms);
	atomic_store(&p->best_round_trip_ms, p->state.best_round_trip_ms);
	replace_entries(p->excepted, &p->excepted_now, next);
}

/* Nothing counts any more. What was excepted stays so until an answer says otherwise (HB4). */
void heartbeat_publish_nothing(struct heartbeat_peer *p)
{
	atomic_store(&p->counted_ms, 0);
	for (guint i = 0; i < p->excepted_now->len; i++)
		atomic_store(&p->excepted[g_array_index(p->excepted_now, uint16_t, i)], 1);
	atomic_store(&p->stopped, false);
	atomic_store(&p->leaving, false);
	atomic_store(&p->full, false);
	atomic_store(&p->scarce, false);
	atomic_store(&p->lane_report, 0);
	lane_health_restart(p);
	replace_entries(p->named, &p->named_now, g_array_new(FALSE, FALSE, sizeof(uint16_t)));
	heartbeat_publish_silence(p);
}

void heartbeat_publish_beat(const struct heartbeat *h, struct heartbeat_peer *p,
			    const struct heartbeat_list *l)
{
	GArray *next = g_array_new(FALSE, FALSE, sizeof(uint16_t));

	for (size_t i = 0; i < l->count; i++) {
		const struct heartbeat_item *item = &l->items[i];

		if (item->partition.v >= h->o.partitions)
			continue;
		atomic_store(&p->named[item->partition.v],
			     item->version << 2 | (uint64_t)item->gone << 1 | item->stopped);
		g_array_append_val(next, item->partition.v);
	}
	replace_entries(p->named, &p->named_now, next);
	atomic_store(&p->stopped, p->state.stopped);
	atomic_store(&p->leaving, p->state.leaving);
	atomic_store(&p->full, p->state.full);
	atomic_store(&p->scarce, p->state.scarce);
}
