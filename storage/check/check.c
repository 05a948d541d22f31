/* check.c: reads all partitions: are their rows consistent by themselves (check_census.h), and does
 * the log continue them? */
#include "storage/check/check.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/check/check_census.h"
#include "storage/state/cut.h"

typedef unsigned long long ull; /* for printf */

/* ---- the log ---- */

struct log_check {
	struct census *c;
	struct cut *cut;
	uint64_t applied, version, entries;
	bool stopped;
};

static int log_entry_check(void *data, struct log_entry **e)
{
	struct log_check *l = data;

	l->entries++;
	if ((*e)->version < l->version)
		census_say(l->c,
			   "log: entry %llu has version %llu, which is lower than the preceding "
			   "version %llu",
			   (ull)(*e)->seq.v, (ull)(*e)->version, (ull)l->version);
	l->version = (*e)->version;
	if ((*e)->seq.v <= l->applied || l->stopped)
		return OK;
	int rc = cut_add(l->cut, *e); /* never written */
	if (rc != ERR_CORRUPT)
		return rc;
	census_say(l->c, "log: entry %llu cannot be applied to the stored state", (ull)(*e)->seq.v);
	l->stopped = true;
	return OK;
}

static int check_entries(struct db *db, struct census *c, const struct db_partition *part,
			 uint64_t *entries)
{
	struct log_check l = { .c = c,
			       .cut = cut_new(db->state_kv),
			       .applied = part->applied.seq.v };
	int rc = cut_begin(l.cut, c->p);

	if (rc == OK)
		rc = log_read(db->log, c->p.partition, (log_seq){ part->log.base.seq.v + 1 },
			      log_entry_check, &l);
	if (rc == ERR_CORRUPT || rc == ERR_NOT_FOUND) {
		census_say(c, "log: a gap or a damaged row follows the first %llu entries",
			   (ull)l.entries);
		rc = OK;
	}
	*entries += l.entries;
	cut_free(&l.cut);
	return rc;
}

static int check_log(struct db *db, struct census *c, uint64_t *entries)
{
	struct db_partition part;
	int rc = db_partition(db, c->p.partition, &part);

	if (rc == ERR_CORRUPT) {
		census_say(c, "the partition's state row or its log metadata is damaged");
		return OK;
	}
	if (rc < 0)
		return rc;
	if (part.seam == SEAM_DAMAGED)
		census_say(c,
			   "log entries %llu..%llu do not continue the stored state, which ends at "
			   "entry %llu",
			   (ull)part.log.base.seq.v, (ull)part.log.last.seq.v,
			   (ull)part.applied.seq.v);
	if (part.short_of_mark)
		census_say(c,
			   "the log ends at entry %llu (version %llu), but entry %llu (version "
			   "%llu) was acknowledged",
			   (ull)part.log.last.seq.v, (ull)part.log.last.version,
			   (ull)part.mark.seq.v, (ull)part.mark.version);
	return check_entries(db, c, &part, entries);
}

/* ---- all of it ---- */

static void add_up(const struct census *c, struct check_result *to)
{
	const struct census_flags *f = c->flags.at;

	to->findings += c->findings;
	to->accounts += c->accounts.count;
	to->mailboxes += c->mailboxes.count;
	to->messages += c->messages.count;
	to->bodies += census_count_bodies(c);
	for (size_t i = 0; i < c->flags.count; i++)
		to->message_bytes += f[i].size;
}

struct strangers {
	void (*finding)(void *data, const char *text);
	void *data;
	uint64_t count;
};

static int stranger(void *data, struct span key, struct span value)
{
	struct strangers *s = data;

	(void)key;
	(void)value;
	s->finding(s->data, "a row belongs to a partition that does not exist");
	s->count++;
	return OK;
}

/* Nothing may stand behind the last partition. */
static int check_strangers(struct db *db, struct strangers *s)
{
	static const uint8_t end[8] = { 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff };
	uint8_t lo[2];
	int rc = OK;

	be16_put(lo, (uint16_t)db->identity.partitions);
	for (int f = 0; rc == OK && f < KV_FAMILIES; f++)
		rc = kv_iterate(db->state_kv, NULL, (enum kv_family)f,
				(struct kv_range){ span_of(lo, 2), span_of(end, sizeof(end)) },
				stranger, s);
	if (rc != ERR_CORRUPT)
		return rc;
	s->finding(s->data, "a block of state/ is damaged");
	s->count++;
	return OK;
}

static int check_partition(struct db *db, partition_id p, struct strangers *s,
			   struct check_result *r, struct partition_digest *digest)
{
	struct census c;
	int rc = census_read(db->state_kv, store_pgen(db->store, p), s->finding, s->data, &c);

	if (rc == ERR_CORRUPT) {
		s->finding(s->data,
			   "a block of state/ or bulk/ is damaged: a partition cannot be read");
		r->findings++;
		return OK;
	}
	if (rc < 0)
		return rc;
	*digest = (struct partition_digest){
		.applied = { { c.partition.applied_seq }, c.partition.applied_version },
		.digest = c.digest,
	};
	check_census(&c);
	rc = check_log(db, &c, &r->log_entries);
	add_up(&c, r);
	census_free(&c);
	return rc;
}

int check_db_digests(struct db *db, void (*finding)(void *data, const char *text), void *data,
		     struct check_result *ret, struct partition_digest *digests)
{
	struct check_result r = { 0 };
	struct strangers s = { finding, data, 0 };
	int rc = check_strangers(db, &s);

	r.findings = s.count;
	for (unsigned p = 0; rc == OK && p < db->identity.partitions; p++) {
		digests[p] = (struct partition_digest){ 0 };
		rc = check_partition(db, (partition_id){ (uint16_t)p }, &s, &r, &digests[p]);
	}
	if (rc == OK)
		*ret = r;
	return rc;
}

int check_db(struct db *db, void (*finding)(void *data, const char *text), void *data,
	     struct check_result *ret)
{
	struct partition_digest *digests = mem_zalloc(db->identity.partitions, sizeof(*digests));
	int rc = check_db_digests(db, finding, data, ret, digests);

	free(digests);
	return rc;
}
