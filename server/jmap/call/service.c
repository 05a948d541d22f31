#include "server/jmap/call/service.h"

bool jmap_is_here(struct http_session *s)
{
	if (router_knows(front_router(s->dialog.client.front), FEATURE_EMAILS))
		return true;
	http_refuse(s, 503, "JMAP is unavailable until the cluster upgrade is complete");
	return false;
}

/* ---- methods ---- */

struct served_method {
	const struct jmap_method *method; /* NULL: those that there are not */
	struct counter *ok, *error;
};

static struct counter *counter_of(struct metrics *m, const char *method, const char *outcome)
{
	char label[128];

	(void)g_snprintf(label, sizeof(label), "method=\"%s\",outcome=\"%s\"", method, outcome);
	return metrics_counter(m, "tidemark_jmap_calls_total", label,
			       "JMAP method calls, by `method` and `outcome`.");
}

static void serve(struct jmap *j, struct metrics *m, const char *name, const struct jmap_method *is)
{
	struct served_method *s = g_new(struct served_method, 1);

	*s = (struct served_method){ is, counter_of(m, name, "ok"), counter_of(m, name, "error") };
	(void)g_hash_table_insert(j->methods, (char *)(uintptr_t)name, s);
}

void jmap_methods_begin(struct jmap *j, const struct jmap_method *const *lists, struct metrics *m)
{
	j->methods = g_hash_table_new_full(g_str_hash, g_str_equal, NULL, g_free);
	serve(j, m, "unknown", NULL);
	for (; *lists != NULL; lists++)
		for (const struct jmap_method *one = *lists; one->name != NULL; one++)
			serve(j, m, one->name, one);
}

void jmap_methods_end(struct jmap *j)
{
	g_hash_table_destroy(j->methods);
}

const struct jmap_method *jmap_method_find(const struct jmap_session *s, const char *name)
{
	const struct served_method *found = g_hash_table_lookup(jmap_of(s)->methods, name);

	return found == NULL ? NULL : found->method;
}

void jmap_count_call(const struct jmap_session *s, const struct jmap_method *m, bool is_error)
{
	const struct served_method *found =
		g_hash_table_lookup(jmap_of(s)->methods, m == NULL ? "unknown" : m->name);

	counter_add(is_error ? found->error : found->ok, 1);
}
