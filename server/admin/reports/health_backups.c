#include "server/admin/reports/health_backups.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/health_advice.h"
#include "storage/base/clock.h"

#include <glib.h>

enum { RANGES_SHOWN = 12 };

/* Returns -1 if the node has not reported it. */
static json_int_t last_backup_of(const struct health *h, json_int_t node)
{
	return (json_int_t)health_metric(health_summary(h, node), "tidemark_backup_time_seconds",
					 "", -1);
}

static bool is_late(json_int_t backup)
{
	return backup >= 0 && clock_real_seconds() - backup > BACKUP_LATE_SECONDS;
}

static bool is_member_of(const json_t *partition, json_int_t node)
{
	return admin_json_number(partition, "leader") == node ||
	       health_lists(json_object_get(partition, "followers"), node);
}

/* Returns the ids of the partitions that the node has backed up recently. A backup by an earlier
 * release counts for those of which the node is a member now. */
static json_t *backed_up_by(const struct health *h, json_int_t node)
{
	const json_t *digits = json_object_get(health_summary(h, node), "backed_up"), *partition;
	json_int_t last = last_backup_of(h, node);
	json_t *ids = json_array();
	size_t i;

	for (i = 0; i < 4 * json_string_length(digits); i++) {
		int bits = g_ascii_xdigit_value(json_string_value(digits)[i / 4]);

		if (bits > 0 && (bits >> (i % 4) & 1) != 0)
			(void)json_array_append_new(ids, json_integer((json_int_t)i));
	}
	if (digits != NULL || last <= 0 || is_late(last))
		return ids;
	json_array_foreach (h->partitions, i, partition)
		if (is_member_of(partition, node))
			(void)json_array_append(ids, json_object_get(partition, "id"));
	return ids;
}

/* The partitions without a recent backup. */
struct gap {
	size_t count; /* of all partitions */
	bool *is_covered;
};

static void mark_covered(const struct gap *g, json_int_t partition)
{
	if (partition >= 0 && (size_t)partition < g->count)
		g->is_covered[partition] = true;
}

/* Returns the node that is a member of the most lacking partitions, or 0. Among equals, it prefers
 * the one that made backups last, because that needs no first backup. */
static json_int_t node_to_back_up(const struct health *h, const struct gap *g)
{
	json_int_t best = 0, most = 0;
	const json_t *node, *partition;
	size_t i, k;

	json_array_foreach (h->nodes, i, node) {
		json_int_t id = admin_json_number(node, "id"), held = 0;

		json_array_foreach (h->partitions, k, partition) {
			size_t number = (size_t)admin_json_number(partition, "id");

			held += number < g->count && !g->is_covered[number] &&
				is_member_of(partition, id);
		}
		if (held > most ||
		    (held > 0 && held == most && last_backup_of(h, id) > last_backup_of(h, best))) {
			best = id;
			most = held;
		}
	}
	return best;
}

/* Appends the lacking partitions, as in "0-3, 7". */
static void append_ranges(const struct gap *g, GString *text)
{
	unsigned shown = 0;

	for (size_t first = 0; first < g->count; first++) {
		size_t last = first;

		if (g->is_covered[first])
			continue;
		if (shown == RANGES_SHOWN) {
			g_string_append(text, ", ...");
			return;
		}
		while (last + 1 < g->count && !g->is_covered[last + 1])
			last++;
		g_string_append_printf(text, "%s%zu", shown++ > 0 ? ", " : "", first);
		if (last > first)
			g_string_append_printf(text, "-%zu", last);
		first = last;
	}
}

static void describe_gap(const struct health *h, const struct gap *g, json_t *report)
{
	size_t lacking = json_array_size(json_object_get(report, "lacking"));
	json_int_t best = node_to_back_up(h, g);
	g_autoptr(GString) text = g_string_new("");
	const json_t *node;
	size_t i;

	g_string_printf(text, "%zu of %zu partitions %s no recent backup (", lacking, g->count,
			lacking == 1 ? "has" : "have");
	append_ranges(g, text);
	g_string_append_c(text, ')');
	json_array_foreach (h->nodes, i, node)
		if (health_summary(h, admin_json_number(node, "id")) == NULL)
			g_string_append_printf(text, "; the backups of node %lld are unknown",
					       admin_json_number(node, "id"));
	if (best != 0)
		g_string_append_printf(text, "; back up node %lld", best);
	(void)json_object_set_new(report, "detail", json_string(text->str));
	(void)json_object_set_new(report, "node", json_integer(best));
}

json_t *health_backups_json(const struct health *h)
{
	if (json_object_get(h->cluster, "nodes") == NULL)
		return NULL;
	struct gap g = { .count = (size_t)admin_json_number(h->cluster, "partition_count") };
	json_t *nodes = json_array(), *lacking = json_array();
	const json_t *node, *one;
	size_t i, k;

	g.is_covered = g_new0(bool, g.count);
	json_array_foreach (h->nodes, i, node) {
		json_int_t id = admin_json_number(node, "id");
		json_t *ids = backed_up_by(h, id);

		json_array_foreach (ids, k, one)
			mark_covered(&g, json_integer_value(one));
		(void)json_array_append_new(nodes,
					    json_pack("{s:I, s:o}", "id", id, "partitions", ids));
	}
	for (i = 0; i < g.count; i++)
		if (!g.is_covered[i])
			(void)json_array_append_new(lacking, json_integer((json_int_t)i));
	json_t *report = json_pack("{s:o, s:o}", "nodes", nodes, "lacking", lacking);

	if (json_array_size(lacking) > 0)
		describe_gap(h, &g, report);
	g_free(g.is_covered);
	return report;
}

static void check_standalone_backup(const struct health *h)
{
	json_int_t id = admin_json_number(h->cluster, "node"), last = last_backup_of(h, id);

	if (is_late(last))
		health_report(h, "backup", id, last,
			      json_sprintf("node %lld: %s", id,
					   last > 0 ? "no new backup has completed"
						    : "there is no backup"));
}

void health_check_backups(const struct health *h)
{
	/* A trial server needs no backups. Only an installed service has this variable. */
	if (g_getenv("RUNTIME_DIRECTORY") == NULL && !health_is_orchestrated(h))
		return;
	json_t *report = health_backups_json(h), *detail = json_object_get(report, "detail");

	if (report == NULL)
		check_standalone_backup(h);
	else if (detail != NULL)
		health_report(h, "backup", admin_json_number(report, "node"), 0,
			      json_incref(detail));
	json_decref(report);
}
