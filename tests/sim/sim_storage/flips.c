/* flips.c: another replica is a clone of the node's disk from some moment, with flipped bits of its
 * own. So it may be behind or ahead of the rows that the rebuild starts from. */
#include "tests/sim/sim_storage/flips.h"

#include "storage/scrub/rebuild.h"
#include "storage/scrub/repair_server.h"

enum { REPLICAS = 2, FLIPS_MAX = 6, WORK_STEPS_MAX = 150, LOST_PERCENT = 10 };

struct other_replica {
	struct sim_disk *disk;
	struct db *db;
	struct repair_server *server;
};

struct flips {
	struct sim *sim;
	void (*work)(struct sim *s);
	struct repair_peers peers;
	struct other_replica replicas[REPLICAS];
	bool is_paused, has_lost; /* the last call */
};

static void replica_remove(struct other_replica *r)
{
	repair_server_free(&r->server);
	db_close(&r->db);
	sim_disk_free(&r->disk);
}

static void replica_create(struct flips *f, unsigned i)
{
	struct other_replica *r = &f->replicas[i];

	r->disk = sim_disk_clone(f->sim->disk);
	if (sim_process_db(r->disk, 1, &r->db) < 0)
		abort();
	r->server = repair_server_new(r->db, &f->peers, NULL);
	for (uint64_t n = sim_below(&f->sim->random, FLIPS_MAX); n > 0; n--)
		sim_disk_flip_bit(r->disk, f->sim->disk, f->replicas[1 - i].disk);
}

static bool flips_are_enabled(void *data)
{
	(void)data;
	return true;
}

static unsigned flips_replicas(void *data, partition_id p, uint32_t ret[static REPAIR_REPLICAS_MAX])
{
	(void)data;
	(void)p;
	for (unsigned i = 0; i < REPLICAS; i++)
		ret[i] = 2 + i;
	return REPLICAS;
}

/* A response may be lost, but not twice in a row. */
static int flips_call(void *data, uint32_t node, struct span request, unsigned timeout_ms,
		      struct buf *ret)
{
	struct flips *f = data;

	(void)timeout_ms;
	if (f->replicas[node - 2].disk == NULL)
		replica_create(f, node - 2);
	repair_server_answer(f->replicas[node - 2].server, 1, request, ret);
	f->has_lost = !f->has_lost && sim_chance(&f->sim->random, LOST_PERCENT);
	return f->has_lost ? ERR_TIMED_OUT : OK;
}

/* All replicas reach the same entry. */
static void flips_pause(void *data, partition_id p)
{
	struct flips *f = data;

	(void)p;
	if (f->is_paused)
		return;
	f->is_paused = true;
	(void)flusher_flush_now(f->sim->node->db->flusher, false);
	for (unsigned i = 0; i < REPLICAS; i++)
		replica_remove(&f->replicas[i]);
}

static bool flips_step(void *data, size_t bytes)
{
	struct flips *f = data;

	(void)bytes;
	for (uint64_t n = sim_below(&f->sim->random, WORK_STEPS_MAX); n > 0 && !f->is_paused; n--)
		f->work(f->sim);
	return true;
}

static bool flips_sleep(void *data, unsigned milliseconds)
{
	(void)data;
	sim_clock_advance(milliseconds);
	return true;
}

bool flips_repair(struct sim *s, void (*work)(struct sim *s))
{
	struct flips f = { .sim = s, .work = work };
	uint64_t fetched_rows = 0;

	f.peers = (struct repair_peers){ .data = &f,
					 .is_enabled = flips_are_enabled,
					 .replicas = flips_replicas,
					 .call = flips_call,
					 .pause = flips_pause };
	for (uint64_t n = 1 + sim_below(&s->random, FLIPS_MAX); n > 0; n--)
		sim_disk_flip_bit(s->disk, NULL, NULL);
	if (sim_chance(&s->random, 50)) /* it will be behind */
		replica_create(&f, 0);
	(void)flips_step(&f, 0);
	int rc = rebuild_state(&(struct rebuild_options){ .db = s->node->db,
							  .peers = &f.peers,
							  .pacer = { flips_step, &f },
							  .sleep = flips_sleep,
							  .fetched_rows = &fetched_rows });

	for (unsigned i = 0; i < REPLICAS; i++)
		replica_remove(&f.replicas[i]);
	return rc == OK || sim_model_wrong(&s->model, "the rebuild failed: %s", err_name(rc));
}
