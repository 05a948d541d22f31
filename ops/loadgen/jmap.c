#include "ops/loadgen/jmap.h"

#include "ops/loadgen/control.h"
#include "ops/loadgen/http.h"

#include <glib.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

enum {
	BLOCK_MAILS = 100, /* in a row have BLOCK_THREADS threads, which take turns */
	BLOCK_THREADS = 25,
	FIRST_RECEIVED = 1767225600,
	SECONDS_APART = 60,
	TEXT_LINES = 20,
	ANSWER_TIMEOUT_MS = 300 * 1000,
};

/* ---- the mails ---- */

/* Mailboxes of different sizes have different mails: equal ones are one Email on some servers. */
static unsigned series;

unsigned jmap_thread_of(unsigned n)
{
	return n / BLOCK_MAILS * BLOCK_THREADS + n % BLOCK_THREADS;
}

static bool is_reply(unsigned n)
{
	return n % BLOCK_MAILS >= BLOCK_THREADS;
}

void jmap_subject_of(unsigned n, char *to, size_t room)
{
	(void)snprintf(to, room, "%stopic %u", is_reply(n) ? "Re: " : "", jmap_thread_of(n));
}

static void put_mail(struct buf *to, unsigned n)
{
	time_t received = FIRST_RECEIVED + (time_t)n * SECONDS_APART;
	char subject[64], date[64];
	struct buf mail = { 0 };
	struct tm utc;

	jmap_subject_of(n, subject, sizeof(subject));
	(void)strftime(date, sizeof(date), "%d %b %Y %H:%M:%S +0000", gmtime_r(&received, &utc));
	buf_printf(&mail,
		   "From: Person %u <p%u@example.org>\r\nTo: all@example.org\r\nSubject: %s\r\n"
		   "Date: %s\r\nMessage-ID: <j%u.%u@bench.example.org>\r\n",
		   n % 97, n % 97, subject, date, series, n);
	if (is_reply(n))
		buf_printf(&mail, "References: <j%u.%u@bench.example.org>\r\n", series,
			   n - BLOCK_THREADS);
	buf_puts(&mail, "\r\n");
	for (unsigned i = 0; i < TEXT_LINES; i++)
		buf_printf(&mail, "This is line %u of mail %u, which says little.\r\n", i, n);
	date[2] = date[6] = '-';
	buf_printf(to, " \"%s\" {%zu+}\r\n", date, mail.bytes);
	buf_put_span(to, buf_span(&mail));
	buf_free(&mail);
}

/* ---- requests ---- */

void jmap_post(struct wire *w, const struct jmap_account *a, const char *calls)
{
	static const char begin[] = "{\"using\":[\"urn:ietf:params:jmap:core\","
				    "\"urn:ietf:params:jmap:mail\"],\"methodCalls\":[";

	buf_puts(&w->out, "POST ");
	buf_puts(&w->out, a->api);
	buf_puts(&w->out, " HTTP/1.1\r\n");
	buf_puts(&w->out, a->fields);
	buf_puts(&w->out, "Content-Type: application/json\r\nContent-Length: ");
	buf_put_u64(&w->out, strlen(begin) + strlen(calls) + 2);
	buf_puts(&w->out, "\r\n\r\n");
	buf_puts(&w->out, begin);
	buf_puts(&w->out, calls);
	buf_puts(&w->out, "]}");
}

void jmap_post_seen(struct wire *w, const struct jmap_account *a, unsigned n, bool seen)
{
	char call[TEXT_MAX_BYTES];

	(void)snprintf(call, sizeof(call),
		       "[\"Email/set\",{\"accountId\":\"%s\","
		       "\"update\":{\"%s\":{\"keywords/$seen\":%s}}},\"s\"]",
		       a->id, a->emails[n], seen ? "true" : "null");
	jmap_post(w, a, call);
}

/* The first string in the value of a member, behind its quote; NULL: it begins otherwise. */
static const char *first_string(const char *answer, const char *name)
{
	const char *at = strstr(answer, name);

	if (at == NULL)
		return NULL;
	at += strlen(name);
	at += strspn(at, " \t\r\n:{");
	return *at == '"' ? at + 1 : NULL;
}

bool jmap_was_updated(const char *answer, const struct jmap_account *a, unsigned n)
{
	const char *id = first_string(answer, "\"updated\"");
	size_t bytes = strlen(a->emails[n]);

	return id != NULL && strncmp(id, a->emails[n], bytes) == 0 && id[bytes] == '"';
}

bool jmap_string_of(const char *answer, const char *name, char ret[static JMAP_STATE_BYTES])
{
	const char *at = first_string(answer, name);
	size_t bytes = at == NULL ? 0 : strcspn(at, "\"");

	if (bytes == 0 || bytes >= JMAP_STATE_BYTES)
		return false;
	memcpy(ret, at, bytes);
	ret[bytes] = '\0';
	return true;
}

json_t *jmap_response(const json_t *answer, size_t i, const char *name)
{
	const json_t *r = json_array_get(json_object_get(answer, "methodResponses"), i);

	return g_strcmp0(json_string_value(json_array_get(r, 0)), name) == 0 ? json_array_get(r, 1)
									     : NULL;
}

bool jmap_enter(struct client *c, unsigned step, char *text)
{
	(void)c;
	(void)step;
	text[0] = '\0';
	return false;
}

/* ---- the main thread's requests ---- */

static void open_wire(const struct load *l, struct wire *w)
{
	const struct load_options *o = l->options;

	for (unsigned i = 0; !wire_open(w, &o->jmap[i], l->tls);)
		if (++i == o->jmap_count)
			bench_die("cannot connect to %s:%s", o->jmap[0].host, o->jmap[0].port);
}

static void wait_response(struct wire *w, struct http_response *ret)
{
	for (bool is_open = true; !http_next(w, ret); is_open = wire_receive(w)) {
		if (!is_open || !wire_flush(w))
			bench_die("the server closed the connection");
		if (!wire_wait(w, ANSWER_TIMEOUT_MS))
			bench_die("no answer within %d s", ANSWER_TIMEOUT_MS / 1000);
	}
}

char *jmap_ask(struct load *l, const struct jmap_account *a, const char *calls, uint64_t *ret_us)
{
	struct wire w = { 0 };
	struct http_response r;

	open_wire(l, &w);
	jmap_post(&w, a, "[\"Core/echo\",{},\"e\"]"); /* the login is not timed */
	wait_response(&w, &r);
	uint64_t begun = now_us();

	jmap_post(&w, a, calls);
	wait_response(&w, &r);
	if (ret_us != NULL)
		*ret_us = now_us() - begun;
	char *answer = g_strdup(r.body);

	wire_close(&w);
	return answer;
}

/* ---- accounts ---- */

/* Requests go to the servers that were named, whatever host a URL has. */
static const char *path_of(const char *url)
{
	const char *host = strstr(url, "://");

	return url[0] == '/' || host == NULL ? url : host + 3 + strcspn(host + 3, "/");
}

static json_t *get_session(const struct load *l, const struct jmap_account *a)
{
	struct http_response r = { .location = "/.well-known/jmap" };
	struct wire w = { 0 };

	open_wire(l, &w);
	for (int i = 0; i < 3 && r.location[0] != '\0'; i++) {
		buf_printf(&w.out, "GET %s HTTP/1.1\r\n%s\r\n", path_of(r.location), a->fields);
		wait_response(&w, &r);
	}
	json_t *session = r.status == 200 ? json_loads(r.body, 0, NULL) : NULL;

	if (session == NULL)
		bench_die("cannot get the JMAP session: %u %.200s", r.status, r.body);
	wire_close(&w);
	return session;
}

static void log_in(const struct load *l, unsigned account, struct jmap_account *a)
{
	const struct load_options *o = l->options;
	const char *api, *events = "", *id;
	char user[128];

	load_user(o, account, user, sizeof(user));
	char *both = g_strconcat(user, ":", o->password, NULL);
	char *login = g_base64_encode((const guchar *)both, strlen(both));

	a->fields = g_strdup_printf("Host: %s:%s\r\nAuthorization: Basic %s\r\n", o->jmap[0].host,
				    o->jmap[0].port, login);
	json_t *session = get_session(l, a);

	if (json_unpack(session, "{s:s,s?s,s:{s:s}}", "apiUrl", &api, "eventSourceUrl", &events,
			"primaryAccounts", "urn:ietf:params:jmap:mail", &id) != 0)
		bench_die("the JMAP session of %s lists no mail account", user);
	a->id = g_strdup(id);
	a->api = g_strdup(path_of(api));
	a->events = g_strdup(path_of(events));
	json_decref(session);
	g_free(login);
	g_free(both);
}

static const char *mailbox_name(const struct load *l, char to[static JMAP_ID_BYTES])
{
	(void)snprintf(to, JMAP_ID_BYTES, "bench-jmap-%u", l->options->messages);
	return to;
}

/* The id in "NAME (id)". */
static bool id_behind(const char *line, const char *name, char ret[static JMAP_ID_BYTES])
{
	const char *at = strstr(line, name);

	return at != NULL && sscanf(at + strlen(name), " (%63[^)]", ret) == 1;
}

static void take_mailbox_id(struct control *k, char *line, size_t bytes)
{
	(void)bytes;
	(void)id_behind(line, "MAILBOXID", k->state);
}

struct jmap_account *jmap_accounts_open(struct load *l)
{
	struct jmap_account *all = bench_alloc(l->options->accounts, sizeof(*all));
	char name[JMAP_ID_BYTES];

	series = l->options->messages;
	for (unsigned i = 0; i < l->options->accounts; i++) {
		struct control k = { 0 };

		control_open(&k, l, i + 1);
		(void)control_fill_with(&k, mailbox_name(l, name), series, put_mail);
		k.each = take_mailbox_id;
		k.state = all[i].mailbox_id = g_malloc0(JMAP_ID_BYTES);
		control_ask(&k, "STATUS \"%s\" (MAILBOXID)", name);
		control_close(&k);
		log_in(l, i + 1, &all[i]);
	}
	return all;
}

/* Of which mail a response to FETCH tells. */
static bool mail_of(const struct control *k, const char *line, unsigned *ret)
{
	uint64_t number = response_number(line, "* ");

	*ret = (unsigned)number - 1;
	return strstr(line, " FETCH (") != NULL && number > 0 &&
	       number <= k->load->options->messages;
}

static void take_email_id(struct control *k, char *line, size_t bytes)
{
	struct jmap_account *a = k->state;
	unsigned n;

	(void)bytes;
	if (mail_of(k, line, &n))
		(void)id_behind(line, "EMAILID", a->emails[n]);
}

void jmap_accounts_list(struct load *l, struct jmap_account *all, bool unread)
{
	char name[JMAP_ID_BYTES];

	for (unsigned i = 0; i < l->options->accounts; i++) {
		struct control k = { .each = take_email_id, .state = &all[i] };

		all[i].emails = bench_alloc(l->options->messages, sizeof(*all[i].emails));
		control_open(&k, l, i + 1);
		control_ask(&k, "SELECT \"%s\"", mailbox_name(l, name));
		if (unread)
			control_ask(&k, "STORE 1:* -FLAGS.SILENT (\\Seen)");
		control_ask(&k, "FETCH 1:* (EMAILID)");
		control_close(&k);
	}
}

static void take_seen(struct control *k, char *line, size_t bytes)
{
	bool *seen = k->state;
	unsigned n;

	(void)bytes;
	if (mail_of(k, line, &n))
		seen[n] = strstr(line, "\\Seen") != NULL;
}

bool *jmap_seen_by_imap(struct load *l, unsigned account)
{
	bool *seen = bench_alloc(l->options->messages, sizeof(*seen));
	struct control k = { .each = take_seen, .state = seen };
	char name[JMAP_ID_BYTES];

	control_open(&k, l, account);
	control_ask(&k, "EXAMINE \"%s\"", mailbox_name(l, name));
	control_ask(&k, "FETCH 1:* (FLAGS)");
	control_close(&k);
	return seen;
}

void jmap_accounts_free(const struct load *l, struct jmap_account *all)
{
	for (unsigned i = 0; i < l->options->accounts; i++) {
		g_free(all[i].id);
		g_free(all[i].mailbox_id);
		g_free(all[i].fields);
		g_free(all[i].api);
		g_free(all[i].events);
		free(all[i].emails);
	}
	free(all);
}
