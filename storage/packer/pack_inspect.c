/* pack_inspect.c: compares the listings of the stores with the pack rows, and reads a bounded
 * sample of packed chunks (CP8). It changes nothing, so a read-only node does it too. */
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/packer/pack_private.h"

enum {
	UNKNOWN_MAX_OBJECTS = 100 * 1000, /* in one listing; the next round continues */
	CONFIRM_MAX_REQUESTS = 64,
	SAMPLE_CHUNKS = 8,
};

/* ---- problems ---- */

void pack_report(struct pack_job *j, const Tm__PackName *pack, int error,
		 const struct pack_sample *where)
{
	struct pack_problem problem = { .is_missing = error == ERR_NOT_FOUND };
	struct pack_status *status = &j->status;

	(void)g_strlcpy(problem.store, pack->store, sizeof(problem.store));
	pack_object_name(problem.object, j->o.cluster, j->o.partition, pack_id_of(pack));
	char *key = g_strconcat(problem.store, " ", problem.object, NULL);
	bool was_logged = g_hash_table_contains(j->earlier_problems, key);

	if (!g_hash_table_add(j->problems, key))
		return;
	*(problem.is_missing ? &status->missing : &status->damaged) += 1;
	if (where != NULL && j->damaged_samples->len < PACK_PROBLEMS_MAX)
		g_array_append_val(j->damaged_samples, *where);
	if (status->problem_count == PACK_PROBLEMS_MAX)
		return;
	status->problems[status->problem_count++] = problem;
	if (was_logged)
		return;
	if (problem.is_missing)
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
	GPtrArray *unlisted;  /* Tm__PackName of live packs, in the arena */
};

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

	if (listed == NULL)
		g_ptr_array_add(c->unlisted,
				pack_name_new(&c->arena, name->store, pack_id_of(name)));
	else if (listed->bytes != row->bytes)
		pack_report(c->job, name, ERR_CORRUPT, NULL);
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

static int compare(struct pack_job *j, struct pack_listings *listings)
{
	struct comparison c = { .job = j, .listings = listings, .unlisted = g_ptr_array_new() };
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
	g_ptr_array_free(c.unlisted, TRUE);
	arena_free(&c.arena);
	return rc;
}

/* ---- the sample ---- */

struct sample_walk {
	GArray *samples;
	unsigned remaining;
	uint32_t random;
};

static int add_sample(void *data, guid body, const Tm__ColdRow *row)
{
	struct sample_walk *w = data;
	struct pack_sample sample = { body, w->random % (uint32_t)row->n_chunk_bytes };

	g_array_append_val(w->samples, sample);
	return --w->remaining == 0;
}

/* Body ids are random, so the rows after a random id are a random sample. */
static int choose_samples(struct pack_job *j, GArray *samples)
{
	pack_id random = pack_id_generate();
	struct sample_walk w = { samples, SAMPLE_CHUNKS, be32_get(random.b + 12) };
	struct store_snapshot *s = NULL;
	struct arena a;
	guid start;
	int rc = store_snapshot_open(j->o.store, &s);

	arena_init(&a);
	memcpy(start.b, random.b, sizeof(start.b));
	if (rc == OK)
		rc = store_colds(s, j->o.partition, &start, &a, add_sample, &w);
	if (rc == OK && w.remaining > 0)
		rc = store_colds(s, j->o.partition, NULL, &a, add_sample, &w);
	arena_wipe(&a);
	store_snapshot_close(&s);
	return rc < 0 ? pack_fail(j, rc, "cannot read the locations (%s)", err_name(rc)) : OK;
}

static int read_chunk(struct pack_job *j, const struct pack_sample *sample, const Tm__ColdRow *row)
{
	struct pack_body body = pack_body_of(sample->body, row);
	struct buf stored = { 0 }, plain = { 0 };
	uint64_t offset = row->offset;

	for (uint32_t n = 0; n < sample->chunk; n++)
		offset += row->chunk_bytes[n];
	int rc = pack_get(j, row->pack, offset, row->chunk_bytes[sample->chunk], &stored);

	if (rc == OK)
		rc = pack_open_chunk(&body, sample->chunk, buf_span(&stored), &plain);
	buf_free(&stored);
	buf_free(&plain);
	return rc;
}

static void read_samples(struct pack_job *j, const struct pack_listings *listings,
			 const GArray *samples)
{
	struct arena a;

	arena_init(&a);
	for (guint i = 0; i < samples->len; i++) {
		const struct pack_sample *sample = &g_array_index(samples, struct pack_sample, i);
		Tm__ColdRow *row;

		if (store_cold_newest(j->o.store, j->o.partition, sample->body, &a, &row) < 0 ||
		    pack_complete_listing(listings, row->pack->store) == NULL)
			continue;
		int rc = read_chunk(j, sample, row);

		if (rc == ERR_NOT_FOUND || rc == ERR_CORRUPT) {
			pack_report(j, row->pack, rc, sample);
		} else if (rc < 0) {
			note_failure(j);
			break;
		}
	}
	arena_wipe(&a);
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
		rc = compare(j, ret);
	if (rc == OK)
		rc = choose_samples(j, samples);
	if (rc == OK)
		read_samples(j, ret, samples);
	else
		note_failure(j);
	g_array_free(samples, TRUE);
	j->status.inspections++;
	return pack_is_cancelled(j) ? ERR_NOT_LEADER : rc;
}
