/* replica_rollback.c: a disk may be an old copy of itself, and only other replicas can tell.
 *
 * R20 prevents the loss where it can be prevented: a replica that has not been verified since its
 * start leaves the members as they are. R22 deals with the rest: a replica whose committed entries
 * the partition has lost reports that, and keeps them. */
#include "replication/replica/replica_parts.h"

#include <string.h>

/* ---- R20: before the logs are compared ---- */

bool replica_is_verified(const struct replica *r)
{
	return r->compared || r->origin == ORIGIN_CLEAN_STOP ||
	       mistake_active("removes-without-comparing");
}

unsigned replica_awaited(const struct replica *r, node_id ret[static FOLLOWERS_MAX])
{
	if (!replica_leads(r) || replica_is_verified(r))
		return 0;
	memcpy(ret, r->config.followers, r->config.follower_count * sizeof(*ret));
	return r->config.follower_count;
}

void rollback_release(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	struct configuration alone = r->config;

	for (unsigned i = 0; i < r->config.follower_count; i++) {
		node_id node = r->config.followers[i];

		if (!lease_facts(in->peers, in->peer_count, node).removed)
			return;
		alone = config_without(&alone, node);
	}
	if (!mistake_active("released-without-loss"))
		alone.loss = r->adopted + 1;
	if (!r->swap.open)
		swap_open(r, alone, out);
}

/* ---- R22: where the history was resumed ---- */

static bool has_resumed_after(const struct configuration *c, uint64_t version)
{
	return c->resumed[0].version > version;
}

void rollback_on_config(struct replica *r, const struct configuration *before)
{
	const struct configuration *c = &r->config;
	bool has_removed = c->by.node.v == r->self.v && config_members(c) < config_members(before);
	/* After a clean stop, it is normal that others have left in the meantime. */
	bool is_someone_missing =
		r->origin == ORIGIN_CLEAN_STOP ? has_removed : c->former_count > 0;

	if (before->version != 0 && c->loss > before->loss)
		r->resumes_after = c->loss - 1;
	else if (is_someone_missing && !r->vouched && r->resumes_after == 0)
		r->resumes_after = r->began;
	if (has_resumed_after(c, r->resumes_after))
		r->resumes_after = 0;
	if (r->resumed.version <= r->resumes_after || r->resumes_after == 0)
		r->resumed = (struct resumption){ 0 };
}

void rollback_on_commit(struct replica *r)
{
	if (r->resumes_after == 0 || r->resumed.version != 0 ||
	    log_versions_at(&r->log, r->committed) <= r->resumes_after)
		return;
	log_seq first = { log_versions_below(&r->log, r->committed, r->resumes_after).v + 1 };

	if (first.v <= r->committed.v && !mistake_active("resumption-not-recorded"))
		r->resumed = (struct resumption){ first, log_versions_at(&r->log, first) };
}

void rollback_note_resumption(const struct replica *r, struct configuration *wanted)
{
	if (r->resumed.version <= wanted->resumed[0].version || r->damaged || r->diverged)
		return;
	memmove(wanted->resumed + 1, wanted->resumed, (RESUMPTIONS_MAX - 1) * sizeof(r->resumed));
	wanted->resumed[0] = r->resumed;
}

/* Returns whether the newest committed entry is older than one that precedes it in the partition's
 * history. Versions never fall along a log, so it is then no part of that history. */
static bool is_superseded(const struct replica *r)
{
	uint64_t version = log_versions_at(&r->log, r->committed);

	for (unsigned i = 0; i < RESUMPTIONS_MAX && version != 0; i++)
		if (version < r->config.resumed[i].version &&
		    r->committed.v >= r->config.resumed[i].seq.v)
			return true;
	return false;
}

/* A member cannot discard anything. It reports damage, and its leader makes it a learner (R11). */
static void become_damaged(struct replica *r, struct replica_out *out)
{
	if (r->damaged || replica_leads(r))
		return;
	r->damaged = out->damaged = true;
	r->mark.v = UINT64_MAX;
	r->began = r->adopted;
	r->met = false;
}

void rollback_review(struct replica *r, struct replica_out *out)
{
	if (r->state == REPLICA_STARTING || r->installing)
		return;
	bool is_outdated = r->origin == ORIGIN_OUTDATED;

	if (is_outdated)
		r->origin = ORIGIN_CRASH;
	if (!configuration_has_member(&r->config, r->self)) {
		r->diverged = r->diverged || is_superseded(r);
		return;
	}
	r->diverged = false;
	if (is_outdated || is_superseded(r))
		become_damaged(r, out);
}

/* ---- R22: a copy that is no longer wanted (G8) ---- */

bool rollback_may_drop(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	if (r->diverged)
		return false;
	if (r->committed.v == 0 || r->contained_in == r->adopted || !in->leader_compares)
		return true;
	if (!lease_is_over(r->told_ms, r->now_ms))
		return false;
	struct replica_message *m = replica_send(r, MESSAGE_TELL, r->config.leader, out);

	r->told_ms = r->now_ms;
	if (m != NULL)
		m->prev.seq = r->committed;
	return false;
}

void rollback_show_log(const struct replica *r, log_seq asked, struct replica_message *answer)
{
	log_seq seq = asked.v < r->log.last.v ? asked : r->log.last;

	if (asked.v == 0 || r->state != REPLICA_LEADING || r->resumed.version != 0)
		return;
	if (seq.v < r->log.base.seq.v)
		seq = r->log.base.seq;
	answer->prev.seq = asked;
	answer->end = (struct log_pos){ seq, log_versions_at(&r->log, seq) };
}

void rollback_on_log_shown(struct replica *r, const struct replica_message *m)
{
	uint64_t version = log_versions_at(&r->log, r->committed);

	if (r->state != REPLICA_FOLLOWING || config_concerns(&r->config, r->self) ||
	    r->installing || m->prev.seq.v == 0 || m->prev.seq.v != r->committed.v)
		return;
	bool is_other = m->end.seq.v == r->committed.v ? m->end.version != version
						       : m->end.version < version;

	if (m->end.seq.v < r->committed.v || (is_other && version != 0 && m->end.version != 0))
		r->diverged = true;
	else
		r->contained_in = r->adopted;
}

/* ---- R22: discarding committed entries ---- */

/* The loss is in the coordinator before the evidence leaves this replica, so no crash can keep the
 * mailboxes from getting new UIDVALIDITYs. Clients may also have seen the entries behind the last
 * one that is known to be committed, so those are applied and set aside as well. */
void rollback_discard(struct replica *r, struct replica_out *out)
{
	struct configuration wanted = r->config;

	if (!r->diverged || r->state != REPLICA_FOLLOWING || r->installing || r->swap.open ||
	    !replica_speaks(r) || r->durable.v < r->log.last.v)
		return;
	assert(!replica_is_follower(r));
	if (mistake_active("discards-silently")) {
		join_begin_anew(r, out);
	} else if (r->config.loss <= log_versions_last(&r->log).version) {
		wanted.loss = r->adopted + 1;
		swap_open(r, wanted, out);
	} else {
		replica_commit_to(r, r->log.last, out);
		join_begin_anew(r, out);
		out->set_aside = true;
	}
}
