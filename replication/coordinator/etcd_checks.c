/* etcd_checks.c: is each member of etcd there? Etcd goes on without some of them, so that nothing
 * else notices before one too many is lost.
 *
 * The list of members is asked for every 15 s; then each member is asked to read a row, one after
 * the other, on a line of its own. One that did not answer is asked again sooner, and counts as
 * silent when it has been so for 10 s: a member that is restarted is back before that.
 *
 * How many there should be follows from the nodes, if etcd runs on their machines: one on each of
 * the first three, and five from seven machines on. Where none of its members is on a node's
 * machine, somebody else looks after it. */
#include "replication/coordinator/etcd_state.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"

#include <stdio.h>
#include <string.h>

enum {
	MEMBERS_WANTED = 3,
	MEMBERS_WANTED_OF_MANY = 5,
	MACHINES_MANY = 7,
};

/* ---- how many there should be ---- */

/* The host of "HOST:PORT". */
static struct span host_of(const char *address)
{
	const char *colon = strrchr(address, ':');

	return (struct span){ address,
			      colon == NULL ? strlen(address) : (size_t)(colon - address) };
}

const char *etcd_checks_member_at(const struct etcd *e, const char *address)
{
	const struct etcd_checks *c = &e->checks;
	struct span host = host_of(address);

	for (unsigned i = 0; i < c->count; i++)
		if (span_eq(host_of(strstr(c->members[i].url, "://") + strlen("://")), host))
			return c->members[i].url;
	return NULL;
}

/* The name of its machine, g_free(). Whatever a loopback address is called, it is this one. */
static char *machine_of(struct span host)
{
	bool loopback = span_eq(host, span_str("localhost")) || span_eq(host, span_str("[::1]")) ||
			(host.bytes > 4 && memcmp(host.at, "127.", 4) == 0);

	return loopback ? g_strdup("localhost") : g_strndup(host.at, host.bytes);
}

static unsigned members_for(unsigned machines)
{
	if (machines >= MACHINES_MANY)
		return MEMBERS_WANTED_OF_MANY;
	return machines < MEMBERS_WANTED ? machines : MEMBERS_WANTED;
}

/* 0: etcd is looked after elsewhere. Nodes that share a machine count once. */
static unsigned wanted(const struct etcd *e)
{
	GHashTable *machines = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
	GHashTableIter it;
	gpointer value;
	bool here = false;

	g_hash_table_iter_init(&it, e->nodes);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const struct node_row *row = &((const struct etcd_node *)value)->row;
		struct span host = host_of(row->address);

		if (row->state == NODE_REMOVED || host.bytes == 0)
			continue;
		here = here || etcd_checks_member_at(e, row->address) != NULL;
		if (row->state == NODE_MEMBER)
			g_hash_table_add(machines, machine_of(host));
	}
	unsigned count = g_hash_table_size(machines);
	g_hash_table_destroy(machines);
	return here ? members_for(count) : 0;
}

/* ---- what is known of them ---- */

static bool is_silent(const struct etcd *e, const struct etcd_member *m)
{
	return m->silent_since_ms != 0 &&
	       loop_now_ms(e->loop) - m->silent_since_ms >= ETCD_MEMBER_SILENT_MILLISECONDS;
}

static void tell_silence(const struct etcd *e, struct etcd_member *m)
{
	bool silent = is_silent(e, m);

	if (silent && !m->told)
		log_warn("an etcd member does not answer; if more of them are lost, failover ends. "
			 "`tidemark node status` says what to do",
			 LOG_STR("endpoint", m->url), LOG_STR("why", m->why));
	else if (!silent && m->told)
		log_info("an etcd member answers again", LOG_STR("endpoint", m->url));
	m->told = silent;
}

/* Of a machine that has just joined or left nothing is said yet: it is under way. */
static void tell_missing(struct etcd *e, unsigned members, unsigned should)
{
	struct etcd_checks *c = &e->checks;
	bool missing = members < should;

	if (missing && c->was_missing && !c->missing_told) {
		log_warn("etcd lacks a member; one of the machines that have none becomes one soon",
			 LOG_U64("members", members), LOG_U64("wanted", should));
		c->missing_told = true;
	} else if (!missing && c->missing_told) {
		log_info("etcd has all its members", LOG_U64("members", members));
		c->missing_told = false;
	}
	c->was_missing = missing;
}

static void sum(struct etcd *e)
{
	struct etcd_checks *c = &e->checks;
	unsigned silent = 0, should = wanted(e);

	for (unsigned i = 0; i < c->count; i++) {
		tell_silence(e, &c->members[i]);
		silent += c->members[i].told;
	}
	tell_missing(e, c->voters, should);
	pthread_mutex_lock(&e->mutex);
	e->status.members = c->voters;
	e->status.members_wanted = should;
	e->status.members_silent = silent;
	pthread_mutex_unlock(&e->mutex);
}

/* ---- asking them ---- */

static void ask_next(struct etcd *e);

static void ended(struct etcd_call *call)
{
	struct etcd_checks *c =
		(struct etcd_checks *)(void *)((char *)call - offsetof(struct etcd_checks, call));
	struct etcd *e = c->e;
	struct etcd_member *m = &c->members[c->at];

	if (call->status == 200) {
		m->silent_since_ms = 0;
	} else {
		if (m->silent_since_ms == 0)
			m->silent_since_ms = loop_now_ms(e->loop);
		snprintf(m->why, sizeof(m->why), "%s",
			 call->status == 0 ? call->why : "it has no leader");
		c->due_ms = loop_now_ms(e->loop) + ETCD_MEMBER_AGAIN_MILLISECONDS;
	}
	c->at++;
	ask_next(e);
}

/* The line is closed after each: the next one is to another member. */
static void ask_next(struct etcd *e)
{
	struct etcd_checks *c = &e->checks;

	etcd_wire_drop(c->wire);
	c->running = c->at < c->count;
	if (!c->running) {
		sum(e);
		return;
	}
	snprintf(c->url, sizeof(c->url), "%s/v3/kv/range", c->members[c->at].url);
	c->call.url = c->url;
	c->call.body = buf_span(&c->body);
	c->call.limit_ms = ETCD_ANSWER_MAX_MILLISECONDS;
	c->call.reply_max_bytes = ETCD_ANSWER_MAX_BYTES;
	c->call.may_connect = true;
	c->call.ended = ended;
	etcd_wire_start(c->wire, &c->call);
}

static struct etcd_member keep(const struct etcd_checks *c, const char *url)
{
	struct etcd_member m = { 0 };

	for (unsigned i = 0; i < c->count; i++)
		if (strcmp(c->members[i].url, url) == 0)
			return c->members[i];
	snprintf(m.url, sizeof(m.url), "%s", url);
	return m;
}

void etcd_checks_begin(struct etcd *e, const struct etcd_members *members)
{
	struct etcd_member next[ETCD_ENDPOINTS_MAX];
	struct etcd_checks *c = &e->checks;
	unsigned count = 0;

	if (c->running)
		return; /* the last ones are still being asked */
	for (size_t i = 0; i < members->count; i++)
		if (etcd_endpoint_is_good(members->urls[i], &e->options.tls))
			next[count++] = keep(c, members->urls[i]);
	memcpy(c->members, next, count * sizeof(next[0]));
	c->count = count;
	c->voters = (unsigned)members->voters;
	c->at = 0;
	c->e = e;
	if (c->wire == NULL) {
		c->wire = etcd_wire_new(e->loop, &e->options.tls);
		etcd_put_range(&c->body, &(struct etcd_range){ .key = buf_span(&e->key_meta) });
	}
	ask_next(e);
}

void etcd_checks_tick(struct etcd *e, uint64_t now_ms)
{
	struct etcd_checks *c = &e->checks;

	if (now_ms < c->due_ms || c->running)
		return;
	c->due_ms = now_ms + ETCD_MEMBERS_MILLISECONDS;
	etcd_members_ask(e);
}

void etcd_checks_forget(struct etcd *e)
{
	struct etcd_checks *c = &e->checks;

	etcd_wire_free(&c->wire);
	buf_free(&c->call.reply);
	buf_free(&c->body);
	*c = (struct etcd_checks){ 0 };
}
