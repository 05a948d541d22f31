/* node.c: the driver of one replica: carries out what it wants, as
 * replication/partition/partition.c does on a real node. */
#include "tests/sim/sim_cluster/world.h"

#include "replication/replica/replica_stream.h"
#include "storage/base/err.h"
#include "storage/base/mistakes.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* CLOCK_BOOTTIME of the machine: goes on through pauses and crashes, and drifts. */
uint64_t node_ms(const struct world *w, const struct sim_node *n)
{
	int64_t us = (int64_t)w->now;

	return (uint64_t)((us + us * n->drift_ppm / SECOND) / MS + n->clock_offset);
}

struct replica_input node_facts(struct world *w, struct sim_node *n,
				struct peer_facts facts[static REPLICA_PEERS_MAX])
{
	node_id peers[REPLICA_PEERS_MAX];
	unsigned count = replica_peers(&n->r, peers);

	for (unsigned i = 0; i < count; i++) {
		const struct sim_heart *h = &n->hearts[peers[i].v];
		bool counts = !n->stuck && h->promise_ms > n->stuck_ms;

		facts[i] = (struct peer_facts){
			.node = peers[i],
			.removed = w->nodes[peers[i].v].removed && etcd_is_reached(w, n),
			.boot = h->peer_boot,
			.heard_ms = h->heard_ms,
			.names = h->names,
			.full = h->full,
			.stuck = h->stuck,
			.is_aside = verdicts_is_aside(w, n, peers[i]),
			.is_starved = verdicts_is_starved(w, n, peers[i]),
			.zone = w->nodes[peers[i].v].zone,
			.yields = h->stuck ||
				  (h->stopped_version != 0 && h->stopped_version == n->r.adopted),
			.promise_ms = counts ? h->promise_ms : 0,
			.promise_version = h->promise_version,
		};
	}
	struct replica_input in = {
		.now_ms = node_ms(w, n),
		.peers = facts,
		.peer_count = count,
		.full = w->now < n->full_until,
		.zone = n->zone,
	};

	for (unsigned i = 0; i < n->r.config.former_count; i++) {
		const struct sim_heart *h = &n->hearts[n->r.config.former[i].node.v];

		in.former_heard_ms[i] = h->full || h->stuck ? 0 : h->heard_ms;
		in.former_boot[i] = h->peer_boot;
	}
	return in;
}

/* ---- what the replica wants ---- */

static void write_out(struct world *w, struct sim_node *n, const struct replica_out *out)
{
	const struct replica_write *wr = &out->write;

	if (wr->cut)
		sim_log_cut(&n->log, wr->cut_to.seq);
	for (size_t i = 0; i < wr->count; i++)
		sim_log_add(&n->log, wr->entries[i]);
	if (wr->proposed)
		service_propose(w, n, out);
	else
		disk_submit(w, n, wr, wr->entries, wr->count);
}

/* As many entries as fit a frame, which others may have filled. */
static void put_entries(struct world *w, struct sim_node *n, struct event *e)
{
	struct replica_message *m = &e->message;
	uint64_t room = w->is_narrow ? w->frame : sim_below(&w->random, w->frame + 1);
	uint64_t count = m->up_to.v - m->prev.seq.v;

	count = count < room ? count : room;
	e->entries = calloc(count + 1, sizeof(struct log_entry *));
	for (uint64_t i = 0; i < count; i++) {
		struct log_entry *found = sim_log_at(&n->log, (log_seq){ m->prev.seq.v + i + 1 });

		if (found == NULL)
			break;
		e->entries[m->count++] = log_entry_ref(found);
	}
	m->entries = e->entries;
}

/* R19: replaces the event's message with what is left of it after a real stream has carried it. */
static void pass_through_stream(struct event *e)
{
	struct replica_message *m = &e->message;
	struct replica_stream stream = { 0 };
	struct replica_wire wire;
	struct span items;
	struct arena a;

	arena_init(&a);
	replica_stream_put(&stream, (partition_id){ 0 }, m);
	if (replica_stream_unpack(replica_stream_pack(&stream, &a), &a, &items) != OK ||
	    replica_stream_get(&items, &a, &wire) != OK)
		abort();
	assert(items.bytes == 0 && wire.message.count == m->count);
	for (size_t i = 0; i < m->count; i++) {
		log_entry_unref(&e->entries[i]);
		e->entries[i] = wire.entries[i];
	}
	wire.message.from = m->from;
	wire.message.to = m->to;
	wire.message.entries = e->entries;
	*m = wire.message;
	buf_free(&stream.items);
	arena_free(&a);
}

static void send_out(struct world *w, struct sim_node *n, const struct replica_message *m)
{
	log_seq taken = m->up_to;
	struct event *e =
		w->is_narrow ? narrow_event(w, m) : net_event(w, EV_MESSAGE, n->id.v, m->to.v);

	if (e == NULL)
		return;
	e->message = *m;
	if (m->kind == MESSAGE_APPEND) {
		put_entries(w, n, e);
		taken.v = m->prev.seq.v + e->message.count;
	}
	if (m->is_steady && w->now >= n->streams_at) {
		check_streamed(w, m);
		pass_through_stream(e);
	}
	if (taken.v < m->up_to.v)
		node_step(
			w, n,
			&(struct replica_input){ .kind = INPUT_SENT, .node = m->to, .seq = taken });
}

static void apply_out(struct world *w, struct sim_node *n, log_seq from, log_seq to)
{
	for (uint64_t s = from.v + 1; s <= to.v; s++) {
		const struct log_entry *e = sim_log_at(&n->log, (log_seq){ s });
		const struct change *c = (const struct change *)e->at;

		check_applies(w, n, e);
		for (size_t i = 0; i < e->bytes / sizeof(*c); i++)
			if (!machine_apply(&n->machine, &c[i]))
				check_fail(w, "P2", "node %u: seq %llu contradicts its state",
					   n->id.v, (unsigned long long)s);
		service_applied(w, n, (log_seq){ s });
	}
	node_step(w, n, &(struct replica_input){ .kind = INPUT_APPLIED, .seq = to });
}

/* The state as it is on the disk: any snapshot will do (S10). One that is under way goes on. */
static void stream_out(struct world *w, struct sim_node *n, const struct replica_out *out)
{
	bool slow = !w->calm && per_mille(w, 300);
	uint64_t takes = w->snapshot_seconds * (uint64_t)SECOND;

	if (n->streaming == out->transfer && w->now < n->streaming_until)
		return;
	struct event *e = net_event_after(w, EV_SNAPSHOT, n->id.v, out->stream_to.v,
					  takes + (slow ? between(w, SECOND, 10 * SECOND) : 0));
	if (e == NULL)
		return;
	n->streaming = takes == 0 ? 0 : out->transfer;
	n->streaming_until = w->now + takes;
	n->streamed = n->disk.state.applied.seq;
	e->number = out->transfer;
	e->other_boot = takes == 0 ? 0 : n->boot;
	e->state = n->disk.state;
}

static void excepted(struct world *w, struct sim_node *n)
{
	struct peer_facts facts[REPLICA_PEERS_MAX];
	struct replica_input in = node_facts(w, n, facts);

	in.kind = INPUT_EXCEPTED;
	node_step(w, n, &in);
}

static void carry_out(struct world *w, struct sim_node *n, const struct replica_out *out)
{
	if (out->alarm)
		check_fail(w, "I5", "node %u was asked to drop what is committed", n->id.v);
	if (out->deposed)
		service_deposed(n);
	if (out->excepted)
		excepted(w, n);
	if (out->write.ticket != 0)
		write_out(w, n, out);
	for (unsigned i = 0; i < out->send_count; i++)
		send_out(w, n, &out->sends[i]);
	if (out->read_config)
		etcd_read(w, n);
	if (out->swap)
		etcd_swap(w, n, &out->wanted);
	if (out->install || out->drop)
		check_discards(w, n, out);
	if (out->apply)
		apply_out(w, n, out->from, out->to);
	if (out->stream)
		stream_out(w, n, out);
	if (out->install)
		disk_install(w, n, &n->incoming);
	if (out->drop)
		disk_install(w, n, &(struct sim_state){ 0 });
	if (out->recovered) {
		check_recovered(w, n);
		w->takeovers++;
		say(w, n, "leads version %llu from seq %llu", (unsigned long long)n->r.adopted,
		    (unsigned long long)n->r.log.last.v);
	}
}

void node_step(struct world *w, struct sim_node *n, struct replica_input *in)
{
	struct replica_out *out = malloc(sizeof(*out));
	bool led = replica_leads(&n->r);

	if (in->now_ms == 0)
		in->now_ms = node_ms(w, n);
	replica_step(&n->r, in, out);
	place_remember(&n->memory, &n->r.config);
	if (led && !replica_leads(&n->r) && !out->deposed && n->r.state != REPLICA_STOPPED)
		check_fail(w, "R8", "node %u leads no more, and keeps what is in flight", n->id.v);
	check_step(w, n, in, out);
	carry_out(w, n, out);
	free(out);
}

/* ---- what happens to it ---- */

void node_start(struct world *w, struct sim_node *n)
{
	struct sim_disk *d = &n->disk;
	struct log_versions versions;
	struct replica_out out;

	n->up = true;
	n->boot = sim_next(&w->random) | 1;
	n->paused_until = 0;
	memset(n->hearts, 0, sizeof(n->hearts));
	n->survey = (struct link_survey){ 0 };
	n->asked = false;
	n->useless_appends = 0;
	n->promise.began = d->adopted;
	n->machine = d->state.machine;
	sim_log_reset(&n->log, d->log.base);
	log_versions_reset(&versions, d->log.base);
	for (size_t i = 0; i < d->log.count; i++) {
		sim_log_add(&n->log, d->log.entries[i]);
		log_versions_add(&versions, d->log.entries[i]->version);
	}
	n->waiting_count = n->batch_count = n->change_count = 0;
	n->in_flight = n->swapping = false;
	n->transfer_at = n->streaming = 0;
	n->started_ms = node_ms(w, n);
	n->registered = n->boot;
	rollback_on_start(n);
	n->map = (struct configuration){ 0 };
	n->slow = (struct slow_verdict){ 0 };
	place_start(w, n);
	n->list_at = w->now + 60 * SECOND;
	n->stuck = false;
	n->stuck_ms = n->gone = 0;
	/* As replication/node.c: how much is missing is not believed. */
	struct log_pos mark = d->mark;
	if (!log_pos_reaches(sim_log_last(&d->log), mark))
		mark = (struct log_pos){ { UINT64_MAX }, UINT64_MAX };
	replica_start(&n->r,
		      &(struct replica_start){
			      .self = n->id,
			      .boot = n->boot,
			      .min_insync = w->min_insync,
			      .rotation = (unsigned)w->seed,
			      .now_ms = node_ms(w, n),
			      .adopted = d->adopted,
			      .log = &versions,
			      .applied = d->state.applied,
			      .mark = mark,
			      .committed = d->committed,
			      .origin = d->is_outdated ? ORIGIN_OUTDATED : ORIGIN_CRASH,
		      },
		      &out);
	check_started(w, n);
	node_event(w, n, EV_TICK, between(w, 0, 100 * MS));
	node_event(w, n, EV_BEAT_TIMER, between(w, 0, 100 * MS));
	node_event(w, n, EV_FLUSH, between(w, 0, SECOND));
	say(w, n, "starts%s: adopted %llu, log %llu, state %llu", n->r.damaged ? " damaged" : "",
	    (unsigned long long)d->adopted, (unsigned long long)n->r.log.last.v,
	    (unsigned long long)d->state.applied.seq.v);
	carry_out(w, n, &out);
}

/* Its state contradicts its log, or what else is wrong with one partition alone. */
void node_stop(struct world *w, struct sim_node *n)
{
	say(w, n, "stops");
	n->gone = replica_leads(&n->r) ? n->r.adopted : 0;
	service_deposed(n);
	node_step(w, n, &(struct replica_input){ .kind = INPUT_FAILED });
}

void node_crash(struct world *w, struct sim_node *n, bool power)
{
	w->crashes++;
	say(w, n, "crashes");
	n->up = false;
	n->boot = 0;
	place_stop(n);
	disk_crash(w, n, power);
}

void node_shut_down(struct world *w, struct sim_node *n)
{
	say(w, n, "shuts down");
	rollback_on_shutdown(w, n);
	node_crash(w, n, false);
}

/* An Ack of an earlier version comes at last (R3). */
static void deliver_old_ack(struct world *w, struct sim_node *n)
{
	const struct replica_message *m = &w->old_acks[sim_below(&w->random, OLD_ACKS)];

	if (m->to.v == n->id.v && m->config.version < n->r.adopted)
		node_step(w, n, &(struct replica_input){ .kind = INPUT_MESSAGE, .message = m });
}

void node_on_tick(struct world *w, struct sim_node *n)
{
	struct peer_facts facts[REPLICA_PEERS_MAX];
	struct replica_input in = node_facts(w, n, facts);

	if (replica_leads(&n->r) && !w->calm)
		deliver_old_ack(w, n);
	rollback_register(w, n);
	in.kind = INPUT_TICK;
	node_step(w, n, &in);
	place_tick(w, n);
	if (w->is_narrow)
		narrow_check(w);
	/* A copy that the configuration does not name may be dropped at any time. */
	if (!w->calm && (w->rolls_back ? w->seed % 16 == 1 && w->etcd.follower_count >= 2
				       : !w->patient && per_mille(w, 50)))
		node_step(
			w, n,
			&(struct replica_input){ .kind = INPUT_UNWANTED, .leader_compares = true });
	if (w->now >= n->list_at) {
		n->list_at = w->now + 60 * SECOND;
		etcd_read(w, n);
	}
	if (n->r.transfer != 0 && !n->r.installing && n->transfer_at != 0 &&
	    w->now > n->transfer_at + (6 + 2 * w->snapshot_seconds) * (uint64_t)SECOND) {
		n->transfer_at = w->now;
		node_step(w, n,
			  &(struct replica_input){ .kind = INPUT_NO_SNAPSHOT,
						   .transfer = n->r.transfer });
	}
	service_turn(w, n);
	node_event(w, n, EV_TICK, 100 * MS);
}

void node_on_message(struct world *w, struct sim_node *n, struct event *e)
{
	uint64_t transfer = n->r.transfer;
	const struct replica_message *m = &e->message;

	if (m->config.leader.v == 0 && mistake_active("stream-version-assumed"))
		e->message.config.version = n->r.adopted;
	if (m->kind == MESSAGE_ACK && per_mille(w, 100))
		w->old_acks[sim_below(&w->random, OLD_ACKS)] = *m;

	if (w->chatty)
		say(w, n,
		    "< %u kind %d v%llu prev %llu.%llu +%zu committed %llu verified %llu end "
		    "%llu.%llu",
		    m->from.v, (int)m->kind, (unsigned long long)m->config.version,
		    (unsigned long long)m->prev.seq.v, (unsigned long long)m->prev.version,
		    m->count, (unsigned long long)m->committed.v, (unsigned long long)m->verified.v,
		    (unsigned long long)m->end.seq.v, (unsigned long long)m->end.version);
	node_step(w, n,
		  &(struct replica_input){ .kind = INPUT_MESSAGE,
					   .message = &e->message,
					   .is_aside = m->from.v == n->r.config.learner.v &&
						       verdicts_is_aside(w, n, m->from) });
	if (n->r.transfer != transfer)
		n->transfer_at = w->now;
	service_turn(w, n);
}

void node_on_written(struct world *w, struct sim_node *n, const struct event *e)
{
	if (e->flag) {
		const struct sim_state *s = &n->disk.state;

		w->snapshots++;
		if (s->applied.seq.v > 0)
			say(w, n, "installed a snapshot at %llu",
			    (unsigned long long)s->applied.seq.v);
		sim_log_reset(&n->log, s->applied);
		n->machine = s->machine;
		node_step(w, n,
			  &(struct replica_input){ .kind = INPUT_INSTALLED, .pos = s->applied });
		return;
	}
	node_step(w, n,
		  &(struct replica_input){
			  .kind = INPUT_WRITTEN,
			  .ticket = e->written.ticket,
			  .adopted = e->written.adopt,
			  .end = e->written.end,
		  });
	service_turn(w, n);
}

/* The flusher (S1), and the truncation of what it made superfluous (S6). */
void node_on_flush(struct world *w, struct sim_node *n)
{
	struct sim_disk *d = &n->disk;
	log_seq keep = { sim_below(&w->random, w->keeps) };

	node_event(w, n, EV_FLUSH, between(w, 100 * MS, 3 * SECOND));
	if (n->r.installing || n->r.state == REPLICA_STARTING)
		return;
	if (n->r.applied.v > d->state.applied.seq.v) {
		d->state.machine = n->machine;
		d->state.applied =
			(struct log_pos){ n->r.applied, log_versions_at(&n->r.log, n->r.applied) };
	}
	if (d->state.applied.seq.v <= keep.v)
		return;
	log_seq to = { d->state.applied.seq.v - keep.v };

	if (n->streaming != 0 && w->now < n->streaming_until + 3 * SECOND && to.v > n->streamed.v)
		to = n->streamed; /* S10: kept while the transfer lives */
	if (to.v <= n->log.base.seq.v)
		return;
	sim_log_truncate(&d->log, to);
	sim_log_truncate(&n->log, to);
	node_step(w, n, &(struct replica_input){ .kind = INPUT_TRUNCATED, .seq = to });
}

void node_on_config(struct world *w, struct sim_node *n, const struct event *e)
{
	bool swap = e->how == CONFIG_SWAPPED || e->how == CONFIG_LOST;

	if (e->request != w->remade)
		return; /* its connection ended with that etcd, before the nodes were asked */
	if (swap && (!n->swapping || n->wanted.by.counter != e->number))
		return; /* settled before */
	if (e->how == CONFIG_WATCHED && n->r.state == REPLICA_STARTING)
		return; /* R9 wants a read */
	rollback_register(w, n);
	n->asked = true;
	place_on_news(n, &e->config);
	client_on_map(n, &e->config);
	if (swap)
		n->swapping = false;
	node_step(w, n,
		  &(struct replica_input){
			  .kind = e->how == CONFIG_SWAPPED ? INPUT_SWAPPED : INPUT_CONFIG,
			  .config = e->config,
		  });
	service_turn(w, n);
}

void node_on_snapshot(struct world *w, struct sim_node *n, const struct event *e)
{
	if (e->other_boot != 0 && w->nodes[e->from].boot != e->other_boot)
		return; /* its sender has died in the middle of it */
	n->incoming = e->state;
	node_step(w, n,
		  &(struct replica_input){
			  .kind = INPUT_SNAPSHOT, .transfer = e->number, .pos = e->state.applied });
}
