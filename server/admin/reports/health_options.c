#include "server/admin/reports/health_options.h"

#include "server/admin/reports/admin_json.h"

#include <glib.h>
#include <string.h>

#define DIGESTS "tidemark_option_digest"
#define UNKNOWN "-1"

/* Appends an item to the comma-separated list that `lists` has under the key. */
static void append_item(json_t *lists, const char *key, const char *item)
{
	const char *list = admin_json_text(lists, key);

	(void)json_object_set_new(lists, key,
				  json_sprintf("%s%s%s", list, *list != '\0' ? ", " : "", item));
}

static bool has_several(const json_t *list)
{
	return strchr(json_string_value(list), ',') != NULL;
}

static void put_nodes(GString *text, const char *value, const json_t *ids)
{
	g_string_append_printf(text, "%s on node%s %s", value, has_several(ids) ? "s" : "",
			       json_string_value(ids));
}

/* Returns which nodes agree on the option, or NULL if none disagree. The caller frees it. */
static char *describe_division(const struct health *h, const char *option)
{
	json_t *groups = json_object(); /* digest -> nodes */
	GString *text = g_string_new("");
	const json_t *node, *ids;
	const char *digest;
	size_t i, values = 0;

	json_array_foreach (h->nodes, i, node) {
		json_int_t id = admin_json_number(node, "id");
		char key[24], item[24];

		(void)g_snprintf(key, sizeof(key), "%.0f",
				 health_metric(health_summary(h, id), DIGESTS, option, -1));
		(void)g_snprintf(item, sizeof(item), "%lld", id);
		append_item(groups, key, item);
	}
	json_object_foreach (groups, digest, ids)
		if (strcmp(digest, UNKNOWN) != 0)
			put_nodes(text, values++ == 0 ? "one value" : "; another", ids);
	if (json_object_get(groups, UNKNOWN) != NULL)
		put_nodes(text, "; unknown", json_object_get(groups, UNKNOWN));
	json_decref(groups);
	return g_string_free(text, values < 2);
}

void health_check_options(const struct health *h)
{
	json_t *options = json_object(), *divisions = json_object(); /* description -> options */
	const json_t *node, *value;
	const char *key;
	size_t i;

	json_array_foreach (h->nodes, i, node) {
		const json_t *summary = health_summary(h, admin_json_number(node, "id"));

		(void)json_object_update(
			options, json_object_get(json_object_get(summary, "metrics"), DIGESTS));
	}
	/* These have their own checks, which also cover nodes without digests. */
	(void)json_object_del(options, "cluster.min-insync");
	(void)json_object_del(options, "push.enabled");
	json_object_foreach (options, key, value) {
		char *division = describe_division(h, key);

		if (division != NULL)
			append_item(divisions, division, key);
		g_free(division);
	}
	json_object_foreach (divisions, key, value)
		health_report(h, "options", 0, 0,
			      json_sprintf("%s differ%s: %s", json_string_value(value),
					   has_several(value) ? "" : "s", key));
	json_decref(divisions);
	json_decref(options);
}
