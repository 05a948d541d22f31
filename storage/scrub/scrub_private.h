/* scrub_private.h: the scrubber's state, for its own files:
 *
 *	scrubber.c      the thread: what to do next, and when
 *	scrub_pass.c    verifies one piece of the data after the other
 *	scrub_bodies.c  the part of a pass that covers bodies
 *	scrub_repair.c  repairs each area
 *	scrub_chunks.c  repairs single chunks
 *	own_files.c     verifies and repairs `node`, `marks` and `boots`
 *	scrub_survey.c  finds the messages that damage has made unreadable
 *	scrub_record.c  the known damage and the progress, in memory and in DIR/scrub */
#ifndef STORAGE_SCRUB_SCRUB_PRIVATE_H
#define STORAGE_SCRUB_SCRUB_PRIVATE_H

#include "storage/base/thread.h"
#include "storage/kv/kv_file.h"
#include "storage/scrub/scrubber.h"

#include <glib.h>

enum { SCRUB_KEY_BYTES = 32, SCRUB_DAMAGE_MAX = 1000, SCRUB_AFFECTED_MAX = 1000 };

enum scrub_area { SCRUB_STATE, SCRUB_BULK, SCRUB_LOG, SCRUB_WORDS, SCRUB_IDENTITY, SCRUB_AREAS };
/* Returns the name of the area's directory. */
const char *scrub_area_name(enum scrub_area area);

/* A damaged file, or a chunk that is damaged in bulk/ or lost. */
struct damage {
	enum scrub_area area;
	char file[KV_FILE_NAME_BYTES]; /* empty if the read that failed does not know the file */
	uint8_t key[SCRUB_KEY_BYTES];  /* of a chunk */
	size_t key_bytes;
	int64_t since;
};

/* How far a pass has come. The areas are verified in the order of their numbers. */
struct scrub_cursor {
	enum scrub_area area;         /* SCRUB_AREAS: no pass is in progress */
	uint64_t file;                /* the files with lower numbers are verified */
	uint64_t last_file;           /* newer files are left to the next pass; 0: not known yet */
	uint8_t key[SCRUB_KEY_BYTES]; /* the next chunk in bulk/ */
	size_t key_bytes;
	uint64_t bytes; /* verified so far */
};

/* The attempts to repair one area. */
struct repair_attempts {
	unsigned failures; /* in a row */
	uint64_t next_ms;
	const char *obstacle; /* why the last attempt failed; NULL: none has */
	bool has_new_damage;  /* any thread sets it */
};

struct scrubber {
	/* Fixed. */
	struct scrubber_options o;
	char *dir;
	const struct repair_standby *standby; /* may be NULL */

	/* Shared. */
	_Atomic bool stopping;
	_Atomic bool rebuilding; /* SC3 */
	_Atomic bool watches_boots;
	_Atomic bool has_news;           /* a request or new damage interrupts slow work */
	_Atomic unsigned row_replacers;  /* SC3 */
	_Atomic uint32_t silent_node;    /* for repair_fetch_chunk() */
	_Atomic uint32_t *spare_holders; /* by partition: the last caller of spare_copy.h, or 0 */
	_Atomic uint64_t verified_bytes, found, repaired, repairs;
	_Atomic uint64_t changes; /* of the list of damage, and requests for a pass */

	/* Under `lock`, which is not held during I/O. Only the thread changes the second group. */
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct scrub_limits limits;
	GArray *damage;   /* struct damage */
	bool has_gaps;    /* the pass has skipped data, or some damage did not fit into the list */
	bool is_complete; /* the last pass has ended without gaps */
	bool start_requested;
	bool on_request; /* the pass and the repairs of scrubber_run_now() are in progress */
	bool dirty;      /* the file must be written now */

	struct scrub_cursor cursor;
	int64_t created, started, finished; /* of the file; of the last pass, in unix seconds */
	uint64_t total_bytes;               /* of the pass, about */
	struct scrub_effort effort;         /* of the routine pass, in this process */
	struct repair_attempts attempts[SCRUB_AREAS];
	json_t *affected; /* the result of the last survey */
	uint64_t affected_count;
	uint64_t repaired_ms; /* when something was last repaired; 0: never */

	/* The thread's. */
	pthread_t thread;
	uint64_t saved_ms, next_own_files_ms;
	unsigned min_protocol; /* in the file `node`, when it was last intact */
	struct kv_file *files; /* of the cursor's area, listed when the pass entered it */
	size_t file_count;
	bool is_started, pass_is_due, survey_is_due;
	uint64_t surveyed_changes; /* `changes` before the last survey */
	bool awaits_intact_copy;   /* the last rebuild failed only because of bodies */
	bool has_hurried;          /* an erasure has made the next rebuild due */
	bool unlimited;            /* the current work ignores the limits, and does not give way */
	struct thread_pace pace;
	uint64_t paced_ns, paced_cpu_ns, paced_bytes;
};

/* ---- scrubber.c ---- */

bool scrub_has_standby(const struct scrubber *s);
/* Returns the pacer for all reading. It cancels work that has to make way for something urgent. */
struct kv_pacer scrub_pacer(struct scrubber *s);
/* Returns false if the scrubber is stopping. `scrubber` is one. */
bool scrub_sleep(void *scrubber, unsigned milliseconds);

/* ---- scrub_pass.c ---- */

void scrub_pass_begin(struct scrubber *s);
/* Verifies the next file or the next few chunks. */
void scrub_pass_step(struct scrubber *s, bool is_routine);
/* Works like kv_files() for state/, log/ or words/. */
size_t scrub_list_files(struct scrubber *s, enum scrub_area area, struct kv_file **ret);
/* Works like kv_file_verify(), but returns ERR_CORRUPT only for a file that is still needed.
 * `rebuilt` is NULL, or the store that is about to replace state/. */
int scrub_verify_file(struct scrubber *s, enum scrub_area area, struct kv *rebuilt,
		      const struct kv_file *f);
/* Reads a partition's bounds and entries. Returns OK, ERR_CLOSED, or the error of a read. */
int scrub_verify_log(struct scrubber *s, partition_id p);
/* Waits for the result of a job of log_repair.h. */
int scrub_await_log(struct scrubber *s);

/* ---- scrub_bodies.c ---- */

/* Verifies the next few chunks or bodies, and advances *c. Returns 1 after the last one. */
int scrub_verify_next_bodies(struct scrubber *s, struct scrub_cursor *c, bool is_routine);
/* Lists the chunks that have BULK_PLACE_LOST, or whose file is missing or too short. */
void scrub_report_missing_chunks(struct scrubber *s);

/* ---- scrub_chunks.c ---- */

/* `place` is NULL if it is not known. */
struct damage scrub_chunk_damage(struct span key, const struct bulk_place *place);
/* Returns true if no message needs the chunk, so that its loss is no damage. It keeps its place
 * until its body is collected. */
bool scrub_chunk_is_garbage(const struct db *db, struct span key);
/* Repairs the chunks in an array of struct damage, and removes them from the list. Returns OK,
 * ERR_MISSING if one is lost, or another error. */
int scrub_repair_chunks(struct scrubber *s, const GArray *damage);

/* ---- scrub_repair.c ---- */

/* Returns the time until a rebuild of state/ may give up bodies of which a copy could turn up. */
uint64_t scrub_patience_ms(struct scrubber *s);
/* Returns OK if the area has no damage left, ERR_BUSY if the repair has to wait for another node,
 * or another error. *ret_obstacle is then a constant text for the operator. */
int scrub_repair(struct scrubber *s, enum scrub_area area, const char **ret_obstacle);

/* ---- own_files.c ---- */

/* Reports their damage as SCRUB_IDENTITY, and sets the time of the next call. */
void scrub_verify_own_files(struct scrubber *s);
/* Records in `node` that the cluster is finalized, so that the next start partitions the indexes of
 * its tables. After a failure, the next call tries again. */
void scrub_record_table_format(struct scrubber *s);
/* Returns OK, ERR_EXISTS if the directory is no longer this process's, or the error of a write. */
int scrub_repair_own_files(struct scrubber *s);

/* ---- scrub_survey.c ---- */

/* Replaces s->affected. Returns OK, or the error of body_survey_run(). */
int scrub_survey(struct scrubber *s);

/* ---- scrub_record.c; these take the lock ---- */

/* Describes the current pass. Unlike for the others, the caller holds the lock. */
struct scrub_progress scrub_progress_locked(const struct scrubber *s);
void scrub_record_load(struct scrubber *s);
void scrub_record_save(struct scrubber *s);
/* Does nothing if the damage is already known. Returns false if the list is full. Thread: any. */
bool scrub_damage_add(struct scrubber *s, struct damage d);
/* Removes damage that was repaired (SC4). */
void scrub_damage_remove(struct scrubber *s, const struct damage *d);
/* Removes damage whose data is gone. */
void scrub_damage_forget(struct scrubber *s, const struct damage *d);
/* Records that the pass has skipped data. */
void scrub_note_gap(struct scrubber *s);
/* Returns true if known damage may affect the body. `scrubber` is one. Thread: any. */
bool scrub_suspects(void *scrubber, guid body);
/* Returns a copy of the area's damage, which the caller frees with g_array_unref(). */
GArray *scrub_damage_in(struct scrubber *s, enum scrub_area area);
size_t scrub_damage_count(struct scrubber *s, enum scrub_area area);

#endif
