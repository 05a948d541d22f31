/* partition.c: a partition's life, and its way through replica and log: see partition.h. */
#include "replication/partition/janitor.h"
#include "replication/partition/load.h"
#include "replication/partition/owner.h"
#include "replication/partition/partition_health.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/read.h"
#include "replication/partition/renumber.h"
#include "replication/partition/repair_link.h"
#include "replication/partition/shared.h"
#include "replication/partition/snapshot.h"
#include "replication/partition/standby_feed.h"
#include "replication/replica/config_row.h"
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mistakes.h"
#include "storage/change/apply.h"
#include "storage/change/batch.h"
#include "storage/change/watch.h"
#include "storage/erase/aside_keeper.h"
#include "storage/erase/eraser.h"

#include <assert.h>

enum {
	DEDUP_MEMORY_MILLISECONDS = 120 * 1000, /* longer than any op is repeated */
	MANY_READS = 4,
};

/* ---- life ---- */

struct partition *partition_new(struct owner *o, partition_id id)
{
	struct partition *p = g_new0(struct partition, 1);

	p->id = id;
	p->owner = o;
	p->dedup = dedup_new();
	p->standby = standby_feed_new();
	accounts_open(&p->accounts);
	load_threads_at_once(p);
	p->system_names = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
	p->janitor = janitor_new(p, &o->node->options.janitor);
	tail_reset(&p->tail, (log_seq){ 0 });
	return p;
}

void partition_free(struct partition **pp)
{
	struct partition *p = *pp;

	if (p == NULL)
		return;
	while (p->flight_first != NULL) {
		struct batch *b = p->flight_first;

		p->flight_first = b->next;
		b->touched = NULL;
		b->touched_accounts = NULL;
		batch_give_back(&p->owner->pool, b);
	}
	accounts_close(&p->accounts);
	g_hash_table_destroy(p->system_names);
	tail_free(&p->tail);
	entry_group_free(&p->group);
	dedup_free(&p->dedup);
	janitor_free(&p->janitor);
	renumber_free(&p->renumber);
	snapshot_free(&p->snapshot);
	standby_feed_free(&p->standby);
	g_free(p);
	*pp = NULL;
}

bool partition_recovered(const struct partition *p)
{
	return p->replica.state == REPLICA_LEADING && p->renumber == NULL;
}

/* ---- accounts ---- */

struct account *partition_account(struct partition *p, const char *name)
{
	return accounts_get(&p->accounts, name, owner_now_ms(p->owner));
}

void partition_turn(struct partition *p)
{
	partition_answer_unproven(p);
	partition_evaluate(p);
	if (p->reads_waiting >= MANY_READS) /* the disk works while they are answered */
		loop_send_now(p->owner->loop, log_inbox(p->owner->node->db->log));
	read_turn(p);
}

/* W3: what no loader needs any more goes. */
static void partition_on_flushed(struct partition *p)
{
	uint64_t flushed = atomic_load(&p->flush.flushed_seq);

	if (atomic_load(&p->flush.error) != OK && !p->stopped)
		partition_stop(p, "rows", atomic_load(&p->flush.error));
	tail_drop(&p->tail, (log_seq){ load_lowest_hold(p, flushed) });
	owner_ready(p->owner, p);
}

static void on_flushed(struct flush_partition *f, void *receiver)
{
	struct partition *p = (struct partition *)((char *)f - offsetof(struct partition, flush));

	(void)receiver;
	partition_on_flushed(p);
}

/* What is in the state already is kept for followers that were away. */
static void find_versions(const struct partition_start *s, struct log_versions *ret)
{
	const struct log_runs *kept = &s->kept;

	log_versions_reset(ret, kept->base);
	for (unsigned i = 0; i < kept->count; i++) {
		bool last = i + 1 == kept->count;
		uint64_t end = last ? s->applied.seq.v : kept->first[i + 1].seq.v - 1;

		while (ret->last.v < end)
			log_versions_add(ret, kept->first[i].version);
	}
	for (guint i = 0; i < s->entries->len; i++) {
		const struct log_entry *e = g_ptr_array_index(s->entries, i);

		if (e->seq.v > ret->last.v)
			log_versions_add(ret, e->version);
	}
}

/* What was in the log; with the mistake "apply-twice" it begins with what is applied already. */
static void fill_tail(struct partition *p, struct partition_start *s)
{
	uint64_t first = s->applied.seq.v + 1;

	if (s->entries->len > 0)
		first = ((const struct log_entry *)g_ptr_array_index(s->entries, 0))->seq.v;
	tail_reset(&p->tail, (log_seq){ first - 1 });
	for (guint i = 0; i < s->entries->len; i++)
		tail_push(&p->tail, g_ptr_array_index(s->entries, i));
	p->apply_next = (log_seq){ first };
	p->replay_to = tail_end(&p->tail).v;
	g_ptr_array_free(s->entries, TRUE);
	s->entries = NULL;
}

static void register_at_flusher(struct partition *p, struct pgen pgen)
{
	const struct node *n = p->owner->node;

	p->flush = (struct flush_partition){
		.p = pgen,
		.home = loop_inbox(p->owner->loop),
		.flushed = on_flushed,
		.keeps_log = n->peers != NULL || standby_feed_is_on(p),
	};
	int rc = flusher_register(n->db->flusher, &p->flush);
	if (rc != OK)
		partition_stop(p, "partition row", rc);
}

void partition_start(struct partition *p, struct partition_start *s)
{
	const struct node *n = p->owner->node;
	const struct node_cluster_options *c = n->options.cluster;
	struct log_versions versions;

	find_versions(s, &versions);
	p->accounts.values = s->values;
	int rc = partition_read_outbox(p);
	if (rc == OK)
		rc = partition_read_uploads(p);
	if (rc == OK)
		rc = partition_read_directory(p);
	p->remembered = s->config;
	repair_link_note(n->repair, p->id, &s->config);
	p->restart.written_ticket = 0;
	p->begin = s->begin;
	p->begin_at = s->applied;
	p->truncated = s->begin ? s->applied.seq : s->log_base;
	p->keep = (struct log_keep){ .started_ms = owner_now_ms(p->owner),
				     .added_ms = owner_now_ms(p->owner) };
	p->fresh = true;
	fill_tail(p, s);
	partition_start_replica(p, &(struct replica_start){
					   .self = { n->db->identity.node },
					   .boot = n->boot,
					   .min_insync = c == NULL ? 1 : c->min_insync,
					   .now_ms = clock_boot_ms(),
					   .adopted = s->adopted,
					   .log = &versions,
					   .applied = s->applied,
					   .mark = s->mark,
					   .accept_loss = s->accept_loss,
				   });
	register_at_flusher(p, s->pgen);
	if (rc != OK)
		partition_stop(p, "outbox", rc);
}

void partition_start_stopped(struct partition *p, int rc)
{
	const struct node *n = p->owner->node;
	struct log_bounds log;

	log_bounds(n->db->log, p->id, &log);
	(void)config_row_get(&log.config, &p->remembered);
	repair_link_note(n->repair, p->id, &p->remembered);
	p->replica.self.v = n->db->identity.node;
	partition_stop(p, "partition row", rc);
}

void partition_stop(struct partition *p, const char *what, int rc)
{
	if (p->stopped)
		return;
	p->stopped = true;
	if (p->settled)
		node_partition_stopped(p->owner->node);
	else
		partition_settle(p, false);
	bool alone = p->owner->node->peers == NULL;
	log_error("partition stopped on this node: its data is damaged or unreadable",
		  LOG_PARTITION(p->id), LOG_STR("what", what), LOG_ERR(rc),
		  LOG_STR("hint", alone ? "restore the data directory"
					: "other nodes continue to serve it; `tidemark scrub` "
					  "shows the repair"));
	if (alone)
		return;
	p->restart.is_wanted = true;
	p->restart.stopped_ms = clock_boot_ms();
	p->lead.gone = replica_leads(&p->replica);
	partition_step(p, &(struct replica_input){ .kind = INPUT_FAILED });
	partition_give_up_flight(p); /* whoever leads next knows what became of it */
	partition_unpark(p);
	/* Whoever renews one gets a hint, asks, and finds out that others lead. */
	watches_free(&p->accounts.watches);
	p->accounts.watches = watches_new();
}

bool partition_read_failed(struct partition *p, const char *what, int rc)
{
	const struct replica *r = &p->replica;
	bool ours = (rc == ERR_CORRUPT || rc == ERR_IO) &&
		    kv_is_unreadable(p->owner->node->db->state_kv);

	if (!ours || p->owner->node->peers == NULL ||
	    (replica_leads(r) && r->config.follower_count == 0))
		return false;
	partition_stop(p, what, rc);
	return true;
}

void partition_on_loaded(struct partition *p)
{
	partition_on_flushed(p);
	partition_unpark(p);
}

/* ---- time passes ---- */

/* Nothing is forgotten that has no row yet: a machine may stand still for minutes. */
static void age_dedup(struct partition *p, uint64_t now_ms)
{
	if (atomic_load(&p->flush.flushed_seq) >= p->marked.v) {
		p->flushed_ms = p->marked_ms;
		p->marked_ms = now_ms;
		p->marked.v = p->apply_next.v - 1;
	}
	unsigned turn = p->id.v / p->owner->node->loop_count; /* spreads the loop's scans */

	if ((p->owner->ticks + turn) % OWNER_SWEEP_TICKS == 0 && now_ms > DEDUP_MEMORY_MILLISECONDS)
		dedup_age(p->dedup, now_ms - DEDUP_MEMORY_MILLISECONDS < p->flushed_ms
					    ? now_ms - DEDUP_MEMORY_MILLISECONDS
					    : p->flushed_ms);
}

/* Returns whether this replica of a cluster learns of all deletions. */
static bool is_in_sync(const struct partition *p)
{
	const struct replica *r = &p->replica;
	const struct node *n = p->owner->node;

	if (n->peers == NULL || p->stopped)
		return false;
	return r->state == REPLICA_LEADING ||
	       (r->state == REPLICA_FOLLOWING && configuration_has_member(&r->config, r->self) &&
		node_reaches(n, r->config.leader));
}

static enum copy_status copy_status_of(const struct partition *p)
{
	const struct replica *r = &p->replica;
	const struct configuration *c = &r->config;
	const struct node *n = p->owner->node;

	if (is_in_sync(p))
		return r->damaged ? COPIES_UNKNOWN : COPIES_SETTLED;
	if (p->stopped || r->state != REPLICA_FOLLOWING || configuration_has_member(c, r->self) ||
	    !node_reaches(n, c->leader))
		return COPIES_UNKNOWN;
	return c->learner.v != r->self.v && 1 + c->follower_count >= n->options.cluster->copies
		       ? COPIES_SETTLED
		       : COPIES_ELSEWHERE;
}

void partition_tick(struct partition *p, uint64_t now_ms)
{
	partition_sample_commits(p, now_ms);
	partition_expire_waiting(p, now_ms);
	own_change_settle(p);
	partition_truncate_damage(p);
	standby_feed_tick(p, now_ms);
	partition_restart_if_repaired(p, now_ms);
	watch_expire(p->accounts.watches, now_ms);
	age_dedup(p, now_ms);
	threads_age(p->accounts.threads,
		    (log_seq){ load_lowest_hold(p, atomic_load(&p->flush.flushed_seq)) });
	janitor_age_uploads(p->janitor, p->accounts.uploads);
	if (is_in_sync(p))
		eraser_note_in_sync(p->owner->node->eraser, p->id);
	if (p->owner->node->peers != NULL && p->owner->node->eraser != NULL)
		aside_keeper_note_copies(eraser_aside_keeper(p->owner->node->eraser), p->id,
					 copy_status_of(p));
	if (partition_recovered(p) && !p->stopped) {
		janitor_tick(p->janitor, now_ms);
		partition_finish_moves(p, now_ms);
	}
	/* A load that found the loaders' queue full is asked for again. */
	if (p->loads == NULL && (p->parked_ops != NULL || p->parked_reads != NULL))
		partition_unpark(p);
	if (p->ops_first != NULL || p->chunks_first != NULL || p->renumber != NULL ||
	    p->own.present != NULL)
		owner_ready(p->owner, p);
}
