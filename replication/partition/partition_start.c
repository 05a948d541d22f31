/* partition_start.c: reads what a replica starts from, and checks that its log and its rows fit
 * together (S8, R11). */
#include "replication/partition/partition.h"
#include "replication/partition/shared.h"
#include "replication/replica/config_row.h"
#include "storage/base/logfmt.h"
#include "storage/base/mistakes.h"
#include "storage/log/marks.h"
#include "storage/state/catch_up.h"
#include "storage/state/deletions.h"

static int keep_entry(void *data, struct log_entry **e)
{
	g_ptr_array_add(data, *e);
	*e = NULL;
	return OK;
}

static void entry_unref(gpointer data)
{
	struct log_entry *e = data;

	log_entry_unref(&e);
}

static int read_values(struct node *n, partition_id p, struct partition_values *ret)
{
	struct store_snapshot *s = NULL;
	Tm__PartitionRow row;
	int rc = store_snapshot_open(n->db->store, &s);

	if (rc == OK)
		rc = store_partition(s, p, &row);
	store_snapshot_close(&s);
	if (rc == OK)
		*ret = (struct partition_values){ row.last_uidvalidity, row.next_mailbox,
						  row.next_account, row.renumber_below, row.loss };
	return rc;
}

/* What people can do about a partition that is damaged. */
static const char *damage_hint(const struct node *n)
{
	return n->peers == NULL
		       ? "restore the data directory from a backup, or start with --accept-loss"
		       : "it is repaired from other replicas; start with --accept-loss only if "
			 "there are none left";
}

static void say_damage(const struct node *n, partition_id p, const struct db_partition *d)
{
	log_error("log is missing acknowledged entries", LOG_PARTITION(p),
		  LOG_U64("log-end", d->log.last.seq.v), LOG_U64("applied", d->applied.seq.v),
		  LOG_U64("acknowledged", d->mark.seq.v), LOG_STR("hint", damage_hint(n)));
}

/* R11: it cannot be said that the log reaches its mark. */
static void say_mark_damage(const struct node *n, partition_id p, const struct db_partition *d)
{
	log_error("cannot verify the log: the record of acknowledged entries is missing or damaged",
		  LOG_PARTITION(p), LOG_U64("log-end", d->log.last.seq.v),
		  LOG_U64("applied", d->applied.seq.v), LOG_STR("file", "marks"),
		  LOG_STR("hint", damage_hint(n)));
}

/* C + 1; the mistake "apply-twice" begins with C itself, if that is in the log. */
static log_seq replay_from(const struct db_partition *d)
{
	bool twice = mistake_active("apply-twice") && d->applied.seq.v > d->log.base.seq.v;

	return (log_seq){ d->applied.seq.v + !twice };
}

/* R11: what the log holds is of no use. The state is whole up to C, and the others have the rest.
 */
static void begin_anew(const struct db_partition *d, struct partition_start *s)
{
	g_ptr_array_set_size(s->entries, 0);
	s->begin = true;
	s->applied = d->applied;
}

/* A member never drops its rows. So this is no interrupted drop, but a copy of state/ from before
 * the partition returned to this node. */
static bool is_outdated_drop(const struct node *n, const struct db_partition *d)
{
	struct configuration c;

	return n->peers != NULL && d->installing && d->applied.seq.v == 0 &&
	       config_row_get(&d->log.config, &c) &&
	       configuration_has_member(&c, (node_id){ n->db->identity.node });
}

/* A lost body costs only its message, if its entry is known to be committed. Returns
 * true if the rows have advanced. */
static bool skip_lost_chunks(struct node *n, const struct db_partition *d)
{
	struct db *db = n->db;
	log_seq committed =
		n->peers == NULL ? d->log.last.seq : marks_committed(db->marks, d->p.partition);

	if (catch_up_past_lost_chunks(db->state_kv, db->log, d->p, d->applied.seq, committed) < 0)
		return false;
	deletions_add_copy(db->deletions); /* the eraser has not seen these entries */
	return true;
}

/* NOLINTNEXTLINE(misc-no-recursion): each repetition starts from a later entry */
int partition_start_read(struct node *n, partition_id id, struct partition_start *ret)
{
	struct db_partition d;
	struct partition_start s = { 0 };

	int rc = db_partition(n->db, id, &d);
	if (rc == OK)
		rc = read_values(n, id, &s.values);
	if (rc < 0)
		return rc;
	s.entries = g_ptr_array_new_with_free_func(entry_unref);
	if (d.seam == SEAM_FINE)
		rc = log_read(n->db->log, id, replay_from(&d), keep_entry, s.entries);
	if ((rc == ERR_CORRUPT || rc == ERR_IO) && skip_lost_chunks(n, &d)) {
		g_ptr_array_free(s.entries, TRUE);
		return partition_start_read(n, id, ret);
	}
	bool lost = d.short_of_mark || (rc == OK && d.mark_damaged);
	bool damaged = rc == ERR_CORRUPT || d.seam == SEAM_DAMAGED || is_outdated_drop(n, &d);

	if (rc != OK && rc != ERR_CORRUPT) {
		g_ptr_array_free(s.entries, TRUE);
		return rc;
	}
	if (lost && d.mark_damaged)
		say_mark_damage(n, id, &d);
	else if (lost || damaged)
		say_damage(n, id, &d);
	bool is_too_old = d.seam == SEAM_DAMAGED && d.applied.seq.v < d.log.base.seq.v;

	s.accept_loss = n->options.accept_loss && (n->peers != NULL || !damaged || is_too_old);
	if (damaged && (n->peers != NULL || s.accept_loss))
		begin_anew(&d, &s);
	s.pgen = d.p;
	s.log_base = d.log.base.seq;
	s.begin = s.begin || d.seam == SEAM_BEHIND;
	s.applied = d.applied;
	s.kept = (struct log_runs){ .base = d.applied };
	if (n->peers != NULL && !s.begin)
		log_runs_find(n->db->log, id, d.applied, &s.kept);
	s.adopted = d.log.adopted;
	if (n->peers == NULL && s.adopted < d.applied.version)
		s.adopted = d.applied.version; /* the copy of a node that ran has no log */
	(void)config_row_get(&d.log.config, &s.config);
	if (lost || damaged)
		s.mark = (struct log_pos){ { UINT64_MAX }, UINT64_MAX };
	*ret = s;
	return OK;
}
