/* standby_rules.h: the decisions of a standby and of its main site, which replication/README.md
 * states as the rules SB1 to SB8. tests/sim/sim_standby.c runs them.
 *
 * Pure; any thread. */
#ifndef REPLICATION_STANDBY_STANDBY_RULES_H
#define REPLICATION_STANDBY_STANDBY_RULES_H

#include "proto/standby.pb-c.h"
#include "storage/log/log.h"

enum { STANDBY_KEY_BYTES = 32, STANDBY_READS_MAX = 1024, STANDBY_ERASURES_MAX = 8 };

/* ---- a leader ---- */

/* SB1: returns the last entry for a standby. `open_pieces` of the applied entries belong to
 * a group that is not complete. */
log_seq standby_offered_seq(log_seq applied, log_seq last, uint32_t open_pieces);
/* SB2: returns true if a change in another partition may depend on this one. */
bool standby_is_linking(const Tm__Change *change);
/* SB5: compares the standby's last entry with the leader's entry of that seq, whose version and sum
 * are 0 if they are unknown. */
Tm__StandbyAnswer__Verdict standby_compare(const Tm__ReadStandby *read, log_seq offered,
					   uint64_t version, uint64_t sum);
uint64_t standby_entry_sum(const struct log_entry *e);

/* ---- the node that the standby calls ---- */

/* The answers of all leaders to a POSITION read, by partition. Each has a row. */
struct site_poll {
	Tm__StandbyAnswer **answers;
	unsigned count;
	int64_t began_ms;
};

/* SB2, SB3: returns the point that two consecutive polls prove, in `a`. Otherwise it returns NULL,
 * and sets is_busy[p] for the partitions that have prevented it. */
Tm__SyncPoint *standby_find_point(const struct site_poll *first, const struct site_poll *second,
				  bool *is_busy, struct arena *a);
/* SB7: returns true if no row has changed since the point with this stamp. */
bool standby_stamp_is_current(const struct site_poll *poll, uint64_t stamp);
/* SB7: returns true if the standby's request may write the row. */
bool standby_may_rewrite(const Tm__StandbyRow *row);
/* SB7: returns true if the partition may accept changes again without the operator's assurance. */
bool standby_may_resume(const Tm__StandbyRow *row);

/* ---- the standby ---- */

static inline struct log_pos sync_point_at(const Tm__SyncPoint *point, unsigned partition)
{
	return (struct log_pos){ { point->seqs[partition] }, point->versions[partition] };
}

/* SB5: returns true if the main site has lost changes since the standby received the positions
 * `held` under `history`, which is 0 at first. */
bool standby_has_diverged(const Tm__SyncPoint *point, uint64_t history, const struct log_pos *held);
/* SB4: returns true if the standby has exactly the entries of the point. */
bool standby_has_reached(const Tm__SyncPoint *point, const struct log_pos *held);
/* SB4: returns true if entries and snapshots are applied as they arrive. `point` may be NULL. */
bool standby_applies_early(const Tm__SyncPoint *point);
/* SB7: returns true if the switch is complete at a point that the standby has just reached.
 * Otherwise *ret is the phase to request. */
bool standby_switch_is_done(const Tm__SyncPoint *point, Tm__SitePhase *ret);

#endif
