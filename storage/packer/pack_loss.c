/* pack_loss.c: records in the pack rows which bodies a store has lost, and which have come back.
 *
 *   CP12  A body counts as lost only if its store has proved the loss.
 *
 * These are the proofs:
 *
 *   PL1  A pack is missing if a complete listing lacks it, a GET does not find it, and the store
 *        has the right identity.
 *   PL2  A body is damaged if its pack is listed, and two reads of one of its chunks are answered
 *        with bytes that are wrong or too few.
 *   PL3  A body is back if all its chunks were decrypted.
 *
 * Any other failure proves nothing, and changes nothing. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/packer/pack_private.h"
#include "storage/packer/pack_verify.h"

enum {
	FIRST_RECHECK_MILLISECONDS = 60 * 1000,
	RECHECK_DOUBLINGS_MAX = 6,
	/* Clients may keep reading a pack whose loss cannot be proven. */
	SUSPECT_PAUSE_MILLISECONDS = 10 * 1000,
};

/* ---- when to inspect ---- */

void pack_job_suspect(struct pack_job *j, struct pack_sample chunk)
{
	if (j->losses.suspects->len < PACK_SUSPECTS_MAX)
		g_array_append_val(j->losses.suspects, chunk);
}

bool pack_losses_are_due(const struct pack_job *j, uint64_t now_ms)
{
	const struct pack_losses *l = &j->losses;

	/* A new leader reports the recorded losses without delay. */
	return (!j->has_begun && pack_status_has_lost(&j->status)) ||
	       (l->suspects->len > 0 && now_ms >= l->resume_ms) ||
	       (l->recheck_ms != 0 && now_ms >= l->recheck_ms);
}

void pack_plan_loss_recheck(struct pack_job *j, bool had_suspects)
{
	struct pack_losses *l = &j->losses;
	uint64_t now_ms = clock_boot_ms();

	if (had_suspects && !l->has_changed)
		l->resume_ms = now_ms + MIN(SUSPECT_PAUSE_MILLISECONDS, j->settings.min_age_ms);
	if (l->has_changed || j->status.problem_count == 0)
		l->rechecks = 0;
	l->recheck_ms = j->status.problem_count == 0
				? 0
				: now_ms + ((uint64_t)FIRST_RECHECK_MILLISECONDS << l->rechecks);
	l->rechecks = MIN(l->rechecks + (l->recheck_ms != 0), RECHECK_DOUBLINGS_MAX);
	l->has_changed = false;
}

/* ---- records ---- */

static bool is_same_loss(const Tm__PackRow *row, const Tm__PackLoss *loss)
{
	if (row->loss == NULL || loss == NULL)
		return row->loss == loss;
	bool is_same = row->loss->missing == loss->missing && row->loss->n_bodies == loss->n_bodies;

	for (size_t i = 0; is_same && i < loss->n_bodies; i++) {
		guid body;

		memcpy(body.b, loss->bodies[i]->guid.data, sizeof(body.b));
		const Tm__LostBody *known = pack_lost_body(row, body);

		is_same = known != NULL && known->chunk == loss->bodies[i]->chunk;
	}
	return is_same;
}

/* `loss` is NULL for an intact pack. Before the upgrade is finalized, the log refuses the record,
 * and the findings remain only in the job's memory. */
static int record_loss(struct pack_job *j, Tm__PackName *pack, Tm__PackLoss *loss)
{
	Tm__PackExamined record = TM__PACK_EXAMINED__INIT;
	char object[PACK_OBJECT_NAME_BYTES];
	Tm__PackRow *row = NULL;
	struct arena a;

	arena_init(&a);
	int rc = store_pack_newest(j->o.store, j->o.partition, pack, &a, &row);
	bool is_news = rc == OK && !is_same_loss(row, loss);

	arena_free(&a);
	if (!is_news)
		return OK;
	record.pack = pack;
	record.loss = loss;
	rc = pack_commit(j, TM__RECORD__WHAT_PACK_EXAMINED, &record);
	if (rc < 0)
		return rc;
	j->losses.has_changed = true;
	pack_object_name(object, j->o.cluster, j->o.partition, pack_id_of(pack));
	if (loss == NULL)
		log_info("lost cold bodies are back", LOG_PARTITION(j->o.partition),
			 LOG_STR("store", pack->store), LOG_STR("object", object));
	else
		log_error("cold bodies are lost", LOG_PARTITION(j->o.partition),
			  LOG_STR("store", pack->store), LOG_STR("object", object));
	return OK;
}

/* ---- missing packs ---- */

/* PL1 */
int pack_record_missing(struct pack_job *j, const char *store, const GPtrArray *unlisted)
{
	Tm__PackLoss loss = TM__PACK_LOSS__INIT;
	struct buf header = { 0 };
	bool is_identified = false;
	int rc = OK;

	loss.missing = true;
	for (guint i = 0; rc == OK && i < unlisted->len; i++) {
		Tm__PackName *pack = unlisted->pdata[i];

		if (strcmp(pack->store, store) != 0)
			continue;
		rc = pack_get(j, pack, 0, PACK_HEADER_BYTES, &header);
		is_identified = rc == ERR_NOT_FOUND && pack_identify_store(j, store) == OK;
		if (is_identified)
			rc = record_loss(j, pack, &loss);
	}
	buf_free(&header);
	return rc;
}

/* ---- damaged packs ---- */

void pack_doubt(struct pack_job *j, const Tm__PackName *pack)
{
	g_hash_table_add(j->losses.doubted, g_memdup2(pack->id.data, pack->id.len));
}

/* PL2. Adds the body to the loss if its chunk fails again. Returns the errors that prove
 * nothing. */
static int confirm_damage(struct pack_job *j, const struct pack_sample *chunk, struct arena *a,
			  Tm__PackLoss *loss)
{
	Tm__ColdRow *location = NULL;
	struct buf plain = { 0 };
	int rc = store_cold_newest(j->o.store, j->o.partition, chunk->body, a, &location);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? OK : rc;
	rc = pack_read_chunk(j, *chunk, location, &plain);
	buf_free(&plain);
	if (rc != ERR_CORRUPT)
		return rc == OK ? ERR_BUSY : rc; /* the body's later chunks are not verified */
	Tm__LostBody *lost = arena_alloc(a, sizeof(*lost));

	tm__lost_body__init(lost);
	lost->guid = arena_copy_bytes(a, span_of(chunk->body.b, sizeof(chunk->body.b)));
	lost->chunk = chunk->chunk;
	loss->bodies[loss->n_bodies++] = lost;
	return OK;
}

static void on_examined(void *data, const struct verified_pack *p)
{
	struct pack_job *j = data;
	Tm__PackLoss loss = TM__PACK_LOSS__INIT;
	struct arena a;
	int rc = OK;

	if (p->name.object[0] == '\0' || p->name.fault != PACK_DAMAGED)
		return; /* all its bodies have left it, or it was not read */
	arena_init(&a);
	Tm__PackName *pack = pack_name_new(&a, p->name.store, p->name.id);

	loss.bodies = arena_alloc(&a, (p->unreadable->len + 1) * sizeof(Tm__LostBody *));
	for (guint i = 0; rc == OK && i < p->unreadable->len; i++)
		rc = confirm_damage(j, &g_array_index(p->unreadable, struct pack_sample, i), &a,
				    &loss);
	if (rc == OK)
		(void)record_loss(j, pack, loss.n_bodies == 0 ? NULL : &loss); /* it is retried */
	if (rc == OK && loss.n_bodies > 0)
		pack_report(j, pack, ERR_CORRUPT, NULL);
	arena_wipe(&a);
}

int pack_examine_doubted(struct pack_job *j)
{
	struct pack_verification v = { .store = j->o.store,
				       .objects = j->o.objects,
				       .cluster = j->o.cluster,
				       .partition = j->o.partition,
				       .only = j->losses.doubted,
				       .verified = on_examined,
				       .data = j,
				       .cancel = j->o.host.cancel };

	if (g_hash_table_size(v.only) == 0)
		return OK;
	int rc = j->o.host.reserve(j->o.host.data, PACK_BODY_MAX_BYTES);

	if (rc == OK && (rc = pack_verify_partition(&v)) < 0)
		(void)pack_fail(j, rc, "%s", v.why);
	return rc;
}
