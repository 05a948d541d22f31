#include "server/status/cold_stores.h"

#include <glib.h>

static const char *const VERDICTS[] = { [RULES_HARMLESS] = "harmless",
					[RULES_UNREADABLE] = "unreadable",
					[RULES_ARCHIVE] = "archive",
					[RULES_DELETE] = "delete" };

void cold_store_begin(json_t *totals, struct object_store *store)
{
	struct store_rules rules =
		store == NULL ? (struct store_rules){ 0 } : object_store_rules(store);
	char *text = g_utf8_make_valid(rules.text, -1);

	(void)json_object_update_new(totals,
				     json_pack("{sb ss ss s[] s[]}", "wrong", false, "rules",
					       VERDICTS[rules.verdict], "rules_advice", text,
					       "identities", "witnesses"));
	g_free(text);
}

static void add_distinct(json_t *array, const char *text)
{
	for (size_t i = 0; i < json_array_size(array); i++)
		if (strcmp(json_string_value(json_array_get(array, i)), text) == 0)
			return;
	if (json_array_size(array) < WITNESSES_MAX)
		(void)json_array_append_new(array, json_string(text));
}

void cold_store_add_witnesses(json_t *totals, const char *cluster, partition_id p,
			      const struct pack_store_status *s)
{
	char text[PACK_OBJECT_NAME_BYTES];

	if (!pack_store_has_mail(s))
		return;
	pack_object_name(text, cluster, p, s->live_id);
	add_distinct(json_object_get(totals, "witnesses"), text);
	(void)g_snprintf(text, sizeof(text), "%016" G_GINT64_MODIFIER "x", s->identity);
	if (s->identity != 0)
		add_distinct(json_object_get(totals, "identities"), text);
}

static void collect_witnesses(const json_t *store, struct store_witnesses *w)
{
	const json_t *packs = json_object_get(store, "witnesses"), *item;
	uint64_t live = (uint64_t)json_integer_value(json_object_get(store, "live_packs"));
	uint64_t lost = (uint64_t)json_integer_value(json_object_get(store, "lost_packs"));
	guint64 identity;
	size_t i;

	w->all_packs += live + lost;
	w->lost_packs += lost;
	/* A node of an earlier release names none. */
	if (packs == NULL && live > 0)
		w->is_complete = false;
	json_array_foreach (packs, i, item) {
		const char *name = json_string_value(item);

		if (name != NULL && w->pack_count < WITNESSES_MAX &&
		    strlen(name) < PACK_OBJECT_NAME_BYTES && object_name_is_valid(span_str(name)))
			(void)g_strlcpy(w->packs[w->pack_count++], name, PACK_OBJECT_NAME_BYTES);
	}
	json_array_foreach (json_object_get(store, "identities"), i, item)
		if (json_is_string(item) && w->identity_count < WITNESSES_MAX &&
		    g_ascii_string_to_unsigned(json_string_value(item), 16, 1, UINT64_MAX,
					       &identity, NULL))
			w->identities[w->identity_count++] = identity;
}

/* The nodes answer at different moments, so two of them may report one partition, and none another.
 * A node of an earlier release gives only a count. */
static bool covers_all_partitions(const json_t *report)
{
	GHashTable *seen = g_hash_table_new(NULL, NULL);
	json_int_t unreported = json_integer_value(json_object_get(report, "partitions"));
	const json_t *node, *partition;
	size_t i, k;

	json_array_foreach (json_object_get(report, "nodes"), i, node) {
		const json_t *read = json_object_get(node, "read");

		if (read == NULL)
			unreported -= json_integer_value(json_object_get(node, "partitions"));
		json_array_foreach (read, k, partition)
			g_hash_table_add(seen,
					 GSIZE_TO_POINTER((size_t)json_integer_value(partition)));
	}
	unreported -= g_hash_table_size(seen);
	g_hash_table_unref(seen);
	return unreported == 0;
}

void cold_store_witnesses(const json_t *report, const char *store, struct store_witnesses *ret)
{
	const json_t *node, *entry;
	size_t i, k;

	ret->is_complete = covers_all_partitions(report);
	json_array_foreach (json_object_get(report, "nodes"), i, node)
		json_array_foreach (json_object_get(node, "stores"), k, entry)
			if (g_strcmp0(json_string_value(json_object_get(entry, "name")), store) ==
			    0)
				collect_witnesses(entry, ret);
}

static bool has_verdict(const json_t *totals, enum rules_verdict verdict)
{
	return strcmp(json_string_value(json_object_get(totals, "rules")), VERDICTS[verdict]) == 0;
}

void cold_store_measure(struct metrics *m, const json_t *totals, const char *labels)
{
	gauge_set(metrics_gauge(m, "tidemark_cold_store_unconfigured", labels,
				"1 if the `store` holds mail, but is not in cold.stores."),
		  json_is_false(json_object_get(totals, "configured")) &&
			  json_integer_value(json_object_get(totals, "live_packs")) > 0);
	gauge_set(
		metrics_gauge(m, "tidemark_cold_store_wrong", labels,
			      "1 if the URL of the `store` does not lead to this cluster's packs."),
		json_is_true(json_object_get(totals, "wrong")));
	gauge_set(metrics_gauge(m, "tidemark_cold_rules_deleting", labels,
				"1 if a lifecycle rule of the `store` deletes packs."),
		  has_verdict(totals, RULES_DELETE));
	gauge_set(metrics_gauge(m, "tidemark_cold_rules_archiving", labels,
				"1 if a lifecycle rule of the `store` archives packs, and none "
				"deletes them."),
		  has_verdict(totals, RULES_ARCHIVE));
	gauge_set(metrics_gauge(m, "tidemark_cold_rules_unreadable", labels,
				"1 if the lifecycle rules of the `store` cannot be read."),
		  has_verdict(totals, RULES_UNREADABLE));
}
