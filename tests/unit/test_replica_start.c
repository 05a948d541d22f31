/* test_replica_start.c: the replica after a restart, with the log that its disk has kept: all of
 * it, an old copy, or a damaged one. */
#include "tests/unit/replica_scene.h"

/* With what its disk has kept. */
static void start(struct scene *s, struct replica_start kept)
{
	kept.self = (node_id){ 1 };
	kept.boot = 7;
	kept.now_ms = s->now_ms;
	if (kept.min_insync == 0)
		kept.min_insync = 2;
	replica_start(&s->r, &kept, &s->out);
}

/* R9: while the coordinator is away, it follows who leads, and nobody else. */
START_TEST(after_a_restart_it_follows_who_leads)
{
	struct log_versions log = { 0 };
	struct scene s = { .now_ms = START_MS };

	start(&s, (struct replica_start){ .adopted = VERSION, .log = &log });
	ck_assert(s.out.read_config);
	sync_scene(&s);
	hear(&s, MESSAGE_APPEND, 3, config_of(VERSION - 1, 3, 1, 2)); /* it led once */
	ck_assert(s.r.state == REPLICA_STARTING && s.out.send_count == 0);
	hear(&s, MESSAGE_TELL, 2, config_of(VERSION, 2, 1, 3));
	ck_assert(s.r.state == REPLICA_STARTING && s.out.send_count == 0);
	hear(&s, MESSAGE_TELL, 2, config_of(VERSION + 1, 1, 2, 3)); /* to lead it has to ask */
	ck_assert(s.r.state == REPLICA_STARTING && !s.out.swap);
	hear(&s, MESSAGE_APPEND, 2, config_of(VERSION, 2, 1, 3));
	ck_assert(s.r.state == REPLICA_FOLLOWING);
	ck_assert(s.out.send_count == 1 && s.out.sends[0].kind == MESSAGE_ACK);
	step(&s, (struct replica_input){ .kind = INPUT_CONFIG,
					 .config = config_of(VERSION + 1, 3, 1, 2) });
	ck_assert(s.r.state == REPLICA_FOLLOWING && s.r.adopted == VERSION + 1);
}
END_TEST

/* R19: an item of a stream has the version, but not the configuration. */
START_TEST(a_stream_reaches_only_a_replica_that_knows_its_version)
{
	struct log_versions log = { 0 };
	struct scene s = { .now_ms = START_MS };

	start(&s, (struct replica_start){ .adopted = VERSION, .log = &log });
	sync_scene(&s);
	hear(&s, MESSAGE_APPEND, 2, (struct configuration){ .version = VERSION });
	ck_assert(s.r.state == REPLICA_STARTING && s.out.send_count == 0);
	hear(&s, MESSAGE_APPEND, 2, config_of(VERSION, 2, 1, 3));
	hear(&s, MESSAGE_APPEND, 2, (struct configuration){ .version = VERSION });
	ck_assert(s.out.send_count == 1 && s.out.sends[0].kind == MESSAGE_ACK);
	ck_assert(s.out.sends[0].is_steady);
	hear(&s, MESSAGE_APPEND, 2, (struct configuration){ .version = VERSION + 1 });
	ck_assert(s.r.adopted == VERSION && s.out.send_count == 0);
	hear(&s, MESSAGE_APPEND, 3, (struct configuration){ .version = VERSION - 1 });
	ck_assert(s.out.send_count == 1 && s.out.sends[0].kind == MESSAGE_REFUSE);
	ck_assert(!s.out.sends[0].is_steady);
}
END_TEST

/* R2: the sender may lead the new version too, and probe at the same position. */
START_TEST(the_refusal_of_an_older_version_names_no_entry)
{
	struct scene s;
	struct replica_message late = { .kind = MESSAGE_APPEND,
					.from = { 2 },
					.to = { 1 },
					.config = config_of(VERSION - 1, 2, 1, 3),
					.prev = { { 9 }, VERSION - 1 } };

	begin(&s, 2, 1, 3);
	step(&s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &late });
	ck_assert(s.out.send_count == 1 && s.out.sends[0].kind == MESSAGE_REFUSE);
	ck_assert_uint_eq(s.out.sends[0].config.version, VERSION);
	ck_assert_uint_eq(s.out.sends[0].prev.seq.v, 0);
}
END_TEST

/* R19, R9: the follower may have restarted while the coordinator is away. */
START_TEST(an_unanswered_append_is_repeated_with_the_configuration)
{
	struct scene s;

	lead(&s);
	step(&s, (struct replica_input){ .kind = INPUT_PROPOSE });
	ck_assert(s.out.send_count == 2 && s.out.sends[0].is_steady && s.out.sends[1].is_steady);
	sync_scene(&s);
	ack_up_to(&s, 2, 1);
	tick(&s, REPLICA_REPEAT_MILLISECONDS);
	ck_assert(s.out.send_count == 1 && s.out.sends[0].to.v == 3 && !s.out.sends[0].is_steady);
}
END_TEST

/* R9, R11: it has forgotten entries, and perhaps that it was a member of a later version. */
START_TEST(who_is_damaged_follows_nobody_before_it_has_asked)
{
	struct log_versions log = { 0 };
	struct scene s = { .now_ms = START_MS };

	start(&s, (struct replica_start){
			  .adopted = VERSION, .mark = { { 59 }, VERSION }, .log = &log });
	ck_assert(s.out.damaged && s.out.read_config);
	hear(&s, MESSAGE_APPEND, 2, config_of(VERSION, 2, 1, 3));
	ck_assert(s.r.state == REPLICA_STARTING && s.out.send_count == 0);
	ck_assert_uint_eq(replica_promises(&s.r), 0);
	step(&s, (struct replica_input){ .kind = INPUT_CONFIG,
					 .config = config_of(VERSION + 1, 3, 1, 2) });
	ck_assert(s.r.state == REPLICA_FOLLOWING && s.r.adopted == VERSION + 1);
}
END_TEST

/* Its state is older than all versions of which it knows where they begin. */
START_TEST(it_starts_after_very_many_failovers)
{
	struct scene s = { .now_ms = START_MS };
	struct log_versions log = { 0 };
	uint64_t versions = 2 * LOG_VERSION_RUNS_MAX;

	for (uint64_t v = 1; v <= versions; v++)
		log_versions_add(&log, v);
	start(&s, (struct replica_start){
			  .adopted = versions, .mark = log_versions_last(&log), .log = &log });
	ck_assert(!s.out.apply && !s.out.damaged);
	sync_scene(&s);
	step(&s, (struct replica_input){ .kind = INPUT_CONFIG,
					 .config = config_of(versions, 2, 1, 3) });
	/* What later versions follow is committed; the rest, its leader will say. */
	ck_assert(s.out.apply && s.out.from.v == 0);
	ck_assert_uint_eq(s.out.to.v, versions - LOG_VERSION_RUNS_MAX);
	step(&s, (struct replica_input){ .kind = INPUT_APPLIED, .seq = s.out.to });
	struct replica_message m = { .kind = MESSAGE_APPEND,
				     .from = { 2 },
				     .to = { 1 },
				     .config = s.r.config,
				     .prev = log_versions_last(&log),
				     .committed = log.last,
				     .last = log.last };
	step(&s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &m });
	ck_assert(s.out.apply && s.out.to.v == versions);
	ck_assert(s.out.send_count == 1 && s.out.sends[0].kind == MESSAGE_ACK);
}
END_TEST

/* R7: its log went another way, in a higher version than the snapshot is of, and nothing of that
 * was committed: it is no reason to refuse what the leader has. */
START_TEST(an_uncommitted_log_gives_way_to_a_snapshot)
{
	struct scene s = { .now_ms = START_MS };
	struct log_versions log = { 0 };
	struct configuration c = { .version = 16, .leader = { 2 }, .learner = { 1 } };

	log_versions_add(&log, 4);
	log_versions_add(&log, 10); /* proposed as a leader, and never acknowledged by others */
	start(&s, (struct replica_start){ .adopted = 10,
					  .applied = { { 1 }, 4 },
					  .mark = log_versions_last(&log),
					  .log = &log });
	sync_scene(&s);
	step(&s, (struct replica_input){ .kind = INPUT_CONFIG, .config = c });
	sync_scene(&s);
	struct replica_message m = {
		.kind = MESSAGE_OFFER, .from = { 2 }, .to = { 1 }, .config = c
	};
	step(&s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &m });
	ck_assert(s.out.send_count == 1 && s.out.sends[0].kind == MESSAGE_REQUEST);
	step(&s, (struct replica_input){ .kind = INPUT_SNAPSHOT,
					 .transfer = s.out.sends[0].transfer,
					 .pos = { { 9 }, 4 } });
	ck_assert(s.out.install);
}
END_TEST

/* Leases: the leader before this may still read by what a former incarnation promised. */
static void start_as_new_leader(uint64_t adopted)
{
	struct scene s = { .now_ms = START_MS };
	struct log_versions log = { 0 };

	log_versions_add(&log, VERSION);
	start_with(&s, &log, adopted);
	step(&s, (struct replica_input){ .kind = INPUT_CONFIG,
					 .config = config_of(VERSION + 1, 1, 2, 3) });
	ck_assert(!s.out.swap);
	ck_assert_uint_eq(s.out.write.adopt, 0); /* if it starts anew now, it must wait anew */
	pass(&s, HEARTBEAT_PROMISE_MILLISECONDS - 100);
	ck_assert(!s.out.swap);
	pass(&s, 200);
	ck_assert(s.out.swap);
}

START_TEST(a_swap_that_it_learns_of_at_its_start_waits_for_promises)
{
	start_as_new_leader(VERSION);
}
END_TEST

/* R11 */
START_TEST(it_waits_for_promises_that_its_disk_has_forgotten)
{
	start_as_new_leader(0);
}
END_TEST

/* R11: node 1 leads, and its log has lost its end; people have said --accept-loss. */
static void lose(struct scene *s, unsigned followers, uint32_t learner)
{
	struct log_versions log = { 0 };
	struct configuration c = config_of(VERSION + 1, 1, 2, 3);

	*s = (struct scene){ .now_ms = START_MS };
	log_versions_add(&log, VERSION);
	start(s, (struct replica_start){ .min_insync = 1,
					 .adopted = VERSION,
					 .applied = log_versions_last(&log),
					 .mark = { { 2 }, VERSION },
					 .accept_loss = true,
					 .log = &log });
	ck_assert(s->out.damaged);
	c.follower_count = followers;
	c.learner.v = learner;
	step(s, (struct replica_input){ .kind = INPUT_CONFIG, .config = c });
	pass(s, 2 * HEARTBEAT_PROMISE_MILLISECONDS);
	ck_assert(s->out.swap);
}

START_TEST(a_loss_is_accepted_if_nobody_has_it)
{
	struct scene s;

	lose(&s, 0, 0);
	ck_assert_uint_eq(s.out.wanted.leader.v, 1);
	ck_assert(s.r.damaged); /* until it is certain that it leads */
	step(&s, (struct replica_input){ .kind = INPUT_SWAPPED, .config = s.r.swap.wanted });
	ck_assert(s.out.lost && !s.r.damaged && replica_leads(&s.r));
	uint64_t loss = s.r.config.version;
	sync_scene(&s);
	tick(&s, REPLICA_ALONE_MILLISECONDS);
	step(&s, (struct replica_input){ .kind = INPUT_TAKE_ON, .node = { 2 } });
	ck_assert(s.out.swap && s.out.wanted.learner.v == 2);
	ck_assert_uint_eq(s.out.wanted.loss, loss); /* whoever leads next knows of it */
}
END_TEST

START_TEST(no_loss_is_accepted_if_somebody_has_it)
{
	struct scene s;

	lose(&s, 2, 0);
	ck_assert_uint_eq(s.out.wanted.leader.v, 2); /* who is heard */
	ck_assert_uint_eq(s.out.wanted.learner.v, 1);
	step(&s, (struct replica_input){ .kind = INPUT_SWAPPED, .config = s.r.swap.wanted });
	ck_assert(!s.out.lost && s.r.damaged && !replica_leads(&s.r));
}
END_TEST

/* R7: who joins may lack less than who is damaged, and is not sent away for it. */
START_TEST(a_damaged_leader_takes_no_learners_place)
{
	struct scene s;

	lose(&s, 2, 4);
	ck_assert_uint_eq(s.out.wanted.leader.v, 2);
	ck_assert_uint_eq(s.out.wanted.learner.v, 4);
	for (unsigned i = 0; i < s.out.wanted.former_count; i++)
		ck_assert_uint_ne(s.out.wanted.former[i].node.v, 1);
}
END_TEST

/* Node 2 went on alone after an accepted loss; node 1 was a member before, and comes as a learner.
 * Its log ends with the entry 3 of version 4, and it knows all of it to be committed. */
static void come_back_to_a_loss(struct scene *s)
{
	struct log_versions log = { 0 };
	struct configuration c = { .version = 16, .leader = { 2 }, .learner = { 1 }, .loss = 12 };

	*s = (struct scene){ .now_ms = START_MS };
	for (int i = 0; i < 3; i++)
		log_versions_add(&log, 4);
	start_with(s, &log, 10);
	step(s, (struct replica_input){ .kind = INPUT_CONFIG, .config = c });
	sync_scene(s);
	c.version++; /* what it knew before this is in every honest leader's log */
	step(s, (struct replica_input){ .kind = INPUT_CONFIG, .config = c });
	sync_scene(s);
}

static void probe(struct scene *s, struct log_pos prev, uint64_t last)
{
	struct replica_message m = { .kind = MESSAGE_APPEND,
				     .from = { 2 },
				     .to = { 1 },
				     .config = s->r.config,
				     .prev = prev,
				     .last = { last } };

	step(s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &m });
}

START_TEST(after_an_accepted_loss_a_copy_that_has_more_begins_anew)
{
	struct scene s;

	come_back_to_a_loss(&s);
	probe(&s, (struct log_pos){ { 2 }, 4 }, 2); /* it lacks the third, and may let us lead */
	ck_assert(!s.out.drop && s.out.sends[0].kind == MESSAGE_REFUSE);
	hear(&s, MESSAGE_OFFER, 2, s.r.config); /* it does not */
	tick(&s, 100);
	ck_assert(s.out.drop && s.out.set_aside && s.out.send_count == 0);
	step(&s, (struct replica_input){ .kind = INPUT_INSTALLED });
	probe(&s, (struct log_pos){ { 2 }, 4 }, 2);
	ck_assert(!s.out.drop && s.out.sends[0].kind == MESSAGE_REFUSE); /* it wants a snapshot */

	come_back_to_a_loss(&s);
	probe(&s, (struct log_pos){ { 3 }, 12 }, 9); /* it has another third */
	ck_assert(!s.out.drop && s.out.sends[0].kind == MESSAGE_REFUSE);
	hear(&s, MESSAGE_OFFER, 2, s.r.config);
	tick(&s, 100);
	ck_assert(s.out.drop && s.out.set_aside && s.out.send_count == 0);
}
END_TEST

/* Node 1 leads again after a start with five entries; it was put back from a copy, perhaps. */
static void lead_again(struct scene *s, struct configuration c)
{
	struct log_versions log = { 0 };

	*s = (struct scene){ .now_ms = START_MS };
	for (int i = 0; i < 5; i++)
		log_versions_add(&log, VERSION - 1);
	start_with(s, &log, VERSION);
	step(s, (struct replica_input){ .kind = INPUT_CONFIG, .config = c });
	sync_scene(s);
	claim(s);
}

/* ... and another one has a log that ends there. */
static void show(struct scene *s, enum replica_message_kind kind, uint32_t from, struct log_pos end)
{
	struct replica_message m = { .kind = kind,
				     .from = { from },
				     .to = { 1 },
				     .config = s->r.config,
				     .prev = { { 5 }, VERSION - 1 },
				     .committed = end.seq,
				     .verified = { 5 },
				     .end = end };

	step(s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &m });
}

static void show_more(struct scene *s, enum replica_message_kind kind, uint32_t from)
{
	show(s, kind, from, (struct log_pos){ { 8 }, VERSION - 1 });
}

START_TEST(who_starts_with_less_than_a_follower_lets_it_lead)
{
	static const enum replica_message_kind kinds[] = { MESSAGE_ACK, MESSAGE_REFUSE };
	struct scene s;

	for (unsigned i = 0; i < 2; i++) {
		lead_again(&s, config_of(VERSION, 1, 2, 3));
		ack_up_to(&s, 2, 5);
		show_more(&s, kinds[i], 3);
		ck_assert(s.out.swap && s.out.deposed && !replica_leads(&s.r));
		ck_assert_uint_eq(s.out.wanted.leader.v, 3);
		ck_assert_uint_eq(s.out.wanted.followers[0].v, 2);
		ck_assert_uint_eq(s.out.wanted.followers[1].v, 1); /* its Ack is waited for */
	}
}
END_TEST

/* Its own may end with what was never committed; others went on from before that. */
START_TEST(a_longer_log_of_an_older_version_is_less)
{
	struct scene s;

	lead_again(&s, config_of(VERSION, 1, 2, 3));
	show(&s, MESSAGE_REFUSE, 3, (struct log_pos){ { 4 }, VERSION });
	ck_assert(s.out.swap && s.out.wanted.leader.v == 3);

	/* After an accepted loss it is the other way round, and the other one begins anew. */
	lead_again(&s, (struct configuration){ VERSION, .leader = { 1 }, .learner = { 4 } });
	show(&s, MESSAGE_REFUSE, 4, (struct log_pos){ { 8 }, VERSION - 2 });
	ck_assert(!s.out.swap && replica_leads(&s.r));
	ck_assert(s.out.send_count == 1 && s.out.sends[0].kind == MESSAGE_OFFER);
	show(&s, MESSAGE_REFUSE, 4,
	     (struct log_pos){ { 5 }, VERSION - 2 }); /* as long as its own */
	ck_assert(s.out.send_count == 1 && s.out.sends[0].kind == MESSAGE_OFFER);
}
END_TEST

/* Who has got a new entry since its start lacks nothing that was answered. */
START_TEST(who_followed_since_its_start_leads_with_less)
{
	struct scene s;

	come_back_to_a_loss(&s);
	s.r.committed_before.v = s.r.committed.v = s.r.applied.v = s.r.known.v = 0;
	probe(&s, (struct log_pos){ { 2 }, 4 }, 2);
	ck_assert(!s.r.vouched); /* its leader may not have heard all members yet */
	probe(&s, (struct log_pos){ { 3 }, 4 }, 3);
	ck_assert(s.r.vouched);
	step(&s, (struct replica_input){ .kind = INPUT_CONFIG,
					 .config = config_of(s.r.adopted + 1, 1, 2, 3) });
	sync_scene(&s);
	claim(&s);
	show(&s, MESSAGE_ACK, 3, (struct log_pos){ { 8 }, 4 });
	ck_assert(!s.out.swap && replica_leads(&s.r));
}
END_TEST

START_TEST(a_learner_with_more_leads_if_no_follower_can_know_better)
{
	struct configuration c = { .version = VERSION, .leader = { 1 }, .learner = { 4 } };
	struct scene s;

	lead_again(&s, c);
	show_more(&s, MESSAGE_ACK, 4);
	ck_assert(s.out.swap && s.out.wanted.leader.v == 4);

	c.followers[0].v = 2;
	c.follower_count = 1;
	lead_again(&s, c);
	show_more(&s, MESSAGE_ACK, 4);
	ck_assert(!s.out.swap && !s.r.peers[1].answered && replica_leads(&s.r));
	tick(&s, REPLICA_CUT_OFF_MILLISECONDS);
	show_more(&s, MESSAGE_ACK, 4); /* nobody has come */
	ck_assert(s.r.peers[1].answered);
}
END_TEST

/* What it has proposed since may have been answered. */
START_TEST(who_has_proposed_something_since_its_start_leads_on)
{
	struct scene s;

	lead_again(&s, config_of(VERSION, 1, 2, 3));
	ack_up_to(&s, 2, 5);
	ack_up_to(&s, 3, 5);
	step(&s, (struct replica_input){ .kind = INPUT_PROPOSE });
	sync_scene(&s);
	show_more(&s, MESSAGE_REFUSE, 3);
	ck_assert(!s.out.swap && replica_leads(&s.r));
}
END_TEST

/* R9: only what lies beyond the leader's log is worth a word. */
START_TEST(a_follower_says_what_its_leader_lacks)
{
	struct scene s;

	come_back_to_a_loss(&s);
	s.r.committed_before.v = s.r.committed.v = s.r.applied.v = s.r.known.v = 0;
	probe(&s, (struct log_pos){ { 3 }, 4 }, 3);
	ck_assert(s.out.sends[0].kind == MESSAGE_ACK && s.out.sends[0].end.seq.v == 0);
	probe(&s, (struct log_pos){ { 2 }, 4 }, 2);
	ck_assert(s.out.sends[0].kind == MESSAGE_ACK && s.out.sends[0].end.seq.v == 3);
}
END_TEST

/* R9, R11: the Ack can make it the only member, which must not be damaged after a crash. */
START_TEST(a_repair_is_durable_before_it_is_acknowledged)
{
	struct log_versions log = { 0 };
	struct scene s = { .now_ms = START_MS };
	struct configuration c = { .version = VERSION + 1, .leader = { 2 }, .learner = { 1 } };
	struct replica_message m = {
		.kind = MESSAGE_APPEND,
		.from = { 2 },
		.to = { 1 },
		.config = c,
		.prev = { { 1 }, VERSION },
		.last = { 1 },
	};

	log_versions_add(&log, VERSION);
	log_versions_add(&log, VERSION);
	start(&s, (struct replica_start){
			  .adopted = VERSION, .mark = { { 3 }, VERSION }, .log = &log });
	step(&s,
	     (struct replica_input){ .kind = INPUT_CONFIG, .config = config_of(VERSION, 2, 1, 3) });
	step(&s, (struct replica_input){ .kind = INPUT_CONFIG, .config = c });
	sync_scene(&s);
	ck_assert(s.r.damaged);
	step(&s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &m });
	ck_assert(s.out.write.ticket != 0 && !s.out.write.keep_mark);
	ck_assert_uint_eq(s.out.send_count, 0);
	sync_scene(&s);
	ck_assert(s.out.send_count == 1 && s.out.sends[0].kind == MESSAGE_ACK);
	ck_assert(!s.out.sends[0].damaged && s.out.sends[0].end.seq.v == 2);
}
END_TEST

/* I3: what is committed here is another entry than its leader has. */
START_TEST(a_leader_that_contradicts_is_not_followed)
{
	struct scene s;
	struct log_versions log = { 0 };

	begin(&s, 2, 1, 3);
	log_versions_add(&log, VERSION - 1);
	start_with(&s, &log, VERSION);
	step(&s,
	     (struct replica_input){ .kind = INPUT_CONFIG, .config = config_of(VERSION, 2, 1, 3) });
	struct replica_message m = { .kind = MESSAGE_APPEND,
				     .from = { 2 },
				     .to = { 1 },
				     .config = s.r.config,
				     .prev = { log.last, VERSION - 2 } };
	step(&s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &m });
	ck_assert(!s.out.alarm && s.out.sends[0].kind == MESSAGE_REFUSE); /* it may yield (R9) */
	tick(&s, REPLICA_CUT_OFF_MILLISECONDS);
	step(&s, (struct replica_input){ .kind = INPUT_MESSAGE, .message = &m });
	ck_assert(s.out.alarm && s.out.send_count == 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("replica_start");
	TCase *c = tcase_create("replica_start");

	tcase_add_test(c, after_a_restart_it_follows_who_leads);
	tcase_add_test(c, a_stream_reaches_only_a_replica_that_knows_its_version);
	tcase_add_test(c, an_unanswered_append_is_repeated_with_the_configuration);
	tcase_add_test(c, who_is_damaged_follows_nobody_before_it_has_asked);
	tcase_add_test(c, a_loss_is_accepted_if_nobody_has_it);
	tcase_add_test(c, no_loss_is_accepted_if_somebody_has_it);
	tcase_add_test(c, a_damaged_leader_takes_no_learners_place);
	tcase_add_test(c, after_an_accepted_loss_a_copy_that_has_more_begins_anew);
	tcase_add_test(c, who_starts_with_less_than_a_follower_lets_it_lead);
	tcase_add_test(c, the_refusal_of_an_older_version_names_no_entry);
	tcase_add_test(c, a_longer_log_of_an_older_version_is_less);
	tcase_add_test(c, who_followed_since_its_start_leads_with_less);
	tcase_add_test(c, a_learner_with_more_leads_if_no_follower_can_know_better);
	tcase_add_test(c, who_has_proposed_something_since_its_start_leads_on);
	tcase_add_test(c, a_follower_says_what_its_leader_lacks);
	tcase_add_test(c, a_repair_is_durable_before_it_is_acknowledged);
	tcase_add_test(c, a_leader_that_contradicts_is_not_followed);
	tcase_add_test(c, it_starts_after_very_many_failovers);
	tcase_add_test(c, an_uncommitted_log_gives_way_to_a_snapshot);
	tcase_add_test(c, a_swap_that_it_learns_of_at_its_start_waits_for_promises);
	tcase_add_test(c, it_waits_for_promises_that_its_disk_has_forgotten);
	suite_add_tcase(s, c);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
