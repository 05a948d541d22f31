/* placer_site.h: a model of the machines, leaders and etcd around the real placer. The leaders do
 * what it orders, and the model checks every step. */
#ifndef TESTS_UNIT_PLACER_SITE_H
#define TESTS_UNIT_PLACER_SITE_H

#include "tests/unit/placer_fixture.h"

#include "replication/placement/placer_survey.h"
#include "storage/base/err.h"
#include "storage/base/features.h"
#include "storage/base/limits.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#define GB (UINT64_C(1) << 30)
enum { NODES_MAX = 8, PARTITIONS = 256, COPY_SECONDS = 3, DROP_SECONDS = 45 };

struct machine {
	struct node_row row;
	uint64_t revision;
	uint64_t total, foreign; /* bytes of the disk, and of other programs on it */
	uint64_t copies[PARTITIONS];
	uint64_t freeing; /* of deleted copies; a part returns each second */
	unsigned unused_seconds[PARTITIONS];
	unsigned was_short_seconds;
	uint64_t dead_since_ms;
};

struct site {
	struct coordinator coordinator; /* first */
	struct placer *placer;
	uint64_t now_ms, revision;
	struct cluster_meta meta;
	uint64_t meta_revision;
	struct coordinator_row writes[2 * NODES_MAX];
	unsigned write_count, row_writes;
	unsigned node_count;
	struct machine machines[NODES_MAX + 1];
	unsigned state_percent; /* of the data */
	struct configuration configs[PARTITIONS];
	uint64_t sizes[PARTITIONS];
	unsigned copying_seconds[PARTITIONS];
	unsigned copied, swaps, forced_out;
	int answer;
};

/* ---- the disks ---- */

static inline uint64_t data_of(const struct machine *m)
{
	uint64_t sum = m->freeing;

	for (unsigned p = 0; p < PARTITIONS; p++)
		sum += m->copies[p];
	return sum;
}

static inline uint64_t free_of(const struct machine *m)
{
	uint64_t used = m->foreign + data_of(m);

	return used < m->total ? m->total - used : 0;
}

static inline bool site_is_scarce(void *data, node_id node)
{
	return free_of(&((struct site *)data)->machines[node.v]) / 2 < ROOM_RESERVE_MAX_BYTES;
}

static inline bool site_is_full(void *data, node_id node)
{
	return free_of(&((struct site *)data)->machines[node.v]) == 0;
}

/* The report takes the way that it takes between nodes. */
static inline void report(struct site *s, unsigned node)
{
	struct machine *m = &s->machines[node];
	struct disk_report *r = disk_report_new(PARTITIONS), *taken = NULL;
	struct buf wire = { 0 };

	r->total_bytes = m->total;
	r->free_bytes = free_of(m);
	r->data_bytes = data_of(m);
	r->freeing_bytes = m->freeing;
	r->state_bytes = r->data_bytes / 100 * s->state_percent;
	for (unsigned p = 0; p < PARTITIONS; p++)
		if (m->copies[p] > 0)
			r->copies[r->count++] =
				(struct disk_copy){ { (uint16_t)p }, m->copies[p], 0 };
	if (disk_report_is_short(r))
		m->was_short_seconds = 600;
	r->was_short = m->was_short_seconds > 0;
	disk_report_put(&wire, r);
	ck_assert_int_eq(disk_report_take(buf_span(&wire), PARTITIONS, &taken), OK);
	placer_on_disk(s->placer, (node_id){ node }, &taken);
	buf_free(&wire);
	free(r);
}

/* ---- the leaders ---- */

static inline void swapped(struct site *s, unsigned p)
{
	s->configs[p].version++;
	s->swaps++;
	tell_config(s->placer, p, &s->configs[p]);
}

static inline uint64_t arriving_at(const struct site *s, node_id node)
{
	uint64_t sum = 0;

	for (unsigned p = 0; p < PARTITIONS; p++)
		if (s->configs[p].learner.v == node.v)
			sum += s->sizes[p] - s->machines[node.v].copies[p];
	return sum;
}

static inline void site_send(void *data, node_id leader, partition_id p,
			     const struct place_order *o)
{
	struct site *s = data;
	struct configuration *c = &s->configs[p.v];
	struct place_step step = place_next(c, o);

	ck_assert_uint_eq(leader.v, c->leader.v);
	if (step.kind == PLACE_NOTHING)
		return;
	if (step.kind == PLACE_TAKE_ON && site_is_full(s, step.node))
		return; /* as partition_may_give_to() decides */
	if (step.kind == PLACE_LEAVE_OUT && step.node.v != c->learner.v)
		ck_assert_msg(c->follower_count == 3, "a replica left before its substitute came");
	carry_out(c, step);
	if (step.kind == PLACE_TAKE_ON) {
		ck_assert_uint_le(arriving_at(s, step.node), free_of(&s->machines[step.node.v]));
		s->copying_seconds[p.v] = COPY_SECONDS;
		s->copied++;
	}
	swapped(s, p.v);
}

/* R4, R5 */
static inline void force_out(struct site *s, unsigned node)
{
	for (unsigned p = 0; p < PARTITIONS; p++) {
		struct configuration *c = &s->configs[p];

		if (!configuration_has_member(c, (node_id){ node }) || c->follower_count < 2)
			continue;
		if (c->leader.v == node)
			carry_out(c, (struct place_step){ PLACE_HAND_OVER, c->followers[0] });
		leave_out(c, (node_id){ node });
		s->forced_out++;
		swapped(s, p);
	}
}

/* G8 */
static inline void update_copies(struct site *s, unsigned node)
{
	struct machine *m = &s->machines[node];

	for (unsigned p = 0; p < PARTITIONS; p++) {
		const struct configuration *c = &s->configs[p];
		bool may_drop = c->follower_count >= 2 || site_is_scarce(s, m->row.id);

		if (configuration_has_member(c, m->row.id))
			m->copies[p] = s->sizes[p];
		if (place_holds(c, m->row.id) || !may_drop) {
			m->unused_seconds[p] = 0;
		} else if (++m->unused_seconds[p] > DROP_SECONDS) {
			m->freeing += m->copies[p];
			m->copies[p] = 0;
		}
	}
	m->freeing = m->freeing < GB / 16 ? 0 : m->freeing - m->freeing / 8;
	m->was_short_seconds -= m->was_short_seconds > 0;
}

static inline void finish_copies(struct site *s)
{
	for (unsigned p = 0; p < PARTITIONS; p++) {
		struct configuration *c = &s->configs[p];

		if (c->learner.v == 0 || --s->copying_seconds[p] > 0)
			continue;
		c->followers[c->follower_count++] = c->learner;
		c->learner.v = 0;
		swapped(s, p);
	}
}

/* ---- etcd and the clock ---- */

static inline int site_write(struct coordinator *c, const struct coordinator_row *row)
{
	struct site *s = (struct site *)c;

	ck_assert(s->write_count < 2 * NODES_MAX);
	s->writes[s->write_count++] = *row;
	return OK;
}

/* Node 0 stands for meta. */
static inline void tell_row(struct site *s, enum coordinator_event_kind kind, unsigned node)
{
	struct coordinator_event e = {
		.kind = kind,
		.row = { .kind = node == 0 ? COORDINATOR_ROW_META : COORDINATOR_ROW_NODE,
			 .revision = node == 0 ? s->meta_revision : s->machines[node].revision,
			 .meta = s->meta,
			 .node = s->machines[node].row },
	};

	placer_on_event(s->placer, &e);
}

static inline void answer_writes(struct site *s)
{
	while (s->write_count > 0) {
		struct coordinator_row row = s->writes[--s->write_count];
		unsigned node = row.kind == COORDINATOR_ROW_META ? 0 : row.node.id.v;
		uint64_t *revision = node == 0 ? &s->meta_revision : &s->machines[node].revision;
		bool is_first = *revision == row.revision;

		if (is_first && node == 0)
			s->meta = row.meta;
		else if (is_first)
			s->machines[node].row = row.node;
		*revision = is_first ? ++s->revision : *revision;
		s->row_writes++;
		tell_row(s, is_first ? COORDINATOR_WRITTEN : COORDINATOR_NOT_WRITTEN, node);
	}
}

static inline void pass(struct site *s, unsigned seconds)
{
	for (unsigned i = 0; i < seconds; i++) {
		s->now_ms += 1000;
		answer_writes(s);
		finish_copies(s);
		for (unsigned node = 1; node <= s->node_count; node++) {
			if (s->machines[node].dead_since_ms != 0)
				continue;
			update_copies(s, node);
			if (free_of(&s->machines[node]) == 0)
				force_out(s, node);
			report(s, node);
		}
		placer_tick(s->placer, s->now_ms);
	}
}

static inline uint64_t site_silent_since(void *data, node_id node)
{
	const struct site *s = data;

	return s->machines[node.v].dead_since_ms != 0 ? s->machines[node.v].dead_since_ms
						      : s->now_ms;
}

static inline void site_send_report(void *data, node_id to, const struct disk_report *r)
{
	(void)data, (void)r;
	ck_assert_uint_ne(to.v, 1);
}

/* It knows only what etcd has. */
static inline void elect_new_placer(struct site *s)
{
	struct placer_options o = { .self = { 1 },
				    .partitions = PARTITIONS,
				    .copies = 3,
				    .coordinator = &s->coordinator,
				    .silent_since_ms = site_silent_since,
				    .is_scarce = site_is_scarce,
				    .is_full = site_is_full,
				    .send_report = site_send_report,
				    .send = site_send,
				    .data = s };

	placer_free(&s->placer);
	s->placer = placer_new(&o);
	for (unsigned node = 0; node <= s->node_count; node++)
		tell_row(s, COORDINATOR_ROW, node);
	for (unsigned p = 0; p < PARTITIONS; p++)
		tell_config(s->placer, p, &s->configs[p]);
	placer_on_event(s->placer, &(struct coordinator_event){ .kind = COORDINATOR_LISTED });
	placer_on_event(s->placer, &(struct coordinator_event){ .kind = COORDINATOR_PLACER_WON });
}

static inline void add_machine(struct site *s, uint64_t gigabytes, char zone)
{
	struct machine *m = &s->machines[++s->node_count];

	m->row = (struct node_row){
		.id = { s->node_count }, .boot = "b", .zone = { zone }, .protocol = FEATURE_DISKS
	};
	m->revision = ++s->revision;
	m->total = gigabytes * GB;
	if (s->placer != NULL)
		tell_row(s, COORDINATOR_ROW, s->node_count);
}

static inline void set_mail(struct site *s, uint64_t gigabytes)
{
	for (unsigned p = 0; p < PARTITIONS;
	     p++) /* between a half and one and a half of the mean */
		s->sizes[p] = gigabytes * GB / PARTITIONS * (128 + p * 37 % 256) / 256;
}

/* `gigabytes` ends with 0. `zones` has a letter for each node, or is NULL. */
static inline struct site *site_new(bool by_size, const unsigned *gigabytes, const char *zones,
				    uint64_t mail_gigabytes)
{
	struct site *s = calloc(1, sizeof(*s));

	s->coordinator.write = site_write;
	s->now_ms = 1000000;
	s->meta = (struct cluster_meta){ .protocol = FEATURE_DISKS, .by_size = by_size };
	s->meta_revision = ++s->revision;
	for (unsigned i = 0; gigabytes[i] != 0; i++)
		add_machine(s, gigabytes[i], *(zones == NULL ? "a" : &zones[i]));
	for (unsigned p = 0; p < PARTITIONS; p++) {
		s->configs[p] =
			place_initial((partition_id){ (uint16_t)p }, PARTITIONS, s->node_count, 3);
		s->configs[p].version = 1;
	}
	set_mail(s, mail_gigabytes);
	elect_new_placer(s);
	return s;
}

static inline void site_free(struct site *s)
{
	placer_free(&s->placer);
	free(s);
}

/* ---- what the tests ask ---- */

static inline unsigned held(const struct site *s, unsigned node)
{
	unsigned n = 0;

	for (unsigned p = 0; p < PARTITIONS; p++)
		n += configuration_has_member(&s->configs[p], (node_id){ node });
	return n;
}

static inline unsigned led(const struct site *s, unsigned node)
{
	unsigned n = 0;

	for (unsigned p = 0; p < PARTITIONS; p++)
		n += s->configs[p].leader.v == node;
	return n;
}

static inline unsigned incomplete(const struct site *s)
{
	unsigned n = 0;

	for (unsigned p = 0; p < PARTITIONS; p++)
		n += s->configs[p].follower_count != 2;
	return n;
}

static inline void assert_holds(const struct site *s, const unsigned *replicas)
{
	for (unsigned node = 1; node <= s->node_count; node++)
		ck_assert_msg(abs((int)held(s, node) - (int)replicas[node - 1]) <= 1,
			      "node %u holds %u, not %u", node, held(s, node), replicas[node - 1]);
}

static inline unsigned longest_delay(const struct site *s)
{
	unsigned seconds = 0;

	for (unsigned node = 1; node <= s->node_count; node++)
		if (s->machines[node].was_short_seconds > seconds)
			seconds = s->machines[node].was_short_seconds;
	return seconds + 2 * DROP_SECONDS;
}

/* Waits until nothing has moved for longer than any delay. Another placer must then agree. */
static inline void settle(struct site *s)
{
	unsigned swaps, rounds = 0;

	do {
		swaps = s->swaps;
		pass(s, longest_delay(s));
		ck_assert_msg(rounds++ < 10, "the replicas do not come to rest");
	} while (s->swaps != swaps);
	elect_new_placer(s);
	pass(s, 20);
	ck_assert_uint_eq(s->swaps, swaps);
}

static inline struct place_forecast *forecast(const struct site *s)
{
	struct placer_survey *survey = placer_survey_new(s->placer);
	struct place_forecast *f = placer_survey_forecast(survey);

	ck_assert(survey->is_complete);
	placer_survey_free(&survey);
	return f;
}

static inline void take_answer(void *data, int rc, const char *why)
{
	(void)why;
	((struct site *)data)->answer = rc;
}

static inline int wish(struct site *s, struct placer_wish w)
{
	w.done = take_answer;
	w.data = s;
	s->answer = 1;
	placer_wish(s->placer, &w);
	answer_writes(s);
	return s->answer;
}

#endif
