/* pack_job.h: the job with which a partition's leader moves old bodies into packs, and deletes
 * packs that are no longer needed.
 *
 *	pack_job.c      what is due, and the pauses after failures
 *	pack_select.c   which bodies must move
 *	pack_source.c   reads them from local chunks or from their present packs
 *	pack_write.c    writes one pack and commits it; returns bodies to local chunks
 *	pack_inspect.c  lists the stores, and reads a sample
 *	pack_identity.c whether a store is the right one, and its lifecycle rules
 *	pack_stores.c   discards the listings of other stores
 *	pack_loss.c     records which bodies a store has lost
 *	pack_salvage.c  copies their intact chunks out of a draining store
 *	pack_round.c    the daily round: heartbeats, ColdRound, DELETE
 *
 * The job is sequential and blocks. It reaches the log and the other replicas only through struct
 * pack_host, so a simulator can run it. It keeps nothing that the next leader needs.
 *
 * The job starts once protocol 8 is finalized. Each step belongs to one version of the
 * configuration, and the leader refuses its records in any other. tests/sim/sim_cold.c runs the
 * following rules through months of failovers, late requests, restores and clones.
 *
 *   CP1  Selection. A daily scan visits the messages by mailbox and UID. A body is due if it has a
 *        local chunk, exceeds its header by 4 KiB, is older than cold.after by INTERNALDATE, and
 *        arrived at least a day ago. A pack takes up to 500 bodies and 32 MiB. A larger body is
 *        packed alone, and stays local above 128 MiB. The scan skips a body that it cannot read.
 *   CP2  One PUT for each name. The job commits PackBegun before the PUT, so the partition has a
 *        row for each object that it may have written. Every attempt has a new random name and new
 *        keys, because a failed PUT may still arrive, damaged, after a retry has been verified.
 *   CP3  Read-back. The job reads the whole pack back, decrypts it with the rows that it is about
 *        to commit, and compares it with the source.
 *   CP4  All replicas can read. Every follower and the learner must read the start of the new pack
 *        with its own configuration and credentials. To avoid useless uploads, the job first makes
 *        the same check with its latest object, which is a heartbeat at first. A node without the
 *        store, or with a file: directory that is not shared, pauses packing. So does a replica
 *        that was removed less than ten minutes ago, because it may only be restarting.
 *   CP5  One entry drops the local copies. Only after CP3 and CP4 does the job commit BodiesPacked.
 *        If the job ends earlier, the pack stays open, the next round marks it dead, and its bodies
 *        are packed again.
 *   CP6  The round. At least 24 hours after the previous one, the job writes an empty pack, the
 *        heartbeat, to every store in which the partition has live packs. It continues after a
 *        failure, because a full store must be able to shrink. It lists the partition's prefix in
 *        every store, and commits ColdRound with the objects that have no row and the expired packs
 *        whose objects no longer exist. It then deletes the expired packs, but only in stores that
 *        it has listed completely. A failed heartbeat or listing is retried after a minute, and
 *        then at doubling intervals, without a new round.
 *   CP7  Expiry counts committed rounds. A pack expires when it has been dead for cold.keep full
 *        rounds, and none of that many recent rounds, and at least seven, has found an unknown
 *        object. So a deposed leader cannot advance expiry, and neither can a clock jump. A
 *        restored cluster and its original see each other's heartbeats as unknown objects, so
 *        neither deletes. While a store that has shown unknown objects cannot be listed, rounds do
 *        not count. An id that the partition has written to any store is never unknown, so renaming
 *        a store deletes nothing.
 *   CP8  Inspection. In each round, after a failover and on request, the job compares the listings
 *        with the live packs and reads eight random chunks. It confirms a missing pack with a GET,
 *        because a listing may be old. It reads a damaged chunk again in each inspection, until the
 *        object is restored.
 *   CP9  Repacking and draining. A body is also due if its store drains, or if its pack is 60 days
 *        old and less than half alive. CP2 to CP5 move it to the current store. If there is none,
 *        the job commits the body's chunks again, and then BodiesRecalled. That pauses while the
 *        disk of a member is nearly full.
 *
 * Thread: any that may block, but only one at a time. */
#ifndef STORAGE_PACKER_PACK_JOB_H
#define STORAGE_PACKER_PACK_JOB_H

#include "proto/record.pb-c.h"
#include "storage/base/buf.h"
#include "storage/base/ids.h"
#include "storage/packer/pack_status.h"

#include <stdatomic.h>

struct object_stores;
struct pack_job; /* opaque */
struct store;

enum { WITNESSES_MAX = 9 };

/* Objects by which the partitions that have live packs in a store recognize it. */
struct store_witnesses {
	bool is_complete; /* all partitions have reported */
	uint64_t all_packs,
		lost_packs; /* the live packs in the store, and the lost ones among them */
	unsigned identity_count, pack_count;
	uint64_t identities[WITNESSES_MAX];
	char packs[WITNESSES_MAX][PACK_OBJECT_NAME_BYTES];
};

/* The services of the job's node. They block, and return ERR_NOT_LEADER as soon as the partition's
 * configuration differs from the one in which the present step began. */
struct pack_host {
	/* Returns OK once the record is committed. After an error it may still be committed. */
	int (*commit)(void *data, Tm__Record *record);
	/* Writes all committed records into the rows. */
	int (*flush)(void *data);
	/* Returns OK if all other replicas have read the start of the pack. Otherwise it appends
	 * the reason to `why`. */
	int (*check_replicas)(void *data, const Tm__PackName *pack, struct buf *why);
	/* Waits until the node's bandwidth limit allows a transfer of this size. */
	int (*throttle)(void *data, uint64_t bytes);
	/* Waits until the job may use this much memory, which it then holds until its step ends or
	 * it calls this again. */
	int (*reserve)(void *data, uint64_t bytes);
	/* Asks the leaders of all partitions, and fills in *ret, which is zeroed. */
	void (*find_witnesses)(void *data, const char *store, struct store_witnesses *ret);
	/* Returns true if the cluster is finalized for store identities. Does not block. */
	bool (*knows_identities)(void *data);
	/* Returns true if a standby may need expired packs (SB8). May be NULL. Does not block. */
	bool (*standby_is_behind)(void *data);
	const _Atomic bool *cancel; /* ends the step's requests and scans */
	void *data;
};

struct pack_job_options {
	struct store *store;
	struct object_stores *objects;
	const char *cluster; /* the UUID */
	partition_id partition;
	struct pack_host host;
};

/* Creates the job of a new leader. Everything that `o` points to outlives the job. */
struct pack_job *pack_job_new(const struct pack_job_options *o);
void pack_job_free(struct pack_job **job); /* accepts NULL, leaves NULL */

/* Returns true if a step has work to do under these settings. Does not block. */
bool pack_job_is_due(const struct pack_job *j, const struct cold_settings *settings);
/* Runs the round if it is due, and then counts the backlog or moves one batch of bodies. Failures
 * appear in the status, and a later step retries. Without a store, it only reads the rows. */
void pack_job_step(struct pack_job *j);
/* Reports that the configuration has changed, so another node may have led in between. */
void pack_job_note_interruption(struct pack_job *j);
/* Makes the next step list the stores and read a sample, or else read the rows again. */
void pack_job_request_inspection(struct pack_job *j);
/* Reports a chunk whose state differs from what the rows record. An inspection follows soon. */
void pack_job_suspect(struct pack_job *j, struct pack_sample chunk);

/* The result is valid until the next step. */
const struct pack_status *pack_job_status(const struct pack_job *j);

#endif
