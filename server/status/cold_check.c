#include "server/status/cold_check.h"

#include "replication/packer/packer.h"
#include "server/status/cold_totals.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/thread.h"
#include "storage/packer/pack_affected.h"

#include <glib.h>
#include <pthread.h>

/* The report must fit into one frame between nodes. */
enum { AFFECTED_MAX_BYTES = 3 << 20, AFFECTED_OVERHEAD_BYTES = 128 };

struct cold_check {
	struct node *node;
	_Atomic bool is_stopping;

	/* The check's thread only; they describe the present partition. */
	struct pack_findings *findings;
	bool has_suspects, has_unreadable;

	pthread_mutex_t lock; /* guards the rest */
	pthread_t thread;
	bool has_thread, is_running, reads;
	int64_t started;
	uint64_t read_bytes, intact_bodies, unreadable_bodies, affected_count;
	size_t affected_bytes;
	/* The arrays of a ColdCheck. */
	json_t *partitions, *problems, *failures, *warnings, *affected;
};

struct cold_check *cold_check_new(struct node *n)
{
	struct cold_check *c = g_new0(struct cold_check, 1);

	c->node = n;
	pthread_mutex_init(&c->lock, NULL);
	c->partitions = json_array();
	c->problems = json_array();
	c->failures = json_array();
	c->warnings = json_array();
	c->affected = json_array();
	return c;
}

void cold_check_stop(struct cold_check *c)
{
	if (c == NULL)
		return;
	pthread_mutex_lock(&c->lock);
	bool has_thread = c->has_thread;

	c->is_stopping = true;
	c->has_thread = false;
	pthread_mutex_unlock(&c->lock);
	if (has_thread)
		(void)pthread_join(c->thread, NULL);
}

void cold_check_free(struct cold_check **check)
{
	struct cold_check *c = *check;

	if (c == NULL)
		return;
	json_decref(c->partitions);
	json_decref(c->problems);
	json_decref(c->failures);
	json_decref(c->warnings);
	json_decref(c->affected);
	pthread_mutex_destroy(&c->lock);
	g_free(c);
	*check = NULL;
}

static void check_lifecycle(struct cold_check *c, struct object_store *store)
{
	struct object_call call = { .cancel = &c->is_stopping };
	char prefix[PACK_OBJECT_NAME_BYTES];
	struct buf rules = { 0 };

	pack_cluster_prefix(prefix, c->node->db->identity.cluster);
	if (object_lifecycle(store, prefix, &rules, &call) != OK) {
		struct store_rules known = object_store_rules(store);

		buf_printf(&rules, "%s\n", known.text[0] != '\0' ? known.text : call.why);
	}
	buf_putc(&rules, '\0');
	char **lines = g_strsplit(rules.at, "\n", COLD_PROBLEMS_SHOWN);

	pthread_mutex_lock(&c->lock);
	for (char **line = lines; line[0] != NULL && line[1] != NULL; line++)
		(void)json_array_append_new(
			c->warnings, json_sprintf("store %s: %s", object_store_name(store), *line));
	pthread_mutex_unlock(&c->lock);
	g_strfreev(lines);
	buf_free(&rules);
}

/* The packer keeps watching a damaged pack, so that alerts report it until its repair. */
static void on_pack_verified(void *data, const struct verified_pack *pack)
{
	struct cold_check *c = data;

	pthread_mutex_lock(&c->lock);
	c->read_bytes += pack->read_bytes;
	c->intact_bodies += pack->intact_bodies;
	c->unreadable_bodies += pack->unreadable->len;
	if (pack->unreadable->len > 0 && json_array_size(c->problems) < COLD_PROBLEMS_SHOWN)
		(void)json_array_append_new(c->problems, cold_problem_json(&pack->name));
	pthread_mutex_unlock(&c->lock);
	pack_findings_add_verified(c->findings, pack);
	c->has_unreadable = c->has_unreadable || pack->unreadable->len > 0;
	c->has_suspects = c->has_suspects || pack->is_surprise;
	if (pack->is_surprise)
		packer_suspect(c->node->packer, pack->partition, pack->surprise);
}

static void on_affected(void *data, const struct affected_mailbox *m)
{
	struct cold_check *c = data;
	struct buf uids = { 0 };

	uidset_text(m->uids, &uids);
	pthread_mutex_lock(&c->lock);
	c->affected_count += uidset_size(m->uids);
	/* Escaping may double the length of a name. */
	c->affected_bytes += AFFECTED_OVERHEAD_BYTES + uids.bytes +
			     2 * (strlen(m->account) + strlen(m->mailbox));
	if (c->affected_bytes <= AFFECTED_MAX_BYTES)
		(void)json_array_append_new(
			c->affected,
			json_pack("{ss ss sI ss% sI sb}", "account", m->account, "mailbox",
				  m->mailbox, "uidvalidity", (json_int_t)m->uidvalidity, "uids",
				  uids.at, uids.bytes, "count", (json_int_t)uidset_size(m->uids),
				  "lost", m->is_lost));
	pthread_mutex_unlock(&c->lock);
	buf_free(&uids);
}

static void await_inspections(const struct cold_check *c)
{
	while (packer_is_inspecting(c->node->packer) && !c->is_stopping)
		g_usleep(20 * G_TIME_SPAN_MILLISECOND);
}

/* Lets the job record what the reading has found, and then names the messages. Returns why that has
 * failed, or "". */
static const char *name_affected(struct cold_check *c, const struct pack_verification *v)
{
	struct pack_status status;

	if (c->has_suspects) {
		packer_inspect_partition(c->node->packer, v->partition);
		await_inspections(c);
	}
	if (!packer_status(c->node->packer, v->partition, &status))
		return "the partition has moved to another node; repeat the check";
	if (status.problem_count == 0 && !c->has_unreadable && !pack_status_has_lost(&status))
		return "";
	pack_findings_add_status(c->findings, v, &status);
	return pack_findings_name(c->findings, v, on_affected) == OK
		       ? ""
		       : "cannot find the messages of the unreadable packs";
}

/* Completes the check of a partition whose inspection has ended with `status`. */
static void finish_partition_check(struct cold_check *c, partition_id p,
				   const struct pack_status *status, bool reads)
{
	const struct db *db = c->node->db;
	struct pack_verification v = { .store = db->store,
				       .objects = db->objects,
				       .cluster = db->identity.cluster,
				       .partition = p,
				       .verified = on_pack_verified,
				       .data = c,
				       .cancel = &c->is_stopping };
	/* Without a store, the check only names the recorded losses. */
	const char *failure = object_stores_exist(db->objects) ? status->inspection_failure
							       : "no store is configured";

	c->findings = pack_findings_new();
	c->has_suspects = c->has_unreadable = false;
	if (failure[0] == '\0' && reads && pack_verify_partition(&v) != OK)
		failure = v.why;
	const char *naming_failure = name_affected(c, &v);

	failure = failure[0] == '\0' ? naming_failure : failure;
	pack_findings_free(&c->findings);
	pthread_mutex_lock(&c->lock);
	cold_reason_count(c->failures, failure);
	if (failure[0] == '\0')
		(void)json_array_append_new(c->partitions, json_integer(p.v));
	pthread_mutex_unlock(&c->lock);
}

static void check_led_partitions(struct cold_check *c, bool reads)
{
	struct node *n = c->node;
	uint64_t *before = g_new0(uint64_t, n->partition_count);
	bool *was_inspected = g_new0(bool, n->partition_count);
	struct pack_status status;

	for (partition_id p = { 0 }; p.v < n->partition_count; p.v++)
		if (packer_status(n->packer, p, &status))
			before[p.v] = status.inspections;
	packer_inspect_now(n->packer);
	await_inspections(c);
	for (partition_id p = { 0 }; p.v < n->partition_count; p.v++)
		was_inspected[p.v] = packer_status(n->packer, p, &status) &&
				     status.inspections > 0 && status.inspections != before[p.v];
	for (partition_id p = { 0 }; p.v < n->partition_count && !c->is_stopping; p.v++)
		if (packer_status(n->packer, p, &status) &&
		    (was_inspected[p.v] ||
		     (!object_stores_exist(n->db->objects) && pack_status_has_lost(&status))))
			finish_partition_check(c, p, &status, reads);
	g_free(was_inspected);
	g_free(before);
}

/* The lock is held. */
static void clear_findings(struct cold_check *c)
{
	c->read_bytes = c->intact_bodies = c->unreadable_bodies = 0;
	(void)json_array_clear(c->partitions);
	(void)json_array_clear(c->problems);
	(void)json_array_clear(c->failures);
	(void)json_array_clear(c->warnings);
	(void)json_array_clear(c->affected);
	c->affected_count = c->affected_bytes = 0;
}

static void *run_cold_check(void *data)
{
	struct cold_check *c = data;
	struct object_store *stores[OBJECT_STORES_MAX];
	bool reads;

	(void)pthread_setname_np(pthread_self(), "cold-check");
	pthread_mutex_lock(&c->lock);
	do {
		size_t count = object_stores_list(c->node->db->objects, stores);

		reads = c->reads;
		clear_findings(c);
		pthread_mutex_unlock(&c->lock);
		for (size_t i = 0; i < count; i++)
			check_lifecycle(c, stores[i]);
		check_led_partitions(c, reads);
		pthread_mutex_lock(&c->lock);
	} while (reads != c->reads && !c->is_stopping);
	c->is_running = false;
	pthread_mutex_unlock(&c->lock);
	return NULL;
}

void cold_check_start(struct cold_check *c, bool reads)
{
	pthread_mutex_lock(&c->lock);
	c->reads = reads || (c->is_running && c->reads);
	if (!c->is_running && !c->is_stopping) {
		if (c->has_thread)
			(void)pthread_join(c->thread, NULL); /* it needs the lock no more */
		clear_findings(c);
		c->started = clock_real_seconds();
		c->is_running = c->has_thread = thread_start(&c->thread, run_cold_check, c) == OK;
	}
	pthread_mutex_unlock(&c->lock);
}

json_t *cold_check_report(struct cold_check *c)
{
	pthread_mutex_lock(&c->lock);
	json_t *check = json_pack(
		"{sb sb sI sI sI sI so so so so}", "running", c->is_running, "read", c->reads,
		"started", (json_int_t)c->started, "read_bytes", (json_int_t)c->read_bytes,
		"intact_bodies", (json_int_t)c->intact_bodies, "unreadable_bodies",
		(json_int_t)c->unreadable_bodies, "partitions", json_deep_copy(c->partitions),
		"problems", json_deep_copy(c->problems), "failures", json_deep_copy(c->failures),
		"warnings", json_deep_copy(c->warnings));

	/* The list may be long, and a running check is polled. */
	(void)json_object_set_new(check, "affected",
				  c->is_running ? json_array() : json_deep_copy(c->affected));
	(void)json_object_set_new(check, "affected_count",
				  json_integer((json_int_t)c->affected_count));
	pthread_mutex_unlock(&c->lock);
	/* The totals come second, so that they include the findings of a check that has ended. */
	json_t *report = cold_totals_json(c->node);

	(void)json_object_set_new(report, "check", check);
	return report;
}
