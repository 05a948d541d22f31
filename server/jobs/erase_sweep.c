#include "server/jobs/erase_sweep.h"

#include "server/jobs/audit_redaction.h"
#include "server/jobs/guest_sweep.h"
#include "server/jobs/share_sweep.h"

#include <glib.h>

enum { ANSWER_MILLISECONDS = 10 * 1000 }; /* much longer than a failover */

struct collection {
	uint64_t round; /* of the eraser */
	uint64_t ticket;
	bool has_removed_guests; /* and the names in share records and in the audit log */
};

struct erase_sweep {
	struct eraser *eraser;
	struct guests *guests;
	struct share_cleaner *cleaner;
	struct collection *collections; /* by partition */

	struct sweep *sweep;
	partition_id partition; /* that is being handled */
};

static bool is_awaited(void *data, unsigned partition)
{
	const struct erase_sweep *s = data;

	return eraser_awaits_leader(s->eraser, (partition_id){ (uint16_t)partition }) != 0;
}

static void on_leader_answer(void *data, struct ask *a, const Tm__ReadFrame *f);

static void ask_leader(struct erase_sweep *s)
{
	struct ask *a = ask_new(front_loop(sweep_front(s->sweep)));
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_ERASURE);

	read->partition = s->partition.v;
	read->erasure->ticket = s->collections[s->partition.v].ticket;
	read->erasure->age_seconds = eraser_collection_seconds(s->eraser);
	ask_within(a, ANSWER_MILLISECONDS);
	ask_send_read(a, on_leader_answer, s);
}

static void on_audit_redacted(void *data, bool is_complete)
{
	struct erase_sweep *s = data;

	s->collections[s->partition.v].has_removed_guests = is_complete;
	if (is_complete)
		ask_leader(s); /* for the new log position */
	else
		sweep_next(s->sweep, NULL);
}

static void on_shares_removed(void *data, bool is_complete)
{
	struct erase_sweep *s = data;

	if (is_complete)
		audit_redaction_run(sweep_front(s->sweep), s->partition.v, on_audit_redacted, s);
	else
		sweep_next(s->sweep, NULL);
}

static void on_guests_removed(void *data, bool is_complete)
{
	struct erase_sweep *s = data;

	if (is_complete)
		share_cleaner_run(s->cleaner, s->sweep, s->partition.v, on_shares_removed, s);
	else
		sweep_next(s->sweep, NULL);
}

static void on_leader_answer(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct erase_sweep *s = data;
	struct collection *c = &s->collections[s->partition.v];
	const Tm__ErasureAnswer *answer = f->outcome == TM__OUTCOME__DONE ? f->erasure : NULL;
	bool is_done = answer != NULL && answer->done;

	(void)a;
	if (answer != NULL)
		c->ticket = answer->ticket;
	else
		eraser_leader_is_silent(s->eraser, s->partition);
	if (is_done && !c->has_removed_guests) {
		guests_clean_up(s->guests, s->sweep, s->partition.v, on_guests_removed, s);
		return;
	}
	if (is_done)
		eraser_leader_is_done(s->eraser, s->partition, c->round, (log_seq){ answer->seq });
	sweep_next(s->sweep, NULL);
}

static void poll_partition(void *data, struct sweep *sweep, unsigned partition)
{
	struct erase_sweep *s = data;

	s->sweep = sweep;
	s->partition = (partition_id){ (uint16_t)partition };
	uint64_t round = eraser_awaits_leader(s->eraser, s->partition);

	if (s->collections[partition].round != round)
		s->collections[partition] = (struct collection){ .round = round };
	ask_leader(s);
}

static void erase_sweep_free(void *data)
{
	struct erase_sweep *s = data;

	g_free(s->guests);
	g_free(s->cleaner);
	g_free(s->collections);
	g_free(s);
}

static const struct sweep_kind kind = {
	.seconds = 1,
	.needs = FEATURE_ERASURE,
	.said = "data of deleted accounts removed from shared mailboxes for an erasure",
	.counted = "mailboxes",
	.all_partitions = true,
	.wants = is_awaited,
	.partition = poll_partition,
	.free = erase_sweep_free,
};

struct sweep *erase_sweep_new(struct front *f, struct eraser *e, unsigned partitions)
{
	struct erase_sweep *s = g_new0(struct erase_sweep, 1);

	s->eraser = e;
	s->guests = guests_new();
	s->cleaner = share_cleaner_new();
	s->collections = g_new0(struct collection, partitions);
	return sweep_new(f, &kind, 0, s);
}
