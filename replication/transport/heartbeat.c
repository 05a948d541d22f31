/* heartbeat.c: the thread that beats (heartbeat.h). What it knows of a peer stands in a pure struct
 * heartbeat_state, which it alone touches, and is published after each change
 * (heartbeat_shared.c). */
#include "replication/transport/heartbeat_private.h"
#include "replication/transport/link_command.h"
#include "replication/transport/link_socket.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/expiry_clock.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/base/metrics.h"
#include "storage/base/thread.h"

#include <assert.h>
#include <errno.h>
#include <glib.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

enum {
	HEARTBEAT_MAGIC = 0x68627474,
	ITEM_MAX_BYTES = 3 + 10 + 1, /* heartbeat_state.h, on the wire */
	LINKS_MAX_BYTES = 1 + 2 + 1 + LINK_SUSPECTS_MAX * 5,
	SLOW_MAX_BYTES = 1 + DELAY_KINDS * 5,
	/* Each channel has a mark and a count of large frames. */
	HEAD_MAX_BYTES = 1 + 10 + 3 + LINKS_MAX_BYTES + SLOW_MAX_BYTES + 3 +
			 HEARTBEAT_LANES * (1 + TRANSPORT_CHANNELS_MAX * 20),
	INBOX_MAX = 4096,
	FRAME_LEAST_BYTES = 4096, /* few partitions: how nodes meet is longer than their beats */
	ROUND_NAP_NANOSECONDS = 100 * 1000,
	SLOW_MILLISECONDS = 1000, /* of a loop or a sync; it unsettles the node (G12) */
};
static_assert(HEAD_MAX_BYTES + UINT16_MAX * ITEM_MAX_BYTES + SEAL_OVERHEAD_BYTES <=
		      HEARTBEAT_FRAME_MAX_BYTES,
	      "all partitions fit into a beat");

struct probe {
	struct message message; /* first */
	struct watch_loop *watch;
	uint64_t number, asked_ms;
};

static struct heartbeat *heartbeat_of(void *data)
{
	struct heartbeat *h = data;

	assert(h != NULL && h->magic == HEARTBEAT_MAGIC);
	return h;
}

/* ---- what comes ---- */

static void take_beat(struct heartbeat *h, struct heartbeat_peer *p, struct heartbeat_frame *f)
{
	uint64_t now = link_now_ms(h->link);

	if (!heartbeat_state_beat(&p->state, f, now))
		return;
	heartbeat_publish_promise(p); /* HB3: before the answer is filled */
	heartbeat_publish_beat(h, p, &f->list);
	atomic_store(&p->lane_report, f->lane_report);
	link_health_take_beat(p, f);
	p->slow_report = f->slow;
	atomic_store(&p->sieve_ms, f->has_sieve ? now : 0);
	atomic_store(&p->unheard_ms, 0);
	for (size_t i = 0; i < HEARTBEAT_LANES; i++) {
		if (atomic_load(&p->more_channels[i]) != f->more_channels[i]) /* loops read it */
			atomic_store(&p->more_channels[i], f->more_channels[i]);
		for (unsigned k = 0; f->has_opened && k <= f->more_channels[i]; k++)
			link_proof_told(&p->proofs[i][k], f->opened[i][k], now);
	}
	heartbeat_list_free(&p->heard.list);
	p->heard = *f;
	f->list = (struct heartbeat_list){ 0 }; /* given away */
	p->answer_due = true;
	(void)link_want(h->link, p->node);
}

static void take_answer(struct heartbeat *h, struct heartbeat_peer *p,
			const struct heartbeat_frame *f)
{
	uint64_t now = link_now_ms(h->link);

	if (!heartbeat_state_answer(&p->state, f, now))
		return;
	histogram_record_ns(h->round_trip, (now - p->state.answered_ms) * 1000000u);
	expiry_clock_note_peer(f->time, p->state.answered_ms); /* before it counts for a lease */
	heartbeat_publish_answer(h, p);
	link_health_take_answer(h, p, f);
	if (p->round == 0 || f->number < p->round)
		return;
	p->round = 0;
	if (h->o.round_answered != NULL)
		h->o.round_answered(h->o.data, p->node);
}

static void heard_again(struct heartbeat *h, struct heartbeat_peer *p, uint64_t since)
{
	p->silent = false;
	log_info("peer reachable again", LOG_U64("peer", p->node.v),
		 LOG_U64("silent-ms", link_now_ms(h->link) - since));
	if (h->o.peer_back != NULL)
		h->o.peer_back(h->o.data, p->node);
}

static void on_frame(void *data, const struct seal_session_facts *from, struct span plain)
{
	struct heartbeat *h = heartbeat_of(data);
	struct heartbeat_peer *p = heartbeat_peer_of(h, from->peer);
	struct heartbeat_frame f;

	assert(p != NULL); /* the link knows nobody else */
	uint64_t since = heartbeat_state_silent_since(&p->state);
	if (heartbeat_frame_get(plain, &f) != OK) {
		link_count_drop(h->link, DROP_MALFORMED, p->node, 1);
		return;
	}
	if (f.kind == HEARTBEAT_BEAT)
		take_beat(h, p, &f);
	else
		take_answer(h, p, &f);
	heartbeat_publish_silence(p);
	heartbeat_list_free(&f.list);
	if (p->silent)
		heard_again(h, p, since);
}

static void on_met(void *data, const struct seal_session_facts *facts)
{
	struct heartbeat *h = heartbeat_of(data);
	struct heartbeat_peer *p = heartbeat_peer_of(h, facts->peer);

	assert(p != NULL);
	log_info(p->met ? "peer restarted" : "peer connected", LOG_U64("peer", p->node.v),
		 LOG_HEX("boot", facts->peer_boot.b, sizeof(facts->peer_boot.b)),
		 LOG_U64("frames", facts->version));
	heartbeat_state_restarted(&p->state, link_now_ms(h->link));
	link_verdict_meet(&p->verdict, link_now_ms(h->link));
	heartbeat_publish_nothing(p);
	heartbeat_publish_boot(h, p, &facts->peer_boot);
}

/* ---- what goes ---- */

static void put_beat(struct heartbeat *h, struct heartbeat_peer *p, size_t room, struct buf *out)
{
	struct heartbeat_frame f = {
		.kind = HEARTBEAT_BEAT,
		.stopped = atomic_load(&h->stopped),
		.leaving = atomic_load(&h->leaving),
		.full = h->o.disk_is_full != NULL && h->o.disk_is_full(h->o.data),
		.scarce = h->o.disk_is_scarce != NULL && h->o.disk_is_scarce(h->o.data),
		.lane_report = lane_health_report(h, p),
		.has_sieve = h->has_sieve,
		.slow = h->slow_verdict.own,
		.has_opened = true
	};

	f.number = heartbeat_state_send(&p->state, clock_boot_ms());
	if (p->round_due)
		p->round = f.number;
	p->round_due = false;
	for (unsigned i = 0; i < HEARTBEAT_LANES; i++) {
		if (h->o.channels != NULL)
			f.more_channels[i] = h->o.channels(h->o.data, LANE_CONTROL + i) - 1;
		for (unsigned k = 0; k <= f.more_channels[i]; k++)
			f.opened[i][k] = atomic_load(&p->proofs[i][k].opened);
	}
	link_health_put_beat(h, p, &f);
	heartbeat_list_names(h, p->node, &f.list); /* HB5: after the clock was read */
	bool fits = heartbeat_frame_put(&f, room, out);
	assert(fits);
	heartbeat_list_free(&f.list);
}

static void put_answer(struct heartbeat *h, struct heartbeat_peer *p, size_t room, struct buf *out)
{
	struct heartbeat_frame f = { .kind = HEARTBEAT_ANSWER, .number = p->heard.number };

	f.time = clock_real_seconds();
	heartbeat_list_exceptions(h, &p->heard.list, &f.list);
	link_health_put_answer(h, p, &f);
	bool fits = heartbeat_frame_put(&f, room, out);
	assert(fits);
	heartbeat_list_free(&f.list);
}

static bool on_fill(void *data, node_id to, size_t room, struct link_filling *frame)
{
	struct heartbeat *h = heartbeat_of(data);
	struct heartbeat_peer *p = heartbeat_peer_of(h, to);

	if (p->answer_due)
		put_answer(h, p, room, &frame->bytes);
	else if (p->beat_due)
		put_beat(h, p, room, &frame->bytes);
	else
		return false;
	if (p->answer_due)
		p->answer_due = false;
	else
		p->beat_due = false;
	return true;
}

/* ---- are we stuck ourselves? ---- */

/* Thread: the loop's. */
static void on_probe(struct message *m, void *receiver)
{
	struct probe *probe = (struct probe *)m;

	(void)receiver;
	atomic_store(&probe->watch->waited_ms,
		     (uint32_t)MIN(clock_boot_ms() - probe->asked_ms, UINT32_MAX));
	atomic_store(&probe->watch->answered, probe->number);
	free(probe);
}

static void drop_probe(struct message *m)
{
	free(m);
}

static void ask_loop(struct heartbeat *h, unsigned i, uint64_t now)
{
	struct watch_loop *w = &h->loops[i];

	if (atomic_load(&w->answered) != w->asked)
		return; /* at most one is under way */
	struct probe *probe = mem_alloc(sizeof(*probe));
	*probe = (struct probe){ .message = { .deliver = on_probe, .drop = drop_probe },
				 .watch = w,
				 .number = ++w->asked,
				 .asked_ms = now };
	w->asked_ms = now;
	inbox_force_one(loop_inbox(h->o.loops[i]), &probe->message);
}

static bool is_stuck_since(const struct heartbeat *h, uint64_t since, uint64_t now,
			   uint64_t limit_ms)
{
	uint64_t from = since > h->clear_ms ? since : h->clear_ms;

	return now >= from + limit_ms;
}

/* Who is stuck: "disk", "loop", or NULL. */
static const char *find_stuck(const struct heartbeat *h, uint64_t now, uint64_t limit_ms)
{
	uint64_t disk = h->o.disk_busy_since_ms == NULL ? 0 : h->o.disk_busy_since_ms(h->o.data);

	if (disk != 0 && is_stuck_since(h, disk, now, limit_ms))
		return "disk";
	for (unsigned i = 0; i < h->o.loop_count; i++) {
		const struct watch_loop *w = &h->loops[i];
		if (atomic_load(&w->answered) != w->asked &&
		    is_stuck_since(h, w->asked_ms, now, limit_ms))
			return "loop";
	}
	return NULL;
}

static void look_at_ourselves(struct heartbeat *h, uint64_t now)
{
	if (now >= h->probe_ms) {
		h->probe_ms = now + HEARTBEAT_PROBE_MILLISECONDS;
		for (unsigned i = 0; i < h->o.loop_count; i++)
			ask_loop(h, i, now);
	}
	const char *stuck = find_stuck(h, now, HEARTBEAT_STUCK_MILLISECONDS);
	if ((stuck != NULL) == atomic_load(&h->stopped))
		return;
	if (stuck == NULL)
		atomic_store(&h->well_ms, now);   /* first: no answer to an earlier beat counts */
	atomic_store(&h->stopped, stuck != NULL); /* from here on no lease counts */
	if (stuck != NULL)
		log_error("this node has stalled; its leadership is suspended",
			  LOG_STR("by", stuck));
	else
		log_info("this node has recovered from its stall");
}

/* ---- the tick ---- */

/* Thread: any. */
static void heartbeat_wake(void *data)
{
	struct heartbeat *h = heartbeat_of(data);
	uint64_t one = 1;

	while (write(h->wake_fd, &one, sizeof(one)) < 0 && errno == EINTR)
		;
}

/* It is heard and does not hear us: the connection from here to there was lost. Nobody shall take
 * over from us for that. */
static bool is_unheard(const struct heartbeat_peer *p, uint64_t now)
{
	uint64_t silent_ms = now - heartbeat_state_silent_since(&p->state);
	uint64_t unheard_ms = now - heartbeat_state_unheard_since(&p->state);

	return silent_ms < 2 * HEARTBEAT_MILLISECONDS &&
	       unheard_ms >= HEARTBEAT_UNHEARD_MILLISECONDS;
}

static void beat(struct heartbeat *h, struct heartbeat_peer *p, uint64_t now)
{
	uint64_t silent_ms = now - heartbeat_state_silent_since(&p->state);
	bool silent = silent_ms >= HEARTBEAT_SILENT_MILLISECONDS;

	p->beat_due = true;
	(void)link_want(h->link, p->node);
	if (silent && !p->silent && !atomic_load(&h->leaving))
		log_warn("peer unreachable: no heartbeats", LOG_U64("peer", p->node.v));
	p->silent = p->silent || silent;                             /* until it is heard */
	if ((silent || is_unheard(p, now)) && now >= p->redial_ms) { /* link.c, N3 */
		p->redial_ms = now + LINK_REDIAL_MILLISECONDS;
		link_redial(h->link, p->node);
	}
}

static void on_tick(struct heartbeat *h, uint64_t now)
{
	uint64_t late_ms = h->tick.due_ms == 0 ? 0 : now - h->tick.due_ms;
	bool late = heartbeat_tick(&h->tick, now);

	if (late) {
		counter_add(h->late, 1);
		h->clear_ms = now;
	}
	look_at_ourselves(h, now);
	for (size_t i = 0; i < HEARTBEAT_PLACES; i++) {
		struct heartbeat_peer *p = atomic_load(&h->peers[i]);
		if (p == NULL || !atomic_load(&p->present))
			continue;
		if (late)
			heartbeat_state_clear(&p->state, now);
		heartbeat_publish_silence(p);
		beat(h, p, now);
	}
	h->judges_links = h->o.may_judge_links != NULL && h->o.may_judge_links(h->o.data);
	lane_health_tick(h, now);
	slow_health_tick(h, now, late_ms);
	link_health_tick(h, now, late,
			 find_stuck(h, now, SLOW_MILLISECONDS) != NULL ||
				 slow_verdict_is_suspect(&h->slow_verdict));
	atomic_store(&h->ticked_ms, now); /* after the silences: heartbeat_silent_since_ms() */
}

static void on_round(struct heartbeat *h)
{
	for (size_t i = 0; i < HEARTBEAT_PLACES; i++) {
		struct heartbeat_peer *p = atomic_load(&h->peers[i]);
		if (p == NULL || !atomic_load(&p->present))
			continue;
		p->round_due = true;
		p->beat_due = true;
		(void)link_want(h->link, p->node);
	}
}

/* Thread: any. */
void heartbeat_round(struct heartbeat *h)
{
	if (!atomic_exchange(&h->round_wanted, true))
		heartbeat_wake(h);
}

void heartbeat_leave(struct heartbeat *h)
{
	atomic_store(&h->leaving, true);
	heartbeat_round(h);
}

/* A promise proves what was asked in an earlier millisecond than its heartbeat was sent in
 * (lease_holds_strictly()): in the same one the round would be in vain. */
static void await_next_millisecond(void)
{
	uint64_t asked_ms = clock_boot_ms();

	while (clock_boot_ms() == asked_ms)
		(void)nanosleep(&(struct timespec){ .tv_nsec = ROUND_NAP_NANOSECONDS }, NULL);
}

static void heartbeat_turn(struct heartbeat *h)
{
	uint64_t now = clock_boot_ms(), count;

	if (now >= h->tick.due_ms)
		on_tick(h, now);
	if (atomic_exchange(&h->round_wanted, false)) {
		await_next_millisecond();
		on_round(h);
	}
	int64_t wait = (int64_t)(h->tick.due_ms - now);
	if (!inbox_may_sleep(&h->inbox))
		wait = 0;
	if (link_turn(h->link, h->wake_fd, wait))
		(void)!read(h->wake_fd, &count, sizeof(count)); /* does not block */
	inbox_woke(&h->inbox);
	(void)inbox_deliver(&h->inbox);
}

static void *heartbeat_main(void *data)
{
	struct heartbeat *h = heartbeat_of(data);

	(void)pthread_setname_np(pthread_self(), "peer-heartbeat");
	thread_be_patient(false); /* leases hang on it */
	while (!atomic_load(&h->stopping))
		heartbeat_turn(h);
	return NULL;
}

int heartbeat_start(struct heartbeat *h)
{
	int rc = thread_start(&h->thread, heartbeat_main, h);

	h->started = rc == OK;
	return rc;
}

void heartbeat_stop(struct heartbeat *h)
{
	atomic_store(&h->stopping, true);
	heartbeat_wake(h);
	if (h->started)
		(void)pthread_join(h->thread, NULL);
	h->started = false;
}

/* ---- the map ---- */

static void run_set_peer(void *receiver, const struct link_command *c)
{
	struct heartbeat *h = heartbeat_of(receiver);
	struct heartbeat_peer *p = heartbeat_peer_of(h, c->node);

	(void)link_set_peer(h->link, c->node, c->address); /* the address was checked */
	if (atomic_load(&p->present))
		return;
	heartbeat_state_init(&p->state, clock_boot_ms());
	link_verdict_meet(&p->verdict, clock_boot_ms());
	heartbeat_publish_silence(p);
	atomic_store(&p->unheard_ms, clock_boot_ms());
	atomic_store(&p->removed, false);
	atomic_store(&p->present, true);
}

static void run_remove_peer(void *receiver, const struct link_command *c)
{
	struct heartbeat *h = heartbeat_of(receiver);
	struct heartbeat_peer *p = heartbeat_peer_of(h, c->node);

	link_remove_peer(h->link, c->node);
	if (p == NULL || !atomic_load(&p->present))
		return;
	atomic_store(&p->present, false);
	heartbeat_state_restarted(&p->state, clock_boot_ms());
	heartbeat_publish_nothing(p);
	atomic_store(&p->removed, true); /* after its silence, which begins now */
	p->answer_due = false;
	p->silent = false;
	link_health_forget(p);
	heartbeat_publish_boot(h, p, NULL);
}

static void run_set_keys(void *receiver, const struct link_command *c)
{
	struct heartbeat *h = heartbeat_of(receiver);

	link_set_keys(h->link, &c->keys);
}

int heartbeat_set_peer(struct heartbeat *h, node_id peer, const char *address)
{
	struct link_command c = { .run = run_set_peer, .node = peer };

	if (!link_address_is_good(address) || peer.v == 0 || peer.v == h->o.link.self.v)
		return ERR_BAD_INPUT;
	if (heartbeat_peer_make(h, peer) == NULL)
		return ERR_TOO_BIG;
	(void)snprintf(c.address, sizeof(c.address), "%s", address);
	link_command_send(&h->inbox, &c);
	return OK;
}

void heartbeat_remove_peer(struct heartbeat *h, node_id peer)
{
	link_command_send(&h->inbox,
			  &(struct link_command){ .run = run_remove_peer, .node = peer });
}

void heartbeat_set_keys(struct heartbeat *h, const struct seal_keys *keys)
{
	link_command_send(&h->inbox, &(struct link_command){ .run = run_set_keys, .keys = *keys });
}

/* ---- life ---- */

uint16_t heartbeat_port(const struct heartbeat *h)
{
	return link_port(h->link);
}

static int open_link(struct heartbeat *h)
{
	struct link_options o = h->o.link;

	o.lane = LANE_HEARTBEAT;
	o.user = (struct link_user){ .fill = on_fill, .take = on_frame, .met = on_met, .data = h };
	o.frame_max_bytes =
		SEAL_OVERHEAD_BYTES + HEAD_MAX_BYTES + (size_t)h->o.partitions * ITEM_MAX_BYTES;
	if (o.frame_max_bytes < FRAME_LEAST_BYTES)
		o.frame_max_bytes = FRAME_LEAST_BYTES;
	return link_open(&o, &h->link);
}

int heartbeat_open(const struct heartbeat_options *o, struct heartbeat **ret)
{
	struct heartbeat *h = mem_aligned(_Alignof(struct heartbeat), sizeof(*h));

	assert(o->partitions > 0 && o->partitions <= UINT16_MAX);
	h->magic = HEARTBEAT_MAGIC;
	h->o = *o;
	inbox_init(&h->inbox, INBOX_MAX, h, heartbeat_wake, h);
	(void)pthread_mutex_init(&h->lock, NULL);
	h->names = g_array_new(FALSE, FALSE, sizeof(struct heartbeat_name));
	h->marks = mem_zalloc(o->partitions, sizeof(*h->marks));
	h->named_ms = mem_zalloc(o->partitions, sizeof(*h->named_ms));
	h->loops = mem_zalloc(o->loop_count, sizeof(*h->loops));
	h->round_trip = metrics_histogram(o->link.metrics, "tidemark_heartbeat_round_trip_seconds",
					  NULL, "Round-trip time of heartbeats to other nodes.");
	h->late = metrics_counter(o->link.metrics, "tidemark_heartbeat_late_total", NULL,
				  "Heartbeats that this node sent more than 300 ms late.");
	h->clear_ms = clock_boot_ms();
	h->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	int rc = h->wake_fd < 0 ? ERR_IO : open_link(h);
	if (rc == OK)
		*ret = h;
	else
		heartbeat_close(&h);
	return rc;
}

void heartbeat_close(struct heartbeat **hh)
{
	struct heartbeat *h = *hh;

	if (h == NULL)
		return;
	assert(!h->started);
	inbox_drop(&h->inbox);
	link_close(&h->link);
	for (size_t i = 0; i < HEARTBEAT_PLACES; i++)
		heartbeat_peer_free(atomic_load(&h->peers[i]));
	if (h->wake_fd >= 0)
		(void)close(h->wake_fd);
	(void)pthread_mutex_destroy(&h->lock);
	g_array_free(h->names, TRUE);
	free(h->marks);
	free(h->named_ms);
	free(h->loops);
	free(h);
	*hh = NULL;
}
