#include "server/status/node_summary.h"

#include "storage/base/clock.h"

#include <glib.h>
#include <math.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { SAMPLE_MIN_MILLISECONDS = 250, SAMPLE_MAX_MILLISECONDS = 2000 };

/* Those of the plots (ops/python/tidemark/panels.py) and of the health checks. */
static const struct summed_metric {
	const char *name, *by;
} summed[] = {
	{ "process_cpu_seconds_total", NULL },
	{ "process_resident_memory_bytes", NULL },
	{ "tidemark_accounts_full", NULL },
	{ "tidemark_accounts_mail_bytes", NULL },
	{ "tidemark_aside_bytes", "reason" },
	{ "tidemark_aside_items", "reason" },
	{ "tidemark_auth_attempts_total", "outcome" },
	{ "tidemark_backup_incomplete", NULL },
	{ "tidemark_backup_time_seconds", NULL },
	{ "tidemark_certificate_expiry_time_seconds", "use" },
	{ "tidemark_clock_ahead_seconds", NULL },
	{ "tidemark_clock_jump_seconds", NULL },
	{ "tidemark_cold_due_bytes", NULL },
	{ "tidemark_cold_expired_bytes", "store" },
	{ "tidemark_cold_heartbeat_age_seconds", "store" },
	{ "tidemark_cold_missing", NULL },
	{ "tidemark_cold_paused_partitions", NULL },
	{ "tidemark_cold_rules_archiving", "store" },
	{ "tidemark_cold_rules_deleting", "store" },
	{ "tidemark_cold_rules_unreadable", "store" },
	{ "tidemark_cold_store_failing", "store" },
	{ "tidemark_cold_store_unconfigured", "store" },
	{ "tidemark_cold_store_wrong", "store" },
	{ "tidemark_command_seconds_bucket", "service" },
	{ "tidemark_command_seconds_count", "service" },
	{ "tidemark_connections", NULL },
	{ "tidemark_disk_encrypted", NULL },
	{ "tidemark_disk_free_bytes", NULL },
	{ "tidemark_disk_total_bytes", NULL },
	{ "tidemark_erasure_blocking_items", NULL },
	{ "tidemark_erasure_deadline_seconds", NULL },
	{ "tidemark_erasure_pending_seconds", NULL },
	{ "tidemark_ldap_failing", NULL },
	{ "tidemark_lmtp_deliveries_total", "outcome" },
	{ "tidemark_log_fsync_seconds_bucket", NULL },
	{ "tidemark_min_insync", NULL },
	{ "tidemark_offsite_time_seconds", NULL },
	{ "tidemark_option_digest", "option" },
	{ "tidemark_partitions_damaged", NULL },
	{ "tidemark_partitions_led", NULL },
	{ "tidemark_partitions_short_of_copies", NULL },
	{ "tidemark_partitions_unavailable", NULL },
	{ "tidemark_push_enabled", NULL },
	{ "tidemark_replica_lag_max_entries", NULL },
	{ "tidemark_scrub_affected_messages", NULL },
	{ "tidemark_scrub_behind", NULL },
	{ "tidemark_scrub_damaged", NULL },
	{ "tidemark_scrub_due_time_seconds", NULL },
	{ "tidemark_state_bytes", NULL },
	{ "tidemark_search_index_behind_seconds", NULL },
};

/* Returns the value of a label in a line of Prometheus' format, or "". The caller frees it. */
static char *label_in(const char *line, const char *label)
{
	size_t n = label == NULL ? 0 : strlen(label);

	for (const char *at = strpbrk(line, "{,"); n > 0 && at != NULL; at = strchr(at + 1, ','))
		if (strncmp(at + 1, label, n) == 0 && strncmp(at + 1 + n, "=\"", 2) == 0)
			return g_strndup(at + n + 3, strcspn(at + n + 3, "\""));
	return g_strdup("");
}

static json_t *child_object(json_t *parent, const char *key)
{
	if (json_object_get(parent, key) == NULL)
		(void)json_object_set_new(parent, key, json_object());
	return json_object_get(parent, key);
}

static void sum_line(json_t *metrics, const char *line)
{
	struct span name = span_of(line, strcspn(line, "{ "));
	const char *last_space = strrchr(line, ' ');
	size_t i = 0;

	while (i < G_N_ELEMENTS(summed) && !span_eq(name, span_str(summed[i].name)))
		i++;
	if (i == G_N_ELEMENTS(summed) || last_space == NULL)
		return;
	double value = g_ascii_strtod(last_space + 1, NULL);
	char *label = label_in(line, summed[i].by), *bound = label_in(line, "le");
	json_t *to = child_object(metrics, summed[i].name);
	const char *key = *bound != '\0' ? bound : label;

	if (*bound != '\0')
		to = child_object(to, label);
	if (isfinite(value))
		(void)json_object_set_new(
			to, key, json_real(json_number_value(json_object_get(to, key)) + value));
	g_free(label);
	g_free(bound);
}

static json_t *copying_json(const json_t *cluster)
{
	json_t *copying = json_object();
	const json_t *partition;
	size_t i;

	json_array_foreach (json_object_get(cluster, "partitions"), i, partition) {
		json_t *percent = json_object_get(partition, "percent");
		char id[24];

		(void)g_snprintf(id, sizeof(id), "%lld",
				 json_integer_value(json_object_get(partition, "id")));
		if (percent != NULL)
			(void)json_object_set(copying, id, percent);
	}
	return copying;
}

json_t *node_summary(struct metrics *m, const json_t *cluster)
{
	json_int_t now_ms = (json_int_t)(clock_real_us() / 1000);
	json_t *metrics = json_object();
	struct buf text = { 0 };
	char *rest = NULL;

	metrics_render(m, &text);
	buf_putc(&text, '\0');
	for (char *line = strtok_r(text.at, "\n", &rest); line != NULL;
	     line = strtok_r(NULL, "\n", &rest))
		sum_line(metrics, line);
	buf_free(&text);
	return json_pack("{s:I, s:O*, s:O*, s:O*, s:o, s:o}", "sampled", now_ms, "why",
			 json_object_get(cluster, "why"), "coordinator",
			 json_object_get(cluster, "coordinator"), "probes",
			 json_object_get(cluster, "probes"), "copying", copying_json(cluster),
			 "metrics", metrics);
}

/* ---- the cache ---- */

struct summary_cache {
	json_t *(*sample)(void *data);
	void *data;

	pthread_mutex_t lock; /* all below */
	GThreadPool *pool;    /* NULL: stopped */
	bool is_sampling;
	char *text; /* NULL: there is no sample yet */
	uint64_t sampled_ms;
};

static void take_sample(gpointer task, gpointer unused)
{
	struct summary_cache *c = task;
	json_t *summary = c->sample(c->data);
	char *text = json_dumps(summary, JSON_COMPACT);

	(void)unused;
	json_decref(summary);
	pthread_mutex_lock(&c->lock);
	free(c->text);
	c->text = text;
	c->sampled_ms = clock_boot_ms();
	c->is_sampling = false;
	pthread_mutex_unlock(&c->lock);
}

struct summary_cache *summary_cache_new(json_t *(*sample)(void *data), void *data)
{
	struct summary_cache *c = g_new0(struct summary_cache, 1);

	c->sample = sample;
	c->data = data;
	pthread_mutex_init(&c->lock, NULL);
	c->pool = g_thread_pool_new(take_sample, NULL, 1, FALSE, NULL);
	return c;
}

char *summary_cache_get(struct summary_cache *c, struct arena *a)
{
	pthread_mutex_lock(&c->lock);
	uint64_t age_ms = c->text == NULL ? UINT64_MAX : clock_boot_ms() - c->sampled_ms;
	char *text = arena_strdup(a, span_str(age_ms < SAMPLE_MAX_MILLISECONDS ? c->text : ""));

	if (c->pool != NULL && !c->is_sampling && age_ms >= SAMPLE_MIN_MILLISECONDS)
		c->is_sampling = g_thread_pool_push(c->pool, c, NULL);
	pthread_mutex_unlock(&c->lock);
	return text;
}

void summary_cache_stop(struct summary_cache *c)
{
	if (c == NULL)
		return;
	pthread_mutex_lock(&c->lock);
	GThreadPool *pool = g_steal_pointer(&c->pool);

	pthread_mutex_unlock(&c->lock);
	g_thread_pool_free(pool, TRUE, TRUE);
}

void summary_cache_free(struct summary_cache **c)
{
	if (*c == NULL)
		return;
	pthread_mutex_destroy(&(*c)->lock);
	free((*c)->text);
	g_free(*c);
	*c = NULL;
}
