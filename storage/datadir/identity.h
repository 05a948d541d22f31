/* identity.h: who this node is. Lives in its data directory only and is never used again: an empty
 * directory is a new node (D1). */
#ifndef STORAGE_DATADIR_IDENTITY_H
#define STORAGE_DATADIR_IDENTITY_H

#include "storage/base/buf.h"
#include "storage/base/features.h"

#include <stdbool.h>
#include <stdint.h>

enum {
	PATH_MAX_BYTES = 4096,
	BOOT_BYTES = 33, /* with NUL */
	BOOTS_KEPT = 64, /* starts while the coordinator did not answer, and one more */
	BOOTS_MAX_BYTES = BOOTS_KEPT * BOOT_BYTES + 1,
};

struct db_identity {
	char cluster[37];      /* uuid, lower case, with NUL */
	uint32_t node;         /* from 1 */
	unsigned partitions;   /* of the cluster, for ever */
	bool clustered;        /* it is one of several; else a cluster of its own */
	char boot[BOOT_BYTES]; /* of this run: 128 random bits in hex */
};

/* Read DIR/node, or make it for a cluster of its own with `partitions` partitions (0: it must be
 * there, else ERR_NOT_FOUND). ERR_BAD_INPUT: not a file of ours, or of another format. On failure
 * `why` has a line for people. */
int identity_open(const char *dir, unsigned partitions, struct db_identity *ret, struct buf *why);

/* From now on, releases that do not know the feature refuse this directory, durably. For a
 * node that is open. A running cluster has `finalize` as well. */
int identity_refuse_older(const char *dir, enum feature f, struct buf *why);
/* Returns true if identity_refuse_older() has done so. */
bool identity_refuses_older(const char *dir, enum feature f);

/* Returns true if DIR/node is missing, or no longer contains `id` and at least *protocol as its
 * minimum protocol. Otherwise it raises *protocol to the file's. */
bool identity_is_damaged(const char *dir, const struct db_identity *id, unsigned *protocol);
/* Proposes a standalone identity with ret->partitions partitions for a DIR/node that cannot be
 * parsed. *ret_is_new is true if the cluster id is illegible. Returns false if the file may be a
 * cluster node's or a newer release's. */
bool identity_salvage(const char *dir, struct db_identity *ret, unsigned *ret_protocol,
		      bool *ret_is_new);
/* Writes DIR/node again, durably. `protocol` may be 0. Returns OK, ERR_NO_SPACE or ERR_IO. */
int identity_repair(const char *dir, const struct db_identity *id, unsigned protocol);

/* From now on this directory runs as `boot`, durably: DIR/boots holds the one that was registered
 * last, however long ago, and the newest others, BOOTS_KEPT in all. OK, ERR_NO_SPACE or ERR_IO. */
int identity_begin(const char *dir, const char *boot);
/* The coordinator knows this node as `boot` now. */
int identity_registered(const char *dir, const char *boot);
/* A line for each; an empty text: it never ran. */
int identity_boots(const char *dir, char ret[static BOOTS_MAX_BYTES]);
/* Was that one of them? If a node last ran as another, this directory is an old copy of its. */
bool identity_ran_as(const char *dir, const char *boot);

/* This directory is node id->node of the cluster id->cluster from now on, durably. It is made if it
 * is missing, and must be empty; the same once more changes nothing. ERR_EXISTS: it is another
 * node's, or not empty. On failure `why` has a line for people. */
int identity_join(const char *dir, const struct db_identity *id, struct buf *why);
/* Has a node written anything here? */
bool identity_has_data(const char *dir);
/* As identity_join(), but it may be a node that was alone under this very uuid, with all that it
 * has. One that has run among others is not made the first of them again: ERR_EXISTS. */
int identity_found(const char *dir, const struct db_identity *id, struct buf *why);

/* What was one of several is alone from now on, under a new uuid: nobody there knows it any more.
 * The uuid's lineage stays the same (storage/base/cluster_lineage.h). */
int identity_leave(const char *dir, const struct db_identity *id, struct buf *why);

#endif
