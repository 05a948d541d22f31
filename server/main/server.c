/* server.c: opens all parts in their order, starts them and closes them. */
#include "server/main/server.h"

#include "replication/node.h"
#include "server/admin/admin.h"
#include "server/auth/auth.h"
#include "server/console/console.h"
#include "server/dialog/dialog.h"
#include "server/dialog/meters.h"
#include "server/front/activity.h"
#include "server/front/front.h"
#include "server/front/limited.h"
#include "server/imap/command/commands.h"
#include "server/imap/syntax/mailbox_name.h"
#include "server/jmap/jmap.h"
#include "server/jobs/domain_sweep.h"
#include "server/jobs/entry_sweep.h"
#include "server/jobs/erase_sweep.h"
#include "server/jobs/guest_sweep.h"
#include "server/jobs/keep_sweep.h"
#include "server/jobs/kept_sweep.h"
#include "server/jobs/name_sweep.h"
#include "server/jobs/queue_sweep.h"
#include "server/jobs/quota_warning.h"
#include "server/jobs/settle_sweep.h"
#include "server/jobs/share_sweep.h"
#include "server/keys/domain_keys.h"
#include "server/lmtp/lmtp.h"
#include "server/main/cache_sizes.h"
#include "server/main/cluster.h"
#include "server/main/cold_setup.h"
#include "server/main/encryption.h"
#include "server/main/installation.h"
#include "server/main/secret.h"
#include "server/main/server_limits.h"
#include "server/main/server_private.h"
#include "server/main/stores_file.h"
#include "server/managesieve/managesieve.h"
#include "server/mta/mta.h"
#include "server/net/listener.h"
#include "server/net/net.h"
#include "server/net/tls.h"
#include "server/net/tls_hosts.h"
#include "server/pop3/pop3.h"
#include "server/relay/relay.h"
#include "server/sending/send_limit.h"
#include "server/sieve/script_files.h"
#include "server/sieve/sieve.h"
#include "server/spam/spam_learner.h"
#include "server/standby/main_site.h"
#include "server/status/account_metrics.h"
#include "server/status/backup_coverage.h"
#include "server/status/certificate_metrics.h"
#include "server/status/clock_metrics.h"
#include "server/status/cluster_metrics.h"
#include "server/status/cold_check.h"
#include "server/status/cold_totals.h"
#include "server/status/erasure_metrics.h"
#include "server/status/node_metrics.h"
#include "server/status/node_summary.h"
#include "server/status/process_metrics.h"
#include "server/status/queue_metrics.h"
#include "server/status/reach.h"
#include "server/status/scrub_status.h"
#include "server/status/systemd.h"
#include "server/users/users.h"
#include "storage/base/clock.h"
#include "storage/base/cpus.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/base/metrics.h"
#include "storage/base/thread.h"
#include "storage/base/workpool.h"
#include "storage/datadir/clock_watch.h"
#include "storage/datadir/identity.h"
#include "storage/objects/object_stores.h"

#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
	START_LIMIT_SECONDS = 600,
	START_TOLD_SECONDS = 60,
	CLIENTS_WAIT_SECONDS = 8, /* less than the MTA's logins may take */
	NAP_MILLISECONDS = 5,
	CORES_PER_JSON_PARSER = 4,
	HAND_OVER_MILLISECONDS = 20 * 1000,
};

void server_nap(void)
{
	nanosleep(&(struct timespec){ .tv_nsec = NAP_MILLISECONDS * 1000000L }, NULL);
}

/* ---- opening ---- */

static void disk_failed(void *data)
{
	(void)data;
	kill(getpid(), SIGTERM); /* an orderly end: what is not durable was not answered OK */
}

static void tell_seen(void *data, const Tm__ReadNode *read, struct arena *a, Tm__NodeAnswer *out)
{
	const struct server *s = data;
	const account_id id = { read->account_id };

	if (read->account[0] != '\0') {
		activity_tell(s->activity, read->account, id, a, out);
		meters_tell(s->meters, read->account, id, a, out);
	}
	if (read->summary)
		out->summary = summary_cache_get(s->summaries, a);
	if (read->ended_session != 0)
		console_end_session(s->console, read->ended_session);
}

/* Nobody restarts what must not run. */
static void refused(void *data)
{
	struct server *s = data;

	atomic_store(&s->refused, true);
	kill(getpid(), SIGTERM);
}

/* All nodes shall show the same of accounts that do not exist. Thread: loop 0. */
static void secret_known(void *data, const uint8_t secret[32])
{
	struct server *s = data;

	if (memcmp(s->cluster.secret, secret, sizeof(s->cluster.secret)) == 0)
		return;
	memcpy(s->cluster.secret, secret, sizeof(s->cluster.secret));
	auth_set_secret(s->auth, secret);
	if (secret_keep(s->config.data, secret) != OK)
		log_warn("cannot save the cluster's secret in the data directory");
}

static int read_cluster(struct server *s)
{
	struct buf errors = { 0 };
	int rc = cluster_options(&s->config, &s->cluster, &errors);

	if (rc != OK)
		log_error("cannot load the cluster key", LOG_SPAN("why", buf_span(&errors)));
	else
		atomic_store(&s->keys, s->cluster.key_generation * 16ull + s->cluster.keys.count);
	buf_free(&errors);
	memcpy(s->cluster_key, s->cluster.keys.at[0].key, sizeof(s->cluster_key));
	s->cluster.metrics = s->metrics;
	s->cluster.refused = refused;
	s->cluster.secret_known = secret_known;
	s->cluster.data = s;
	return rc;
}

static bool has_folder(const struct server *s, const char *name)
{
	for (size_t i = 0; s->new_folders[i] != NULL; i++)
		if (strcmp(s->new_folders[i], name) == 0)
			return true;
	return false;
}

/* As mailboxes are called inside; twice the same is once. */
static void read_new_folders(struct server *s)
{
	const struct config_strings *from = &s->config.accounts.folders;
	size_t n = 0;

	for (size_t i = 0; i < from->count; i++) {
		struct mailbox_name name;

		mailbox_name_from_utf8(span_str(from->at[i]), &s->config.arena, &name);
		const char *text = arena_strdup(&s->config.arena, name.utf8);
		if (name.fault == MAILBOX_NAME_GOOD && !has_folder(s, text))
			s->new_folders[n++] = text;
	}
}

static int open_node(struct server *s)
{
	const struct config *c = &s->config;
	struct buf why = { 0 };

	read_new_folders(s);
	/* Among others each change passes a dozen threads, on several nodes. */
	thread_be_patient(c->cluster.is_there);
	struct cache_sizes sizes = cache_sizes_of(c);
	struct node_options o = {
		.db = { .dir = c->data,
			.partitions = (unsigned)c->partitions,
			.cache_bytes = sizes.block_cache_bytes,
			.open_files = sizes.open_files,
			.index_sizes = sizes.index,
			.cores = s->loop_count,
			.objects = s->objects,
			.index = c->search.index ? DB_INDEX_KEPT_UP : DB_INDEX_REMOVED },
		.readers = (unsigned)c->readers,
		.pages_bytes = sizes.pages_bytes,
		.route_remote = s->options.route_remote,
		.lossy = s->options.lossy,
		.accept_loss = s->options.accept_loss,
		.new_folders = s->new_folders,
		.cluster = c->cluster.is_there ? &s->cluster : NULL,
		.disk_failed = disk_failed,
		.tell_seen = tell_seen,
		.answer_cold = server_answer_cold,
		.noticed = server_on_notice,
		.reports_changes = c->push.enabled,
		.data = s,
	};
	o.unwanted_seconds = s->options.collect_after;
	if (s->options.collect_after > 0)
		o.janitor = (struct janitor_options){ .interval_ms = 1000,
						      .body_seconds = s->options.collect_after };
	int rc = node_open(&o, &s->node, &why);

	if (rc == OK && !c->cluster.is_there && c->jmap.count + c->jmap_tls.count > 0)
		rc = identity_refuse_older(c->data, FEATURE_NUMBER, &why); /* AN4 */
	if (rc != OK)
		log_error("cannot open the data directory", LOG_STR("data", c->data), LOG_ERR(rc),
			  LOG_SPAN("why", buf_span(&why)));
	else if (c->search.index && s->node->db->index == NULL)
		log_warn("cannot open the search index; text searches read every message until the "
			 "next start",
			 LOG_STR("data", c->data), LOG_STR("directory", "words"));
	if (rc == OK)
		rc = clock_watch_start(c->data, &s->clock_watch);
	if (rc == OK) {
		s->copy = data_copy_new(s->node->db, c->data);
		s->backup_coverage = backup_coverage_new(s->node, s->copy, s->metrics);
		s->eraser = s->node->eraser = eraser_new(s->node->db, s->copy, s->node->scrubber,
							 c->data, &s->node->protocol);
	}
	buf_free(&why);
	return rc;
}

static int open_loops(struct server *s)
{
	s->loops = mem_zalloc(s->loop_count, sizeof(struct loop *));
	s->fronts = mem_zalloc(s->loop_count, sizeof(struct front *));
	for (unsigned i = 0; i < s->loop_count; i++) {
		int rc = loop_create(i, &s->loops[i]);

		if (rc != OK)
			return rc;
	}
	return net_create(s->loops, s->loop_count, &s->net);
}

static int open_auth(struct server *s)
{
	int rc = server_open_users(s);
	if (rc != OK)
		return rc;
	struct auth_options o = server_auth_options(s, &s->config);
	rc = secret_load(s->config.data, o.secret);

	if (rc != OK) {
		log_error("cannot read the secret in the data directory", LOG_ERR(rc));
		return rc;
	}
	memcpy(s->cluster.secret, o.secret, sizeof(o.secret));
	rc = auth_create(&o, &s->auth);
	if (rc == OK && s->config.cluster.etcd_plain_http)
		auth_set_session_key(s->auth, s->cluster.keys.at[0].key);
	return rc;
}

static void open_sweeps(struct server *s)
{
	static struct sweep *(*const make[])(struct front * f, unsigned seconds) = {
		share_sweep_new,  stale_name_sweep_new, domain_sweep_new, guest_sweep_new,
		settle_sweep_new, keep_sweep_new,       kept_sweep_new,   quota_sweep_new,
		entry_sweep_new,  queue_sweep_new,
	};

	for (size_t i = 0; i < sizeof(make) / sizeof(make[0]); i++)
		s->sweeps[i] = make[i](s->fronts[0], s->options.collect_after);
	s->name_sweep = name_sweep_new(s->fronts[0],
				       s->options.repair_names ? 1 : s->options.collect_after);
	s->erase_sweep = erase_sweep_new(s->fronts[0], s->eraser, s->node->partition_count);
}

static void on_signed_out(void *server, partition_id p, account_id a, uint64_t credentials)
{
	const struct server *s = server;

	if (s->jmap != NULL)
		jmap_sign_out(s->jmap, p, a, credentials);
}

static int open_fronts(struct server *s)
{
	struct front_options o = {
		.config = &s->config,
		.auth = s->auth,
		.tls = s->tls,
		.metrics = s->metrics,
		.loops = s->loops,
		.loop_count = s->loop_count,
		.activity = s->activity,
		.limited = s->limited,
		.meters = s->meters,
		.memory = s->memory,
		.audits = &s->audits,
		.signed_out = on_signed_out,
		.data = s,
	};
	void **fronts = mem_zalloc(s->loop_count, sizeof(void *));

	for (unsigned i = 0; i < s->loop_count; i++)
		fronts[i] = s->fronts[i] = front_create(s->loops[i], &o);
	int rc = node_attach(s->node, s->loops, s->loop_count, front_sink(), fronts);
	free(fronts);
	for (unsigned i = 0; rc == OK && i < s->loop_count; i++)
		front_set_router(s->fronts[i], node_router(s->node, i));
	if (rc == OK)
		open_sweeps(s);
	return rc;
}

static void open_services(struct server *s)
{
	struct lmtp_options o = {
		.hostname = s->config.hostname,
		.message_bytes = s->config.limits.message_bytes,
		.filters = { .sieve = s->sieve,
			     .files = s->script_files,
			     .relay = s->relay,
			     .data = s->config.data,
			     .hostname = s->config.hostname,
			     .hour_max = s->config.sieve.hour_max,
			     .day_max = s->config.sieve.day_max,
			     .peer_has_sieve = server_peer_has_sieve,
			     .server = s },
		.metrics = s->metrics,
	};

	s->imap = imap_service_create(s->metrics);
	s->lmtp = lmtp_create(&o);
	s->mta = mta_create(s->config.data, s->metrics);
	send_limit_register_metrics(s->metrics);
	mta_watch_hosts(s->mta, s->loops[0], s->fronts[0]);
	if (s->config.managesieve.count > 0)
		s->managesieve = managesieve_create(
			&(struct managesieve_options){ .sieve = s->sieve,
						       .accounts = s->imap->dialog.accounts,
						       .metrics = s->metrics });
	if (s->config.pop3.count + s->config.pop3s.count > 0)
		s->pop3 = pop3_create(&(struct pop3_options){
			.hostname = s->config.hostname,
			.accounts = s->imap->dialog.accounts,
			.metrics = s->metrics,
		});
	if (s->config.jmap.count + s->config.jmap_tls.count == 0)
		return;
	unsigned parsers = threads_for_cores(s->loop_count, CORES_PER_JSON_PARSER, 2);

	if (workpool_open("json", parsers, CONNECTIONS_MAX, &s->jmap_parsers) != OK)
		log_warn("cannot start the threads that parse large JMAP requests");
	s->jmap = jmap_create(&(struct jmap_options){
		.parsers = s->jmap_parsers,
		.accounts = s->imap->dialog.accounts,
		.sieve = s->sieve,
		.relay = s->relay,
		.metrics = s->metrics,
	});
}

/* ---- life ---- */

static unsigned count_loops(const struct server *s)
{
	if (s->options.loops > 0)
		return s->options.loops;
	if (s->config.loops > 0)
		return (unsigned)s->config.loops;
	return cpus_allowed();
}

static int open_all(struct server *s)
{
	int rc = s->config.cluster.is_there ? read_cluster(s) : OK;

	if (rc == OK)
		rc = open_node(s);
	if (rc == OK)
		rc = open_loops(s);
	if (rc == OK)
		rc = server_load_tls(s, &s->config);
	if (rc == OK)
		rc = open_auth(s);
	if (rc == OK)
		rc = server_open_sieve(s);
	if (rc == OK)
		rc = server_open_relay(s);
	if (rc == OK)
		rc = open_fronts(s);
	if (rc == OK)
		rc = server_open_learner(s);
	if (rc == OK)
		rc = server_open_push(s);
	if (rc == OK)
		rc = server_open_keys(s);
	if (rc != OK)
		return rc;
	server_publish_options(s);
	process_metrics_register(s->metrics);
	encryption_metrics_register(s->metrics, &s->config);
	certificate_metrics_register(s->metrics, s->tls, &s->config);
	node_metrics_register(s->metrics, s->node, s->net);
	erasure_metrics_register(s->metrics, s->eraser);
	clock_metrics_register(s->metrics);
	scrub_metrics_register(s->metrics, s->node);
	s->cluster_metrics = cluster_metrics_new(s->metrics, s->node);
	cold_metrics_register(s->metrics, s->node);
	s->cold_check = cold_check_new(s->node);
	server_serve_packer(s);
	s->reach = reach_new(s->node);
	s->site = main_site_new(s->node, &s->config, s->metrics);
	s->account_metrics = account_metrics_new(s->metrics, s->node);
	s->queue_metrics = queue_metrics_new(s->metrics, s->node, s->account_metrics);
	open_services(s);
	server_set_limits(&s->config, s->net, s->imap);
	server_set_quotas(&s->config, s->node, s->lmtp);
	server_set_pace(&s->config, s->meters);
	server_set_memory(&s->config, s->memory);
	server_set_scrub(&s->config, s->node);
	server_set_sharing(&s->config, s->node, &s->sharing);
	server_set_retained_log(&s->config, s->node);
	server_set_erasure(&s->config, s->node);
	return server_open_ports(s);
}

int server_open(struct config *config, const struct server_options *o, struct server **ret)
{
	struct server *s = mem_zalloc(1, sizeof(*s));

	s->config = *config;
	*config = (struct config){ 0 };
	s->options = *o;
	s->metrics = metrics_create();
	s->objects = object_stores_new(s->metrics);
	cold_setup_apply(&s->config, s->objects, false);
	s->activity = activity_new();
	s->limited = limited_new();
	s->tls_hosts = tls_hosts_new();
	s->meters = meters_new(s->metrics);
	s->memory = memory_budget_new(s->metrics);
	s->loop_count = count_loops(s);
	int rc = open_all(s);
	if (rc != OK) {
		server_close(&s);
		return rc;
	}
	stores_file_update(s->config.data, &s->config);
	installation_update(&s->config);
	*ret = s;
	return OK;
}

bool server_failed(const struct server *s)
{
	return atomic_load(&s->node->disk_failure_told);
}

bool server_refused(const struct server *s)
{
	return atomic_load(&s->refused);
}

/* Signals are blocked until we are ready; the disk may have failed, too. */
static bool is_told_to_stop(void)
{
	sigset_t pending;

	return sigpending(&pending) == 0 &&
	       (sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1);
}

/* One of several may have to wait for the coordinator, and follows meanwhile: that has no limit,
 * and systemd is asked for more time again and again. Clients wait only for a usual start, and are
 * then refused, so that they try another node. */
static int wait_until_ready(const struct server *s)
{
	uint64_t begun = clock_boot_ms(), told = begun;
	bool is_refusing = false;

	while (!node_is_ready(s->node)) {
		uint64_t now = clock_boot_ms();

		if (s->node->peers == NULL && now > begun + START_LIMIT_SECONDS * 1000)
			return ERR_TIMED_OUT;
		if (s->node->peers != NULL && !is_refusing &&
		    now > begun + CLIENTS_WAIT_SECONDS * 1000) {
			is_refusing = true;
			for (unsigned i = 0; i < s->listener_count; i++)
				listener_refuse(s->listeners[i]);
		}
		if (now >= told + START_TOLD_SECONDS * 1000) {
			told = now;
			systemd_tell("EXTEND_TIMEOUT_USEC=600000000"); /* from now on */
		}
		if (is_told_to_stop())
			return server_failed(s)    ? ERR_IO
			       : server_refused(s) ? ERR_DENIED
						   : ERR_CLOSED;
		server_nap();
	}
	return OK;
}

int server_start(struct server *s)
{
	server_log_doubts(&s->config);
	int rc = server_make_console(s);

	if (rc == OK)
		rc = node_start(s->node);
	if (rc == OK)
		rc = eraser_start(s->eraser);
	s->started = rc == OK;
	for (unsigned i = 0; rc == OK && i < s->loop_count; i++)
		rc = loop_start(s->loops[i]);
	if (rc == OK)
		rc = server_open_admins(s);
	if (rc == OK) {
		main_site_update_port(s->site);
		rc = wait_until_ready(s);
	}
	if (rc == OK)
		rc = key_follower_start(s->domain_keys->follower);
	if (rc == OK)
		rc = main_site_start(s->site);
	if (rc != OK) {
		log_error("cannot start", LOG_ERR(rc));
		return rc;
	}
	server_look_at_accounts(s->node, s->auth);
	for (unsigned i = 0; i < s->listener_count; i++)
		listener_start(s->listeners[i]);
	s->ready = true;
	log_info("ready", LOG_STR("data", s->config.data), LOG_U64("loops", s->loop_count));
	systemd_tell("READY=1");
	return OK;
}

static void free_services(struct server *s)
{
	imap_service_free(&s->imap);
	lmtp_free(&s->lmtp);
	mta_free(&s->mta);
	managesieve_free(&s->managesieve);
	script_files_free(&s->script_files);
	pop3_free(&s->pop3);
	jmap_free(&s->jmap);
}

static void close_node(struct server *s)
{
	eraser_stop(s->eraser);
	clock_watch_stop(&s->clock_watch);
	backup_coverage_free(&s->backup_coverage);
	data_copy_free(&s->copy);
	node_close(&s->node);
}

void server_close(struct server **ss)
{
	struct server *s = *ss;

	if (s == NULL)
		return;
	systemd_tell("STOPPING=1");
	if (s->started && !server_failed(s) && !server_refused(s)) {
		server_finish_changes(s);
		node_hand_over_all(s->node, TEST_BOUND("TIDEMARK_RESTART_MILLISECONDS",
						       HAND_OVER_MILLISECONDS));
	}
	object_stores_stop(s->objects);
	cold_check_stop(s->cold_check);
	admin_close(&s->secure_admin);
	admin_close(&s->secure_console);
	for (unsigned i = 0; i < s->admin_count; i++)
		admin_close(&s->admins[i]);
	main_site_stop(s->site);
	console_stop(s->console);
	summary_cache_stop(s->summaries);
	domain_keys_stop(s->domain_keys);
	users_stop(s->users);
	server_stop_threads(s);
	users_close(&s->users);
	sieve_close(&s->sieve);
	relay_close(&s->relay);
	spam_learner_stop(s->learner);
	server_close_push(s);
	auth_stop(s->auth);
	workpool_close(&s->jmap_parsers);
	close_node(s);
	cold_check_free(&s->cold_check);
	eraser_free(&s->eraser);
	sweep_free(&s->erase_sweep);
	sweep_free(&s->name_sweep);
	for (size_t i = 0; i < sizeof(s->sweeps) / sizeof(s->sweeps[0]); i++)
		sweep_free(&s->sweeps[i]);
	for (unsigned i = 0; s->fronts != NULL && i < s->loop_count; i++)
		front_free(&s->fronts[i]);
	for (unsigned i = 0; s->loops != NULL && i < s->loop_count; i++)
		loop_destroy(&s->loops[i]);
	console_free(&s->console);
	summary_cache_free(&s->summaries);
	auth_free(&s->auth);
	spam_learner_free(&s->learner);
	for (unsigned i = 0; i < s->listener_count; i++)
		listener_free(&s->listeners[i]);
	net_free(&s->net);
	free_services(s);
	tls_free(&s->tls);
	domain_keys_free(&s->domain_keys);
	tls_hosts_free(&s->tls_hosts);
	activity_free(&s->activity);
	limited_free(&s->limited);
	meters_free(&s->meters);
	memory_budget_free(&s->memory);
	object_stores_free(&s->objects);
	metrics_free(&s->metrics);
	cluster_metrics_free(&s->cluster_metrics);
	reach_free(&s->reach);
	main_site_free(&s->site);
	account_metrics_free(&s->account_metrics);
	queue_metrics_free(&s->queue_metrics);
	server_free_reloaded(s);
	config_free(&s->config);
	free(s->loops);
	free(s->fronts);
	free(s);
	*ss = NULL;
}
