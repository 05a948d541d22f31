/* snapshot_installer.h: rows that lie aside become a partition's state, or nothing does (it is
 * dropped): steps 4 to 7 of generation.h, and the flusher's part in it.
 *
 * In the flow: receiver -> snapshot_install() -> [installer] -> partition_on_installed().
 *
 *	begin  (drop only) a generation is drawn
 *	point  the flusher lets go of the partition and of what is pending; pointer and flush
 *	log    its new beginning
 *	finish readers and flusher go on with the new generation, the old one is deleted
 *
 * There is no way back: what fails for want of space is repeated until there is some. A crash after
 * any step leaves what db_partition() makes good of.
 *
 * Thread: the partition's loop; steps run on reader threads. */
#ifndef REPLICATION_SNAPSHOT_SNAPSHOT_INSTALLER_H
#define REPLICATION_SNAPSHOT_SNAPSHOT_INSTALLER_H

#include "replication/snapshot/snapshot_work.h"
#include "storage/kv/keys.h"
#include "storage/log/log.h"
#include "storage/state/flusher.h"
#include "storage/state/rows.h"

struct snapshot_installer;
struct index_import;

struct snapshot_installer_options {
	struct snapshot_ways ways;
	/* The partition's place at the flusher: registered, or never registered (state NULL). It is
	 * registered when this is done. */
	struct flush_partition *flush;
	struct pgen to; /* generation 0: drop, one is drawn */
	struct log_pos pos;
	struct index_import *index; /* the search index of `to`, or NULL; taken over */
	bool keep_mark;             /* R11: of a damaged replica */
	bool has_log;               /* the replaced copy has entries, if only in its log */
	/* On the loop; OK, ERR_IO or ERR_CORRUPT. It may free the installer. */
	void (*done)(void *data, int rc);
	void *data;
};

struct snapshot_installer *snapshot_installer_new(const struct snapshot_installer_options *o);
/* Go on, with what had to wait. `may`: nobody reads the partition any more, so it may begin. */
void snapshot_installer_tick(struct snapshot_installer *i, bool may);
struct pgen snapshot_installer_rows(const struct snapshot_installer *i, struct log_pos *ret);
/* Once it is done: the partition row; all zeros (next ids 1) of a partition that was dropped. */
const Tm__PartitionRow *snapshot_installer_row(const struct snapshot_installer *i);
/* Releases the search index when no step is in progress and none will be. Thread: any. */
void snapshot_installer_stop(struct snapshot_installer *i);
/* After `done`, or when no step is under way and none will be. Accepts NULL, leaves NULL. */
void snapshot_installer_free(struct snapshot_installer **i);

#endif
