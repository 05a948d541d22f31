/* pack_inspect.c: compares the listings of the stores with the pack rows, and reads a bounded
 * sample of packed chunks (CP8). A read-only node does it too, but records no loss. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/guid.h"
#include "storage/base/logfmt.h"
#include "storage/packer/pack_private.h"

enum {
	UNKNOWN_MAX_OBJECTS = 100 * 1000, /* in one listing; the next round continues */
	CONFIRM_MAX_REQUESTS = 64,
	SAMPLE_CHUNKS = 8,
};

/* ---- problems ---- */

enum pack_fault pack_fault_of(int error)
{
	return error == ERR_NOT_FOUND     ? PACK_MISSING
	       : error == ERR_UNSUPPORTED ? PACK_ARCHIVED
					  : PACK_DAMAGED;
}

void pack_report(struct pack_job *j, const Tm__PackName *pack, int error,
		 const struct pack_sample *where)
{
	struct pack_problem problem = { .id = pack_id_of(pack), .fault = pack_fault_of(error) };
	struct pack_status *status = &j->status;

	(void)g_strlcpy(problem.store, pack->store, sizeof(problem.store));
	pack_object_name(problem.object, j->o.cluster, j->o.partition, pack_id_of(pack));
	char *key = g_strconcat(problem.store, " ", problem.object, NULL);
	bool was_logged = g_hash_table_contains(j->earlier_problems, key);

	if (!g_hash_table_add(j->problems, key))
		return;
	status->missing += problem.fault == PACK_MISSING;
	status->damaged += problem.fault == PACK_DAMAGED;
	if (where != NULL && j->damaged_samples->len < PACK_PROBLEMS_MAX)
		g_array_append_val(j->damaged_samples, *where);
	if (status->problem_count == PACK_PROBLEMS_MAX)
		return;
	status->problems[status->problem_count++] = problem;
	if (was_logged)
		return;
	if (problem.fault == PACK_ARCHIVED)
		log_error("cold object is archived", LOG_PARTITION(j->o.partition),
			  LOG_STR("store", problem.store), LOG_STR("object", problem.object));
	else if (problem.fault == PACK_MISSING)
		log_error("cold object is missing", LOG_PARTITION(j->o.partition),
			  LOG_STR("store", problem.store), LOG_STR("object", problem.object));
	else
		log_error("cold object is damaged", LOG_PARTITION(j->o.partition),
			  LOG_STR("store", problem.store), LOG_STR("object", problem.object));
}

/* Forgets the problems, so that only those remain which are found again. */
static void forget_problems(struct pack_job *j)
{
	GHashTable *emptied = j->earlier_problems;

	g_hash_table_remove_all(emptied);
	j->earlier_problems = j->problems;
	j->problems = emptied;
	g_array_set_size(j->damaged_samples, 0);
	j->status.missing = j->status.damaged = 0;
	j->status.problem_count = 0;
}

static void note_failure(struct pack_job *j)
{
	if (j->status.inspection_failure[0] == '\0')
		(void)g_strlcpy(j->status.inspection_failure, j->why,
				sizeof(j->status.inspection_failure));
}

/* ---- listings ---- */

struct list_walk {
	const char *prefix;
	GHashTable *objects;
	uint64_t remaining;
};

static int add_listed(void *data, const char *name, uint64_t bytes)
{
	struct list_walk *w = data;
	struct listed_pack pack = { .bytes = bytes };

	if (w->remaining == 0)
		return ERR_TOO_BIG;
	w->remaining--;
	if (pack_object_parse(name, w->prefix, &pack.id))
		g_hash_table_add(w->objects, g_memdup2(&pack, sizeof(pack)));
	return OK;
}

static void list_store(struct pack_job *j, struct pack_listing *l)
{
	struct object_call call = { .cancel = j->o.host.cancel };
	char prefix[PACK_OBJECT_NAME_BYTES];
	struct list_walk w = { prefix, l->objects, UNKNOWN_MAX_OBJECTS };

	for (unsigned i = 0; i < j->status.store_count; i++)
		w.remaining += j->status.stores[i].packs;
	pack_object_prefix(prefix, j->o.cluster, j->o.partition);
	int rc = object_list(l->store, prefix, &call, add_listed, &w);

	l->is_complete = rc == OK;
	if (rc == OK)
		return;
	(void)pack_fail(j, rc, "cannot list store %s: %s", object_store_name(l->store),
			w.remaining == 0 ? "it has too many unknown objects" : call.why);
	note_failure(j);
}

void pack_listings_free(struct pack_listings *l)
{
	while (l->count > 0)
		g_hash_table_destroy(l->of[--l->count].objects);
}

const struct pack_listing *pack_complete_listing(const struct pack_listings *l, const char *store)
{
	for (size_t i = 0; i < l->count; i++)
		if (l->of[i].is_complete && strcmp(object_store_name(l->of[i].store), store) == 0)
			return &l->of[i];
	return NULL;
}

struct comparison {
	struct pack_job *job;
	struct pack_listings *listings;
	struct arena arena;
	uint64_t own_objects; /* listed objects that this cluster has written */
	GPtrArray *unlisted;  /* Tm__PackName of live packs that are not known to be missing */
	GArray *samples;
};

/* Reading one lost chunk again shows whether the object was replaced. */
static void sample_loss(struct comparison *c, const Tm__PackName *name, const Tm__PackLoss *loss)
{
	if (loss->n_bodies == 0) {
		pack_doubt(c->job, name); /* it was missing */
		return;
	}
	struct pack_sample sample = { .chunk = loss->bodies[0]->chunk };

	memcpy(sample.body.b, loss->bodies[0]->guid.data, sizeof(sample.body.b));
	g_array_append_val(c->samples, sample);
}

static int compare_row(void *data, const Tm__PackName *name, const Tm__PackRow *row)
{
	struct comparison *c = data;
	const struct pack_listing *own = pack_complete_listing(c->listings, name->store);

	/* The id is known in all stores. Otherwise a store that was renamed, or that has two names,
	 * would show live packs as unknown objects, which expire. */
	for (size_t i = 0; i < c->listings->count; i++) {
		struct listed_pack *listed =
			g_hash_table_lookup(c->listings->of[i].objects, name->id.data);

		if (listed != NULL &&
		    (!row->unknown ||
		     strcmp(object_store_name(c->listings->of[i].store), name->store) == 0))
			listed->has_row = true;
		c->own_objects += listed != NULL && !row->unknown;
	}
	if (row->state != TM__PACK_STATE__PACK_LIVE || own == NULL)
		return OK;
	const struct listed_pack *listed = g_hash_table_lookup(own->objects, name->id.data);

	if (listed == NULL && (row->loss == NULL || !row->loss->missing))
		g_ptr_array_add(c->unlisted,
				pack_name_new(&c->arena, name->store, pack_id_of(name)));
	if (listed == NULL)
		return OK;
	if (listed->bytes != row->bytes)
		pack_report(c->job, name, ERR_CORRUPT, NULL);
	if (row->loss != NULL)
		sample_loss(c, name, row->loss);
	else if (listed->bytes != row->bytes)
		pack_doubt(c->job, name);
	return OK;
}

/* A listing may be old, so a GET confirms that a pack is missing. If there are too many, the last
 * answer applies to the rest. */
static void confirm_missing(struct pack_job *j, const GPtrArray *unlisted)
{
	struct buf header = { 0 };
	int rc = OK;

	for (guint i = 0; i < unlisted->len; i++) {
		if (i < CONFIRM_MAX_REQUESTS)
			rc = pack_get(j, unlisted->pdata[i], 0, PACK_HEADER_BYTES, &header);
		if (rc == ERR_NOT_FOUND || rc == ERR_CORRUPT) {
			pack_report(j, unlisted->pdata[i], rc, NULL);
		} else if (rc < 0) {
			note_failure(j);
			break;
		}
	}
	buf_free(&header);
}

static int compare(struct pack_job *j, struct pack_listings *listings, GArray *samples)
{
	struct comparison c = {
		.job = j, .listings = listings, .unlisted = g_ptr_array_new(), .samples = samples
	};
	Tm__PartitionRow partition;

	arena_init(&c.arena);
	int rc = pack_walk_rows(j, &partition, compare_row, &c);
	uint64_t listed = 0;

	for (size_t i = 0; i < listings->count; i++)
		listed += g_hash_table_size(listings->of[i].objects);
	if (rc == OK) {
		j->status.listed_unknown = listed - MIN(listed, c.own_objects);
		confirm_missing(j, c.unlisted);
	}
	/* What cannot be proven now has been reported, and the next inspection tries again. */
	for (size_t i = 0; rc == OK && !j->settings.read_only && i < listings->count; i++)
		(void)pack_record_missing(j, object_store_name(listings->of[i].store), c.unlisted);
	g_ptr_array_free(c.unlisted, TRUE);
	arena_free(&c.arena);
	return rc;
}

/* ---- the sample ---- */

struct sample_walk {
	struct store_snapshot *snapshot;
	partition_id partition;
	struct arena arena;
	guid *successor; /* is set to the first row's body, and then to NULL */
	GArray *samples;
	unsigned remaining;
	uint32_t random;
};

static int take_successor(void *data, guid body, const Tm__ColdRow *row)
{
	struct sample_walk *w = data;

	(void)row;
	*w->successor = body;
	w->successor = NULL;
	return 1;
}

static int find_successor(void *data, guid after, guid *ret)
{
	struct sample_walk *w = data;

	w->successor = ret;
	int rc = store_colds(w->snapshot, w->partition, &after, &w->arena, take_successor, w);

	return rc < 0 ? rc : w->successor == NULL ? OK : ERR_NOT_FOUND;
}

static int add_sample(void *data, guid body, const Tm__ColdRow *row)
{
	struct sample_walk *w = data;
	struct pack_sample sample = { body, w->random % (uint32_t)row->n_chunk_bytes };

	g_array_append_val(w->samples, sample);
	return --w->remaining == 0;
}

static int choose_samples(struct pack_job *j, GArray *samples)
{
	struct sample_walk w = { .partition = j->o.partition,
				 .samples = samples,
				 .remaining = SAMPLE_CHUNKS,
				 .random = be32_get(guid_draw_random().b) };
	guid start;
	int rc = store_snapshot_open(j->o.store, &w.snapshot);

	arena_init(&w.arena);
	if (rc == OK)
		rc = guid_draw_sample_start(find_successor, &w, &start);
	if (rc == OK)
		rc = store_colds(w.snapshot, w.partition, &start, &w.arena, add_sample, &w);
	if (rc == OK && w.remaining > 0)
		rc = store_colds(w.snapshot, w.partition, NULL, &w.arena, add_sample, &w);
	arena_wipe(&w.arena);
	store_snapshot_close(&w.snapshot);
	return rc < 0 ? pack_fail(j, rc, "cannot read the locations (%s)", err_name(rc)) : OK;
}

/* Returns true if the result of reading the chunk differs from what the pack's row records. */
static bool contradicts_row(struct pack_job *j, struct pack_sample sample, const Tm__PackName *name,
			    bool is_intact, struct arena *a)
{
	Tm__PackRow *pack = NULL;

	if (store_pack_newest(j->o.store, j->o.partition, name, a, &pack) < 0)
		return false;
	const Tm__LostBody *lost = pack_lost_body(pack, sample.body);

	return is_intact ? lost != NULL && lost->chunk == sample.chunk
			 : !pack_has_lost(pack, sample.body);
}

/* Returns the errors that concern the whole store. */
static int read_sample(struct pack_job *j, const struct pack_listings *listings,
		       struct pack_sample sample, struct arena *a)
{
	struct buf plain = { 0 };
	Tm__ColdRow *row;

	if (store_cold_newest(j->o.store, j->o.partition, sample.body, a, &row) < 0 ||
	    sample.chunk >= row->n_chunk_bytes)
		return OK;
	const struct pack_listing *listing = pack_complete_listing(listings, row->pack->store);

	if (listing == NULL || g_hash_table_contains(j->losses.doubted, row->pack->id.data))
		return OK;
	int rc = pack_read_chunk(j, sample, row, &plain);

	buf_free(&plain);
	if (rc != OK && rc != ERR_NOT_FOUND && rc != ERR_CORRUPT && rc != ERR_UNSUPPORTED)
		return rc;
	if (rc != OK)
		pack_report(j, row->pack, rc, &sample);
	if ((rc == OK || rc == ERR_CORRUPT) &&
	    g_hash_table_contains(listing->objects, row->pack->id.data) &&
	    contradicts_row(j, sample, row->pack, rc == OK, a))
		pack_doubt(j, row->pack);
	return OK;
}

static void read_samples(struct pack_job *j, const struct pack_listings *listings,
			 const GArray *samples)
{
	int rc = OK;

	for (guint i = 0; rc == OK && i < samples->len; i++) {
		struct arena a;

		arena_init(&a);
		rc = read_sample(j, listings, g_array_index(samples, struct pack_sample, i), &a);
		arena_wipe(&a);
	}
	if (rc < 0)
		note_failure(j);
}

/* ---- recorded losses ---- */

static int report_loss(void *data, const Tm__PackName *name, const Tm__PackRow *row)
{
	if (row->loss != NULL)
		pack_report(data, name, row->loss->missing ? ERR_NOT_FOUND : ERR_CORRUPT, NULL);
	return OK;
}

int pack_report_recorded(struct pack_job *j)
{
	Tm__PartitionRow partition;

	forget_problems(j);
	return pack_status_has_lost(&j->status) ? pack_walk_rows(j, &partition, report_loss, j)
						: OK;
}

/* Corrects the rows, and reports their losses, also those in stores that have not answered. */
static int settle_losses(struct pack_job *j)
{
	Tm__PartitionRow partition;

	if (!j->settings.read_only && pack_examine_doubted(j) < 0)
		note_failure(j);
	int rc = j->losses.has_changed ? pack_refresh_status(j) : OK;

	if (j->losses.has_changed && !j->scan.is_open)
		j->repeat_ms = clock_boot_ms(); /* other bodies are due now */
	j->scan.must_repeat = j->scan.must_repeat || j->losses.has_changed;
	return rc < 0 ? rc : pack_walk_rows(j, &partition, report_loss, j);
}

int pack_inspect(struct pack_job *j, struct pack_listings *ret)
{
	struct object_store *stores[OBJECT_STORES_MAX];
	size_t count = object_stores_list(j->o.objects, stores);
	int rc = pack_refresh_status(j);

	j->status.inspection_failure[0] = '\0';
	for (size_t i = 0; rc == OK && i < count; i++) {
		ret->of[ret->count++] =
			(struct pack_listing){ .store = stores[i], .objects = pack_id_set_new() };
		list_store(j, &ret->of[i]);
	}
	GArray *samples = g_array_copy(j->damaged_samples);
	GArray *suspects = j->losses.suspects;
	bool has_suspects = suspects->len > 0;

	g_array_append_vals(samples, suspects->data, suspects->len);
	g_array_set_size(suspects, 0);
	g_hash_table_remove_all(j->losses.doubted);
	if (rc == OK && j->status.inspection_failure[0] == '\0')
		forget_problems(j);
	for (unsigned i = 0; i < j->status.store_count; i++) {
		const struct pack_store_status *s = &j->status.stores[i];

		if (s->live_packs > 0 && object_stores_find(j->o.objects, s->name) == NULL) {
			(void)pack_fail(j, ERR_IO, "store %s has live packs, but is not configured",
					s->name);
			note_failure(j);
		}
	}
	if (rc == OK)
		rc = compare(j, ret, samples);
	if (rc == OK)
		rc = choose_samples(j, samples);
	if (rc == OK)
		read_samples(j, ret, samples);
	if (rc == OK)
		rc = settle_losses(j);
	if (rc < 0)
		note_failure(j);
	pack_plan_loss_recheck(j, has_suspects);
	g_array_free(samples, TRUE);
	j->status.inspections++;
	return pack_is_cancelled(j) ? ERR_NOT_LEADER : rc;
}
