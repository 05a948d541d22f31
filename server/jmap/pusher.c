/* pusher.c: tracks the accounts with subscriptions in the partitions that this loop owns, and
 * decides when each is checked.
 *
 *	idle --pusher_wake()--> ready --> being checked --> resting --> idle, or ready again
 *
 * The rest coalesces changes. Only checks of the lower priorities need a slot. Slots are freed at
 * each tick, so that a partition that does not answer cannot hold them. */
#include "server/jmap/pusher.h"

#include "server/jmap/capability.h"
#include "server/jmap/pusher_private.h"
#include "storage/base/metrics.h"
#include "storage/change/push_rows.h"

#include <assert.h>
#include <stddef.h>

enum { TICK_MILLISECONDS = 250, REST_MILLISECONDS = 400, SLOTS = 32 };

/* ---- the queues ---- */

static void move_to_queue(struct push_account *a, GQueue *queue)
{
	if (a->queue != NULL)
		g_queue_unlink(a->queue, &a->link);
	a->queue = queue;
	if (queue != NULL)
		g_queue_push_tail_link(queue, &a->link);
}

static void start_checks(struct loop_deferred *d)
{
	struct pusher *p = (struct pusher *)(void *)((char *)d - offsetof(struct pusher, start));

	for (enum push_priority i = PUSH_DIRECT; i > PUSH_NOT_DUE; i--) {
		while (p->ready[i].length > 0 && (i == PUSH_DIRECT || p->slots_used < SLOTS)) {
			struct push_account *a = g_queue_peek_head(&p->ready[i]);

			move_to_queue(a, NULL);
			if (a->ask != NULL) /* pusher_checked() will queue it again */
				continue;
			a->due = PUSH_NOT_DUE;
			a->slot_tick = i == PUSH_DIRECT ? 0 : p->tick;
			p->slots_used += i == PUSH_DIRECT ? 0 : 1;
			push_account_check(a);
		}
	}
}

static void start_checks_soon(struct pusher *p)
{
	loop_defer(front_loop(p->front), &p->start, start_checks);
}

void pusher_wake(struct push_account *a, enum push_priority priority)
{
	struct pusher *p = a->partition->pusher;

	if (priority <= a->due)
		return;
	a->due = priority;
	if (a->ask == NULL && a->queue != &p->resting) {
		move_to_queue(a, &p->ready[priority]);
		start_checks_soon(p);
	}
}

void pusher_checked(struct push_account *a, bool has_row)
{
	struct pusher *p = a->partition->pusher;

	assert(a->ask == NULL);
	if (a->slot_tick == p->tick) {
		p->slots_used--;
		start_checks_soon(p);
	}
	a->slot_tick = 0;
	if (!has_row && a->due == PUSH_NOT_DUE) {
		(void)g_hash_table_remove(a->partition->accounts, a->key);
	} else if (a->queue != &p->resting) {
		a->rest_until_ms = loop_now_ms(front_loop(p->front)) + REST_MILLISECONDS;
		move_to_queue(a, &p->resting);
	}
}

static void end_rests(struct pusher *p)
{
	struct push_account *a;

	while ((a = g_queue_peek_head(&p->resting)) != NULL &&
	       a->rest_until_ms <= loop_now_ms(front_loop(p->front)))
		move_to_queue(a, a->due == PUSH_NOT_DUE ? NULL : &p->ready[a->due]);
}

/* ---- the accounts of a partition ---- */

static void free_push_account(gpointer data)
{
	struct push_account *a = data;

	push_account_stop(a);
	move_to_queue(a, NULL);
	g_free(a->key);
	g_free(a);
}

static struct push_account *track_account(struct push_partition *part, const char *key)
{
	struct push_account *a = g_hash_table_lookup(part->accounts, key);

	if (a == NULL) {
		a = g_new0(struct push_account, 1);
		a->partition = part;
		a->key = g_strdup(key);
		a->link.data = a;
		(void)g_hash_table_insert(part->accounts, a->key, a);
	}
	return a;
}

static void wake_all(const struct push_partition *part, enum push_priority priority)
{
	GHashTableIter it;
	gpointer account;

	g_hash_table_iter_init(&it, part->accounts);
	while (g_hash_table_iter_next(&it, NULL, &account))
		pusher_wake(account, priority);
}

static void scan_page(struct push_partition *part, const char *after);

/* The partition's own row sorts first. */
static void on_scanned_page(void *data, struct ask *ask, const Tm__ReadFrame *f)
{
	struct push_partition *part = data;
	const Tm__DirectoryPage *page = f->directory;

	(void)ask;
	if (page == NULL) {
		part->scan = NULL;
		part->needs_scan = true;
		return;
	}
	for (size_t i = 0; i < page->n_entries; i++) {
		const char *key = push_row_account(page->entries[i]->key);
		const Tm__PushRow *row = page->entries[i]->row->push;

		if (key[0] != '\0')
			pusher_wake(track_account(part, key), PUSH_BACKGROUND);
		else if (row != NULL)
			part->restores = row->restores;
	}
	part->is_scanned = true;
	if (page->more)
		scan_page(part, page->entries[page->n_entries - 1]->key);
	else
		part->scan = NULL;
}

static void scan_page(struct push_partition *part, const char *after)
{
	Tm__Read *read = ask_read(part->scan, NULL, TM__READ__WHAT_DIRECTORY_SCAN);

	read->partition = part->id.v;
	read->directory_scan->prefix = push_row_key(ask_arena(part->scan), "");
	read->directory_scan->after = arena_strdup(ask_arena(part->scan), span_str(after));
	ask_send_read(part->scan, on_scanned_page, part);
}

static void release_partition(struct push_partition *part)
{
	ask_drop(&part->scan);
	g_hash_table_remove_all(part->accounts);
	part->is_owned = part->is_scanned = part->needs_scan = false;
}

static void follow_leadership(struct push_partition *part)
{
	const struct front *front = part->pusher->front;

	if (!router_owns(front_router(front), part->id)) {
		if (part->is_owned)
			release_partition(part);
		return;
	}
	if (part->scan != NULL || (part->is_owned && !part->needs_scan))
		return;
	part->is_owned = true;
	part->needs_scan = false;
	part->scan = ask_new(front_loop(front));
	scan_page(part, "");
}

/* A reload may change the VAPID key, the master users and the shared accounts. */
static void on_tick(void *data)
{
	struct pusher *p = data;
	bool is_reloaded = p->config != front_config(p->front);

	if (!router_knows(front_router(p->front), FEATURE_PUSH))
		return;
	p->config = front_config(p->front);
	for (unsigned i = 0; i < p->partition_count; i++) {
		follow_leadership(&p->partitions[i]);
		if (is_reloaded)
			wake_all(&p->partitions[i], PUSH_BACKGROUND);
	}
	p->tick++;
	p->slots_used = 0;
	end_rests(p);
	start_checks_soon(p);
}

void pusher_notice(struct pusher *p, const struct notice *n)
{
	if (p->partition_count == 0)
		return;
	if (n->kind == NOTICE_LEADER) {
		p->partitions[n->partition.v].needs_scan = true;
		return;
	}
	struct push_partition *part =
		&p->partitions[router_partition(front_router(p->front), n->account).v];
	struct push_account *a = g_hash_table_lookup(part->accounts, n->account);

	if (a != NULL)
		pusher_wake(a, PUSH_DIRECT);
	else if (n->kind == NOTICE_PUSH && part->is_scanned)
		pusher_wake(track_account(part, n->account), PUSH_DIRECT);
	else if (n->kind == NOTICE_PUSH)
		part->needs_scan = true;
	else if (n->account[0] == '/') /* it lists who shares with a group or with anyone */
		wake_all(part, PUSH_INDIRECT);
}

/* ---- life ---- */

static void stop_pusher(struct loop *l, void *data)
{
	struct pusher *p = data;

	for (unsigned i = 0; i < p->partition_count; i++) {
		release_partition(&p->partitions[i]);
		g_hash_table_destroy(p->partitions[i].accounts);
	}
	p->partition_count = 0;
	loop_undefer(l, &p->start);
	loop_timer_free(&p->ticker);
	front_client_done(&p->client);
}

/* The front notifies its oldest client last, so this one may end the others. */
static void on_front_stop(struct front_client *k, bool now)
{
	(void)now;
	stop_pusher(front_loop(k->front), k);
}

struct pusher *pusher_new(const struct pusher_options *o)
{
	static const struct front_client_ops client_ops = { .stop = on_front_stop };
	struct pusher *p = g_new0(struct pusher, 1);

	p->front = o->front;
	p->sender = o->sender;
	p->capabilities = jmap_capabilities_with(o->has_sieve, o->has_relay);
	p->subscriptions =
		metrics_gauge(front_options(o->front)->metrics, "tidemark_push_subscriptions", NULL,
			      "Push subscriptions in the partitions that this node leads.");
	p->tick = 1;
	p->partition_count = router_partitions(front_router(o->front));
	p->partitions = g_new0(struct push_partition, p->partition_count);
	for (unsigned i = 0; i < p->partition_count; i++)
		p->partitions[i] = (struct push_partition){
			.pusher = p,
			.id = { (uint16_t)i },
			.accounts = g_hash_table_new_full(g_str_hash, g_str_equal, NULL,
							  free_push_account),
		};
	front_client_init(&p->client, o->front, &client_ops, (client_id){ { 0 } });
	p->ticker = loop_timer_new(front_loop(o->front), on_tick, p);
	loop_timer_start(p->ticker, TICK_MILLISECONDS, TICK_MILLISECONDS);
	loop_on_stop(front_loop(o->front), stop_pusher, p);
	return p;
}

void pusher_free(struct pusher **p)
{
	if (*p == NULL)
		return;
	assert((*p)->partition_count == 0);
	g_free((*p)->partitions);
	explicit_bzero(&(*p)->vapid, sizeof((*p)->vapid));
	g_clear_pointer(p, g_free);
}
