#include "server/admin/reports/health_sending.h"

#include "server/admin/reports/admin_json.h"
#include "server/front/limited.h"

#include <glib.h>
#include <string.h>

static const struct limited_list {
	enum limited_kind kind, reset;
	const char *check, *title;
} limited_lists[] = {
	{ LIMITED_ACCOUNT, LIMITED_ACCOUNT_RESET, "account_sending",
	  "accounts at their sending limit" },
	{ LIMITED_FORWARDS, LIMITED_ACCOUNT_RESET, "account_forwarding",
	  "accounts at their limit for forwards and replies" },
	{ LIMITED_DOMAIN, LIMITED_DOMAIN_RESET, "domain_sending",
	  "domains at their sending limit" },
	{ LIMITED_ALIAS, LIMITED_DOMAIN_RESET, "alias_sending", "aliases at their sending limit" },
};

/* Returns the newest time of each name on any node, for the caller. */
static json_t *newest_times(const struct health *h, enum limited_kind kind)
{
	json_t *times = json_object();
	const json_t *report, *ms;
	const char *name;
	size_t i;

	json_array_foreach (h->reports, i, report) {
		json_t *names = json_array_get(
			json_object_get(json_object_get(report, "summary"), "limited"), kind);

		json_object_foreach (names, name, ms)
			if (json_integer_value(ms) > admin_json_number(times, name))
				(void)json_object_set_new(times, name,
							  json_integer(json_integer_value(ms)));
	}
	return times;
}

static int compare_limited_names(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* The names are sorted, so that all nodes report the same text. */
static void report_limited(const struct health *h, const struct limited_list *list)
{
	json_t *refusals = newest_times(h, list->kind), *resets = newest_times(h, list->reset);
	GPtrArray *names = g_ptr_array_new_with_free_func(g_free);
	const json_t *ms;
	const char *name;

	json_object_foreach (refusals, name, ms) {
		const char *at = list->kind == LIMITED_ALIAS ? strrchr(name, '@') : NULL;

		if (json_integer_value(ms) > admin_json_number(resets, at != NULL ? at + 1 : name))
			g_ptr_array_add(names, g_strdup(name));
	}
	const char *more =
		json_object_size(refusals) >= LIMITED_NAMES_MAX ? ", and possibly more" : "";

	g_ptr_array_sort(names, compare_limited_names);
	g_ptr_array_add(names, NULL);
	char *text = g_strjoinv(", ", (char **)names->pdata);

	if (text[0] != '\0')
		health_report(h, list->check, 0, 0,
			      json_sprintf("%s: %s%s", list->title, text, more));
	g_free(text);
	g_ptr_array_unref(names);
	json_decref(resets);
	json_decref(refusals);
}

void health_check_sending(const struct health *h)
{
	for (size_t i = 0; i < G_N_ELEMENTS(limited_lists); i++)
		report_limited(h, &limited_lists[i]);
}
