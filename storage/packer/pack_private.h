/* pack_private.h: what the files of the leader's job share (pack_job.h). */
#ifndef STORAGE_PACKER_PACK_PRIVATE_H
#define STORAGE_PACKER_PACK_PRIVATE_H

#include "storage/objects/object_stores.h"
#include "storage/packer/pack_job.h"
#include "storage/state/store_cold.h"

#include <glib.h>

enum {
	PACK_BATCH_MAX_BODIES = 500,
	PACK_BATCH_MAX_BYTES = 32 << 20, /* uncompressed; a larger body is packed alone */
	PACK_BODY_MAX_BYTES = 128 << 20, /* a larger body stays local */
	PACK_READ_MAX_BYTES = 8 << 20,   /* of one GET for several bodies */
};

/* One pass over the partition's messages. */
struct pack_scan {
	bool is_open;
	struct message_cursor cursor;
	bool drains;              /* a draining store has live packs */
	GHashTable *sparse;       /* the pack_id of each pack that must be repacked */
	GPtrArray *failed_stores; /* from which this pass reads no more bodies */
	bool has_found_packs; /* pack_check_holdings() has succeeded since the last inspection */
	uint64_t found_mark;  /* pack_stores_mark() before that */
	bool must_repeat;     /* bodies were skipped for a reason that may pass */
	uint64_t skipped_bodies, skipped_bytes;
};

struct pack_losses {
	GArray *suspects;    /* struct pack_sample, for the next inspection */
	GHashTable *doubted; /* the pack_id of each pack that the present inspection reads whole */
	bool has_changed;    /* the present inspection has committed a record */
	uint64_t resume_ms;  /* suspects cause no inspection before then */
	uint64_t recheck_ms; /* when unreadable packs are inspected again; 0: there are none */
	unsigned rechecks;
};

struct pack_job {
	struct pack_job_options o;
	struct cold_settings settings; /* of the present step */
	struct pack_status status;
	char why[PACK_REASON_BYTES]; /* of the last failure */
	uint64_t unknown_round;      /* of the partition's row, as of the status */

	/* Times are by clock_boot_ms(). */
	bool has_begun;
	uint64_t created_ms;
	int64_t round_ms;   /* when the last round began, which may be before the clock's zero */
	uint64_t scan_ms;   /* when the last scan began */
	uint64_t retry_ms;  /* after a failure, packing waits until then */
	uint64_t repeat_ms; /* when an incomplete scan is repeated; 0: it was complete */
	unsigned failures, repeats; /* consecutive */
	struct buf scan_rules;      /* the settings under which the last scan began */
	struct pack_scan scan;

	/* The last object that this job has written to `verified_store`, which is empty if there is
	 * none, and has read back. */
	char verified_store[OBJECT_STORE_NAME_MAX_BYTES + 1];
	pack_id verified_id;
	uint64_t attempts; /* for the planted mistake "cold-numbered-names" */

	/* The result of the last pack_identify_store(). */
	struct {
		uint64_t identity;
		bool is_in_store; /* its object is known to exist */
		uint64_t moves;   /* of the store, before the first request */
	} identified;
	uint64_t stores_mark; /* when the present step began */
	uint64_t rows_ms;     /* when a job that has not begun reads the rows */
	unsigned row_reads;

	bool must_inspect;
	bool lacks_heartbeat; /* the last attempt has failed for some store */
	uint64_t recheck_ms;  /* when a failed heartbeat or inspection is retried; 0: none failed */
	unsigned rechecks;    /* consecutive */
	GHashTable *problems, *earlier_problems; /* "STORE OBJECT" of missing and damaged packs */
	GArray *damaged_samples;                 /* struct pack_sample; they are read again */
	struct pack_losses losses;
};

enum body_loss {
	BODY_NOT_LOST,
	BODY_LOST,
	BODY_SALVAGEABLE, /* it is lost, its store drains, and it may have intact chunks */
};

/* A body that must move. */
struct pack_item {
	struct message_info message;
	Tm__ColdRow *location; /* NULL: it has only local chunks */
	struct buf bytes;      /* the whole body, once it is loaded */
	bool is_loaded;
	enum body_loss loss;
};

struct pack_batch {
	struct arena arena;
	size_t count;
	uint64_t bytes;
	bool is_last; /* the scan has reached the end */
	struct pack_item items[PACK_BATCH_MAX_BODIES];
};

/* The objects under the partition's prefix in one store. */
struct pack_listing {
	struct object_store *store;
	bool is_complete;
	GHashTable *objects; /* struct listed_pack, by id */
};

struct listed_pack {
	pack_id id; /* first */
	uint64_t bytes;
	bool has_row;
};

struct pack_listings {
	size_t count;
	struct pack_listing of[OBJECT_STORES_MAX];
};

/* ---- pack_job.c ---- */

/* Writes the reason for a failure into j->why, and returns `rc`. */
int pack_fail(struct pack_job *j, int rc, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
bool pack_is_cancelled(const struct pack_job *j);
/* Commits one record. `content` is the member of Tm__Record that `what` selects. */
int pack_commit(struct pack_job *j, Tm__Record__WhatCase what, void *content);
int pack_flush(struct pack_job *j);
/* Copies the round and the sums of the pack rows into the status. */
int pack_refresh_status(struct pack_job *j);
/* Returns NULL if the partition has no pack in the store. */
struct pack_store_status *pack_store_status(struct pack_job *j, const char *store);

typedef int pack_row_fn(void *data, const Tm__PackName *name, const Tm__PackRow *row);
/* Walks over the pack rows, after reading the partition's row into *partition. */
int pack_walk_rows(struct pack_job *j, Tm__PartitionRow *partition, pack_row_fn *fn, void *data);

pack_id pack_id_of(const Tm__PackName *name);
Tm__PackName *pack_name_new(struct arena *a, const char *store, pack_id id);
/* Returns a set whose members begin with a pack_id, and are freed with g_free(). */
GHashTable *pack_id_set_new(void);

/* ---- pack_select.c ---- */

/* Begins a scan, and counts the backlog. The scan stays closed if nothing is due. */
int pack_scan_begin(struct pack_job *j);
/* Adds the next bodies that are due to an empty batch. */
int pack_scan_next(struct pack_job *j, struct pack_batch *b);

/* ---- pack_source.c ---- */

/* Reads a range of a pack into `out`, which it replaces. */
int pack_get(struct pack_job *j, const Tm__PackName *pack, uint64_t offset, size_t bytes,
	     struct buf *out);
struct pack_body pack_body_of(guid body, const Tm__ColdRow *location);
/* Reads one chunk from its pack, and appends its plain bytes to `out`. */
int pack_read_chunk(struct pack_job *j, struct pack_sample chunk, const Tm__ColdRow *location,
		    struct buf *out);
/* Loads the bodies of a batch. Those that cannot be read stay unloaded, and j->why has the reason.
 * Lost ones are salvaged and leave the batch. Fails only if the step must end. */
int pack_load(struct pack_job *j, struct pack_batch *b);

/* ---- pack_write.c ---- */

int pack_write_heartbeat(struct pack_job *j, const char *store);
/* Returns OK if all replicas can read from the store that receives new packs (CP4). */
int pack_check_store(struct pack_job *j);
/* These move the loaded bodies of a batch: into new packs, or back into local chunks. */
int pack_write_batch(struct pack_job *j, struct pack_batch *b);
int pack_recall_batch(struct pack_job *j, struct pack_batch *b);

/* ---- pack_inspect.c ---- */

/* Lists all stores into *ret, and reports missing and damaged packs. The caller frees *ret, also
 * after a failure. A store that fails only leaves its listing incomplete. */
int pack_inspect(struct pack_job *j, struct pack_listings *ret);
void pack_listings_free(struct pack_listings *l);
/* Returns NULL unless the store was listed completely. */
const struct pack_listing *pack_complete_listing(const struct pack_listings *l, const char *store);
/* Replaces the status's problems with the losses that the rows record. Asks no store. */
int pack_report_recorded(struct pack_job *j);
/* Returns what the error of a GET means for the pack. */
enum pack_fault pack_fault_of(int error);
/* Records that a pack is missing (ERR_NOT_FOUND), damaged (ERR_CORRUPT) or archived
 * (ERR_UNSUPPORTED) in the status. `where` may be NULL. */
void pack_report(struct pack_job *j, const Tm__PackName *pack, int error,
		 const struct pack_sample *where);

/* ---- pack_identity.c ---- */

/* Returns OK if the store is the one that holds the cluster's live packs, or if there are none.
 * Returns ERR_NOT_FOUND if it is another one, and other errors if that is unknown. Writes
 * nothing. */
int pack_identify_store(struct pack_job *j, const char *name);
/* Identifies a store before a write, and writes its identity if that is absent. *ret_identity is 0
 * until the cluster is finalized. */
int pack_claim_store(struct pack_job *j, const char *name, uint64_t *ret_identity);
/* Returns OK if the store is still the one that pack_claim_store() has just found. */
int pack_confirm_store(struct pack_job *j, const char *name, uint64_t identity);
/* Returns true if a heartbeat must record or restore the identity of the store just identified. */
bool pack_lacks_identity(const struct pack_job *j, const struct pack_store_status *s);
/* Fails if the store lacks so many of the cluster's packs that it must not receive more (CP13). */
int pack_check_holdings(struct pack_job *j, struct object_store *store);
/* Reads the lifecycle rules if that is due. Fails if one of them deletes packs. */
int pack_check_rules(struct pack_job *j, struct object_store *store);

/* ---- pack_stores.c ---- */

/* Works like pack_inspect(), but only the listings of identified stores are complete. */
int pack_inspect_stores(struct pack_job *j, struct pack_listings *ret);
/* Returns a number that changes with the stores' URLs, and when the cluster is finalized. */
uint64_t pack_stores_mark(const struct pack_job *j);

/* ---- pack_loss.c ---- */

bool pack_losses_are_due(const struct pack_job *j, uint64_t now_ms);
/* Ends an inspection, and plans the next one if packs are unreadable. */
void pack_plan_loss_recheck(struct pack_job *j, bool had_suspects);
/* Records those packs of the store as missing for which there is proof. `unlisted` has the
 * Tm__PackName of live packs that a complete listing lacks. Ends at the first without proof. */
int pack_record_missing(struct pack_job *j, const char *store, const GPtrArray *unlisted);
/* Notes that the row of a listed pack may be wrong about its loss. */
void pack_doubt(struct pack_job *j, const Tm__PackName *pack);
/* Reads the doubted packs whole, and corrects their rows. */
int pack_examine_doubted(struct pack_job *j);

/* ---- pack_salvage.c ---- */

/* Commits the intact chunks of a salvageable body that are not local yet. */
int pack_salvage(struct pack_job *j, const struct pack_item *item);

/* ---- pack_round.c ---- */

int pack_round(struct pack_job *j);
/* Writes the heartbeats of a round. Fails only if the step must end. */
int pack_write_heartbeats(struct pack_job *j);
/* Sets status.deletion_paused from the last round and the last inspection. */
void pack_explain_deletion(struct pack_job *j);

#endif
