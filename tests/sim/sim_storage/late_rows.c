/* late_rows.c: the other replica is a clone of the node's disk. */
#include "tests/sim/sim_storage/late_rows.h"

#include "storage/base/clock.h"
#include "storage/check/check.h"

enum { TURNS = FLUSH_PHASES + 4, STEPS_PER_TURN = 60, PAUSE_PERCENT = 10 };

struct prompt_replica {
	struct sim_disk *disk;
	struct db *db;
	struct cut *cut;
	uint64_t next; /* the first entry that it lacks */
};

static void write_applied(struct sim *s, struct prompt_replica *r)
{
	for (; r->next < s->partition->apply_next.v; r->next++) {
		const struct log_entry *e = tail_at(&s->partition->tail, (log_seq){ r->next });

		if (e == NULL || cut_begin(r->cut, s->partition->flush.p) < 0 ||
		    cut_add(r->cut, e) < 0 || cut_write(r->cut) < 0)
			abort();
	}
}

static bool run_turns(struct sim *s, struct prompt_replica *r, void (*work)(struct sim *s))
{
	uint64_t applied[TURNS];
	unsigned good_turns = 0; /* since the disk was last full */

	for (unsigned turn = 0; turn < TURNS; turn++) {
		for (unsigned i = 0; i < STEPS_PER_TURN; i++) {
			work(s);
			write_applied(s, r);
		}
		sim_clock_advance(FLUSH_MILLISECONDS);
		if (sim_chance(&s->random, PAUSE_PERCENT))
			sim_clock_advance(FLAG_RUN_PAUSE_SECONDS * UINT64_C(1000));
		applied[turn] = r->next - 1;
		int rc = flusher_step(s->node->db->flusher, clock_boot_ms(), false, false);

		good_turns = rc == OK ? good_turns + 1 : 0;
		if (good_turns >= FLUSH_PHASES && atomic_load(&s->partition->flush.flushed_seq) <
							  applied[turn + 1 - FLUSH_PHASES])
			return sim_model_wrong(&s->model, "an entry has no rows after %d turns",
					       FLUSH_PHASES);
	}
	return true;
}

static void note_finding(void *data, const char *text)
{
	sim_model_wrong(data, "check: %s", text);
}

static struct partition_digest digest_of(struct sim *s, struct db *db)
{
	struct partition_digest digest = { .digest = 0 };
	struct check_result result;

	(void)check_db_digests(db, note_finding, &s->model, &result, &digest);
	return digest;
}

static void flush_all(struct sim *s)
{
	while (flusher_flush_now(s->node->db->flusher, false) == ERR_NO_SPACE)
		continue;
}

bool late_rows_check(struct sim *s, void (*work)(struct sim *s))
{
	flush_all(s);
	struct prompt_replica r = { .disk = sim_disk_clone(s->disk),
				    .next = s->partition->apply_next.v };

	if (sim_process_db(r.disk, 1, &r.db) < 0)
		abort();
	r.cut = cut_new(r.db->state_kv);
	s->is_late = true;
	bool fine = run_turns(s, &r, work);

	s->is_late = false;
	flush_all(s);
	if (fine && digest_of(s, s->node->db).digest != digest_of(s, r.db).digest)
		fine = sim_model_wrong(&s->model, "the rows depend on when they were written");
	cut_free(&r.cut);
	db_close(&r.db);
	sim_disk_free(&r.disk);
	return fine && s->model.why[0] == '\0';
}
