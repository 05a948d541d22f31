/* test_placer_disks.c: the real placer with disks that differ, fill up, grow and shrink (G4, G14,
 * G15). The leaders do what it orders, and the model checks every step. */
#include "random.h"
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

static uint64_t data_of(const struct machine *m)
{
	uint64_t sum = m->freeing;

	for (unsigned p = 0; p < PARTITIONS; p++)
		sum += m->copies[p];
	return sum;
}

static uint64_t free_of(const struct machine *m)
{
	uint64_t used = m->foreign + data_of(m);

	return used < m->total ? m->total - used : 0;
}

static bool site_is_scarce(void *data, node_id node)
{
	return free_of(&((struct site *)data)->machines[node.v]) / 2 < ROOM_RESERVE_MAX_BYTES;
}

static bool site_is_full(void *data, node_id node)
{
	return free_of(&((struct site *)data)->machines[node.v]) == 0;
}

/* The report takes the way that it takes between nodes. */
static void report(struct site *s, unsigned node)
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

static void swapped(struct site *s, unsigned p)
{
	s->configs[p].version++;
	s->swaps++;
	tell_config(s->placer, p, &s->configs[p]);
}

static uint64_t arriving_at(const struct site *s, node_id node)
{
	uint64_t sum = 0;

	for (unsigned p = 0; p < PARTITIONS; p++)
		if (s->configs[p].learner.v == node.v)
			sum += s->sizes[p] - s->machines[node.v].copies[p];
	return sum;
}

static void site_send(void *data, node_id leader, partition_id p, const struct place_order *o)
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
static void force_out(struct site *s, unsigned node)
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
static void update_copies(struct site *s, unsigned node)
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

static void finish_copies(struct site *s)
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

static int site_write(struct coordinator *c, const struct coordinator_row *row)
{
	struct site *s = (struct site *)c;

	ck_assert(s->write_count < 2 * NODES_MAX);
	s->writes[s->write_count++] = *row;
	return OK;
}

/* Node 0 stands for meta. */
static void tell_row(struct site *s, enum coordinator_event_kind kind, unsigned node)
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

static void answer_writes(struct site *s)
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

static void pass(struct site *s, unsigned seconds)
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

static uint64_t site_silent_since(void *data, node_id node)
{
	const struct site *s = data;

	return s->machines[node.v].dead_since_ms != 0 ? s->machines[node.v].dead_since_ms
						      : s->now_ms;
}

static void site_send_report(void *data, node_id to, const struct disk_report *r)
{
	(void)data, (void)r;
	ck_assert_uint_ne(to.v, 1);
}

/* It knows only what etcd has. */
static void elect_new_placer(struct site *s)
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

static void add_machine(struct site *s, uint64_t gigabytes, char zone)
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

static void set_mail(struct site *s, uint64_t gigabytes)
{
	for (unsigned p = 0; p < PARTITIONS;
	     p++) /* between a half and one and a half of the mean */
		s->sizes[p] = gigabytes * GB / PARTITIONS * (128 + p * 37 % 256) / 256;
}

/* `gigabytes` ends with 0. `zones` has a letter for each node, or is NULL. */
static struct site *site_new(bool by_size, const unsigned *gigabytes, const char *zones,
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

static void site_free(struct site *s)
{
	placer_free(&s->placer);
	free(s);
}

/* ---- what the tests ask ---- */

static unsigned held(const struct site *s, unsigned node)
{
	unsigned n = 0;

	for (unsigned p = 0; p < PARTITIONS; p++)
		n += configuration_has_member(&s->configs[p], (node_id){ node });
	return n;
}

static unsigned led(const struct site *s, unsigned node)
{
	unsigned n = 0;

	for (unsigned p = 0; p < PARTITIONS; p++)
		n += s->configs[p].leader.v == node;
	return n;
}

static unsigned incomplete(const struct site *s)
{
	unsigned n = 0;

	for (unsigned p = 0; p < PARTITIONS; p++)
		n += s->configs[p].follower_count != 2;
	return n;
}

static void assert_holds(const struct site *s, const unsigned *replicas)
{
	for (unsigned node = 1; node <= s->node_count; node++)
		ck_assert_msg(abs((int)held(s, node) - (int)replicas[node - 1]) <= 1,
			      "node %u holds %u, not %u", node, held(s, node), replicas[node - 1]);
}

static unsigned longest_delay(const struct site *s)
{
	unsigned seconds = 0;

	for (unsigned node = 1; node <= s->node_count; node++)
		if (s->machines[node].was_short_seconds > seconds)
			seconds = s->machines[node].was_short_seconds;
	return seconds + 2 * DROP_SECONDS;
}

/* Waits until nothing has moved for longer than any delay. Another placer must then agree. */
static void settle(struct site *s)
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

static struct place_forecast *forecast(const struct site *s)
{
	struct placer_survey *survey = placer_survey_new(s->placer);
	struct place_forecast *f = placer_survey_forecast(survey);

	ck_assert(survey->is_complete);
	placer_survey_free(&survey);
	return f;
}

static void take_answer(void *data, int rc, const char *why)
{
	(void)why;
	((struct site *)data)->answer = rc;
}

static int wish(struct site *s, struct placer_wish w)
{
	w.done = take_answer;
	w.data = s;
	s->answer = 1;
	placer_wish(s->placer, &w);
	answer_writes(s);
	return s->answer;
}

#define LIST(...) ((const unsigned[]){ __VA_ARGS__, 0 })

/* ---- weights ---- */

START_TEST(replicas_follow_the_disks_and_leaders_stay_even)
{
	struct site *s = site_new(true, LIST(1000, 1000, 2000, 2000, 4000), NULL, 100);

	settle(s);
	assert_holds(s, LIST(85, 85, 171, 171, 256));
	for (unsigned node = 1; node <= 5; node++)
		ck_assert(led(s, node) == 51 || led(s, node) == 52);
	ck_assert_uint_le(s->copied, 2 * (154 - 85) + 2);
	site_free(s);
}
END_TEST

START_TEST(zones_come_before_weights)
{
	struct site *s = site_new(true, LIST(1000, 1000, 2000, 3000, 6000), "abcac", 100);

	settle(s);
	assert_holds(s, LIST(64, 256, 64, 192, 192));
	site_free(s);
}
END_TEST

START_TEST(an_upgraded_cluster_waits_for_finalize_and_the_command)
{
	struct site *s = site_new(false, LIST(1000, 1000, 2000, 2000, 4000), NULL, 100);
	const struct placer_wish by_size = { .weighing = WEIGH_BY_SIZE };
	const struct placer_wish heavy = { { 1 }, .weighing = WEIGH_NODE, .weight_bytes = GB };

	s->meta.protocol = FEATURE_DISKS - 1;
	tell_row(s, COORDINATOR_ROW, 0);
	ck_assert_int_eq(wish(s, by_size), ERR_EXISTS);
	ck_assert_int_eq(wish(s, (struct placer_wish){ .protocol = FEATURE_DISKS }), OK);
	ck_assert_int_eq(wish(s, heavy), ERR_EXISTS);
	settle(s);
	ck_assert_uint_eq(s->copied, 0);
	ck_assert_uint_eq(s->row_writes, 1);

	ck_assert_int_eq(wish(s, by_size), OK);
	settle(s);
	assert_holds(s, LIST(85, 85, 171, 171, 256));
	ck_assert_int_eq(wish(s, (struct placer_wish){ .weighing = WEIGH_BY_COUNT }), OK);
	settle(s);
	assert_holds(s, LIST(154, 154, 154, 154, 154));
	ck_assert_uint_eq(s->machines[5].row.disk_bytes, 0);
	site_free(s);
}
END_TEST

START_TEST(growth_is_noticed_unless_it_is_noise_or_the_operator_has_decided)
{
	struct site *s = site_new(true, LIST(1000, 1000, 1000, 1000, 1000, 1000), NULL, 100);
	struct placer_wish weigh = { { 2 }, .weighing = WEIGH_NODE, .weight_bytes = 500 * GB };

	for (unsigned i = 0; i < 10; i++) {
		pass(s, 10);
		s->machines[1].total = (i % 2 == 0 ? 1040 : 960) * GB;
	}
	ck_assert_uint_eq(s->copied, 0);
	s->machines[1].total = 2000 * GB;
	settle(s);
	assert_holds(s, LIST(219, 110, 110, 110, 110, 110));

	ck_assert_int_eq(wish(s, weigh), OK);
	s->machines[2].total = 9000 * GB;
	settle(s);
	assert_holds(s, LIST(236, 59, 118, 118, 118, 118));
	weigh.node.v = 7;
	ck_assert_int_eq(wish(s, weigh), ERR_NOT_FOUND);
	site_free(s);
}
END_TEST

/* ---- space ---- */

START_TEST(a_full_node_gets_substitutes_and_later_what_fits)
{
	struct site *s = site_new(false, LIST(7000, 7000, 7000, 150), NULL, 50);

	pass(s, 5);
	set_mail(s, 288);
	pass(s, 120);
	ck_assert_uint_eq(s->forced_out, 192);
	ck_assert_uint_eq(incomplete(s), 0);
	ck_assert_uint_eq(data_of(&s->machines[4]), 0);
	settle(s);
	ck_assert_uint_eq(s->forced_out, 192);
	ck_assert_uint_ge(free_of(&s->machines[4]), 29 * GB);
	ck_assert_uint_le(free_of(&s->machines[4]), 32 * GB);
	site_free(s);
}
END_TEST

START_TEST(a_disk_that_fills_slowly_is_relieved_before_it_is_full)
{
	struct site *s = site_new(false, LIST(7000, 7000, 7000, 150), NULL, 150);
	unsigned before = 192;

	for (unsigned gigabytes = 150; gigabytes < 400; gigabytes += 4) {
		set_mail(s, gigabytes);
		pass(s, 60);
		ck_assert_uint_le(held(s, 4), before);
		before = held(s, 4);
	}
	settle(s);
	ck_assert_uint_eq(s->forced_out, 0);
	ck_assert_uint_eq(s->copied, 192 - held(s, 4));
	ck_assert_uint_ge(data_of(&s->machines[4]), 130 * GB);
	site_free(s);
}
END_TEST

START_TEST(a_new_node_keeps_the_space_for_a_repair)
{
	struct site *s = site_new(false, LIST(2000, 2000, 2000), NULL, 500);

	s->state_percent = 100;
	pass(s, 5);
	add_machine(s, 200, 'a');
	s->machines[4].dead_since_ms = 1; /* Its row comes first, and then its heartbeats. */
	pass(s, 5);
	s->machines[4].dead_since_ms = 0;
	for (unsigned i = 0; i < 3; i++)
		placer_tick(s->placer, s->now_ms += 1000);
	ck_assert_uint_eq(s->copied, 0);
	settle(s);
	ck_assert_uint_le(data_of(&s->machines[4]), 80 * GB);
	ck_assert_uint_ge(data_of(&s->machines[4]), 77 * GB);
	struct place_forecast *f = forecast(s);

	ck_assert(f->nodes[3].lacks_space && !f->nodes[0].lacks_space);
	ck_assert_uint_eq(f->nodes[3].share, 192);
	free(f);
	site_free(s);
}
END_TEST

START_TEST(a_drain_that_does_not_fit_keeps_all_copies_until_a_disk_grows)
{
	struct site *s = site_new(false, LIST(1000, 1000, 300, 1000), NULL, 320);

	ck_assert_int_eq(wish(s, (struct placer_wish){ { 4 }, .state = NODE_DRAINING }), OK);
	settle(s);
	struct place_forecast *f = forecast(s);

	ck_assert_uint_eq(incomplete(s), 0);
	ck_assert_uint_gt(held(s, 4), 0);
	ck_assert_uint_eq(f->unplaced, held(s, 4));
	ck_assert_uint_eq(f->missing, 0);
	free(f);
	s->machines[3].total = 400 * GB;
	settle(s);
	assert_holds(s, LIST(256, 256, 256, 0));
	site_free(s);
}
END_TEST

START_TEST(a_drain_does_not_wait_for_a_disk_that_has_just_got_space)
{
	struct site *s = site_new(false, LIST(1000, 1000, 1000, 1000), NULL, 100);

	s->machines[3].foreign = free_of(&s->machines[3]) - GB;
	pass(s, 30);
	s->machines[3].foreign = 0;
	ck_assert_int_eq(wish(s, (struct placer_wish){ { 4 }, .state = NODE_DRAINING }), OK);
	pass(s, 300);
	ck_assert_uint_gt(s->machines[3].was_short_seconds, 0);
	assert_holds(s, LIST(256, 256, 256, 0));
	site_free(s);
}
END_TEST

START_TEST(a_node_returns_to_its_copies_although_nothing_else_would_fit)
{
	struct site *s = site_new(true, LIST(100, 100, 100), NULL, 98);

	s->state_percent = 100;
	pass(s, 5);
	s->machines[3].dead_since_ms = s->now_ms;
	force_out(s, 3);
	elect_new_placer(s);
	pass(s, 10);
	s->machines[3].dead_since_ms = 0;
	pass(s, 120);
	ck_assert_uint_eq(incomplete(s), 0);
	site_free(s);
}
END_TEST

START_TEST(a_missing_copy_may_use_the_space_for_a_repair)
{
	struct site *s = site_new(true, LIST(100, 100, 100), NULL, 80);

	s->state_percent = 100;
	force_out(s, 3);
	settle(s);
	ck_assert_uint_eq(incomplete(s), 0);
	site_free(s);
}
END_TEST

START_TEST(three_nodes_hold_what_the_smallest_does)
{
	struct site *s = site_new(true, LIST(1000, 200, 4000), NULL, 100);

	pass(s, 5);
	struct place_forecast *f = forecast(s);

	ck_assert_uint_eq(f->capacity.now.limit.v, 2);
	ck_assert_int_eq(f->capacity.now.bytes / (int64_t)GB, 90);
	ck_assert_int_eq(f->capacity.after_loss.bytes / (int64_t)GB, 90);
	ck_assert_uint_eq(f->capacity.after_loss.copies, 2);
	free(f);
	set_mail(s, 250);
	settle(s);
	f = forecast(s);
	ck_assert_uint_eq(s->forced_out, PARTITIONS);
	ck_assert_uint_eq(f->missing, incomplete(s));
	ck_assert(f->missing > 30 && f->missing < 80 && f->nodes[1].lacks_space);
	ck_assert_int_lt(f->capacity.now.bytes, 0);
	free(f);
	site_free(s);
}
END_TEST

START_TEST(the_capacity_is_what_the_cluster_really_takes)
{
	struct site *s = site_new(true, LIST(100, 100, 200, 200, 400), NULL, 100);

	settle(s);
	struct place_forecast *f = forecast(s);

	/* Two copies share 95 % of 600 GB, and without node 5 one copy has that of 200 GB. */
	ck_assert_int_eq(f->capacity.now.bytes / (int64_t)GB, 285 - 100);
	ck_assert_uint_eq(f->capacity.now.limit.v, 1);
	ck_assert_int_eq(f->capacity.after_loss.bytes / (int64_t)GB, 190 - 100);
	free(f);
	for (unsigned gigabytes = 100; gigabytes <= 285; gigabytes += 5) {
		set_mail(s, gigabytes);
		pass(s, 60);
	}
	ck_assert_uint_eq(s->forced_out, 0);
	site_free(s);
}
END_TEST

START_TEST(a_full_zone_lends_its_copies_and_gets_them_back)
{
	struct site *s = site_new(true, LIST(1000, 1000, 100, 1000), "abca", 50);

	settle(s);
	s->machines[3].foreign = 100 * GB;
	settle(s);
	struct place_forecast *f = forecast(s);

	ck_assert_uint_eq(incomplete(s), 0);
	ck_assert_uint_eq(f->crowded, PARTITIONS);
	free(f);
	s->machines[3].foreign = 0;
	settle(s);
	assert_holds(s, LIST(128, 256, 256, 128));
	site_free(s);
}
END_TEST

START_TEST(only_a_node_that_was_just_full_leads_nothing)
{
	struct site *s = site_new(true, LIST(100, 100, 100), NULL, 50);
	struct machine *m = &s->machines[2];

	pass(s, 5);
	uint64_t all = free_of(m);

	m->foreign = all - ROOM_RESERVE_MAX_BYTES;
	settle(s);
	ck_assert_uint_eq(s->swaps, 0);

	for (unsigned i = 0; i < 10; i++) {
		m->foreign = all;
		placer_tick(s->placer, s->now_ms += 100); /* too briefly for R4 */
		m->foreign = all - ROOM_RESERVE_MAX_BYTES;
		pass(s, 20);
	}
	ck_assert_uint_eq(held(s, 2), PARTITIONS);
	ck_assert_uint_eq(led(s, 2), 0);
	ck_assert_uint_eq(s->swaps, PARTITIONS / 3);
	pass(s, 60);
	ck_assert_uint_eq(led(s, 2), PARTITIONS / 3);
	site_free(s);
}
END_TEST

START_TEST(a_compaction_moves_nothing)
{
	struct site *s = site_new(true, LIST(100, 100, 100, 100), NULL, 50);

	pass(s, 5);
	for (unsigned i = 0; i < 40; i++) {
		struct machine *m = &s->machines[1 + i % 4];

		m->foreign = free_of(m) - ROOM_RESERVE_MAX_BYTES;
		pass(s, 4);
		m->foreign = 0;
	}
	settle(s);
	ck_assert_uint_eq(s->swaps, 0);
	site_free(s);
}
END_TEST

START_TEST(two_short_nodes_do_not_trade_replicas)
{
	struct site *s = site_new(true, LIST(100, 100, 1000, 1000), NULL, 50);

	settle(s);
	unsigned before = held(s, 1);

	s->machines[1].foreign = free_of(&s->machines[1]) - GB;
	pass(s, 60);
	unsigned relieved = held(s, 1), copied = s->copied;

	ck_assert_uint_lt(relieved, before);
	s->machines[1].foreign = 0;
	s->machines[2].foreign = free_of(&s->machines[2]) - GB;
	pass(s, 120);
	ck_assert_uint_eq(s->copied, copied);
	settle(s); /* The first has had space for long enough now. */
	ck_assert_uint_gt(held(s, 1), relieved);
	site_free(s);
}
END_TEST

START_TEST(a_nearly_full_node_gets_nothing_for_an_outdated_copy)
{
	struct site *s = site_new(true, LIST(100, 100, 100), NULL, 20);

	pass(s, 5);
	s->machines[3].foreign = free_of(&s->machines[3]);
	pass(s, 2);
	set_mail(s, 40);
	pass(s, 1);
	for (unsigned node = 1; node <= 3; node++)
		s->machines[node].foreign =
			100 * GB - data_of(&s->machines[node]) - ROOM_RESERVE_MAX_BYTES;
	pass(s, DROP_SECONDS / 2);
	ck_assert_uint_eq(s->copied, 0);
	site_free(s);
}
END_TEST

static void assert_rests_after_growth(struct site *s, uint64_t mail_gigabytes)
{
	pass(s, 200);
	set_mail(s, mail_gigabytes);
	pass(s, 5);
	elect_new_placer(s);
	settle(s);
	struct place_forecast *f = forecast(s);

	ck_assert_uint_eq(incomplete(s), f->missing);
	free(f);
}

/* Zone b is too small, so zone c has two replicas of some partitions. */
START_TEST(a_move_within_a_crowded_zone_is_completed)
{
	struct site *s = site_new(false, LIST(200, 50, 50, 200, 100, 100), "abcccc", 10);

	s->state_percent = 39;
	assert_rests_after_growth(s, 77);
	site_free(s);
}
END_TEST

START_TEST(any_disks_come_to_rest)
{
	struct test_random r = random_start("any_disks_come_to_rest");
	unsigned gigabytes[NODES_MAX + 1] = { 0 }, count = 4 + (unsigned)random_below(&r, 4);
	char zones[NODES_MAX] = "aaaaaaa";

	for (unsigned i = 0; i < count; i++) {
		gigabytes[i] = 50U << random_below(&r, 5);
		zones[i] = (char)('a' + random_below(&r, 1 + (unsigned)_i % 4));
	}
	struct site *s = site_new(random_below(&r, 2) == 0, gigabytes, zones, 10);

	s->state_percent = (unsigned)random_below(&r, 50);
	assert_rests_after_growth(s, 10 + random_below(&r, 200));
	site_free(s);
}
END_TEST

/* ---- the report ---- */

START_TEST(a_cut_or_foreign_report_is_refused)
{
	struct disk_report *r = disk_report_new(2), *taken = NULL;
	struct buf wire = { 0 };

	*r = (struct disk_report){ .data_bytes = 4 * GB, .was_short = true, .count = 2 };
	r->copies[0] = (struct disk_copy){ .partition = { 3 }, .usage = GB };
	r->copies[1] = (struct disk_copy){ .partition = { 9 }, .usage = 3 * GB };
	disk_report_put(&wire, r);
	for (size_t bytes = 0; bytes < wire.bytes; bytes++)
		ck_assert_int_eq(disk_report_take(span_of(wire.at, bytes), 10, &taken),
				 ERR_BAD_INPUT);
	ck_assert_int_eq(disk_report_take(buf_span(&wire), 9, &taken), ERR_BAD_INPUT);
	buf_puts(&wire, "of a later release");
	ck_assert_int_eq(disk_report_take(buf_span(&wire), 10, &taken), OK);
	ck_assert(taken->was_short);
	ck_assert_uint_eq((disk_report_find(taken, (partition_id){ 9 })->bytes + GB / 2) / GB, 3);
	ck_assert_ptr_null(disk_report_find(taken, (partition_id){ 4 }));
	buf_free(&wire);
	free(taken);
	free(r);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("placer_disks");
	TCase *c = tcase_create("placer_disks");

	tcase_set_timeout(c, 120);
	tcase_add_test(c, replicas_follow_the_disks_and_leaders_stay_even);
	tcase_add_test(c, zones_come_before_weights);
	tcase_add_test(c, an_upgraded_cluster_waits_for_finalize_and_the_command);
	tcase_add_test(c, growth_is_noticed_unless_it_is_noise_or_the_operator_has_decided);
	tcase_add_test(c, a_full_node_gets_substitutes_and_later_what_fits);
	tcase_add_test(c, a_disk_that_fills_slowly_is_relieved_before_it_is_full);
	tcase_add_test(c, a_new_node_keeps_the_space_for_a_repair);
	tcase_add_test(c, a_drain_that_does_not_fit_keeps_all_copies_until_a_disk_grows);
	tcase_add_test(c, a_drain_does_not_wait_for_a_disk_that_has_just_got_space);
	tcase_add_test(c, a_node_returns_to_its_copies_although_nothing_else_would_fit);
	tcase_add_test(c, a_missing_copy_may_use_the_space_for_a_repair);
	tcase_add_test(c, three_nodes_hold_what_the_smallest_does);
	tcase_add_test(c, the_capacity_is_what_the_cluster_really_takes);
	tcase_add_test(c, a_full_zone_lends_its_copies_and_gets_them_back);
	tcase_add_test(c, only_a_node_that_was_just_full_leads_nothing);
	tcase_add_test(c, a_compaction_moves_nothing);
	tcase_add_test(c, two_short_nodes_do_not_trade_replicas);
	tcase_add_test(c, a_nearly_full_node_gets_nothing_for_an_outdated_copy);
	tcase_add_test(c, a_move_within_a_crowded_zone_is_completed);
	tcase_add_loop_test(c, any_disks_come_to_rest, 0, (int)random_rounds(32));
	tcase_add_test(c, a_cut_or_foreign_report_is_refused);
	suite_add_tcase(s, c);
	SRunner *run = srunner_create(s);
	srunner_run_all(run, CK_NORMAL);
	int failed = srunner_ntests_failed(run);
	srunner_free(run);
	return failed == 0 ? 0 : 1;
}
