#include "server/main/pack_audit.h"

#include "server/main/cold_setup.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/datadir/db.h"
#include "storage/pack/pack_format.h"
#include "storage/packer/pack_affected.h"
#include "storage/state/store_cold.h"

#include <glib.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

enum { CONFIRM_MAX_REQUESTS = 256, REQUEST_MILLISECONDS = 15000 };

struct audit {
	struct db *db;
	struct object_stores *objects;
	json_t *stores, *missing, *affected;
	unsigned confirmed; /* unlisted packs that a GET has not found either */

	partition_id partition;
	json_t *listings;               /* of the partition: store -> object -> size */
	struct pack_findings *findings; /* likewise */
};

static int add_listed_size(void *data, const char *name, uint64_t bytes)
{
	(void)json_object_set_new(data, name, json_integer((json_int_t)bytes));
	return OK;
}

static void count_in(json_t *totals, const char *key)
{
	json_t *number = json_object_get(totals, key);

	(void)json_integer_set(number, json_integer_value(number) + 1);
}

static void give_up(json_t *totals, const char *why)
{
	(void)json_string_set(json_object_get(totals, "why"), why);
}

/* Returns NULL if the store has failed. It is then not asked again. */
static const json_t *listing_of(struct audit *a, const char *name, json_t *totals)
{
	struct object_store *store = object_stores_find(a->objects, name);
	struct object_call call = { .timeout_ms = REQUEST_MILLISECONDS };
	json_t *listing = json_object_get(a->listings, name);
	char prefix[PACK_OBJECT_NAME_BYTES];

	if (store == NULL)
		give_up(totals, "it is not configured");
	if (json_string_length(json_object_get(totals, "why")) > 0)
		return NULL;
	if (listing != NULL)
		return listing;
	listing = json_object();
	(void)json_object_set_new(a->listings, name, listing);
	pack_object_prefix(prefix, a->db->identity.cluster, a->partition);
	if (object_list(store, prefix, &call, add_listed_size, listing) == OK)
		return listing;
	give_up(totals, call.why);
	return NULL;
}

/* A listing may be old, so a GET of the last byte decides, until many have agreed with it. */
static int confirm_absence(struct audit *a, const char *store, const char *object, uint64_t bytes,
			   json_t *totals)
{
	struct object_call call = { .timeout_ms = REQUEST_MILLISECONDS };
	char last;

	if (a->confirmed == CONFIRM_MAX_REQUESTS)
		return ERR_NOT_FOUND;
	int rc = object_get(object_stores_find(a->objects, store), object, MAX(bytes, 1) - 1, 1,
			    &last, &call);

	a->confirmed += rc == ERR_NOT_FOUND;
	if (rc != OK && rc != ERR_NOT_FOUND && rc != ERR_CORRUPT)
		give_up(totals, call.why);
	return rc;
}

static int audit_pack(void *data, const Tm__PackName *name, const Tm__PackRow *row)
{
	struct audit *a = data;
	char object[PACK_OBJECT_NAME_BYTES];
	pack_id id;

	if (row->state != TM__PACK_STATE__PACK_LIVE)
		return OK;
	if (json_object_get(a->stores, name->store) == NULL)
		(void)json_object_set_new(
			a->stores, name->store,
			json_pack("{si si ss}", "packs", 0, "unverified", 0, "why", ""));
	json_t *totals = json_object_get(a->stores, name->store);
	const json_t *listing = listing_of(a, name->store, totals);

	memcpy(id.b, name->id.data, sizeof(id.b));
	pack_object_name(object, a->db->identity.cluster, a->partition, id);
	const json_t *size = json_object_get(listing, object);
	int rc = listing == NULL ? ERR_IO
		 : size == NULL  ? confirm_absence(a, name->store, object, row->bytes, totals)
		 : (uint64_t)json_integer_value(size) == row->bytes ? OK
								    : ERR_CORRUPT;

	count_in(totals, "packs");
	if (rc == ERR_NOT_FOUND || rc == ERR_CORRUPT) {
		pack_findings_add_pack(a->findings, id);
		(void)json_array_append_new(a->missing,
					    json_pack("{ss ss ss sI}", "store", name->store,
						      "object", object, "state",
						      rc == ERR_CORRUPT ? "damaged" : "missing",
						      "bodies", (json_int_t)row->live_bodies));
	} else if (rc != OK) {
		count_in(totals, "unverified");
	}
	return OK;
}

static void add_affected_mailbox(void *affected, const struct affected_mailbox *m)
{
	struct buf uids = { 0 };

	if (m->is_lost)
		return;
	uidset_text(m->uids, &uids);
	(void)json_array_append_new(affected,
				    json_pack("{ss ss ss%}", "account", m->account, "mailbox",
					      m->mailbox, "uids", uids.at, uids.bytes));
	buf_free(&uids);
}

/* The packs are reported even if their messages cannot be found. */
static void name_affected_messages(const struct audit *a)
{
	static const _Atomic bool never = false;
	const struct pack_verification v = { .store = a->db->store,
					     .partition = a->partition,
					     .data = a->affected,
					     .cancel = &never };

	(void)pack_findings_name(a->findings, &v, add_affected_mailbox);
}

static int audit_partitions(struct audit *a)
{
	struct store_snapshot *s = NULL;
	struct arena arena;
	int rc = store_snapshot_open(a->db->store, &s);

	arena_init(&arena);
	for (; rc == OK && a->partition.v < a->db->identity.partitions; a->partition.v++) {
		size_t missing_before = json_array_size(a->missing);

		a->listings = json_object();
		a->findings = pack_findings_new();
		rc = store_packs(s, a->partition, NULL, &arena, audit_pack, a);
		if (json_array_size(a->missing) > missing_before)
			name_affected_messages(a);
		pack_findings_free(&a->findings);
		json_decref(a->listings);
	}
	arena_free(&arena);
	store_snapshot_close(&s);
	return rc;
}

int pack_audit_main(const struct config *c)
{
	struct db_options options = { .dir = c->data, .must_exist = true, .read_only = true };
	struct audit a = { .objects = object_stores_new(NULL),
			   .stores = json_object(),
			   .missing = json_array(),
			   .affected = json_array() };
	json_t *result = json_pack("{so so so}", "stores", a.stores, "missing", a.missing,
				   "affected", a.affected);
	struct buf why = { 0 };

	log_set_level(LOG_LEVEL_ERROR);
	cold_setup_apply(c, a.objects, false);
	int rc = db_open(&options, &a.db, &why);

	if (rc == OK)
		rc = audit_partitions(&a);
	if (rc == OK)
		(void)json_dumpf(result, stdout, JSON_COMPACT);
	else
		(void)fprintf(stderr, "tidemarkd: cannot read the rows of packs: %s %.*s\n",
			      err_name(rc), (int)why.bytes, why.at == NULL ? "" : why.at);
	db_close(&a.db);
	object_stores_free(&a.objects);
	json_decref(result);
	buf_free(&why);
	return rc == OK ? EXIT_SUCCESS : EXIT_FAILURE;
}
