/* replica_parts.h: what the files of the replica share with each other and with nobody else. A
 * function is named after the file where it stands. */
#ifndef REPLICATION_REPLICA_REPLICA_PARTS_H
#define REPLICATION_REPLICA_REPLICA_PARTS_H

#include "replication/replica/replica.h"
#include "storage/base/limits.h"
#include "storage/base/mistakes.h"

#include <assert.h>

/* ---- replica.c ---- */

bool replica_is_follower(const struct replica *r); /* of the configuration; not the learner */
bool replica_is_learner(const struct replica *r);
/* Nothing that follows from the adopted version leaves before that is durable (I4). */
bool replica_speaks(const struct replica *r);
/* Act on this configuration from now on: the only place where the version rises. */
void replica_adopt(struct replica *r, const struct configuration *c, struct replica_out *out);
/* A message to be filled in; NULL: there is no room, and the protocol repeats it. */
struct replica_message *replica_send(struct replica *r, enum replica_message_kind kind, node_id to,
				     struct replica_out *out);
/* The write of this step, with a ticket; made by the first who needs one. */
struct replica_write *replica_writes(struct replica *r, struct replica_out *out);
void replica_commit_to(struct replica *r, log_seq seq, struct replica_out *out);
/* Also if it is to lead again (R9): another may do so before that. */
void replica_stop_leading(struct replica *r, struct replica_out *out);
void replica_alarm(struct replica *r, struct replica_out *out);
void replica_read_config(struct replica *r, struct replica_out *out);
/* How many former members could be taken back, beside the learner. */
unsigned replica_hears_former(const struct replica *r, const struct replica_input *in);
/* It has answered just now. If not, it is asked; nobody waits for that. */
bool replica_coordinator_answers(struct replica *r, struct replica_out *out);

/* ---- configurations (replica_swap.c) ---- */

bool config_has_follower(const struct configuration *c, node_id node);
/* As a member or as the learner. */
bool config_concerns(const struct configuration *c, node_id node);
struct configuration config_without(const struct configuration *c, node_id node);
struct configuration config_with_follower(const struct configuration *c, node_id node);
unsigned config_members(const struct configuration *c);
/* R12: would changes be accepted with so many? */
bool replica_is_enough(const struct replica *r, unsigned members);

void swap_open(struct replica *r, struct configuration wanted, struct replica_out *out);
/* A configuration with this version exists: is our swap settled by it? True: it succeeded. */
bool swap_settle(struct replica *r, const struct configuration *c);
void swap_on_success(struct replica *r, const struct configuration *c, struct replica_out *out);
void swap_on_open(struct replica *r, struct replica_out *out);

/* ---- replica_leader.c ---- */

void leader_begin(struct replica *r, struct replica_out *out);
void leader_end(struct replica *r);
void leader_propose(struct replica *r, struct replica_out *out);
void leader_on_ack(struct replica *r, const struct replica_message *m, bool is_aside,
		   struct replica_out *out);
void leader_on_refuse(struct replica *r, const struct replica_message *m, bool prefers_snapshot,
		      struct replica_out *out);
void leader_on_sent(struct replica *r, node_id node, log_seq seq);
/* Something became durable or applied here, or a peer counts no more: what follows? */
void leader_advance(struct replica *r, struct replica_out *out);
void leader_tick(struct replica *r, const struct replica_input *in, struct replica_out *out);
/* Its own tick came late. */
void leader_was_away(struct replica *r);
struct replica_peer *leader_peer(struct replica *r, node_id node);
bool leader_counts(const struct replica_peer *p);
bool leader_has_lost(const struct replica *r, const struct replica_peer *p,
		     const struct replica_input *in);

/* ---- replica_follower.c ---- */

/* `before`: the configuration until now. */
void follower_begin(struct replica *r, const struct configuration *before);
void follower_on_append(struct replica *r, const struct replica_message *m,
			struct replica_out *out);
/* Something became durable here: what is owed? */
void follower_advance(struct replica *r, struct replica_out *out);
void follower_tick(struct replica *r, const struct replica_input *in, struct replica_out *out);
void follower_on_excepted(struct replica *r, const struct replica_input *in,
			  struct replica_out *out);

/* ---- replica_join.c ---- */

void join_take_on(struct replica *r, node_id node, struct replica_out *out);
void join_leave_out(struct replica *r, node_id node, struct replica_out *out);
/* The leader: the learner has acknowledged something. */
void join_on_ack(struct replica *r, struct replica_peer *p, const struct replica_message *m,
		 bool is_aside, struct replica_out *out);
void join_tick(struct replica *r, const struct replica_input *in, struct replica_out *out);
/* The leader: its log does not reach back far enough for p. */
void join_offer(struct replica *r, struct replica_peer *p, struct replica_out *out);
void join_on_offer(struct replica *r, const struct replica_message *m, struct replica_out *out);
void join_on_request(struct replica *r, const struct replica_message *m, struct replica_out *out);
void join_on_snapshot(struct replica *r, const struct replica_input *in, struct replica_out *out);
void join_on_installed(struct replica *r, struct log_pos pos, struct replica_out *out);
void join_drop(struct replica *r, const struct replica_input *in, struct replica_out *out);
/* The leader: its learner p, which has refused an Append behind `refused`, needs more. */
void join_counts_anew(const struct replica *r, struct replica_peer *p, log_seq refused);
/* All that there is of it goes; then its leader sends a snapshot. */
void join_begin_anew(struct replica *r, struct replica_out *out);
/* R10 */
void hand_over_begin(struct replica *r, node_id target, struct replica_out *out);
void hand_over_advance(struct replica *r, struct replica_out *out);
void hand_over_tick(struct replica *r, const struct replica_input *in, struct replica_out *out);
/* R11 */
void damage_on_told(struct replica *r, struct replica_peer *p, struct replica_out *out);
/* The leader: the log of who sent m reaches further. False: m counts, since this replica has
 * proposed something since its start. */
bool damage_on_outdone(struct replica *r, const struct replica_message *m, struct replica_out *out);
/* `tick`: an INPUT_TICK, or NULL at other times. */
void damage_hand_over(struct replica *r, const struct replica_input *tick, struct replica_out *out);
/* Its swap has made a damaged replica the leader, so there is no follower: go on without the loss.
 */
void damage_accept(struct replica *r, struct replica_out *out);
/* What was verified is durable: is that enough? */
void damage_heal(struct replica *r, struct replica_out *out);

/* ---- replica_aside.c ---- */

/* Returns true if the peer is aside, and the partition can do without it. `in` is a tick. */
bool aside_is_spared(const struct replica *r, const struct replica_peer *p,
		     const struct replica_input *in);
/* Turns such a follower into the learner. */
void aside_tick(struct replica *r, const struct replica_input *in, struct replica_out *out);

/* ---- replica_rollback.c ---- */

/* R20: an unverified leader continues alone if the operator has removed all its followers. */
void rollback_release(struct replica *r, const struct replica_input *in, struct replica_out *out);
/* Draws the conclusions from the origin and from the configuration in force. */
void rollback_review(struct replica *r, struct replica_out *out);
/* R22: these find the resumption, and put it into the next configuration. */
void rollback_on_config(struct replica *r, const struct configuration *before);
void rollback_on_commit(struct replica *r);
void rollback_note_resumption(const struct replica *r, struct configuration *wanted);
/* Returns whether an unwanted copy may be dropped now. If that is not known, it asks the leader,
 * which answers with rollback_show_log(). */
bool rollback_may_drop(struct replica *r, const struct replica_input *in, struct replica_out *out);
void rollback_show_log(const struct replica *r, log_seq asked, struct replica_message *answer);
void rollback_on_log_shown(struct replica *r, const struct replica_message *m);
/* Takes the next step if the replica has diverged. */
void rollback_discard(struct replica *r, struct replica_out *out);

#endif
