/* users.c: the thread that asks, and the way of a question from source to source. */
#include "server/users/login_cache.h"
#include "server/users/silence.h"
#include "server/users/users_private.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/first_line.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"
#include "storage/base/wipe.h"

#include <assert.h>
#include <glib.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum source {
	SOURCE_LDAP, /* before Dovecot, which grants access to the accounts that it does not know */
	SOURCE_DOVECOT,
	SOURCE_DOVECOT_FIND,
	SOURCE_KEYS,
	SOURCE_KEYS_URL,
	SOURCE_HTTP,
	SOURCES
};
enum { LOOK_MILLISECONDS = 250, WAITS_MAX = 2, LDAP_PROBE_MILLISECONDS = 5000 };
enum { US_PER_MS = 1000, MS_PER_SECOND = 1000 };

static const struct fair_limits question_limits = {
	.lanes[FAIR_RESERVED] = { .capacity = OUTSIDE_WAITING_MAX },
	.lanes[FAIR_UNVERIFIED] = { .capacity = OUTSIDE_WAITING_MAX },
	.lanes[FAIR_FAILING] = { .capacity = OUTSIDE_WAITING_MAX },
};

struct users {
	/* Fixed. */
	struct users_options options;
	pthread_t thread;
	CURLM *multi;

	/* Shared. */
	_Atomic unsigned asked; /* questions that are not answered */
	_Atomic bool closing;
	struct inbox new;

	/* The thread's. */
	struct fair_pool *questions;
	struct ldap_source *ldap;
	struct dovecot_auth *dovecot, *dovecot_find;
	struct http_source *http;
	struct token_keys *keys;
	struct key_source *key_source;
	struct login_cache *cache;
	struct login_cache *quota_cache; /* a cached password implies a name, but no quota */
	struct login_cache *address_cache;
	struct silence silence[SOURCES];
	GQueue in_line; /* questions whose askers still wait, the oldest first */
	uint64_t next_probe_ms;
	char *client_secret;
	struct counter *said[USERS_UNAVAILABLE + 1];
};

/* ---- which source knows what ---- */

static bool knows(const struct users_options *o, enum source s, enum users_about about)
{
	switch (s) {
	case SOURCE_LDAP:
		return about != USERS_TOKEN && o->ldap.server_count > 0 &&
		       (about != USERS_ADDRESS || o->ldap.address_attribute_count > 0);
	case SOURCE_DOVECOT: return about == USERS_PASSWORD && o->dovecot != NULL;
	case SOURCE_DOVECOT_FIND:
		return (about == USERS_NAME || about == USERS_ACCESS) && o->dovecot_find != NULL;
	case SOURCE_KEYS: return about == USERS_TOKEN && o->token_keys != NULL;
	case SOURCE_KEYS_URL: return about == USERS_TOKEN && o->keys_url != NULL;
	case SOURCE_HTTP:
		return (about == USERS_PASSWORD && o->http != NULL) ||
		       (about == USERS_TOKEN && o->token_url != NULL);
	case SOURCES: break;
	}
	return false;
}

bool users_know(const struct users *u, enum users_about about)
{
	for (enum source s = 0; s < SOURCES; s++)
		if (knows(&u->options, s, about))
			return true;
	return false;
}

bool users_have_directory(const struct users *u)
{
	return u->options.ldap.server_count > 0;
}

struct witnesses *users_witnesses(const struct users *u)
{
	return ldap_source_witnesses(u->ldap);
}

enum directory_state users_directory_state(const struct users *u)
{
	return ldap_source_state(u->ldap);
}

/* ---- the end of a question ---- */

static void ask_free(struct ask *q)
{
	buf_wipe(&q->secret);
	g_free(q->account);
	g_free(q->address);
	g_free(q->bound_entry);
	g_free(q->called);
	g_free(q->why);
	g_strfreev(q->groups);
	g_free(q->early_called);
	g_free(q->early_entry);
	g_free(q->entry);
	entry_list_unref(&q->wanted);
	entry_list_unref(&q->entries);
	g_free(q->status.account);
	g_free(q->status.entry);
	free(q);
}

static void deliver(struct message *m, void *receiver)
{
	struct ask *q = (struct ask *)m;

	(void)receiver;
	q->answer.account = q->called == NULL ? q->account : q->called;
	q->answer.why = q->why;
	q->answer.groups = q->groups;
	q->answer.entry = q->entry;
	q->answer.entries = q->entries;
	if (q->record_status != NULL)
		q->record_status(q->asker.loop, &q->status);
	if (!q->told)
		q->asker.done(q->asker.data, &q->answer);
	ask_free(q);
}

static void drop(struct message *m)
{
	struct ask *q = (struct ask *)m;

	if (!q->told)
		q->asker.gone(q->asker.data);
	ask_free(q);
}

static void leave_line(struct users *u, struct ask *q)
{
	if (q->in_line.data != NULL)
		g_queue_unlink(&u->in_line, &q->in_line);
	q->in_line.data = NULL;
}

static void end(struct users *u, struct ask *q, enum users_said said)
{
	fair_release(u->questions, &q->share, 1);
	if (ask_is_probe(q)) {
		u->next_probe_ms = clock_boot_ms() + LDAP_PROBE_MILLISECONDS;
		atomic_fetch_sub(&u->asked, 1);
		ask_free(q);
		return;
	}
	q->answer.said = said;
	if (u->said[said] != NULL)
		counter_add(u->said[said], 1);
	atomic_fetch_sub(&u->asked, 1);
	q->back = (struct message){ .deliver = deliver, .drop = drop };
	inbox_force_one(loop_inbox(q->asker.loop), &q->back); /* users.asked bounds them */
}

/* ---- what is remembered ---- */

static struct login login_of(const struct ask *q)
{
	return (struct login){ .account = q->account,
			       .secret = q->about == USERS_PASSWORD ? ask_secret(q)
								    : (struct span){ 0 },
			       .service = q->service,
			       .address = q->address,
			       .secured = q->secured };
}

static struct login_cache *cache_for(const struct users *u, const struct ask *q)
{
	if (q->about == USERS_ADDRESS)
		return u->address_cache;
	return q->wants_quota ? u->quota_cache : u->cache;
}

/* A token may expire or be revoked at any moment: it is asked for each time. */
static bool is_cacheable(const struct ask *q)
{
	return q->about != USERS_TOKEN && q->about != USERS_ACCESS && q->about != USERS_ENTRIES;
}

static enum cached look(struct users *u, const struct ask *q, struct login_said *ret)
{
	const struct login l = login_of(q);

	if (!is_cacheable(q) || q->answer.is_doubted)
		return CACHED_NOT;
	return login_cache_look(cache_for(u, q), &l, clock_boot_ms(), ret);
}

static void remember(struct users *u, const struct ask *q, enum users_said said)
{
	const struct login l = login_of(q);
	const struct login_said right = { q->called == NULL ? q->account : q->called,
					  q->answer.mail_elsewhere,
					  q->answer.quota,
					  q->groups,
					  q->entry,
					  0 };

	if (!is_cacheable(q))
		return;
	if (q->wants_quota || (said == USERS_YES && q->about != USERS_ADDRESS))
		login_cache_set_ban(u->cache, q->account, LOGIN_BAN_REMOVED, said == USERS_NO);
	if (said == USERS_BLOCKED)
		login_cache_block(u->cache, q->account);
	else if (said != USERS_YES)
		login_cache_wrong(cache_for(u, q), &l);
	else
		login_cache_right(cache_for(u, q), &l, &right, clock_boot_ms());
}

/* USERS_ACCESS names the account itself, whatever its entry is called. A later source cannot enable
 * a user whom an earlier one has disabled, or may have. */
void users_record_disabled(struct users *u, struct ask *q, const struct user_status *s)
{
	if (!users_know(u, USERS_ACCESS) || q->status.is_disabled ||
	    (q->unanswered && !s->is_disabled))
		return;
	login_cache_set_ban(u->cache, s->account, LOGIN_BAN_DISABLED, s->is_disabled);
	g_free(q->status.account);
	g_free(q->status.entry);
	q->status = *s;
	q->status.account = g_strdup(q->about == USERS_ACCESS ? q->account : s->account);
	q->status.entry = g_strdup(s->entry);
	q->answer.server = s->server;
	q->record_status = u->options.record_status;
}

/* Returns the result of a question that no server has answered, and the cache cannot grant. */
static enum users_said said_without_answer(const struct users *u, const struct ask *q)
{
	return q->about == USERS_ACCESS && login_cache_is_banned(u->cache, q->account)
		       ? USERS_BLOCKED
		       : USERS_UNAVAILABLE;
}

static bool is_for_delivery(const struct ask *q)
{
	return q->about == USERS_NAME || q->about == USERS_ADDRESS;
}

static int64_t confirmation_time(const struct login_said *cached)
{
	return (int64_t)((clock_real_us() / US_PER_MS - cached->age_ms) / MS_PER_SECOND);
}

static void end_cached(struct users *u, struct ask *q, const struct login_said *cached)
{
	q->called = g_strdup(cached->account);
	q->entry = g_strdup(cached->entry);
	q->answer.mail_elsewhere = cached->mail_elsewhere;
	q->answer.quota = cached->quota;
	q->answer.is_cached = true;
	q->answer.confirmed = confirmation_time(cached);
	q->groups = g_strdupv((char **)(uintptr_t)cached->groups);
	end(u, q, USERS_YES);
}

/* Nobody has said yes. Who did not answer may have: then what he once said counts, if he is down.
 * That an account exists counts in any case. */
static void end_without(struct users *u, struct ask *q)
{
	struct login_said cached;
	enum cached c = q->unanswered ? look(u, q, &cached) : CACHED_NOT;

	leave_line(u, q);
	if (!q->unanswered) {
		/* A password that the directory has not seen may be right. */
		if (!q->spares_directory || u->ldap == NULL)
			remember(u, q, USERS_NO);
		end(u, q, USERS_NO);
	} else if (c >= CACHED_OLD && (q->down || is_for_delivery(q))) {
		end_cached(u, q, &cached);
	} else {
		q->answer.guessed = c == CACHED_OTHER;
		end(u, q, said_without_answer(u, q));
	}
}

/* ---- before the end ---- */

static void deliver_early(struct message *m, void *receiver)
{
	struct ask *q = (struct ask *)((char *)m - offsetof(struct ask, early_back));

	(void)receiver;
	q->early.account = q->early_called == NULL ? q->account : q->early_called;
	q->asker.done(q->asker.data, &q->early);
}

static void drop_early(struct message *m)
{
	struct ask *q = (struct ask *)((char *)m - offsetof(struct ask, early_back));

	if (q->told)
		q->asker.gone(q->asker.data);
}

/* The question goes on: what comes of it counts for the next. */
static void tell_early(struct users *u, struct ask *q, enum users_said said,
		       const struct login_said *cached)
{
	leave_line(u, q);
	q->early.said = said;
	q->early.is_late = true;
	q->early.is_cached = cached != NULL;
	q->early.confirmed = cached == NULL ? 0 : confirmation_time(cached);
	q->early.mail_elsewhere = cached != NULL && cached->mail_elsewhere;
	q->early.quota = cached == NULL ? quota_all(QUOTA_PRESET) : cached->quota;
	q->early_called = cached == NULL ? NULL : g_strdup(cached->account);
	q->early.entry = q->early_entry = cached == NULL ? NULL : g_strdup(cached->entry);
	q->told = said != USERS_LATE;
	q->early_back = (struct message){ .deliver = deliver_early, .drop = drop_early };
	inbox_force_one(loop_inbox(q->asker.loop), &q->early_back);
}

static void tell_late(struct users *u, struct ask *q)
{
	struct login_said cached;
	bool down = q->down || silence_found(&u->silence[q->source], clock_boot_ms());

	if (look(u, q, &cached) >= CACHED_OLD && (down || is_for_delivery(q)))
		tell_early(u, q, USERS_YES, &cached);
	else
		tell_early(u, q, q->asker.waits ? USERS_LATE : said_without_answer(u, q), NULL);
}

static void tell_late_ones(struct users *u)
{
	uint64_t now = clock_boot_ms();
	struct ask *q;

	while ((q = g_queue_peek_head(&u->in_line)) != NULL && q->late_ms <= now)
		tell_late(u, q);
}

uint64_t users_patience_ms(uint64_t timeout_ms)
{
	return MAX(timeout_ms, OUTSIDE_SILENCE_MILLISECONDS);
}

/* ---- its way ---- */

static void start(struct users *u, struct ask *q, enum source s)
{
	char *name;

	switch (s) {
	case SOURCE_LDAP: ldap_source_start(u->ldap, q); return;
	case SOURCE_DOVECOT: dovecot_auth_start(u->dovecot, q); return;
	case SOURCE_DOVECOT_FIND: dovecot_auth_start(u->dovecot_find, q); return;
	case SOURCE_HTTP: http_source_start(u->http, q); return;
	case SOURCE_KEYS_URL: key_source_start(u->key_source, q); return;
	case SOURCE_KEYS:
		name = token_check(u->keys, &u->options, q->secret.at, &q->answer);
		users_answer(u, q, name == NULL ? USERS_NO : USERS_YES, name);
		g_free(name);
		return;
	case SOURCES: break;
	}
}

static void go_on(struct users *u, struct ask *q)
{
	uint64_t now = clock_boot_ms();
	struct login_said cached;

	while (q->source < SOURCES && !knows(&u->options, q->source, q->about))
		q->source++;
	q->unanswered = q->unanswered || atomic_load(&u->closing);
	if (q->source == SOURCES || atomic_load(&u->closing) ||
	    (ask_is_probe(q) && q->source != SOURCE_LDAP)) {
		end_without(u, q);
		return;
	}
	struct silence *s = &u->silence[q->source];
	if (q->in_line.data != NULL && silence_lasts(s, now) && look(u, q, &cached) >= CACHED_OLD)
		tell_early(u, q, USERS_YES, &cached);
	silence_ask(s, now);
	start(u, q, q->source);
}

void users_answer(struct users *u, struct ask *q, enum users_said said, const char *called)
{
	silence_answered(&u->silence[q->source], clock_boot_ms());
	if (said == USERS_YES && q->about == USERS_PASSWORD && q->status.is_disabled)
		said = USERS_BLOCKED;
	/* Access needs the consent of all sources. */
	if (said == USERS_NO || (said == USERS_YES && q->about == USERS_ACCESS && q->unanswered)) {
		q->source++;
		go_on(u, q);
		return;
	}
	q->called = g_strdup(called);
	q->answer.is_partial = q->unanswered;
	remember(u, q, said);
	leave_line(u, q);
	end(u, q, said);
}

void users_unanswered(struct users *u, struct ask *q, bool down)
{
	struct silence *s = &u->silence[q->source];

	silence_unanswered(s);
	q->unanswered = true;
	q->down = q->down || down || silence_found(s, clock_boot_ms());
	q->source++;
	go_on(u, q);
}

static void begin(struct message *m, void *receiver)
{
	struct ask *q = (struct ask *)((char *)m - offsetof(struct ask, back));
	struct users *u = receiver;
	struct login_said cached;

	if (!q->skips_cache && look(u, q, &cached) == CACHED_FRESH) {
		if (q->wants_quota) /* the other spelling of its domain has just been unknown */
			login_cache_set_ban(u->cache, q->account, LOGIN_BAN_REMOVED, false);
		end_cached(u, q, &cached);
		return;
	}
	q->share = fair_claim(u->questions, q->client, 1);
	if (q->share == NULL) {
		end(u, q, said_without_answer(u, q));
		return;
	}
	if (!ask_is_probe(q)) {
		q->late_ms = clock_boot_ms() + u->options.timeout_ms;
		q->in_line.data = q;
		g_queue_push_tail_link(&u->in_line, &q->in_line);
	}
	go_on(u, q);
}

/* ---- the thread ---- */

static void look_at_http(struct users *u)
{
	int running = 0, left = 0;
	const CURLMsg *m;

	curl_multi_perform(u->multi, &running);
	while ((m = curl_multi_info_read(u->multi, &left)) != NULL)
		if (m->msg == CURLMSG_DONE &&
		    (u->key_source == NULL ||
		     !key_source_ended(u->key_source, m->easy_handle, m->data.result)))
			http_source_ended(u->http, m->easy_handle, m->data.result);
}

/* Looks up a name that no user has, so that an idle node also notices the start and the end of an
 * outage, and a busy one returns to the first server. */
static void probe_ldap(struct users *u)
{
	const struct users_question q = { .about = USERS_NAME,
					  .account = "tidemark-probe@example.invalid",
					  .skips_cache = true };

	if (clock_boot_ms() < u->next_probe_ms)
		return;
	u->next_probe_ms = UINT64_MAX; /* until it has ended */
	users_ask(u, &q, &(struct users_asker){ .loop = NULL });
}

static void rest(struct users *u)
{
	struct curl_waitfd fds[WAITS_MAX];
	unsigned count = 0;

	if (u->dovecot != NULL && dovecot_auth_waits(u->dovecot, &fds[count]))
		count++;
	if (u->dovecot_find != NULL && dovecot_auth_waits(u->dovecot_find, &fds[count]))
		count++;
	int ms = atomic_load(&u->asked) == 0 && u->ldap == NULL ? 60 * LOOK_MILLISECONDS
								: LOOK_MILLISECONDS;
	if (inbox_may_sleep(&u->new))
		curl_multi_poll(u->multi, fds, count, ms, NULL);
	inbox_woke(&u->new);
}

static void give_up(struct users *u)
{
	if (u->ldap != NULL)
		ldap_source_stop(u->ldap);
	if (u->dovecot != NULL)
		dovecot_auth_stop(u->dovecot);
	if (u->dovecot_find != NULL)
		dovecot_auth_stop(u->dovecot_find);
	if (u->key_source != NULL)
		key_source_stop(u->key_source);
	http_source_stop(u->http);
}

static void *run(void *data)
{
	struct users *u = data;

	while (!atomic_load(&u->closing) || atomic_load(&u->asked) > 0) {
		inbox_deliver(&u->new);
		look_at_http(u);
		if (u->ldap != NULL) {
			ldap_source_run(u->ldap);
			probe_ldap(u);
		}
		if (u->dovecot != NULL)
			dovecot_auth_run(u->dovecot);
		if (u->dovecot_find != NULL)
			dovecot_auth_run(u->dovecot_find);
		if (u->key_source != NULL && !atomic_load(&u->closing))
			key_source_run(u->key_source);
		http_source_run(u->http);
		tell_late_ones(u);
		if (atomic_load(&u->closing))
			give_up(u);
		else
			rest(u);
	}
	return NULL;
}

/* ---- questions; life ---- */

void users_ask(struct users *u, const struct users_question *question, const struct users_asker *a)
{
	struct ask *q = mem_zalloc(1, sizeof(*q));

	q->asker = *a;
	q->about = question->about;
	q->wants_quota = question->wants_quota;
	q->skips_cache = question->skips_cache;
	q->trusts_absence = question->trusts_absence;
	q->wanted = question->entries == NULL ? NULL : entry_list_ref(question->entries);
	q->is_master = question->is_master;
	q->spares_directory = question->spares_directory;
	q->pads_search = question->pads_search;
	q->bound_entry = g_strdup(question->bound_entry);
	q->secured = question->secured;
	q->account = g_strdup(question->account);
	q->address = g_strdup(question->address == NULL ? "" : question->address);
	q->service = question->service == NULL ? "" : question->service;
	if (question->about == USERS_PASSWORD || question->about == USERS_TOKEN) {
		buf_put_span(&q->secret, question->secret);
		buf_putc(&q->secret, '\0');
	}
	q->client = question->login.client != 0 ? question->login
						: fair_account_key(FAIR_RESERVED, q->account);
	if (atomic_fetch_add(&u->asked, 1) >= FAIR_LANES * OUTSIDE_WAITING_MAX ||
	    atomic_load(&u->closing)) {
		end(u, q, USERS_UNAVAILABLE);
		return;
	}
	q->back = (struct message){ .deliver = begin };
	inbox_force_one(&u->new, &q->back); /* users.asked bounds them */
}

static void count_answers(struct users *u, struct metrics *m)
{
	static const char *const labels[] = {
		[USERS_YES] = "answer=\"yes\"",
		[USERS_NO] = "answer=\"no\"",
		[USERS_BLOCKED] = "answer=\"blocked\"",
		[USERS_EXPIRED] = "answer=\"expired\"",
		[USERS_UNAVAILABLE] = "answer=\"unavailable\"",
	};

	for (int i = 0; m != NULL && i <= USERS_UNAVAILABLE; i++)
		u->said[i] = metrics_counter(m, "tidemark_users_answers_total", labels[i],
					     "Responses of external authentication servers, by "
					     "`answer`: yes, no, blocked, expired or unavailable.");
}

static void free_all(struct users *u)
{
	ldap_source_free(&u->ldap);
	dovecot_auth_free(&u->dovecot);
	dovecot_auth_free(&u->dovecot_find);
	http_source_free(&u->http);
	key_source_free(&u->key_source);
	token_keys_free(&u->keys);
	g_free(u->client_secret);
	login_cache_free(&u->cache);
	login_cache_free(&u->quota_cache);
	login_cache_free(&u->address_cache);
	fair_free(&u->questions);
	curl_multi_cleanup(u->multi);
	free(u);
}

static int load_secret(struct users *u, struct buf *why)
{
	if (u->options.token_secret == NULL)
		return OK;
	int rc = first_line_read(u->options.token_secret, &u->client_secret, why);

	u->options.token_secret = u->client_secret;
	return rc;
}

static void wake(void *data)
{
	const struct users *u = data;

	curl_multi_wakeup(u->multi);
}

int users_open(const struct users_options *o, struct users **ret, struct buf *why)
{
	struct users *u = mem_aligned(_Alignof(struct users), sizeof(*u));

	u->options = *o;
	u->multi = curl_multi_init();
	inbox_init(&u->new, OUTSIDE_WAITING_MAX, u, wake, u);
	curl_multi_setopt(u->multi, CURLMOPT_MAX_TOTAL_CONNECTIONS, (long)OUTSIDE_AT_ONCE_MAX);
	u->cache = login_cache_new(o->fresh_ms, o->down_ms, OUTSIDE_CACHE_ENTRIES);
	u->quota_cache = login_cache_new(o->fresh_ms, o->down_ms, OUTSIDE_CACHE_ENTRIES);
	u->address_cache = login_cache_new(o->fresh_ms, o->down_ms, OUTSIDE_CACHE_ENTRIES);
	if (o->dovecot != NULL)
		u->dovecot = dovecot_auth_new(u, o->dovecot, false, o->timeout_ms);
	if (o->dovecot_find != NULL)
		u->dovecot_find = dovecot_auth_new(u, o->dovecot_find, true, o->timeout_ms);
	u->http = http_source_new(u, u->multi, &u->options);
	if (o->keys_url != NULL)
		u->key_source = key_source_new(u, u->multi, &u->options);
	u->questions = fair_new(&question_limits);
	fair_measure(u->questions, o->metrics, "users");
	count_answers(u, o->metrics);
	int rc = load_secret(u, why);
	if (rc == OK && o->token_keys != NULL)
		rc = token_keys_load(o->token_keys, &u->keys, why);
	if (rc == OK && o->ldap.server_count > 0)
		rc = ldap_source_open(u, &u->new, &u->options, &u->ldap, why);
	if (rc == OK)
		rc = thread_start(&u->thread, run, u);
	if (rc < 0) {
		free_all(u);
		return rc;
	}
	*ret = u;
	return OK;
}

int users_check_keys(const char *file, struct buf *why)
{
	struct token_keys *keys = NULL;
	int rc = token_keys_load(file, &keys, why);

	token_keys_free(&keys);
	return rc;
}

void users_stop(struct users *u)
{
	if (u == NULL)
		return;
	atomic_store(&u->closing, true);
	curl_multi_wakeup(u->multi);
}

void users_close(struct users **u)
{
	if (*u == NULL)
		return;
	users_stop(*u);
	(void)pthread_join((*u)->thread, NULL);
	free_all(*u);
	*u = NULL;
}
