#include "server/admin/reports/health_advice.h"

#include "server/admin/reports/admin_json.h"

#include <assert.h>
#include <glib.h>

static const unsigned char table_text[] = {
#embed "../../../ops/python/tidemark/health_advice.json"
};

bool health_is_orchestrated(const struct health *h)
{
	return json_is_true(json_object_get(h->cluster, "orchestrated"));
}

static void expand_words(const struct health *h, json_t *words, json_int_t node, GString *text)
{
	/* ops/cluster passes its own command line. */
	const char *command = g_getenv("TIDEMARK_CLUSTER_COMMAND"), *word;
	char **trial = g_strsplit(command != NULL ? command : "", " {verb} --dir ", 2);
	bool is_trial = g_strv_length(trial) == 2;
	const char *kind = is_trial                    ? "cluster"
			   : health_is_orchestrated(h) ? "orchestrated"
						       : "node";
	const json_t *kinds;
	char id[24];

	json_object_foreach (words, word, kinds) {
		char *braced = g_strdup_printf("{%s}", word);
		const char *key = json_object_get(kinds, kind) != NULL ? kind : "node";

		(void)g_string_replace(text, braced, admin_json_text(kinds, key), 0);
		g_free(braced);
	}
	(void)g_snprintf(id, sizeof(id), "%lld", node);
	(void)g_string_replace(text, "{id}", node != 0 ? id : "ID", 0);
	(void)g_string_replace(text, "{me}", is_trial ? trial[0] : "tidemark node", 0);
	if (is_trial)
		(void)g_string_replace(text, "{dir}", trial[1], 0);
	g_strfreev(trial);
}

json_t *health_advice(const struct health *h, const char *check, json_int_t node)
{
	json_t *table = json_loadb((const char *)table_text, sizeof(table_text),
				   JSON_REJECT_DUPLICATES, NULL);
	const json_t *entry = json_object_get(json_object_get(table, "checks"), check);
	const json_t *lines = json_object_get(entry, "if_alone"), *line;
	GString *text = g_string_new("");
	size_t i;

	assert(entry != NULL);
	if (lines == NULL || json_array_size(h->nodes) > 1)
		lines = json_object_get(entry, "advice");
	json_array_foreach (lines, i, line)
		g_string_append_printf(text, "%s%s", i > 0 ? "\n" : "", json_string_value(line));
	expand_words(h, json_object_get(table, "words"), node, text);
	char *valid = g_utf8_make_valid(text->str, -1);
	json_t *advice =
		json_pack("{s:s, s:s, s:s}", "severity", admin_json_text(entry, "severity"),
			  "impact", admin_json_text(entry, "impact"), "advice", valid);

	g_free(valid);
	(void)g_string_free(text, TRUE);
	json_decref(table);
	return advice;
}
