/* data_copy.h: the data directory of a node that runs, once more: DIR/copy, made in a moment, by
 * links. ops/backup takes it from there.
 *
 *	DIR/copy/state   a checkpoint of RocksDB: by rule S1 the state after entry C of each
 *	                 partition, and everything that was applied before is in it
 *	DIR/copy/bulk    what it refers to
 *	DIR/copy/marks   C of each partition: nothing else was acknowledged there (rule S8)
 *	DIR/copy/changes what came since the copy before this one, if the log still has all of it
 *	                 (changes.h)
 *	DIR/copy/node, nodes, secret, stores, self-signed.*
 *
 * So it is a data directory that starts by itself, as one whose log begins anew at C. It stands in
 * DIR/copy.new until it is whole. Its user has a lock on DIR/node (identity_locks.h). Without one,
 * the copy is removed, soon or at the next start, since it occupies the space of deleted data.
 *
 * When somebody says that he has taken the copy, the log is kept from there on for the next one,
 * within the bounds of log_hold.h, also over a restart: DIR/copied has the name that he gave it.
 *
 * Threads: the functions are anybody's; a thread of its own makes the copy. */
#ifndef STORAGE_BACKUP_DATA_COPY_H
#define STORAGE_BACKUP_DATA_COPY_H

#include "storage/datadir/db.h"

enum { DATA_COPY_NAME_BYTES = 100 };
enum data_copy_state { DATA_COPY_NONE, DATA_COPY_IN_WORK, DATA_COPY_READY, DATA_COPY_FAILED };

struct data_copy; /* opaque */

/* `db` is the caller's, and not started yet. Never NULL: data_copy_free(), before it is closed. */
struct data_copy *data_copy_new(struct db *db, const char *dir);
/* Waits for the one in work; what there is stays. Accepts NULL, leaves NULL. */
void data_copy_free(struct data_copy **c);

/* Make one, instead of what there is. ERR_BUSY: one is in work, or two backups are running.
 * ERR_IO: no thread. */
int data_copy_begin(struct data_copy *c);
/* It is safe elsewhere under this name, of up to DATA_COPY_NAME_BYTES. `oldest`: when the first of
 * those was made that are there, in unix seconds; 0: nobody says. ERR_NOT_FOUND: there is none that
 * is ready; ERR_BAD_INPUT; ERR_NO_SPACE, ERR_IO. */
int data_copy_taken(struct data_copy *c, const char *name, int64_t oldest, bool is_complete);
/* As it was said last. */
int64_t data_copy_oldest(const struct data_copy *c);
/* Returns when the last complete backup was taken, in unix seconds, or 0. */
int64_t data_copy_taken_at(const struct data_copy *c);
/* Returns whether the last backup was incomplete. */
bool data_copy_was_incomplete(const struct data_copy *c);
/* Remove it. ERR_BUSY: it is in work. */
int data_copy_end(struct data_copy *c);

/* Returns whether a copy is being made, is ready, or is from before the start and still in use. It
 * removes the last kind once its backup has ended. */
bool data_copy_exists(struct data_copy *c);
/* Returns how many copies were begun since the start. */
uint64_t data_copy_count(struct data_copy *c);
/* Returns whether the first `count` copies, and any copy from before the start, are removed. */
bool data_copy_are_removed(struct data_copy *c, uint64_t count);

struct data_copy_facts {
	enum data_copy_state state;
	int error;            /* why it failed */
	const char *path;     /* DIR/copy; lives as long as the copy */
	uint32_t uidvalidity; /* when ready: the highest that was ever given; */
	/* the name of the one that its file of changes begins at, or nothing */
	char after[DATA_COPY_NAME_BYTES + 1];
};
void data_copy_look(struct data_copy *c, struct data_copy_facts *ret);

#endif
