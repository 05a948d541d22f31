/* scrub_private.h: the scrubber's state, for its own files:
 *
 *	scrubber.c      the thread: what to do next, and how fast
 *	scrub_pass.c    verifies one piece of the data after the other
 *	scrub_repair.c  repairs each area
 *	scrub_survey.c  finds the messages that damage has made unreadable
 *	scrub_record.c  the known damage and the progress, in memory and in DIR/scrub */
#ifndef STORAGE_SCRUB_SCRUB_PRIVATE_H
#define STORAGE_SCRUB_SCRUB_PRIVATE_H

#include "storage/base/thread.h"
#include "storage/kv/kv_file.h"
#include "storage/scrub/scrubber.h"

#include <glib.h>

enum { SCRUB_KEY_BYTES = 32, SCRUB_DAMAGE_MAX = 1000, SCRUB_AFFECTED_MAX = 1000 };

enum scrub_area { SCRUB_STATE, SCRUB_BULK, SCRUB_LOG, SCRUB_WORDS, SCRUB_AREAS };
/* Returns the name of the area's directory. */
const char *scrub_area_name(enum scrub_area area);

/* A damaged file, or a damaged chunk in bulk/. */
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

	/* Shared. */
	_Atomic bool stopping;
	_Atomic bool rebuilding;        /* SC3 */
	_Atomic bool has_news;          /* a request or new damage interrupts slow work */
	_Atomic unsigned row_replacers; /* SC3 */
	_Atomic uint32_t silent_node;   /* for repair_fetch_chunk() */
	_Atomic uint64_t verified_bytes, found, repaired, repairs;

	/* Under `lock`, which is not held during I/O. Only the thread changes the second group. */
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct scrub_limits limits;
	GArray *damage; /* struct damage */
	bool has_gaps;  /* the pass has skipped data, or some damage did not fit into the list */
	bool start_requested;
	bool on_request; /* the pass and the repairs of scrubber_run_now() are in progress */
	bool dirty;      /* the file must be written now */

	struct scrub_cursor cursor;
	int64_t created, started, finished; /* of the file; of the last pass, in unix seconds */
	uint64_t total_bytes;               /* of the pass, about */
	struct repair_attempts attempts[SCRUB_AREAS];
	json_t *affected; /* the result of the last survey */
	uint64_t affected_count;
	uint64_t repaired_ms; /* when something was last repaired; 0: never */

	/* The thread's. */
	pthread_t thread;
	uint64_t saved_ms;
	struct kv_file *files; /* of the cursor's area, listed when the pass entered it */
	size_t file_count;
	bool is_started, pass_is_due, survey_is_due;
	bool unlimited; /* the current work ignores the limits, and does not give way */
	struct thread_pace pace;
	uint64_t paced_ns, paced_cpu_ns, paced_bytes;
};

/* ---- scrubber.c ---- */

/* Returns the pacer for all reading. It cancels work that has to make way for something urgent. */
struct kv_pacer scrub_pacer(struct scrubber *s);
/* Returns false if the scrubber is stopping. `scrubber` is one. */
bool scrub_sleep(void *scrubber, unsigned milliseconds);

/* ---- scrub_pass.c ---- */

void scrub_pass_begin(struct scrubber *s);
/* Verifies the next file or the next few chunks. */
void scrub_pass_step(struct scrubber *s);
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

/* ---- scrub_repair.c ---- */

/* Returns OK if the area has no damage left, ERR_BUSY if the repair has to wait for another node,
 * or another error. *ret_obstacle is then a constant text for the operator. */
int scrub_repair(struct scrubber *s, enum scrub_area area, const char **ret_obstacle);

/* ---- scrub_survey.c ---- */

/* Replaces s->affected. Returns OK or ERR_CLOSED. */
int scrub_survey(struct scrubber *s);

/* ---- scrub_record.c; these take the lock ---- */

void scrub_record_load(struct scrubber *s);
void scrub_record_save(struct scrubber *s);
/* Does nothing if the damage is already known. Thread: any. */
void scrub_damage_add(struct scrubber *s, struct damage d);
void scrub_damage_remove(struct scrubber *s, const struct damage *d);
/* Returns a copy of the area's damage, which the caller frees with g_array_unref(). */
GArray *scrub_damage_in(struct scrubber *s, enum scrub_area area);
size_t scrub_damage_count(struct scrubber *s, enum scrub_area area);

#endif
