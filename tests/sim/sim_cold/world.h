/* world.h: the simulated world of sim_cold.c: two buckets, and the sites that share them. A site is
 * one partition of a cluster, or of a cluster that was restored from a backup. Its replication is
 * assumed to be correct, so it has one copy of the rows. */
#ifndef TESTS_SIM_SIM_COLD_WORLD_H
#define TESTS_SIM_SIM_COLD_WORLD_H

#include "tests/sim/lib/sim_disk.h"
#include "tests/sim/lib/sim_random.h"

#include "storage/objects/object_backend.h"
#include "storage/objects/object_stores.h"
#include "storage/packer/pack_job.h"

#include <glib.h>

enum {
	HOUR_MS = 3600 * 1000,
	DAY_MS = 24 * HOUR_MS,
	KEEP_DAYS = 8,
	BUCKETS = 2,
	SITES_MAX = 3,
	MESSAGES_MAX = 12,
};

#define CLUSTER_ID "01234567-89ab-4def-8123-456789abcdef"

/* Which stores a site writes and drains. */
enum layout { WRITES_A, WRITES_B, DRAINS_A_INTO_B, DRAINS_B_INTO_A, DRAINS_BOTH, LAYOUTS };

/* What a site's clients expect. A body's bytes and id follow from its number. */
struct mail {
	unsigned count;
	struct {
		uint32_t uid, body;
	} messages[MESSAGES_MAX];
	uint32_t next_uid;
};

/* One term of a leader. It lives on after its end, like a node that has not noticed it. */
struct leader {
	struct site *site;
	struct pack_job *job;
	_Atomic bool cancel;
};

struct site {
	bool is_running;
	bool is_idle; /* it has no clients, so it writes only heartbeats */
	struct sim_disk *disk;
	struct kv *state;
	struct store *store;
	struct cut *cut;
	struct object_stores *objects;
	struct cold_cache *cache;
	enum layout layout;
	bool is_mistyped; /* the URL of store a leads elsewhere */
	struct mail mail;

	uint64_t seq;
	GPtrArray *unflushed;    /* struct log_entry */
	GPtrArray *late_records; /* GBytes: deposed leaders' records that may still be committed */
	GPtrArray *leaders;      /* the last one leads */
	GHashTable *dead_packs;  /* "STORE ID" of each dead row at the last check */
	bool has_blind_replica;  /* it cannot reach the stores */
	int64_t clock_skew_seconds;
};

struct backup {
	struct sim_disk *disk; /* NULL: there is none */
	uint64_t seq;
	struct mail mail;
	int64_t clock_skew_seconds;
};

struct bucket {
	GTree *objects;  /* name -> struct object; deleted ones stay for old listings */
	GPtrArray *late; /* requests that have failed for their sender, and will still arrive */
	bool is_down;
};

struct world {
	struct sim_random random;
	struct bucket buckets[BUCKETS];
	struct bucket elsewhere; /* where a mistyped URL leads */
	uint64_t finalized_ms;   /* from when stores get identities */
	GPtrArray *sites;        /* also the stopped ones */
	uint32_t next_body;
	bool is_troubled;     /* requests fail, and leaders change */
	bool is_checking;     /* the checker's requests never fail */
	struct leader *actor; /* whose step is running */
};

extern struct world world;

static inline bool chance(unsigned percent)
{
	return sim_chance(&world.random, percent);
}

static inline uint64_t below(uint64_t n)
{
	return sim_below(&world.random, n);
}

/* ---- sim_cold.c ---- */

/* Prints the finding and ends the seed's process. */
_Noreturn void found(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Lets other things happen between two actions of the running step. */
void interleave(void);

/* ---- bucket.c ---- */

void bucket_init(struct bucket *b);
struct object_backend *bucket_backend_new(struct bucket *b);
/* Carries out the late requests whose time has come, or all of them. */
void bucket_deliver_late(struct bucket *b, bool all);
/* Counts the packs and heartbeats of at least this size. */
unsigned bucket_count(const struct bucket *b, size_t min_bytes);

/* ---- site.c ---- */

/* Starts a site from a backup, or an empty one if backup->disk is NULL. */
struct site *site_start(const struct backup *backup);
struct backup site_back_up(struct site *s);
void site_configure(struct site *s, enum layout layout);
void site_set_clock(const struct site *s);
void site_change_leader(struct site *s);
bool site_is_led_by(const struct leader *l);
/* Runs the leader's job until nothing is due. */
void site_run_job(struct site *s);
void site_commit(struct site *s, Tm__Record *record);
void site_flush(struct site *s);

/* ---- mail.c ---- */

/* Delivers, copies or expunges a message, or collects unreferenced bodies. */
void mail_act(struct site *s);
void mail_deliver(struct site *s);
bool mail_is_in_store(struct site *s, const char *store);
void mail_collect(struct site *s);
void mail_delete_all(struct site *s);
/* Reads every message, and checks the rows of packs. */
void mail_check(struct site *s);
/* Checks that the buckets hold what the only remaining site needs, and no more. */
void mail_check_settled(struct site *s);

#endif
