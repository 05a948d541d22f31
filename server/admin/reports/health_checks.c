#include "server/admin/reports/health_checks.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/health_advice.h"
#include "server/admin/reports/health_backups.h"
#include "server/admin/reports/health_binding.h"
#include "server/admin/reports/health_clocks.h"
#include "server/admin/reports/health_links.h"
#include "server/admin/reports/health_options.h"
#include "server/admin/reports/health_probes.h"
#include "server/admin/reports/health_sending.h"
#include "server/admin/reports/health_slow.h"
#include "server/admin/reports/health_space.h"
#include "server/admin/reports/health_standby.h"
#include "storage/base/clock.h"
#include "storage/base/time_units.h"

#include <glib.h>
#include <string.h>

enum {
	CERTIFICATE_WARNING_SECONDS = 14 * DAY_SECONDS,
	OFFSITE_LATE_SECONDS = 6 * HOUR_SECONDS,
	SCRUB_LATE_SECONDS = 6 * HOUR_SECONDS,
	HEARTBEAT_LATE_SECONDS = 2 * DAY_SECONDS,
	DISK_WARNING_DIVISOR = 10,
	STARTING_MILLISECONDS = 5000, /* for a node to connect to the others */
};

/* ---- reporting ---- */

/* Each check needs an entry in ops/python/tidemark/health_advice.json. */
void health_report(const struct health *h, const char *check, json_int_t node, json_int_t since,
		   json_t *what)
{
	json_t *problem = json_pack("{s:s, s:O, s:o, s:o}", "check", check, "what", what, "detail",
				    what, "since", admin_json_or_null(since));

	(void)json_object_update_new(problem, health_advice(h, check, node));
	(void)json_array_append_new(h->problems, problem);
}

void health_set_detail(const struct health *h, json_t *detail)
{
	(void)json_object_set_new(json_array_get(h->problems, json_array_size(h->problems) - 1),
				  "detail", detail);
}

/* Returns "5 B", "1.2 GB" or "12 GB". The caller frees it. */
static char *bytes_text(double bytes)
{
	static const char *const units[] = { "B", "KB", "MB", "GB", "TB" };
	size_t unit = 0;

	for (; bytes >= 1000 && unit + 1 < G_N_ELEMENTS(units); unit++)
		bytes /= 1000;
	return g_strdup_printf("%.*f %s", bytes < 10 && unit > 0, bytes, units[unit]);
}

/* ---- what the nodes have reported ---- */

bool health_lists(const json_t *ids, json_int_t node)
{
	for (size_t i = 0; i < json_array_size(ids); i++)
		if (json_integer_value(json_array_get(ids, i)) == node)
			return true;
	return false;
}

static const json_t *report_of(const struct health *h, json_int_t node)
{
	for (size_t i = 0; i < json_array_size(h->reports); i++)
		if (admin_json_number(json_array_get(h->reports, i), "node") == node)
			return json_array_get(h->reports, i);
	return NULL;
}

const json_t *health_summary(const struct health *h, json_int_t node)
{
	return json_object_get(report_of(h, node), "summary");
}

double health_metric(const json_t *summary, const char *name, const char *label, double missing)
{
	const json_t *value =
		json_object_get(json_object_get(json_object_get(summary, "metrics"), name), label);

	return json_is_number(value) ? json_number_value(value) : missing;
}

/* A node is down if it has not answered, and no node that has answered can reach it. */
bool health_is_down(const struct health *h, const json_t *node)
{
	json_int_t id = admin_json_number(node, "id");

	for (size_t i = 0; i < json_array_size(h->reports); i++)
		if (!health_lists(json_object_get(json_array_get(h->reports, i), "silent"), id))
			return false;
	return report_of(h, id) == NULL && !json_is_true(json_object_get(node, "here"));
}

/* ---- the checks ---- */

/* Returns true if the node, or this one, has only just started. */
static bool is_starting(const struct health *h, json_int_t id)
{
	const json_t *node;
	size_t i;

	json_array_foreach (h->nodes, i, node)
		if (admin_json_number(node, "id") == id &&
		    json_object_get(node, "known_ms") != NULL)
			return admin_json_number(node, "known_ms") < STARTING_MILLISECONDS;
	return false;
}

/* Reports a start, once, in place of a problem that it explains. Returns false if there is none. */
static bool report_start(const struct health *h, json_int_t id)
{
	json_int_t self = admin_json_number(h->cluster, "node");
	const json_t *problem;
	size_t i;

	if (!is_starting(h, id))
		return false;
	json_array_foreach (h->problems, i, problem)
		if (strcmp(admin_json_text(problem, "check"), "starting") == 0)
			return true;
	id = is_starting(h, self) ? self : id;
	health_report(h, "starting", id, 0, json_sprintf("node %lld is starting", id));
	return true;
}

static void check_running(const struct health *h, const json_t *node)
{
	json_int_t id = admin_json_number(node, "id"),
		   silent = admin_json_number(node, "silent_ms");
	json_int_t self = admin_json_number(h->cluster, "node");
	const json_t *other;
	size_t i;

	/* A node hears no peer while it recovers its data. */
	if (health_is_down(h, node) && *admin_json_text(health_summary(h, self), "why") != '\0' &&
	    report_start(h, self))
		return;
	if (json_is_true(json_object_get(node, "replaced"))) {
		health_report(
			h, "replaced", id, 0,
			json_sprintf("node %lld is being replaced by another node at its address",
				     id));
		return;
	}
	if (health_is_down(h, node)) {
		health_report(h, "running", id,
			      silent > 0 ? clock_real_seconds() - silent / 1000 : 0,
			      json_sprintf("node %lld is not responding", id));
		return;
	}
	json_array_foreach (h->reports, i, other) {
		if (!health_lists(json_object_get(other, "silent"), id) ||
		    health_is_bad_link(h, admin_json_number(other, "node"), id) ||
		    health_is_slow(h, id) || health_is_slow(h, admin_json_number(other, "node")) ||
		    report_start(h, id) || report_start(h, admin_json_number(other, "node")))
			continue;
		health_report(h, "connected", id, 0,
			      json_sprintf("node %lld cannot reach node %lld at %s",
					   admin_json_number(other, "node"), id,
					   admin_json_text(node, "address")));
		return;
	}
}

static void check_state(const struct health *h, json_int_t id, const json_t *summary)
{
	const json_t *etcd = json_object_get(summary, "coordinator");
	const char *health = admin_json_text(etcd, "health"),
		   *why = admin_json_text(summary, "why");
	double damaged = health_metric(summary, "tidemark_partitions_damaged", "", 0);

	if (*health != '\0' && strcmp(health, "well") != 0 &&
	    !(strcmp(health, "silent") == 0 && health_is_slow(h, id)))
		health_report(h, "etcd_seen", id, admin_json_number(etcd, "since"),
			      json_sprintf("node %lld: etcd is %s", id,
					   strcmp(health, "silent") == 0 ? "unreachable"
					   : strcmp(health, "full") == 0 ? "out of space"
									 : "no longer trusted"));
	if (damaged > 0)
		health_report(
			h, "undamaged", id, 0,
			json_sprintf("node %lld: %.0f of its replicas are damaged", id, damaged));
	bool is_explained =
		strcmp(why, admin_json_text(json_object_get(summary, "probes"), "why")) == 0 ||
		health_is_slow(h, id);

	if (*why != '\0' && !is_explained && !report_start(h, id))
		health_report(h, "ready", id, 0, json_sprintf("node %lld: %s", id, why));
}

static void report_partitions(const struct health *h, const char *check, json_int_t count,
			      const char *state)
{
	if (count > 0)
		health_report(h, check, 0, 0,
			      json_sprintf("%lld %s %s", count,
					   count == 1 ? "partition is" : "partitions are", state));
}

static void check_partitions(const struct health *h)
{
	const json_t *own = health_summary(h, admin_json_number(h->cluster, "node")), *one;
	json_int_t members = 0, read_only = 0, growing = 0, short_of_copies = 0, moving = 0;
	json_int_t single = 0;
	size_t i;

	json_array_foreach (h->nodes, i, one)
		members += strcmp(admin_json_text(one, "state"), "member") == 0;
	json_array_foreach (h->partitions, i, one) {
		json_int_t holders =
			1 + (json_int_t)json_array_size(json_object_get(one, "followers"));
		json_int_t joining = health_joining_learner(h, one);
		bool has_aside = admin_json_number(one, "learner") != joining;

		if (admin_json_number(one, "leader") == 0)
			continue;
		single += holders == 1 && admin_json_number(h->cluster, "min_insync") == 1 &&
			  admin_json_number(h->cluster, "copies") > 1;
		if (holders < admin_json_number(h->cluster, "min_insync"))
			++*(json_object_get(one, "growing") != NULL ? &growing : &read_only);
		else if (holders + has_aside <
			 MIN(admin_json_number(h->cluster, "copies"), members))
			short_of_copies++;
		else if (joining != 0)
			moving++;
	}
	report_partitions(h, "serving",
			  (json_int_t)health_metric(own, "tidemark_partitions_unavailable", "", 0),
			  "unavailable");
	report_partitions(h, "writable", read_only, "read-only");
	report_partitions(h, "grown", growing, "not redundant yet");
	report_partitions(h, "redundant", single, "down to a single copy");
	json_int_t without_space = health_check_space(h);

	report_partitions(h, "copied", short_of_copies - without_space, "under-replicated");
	report_partitions(h, "copied", moving, "being copied");
}

static void check_etcd_members(const struct health *h)
{
	const json_t *etcd = json_object_get(h->cluster, "coordinator");
	json_int_t members = admin_json_number(etcd, "members");
	json_int_t silent = admin_json_number(etcd, "members_silent");
	json_int_t wanted = admin_json_number(etcd, "members_wanted");
	const char *rival = admin_json_text(etcd, "rival");

	if (*rival != '\0')
		health_report(h, "undivided", 0, 0,
			      json_sprintf("both this machine and %s have taken over", rival));
	if (silent > 0)
		health_report(
			h, "etcd_whole", 0, 0,
			json_sprintf("%lld of %lld etcd members do not respond", silent, members));
	else if (members > 0 && members < wanted)
		health_report(h, "etcd_whole", 0, 0,
			      json_sprintf("etcd has %lld of %lld members", members, wanted));
}

static void check_certificate(const struct health *h, json_int_t id, const char *use,
			      const char *check)
{
	double now = (double)clock_real_seconds();
	double left =
		health_metric(health_summary(h, id), "tidemark_certificate_expiry_time_seconds",
			      use, now + CERTIFICATE_WARNING_SECONDS) -
		now;
	bool is_days = left >= 2 * DAY_SECONDS, is_hours = left >= 2 * HOUR_SECONDS;

	if (left >= CERTIFICATE_WARNING_SECONDS)
		return;
	health_report(h, check, id, 0,
		      json_sprintf("node %lld: the certificate for %s %s", id, use,
				   left > 0 ? "expires within 14 days" : "has expired"));
	if (left <= 0)
		return;
	int count = (int)left / (is_days ? DAY_SECONDS : is_hours ? HOUR_SECONDS : 60);

	health_set_detail(h, json_sprintf("node %lld: the certificate for %s expires in %d %s%s",
					  id, use, count,
					  is_days    ? "day"
					  : is_hours ? "hour"
						     : "minute",
					  count == 1 ? "" : "s"));
}

static void check_aside(const struct health *h, json_int_t id, const char *reason,
			const char *check, const char *what)
{
	const json_t *s = health_summary(h, id);
	double items = health_metric(s, "tidemark_aside_items", reason, 0);

	if (items <= 0)
		return;
	char *size = bytes_text(health_metric(s, "tidemark_aside_bytes", reason, 0));

	health_report(h, check, id, 0, json_sprintf("node %lld: %s set aside", id, what));
	health_set_detail(h, json_sprintf("node %lld keeps aside %.0f item%s of %s data (%s)", id,
					  items, items > 1 ? "s" : "", reason, size));
	g_free(size);
}

static void check_resources(const struct health *h, json_int_t id, const json_t *s)
{
	double now = (double)clock_real_seconds();
	double free_bytes = health_metric(s, "tidemark_disk_free_bytes", "", 1);
	double behind = health_metric(s, "tidemark_search_index_behind_seconds", "", 0);
	double offsite = health_metric(s, "tidemark_offsite_time_seconds", "", -1);

	check_certificate(h, id, "clients", "certificate");
	check_certificate(h, id, "etcd", "etcd_certificate");
	if (health_metric(s, "tidemark_ldap_failing", "", 0) > 0)
		health_report(h, "ldap", id, 0,
			      json_sprintf("node %lld: no LDAP server answers", id));
	if (free_bytes * DISK_WARNING_DIVISOR <
	    health_metric(s, "tidemark_disk_total_bytes", "", 1)) {
		char *size = bytes_text(free_bytes);

		health_report(h, "disk", id, 0,
			      json_sprintf("node %lld: only %s of disk space is free", id, size));
		g_free(size);
	} else if (free_bytes < health_metric(s, "tidemark_state_bytes", "", 0)) {
		health_report(
			h, "repair_space", id, 0,
			json_sprintf("node %lld: less disk space is free than state/ occupies",
				     id));
	}
	if (behind > HOUR_SECONDS)
		health_report(h, "index", id, (json_int_t)(now - behind),
			      json_sprintf("node %lld: the search index is lagging", id));
	if (health_metric(s, "tidemark_backup_incomplete", "", 0) > 0)
		health_report(h, "backup_incomplete", id, 0,
			      json_sprintf("node %lld: the last backup is incomplete", id));
	if (offsite >= 0 && now - offsite > OFFSITE_LATE_SECONDS)
		health_report(h, "offsite", id, (json_int_t)offsite,
			      json_sprintf("node %lld: %s", id,
					   offsite > 0 ? "no new backup has been copied off site"
						       : "there is no off-site copy"));
}

static void check_data(const struct health *h, json_int_t id, const json_t *s)
{
	double now = (double)clock_real_seconds();
	double pending = health_metric(s, "tidemark_erasure_pending_seconds", "", 0);
	double deadline = health_metric(s, "tidemark_erasure_deadline_seconds", "", 0);
	double due = health_metric(s, "tidemark_scrub_due_time_seconds", "", 0);

	if (deadline > 0 && pending > deadline)
		health_report(h, "erasure", id, (json_int_t)(now - pending + deadline),
			      json_sprintf("node %lld: an erasure is overdue", id));
	if (health_metric(s, "tidemark_erasure_blocking_items", "", 0) > 0)
		health_report(
			h, "erasure_blocked", id, 0,
			json_sprintf("node %lld: an erasure waits for data that is kept aside",
				     id));
	if (health_metric(s, "tidemark_scrub_affected_messages", "", 0) > 0)
		health_report(h, "readable", id, 0,
			      json_sprintf("node %lld: damaged data cannot be repaired", id));
	else if (health_metric(s, "tidemark_scrub_damaged", "", 0) > 0)
		health_report(h, "repaired", id, 0,
			      json_sprintf("node %lld: damaged data is not repaired yet", id));
	check_aside(h, id, "discarded", "set_aside", "acknowledged changes were");
	check_aside(h, id, "replaced", "replaced_aside", "replaced data was");
	if (due > 0 && now > due + SCRUB_LATE_SECONDS)
		health_report(h, "scrub", id, (json_int_t)due,
			      json_sprintf("node %lld: the scrub is overdue", id));
	else if (health_metric(s, "tidemark_scrub_behind", "", 0) > 0)
		health_report(
			h, "scrub", id, 0,
			json_sprintf("node %lld: the scrub is too slow to end within scrub.period",
				     id));
}

static void check_stores(const struct health *h, json_int_t id, const json_t *s)
{
	static const struct {
		const char *check, *metric, *state;
		double limit;
	} limits[] = {
		{ "store", "tidemark_cold_store_failing", "does not work", 0 },
		{ "store_configured", "tidemark_cold_store_unconfigured", "is not configured", 0 },
		{ "store_identity", "tidemark_cold_store_wrong", "has the wrong identity", 0 },
		{ "lifecycle", "tidemark_cold_rules_deleting",
		  "has a lifecycle rule that deletes packs", 0 },
		{ "lifecycle_safe", "tidemark_cold_rules_archiving",
		  "has a lifecycle rule that archives packs", 0 },
		{ "lifecycle_known", "tidemark_cold_rules_unreadable",
		  "does not show its lifecycle rules", 0 },
		{ "heartbeat", "tidemark_cold_heartbeat_age_seconds", "has no recent heartbeat",
		  HEARTBEAT_LATE_SECONDS },
		{ "expiry", "tidemark_cold_expired_bytes", "still has expired packs", 0 },
	};
	double missing = health_metric(s, "tidemark_cold_missing", "", 0);

	if (missing > 0)
		health_report(
			h, "packs", id, 0,
			json_sprintf("node %lld: %.0f %s missing or damaged in the object store",
				     id, missing, missing > 1 ? "packs are" : "pack is"));
	for (size_t i = 0; i < G_N_ELEMENTS(limits); i++) {
		json_t *stores = json_object_get(json_object_get(s, "metrics"), limits[i].metric);
		const json_t *value;
		const char *store;

		json_object_foreach (stores, store, value)
			if (json_number_value(value) > limits[i].limit)
				health_report(h, limits[i].check, id, 0,
					      json_sprintf("node %lld: object store %s %s", id,
							   store, limits[i].state));
	}
	if (health_metric(s, "tidemark_cold_due_bytes", "", 0) > 0 &&
	    health_metric(s, "tidemark_cold_paused_partitions", "", 0) > 0)
		health_report(h, "packing", id, 0,
			      json_sprintf("node %lld: packing is paused", id));
}

/* A node without a `cold` section that leads no packs has no such metrics, so it is compared with
 * the others. Only a store that holds mail has a heartbeat. */
static void check_stores_configured(const struct health *h, json_int_t id, const json_t *s)
{
	static const char known[] = "tidemark_cold_store_failing";
	json_t *missing = json_object(); /* store -> whether it holds mail */
	const json_t *other, *value;
	const char *store;
	size_t i;

	json_array_foreach (h->reports, i, other) {
		const json_t *summary = json_object_get(other, "summary");

		json_object_foreach (json_object_get(json_object_get(summary, "metrics"), known),
				     store, value) {
			bool holds_mail =
				json_is_true(json_object_get(missing, store)) ||
				health_metric(summary, "tidemark_cold_heartbeat_age_seconds", store,
					      -1) >= 0;

			if (s != NULL && health_metric(s, known, store, -1) < 0)
				(void)json_object_set_new(missing, store, json_boolean(holds_mail));
		}
	}
	json_object_foreach (missing, store, value)
		health_report(
			h, json_is_true(value) ? "store_configured" : "store_prepared", id, 0,
			json_sprintf("node %lld: object store %s is not configured", id, store));
	json_decref(missing);
}

/* Returns true if the metric is 0 on this node and 1 on another. */
static bool lacks_unlike_others(const struct health *h, json_int_t id, const char *metric)
{
	const json_t *other;
	size_t i;

	if (health_metric(health_summary(h, id), metric, "", 1) > 0)
		return false;
	json_array_foreach (h->reports, i, other)
		if (health_metric(json_object_get(other, "summary"), metric, "", 0) > 0)
			return true;
	return false;
}

/* These features are optional, so only a cluster that has them on some nodes gets a warning. */
static void check_optional_features(const struct health *h, json_int_t id)
{
	if (lacks_unlike_others(h, id, "tidemark_disk_encrypted"))
		health_report(
			h, "encrypted", id, 0,
			json_sprintf("node %lld stores mail unencrypted, unlike other nodes", id));
	if (lacks_unlike_others(h, id, "tidemark_push_enabled"))
		health_report(
			h, "push", id, 0,
			json_sprintf("node %lld does not have push.enabled, unlike other nodes",
				     id));
}

/* Nodes that are down or older than 0.14.0 report no value. */
static void check_min_insync(const struct health *h, json_int_t id)
{
	static const char metric[] = "tidemark_min_insync";
	double own = health_metric(health_summary(h, id), metric, "", 0), most = 0;
	const json_t *other;
	size_t i;

	json_array_foreach (h->reports, i, other)
		most = MAX(most, health_metric(json_object_get(other, "summary"), metric, "", 0));
	if (own > 0 && own < most)
		health_report(
			h, "min_insync", id, 0,
			json_sprintf("node %lld has cluster.min-insync %.0f, but another has %.0f",
				     id, own, most));
}

bool health_check(const struct health *h)
{
	json_int_t newest = 0;
	const json_t *one;
	size_t i;

	json_array_foreach (h->nodes, i, one) {
		json_int_t id = admin_json_number(one, "id");

		newest = MAX(newest, admin_json_number(one, "protocol"));
		check_running(h, one);
		check_state(h, id, health_summary(h, id));
	}
	health_check_links(h);
	health_check_slow_nodes(h);
	health_check_probes(h);
	check_partitions(h);
	health_check_commits(h);
	check_etcd_members(h);
	health_check_unknown(h);
	health_check_options(h);
	health_check_standby(h);
	health_check_sending(h);
	health_check_bindings(h);
	health_check_clocks(h);
	json_array_foreach (h->nodes, i, one) {
		json_int_t id = admin_json_number(one, "id");

		if (admin_json_number(one, "protocol") < newest)
			health_report(
				h, "upgraded", id, 0,
				json_sprintf("an older version of Tidemark is running on node %lld",
					     id));
		check_resources(h, id, health_summary(h, id));
		check_data(h, id, health_summary(h, id));
		check_stores(h, id, health_summary(h, id));
		check_stores_configured(h, id, health_summary(h, id));
		check_optional_features(h, id);
		check_min_insync(h, id);
	}
	health_check_backups(h);
	json_array_foreach (h->problems, i, one)
		if (strcmp(admin_json_text(one, "severity"), "problem") == 0)
			return false;
	return true;
}
