/* pack_identity.c: decides whether a configured store may receive packs.
 *
 *   CP10  Nothing is written or deleted in a store, and no listing of it counts, unless it has its
 *         identity or the cluster's live packs. Only a store without any live pack may be new.
 *   CP11  Nothing is packed into a store while a lifecycle rule would delete it there.
 *   CP13  Nothing is packed into a store that lacks more than one pack and more than a tenth of
 *         them, as an unfinished copy does even if it has the identity. If the cluster has only one
 *         or two packs, one is enough once the store has left its first URL.
 *
 * The identity is a number. The rows of packs record it, and the store has an object with it in
 * its name. It is first derived from the store's name and URL, so that partitions agree without
 * coordination. If they do not, the store has several identities, and each one is valid. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/mistakes.h"
#include "storage/packer/pack_private.h"

#include <assert.h>

enum {
	SAMPLE_PACKS = 9,
	LACKING_MAX_PERCENT = 10,
	RULES_RECHECK_MILLISECONDS = 60 * 1000, /* while they are harmful or unreadable */
};

/* Returns OK, ERR_NOT_FOUND, or another error if the store gives no answer. */
static int find_object(struct pack_job *j, struct object_store *store, const char *name)
{
	struct object_call call = { .cancel = j->o.host.cancel };
	char byte;
	int rc = object_get(store, name, 0, 1, &byte, &call);

	if (rc == OK || rc == ERR_CORRUPT || rc == ERR_UNSUPPORTED)
		return OK;
	return pack_fail(j, rc, "cannot read store %s: %s", object_store_name(store), call.why);
}

static int find_identity(struct pack_job *j, struct object_store *store, uint64_t identity)
{
	char name[PACK_OBJECT_NAME_BYTES];

	pack_identity_name(name, j->o.cluster, identity);
	return find_object(j, store, name);
}

static bool may_write_identity(const struct pack_job *j)
{
	return !j->settings.read_only && j->o.host.knows_identities(j->o.host.data);
}

/* Unlike a pack, the object may be written twice, because only its name matters. */
static int write_identity(struct pack_job *j, struct object_store *store)
{
	static const char content[] = "Tidemark store identity\n";
	struct object_call call = { .cancel = j->o.host.cancel };
	const char *store_name = object_store_name(store);
	char name[PACK_OBJECT_NAME_BYTES];
	int rc = find_identity(j, store, j->identified.identity);

	if (rc != ERR_NOT_FOUND)
		return rc;
	if (object_store_moves(store) != j->identified.moves)
		return pack_fail(j, ERR_BUSY, "the URL of store %s has just changed", store_name);
	pack_identity_name(name, j->o.cluster, j->identified.identity);
	int put_rc = object_put(store, name, span_str(content), &call);

	/* A directory refuses the second of two partitions that write the object concurrently. */
	rc = find_identity(j, store, j->identified.identity);
	if (rc < 0 && put_rc < 0)
		return pack_fail(j, ERR_IO, "cannot write to store %s: %s", store_name, call.why);
	if (rc == OK && put_rc == OK)
		log_info("store identity written", LOG_STR("store", store_name),
			 LOG_STR("object", name));
	return rc == ERR_NOT_FOUND ? ERR_IO : rc;
}

/* ---- evidence ---- */

struct live_sample {
	const char *store;
	unsigned count;
	pack_id ids[SAMPLE_PACKS];
};

static int add_live_pack(void *data, const Tm__PackName *name, const Tm__PackRow *row)
{
	struct live_sample *s = data;

	if (row->state == TM__PACK_STATE__PACK_LIVE && strcmp(name->store, s->store) == 0)
		s->ids[s->count++] = pack_id_of(name);
	return s->count == SAMPLE_PACKS;
}

/* Returns OK if the store has most of a sample of the partition's live packs. One lost pack then
 * does not disqualify it, and the beginning of a copy does not qualify. */
static int find_own_packs(struct pack_job *j, struct object_store *store)
{
	struct live_sample sample = { .store = object_store_name(store) };
	char name[PACK_OBJECT_NAME_BYTES];
	Tm__PartitionRow partition;
	unsigned found = 0;

	if (pack_walk_rows(j, &partition, add_live_pack, &sample) < 0)
		return ERR_IO;
	for (unsigned i = 0; i < sample.count; i++) {
		pack_object_name(name, j->o.cluster, j->o.partition, sample.ids[i]);
		int rc = find_object(j, store, name);

		if (rc < 0 && rc != ERR_NOT_FOUND)
			return rc;
		found += rc == OK;
	}
	return 2 * found > sample.count ? OK : ERR_NOT_FOUND;
}

/* Decides by the live packs of all partitions. Without any, every location is right. */
static int ask_other_partitions(struct pack_job *j, struct object_store *store, bool has_packs)
{
	const char *name = object_store_name(store);
	struct store_witnesses w = { 0 };
	unsigned found = 0;

	j->o.host.find_witnesses(j->o.host.data, name, &w);
	for (unsigned i = 0; i < w.identity_count; i++) {
		int rc = find_identity(j, store, w.identities[i]);

		if (rc == OK)
			j->identified.identity = w.identities[i];
		if (rc != ERR_NOT_FOUND)
			return rc;
	}
	if (w.identity_count > 0)
		return ERR_NOT_FOUND;
	for (unsigned i = 0; i < w.pack_count; i++) {
		int rc = find_object(j, store, w.packs[i]);

		if (rc < 0 && rc != ERR_NOT_FOUND)
			return rc;
		found += rc == OK;
	}
	if (has_packs || w.pack_count > 0)
		return 2 * found > w.pack_count ? OK : ERR_NOT_FOUND;
	return w.is_complete ? OK
			     : pack_fail(j, ERR_UNAVAILABLE,
					 "store %s is not verified yet, because some partitions "
					 "have not reported their packs",
					 name);
}

/* ---- the verdict ---- */

static void set_wrong(struct pack_job *j, const char *store, bool is_wrong)
{
	struct pack_status *s = &j->status;
	unsigned i = 0;

	while (i < s->wrong_count && strcmp(s->wrong_stores[i], store) != 0)
		i++;
	if (is_wrong && i == s->wrong_count && i < OBJECT_STORES_MAX)
		(void)g_strlcpy(s->wrong_stores[s->wrong_count++], store, sizeof(*s->wrong_stores));
	else if (!is_wrong && i < s->wrong_count)
		memmove(s->wrong_stores[i], s->wrong_stores[--s->wrong_count],
			sizeof(*s->wrong_stores));
}

static int report_verdict(struct pack_job *j, const char *store, int rc)
{
	if (rc == OK || rc == ERR_NOT_FOUND)
		set_wrong(j, store, rc == ERR_NOT_FOUND);
	if (rc != ERR_NOT_FOUND)
		return rc;
	return pack_fail(j, rc,
			 "store %s has the wrong identity: its URL does not lead to this cluster's "
			 "packs; correct the URL and reload, or copy the objects back",
			 store);
}

int pack_identify_store(struct pack_job *j, const char *name)
{
	struct object_store *store = object_stores_find(j->o.objects, name);
	const struct pack_store_status *own = pack_store_status(j, name);
	bool has_packs = pack_store_has_mail(own);
	uint64_t recorded = has_packs ? own->identity : 0;

	if (store == NULL)
		return pack_fail(j, ERR_IO, "store %s is not configured", name);
	j->identified.moves = object_store_moves(store);
	j->identified.identity = recorded != 0 ? recorded : object_store_address(store);
	if (mistake_active("cold-identity-ignored"))
		return OK;
	int rc = recorded != 0 ? find_identity(j, store, recorded) : ERR_NOT_FOUND;

	j->identified.is_in_store = rc == OK;
	if (rc == ERR_NOT_FOUND && has_packs)
		rc = find_own_packs(j, store);
	if (rc == ERR_NOT_FOUND && recorded == 0)
		rc = ask_other_partitions(j, store, has_packs);
	return report_verdict(j, name, rc);
}

int pack_claim_store(struct pack_job *j, const char *name, uint64_t *ret_identity)
{
	int rc = pack_identify_store(j, name);
	struct object_store *store = object_stores_find(j->o.objects, name);

	*ret_identity = 0;
	if (rc < 0 || !may_write_identity(j))
		return rc;
	if (store == NULL)
		return pack_fail(j, ERR_IO, "store %s is not configured", name);
	*ret_identity = j->identified.identity;
	assert(*ret_identity != 0);
	return j->identified.is_in_store ? OK : write_identity(j, store);
}

int pack_confirm_store(struct pack_job *j, const char *name, uint64_t identity)
{
	struct object_store *store = object_stores_find(j->o.objects, name);
	int rc = store == NULL || identity == 0 ? OK : find_identity(j, store, identity);

	if (store == NULL || object_store_moves(store) != j->identified.moves)
		return pack_fail(j, ERR_BUSY, "the URL of store %s has just changed", name);
	return report_verdict(j, name, rc);
}

bool pack_lacks_identity(const struct pack_job *j, const struct pack_store_status *s)
{
	return pack_store_has_mail(s) && may_write_identity(j) &&
	       (s->identity == 0 || !j->identified.is_in_store);
}

/* ---- whether the store has the packs ---- */

static bool lacks_too_many(uint64_t lacking, uint64_t all, bool has_moved)
{
	return lacking > 1 ? 100 * lacking > LACKING_MAX_PERCENT * all
			   : lacking == 1 && all <= 2 && has_moved;
}

/* Returns true if the store has an identity, but not the one that its present URL would yield. */
static bool has_left_first_url(struct pack_job *j, struct object_store *store,
			       const struct store_witnesses *w)
{
	const struct pack_store_status *own = pack_store_status(j, object_store_name(store));
	uint64_t identity = pack_store_has_mail(own) ? own->identity : 0;

	if (identity == 0 && w->identity_count > 0)
		identity = w->identities[0];
	return identity != 0 && identity != object_store_address(store);
}

static bool is_witness(const struct store_witnesses *w, const char *object)
{
	for (unsigned i = 0; i < w->pack_count; i++)
		if (strcmp(w->packs[i], object) == 0)
			return true;
	return false;
}

/* The recorded losses cover all packs, but lag behind a change of the URL. So a sample of this and
 * other partitions is looked up too. */
int pack_check_holdings(struct pack_job *j, struct object_store *store)
{
	struct live_sample own = { .store = object_store_name(store) };
	uint64_t mark = pack_stores_mark(j), asked = 0, lacking = 0;
	struct store_witnesses w = { 0 };
	Tm__PartitionRow partition;

	if (j->scan.has_found_packs && j->scan.found_mark == mark)
		return OK;
	if (pack_walk_rows(j, &partition, add_live_pack, &own) < 0)
		return ERR_IO;
	j->o.host.find_witnesses(j->o.host.data, own.store, &w);
	for (unsigned i = 0; i < own.count + w.pack_count; i++) {
		char name[PACK_OBJECT_NAME_BYTES];

		if (i < own.count)
			pack_object_name(name, j->o.cluster, j->o.partition, own.ids[i]);
		if (i < own.count && is_witness(&w, name))
			continue;
		int rc = find_object(j, store, i < own.count ? name : w.packs[i - own.count]);

		if (rc < 0 && rc != ERR_NOT_FOUND)
			return rc;
		asked++;
		lacking += rc == ERR_NOT_FOUND;
	}
	bool has_moved = has_left_first_url(j, store, &w);

	if (lacks_too_many(lacking, asked, has_moved && w.all_packs <= 2) ||
	    lacks_too_many(w.lost_packs, w.all_packs, has_moved))
		return pack_fail(
			j, ERR_NOT_FOUND,
			"store %s lacks too many of this cluster's packs; check its URL, copy "
			"the objects back, or heal or expunge the lost messages",
			own.store);
	j->scan.has_found_packs = true;
	j->scan.found_mark = mark;
	return OK;
}

/* ---- lifecycle rules ---- */

int pack_check_rules(struct pack_job *j, struct object_store *store)
{
	struct store_rules rules = object_store_rules(store);
	/* With a whole round, the next one could come a moment too early. */
	uint64_t valid_ms = rules.verdict == RULES_HARMLESS
				    ? j->settings.round_ms / 2
				    : MIN(j->settings.round_ms, RULES_RECHECK_MILLISECONDS);

	if (rules.read_ms == 0 || clock_boot_ms() >= rules.read_ms + valid_ms) {
		struct object_call call = { .cancel = j->o.host.cancel };
		char prefix[PACK_OBJECT_NAME_BYTES];
		struct buf lines = { 0 };

		pack_cluster_prefix(prefix, j->o.cluster);
		int rc = object_lifecycle(store, prefix, &lines, &call);

		buf_free(&lines);
		if (rc == ERR_CLOSED)
			return pack_fail(j, rc, "%s", call.why);
		rules = object_store_rules(store);
	}
	return rules.verdict == RULES_DELETE ? pack_fail(j, ERR_DENIED, "store %s: %s",
							 object_store_name(store), rules.text)
					     : OK;
}
