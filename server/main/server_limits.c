#include "server/main/server_limits.h"

#include "replication/node.h"
#include "server/auth/administrators.h"
#include "server/auth/auth.h"
#include "server/config/network.h"
#include "server/dialog/account_sessions.h"
#include "server/dialog/meters.h"
#include "server/imap/session/session.h"
#include "server/lmtp/lmtp.h"
#include "server/main/process_memory.h"
#include "server/net/net.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/memory_budget.h"
#include "storage/change/logins.h"
#include "storage/change/sharing.h"
#include "storage/erase/eraser.h"
#include "storage/log/log_budget.h"
#include "storage/scrub/scrubber.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>
#include <string.h>

/* Returns how many. */
static size_t read_networks(const struct config_strings *from, struct network to[CONFIG_LIST_MAX])
{
	assert(from->count <= CONFIG_LIST_MAX);
	for (size_t i = 0; i < from->count; i++) {
		int rc = network_parse(span_str(from->at[i]), &to[i]);
		assert(rc == OK); /* the configuration was checked */
	}
	return from->count;
}

static void set_proxies(const struct config *c, struct net *net)
{
	struct network networks[CONFIG_LIST_MAX];
	uint16_t ports[CONFIG_LIST_MAX];
	size_t count = read_networks(&c->proxy.networks, networks);

	for (size_t i = 0; i < c->proxy.ports.count; i++)
		ports[i] = (uint16_t)strtoul(c->proxy.ports.at[i], NULL, 10);
	net_set_proxies(net, networks, count, ports, c->proxy.ports.count);
}

void server_set_limits(const struct config *c, struct net *net, const struct imap_service *imap)
{
	struct network trusted[CONFIG_LIST_MAX];
	size_t count = read_networks(&c->limits.trusted, trusted);

	net_set_limits(net, c->limits.connections, c->limits.connections_per_address);
	net_set_strangers(net, c->limits.connections_before_login);
	net_set_trusted(net, trusted, count);
	set_proxies(c, net);
	account_sessions_set_max(imap->dialog.accounts, c->limits.sessions_per_account);
	administrators_set(imap->administrators, c->auth.administrators.at,
			   c->auth.administrators.count);
}

void server_set_memory(const struct config *c, struct memory_budget *b)
{
	enum { AUTOMATIC_PARTS = 4, AUTOMATIC_MIN_BYTES = ACCOUNT_MEMORY_MAX_BYTES / 2 * 5 };
	enum { REQUEST_BYTES = 1024 * 1024 };
	uint64_t bytes = c->memory.clients_bytes;

	if (bytes == 0) {
		bytes = process_memory_max_bytes() / AUTOMATIC_PARTS;
		bytes = MAX(bytes, AUTOMATIC_MIN_BYTES);
	}
	/* JMAP holds a whole message in memory to parse or to send it. The rest is for the
	 * request. */
	uint64_t message_bytes = c->limits.message_bytes + REQUEST_BYTES;

	memory_budget_set_limits(b, bytes, MAX(message_bytes, ACCOUNT_MEMORY_MAX_BYTES));
}

void server_set_quotas(const struct config *c, struct node *n, struct lmtp *l)
{
	const uint64_t said[QUOTA_RESOURCES] = { [QUOTA_BYTES] = c->quota.bytes,
						 [QUOTA_MESSAGES] = c->quota.messages,
						 [QUOTA_MAILBOXES] = c->quota.mailboxes };
	struct quota q;

	for (int i = 0; i < QUOTA_RESOURCES; i++)
		q.limit[i] = said[i] == 0 ? QUOTA_NONE : said[i];
	quota_presets_set(&n->quotas, &q);
	uint64_t upload_bytes = c->limits.message_bytes + MESSAGE_CHUNK_BYTES - 1;

	upload_bytes -= upload_bytes % MESSAGE_CHUNK_BYTES; /* uploads count in whole chunks */
	atomic_store(&n->upload_quota_bytes,
		     MAX(c->quota.upload_bytes, UPLOADS_AT_ONCE * upload_bytes));
	lmtp_set_over_quota(l, c->delivery.over_quota == CONFIG_OVER_QUOTA_DEFER);
}

void server_set_pace(const struct config *c, struct meters *m)
{
	meters_set_limits(m, &(struct meter_limits){ c->limits.commands, c->limits.traffic });
}

void server_set_scrub(const struct config *c, struct node *n)
{
	scrubber_set_limits(n->scrubber,
			    &(struct scrub_limits){ c->scrub.period_ms, c->scrub.bytes_per_second,
						    (unsigned)c->scrub.cpu_percent });
}

void server_set_sharing(const struct config *c, struct node *n, struct sharing_rules *rules)
{
	*rules = (struct sharing_rules){
		.accounts = c->sharing.accounts.at,
		.account_count = c->sharing.accounts.count,
		.anyone = c->sharing.anyone == CONFIG_ANYONE_EVERYBODY,
		.mailboxes = c->sharing.mailboxes,
	};
	atomic_store(&n->history_days, (unsigned)c->history.days);
	atomic_store(&n->history_subjects, c->history.subjects);
	atomic_store(&n->sharing, rules);
	atomic_store(&n->own_seen, c->sharing.seen == CONFIG_SEEN_OWN);
}

void server_set_retained_log(const struct config *c, struct node *n)
{
	log_budget_set(n->db->log,
		       (struct log_budget){ (unsigned)c->retained_log_percent,
					    c->retained_log_bytes, c->retained_log_entries });
}

void server_set_erasure(const struct config *c, struct node *n)
{
	const struct erasure_settings s = {
		.deadline_seconds = (int64_t)(c->erasure.deadline_ms / 1000),
		.includes_messages = c->erasure.messages,
		.bytes_per_second = c->erasure.bytes_per_second,
	};

	eraser_configure(n->eraser, &s);
	atomic_store(&n->erases_messages, s.includes_messages);
	atomic_store(&n->history_max_seconds, erasure_history_seconds(&s));
}

/* ---- unknown accounts ---- */

enum { LOOK_AT_EACH = 64, LOOK_AT_MAX = 8192 }; /* accounts: of a partition, in all */

struct look {
	struct auth_seen seen[LOOK_AT_MAX]; /* owns the hashes */
	size_t count;
	size_t of_partition;
};

static void look_at_apps(struct auth_seen *s, const Tm__AccountRow *row)
{
	for (size_t i = 0; i < row->n_app_passwords; i++)
		if (logins_is_from_elsewhere(row->app_passwords[i]->hash) && s->apps++ == 0)
			s->app = g_strdup(row->app_passwords[i]->hash);
}

static int look_at(void *data, const Tm__AccountRow *row)
{
	struct look *l = data;

	if (l->of_partition++ == LOOK_AT_EACH || l->count == LOOK_AT_MAX)
		return ERR_TOO_BIG; /* ends the walk */
	if (row->n_verifiers == 0 && row->hash[0] == '\0')
		return OK;
	struct auth_seen *s = &l->seen[l->count++];
	if (row->n_verifiers > 0)
		s->iterations = row->verifiers[0]->iterations;
	else
		s->hash = g_strdup(row->hash);
	look_at_apps(s, row);
	return OK;
}

static int compare(const void *a, const void *b)
{
	const struct auth_seen *x = a, *y = b;

	if (x->hash != NULL && y->hash != NULL)
		return strcmp(x->hash, y->hash);
	return (x->iterations > y->iterations) - (x->iterations < y->iterations);
}

/* Names fall into partitions by their hash: the first of each are like all others. */
void server_look_at_accounts(const struct node *n, struct auth *a)
{
	struct look *l = mem_zalloc(1, sizeof(*l));
	struct store_snapshot *s = NULL;
	struct arena rows;
	int rc = store_snapshot_open(n->db->store, &s);

	arena_init(&rows);
	for (unsigned i = 0; i < n->partition_count && (rc == OK || rc == ERR_TOO_BIG); i++) {
		l->of_partition = 0;
		rc = store_accounts(s, (partition_id){ (uint16_t)i }, &rows, look_at, l);
	}
	if (rc != OK && rc != ERR_TOO_BIG)
		log_warn("cannot read the password settings of existing accounts", LOG_ERR(rc));
	qsort(l->seen, l->count, sizeof(l->seen[0]), compare);
	auth_set_seen(a, l->seen, l->count);
	for (size_t i = 0; i < l->count; i++) {
		g_free((char *)(uintptr_t)l->seen[i].hash);
		g_free((char *)(uintptr_t)l->seen[i].app);
	}
	arena_free(&rows);
	store_snapshot_close(&s);
	free(l);
}
