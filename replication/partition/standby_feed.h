/* standby_feed.h: a partition's part in serving a standby site. It follows the rows "standby" and
 * "epochs" of the directory, answers the standby's reads, and remembers its last report.
 *
 * Thread: the partition's loop, unless a function states otherwise. */
#ifndef REPLICATION_PARTITION_STANDBY_FEED_H
#define REPLICATION_PARTITION_STANDBY_FEED_H

#include "replication/partition/partition.h"

struct standby_feed *standby_feed_new(void);
/* Releases the snapshot, after the read threads have ended and before db_close(). Thread: main. */
void standby_feed_stop(struct partition *p);
void standby_feed_free(struct standby_feed **f); /* leaves NULL */

/* Reads the rows, after the directory has been loaded or changed. */
void standby_feed_load(struct partition *p);
/* Examines a change that has been applied. */
void standby_feed_note(struct partition *p, const Tm__Change *change, log_seq seq);
/* Call it each second. */
void standby_feed_tick(struct partition *p, uint64_t now_ms);

bool standby_feed_is_on(const struct partition *p);
Tm__SitePhase standby_feed_phase(const struct partition *p);
/* SB2: returns true if changes have to wait for the search of a point. */
bool standby_feed_pauses(const struct partition *p);
/* SB6, SB8: returns the last entry that need not be retained for the standby. */
log_seq standby_feed_log_limit(const struct partition *p);
/* Returns true if the standby may lack an entry up to this one. */
bool standby_feed_may_lack(const struct partition *p, log_seq seq);
/* SB5: returns the record that starts a new history after a loss, or NULL without a standby. */
Tm__Record *standby_feed_loss_record(const struct partition *p, struct arena *a);
/* SB5: returns true if the leader may propose a change. Otherwise it has proposed the first entry
 * of its epoch, and must wait for the commit. */
bool standby_feed_enter_epoch(struct partition *p);
/* Call it when the leadership ends. */
void standby_feed_end_epoch(struct partition *p);
/* SB8: returns true if the standby may need expired packs. Thread: any. */
bool standby_feed_needs_packs(const struct partition *p);

#endif
