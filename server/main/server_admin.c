/* server_admin.c: the admin ports of the server, and what they are told of it. */
#include "replication/node.h"
#include "replication/partition/disk_news.h"
#include "server/admin/access.h"
#include "server/admin/admin.h"
#include "server/admin/reports/health_backups.h"
#include "server/admin/routes/api.h"
#include "server/auth/binding_problems.h"
#include "server/console/console.h"
#include "server/console/console_routes.h"
#include "server/front/front.h"
#include "server/front/limited.h"
#include "server/imap/session/session.h"
#include "server/main/server_private.h"
#include "server/standby/main_site.h"
#include "server/status/backup_coverage.h"
#include "server/status/cluster_json.h"
#include "server/status/cluster_wish.h"
#include "server/status/node_summary.h"
#include "server/status/offsite_time.h"
#include "server/status/placement_json.h"
#include "server/status/probe_report.h"
#include "server/status/reach.h"
#include "server/status/scrub_status.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/scrub/scrubber.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---- what they ask; thread: admin's ---- */

static const char *why_not_ready(void *data)
{
	const struct server *s = data;

	if (!node_is_ready(s->node))
		return "recovering";
	if (disk_trouble(s->node) != NULL)
		return disk_trouble(s->node);
	if (atomic_load(&s->node->stopped) > 0)
		return "some partitions are damaged";
	return s->ready ? probe_trouble(s->node) : "starting";
}

/* ... or nothing that it could serve. */
static const char *why_of_no_use(void *data)
{
	const struct server *s = data;
	const char *why = why_not_ready(data);

	return why == NULL ? reach_trouble(s->reach) : why;
}

/* For people: what a start waits for may need them. */
static const char *tell_not_ready(void *data)
{
	const struct server *s = data;
	struct coordinator_status c;

	if (node_is_ready(s->node))
		return why_of_no_use(data);
	s->node->coordinator->status(s->node->coordinator, &c);
	switch (c.health) {
	case COORDINATOR_WELL:
	case COORDINATOR_FULL: break;
	case COORDINATOR_SILENT: return "recovering; etcd does not answer";
	case COORDINATOR_STOPPED:
		return "recovering; etcd has lost data: restore etcd's data, or recover the "
		       "cluster (tidemark node recover)";
	}
	return why_of_no_use(data);
}

/* A full disk is no reason: clients can read, and delete to make room. */
static const char *why_not_serving(void *data)
{
	const struct server *s = data;

	if (atomic_load(&s->leaving))
		return "stopping";
	if (main_site_is_retired(s->site))
		return "this site is retired";
	return s->ready ? reach_trouble(s->reach) : "starting";
}

static void tell_status(void *data, struct buf *out)
{
	const struct server *s = data;
	json_t *status = json_pack(
		"{sI ss sI sI sI sb}", "node", (json_int_t)s->node->db->identity.node, "cluster",
		s->node->db->identity.cluster, "partitions", (json_int_t)s->node->partition_count,
		"recovered", (json_int_t)atomic_load(&s->node->settled), "stopped",
		(json_int_t)atomic_load(&s->node->stopped), "ready", why_not_ready(data) == NULL);
	char *text = json_dumps(server_add_imap(s, status), JSON_COMPACT);

	buf_puts(out, text);
	free(text);
	json_decref(status);
}

/* Returns true if something other than `tidemark node` starts this node, usually in a container. */
static bool is_orchestrated(const struct config *c)
{
	return c->cluster.initial_peers.count > 0 || config_where(c, "data").variable != NULL ||
	       getpid() == 1;
}

static json_t *tell_cluster(void *data)
{
	const struct server *s = data;
	json_t *j = cluster_json(s->node, why_of_no_use(data));
	uint64_t keys = atomic_load(&s->keys);
	json_t *standby = main_site_json(s->site);

	if (j != NULL && json_object_get(standby, "lag_ms") != NULL)
		(void)json_object_set(j, "standby", standby);
	json_decref(standby);
	if (j != NULL && scrubber_is_repairing(s->node->scrubber))
		(void)json_object_set_new(j, "repairing", json_true());
	if (j != NULL && is_orchestrated(&s->config))
		(void)json_object_set_new(j, "orchestrated", json_true());
	if (j != NULL && keys > 0) {
		(void)json_object_set_new(j, "key", json_integer((json_int_t)(keys / 16)));
		(void)json_object_set_new(j, "keys", json_integer((json_int_t)(keys % 16)));
	}
	return j;
}

/* Returns NULL if the configuration does not determine the URL of this node's console. */
static json_t *console_url(const struct config *c)
{
	const struct config_listen *plain = c->console.listen.at;

	if (c->console.url != NULL)
		return json_sprintf("%s/", c->console.url);
	if (c->console.tls.count > 0)
		return json_sprintf("https://%s:%u/", c->hostname, c->console.tls.at[0].port);
	if (c->console.listen.count == 0)
		return NULL;
	return strchr(plain->address, ':') != NULL
		       ? json_sprintf("http://[%s]:%u/", plain->address, plain->port)
		       : json_sprintf("http://%s:%u/", plain->address, plain->port);
}

/* Thread: also that of the summary cache. */
static json_t *tell_summary(void *data)
{
	const struct server *s = data;
	json_t *cluster = tell_cluster(data), *summary = node_summary(s->metrics, cluster);

	(void)json_object_set_new(summary, "console", console_url(front_config(s->fronts[0])));
	(void)json_object_set_new(summary, "bindings",
				  binding_problems_json(binding_problems_of(s->fronts[0])));
	(void)json_object_set_new(summary, "limited", limited_json(s->limited));
	(void)json_object_set_new(summary, "backed_up",
				  backup_coverage_json(s->backup_coverage,
						       clock_real_seconds() - BACKUP_LATE_SECONDS));
	json_decref(cluster);
	return summary;
}

static json_t *tell_cluster_owner(void *data, const char *account)
{
	const struct server *s = data;

	return cluster_owner_json(s->node, account);
}

static int tell_plan(void *data, const struct admin_preview *change, json_t **ret)
{
	const struct server *s = data;

	return placement_preview(s->node, change, ret);
}

static int take_wish(void *data, const struct admin_wish *w, const char **ret_why)
{
	const struct server *s = data;

	return cluster_wish(s->node, w, ret_why);
}

static json_t *tell_copy(void *data)
{
	static const char *const states[] = { [DATA_COPY_NONE] = "none",
					      [DATA_COPY_IN_WORK] = "in-work",
					      [DATA_COPY_READY] = "ready",
					      [DATA_COPY_FAILED] = "failed" };
	const struct server *s = data;
	struct data_copy_facts f;

	data_copy_look(s->copy, &f);
	return json_pack("{s:s,s:s,s:s,s:I,s:s}", "state", states[f.state], "directory", f.path,
			 "error", err_name(f.error), "uidvalidity", (json_int_t)f.uidvalidity,
			 "after", f.after);
}

static int begin_copy(void *data)
{
	const struct server *s = data;

	return backup_coverage_begin(s->backup_coverage);
}

static int take_copy(void *data, const char *name, int64_t oldest, bool is_complete)
{
	const struct server *s = data;

	return backup_coverage_taken(s->backup_coverage, name, oldest, is_complete);
}

static int end_copy(void *data)
{
	const struct server *s = data;

	return data_copy_end(s->copy);
}

json_t *server_add_imap(const struct server *s, json_t *report)
{
	if (s->first_imap.port != 0)
		(void)json_object_set_new(report, "imap",
					  json_pack("{ss si sb}", "address", s->first_imap.address,
						    "port", s->first_imap.port, "tls",
						    s->first_imap.has_tls));
	return report;
}

static json_t *tell_scrub(void *data)
{
	const struct server *s = data;

	return server_add_imap(s, scrub_status_json(s->node));
}

static int begin_scrub(void *data, uint32_t node)
{
	const struct server *s = data;

	return scrub_status_start(s->node, node);
}

static double last_backup(void *data)
{
	const struct server *s = data;

	return (double)data_copy_taken_at(s->copy);
}

static double incomplete_backup(void *data)
{
	const struct server *s = data;

	return data_copy_was_incomplete(s->copy);
}

static double oldest_backup(void *data)
{
	const struct server *s = data;

	return (double)data_copy_oldest(s->copy);
}

static double last_offsite_copy(void *data)
{
	const struct server *s = data;

	return (double)offsite_time_read(s->config.data);
}

/* ---- opening ---- */

int server_make_console(struct server *s)
{
	const struct config *c = &s->config;
	bool is_on = c->console.listen.count + c->console.tls.count > 0;
	const struct console_options o = {
		.front = s->fronts[0],
		.auth = s->auth,
		.activity = s->activity,
		.metrics = s->metrics,
		.data = is_on ? c->data : NULL,
		.node = s->node->db->identity.node,
		.openid = { .issuer = is_on ? c->openid.issuer : NULL,
			    .client = c->openid.client,
			    .secret_file = c->openid.secret_file,
			    .ca = c->openid.ca,
			    .scope = c->openid.scope,
			    .claim = c->openid.claim,
			    .timeout_ms = c->users.timeout_ms },
	};

	s->summaries = summary_cache_new(tell_summary, s);
	return console_open(&o, &s->console);
}

static int open_one(struct server *s, const char *service, const struct admin_options *where,
		    struct admin **ret)
{
	struct admin_options o = *where;

	o.api = o.gate != NULL ? &console_api : &admin_api;
	o.loop = s->loops[0];
	o.front = s->fronts[0];
	o.partitions = s->node->partition_count;
	o.names = (unsigned)s->config.accounts.names;
	o.auth = s->auth;
	o.keys = s->domain_keys;
	o.administrators = s->imap->administrators;
	o.metrics = s->metrics;
	o.node = s->node->db->identity.node;
	o.activity = s->activity;
	o.meters = s->meters;
	o.audits = &s->audits;
	o.site = s->site;
	o.sieve = s->sieve;
	o.has_relay = s->relay != NULL;
	o.data = s;
	o.not_ready = tell_not_ready;
	o.not_serving = why_not_serving;
	o.status = tell_status;
	o.cluster = tell_cluster;
	o.summary = tell_summary;
	o.cluster_owner = tell_cluster_owner;
	o.cluster_plan = tell_plan;
	o.cluster_wish = take_wish;
	o.copy_look = tell_copy;
	o.copy_begin = begin_copy;
	o.copy_taken = take_copy;
	o.copy_end = end_copy;
	o.scrub_report = tell_scrub;
	o.scrub_start = begin_scrub;
	o.cold_report = server_cold_report;
	o.cold_check = server_cold_check;
	int rc = admin_open(&o, ret);
	if (rc != OK)
		server_log_not_listening(service, o.socket == NULL ? o.address : o.socket, o.port,
					 rc);
	else
		log_info("listening", LOG_STR("service", service),
			 LOG_STR("address", o.socket == NULL ? o.address : o.socket),
			 LOG_U64("port", admin_port(*ret)));
	return rc;
}

static int open_admin(struct server *s, const struct admin_options *o)
{
	const char *service = o->gate != NULL      ? "console"
			      : o->only_open_pages ? "metrics"
						   : "admin";
	int rc = s->admin_count == ADMINS_MAX ? ERR_TOO_BIG
					      : open_one(s, service, o, &s->admins[s->admin_count]);

	s->admin_count += rc == OK;
	return rc;
}

/* With the certificate that most clients see. */
static int open_with_tls(struct server *s, const struct tls_config *t,
			 const struct config_listens *on, const struct admin_gate *gate,
			 struct admin **admin)
{
	if (on->count == 0)
		return OK;
	const struct admin_options o = { .address = on->at[0].address,
					 .port = on->at[0].port,
					 .gate = gate,
					 .certificate = t->pairs[0].cert_file,
					 .key = t->pairs[0].key_file,
					 .only_1_3 = t->only_1_3,
					 .hosts = s->tls_hosts,
					 .token_file = s->admin_token,
					 .tokens_file = s->admin_tokens };

	if (*admin != NULL)
		return admin_load_tls(*admin, &o);
	return open_one(s, gate != NULL ? "console over TLS" : "admin over TLS", &o, admin);
}

static int open_secure(void *data, const struct tls_config *t)
{
	struct server *s = data;
	int admin = open_with_tls(s, t, &s->config.admin_tls, NULL, &s->secure_admin);
	int console = open_with_tls(s, t, &s->config.console.tls, console_gate(s->console),
				    &s->secure_console);

	return admin != OK ? admin : console;
}

static bool has_secure_port(const struct config *c)
{
	return c->admin_tls.count > 0 || c->console.tls.count > 0;
}

static int open_console(struct server *s)
{
	const struct config_listens *on = &s->config.console.listen;

	if (on->count == 0)
		return OK;
	return open_admin(s, &(struct admin_options){ .address = on->at[0].address,
						      .port = on->at[0].port,
						      .gate = console_gate(s->console),
						      .token_file = s->admin_token,
						      .tokens_file = s->admin_tokens });
}

void server_renew_admin(struct server *s, const struct config *now)
{
	if (has_secure_port(&s->config))
		(void)server_with_tls(now, open_secure, s);
}

/* As configured; else in the directory that systemd made for the service. */
static int open_admin_socket(struct server *s)
{
	const char *dir = getenv("RUNTIME_DIRECTORY");
	struct admin_options o = { .socket = s->config.admin_socket };

	if (o.socket != NULL)
		return open_admin(s, &o);
	if (dir == NULL || *dir != '/')
		return OK;
	(void)snprintf(s->admin_socket, sizeof(s->admin_socket), "%.*s/admin.sock",
		       (int)strcspn(dir, ":"), dir);
	o.socket = s->admin_socket;
	(void)open_admin(s, &o); /* nobody asked for it: the log says it */
	return OK;
}

static int prepare_tokens(struct server *s)
{
	const struct config *c = &s->config;

	(void)snprintf(s->admin_tokens, sizeof(s->admin_tokens), "%s/admin-tokens", c->data);
	if (c->admin_token_file != NULL) {
		(void)snprintf(s->admin_token, sizeof(s->admin_token), "%s", c->admin_token_file);
		if (access_has_token(s->admin_token))
			return OK;
		log_error("admin.token-file cannot be read, or its token is too short",
			  LOG_STR("file", s->admin_token),
			  LOG_U64("min-characters", ADMIN_TOKEN_MIN_BYTES));
		return ERR_BAD_INPUT;
	}
	(void)snprintf(s->admin_token, sizeof(s->admin_token), "%s/admin-token", c->data);
	if (c->admin.count + c->console.listen.count + c->console.tls.count > 0 &&
	    admin_make_token(s->admin_token) != OK)
		log_warn("cannot create the token for the admin port",
			 LOG_STR("file", s->admin_token));
	return OK;
}

int server_open_admins(struct server *s)
{
	const struct config *c = &s->config;
	int rc = prepare_tokens(s);

	metrics_callback(
		s->metrics, METRIC_GAUGE, "tidemark_backup_time_seconds", "",
		"Time of this node's last complete backup, in seconds since 1970; 0 if none.",
		last_backup, s);
	metrics_callback(s->metrics, METRIC_GAUGE, "tidemark_backup_incomplete", "",
			 "1 if this node's last backup lacks mail or has damaged files.",
			 incomplete_backup, s);
	metrics_callback(
		s->metrics, METRIC_GAUGE, "tidemark_backup_oldest_time_seconds", "",
		"Time of this node's oldest retained backup, in seconds since 1970; 0 if unknown.",
		oldest_backup, s);
	metrics_callback(s->metrics, METRIC_GAUGE, "tidemark_offsite_time_seconds", "",
			 "Time of this node's newest complete backup that was copied off site, in "
			 "seconds since 1970; 0 if none; -1 if `tidemark offsite` is not in use.",
			 last_offsite_copy, s);
	for (size_t i = 0; rc == OK && i < c->admin.count; i++) {
		const struct admin_options o = { .address = c->admin.at[i].address,
						 .port = c->admin.at[i].port,
						 .token_file = s->admin_token,
						 .tokens_file = s->admin_tokens };
		rc = open_admin(s, &o);
	}
	if (rc == OK)
		rc = open_console(s);
	if (rc == OK && has_secure_port(c))
		rc = server_with_tls(c, open_secure, s);
	for (size_t i = 0; rc == OK && i < c->metrics.count; i++) {
		const struct admin_options o = { .address = c->metrics.at[i].address,
						 .port = c->metrics.at[i].port,
						 .only_open_pages = true };
		rc = open_admin(s, &o);
	}
	return rc == OK ? open_admin_socket(s) : rc;
}
