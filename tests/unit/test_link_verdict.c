/* The verdicts on links (N10), the penalties that follow from them (G12), and their wire form. */
#include "replication/transport/heartbeat_state.h"
#include "replication/transport/link_verdict.h"
#include "storage/base/err.h"

#include <check.h>
#include <glib.h>
#include <string.h>

#define SECOND UINT64_C(1000)
#define MINUTE (60 * SECOND)
enum { TICK = HEARTBEAT_MILLISECONDS };

/* This node has two peers. The witness vouches for the other one whenever that runs. */
struct scene {
	uint64_t now_ms;
	struct link_survey survey;
	struct link_verdict peer, witness;
	bool is_cut, is_dead, is_severed, is_witness_cut, is_late, is_slow;
};

static enum link_state pass(struct scene *s, uint64_t ms)
{
	for (uint64_t end_ms = s->now_ms + ms; s->now_ms < end_ms;) {
		s->now_ms += TICK;
		link_survey_begin(&s->survey, s->now_ms, s->is_late, s->is_slow);
		link_survey_add(&s->survey, (node_id){ 2 }, &s->peer, s->is_severed);
		link_survey_add(&s->survey, (node_id){ 3 }, &s->witness, false);
		if (!s->is_cut && !s->is_dead)
			link_verdict_on_answer(&s->peer, s->now_ms, s->now_ms);
		if (s->is_witness_cut)
			continue;
		link_verdict_on_answer(&s->witness, s->now_ms, s->now_ms);
		if (s->survey.suspects.count > 0 && !s->is_dead)
			link_verdict_on_vouch(&s->peer, &s->witness, s->now_ms);
	}
	return link_verdict_state(&s->peer, s->now_ms);
}

static struct scene healthy_scene(void)
{
	struct scene s = { .now_ms = MINUTE,
			   .peer.reported.is_settled = true,
			   .witness.reported.is_settled = true };

	ck_assert_int_eq(pass(&s, MINUTE), LINK_GOOD);
	return s;
}

static enum link_state interrupt(struct scene *s, uint64_t ms)
{
	s->is_cut = true;
	enum link_state state = pass(s, ms);

	s->is_cut = false;
	return state;
}

START_TEST(a_cut_link_is_bad_within_two_seconds_and_for_thirty_more)
{
	struct scene s = healthy_scene();

	ck_assert_int_eq(interrupt(&s, 1500), LINK_GOOD);
	ck_assert_int_eq(interrupt(&s, TICK), LINK_SILENT);
	ck_assert_int_eq(interrupt(&s, 20 * MINUTE), LINK_SILENT);
	ck_assert_uint_eq(s.survey.penalty, 1);
	ck_assert_int_eq(pass(&s, LINK_RECENT_MILLISECONDS), LINK_SILENT);
	ck_assert_int_eq(pass(&s, TICK), LINK_GOOD);
	ck_assert_uint_eq(s.survey.penalty, 0);
}
END_TEST

START_TEST(a_verdict_that_recurs_lasts_ten_minutes)
{
	struct scene s = healthy_scene();

	(void)interrupt(&s, 3 * SECOND);
	ck_assert_int_eq(pass(&s, 5 * MINUTE), LINK_GOOD);
	ck_assert_int_eq(interrupt(&s, 3 * SECOND), LINK_SILENT);
	ck_assert_int_eq(pass(&s, LINK_PROBATION_MILLISECONDS), LINK_ON_PROBATION);
	ck_assert_uint_eq(s.survey.penalty, 1);
	ck_assert_int_eq(pass(&s, LINK_PROBATION_MILLISECONDS + SECOND), LINK_GOOD);
	(void)interrupt(&s, 3 * SECOND);
	ck_assert_int_eq(pass(&s, LINK_RECENT_MILLISECONDS + SECOND), LINK_GOOD);
}
END_TEST

/* Twenty interruptions of one length, and the state after them. */
static const struct {
	uint64_t down_ms, up_ms;
	enum link_state state;
} flaps[] = {
	{ 500, 200, LINK_GOOD },          { 900, 5 * SECOND, LINK_LATE },
	{ 900, 3 * MINUTE, LINK_GOOD },   { 3 * SECOND, 3 * SECOND, LINK_SILENT },
	{ 7 * SECOND, 500, LINK_SILENT },
};

START_TEST(interruptions_add_up_unless_they_are_short_or_rare)
{
	struct scene s = healthy_scene();

	for (int i = 0; i < 20; i++) {
		(void)interrupt(&s, flaps[_i].down_ms);
		enum link_state state = pass(&s, flaps[_i].up_ms);

		ck_assert(i < 3 || state == flaps[_i].state);
	}
}
END_TEST

START_TEST(a_dead_peer_causes_no_verdict_and_suspends_one)
{
	struct scene s = healthy_scene();

	s.is_dead = s.is_severed = true;
	s.peer.answered_ms -= SECOND; /* lanes are blocked only after some time */
	ck_assert_int_eq(pass(&s, MINUTE), LINK_GOOD);
	ck_assert_int_eq(s.peer.own, LINK_GOOD);
	s.is_dead = false;
	ck_assert_int_eq(pass(&s, SECOND), LINK_SEVERED);
	s.is_dead = true;
	s.is_severed = false;
	ck_assert_int_eq(pass(&s, LINK_ABSENT_MILLISECONDS), LINK_GOOD);
	s.is_dead = false;
	link_verdict_meet(&s.peer, s.now_ms);
	ck_assert_int_eq(pass(&s, TICK), LINK_SEVERED);
}
END_TEST

START_TEST(a_node_that_was_isolated_or_stalled_blames_no_link)
{
	struct scene s = healthy_scene();

	s.is_witness_cut = true;
	ck_assert_int_eq(interrupt(&s, MINUTE), LINK_GOOD);
	s.is_witness_cut = false;
	ck_assert_int_eq(interrupt(&s, 3 * SECOND), LINK_GOOD);
	ck_assert_int_eq(pass(&s, SECOND), LINK_GOOD);
	s.is_late = true;
	ck_assert_int_eq(interrupt(&s, MINUTE), LINK_GOOD);
}
END_TEST

/* Outages of 1 s that no third node witnesses. */
static const struct {
	uint64_t apart_ms;
	bool is_peer_settled, is_slow;
	enum link_state state;
} outages[] = {
	{ SECOND, true, false, LINK_LATE },      { 14 * SECOND, true, false, LINK_LATE },
	{ 16 * SECOND, true, false, LINK_GOOD }, { SECOND, false, false, LINK_GOOD },
	{ SECOND, true, true, LINK_GOOD },
};

START_TEST(frequent_outages_need_no_witness_unless_a_node_stalls)
{
	struct scene s = healthy_scene();

	s.is_witness_cut = true;
	s.peer.reported.is_settled = outages[_i].is_peer_settled;
	s.is_slow = outages[_i].is_slow;
	for (int i = 0; i < 3; i++) {
		ck_assert_int_eq(interrupt(&s, SECOND), LINK_GOOD);
		(void)pass(&s, outages[_i].apart_ms);
	}
	ck_assert_int_eq(interrupt(&s, SECOND), outages[_i].state);
}
END_TEST

START_TEST(a_long_outage_counts_twice)
{
	struct scene s = healthy_scene();

	s.is_witness_cut = true;
	for (int i = 0; i < 2; i++) {
		ck_assert_int_eq(interrupt(&s, 8 * SECOND), LINK_GOOD);
		ck_assert_int_eq(pass(&s, SECOND), LINK_GOOD);
	}
	ck_assert_int_eq(interrupt(&s, SECOND), LINK_LATE);
}
END_TEST

/* TCP delivers old answers after a loss, and then stalls again. */
START_TEST(an_overdue_answer_separates_two_outages)
{
	struct scene s = healthy_scene();

	s.is_witness_cut = true;
	for (int i = 0; i < 3; i++) {
		ck_assert_int_eq(interrupt(&s, SECOND), LINK_GOOD);
		link_verdict_on_answer(&s.peer, s.peer.answered_ms + TICK, s.now_ms);
	}
	ck_assert_int_eq(interrupt(&s, SECOND), LINK_LATE);
}
END_TEST

START_TEST(a_node_vouches_only_for_a_peer_that_has_answered_steadily)
{
	struct scene s = healthy_scene();

	ck_assert(link_verdict_may_vouch(&s.peer, s.now_ms));
	s.is_dead = true;
	(void)pass(&s, 300);
	ck_assert(!link_verdict_may_vouch(&s.peer, s.now_ms));
	(void)pass(&s, SECOND);
	s.is_dead = false;
	(void)pass(&s, 3 * SECOND);
	ck_assert(!link_verdict_may_vouch(&s.peer, s.now_ms));
	(void)pass(&s, TICK);
	ck_assert(link_verdict_may_vouch(&s.peer, s.now_ms));
}
END_TEST

START_TEST(a_link_counts_against_both_ends_but_a_report_is_not_echoed)
{
	struct scene s = healthy_scene();

	s.peer.reported.state = LINK_LATE;
	ck_assert_int_eq(pass(&s, TICK), LINK_LATE);
	ck_assert_uint_eq(link_survey_report(&s.survey, &s.peer).penalty, 1);
	ck_assert_int_eq(link_survey_report(&s.survey, &s.peer).state, LINK_GOOD);
	ck_assert_uint_eq(link_survey_penalty_of(&s.survey, &s.peer), 1);
	ck_assert_uint_eq(link_survey_penalty_of(&s.survey, &s.witness), 0);
}
END_TEST

START_TEST(an_unsettled_node_has_the_highest_penalty)
{
	struct scene s = { .now_ms = MINUTE };

	(void)pass(&s, LINK_START_MILLISECONDS);
	ck_assert(!link_survey_report(&s.survey, &s.peer).is_settled);
	(void)pass(&s, TICK);
	ck_assert(link_survey_report(&s.survey, &s.peer).is_settled);
	*(_i == 0 ? &s.is_late : &s.is_slow) = true;
	(void)pass(&s, TICK);
	s.is_late = s.is_slow = false;
	(void)pass(&s, LINK_SETTLE_MILLISECONDS - TICK);
	ck_assert(!link_survey_report(&s.survey, &s.peer).is_settled);

	ck_assert_uint_eq(link_survey_penalty_of(&s.survey, &s.peer), 0);
	s.witness.reported.penalty = 2;
	(void)pass(&s, TICK);
	ck_assert_uint_eq(link_survey_penalty_of(&s.survey, &s.peer), 2);
}
END_TEST

START_TEST(a_node_is_an_outcast_only_while_a_peer_is_better)
{
	struct scene s = healthy_scene();

	s.peer.reported = (struct link_report){ LINK_LATE, .penalty = 1, .is_settled = true };
	(void)pass(&s, TICK);
	ck_assert(!link_survey_is_outcast(&s.survey));
	s.witness.reported = s.peer.reported;
	(void)pass(&s, TICK);
	ck_assert(link_survey_is_outcast(&s.survey));
	s.witness.reported.state = LINK_ON_PROBATION;
	(void)pass(&s, TICK);
	ck_assert(!link_survey_is_outcast(&s.survey));
	s.peer.reported.penalty = 2;
	s.witness.reported = s.peer.reported;
	(void)pass(&s, TICK);
	ck_assert(!link_survey_is_outcast(&s.survey));
}
END_TEST

/* Both ends reach their verdict during the same outage, in which neither can report it. */
START_TEST(a_flapping_link_between_two_nodes_makes_no_outcast)
{
	struct link_survey survey = { 0 };
	struct link_verdict peer = { .reported.is_settled = true };

	for (uint64_t now_ms = MINUTE; now_ms < 3 * MINUTE; now_ms += TICK) {
		link_survey_begin(&survey, now_ms, false, false);
		link_survey_add(&survey, (node_id){ 2 }, &peer, false);
		ck_assert(!link_survey_is_outcast(&survey));
		if (now_ms >= 2 * MINUTE && now_ms % (10 * SECOND) < 7 * SECOND)
			continue;
		link_verdict_on_answer(&peer, now_ms, now_ms);
		peer.reported = link_survey_report(&survey, &peer);
	}
	ck_assert_uint_eq(survey.recent_faults, 1);
}
END_TEST

START_TEST(dead_nodes_do_not_crowd_out_a_suspect)
{
	enum { PEERS = 3 * LINK_SUSPECTS_MAX, SUSPECT = 2 * LINK_SUSPECTS_MAX };
	struct link_survey survey = { 0 };
	bool is_listed = false;

	link_survey_begin(&survey, MINUTE, false, false);
	for (uint32_t i = 1; i <= PEERS; i++)
		link_survey_add(&survey, (node_id){ i },
				&(struct link_verdict){ .arrived_ms = i == SUSPECT ? SECOND : i },
				false);
	ck_assert_uint_eq(survey.suspects.count, LINK_SUSPECTS_MAX);
	for (unsigned i = 0; i < LINK_SUSPECTS_MAX; i++)
		is_listed = is_listed || survey.suspects.nodes[i].v == SUSPECT;
	ck_assert(is_listed);
}
END_TEST

START_TEST(a_report_survives_the_wire_and_a_bad_one_is_refused)
{
	enum { STATE_AT = 4, COUNT_AT = 6 }; /* after the kind, the number and two bytes of flags */
	struct heartbeat_frame got, beat = {
		.kind = HEARTBEAT_BEAT,
		.number = 1,
		.has_opened = true,
		.more_channels = { 1, 0 },
		.opened = { { 5, 6 }, { 7 } },
		.large = { { 8, 300 }, { 9 } },
		.has_links = true,
		.links = { LINK_SEVERED, 3, true, true, { 2, { { 4 }, { 70000 } } } },
	};
	struct buf out = { 0 };

	ck_assert(heartbeat_frame_put(&beat, SIZE_MAX, &out));
	ck_assert_int_eq(heartbeat_frame_get(buf_span(&out), &got), OK);
	ck_assert(got.links.state == LINK_SEVERED && got.links.penalty == 3);
	ck_assert(got.links.is_settled && got.links.is_outcast);
	ck_assert(got.links.suspects.count == 2 && got.links.suspects.nodes[1].v == 70000);
	ck_assert(memcmp(got.opened, beat.opened, sizeof(beat.opened)) == 0);
	ck_assert(memcmp(got.large, beat.large, sizeof(beat.large)) == 0);
	out.at[_i == 0 ? STATE_AT : COUNT_AT] = LINK_SUSPECTS_MAX + 1;
	ck_assert_int_eq(heartbeat_frame_get(buf_span(&out), &got), ERR_BAD_INPUT);
	buf_free(&out);
}
END_TEST

START_TEST(an_answer_carries_both_a_report_and_the_time)
{
	struct heartbeat_frame got, answer = {
		.kind = HEARTBEAT_ANSWER,
		.number = 1,
		.time = 1800000000,
		.has_links = true,
		.links.suspects = { 1, { { 4 } } },
	};
	struct buf out = { 0 };

	ck_assert(heartbeat_frame_put(&answer, SIZE_MAX, &out));
	ck_assert_int_eq(heartbeat_frame_get(buf_span(&out), &got), OK);
	ck_assert(got.time == answer.time && got.links.suspects.count == 1);
	buf_free(&out);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("link_verdict");
	TCase *all = tcase_create("all");

	tcase_set_timeout(all, 60);
	tcase_add_test(all, a_cut_link_is_bad_within_two_seconds_and_for_thirty_more);
	tcase_add_test(all, a_verdict_that_recurs_lasts_ten_minutes);
	tcase_add_loop_test(all, interruptions_add_up_unless_they_are_short_or_rare, 0,
			    (int)G_N_ELEMENTS(flaps));
	tcase_add_test(all, a_dead_peer_causes_no_verdict_and_suspends_one);
	tcase_add_test(all, a_node_that_was_isolated_or_stalled_blames_no_link);
	tcase_add_test(all, a_long_outage_counts_twice);
	tcase_add_test(all, an_overdue_answer_separates_two_outages);
	tcase_add_loop_test(all, frequent_outages_need_no_witness_unless_a_node_stalls, 0,
			    (int)G_N_ELEMENTS(outages));
	tcase_add_test(all, a_node_vouches_only_for_a_peer_that_has_answered_steadily);
	tcase_add_test(all, a_link_counts_against_both_ends_but_a_report_is_not_echoed);
	tcase_add_loop_test(all, an_unsettled_node_has_the_highest_penalty, 0, 2);
	tcase_add_test(all, a_node_is_an_outcast_only_while_a_peer_is_better);
	tcase_add_test(all, a_flapping_link_between_two_nodes_makes_no_outcast);
	tcase_add_test(all, dead_nodes_do_not_crowd_out_a_suspect);
	tcase_add_loop_test(all, a_report_survives_the_wire_and_a_bad_one_is_refused, 0, 2);
	tcase_add_test(all, an_answer_carries_both_a_report_and_the_time);
	suite_add_tcase(s, all);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
