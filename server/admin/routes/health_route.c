#include "server/admin/routes/health_route.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/health_backups.h"
#include "server/admin/reports/health_checks.h"
#include "server/admin/reports/health_slow.h"
#include "server/admin/reports/node_poll.h"
#include "storage/base/clock.h"

/* In the arena of the pending request. */
struct health_request {
	struct pending *pending;
	json_t *cluster, *reports; /* as in struct health */
};

static void take_report(void *data, const Tm__NodeAnswer *answer)
{
	const struct health_request *q = data;
	json_t *report = node_silent_json(answer);

	(void)json_object_set_new(report, "summary", json_loads(answer->summary, 0, NULL));
	(void)json_array_append_new(q->reports, report);
}

/* Steals `summary`. */
static json_t *own_report(const json_t *cluster, json_t *summary)
{
	json_t *silent = json_array();
	const json_t *node;
	size_t i;

	json_array_foreach (json_object_get(cluster, "nodes"), i, node)
		if (!json_is_true(json_object_get(node, "reached")))
			(void)json_array_append(silent, json_object_get(node, "id"));
	return json_pack("{s:O, s:o, s:o}", "node", json_object_get(cluster, "node"), "silent",
			 silent, "summary", summary);
}

static json_t *bytes_json(const json_t *summary, const char *metric)
{
	double bytes = health_metric(summary, metric, "", -1);

	return bytes < 0 ? json_null() : json_integer((json_int_t)bytes);
}

static json_t *node_json(const struct health *h, const json_t *node)
{
	json_int_t id = admin_json_number(node, "id"), holds = 0, leads = 0;
	const json_t *summary = health_summary(h, id), *partition;
	const char *state = health_is_down(h, node) ? "down" : admin_json_text(node, "state");
	size_t i;

	json_array_foreach (h->partitions, i, partition) {
		bool is_leader = admin_json_number(partition, "leader") == id;
		bool is_aside = admin_json_number(partition, "learner") == id &&
				health_joining_learner(h, partition) == 0;

		leads += is_leader;
		holds += is_leader || is_aside ||
			 health_lists(json_object_get(partition, "followers"), id);
	}
	return json_pack(
		"{s:I, s:s, s:s, s:s, s:I, s:I, s:o, s:o, s:O?, s:O?, s:O?, s:O?}", "id", id,
		"address", admin_json_text(node, "address"), "zone", admin_json_text(node, "zone"),
		"state", strcmp(state, "member") == 0 ? "up" : state, "holds", holds, "leads",
		leads, "disk_free", bytes_json(summary, "tidemark_disk_free_bytes"), "disk_total",
		bytes_json(summary, "tidemark_disk_total_bytes"), "sampled",
		json_object_get(summary, "sampled"), "metrics", json_object_get(summary, "metrics"),
		"console", json_object_get(summary, "console"), "probes",
		json_object_get(summary, "probes"));
}

static json_t *moving_json(const struct health *h)
{
	json_t *moving = json_array();
	const json_t *partition;
	size_t i;

	json_array_foreach (h->partitions, i, partition) {
		json_int_t id = admin_json_number(partition, "id");
		json_int_t from = admin_json_number(partition, "leader");
		json_int_t to = health_joining_learner(h, partition);
		char key[24];

		(void)snprintf(key, sizeof(key), "%lld", id);
		if (to != 0)
			(void)json_array_append_new(
				moving,
				json_pack("{s:I, s:I, s:I, s:O?}", "partition", id, "from", from,
					  "to", to, "percent",
					  json_object_get(json_object_get(health_summary(h, from),
									  "copying"),
							  key)));
	}
	return moving;
}

/* A standalone node lists no nodes. */
static json_t *current_nodes(const json_t *cluster)
{
	json_t *nodes = json_array(), *node;
	size_t i;

	json_array_foreach (json_object_get(cluster, "nodes"), i, node)
		if (strcmp(admin_json_text(node, "state"), "removed") != 0)
			(void)json_array_append(nodes, node);
	if (json_array_size(nodes) == 0)
		(void)json_array_append_new(nodes, json_pack("{s:O, s:s}", "id",
							     json_object_get(cluster, "node"),
							     "state", "member"));
	return nodes;
}

static void answer_health(void *data, Tm__Outcome outcome)
{
	const struct health_request *q = data;
	struct health h = { .cluster = q->cluster,
			    .reports = q->reports,
			    .nodes = current_nodes(q->cluster),
			    .partitions = json_array(),
			    .problems = json_array() };
	json_t *nodes = json_array();
	const json_t *node;
	size_t i;

	(void)outcome; /* the checks report the nodes that were not asked */
	(void)json_array_extend(h.partitions, json_object_get(q->cluster, "partitions"));
	(void)json_array_extend(h.partitions, json_object_get(q->cluster, "elsewhere"));
	bool is_healthy = health_check(&h);

	json_array_foreach (h.nodes, i, node)
		(void)json_array_append_new(nodes, node_json(&h, node));
	json_t *answer = json_pack(
		"{s:I, s:I, s:b, s:I, s:o, s:o, s:o}", "time", (json_int_t)(clock_real_us() / 1000),
		"node", admin_json_number(q->cluster, "node"), "healthy", is_healthy,
		"partition_count", admin_json_number(q->cluster, "partition_count"), "problems",
		h.problems, "nodes", nodes, "moving", moving_json(&h));

	(void)json_object_set(answer, "standby", json_object_get(q->cluster, "standby"));
	(void)json_object_set(answer, "placement", json_object_get(q->cluster, "placement"));
	(void)json_object_set_new(answer, "backups", health_backups_json(&h));
	json_decref(h.nodes);
	json_decref(h.partitions);
	json_decref(q->cluster);
	json_decref(q->reports);
	pending_json(q->pending, HTTP_OK, answer);
}

void health_get(struct account_routes *a, struct request *r)
{
	const struct admin_options *o = r->options;
	json_t *cluster = o->cluster(o->data);
	struct pending *p = cluster != NULL ? pending_about_all(a, r) : NULL;

	if (cluster == NULL)
		request_error(r, HTTP_SERVICE_UNAVAILABLE, "an event loop does not answer");
	if (p == NULL) {
		json_decref(cluster);
		return;
	}
	struct health_request *q = arena_alloc(ask_arena(p->ask), sizeof(*q));
	struct node_poll poll = { .read = TM__READ_NODE__INIT,
				  .needs = FEATURE_ROLES,
				  .within_ms = NODE_POLL_BRIEF_MILLISECONDS,
				  .each = take_report,
				  .done = answer_health,
				  .data = q };

	*q = (struct health_request){ p, cluster,
				      json_pack("[o]", own_report(cluster, o->summary(o->data))) };
	poll.read.summary = true;
	node_poll_start(p, node_choose(cluster), &poll);
}
