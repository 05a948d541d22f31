/* standby_epochs.h: detects a rollback of the main site without its log (SB5).
 *
 * An epoch is the entries of one start or leadership. Its first entry adds a random id to the row
 * "epochs" of the partition's directory. A site that was rolled back reuses seqs and versions, but
 * no id, so a seq and an id identify an entry and all that precede it.
 *
 * Thread: any. Only epoch_of_rows() may block. */
#ifndef REPLICATION_STANDBY_STANDBY_EPOCHS_H
#define REPLICATION_STANDBY_STANDBY_EPOCHS_H

#include "proto/standby.pb-c.h"
#include "storage/base/arena.h"
#include "storage/state/row_stream.h"

#define EPOCHS_ROW_KEY "epochs"

enum { EPOCHS_MAX = 256 };

struct epoch_pos {
	uint64_t seq;
	uint64_t epoch; /* 0: the entry precedes all epochs */
};

/* ---- a leader; `row` is NULL before the first epoch ---- */

uint64_t epochs_last(const Tm__DirectoryRow *row);
/* Returns the row with one more epoch, in `a`. It drops the oldest beyond EPOCHS_MAX. */
Tm__DirectoryRow *epochs_add(const Tm__DirectoryRow *row, struct epoch_pos first, struct arena *a);
/* Returns true if the row proves that the entries up to `last_seq` include `seen`. */
bool epochs_include(const Tm__DirectoryRow *row, uint64_t last_seq, struct epoch_pos seen);

/* Reads the epoch of the last entry that the rows include. */
int epoch_of_rows(const struct row_stream *rows, uint64_t *ret);

/* ---- the standby; `seen` is the newest entry that it knows of, by partition ---- */

struct epoch_pos epoch_pos_of_point(const Tm__SyncPoint *point, unsigned partition);
/* Advances *seen to the answer of a leader that has checked it. Returns false if that leader has
 * lost all epochs, and runs a release that checks nothing. */
bool epoch_pos_advance(struct epoch_pos *seen, struct epoch_pos answer);

/* Returns true if a point that is newer than all answers cannot include `seen`. */
bool epochs_contradict_point(const Tm__SyncPoint *point, const struct epoch_pos *seen);
/* Advances `seen` to the point. Returns false if a partition is in another epoch there, so that
 * its leader must first check `seen`. */
bool epochs_accept_point(const Tm__SyncPoint *point, struct epoch_pos *seen);

#endif
