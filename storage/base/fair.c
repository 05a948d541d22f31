#include "storage/base/fair.h"

#include "storage/base/metrics.h"

#include <assert.h>

enum {
	/* FS2: n greedy clients leave about the fourth root of 1/n of the second half free. */
	FREE_ROOM_PARTS = 4,
	GROUP_RESERVE_PARTS = 8, /* FS3, as is the next */
	SMALL_CLAIM_PARTS = 256,
};

/* The root, a lane, a group or a client. */
struct fair_share {
	struct fair_share *parent;
	uint64_t id;
	size_t held, claims;
	size_t groups, clients; /* of a lane */
	GQueue queue;           /* a client's items; otherwise the children that have items */
	GList turn;             /* in the parent's queue */
};

struct fair_pool {
	struct fair_limits limits;
	struct fair_share root, lanes[FAIR_LANES];
	GHashTable *shares;               /* the set of groups and clients */
	struct counter *_Atomic refusals; /* fair_measure() sets it without the owner's lock */
};

/* ---- the tree ---- */

static guint hash_share(gconstpointer share)
{
	const struct fair_share *s = share;

	return (guint)(s->id + 31 * s->parent->id);
}

static gboolean is_same_share(gconstpointer one, gconstpointer other)
{
	const struct fair_share *a = one, *b = other;

	return a->parent == b->parent && a->id == b->id;
}

static struct fair_share *find_child(const struct fair_pool *p, const struct fair_share *parent,
				     uint64_t id)
{
	const struct fair_share wanted = { .parent = (struct fair_share *)(uintptr_t)parent,
					   .id = id };

	return parent == NULL || parent->claims == 0 ? NULL
						     : g_hash_table_lookup(p->shares, &wanted);
}

static struct fair_share *find_client(const struct fair_pool *p, struct fair_key key)
{
	return find_child(p, find_child(p, &p->lanes[key.lane], key.group), key.client);
}

static struct fair_share *ensure_child(struct fair_pool *p, struct fair_share *parent, uint64_t id)
{
	struct fair_share *s = find_child(p, parent, id);

	if (s == NULL) {
		s = g_new(struct fair_share, 1);
		*s = (struct fair_share){ .parent = parent, .id = id, .turn.data = s };
		(void)g_hash_table_add(p->shares, s);
	}
	return s;
}

struct fair_pool *fair_new(const struct fair_limits *limits)
{
	struct fair_pool *p = g_new0(struct fair_pool, 1);

	if (limits != NULL)
		p->limits = *limits;
	for (unsigned i = 0; i < FAIR_LANES; i++)
		p->lanes[i] = (struct fair_share){ &p->root, .id = i, .turn.data = &p->lanes[i] };
	p->shares = g_hash_table_new_full(hash_share, is_same_share, g_free, NULL);
	return p;
}

void fair_free(struct fair_pool **p)
{
	if (*p != NULL)
		g_hash_table_destroy((*p)->shares);
	g_clear_pointer(p, g_free);
}

void fair_measure(struct fair_pool *p, struct metrics *m, const char *name)
{
	char labels[64];

	(void)g_snprintf(labels, sizeof(labels), "pool=\"%s\"", name);
	p->refusals = metrics_counter(m, "tidemark_pool_refusals_total", labels,
				      "Requests that were refused because their client had used up "
				      "its share of a `pool`.");
}

/* ---- room ---- */

/* FS2. `s` is NULL or one of `count` holders. Large first claims leave room for small ones. */
static bool is_within_share(const struct fair_share *s, size_t count, size_t amount, size_t room,
			    size_t modest)
{
	if (s == NULL || s->held + amount <= modest)
		return room > 0 && amount <= MAX(room / FREE_ROOM_PARTS, 1);
	return (s->held + amount) * count <= room / FREE_ROOM_PARTS;
}

bool fair_fits(const struct fair_pool *p, struct fair_key key, size_t amount)
{
	const struct fair_lane_limits *l = &p->limits.lanes[key.lane];
	const struct fair_share *lane = &p->lanes[key.lane];
	bool is_ample = lane->held + amount <= l->capacity / 2;

	if (is_ample && l->client_max == 0)
		return true;
	const struct fair_share *group = find_child(p, lane, key.group);
	const struct fair_share *client = find_child(p, group, key.client);
	size_t room = l->capacity - MIN(lane->held, l->capacity);

	if (l->client_max != 0 && (client == NULL ? 0 : client->held) + amount > l->client_max)
		return false;
	if (amount > MAX(l->capacity / SMALL_CLAIM_PARTS, 1) ||
	    !is_within_share(group, lane->groups, amount, room, l->modest))
		room -= MIN(room, l->capacity / GROUP_RESERVE_PARTS);
	return is_ample || is_within_share(client, lane->clients, amount, room, l->modest);
}

struct fair_share *fair_force(struct fair_pool *p, struct fair_key key, size_t amount)
{
	struct fair_share *lane = &p->lanes[key.lane];
	struct fair_share *group = ensure_child(p, lane, key.group);
	struct fair_share *client = ensure_child(p, group, key.client);

	lane->groups += group->claims == 0;
	lane->clients += client->claims == 0;
	for (struct fair_share *s = client; s != &p->root; s = s->parent) {
		s->held += amount;
		s->claims++;
	}
	return client;
}

struct fair_share *fair_claim(struct fair_pool *p, struct fair_key key, size_t amount)
{
	if (fair_fits(p, key, amount))
		return fair_force(p, key, amount);
	counter_add(p->refusals, 1);
	return NULL;
}

void fair_release(struct fair_pool *p, struct fair_share **share, size_t amount)
{
	struct fair_share *client = g_steal_pointer(share);

	if (client == NULL)
		return;
	struct fair_share *group = client->parent, *lane = group->parent;

	assert(lane->parent == &p->root);
	assert(client->held >= amount && client->claims > client->queue.length);
	for (struct fair_share *s = client; s != &p->root; s = s->parent) {
		s->held -= amount;
		s->claims--;
	}
	if (client->claims == 0) {
		assert(client->held == 0);
		lane->clients--;
		(void)g_hash_table_remove(p->shares, client);
	}
	if (group->claims == 0) {
		lane->groups--;
		(void)g_hash_table_remove(p->shares, group);
	}
}

/* ---- turns ---- */

void fair_enqueue(struct fair_item *item, struct fair_share *share, void *request)
{
	assert(request != NULL && share->claims > share->queue.length);
	*item = (struct fair_item){ .link.data = request, .share = share };
	g_queue_push_tail_link(&share->queue, &item->link);
	for (struct fair_share *s = share; s->parent != NULL && s->queue.length == 1; s = s->parent)
		g_queue_push_tail_link(&s->parent->queue, &s->turn);
}

void fair_dequeue(struct fair_item *item)
{
	g_queue_unlink(&item->share->queue, &item->link);
	for (struct fair_share *s = item->share; s->parent != NULL; s = s->parent) {
		g_queue_unlink(&s->parent->queue, &s->turn);
		if (s->queue.length > 0)
			g_queue_push_tail_link(&s->parent->queue, &s->turn);
	}
}

struct turn_search {
	fair_rank *rank;
	void *data;
	uint64_t lowest;
	void *request;
};

static void search_group(const struct fair_share *group, struct turn_search *s)
{
	for (const GList *l = group->queue.head; l != NULL && s->lowest > 0; l = l->next) {
		const struct fair_share *client = l->data;
		const struct fair_item *first = (const struct fair_item *)client->queue.head;
		uint64_t rank = s->rank(first, s->data);

		if (rank == FAIR_SKIP_GROUP)
			return;
		if (rank < s->lowest) {
			s->lowest = rank;
			s->request = first->link.data;
		}
	}
}

void *fair_next(const struct fair_pool *p, fair_rank *rank, void *data)
{
	struct turn_search s = { rank, data, FAIR_SKIP_CLIENT, NULL };

	for (const GList *l = p->root.queue.head; l != NULL; l = l->next) {
		const struct fair_share *lane = l->data;

		for (const GList *g = lane->queue.head; g != NULL && s.lowest > 0; g = g->next)
			search_group(g->data, &s);
	}
	return s.request;
}

struct fair_key fair_item_key(const struct fair_item *item)
{
	const struct fair_share *group = item->share->parent;

	return (struct fair_key){ (enum fair_lane)group->parent->id, group->id, item->share->id };
}

uint64_t fair_least_busy(const struct fair_item *item, void *workers)
{
	const struct fair_key key = fair_item_key(item);

	if (key.lane == FAIR_SERVER)
		return 0;
	if (workers == NULL || fair_fits(workers, key, 1))
		return item->share->claims - item->share->queue.length;
	/* If not even a first claim fits, no claim of that group does. */
	return find_client(workers, key) == NULL ? FAIR_SKIP_GROUP : FAIR_SKIP_CLIENT;
}
