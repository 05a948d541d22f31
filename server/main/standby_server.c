#include "server/main/standby_server.h"

#include "replication/standby/standby_files.h"
#include "server/admin/operation.h"
#include "server/admin/routes/open_pages.h"
#include "server/admin/routes/scrub_route.h"
#include "server/main/cache_sizes.h"
#include "server/main/cold_setup.h"
#include "server/main/encryption.h"
#include "server/main/secret.h"
#include "server/main/server_limits.h"
#include "server/main/server_private.h"
#include "server/standby/standby_status.h"
#include "server/status/clock_metrics.h"
#include "server/status/erasure_metrics.h"
#include "server/status/node_metrics.h"
#include "server/status/process_metrics.h"
#include "server/status/scrub_status.h"
#include "server/status/systemd.h"
#include "storage/base/clock.h"
#include "storage/base/cpus.h"
#include "storage/base/err.h"
#include "storage/base/expiry_clock.h"
#include "storage/base/file.h"
#include "storage/base/logfmt.h"
#include "storage/base/periodic.h"
#include "storage/datadir/clock_watch.h"
#include "storage/erase/eraser.h"
#include "storage/scrub/scrubber.h"

#include <signal.h>
#include <unistd.h>

enum { ROUND_MILLISECONDS = 400, WARNING_MILLISECONDS = 60 * 1000 };

struct standby_server {
	const struct config *config;
	struct metrics *metrics;
	struct object_stores *objects;
	struct node node; /* has only a db, a scrubber and an eraser */
	struct data_copy *backup;
	struct standby_repair repair;
	struct admin *admins[ADMINS_MAX];
	unsigned admin_count;
	char token_file[PATH_MAX], socket[PATH_MAX];

	struct periodic *thread;
	struct clock_watch *clock_watch;
	_Atomic bool is_stopping; /* ends the requests in flight */

	/* The thread's. */
	struct standby_link link;
	struct standby_copy copy;
	struct puller puller;
	uint64_t next_warning_ms;
	uint64_t failed_rounds; /* in a row */

	/* What the thread has published. */
	pthread_mutex_t lock;
	struct arena arena;
	Tm__StandbyRow row;
	Tm__StandbyAnswer status;
	int64_t clock_offset_ms; /* of the main site's clock, plus the delay of a request */
};

int standby_open_link(const struct config *c, struct standby_link *ret, struct buf *why)
{
	char *token = standby_token_load(c->data);
	bool is_valid =
		standby_link_open(ret, token, c->standby.sources.at, c->standby.sources.count);

	g_free(token);
	if (!is_valid)
		buf_printf(why,
			   "%s/standby is damaged, or standby.sources is not a list of HOST:PORT",
			   c->data);
	return is_valid ? OK : ERR_BAD_INPUT;
}

int standby_keep_secret(const char *dir, const Tm__MainSite *site)
{
	uint8_t secret[32];
	int rc = site->secret.len == sizeof(secret) ? secret_load(dir, secret) : ERR_CORRUPT;

	if (rc == OK && memcmp(secret, site->secret.data, sizeof(secret)) != 0)
		rc = secret_keep(dir, site->secret.data);
	return rc;
}

/* ---- the puller's thread ---- */

/* The main site has dated the mail that this node will expire after a takeover. */
static void note_main_clock(const Tm__StandbyState *state)
{
	uint64_t waited_ms = clock_real_us() / 1000 - (uint64_t)state->asked_ms;

	expiry_clock_note_peer(state->point->time_ms / 1000, clock_boot_ms() - waited_ms);
}

static void publish(struct standby_server *s)
{
	const Tm__StandbyState *state = s->copy.state;

	pthread_mutex_lock(&s->lock);
	arena_reset(&s->arena);
	s->status.report = arena_copy_message(&s->arena, &s->puller.report.base);
	s->status.report_age_ms = s->puller.site != NULL ? 0 : UINT64_MAX;
	if (state->point != NULL) {
		s->row.phase = state->point->phase;
		s->clock_offset_ms = state->point->time_ms - state->asked_ms;
		note_main_clock(state);
	}
	pthread_mutex_unlock(&s->lock);
}

static void pull_once(struct standby_server *s)
{
	struct puller *p = &s->puller;
	bool lacked_epochs = p->report.lacks_epochs;

	(void)puller_round(p);
	if (p->report.lacks_epochs && !lacked_epochs)
		log_warn("a rollback of the main site may go unnoticed; upgrade and finalize it");
	if (p->site != NULL && standby_keep_secret(s->config->data, p->site) != OK)
		(void)g_strlcpy(p->problem, "cannot store the main site's secret",
				sizeof(p->problem));
	publish(s);
	/* After a failed request, the next round asks another node. One node may simply stop. */
	s->failed_rounds = p->problem[0] == '\0' ? 0 : s->failed_rounds + 1;
	if (s->failed_rounds >= s->link.count && !s->is_stopping &&
	    clock_boot_ms() >= s->next_warning_ms) {
		log_warn("cannot follow the main site", LOG_STR("why", p->problem));
		s->next_warning_ms = clock_boot_ms() + WARNING_MILLISECONDS;
	}
}

bool standby_server_failed(const struct standby_server *s)
{
	return log_failed(s->node.db->log) != OK || flusher_failed(s->node.db->flusher) != OK;
}

static uint64_t run_puller(void *data)
{
	struct standby_server *s = data;
	uint64_t began_ms = clock_boot_ms();

	if (!standby_server_failed(s)) {
		pull_once(s);
		uint64_t took_ms = clock_boot_ms() - began_ms;

		return ROUND_MILLISECONDS - MIN(took_ms, ROUND_MILLISECONDS);
	}
	if (!s->is_stopping) {
		log_error("disk failed; stopping this standby");
		(void)kill(getpid(), SIGTERM);
	}
	return PERIODIC_UNTIL_WOKEN;
}

/* ---- the admin ports ---- */

static json_t *status_json(struct standby_server *s)
{
	pthread_mutex_lock(&s->lock);
	json_t *json = standby_status_json(&s->status,
					   (int64_t)(clock_real_us() / 1000) + s->clock_offset_ms);

	pthread_mutex_unlock(&s->lock);
	return json;
}

static void collect_metrics(void *server, struct metrics *into)
{
	json_t *status = status_json(server);

	standby_status_metrics(status, into);
	json_decref(status);
}

static void get_standby(struct account_routes *a, struct request *r)
{
	(void)a;
	request_json(r, HTTP_OK, status_json(r->options->data));
}

static const char *why_not_serving(void *data)
{
	(void)data;
	return "this server is a standby; see `tidemark standby status`";
}

static void refuse(struct account_routes *a, struct request *r)
{
	(void)a;
	request_error(r, HTTP_NOT_FOUND, why_not_serving(NULL));
}

static void put_status(void *data, struct buf *out)
{
	(void)data;
	buf_puts(out, "{\"standby\":true,\"ready\":true}");
}

static json_t *report_scrub(void *data)
{
	return scrub_status_json(&((struct standby_server *)data)->node);
}

static int start_scrub(void *data, uint32_t node)
{
	return scrub_status_start(&((struct standby_server *)data)->node, node);
}

static int open_admin(struct standby_server *s, struct admin_options o)
{
	static const struct operation operations[] = {
		{ "GET", "/healthz", open_page_health, .is_public = true },
		{ "GET", "/readyz", open_page_ready, .is_public = true },
		{ "GET", "/serving", open_page_serving, .is_public = true },
		{ "GET", "/metrics", open_page_metrics, .is_public = true },
		{ "GET", "/status", open_page_status, .is_public = true },
		{ "GET", "/standby", .run = get_standby },
		{ "GET", "/scrub", .run = scrub_get },
		{ "POST", "/scrub", scrub_post, .audit_flags = AUDIT_NEVER },
		{ "GET", "/{other...}", .run = refuse },
		{ "POST", "/{other...}", refuse, .audit_flags = AUDIT_NEVER },
		{ "PUT", "/{other...}", refuse, .audit_flags = AUDIT_NEVER },
		{ "DELETE", "/{other...}", refuse, .audit_flags = AUDIT_NEVER },
	};
	static const struct unmatched_rule none = { .path = NULL };
	static const struct admin_api api = { operations, G_N_ELEMENTS(operations), &none, NULL };
	const char *service = o.only_open_pages ? "metrics" : "admin";
	const char *address = o.socket != NULL ? o.socket : o.address;

	o.api = &api;
	o.token_file = s->token_file;
	o.metrics = s->metrics;
	o.data = s;
	o.not_serving = why_not_serving;
	o.status = put_status;
	o.scrub_report = report_scrub;
	o.scrub_start = start_scrub;
	int rc = s->admin_count < ADMINS_MAX ? admin_open(&o, &s->admins[s->admin_count])
					     : ERR_TOO_BIG;

	if (rc != OK) {
		server_log_not_listening(service, address, o.port, rc);
		return rc;
	}
	log_info("listening", LOG_STR("service", service), LOG_STR("address", address),
		 LOG_U64("port", admin_port(s->admins[s->admin_count])));
	s->admin_count++;
	return OK;
}

static int open_admins(struct standby_server *s)
{
	const struct config *c = s->config;
	const char *runtime = g_getenv("RUNTIME_DIRECTORY"), *socket = c->admin_socket;
	int rc = admin_make_token(file_join(s->token_file, c->data, "admin-token"));

	for (size_t i = 0; rc == OK && i < c->admin.count; i++)
		rc = open_admin(s, (struct admin_options){ .address = c->admin.at[i].address,
							   .port = c->admin.at[i].port });
	for (size_t i = 0; rc == OK && i < c->metrics.count; i++)
		rc = open_admin(s, (struct admin_options){ .address = c->metrics.at[i].address,
							   .port = c->metrics.at[i].port,
							   .only_open_pages = true });
	if (socket == NULL && runtime != NULL)
		socket = file_join(s->socket, runtime, "admin.sock");
	if (rc == OK && socket != NULL)
		rc = open_admin(s, (struct admin_options){ .socket = socket });
	return rc;
}

/* ---- life ---- */

/* The flusher truncates a standby's log by itself. */
static void leave_log_to_flusher(void *data, partition_id p)
{
	(void)data;
	(void)p;
}

struct scrubber *standby_scrubber_new(struct db *db, const char *dir, struct standby_repair *repair)
{
	static const _Atomic unsigned none = 0;

	standby_repair_init(repair);
	return scrubber_new(&(struct scrubber_options){ .db = db,
							.dir = dir,
							.peers = &repair->peers,
							.truncate_log = leave_log_to_flusher,
							.stopped_partitions = &none });
}

static void open_maintenance(struct standby_server *s)
{
	static const _Atomic unsigned newest_protocol =
		PROTOCOL_NEWEST; /* as its file `node` demands */
	struct node *n = &s->node;

	n->scrubber = standby_scrubber_new(n->db, s->config->data, &s->repair);
	s->backup = data_copy_new(n->db, s->config->data);
	n->eraser = eraser_new(n->db, s->backup, n->scrubber, s->config->data, &newest_protocol);
	server_set_scrub(s->config, n);
	server_set_retained_log(s->config, n);
	server_set_erasure(s->config, n);
	process_metrics_register(s->metrics);
	disk_metrics_register(s->metrics, n);
	encryption_metrics_register(s->metrics, s->config);
	scrub_metrics_register(s->metrics, n);
	erasure_metrics_register(s->metrics, n->eraser);
	clock_metrics_register(s->metrics);
	metrics_collector(s->metrics, collect_metrics, s);
}

static int open_copy(struct standby_server *s, struct buf *why)
{
	const struct config *c = s->config;
	const struct cache_sizes sizes = cache_sizes_of(c);
	const struct db_options o = { .dir = c->data,
				      .cache_bytes = sizes.block_cache_bytes,
				      .open_files = sizes.open_files,
				      .index_sizes = sizes.index,
				      .cores = c->loops > 0 ? (unsigned)c->loops : cpus_allowed(),
				      .must_exist = true,
				      .has_replicas = true,
				      .tolerates_damage = true,
				      .index =
					      c->search.index ? DB_INDEX_KEPT_UP : DB_INDEX_REMOVED,
				      .objects = s->objects };
	int rc = standby_open_link(c, &s->link, why);

	if (rc == OK)
		rc = standby_open_link(c, &s->repair.link, why);
	if (rc == OK)
		rc = db_open(&o, &s->node.db, why);
	if (rc == OK) /* it may receive anything that this release knows */
		rc = identity_refuse_older(c->data, PROTOCOL_NEWEST, why);
	if (rc == OK)
		rc = clock_watch_start(c->data, &s->clock_watch);
	if (rc < 0)
		return rc;
	s->link.cancel = s->repair.link.cancel = &s->is_stopping;
	open_maintenance(s);
	s->copy = (struct standby_copy){ s->node.db, c->data, .scrubber = s->node.scrubber };
	return standby_copy_start(&s->copy);
}

static int start_threads(struct standby_server *s)
{
	s->puller = (struct puller){ &s->copy, &s->link, .eraser = s->node.eraser };
	puller_init(&s->puller);
	tm__standby_row__init(&s->row);
	s->row.claimed = true;
	s->row.created_ms = (int64_t)(clock_real_us() / 1000);
	s->status.row = &s->row;
	publish(s);
	int rc = scrubber_start(s->node.scrubber);

	if (rc == OK)
		rc = eraser_start(s->node.eraser);
	if (rc == OK)
		rc = periodic_start(s->thread);
	return rc == OK ? open_admins(s) : rc;
}

int standby_server_start(const struct config *c, struct standby_server **ret)
{
	struct standby_server *s = *ret = g_new0(struct standby_server, 1);
	struct buf why = { 0 };

	s->config = c;
	s->metrics = metrics_create();
	s->objects = object_stores_new(s->metrics);
	cold_setup_apply(c, s->objects, false);
	pthread_mutex_init(&s->lock, NULL);
	s->thread = periodic_new("standby", run_puller, s);
	arena_init(&s->arena);
	int rc = open_copy(s, &why);

	if (rc == OK)
		rc = start_threads(s);
	if (rc == OK) {
		log_info("ready", LOG_STR("data", c->data), LOG_STR("role", "standby"));
		systemd_tell("READY=1");
	} else {
		log_error("cannot start the standby", LOG_ERR(rc), LOG_SPAN("why", buf_span(&why)));
	}
	buf_free(&why);
	return rc;
}

void standby_server_close(struct standby_server **server)
{
	struct standby_server *s = g_steal_pointer(server);

	systemd_tell("STOPPING=1");
	scrubber_cancel(s->node.scrubber);
	s->is_stopping = true;
	periodic_cancel(s->thread);
	object_stores_stop(s->objects);
	for (unsigned i = 0; i < s->admin_count; i++)
		admin_close(&s->admins[i]);
	periodic_stop(s->thread);
	standby_copy_stop(&s->copy);
	eraser_stop(s->node.eraser);
	data_copy_free(&s->backup);
	scrubber_stop(s->node.scrubber);
	clock_watch_stop(&s->clock_watch);
	db_close(&s->node.db);
	scrubber_free(&s->node.scrubber);
	eraser_free(&s->node.eraser);
	puller_free(&s->puller);
	standby_copy_free(&s->copy);
	standby_link_close(&s->link);
	standby_link_close(&s->repair.link);
	object_stores_free(&s->objects);
	metrics_free(&s->metrics);
	arena_free(&s->arena);
	periodic_free(&s->thread);
	pthread_mutex_destroy(&s->lock);
	g_free(s);
}
