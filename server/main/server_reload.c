/* server_reload.c: applies the reloadable options, at the start and at each reload. */
#include "replication/packer/packer.h"
#include "replication/partition/peers.h"
#include "server/auth/auth.h"
#include "server/config/brand.h"
#include "server/front/front.h"
#include "server/main/cluster.h"
#include "server/main/cold_setup.h"
#include "server/main/process_memory.h"
#include "server/main/server_limits.h"
#include "server/main/server_private.h"
#include "server/main/stores_file.h"
#include "server/status/systemd.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"

#include <stdlib.h>
#include <string.h>

struct auth_options server_auth_options(const struct server *s, const struct config *c)
{
	struct auth_options o = {
		.mechanisms = (unsigned)c->auth.mechanisms,
		.plaintext_on_loopback = c->auth.plaintext_on_loopback,
		.iterations = (uint32_t)c->auth.iterations,
		.min_password_length = (unsigned)c->auth.min_password_length,
		.failure_delay_ms = c->auth.failure_delay_ms,
		.failure_delay_max_ms = c->auth.failure_delay_max_ms,
		.masters = c->auth.masters.at,
		.master_count = c->auth.masters.count,
		.users = s->users,
		.newcomers = c->users.create,
		.records_logins = true,
		.cores = s->loop_count,
		.memory_bytes = process_memory_max_bytes(),
		.metrics = s->metrics,
	};

	return o;
}

void server_log_doubts(const struct config *c)
{
	const char *logo_fault = brand_logo_fault(c);

	if (logo_fault != NULL)
		log_warn("the web console cannot show brand.logo", LOG_STR("why", logo_fault));
	for (size_t start = 0, i = 0; i < c->doubts.bytes; i++) {
		if (c->doubts.at[i] != '\n')
			continue;
		log_warn("a value in the configuration is probably a mistake",
			 LOG_SPAN("why", span_of(c->doubts.at + start, i - start)));
		start = i + 1;
	}
}

static void say_changes(const struct server *s, const struct config *next)
{
	struct buf lines = { 0 };

	if (config_reload_check(&s->config, next, &lines) > 0)
		log_warn("some changed options take effect only after a restart",
			 LOG_SPAN("options", buf_span(&lines)));
	buf_free(&lines);
}

/* What other nodes say is opened with the new keys from now on, and ours sealed with the first. */
static void reload_keys(struct server *s, const struct config *next)
{
	struct buf errors = { 0 };
	struct seal_keys keys;
	unsigned generation;

	if (s->node->peers == NULL || !next->cluster.is_there)
		return;
	if (cluster_keys(next, &keys, &generation, &errors) == OK) {
		peers_set_keys(s->node->peers, &keys);
		memcpy(s->cluster_key, keys.at[0].key, sizeof(s->cluster_key));
		if (s->config.cluster.etcd_plain_http)
			auth_set_session_key(s->auth, keys.at[0].key);
		atomic_store(&s->keys, generation * 16ull + keys.count);
		log_info("cluster keys reloaded", LOG_U64("keys", keys.count));
	} else {
		log_error("cannot reload the cluster keys; keeping the current ones",
			  LOG_SPAN("why", buf_span(&errors)));
	}
	explicit_bzero(&keys, sizeof(keys));
	buf_free(&errors);
}

static void reload_scripts(struct server *s, const struct config *next)
{
	struct buf why = { 0 };

	if (server_read_scripts(s, next, &why) != OK)
		log_error("cannot reload the Sieve scripts; keeping the current ones",
			  LOG_SPAN("why", buf_span(&why)));
	buf_free(&why);
}

/* Takes `next` over. */
static void use_reloaded(struct server *s, const struct config *next)
{
	struct reloaded *r = mem_zalloc(1, sizeof(*r));

	r->config = *next;
	r->before = s->reloaded;
	config_keep_started(&s->config, &r->config);
	s->reloaded = r;
	server_set_scrub(&r->config, s->node);
	server_set_sharing(&r->config, s->node, &r->sharing);
	server_set_retained_log(&r->config, s->node);
	server_set_erasure(&r->config, s->node);
	for (unsigned i = 0; i < s->loop_count; i++)
		front_set_config(s->fronts[i], &r->config);
}

void server_free_reloaded(struct server *s)
{
	while (s->reloaded != NULL) {
		struct reloaded *r = s->reloaded;

		s->reloaded = r->before;
		config_free(&r->config);
		free(r);
	}
}

void server_reload(struct server *s, const char *file)
{
	struct config next;
	struct buf errors = { 0 };

	systemd_tell("RELOADING=1");
	if (config_load(file, &next, &errors) != OK) {
		log_error("cannot reload the configuration; keeping the current one",
			  LOG_SPAN("why", buf_span(&errors)));
	} else {
		struct auth_options o = server_auth_options(s, &next);

		say_changes(s, &next);
		server_log_doubts(&next);
		log_set_level((enum log_level)next.log.level);
		auth_reload(s->auth, &o);
		server_set_limits(&next, s->net, s->imap);
		server_set_quotas(&next, s->node, s->lmtp);
		server_set_pace(&next, s->meters);
		server_set_memory(&next, s->memory);
		server_look_at_accounts(s->node, s->auth);
		reload_keys(s, &next);
		reload_scripts(s, &next);
		cold_setup_apply(&next, s->objects, true);
		stores_file_update(s->config.data, &next);
		int tls = server_load_tls(s, &next);
		if (tls == OK) /* else the certificate is bad, or its key not there yet */
			server_renew_admin(s, &next);
		use_reloaded(s, &next);
		packer_configure(s->node->packer);
		if (tls == OK)
			log_info("reloaded", file == NULL ? LOG_END : LOG_STR("file", file));
	}
	buf_free(&errors);
	systemd_tell("READY=1");
}
