/* ldap_source.c: passes questions to the servers of an LDAP directory.
 *
 *	the thread of users.c -> a worker with its link -> ldap_lookup() -> back to that thread
 *
 * libldap blocks, so a few workers keep one connection each. All use the same server until it
 * fails, and then the next. Each server but the last gets an equal part of the timeout, so a client
 * still gets its answer in time when one is frozen. The probe of users.c always begins with the
 * first server, and the others follow it there.
 *
 * A server that reports "no entry" and has none of the witnesses (witnesses.h) has failed too. */
#include "server/users/ldap_filter.h"
#include "server/users/ldap_identity.h"
#include "server/users/ldap_lookup.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/first_line.h"
#include "storage/base/limits.h"
#include "storage/base/log_limit.h"
#include "storage/base/logfmt.h"
#include "storage/base/workpool.h"

#include <assert.h>
#include <stdatomic.h>

enum { LDAP_WORKERS = 8 };
/* For this long after a server was believed, logins search for no witness, because the time for
 * that would reveal unknown names. The probe renews it. */
enum { BELIEF_MILLISECONDS = 15000 };

static const struct fair_limits worker_limits = {
	.lanes[FAIR_RESERVED] = { .capacity = LDAP_WORKERS },
	.lanes[FAIR_UNVERIFIED] = { .capacity = LDAP_WORKERS },
	.lanes[FAIR_FAILING] = { .capacity = LDAP_WORKERS * 3 / 4 },
};

struct ldap_source {
	/* Fixed. */
	struct users *users;
	struct inbox *inbox;
	const struct ldap_options *options;
	uint64_t timeout_ms;
	char *password;
	struct ldap_service *service;
	struct workpool *pool;
	struct ldap_refusals *refusals;
	struct witnesses *witnesses;
	struct gauge *failing; /* may be NULL */

	/* Shared. */
	_Atomic size_t current_server;
	_Atomic uint64_t *believed_until_ms; /* for each server */
	_Atomic enum directory_state state;
	_Atomic bool is_stopping;

	struct ldap_worker {
		struct ldap_link *link;
		struct log_limit log_limit;
	} workers[LDAP_WORKERS];

	/* The thread of users.c only. */
	struct log_limit log_limit;
};

struct ldap_job {
	struct job job; /* first */
	struct message back;
	struct ldap_source *source;
	struct ask *question;
	uint64_t until_ms;
	struct ldap_finding finding;
	size_t server;      /* the one that was asked last */
	bool is_doubted;    /* a server had no witness */
	size_t unreachable; /* the number of servers to which no connection was possible */
};

/* ---- on a worker ---- */

static bool has_time_left(const struct ldap_source *s, uint64_t deadline_ms)
{
	return !atomic_load(&s->is_stopping) && clock_boot_ms() < deadline_ms;
}

static bool reports_absence(const struct ldap_job *j)
{
	const struct ldap_finding *f = &j->finding;
	const struct entry_list *wanted = j->question->wanted;
	bool wants_id = false;

	if (f->entries == NULL)
		return f->said == USERS_NO && f->name == NULL && f->flaw == NULL;
	for (size_t i = 0; i < wanted->entries->len; i++) {
		if (entry_list_find(f->entries, entry_list_at(wanted, i)->id) != NULL)
			return false;
		wants_id = wants_id || entry_list_at(wanted, i)->id[0] != '\0';
	}
	return wants_id || f->entries->entries->len == 0;
}

/* Returns LDAP_NO_SUCH_OBJECT if the server is not believed. */
static int check_absence(struct ldap_job *j, struct ldap_link *link)
{
	const struct ask *q = j->question;
	_Atomic uint64_t *believed_until_ms = &j->source->believed_until_ms[j->server];
	bool is_login = q->client.lane != FAIR_RESERVED && q->about != USERS_ENTRIES;

	if (!reports_absence(j) || q->trusts_absence ||
	    (is_login && clock_boot_ms() < atomic_load(believed_until_ms)))
		return LDAP_SUCCESS;
	struct entry_list *others = witnesses_except(j->source->witnesses, q->account);
	bool has_witness = true;
	int rc = LDAP_SUCCESS;

	if (others->entries->len > 0)
		rc = ldap_identity_has_any(link, j->source->options, others, &has_witness);
	atomic_store(believed_until_ms, has_witness ? clock_boot_ms() + BELIEF_MILLISECONDS : 0);
	entry_list_unref(&others);
	if (has_witness)
		return LDAP_SUCCESS;
	ldap_finding_clear(&j->finding);
	if (rc != LDAP_SUCCESS)
		return rc;
	j->is_doubted = true;
	return ldap_link_distrust(link, "it has none of the entries that accounts are bound to");
}

/* A broken connection is replaced once, because servers close idle ones. */
static bool ask_ldap_server(struct ldap_job *j, struct ldap_link *link, const char *url,
			    uint64_t deadline_ms)
{
	for (int tries = 0; tries < 2 && has_time_left(j->source, deadline_ms); tries++) {
		if (ldap_link_open(link, url) != LDAP_SUCCESS) {
			j->unreachable++;
			return false;
		}
		int rc = ldap_lookup(link, j->source->options, j->source->refusals, j->question,
				     &j->finding);

		if (rc == LDAP_SUCCESS)
			rc = check_absence(j, link);
		if (rc >= 0)
			return rc == LDAP_SUCCESS;
		ldap_link_close(link);
	}
	return false;
}

static void log_failed_server(struct ldap_worker *w, const char *url, uint64_t deadline_ms)
{
	uint64_t now = clock_boot_ms(), left_out = 0;

	if (log_limit_allows(&w->log_limit, now, &left_out))
		log_warn(
			"no answer from an LDAP server", LOG_STR("url", url),
			LOG_STR("why", now >= deadline_ms ? "timeout" : ldap_link_failure(w->link)),
			LOG_LEFT_OUT(left_out));
}

static void ask_ldap_servers(struct ldap_job *j, struct ldap_worker *w)
{
	struct ldap_source *s = j->source;
	size_t count = s->options->server_count;
	size_t first = ask_is_probe(j->question) ? 0 : atomic_load(&s->current_server);

	for (size_t i = 0;
	     i < count && has_time_left(s, j->until_ms) && !ldap_service_is_paused(s->service);
	     i++) {
		size_t server = (first + i) % count;
		const char *url = s->options->servers[server];
		uint64_t share_end_ms = clock_boot_ms() + s->timeout_ms / count;
		uint64_t deadline_ms = i + 1 < count ? MIN(share_end_ms, j->until_ms) : j->until_ms;

		ldap_link_set_deadline(w->link, deadline_ms);
		j->server = server;
		bool has_answered = ask_ldap_server(j, w->link, url, deadline_ms);

		if (has_answered && ask_is_probe(j->question))
			atomic_store(&s->current_server, server);
		if (has_answered || atomic_load(&s->is_stopping))
			return;
		log_failed_server(w, url, deadline_ms);
		(void)atomic_compare_exchange_strong(&s->current_server, &server,
						     (server + 1) % count);
	}
}

static void run_ldap_job(struct job *job, unsigned worker)
{
	struct ldap_job *j = (struct ldap_job *)job;
	struct ldap_source *s = j->source;

	assert(worker < LDAP_WORKERS);
	ask_ldap_servers(j, &s->workers[worker]);
	ldap_link_set_deadline(s->workers[worker].link, UINT64_MAX);
	inbox_force_one(s->inbox, &j->back); /* the number of questions bounds them */
}

/* ---- on the thread of users.c ---- */

static void answer_with_finding(struct ldap_job *j)
{
	const struct ldap_source *s = j->source;
	const struct users_server server = { s->options->servers[j->server], j->server == 0 };
	struct ldap_finding *f = &j->finding;
	struct ask *q = j->question;

	if (f->id != NULL && q->about != USERS_ADDRESS) /* that search reads no status */
		users_record_disabled(
			s->users, q,
			&(struct user_status){ f->name, f->id, server, f->is_disabled });
	if (f->said == USERS_YES)
		q->entry = g_steal_pointer(&f->id);
	if (f->entries != NULL)
		f->entries->server = server;
	q->entries = g_steal_pointer(&f->entries);
	q->why = g_strdup(f->why);
	q->groups = g_steal_pointer(&f->groups);
	q->answer.quota = f->quota;
	users_answer(s->users, q, f->said, f->name);
}

static void finish_ldap_job(struct message *m, void *receiver)
{
	struct ldap_job *j = (struct ldap_job *)((char *)m - offsetof(struct ldap_job, back));
	struct ldap_source *s = j->source;
	struct ldap_finding *f = &j->finding;
	struct ask *q = j->question;
	uint64_t left_out = 0;

	(void)receiver;
	if (f->flaw != NULL && log_limit_allows(&s->log_limit, clock_boot_ms(), &left_out))
		log_warn("an entry in the LDAP directory needs a correction",
			 LOG_STR("account", q->account), LOG_STR("why", f->flaw),
			 LOG_LEFT_OUT(left_out));
	bool is_failing = f->said == USERS_UNAVAILABLE && f->flaw == NULL;

	if (s->failing != NULL)
		gauge_set(s->failing, is_failing);
	q->answer.is_doubted = is_failing && j->is_doubted;
	atomic_store(&s->state, q->answer.is_doubted ? DIRECTORY_IS_DOUBTED
				: is_failing         ? DIRECTORY_FAILS
						     : DIRECTORY_ANSWERS);
	if (f->said == USERS_UNAVAILABLE)
		users_unanswered(s->users, q, j->unreachable == s->options->server_count);
	else
		answer_with_finding(j);
	ldap_finding_clear(f);
	g_free(j);
}

void ldap_source_start(struct ldap_source *s, struct ask *q)
{
	struct ldap_job *j = g_new(struct ldap_job, 1);

	*j = (struct ldap_job){ .job.run = run_ldap_job,
				.back.deliver = finish_ldap_job,
				.source = s,
				.question = q,
				.until_ms = clock_boot_ms() + users_patience_ms(s->timeout_ms) };
	ldap_finding_clear(&j->finding);
	if (workpool_offer_for(s->pool, &j->job, q->client) != OK)
		finish_ldap_job(&j->back, NULL);
}

struct witnesses *ldap_source_witnesses(const struct ldap_source *s)
{
	return s->witnesses;
}

enum directory_state ldap_source_state(const struct ldap_source *s)
{
	return atomic_load(&s->state);
}

void ldap_source_run(struct ldap_source *s)
{
	uint64_t now = atomic_load(&s->is_stopping) ? UINT64_MAX : clock_boot_ms();

	for (size_t i = 0; i < LDAP_WORKERS; i++)
		ldap_link_enforce(s->workers[i].link, now);
}

void ldap_source_stop(struct ldap_source *s)
{
	atomic_store(&s->is_stopping, true);
	ldap_source_run(s);
}

/* ---- on the main thread ---- */

static int refuse_ldap_option(struct buf *why, const char *option, const char *flaw)
{
	if (flaw == NULL)
		return OK;
	buf_printf(why, "%s %s", option, flaw);
	return ERR_BAD_INPUT;
}

/* *ret_password always needs g_free(). */
static int load_ldap_options(const struct ldap_options *o, char **ret_password, struct buf *why)
{
	int rc = refuse_ldap_option(why, "ldap.filter", ldap_filter_user_flaw(o->filter));

	if (rc == OK && o->group_filter != NULL)
		rc = refuse_ldap_option(why, "ldap.group-filter",
					ldap_filter_groups_flaw(o->group_filter));
	if (rc == OK && o->bind_dn != NULL)
		rc = first_line_read(o->password_file, ret_password, why);
	if (rc == OK && o->bind_dn != NULL && (*ret_password)[0] == '\0')
		rc = refuse_ldap_option(why, "ldap.password-file", "has an empty first line");
	return rc;
}

int users_check_ldap(const struct ldap_options *o, struct buf *why)
{
	g_autofree char *password = NULL;

	return load_ldap_options(o, &password, why);
}

int ldap_source_open(struct users *u, struct inbox *inbox, const struct users_options *o,
		     struct ldap_source **ret, struct buf *why)
{
	struct ldap_source *s = g_new(struct ldap_source, 1);

	assert(o->ldap.server_count > 0);
	*s = (struct ldap_source){
		.users = u, .inbox = inbox, .options = &o->ldap, .timeout_ms = o->timeout_ms
	};
	s->refusals = ldap_refusals_new();
	s->witnesses = witnesses_new();
	s->believed_until_ms = g_new0(_Atomic uint64_t, o->ldap.server_count);
	s->failing = metrics_gauge(o->metrics, "tidemark_ldap_failing", NULL,
				   "1 if no LDAP server has answered the node's last request. A "
				   "node sends at least one every five seconds.");
	s->service = ldap_service_new();
	int rc = load_ldap_options(s->options, &s->password, why);

	for (size_t i = 0; rc == OK && i < LDAP_WORKERS; i++)
		s->workers[i].link = ldap_link_new(s->options, s->password, s->service);
	if (rc == OK)
		rc = workpool_open("ldap", LDAP_WORKERS, OUTSIDE_WAITING_MAX, &s->pool);
	if (rc != OK) {
		ldap_source_free(&s);
		return rc;
	}
	workpool_share_threads(s->pool, &worker_limits);
	*ret = s;
	return OK;
}

void ldap_source_free(struct ldap_source **s)
{
	if (*s == NULL)
		return;
	workpool_close(&(*s)->pool);
	for (size_t i = 0; i < LDAP_WORKERS; i++)
		ldap_link_free(&(*s)->workers[i].link);
	ldap_refusals_free(&(*s)->refusals);
	witnesses_free(&(*s)->witnesses);
	g_free((*s)->believed_until_ms);
	g_free((*s)->password);
	ldap_service_free(&(*s)->service);
	g_clear_pointer(s, g_free);
}
