#include "server/status/cold_totals.h"

#include "replication/packer/packer.h"
#include "server/status/cold_stores.h"
#include "storage/base/clock.h"
#include "storage/objects/object_stores.h"

#include <glib.h>
#include <stdio.h>

enum { REASONS_SHOWN = 8, PROBLEM_SERIES_MAX = 10 };

static json_int_t number_at(const json_t *object, const char *key)
{
	return json_integer_value(json_object_get(object, key));
}

static const char *text_at(const json_t *object, const char *key)
{
	return json_string_value(json_object_get(object, key));
}

static void add_to_number(json_t *object, const char *key, uint64_t amount)
{
	json_t *number = json_object_get(object, key);

	(void)json_integer_set(number, json_integer_value(number) + (json_int_t)amount);
}

/* Returns the element whose `key` is `value`, or NULL. */
static json_t *element_with(const json_t *array, const char *key, const char *value)
{
	for (size_t i = 0; i < json_array_size(array); i++)
		if (g_strcmp0(text_at(json_array_get(array, i), key), value) == 0)
			return json_array_get(array, i);
	return NULL;
}

void cold_reason_count(json_t *reasons, const char *reason)
{
	if (reason[0] == '\0')
		return;
	char *valid = g_utf8_make_valid(reason, -1);
	const char *text = valid;

	if (element_with(reasons, "reason", text) == NULL &&
	    json_array_size(reasons) >= REASONS_SHOWN)
		text = "other reasons; see the log";
	if (element_with(reasons, "reason", text) == NULL)
		(void)json_array_append_new(reasons,
					    json_pack("{ss si}", "reason", text, "partitions", 0));
	add_to_number(element_with(reasons, "reason", text), "partitions", 1);
	g_free(valid);
}

json_t *cold_problem_json(const struct pack_problem *problem)
{
	static const char *const states[] = {
		[PACK_DAMAGED] = "damaged", [PACK_MISSING] = "missing", [PACK_ARCHIVED] = "archived"
	};

	return json_pack("{ss ss ss}", "store", problem->store, "object", problem->object, "state",
			 states[problem->fault]);
}

/* `store` is NULL if the rows name a store that is not configured. */
static json_t *add_store_totals(json_t *stores, const char *name, struct object_store *store)
{
	char failure[OBJECT_WHY_BYTES] = "";

	if (store != NULL)
		object_store_failure(store, failure);
	json_t *totals =
		json_pack("{ss sb sb ss si si si si si si sn}", "name", name, "configured",
			  store != NULL, "drain", store != NULL && object_store_drains(store),
			  "failure", failure, "packs", 0, "live_packs", 0, "live_bytes", 0,
			  "unused_bytes", 0, "dead_bytes", 0, "expired_bytes", 0, "heartbeat");

	cold_store_begin(totals, store);
	(void)json_object_set_new(totals, "lost_packs", json_integer(0));
	(void)json_object_set_new(totals, "lost_bodies", json_integer(0));
	(void)json_array_append_new(stores, totals);
	return totals;
}

static void count_store(json_t *stores, const struct pack_store_status *s)
{
	json_t *totals = element_with(stores, "name", s->name);

	if (totals == NULL)
		totals = add_store_totals(stores, s->name, NULL);
	add_to_number(totals, "packs", s->packs);
	add_to_number(totals, "live_packs", s->live_packs);
	add_to_number(totals, "lost_packs", s->lost_packs);
	add_to_number(totals, "lost_bodies", s->lost_bodies);
	add_to_number(totals, "live_bytes", s->live_bytes);
	add_to_number(totals, "unused_bytes", s->unused_bytes);
	add_to_number(totals, "dead_bytes", s->dead_bytes);
	add_to_number(totals, "expired_bytes", s->expired_bytes);
	if (s->live_packs > 0 && (json_is_null(json_object_get(totals, "heartbeat")) ||
				  s->heartbeat_time < number_at(totals, "heartbeat")))
		(void)json_object_set_new(totals, "heartbeat", json_integer(s->heartbeat_time));
}

static void count_partition(json_t *totals, const struct pack_status *s)
{
	json_t *problems = json_object_get(totals, "problems");

	add_to_number(totals, "partitions", 1);
	add_to_number(totals, "due_bodies", s->due_bodies);
	add_to_number(totals, "due_bytes", s->due_bytes);
	add_to_number(totals, "missing", s->missing);
	add_to_number(totals, "damaged", s->damaged);
	add_to_number(totals, "unknown", s->listed_unknown);
	cold_reason_count(json_object_get(totals, "packing_paused"), s->packing_paused);
	cold_reason_count(json_object_get(totals, "deletion_paused"), s->deletion_paused);
	cold_reason_count(json_object_get(totals, "failures"), s->inspection_failure);
	for (unsigned i = 0; i < s->store_count; i++)
		count_store(json_object_get(totals, "stores"), &s->stores[i]);
	for (unsigned i = 0; i < s->problem_count; i++)
		if (json_array_size(problems) < COLD_PROBLEMS_SHOWN)
			(void)json_array_append_new(problems, cold_problem_json(&s->problems[i]));
}

static void add_identities(json_t *totals, const char *cluster, partition_id p,
			   const struct pack_status *s)
{
	const json_t *stores = json_object_get(totals, "stores");

	if (s->has_stores)
		(void)json_array_append_new(json_object_get(totals, "read"), json_integer(p.v));
	for (unsigned i = 0; i < s->store_count; i++)
		cold_store_add_witnesses(element_with(stores, "name", s->stores[i].name), cluster,
					 p, &s->stores[i]);
	for (unsigned i = 0; i < s->wrong_count; i++)
		(void)json_object_set_new(element_with(stores, "name", s->wrong_stores[i]), "wrong",
					  json_true());
}

json_t *cold_totals_json(struct node *n)
{
	struct cold_settings settings = object_stores_settings(n->db->objects);
	struct object_store *stores[OBJECT_STORES_MAX];
	size_t count = object_stores_list(n->db->objects, stores);
	struct pack_status status;
	json_t *totals =
		json_pack("{sI ss sb si si si si si si si s[] s[] s[] s[] s[]}", "node",
			  (json_int_t)n->db->identity.node, "write", settings.write, "read_only",
			  settings.read_only, "keep_days", (int)settings.keep_rounds, "partitions",
			  0, "due_bodies", 0, "due_bytes", 0, "missing", 0, "damaged", 0, "unknown",
			  0, "stores", "packing_paused", "deletion_paused", "failures", "problems");

	for (size_t i = 0; i < count; i++)
		(void)add_store_totals(json_object_get(totals, "stores"),
				       object_store_name(stores[i]), stores[i]);
	(void)json_object_set_new(totals, "unread", json_integer(0));
	(void)json_object_set_new(totals, "read", json_array());
	for (partition_id p = { 0 }; p.v < n->partition_count; p.v++) {
		if (!packer_status(n->packer, p, &status))
			continue;
		count_partition(totals, &status);
		/* With an older protocol, no job will read the rows. */
		add_to_number(totals, "unread", !status.has_stores && node_knows(n, FEATURE_COLD));
		add_identities(totals, n->db->identity.cluster, p, &status);
	}
	return totals;
}

static void collect_store_metrics(struct metrics *m, const json_t *store, bool writes_heartbeats)
{
	static const char *const states[][2] = { { "live", "live_bytes" },
						 { "unused", "unused_bytes" },
						 { "dead", "dead_bytes" } };
	const char *name = text_at(store, "name");
	char labels[128];

	for (size_t i = 0; i < G_N_ELEMENTS(states); i++) {
		(void)snprintf(labels, sizeof(labels), "store=\"%s\",state=\"%s\"", name,
			       states[i][0]);
		gauge_set(
			metrics_gauge(m, "tidemark_cold_bytes", labels,
				      "Bytes in the packs of the partitions that this node leads, "
				      "by `store` and `state`: live (bodies), unused (the rest of "
				      "their packs) or dead (packs without a live body)."),
			number_at(store, states[i][1]));
	}
	(void)snprintf(labels, sizeof(labels), "store=\"%s\"", name);
	cold_store_measure(m, store, labels);
	gauge_set(
		metrics_gauge(m, "tidemark_cold_expired_bytes", labels,
			      "Bytes of expired packs that could not be deleted from the `store`."),
		number_at(store, "expired_bytes"));
	gauge_set(metrics_gauge(m, "tidemark_cold_store_failing", labels,
				"1 if this node's last request to the `store` has failed, or if a "
				"store with live packs is not configured."),
		  text_at(store, "failure")[0] != '\0' ||
			  (json_is_false(json_object_get(store, "configured")) &&
			   number_at(store, "live_packs") > 0));
	if (writes_heartbeats && !json_is_null(json_object_get(store, "heartbeat")))
		gauge_set(metrics_gauge(m, "tidemark_cold_heartbeat_age_seconds", labels,
					"Longest time since a partition with live packs wrote a "
					"heartbeat to the `store`."),
			  MAX(clock_real_seconds() - number_at(store, "heartbeat"), 0));
}

static void collect_problem_metric(struct metrics *m, const json_t *problem)
{
	char *labels = g_strdup_printf("store=\"%s\",object=\"%s\",state=\"%s\"",
				       text_at(problem, "store"), text_at(problem, "object"),
				       text_at(problem, "state"));

	gauge_set(metrics_gauge(m, "tidemark_cold_unreadable_pack", labels,
				"1 for each of the first ten unreadable packs, by `store`, "
				"`object` and `state`: missing or damaged."),
		  1);
	g_free(labels);
}

static void collect_cold_metrics(void *data, struct metrics *m)
{
	struct node *n = data;
	struct cold_settings settings = object_stores_settings(n->db->objects);
	json_t *totals = cold_totals_json(n);
	const json_t *stores = json_object_get(totals, "stores");

	if (json_array_size(stores) == 0) {
		json_decref(totals);
		return;
	}
	const json_t *problems = json_object_get(totals, "problems");
	const json_t *paused = json_object_get(totals, "packing_paused");
	struct gauge *paused_partitions =
		metrics_gauge(m, "tidemark_cold_paused_partitions", NULL,
			      "Partitions led by this node in which packing is paused.");

	gauge_set(metrics_gauge(m, "tidemark_cold_due_bytes", NULL,
				"Bytes of bodies that wait to be packed or moved."),
		  number_at(totals, "due_bytes"));
	gauge_set(metrics_gauge(m, "tidemark_cold_missing", NULL,
				"Live packs that are missing or damaged."),
		  number_at(totals, "missing") + number_at(totals, "damaged"));
	for (size_t i = 0; i < json_array_size(paused); i++)
		gauge_add(paused_partitions, number_at(json_array_get(paused, i), "partitions"));
	counter_add(metrics_counter(m, "tidemark_cold_unknown_total", NULL,
				    "Objects that were found and that this cluster did not write."),
		    packer_unknown_total(n->packer));
	for (size_t i = 0; i < json_array_size(stores); i++)
		collect_store_metrics(m, json_array_get(stores, i), !settings.read_only);
	for (size_t i = 0; i < MIN(json_array_size(problems), PROBLEM_SERIES_MAX); i++)
		collect_problem_metric(m, json_array_get(problems, i));
	json_decref(totals);
}

void cold_metrics_register(struct metrics *m, struct node *n)
{
	metrics_collector(m, collect_cold_metrics, n);
}
