/* dovecot_auth.c: the client of Dovecot's authentication, by its two text protocols of lines with
 * fields that are separated by tabs:
 *
 *	passwords  -> AUTH <id> PLAIN service=imap secured no-penalty rip=<address> resp=<base64>
 *	           <- OK <id> user=<name> ...  or  FAIL <id> user=<name> ...
 *	accounts   -> USER <id> <name> service=lmtp
 *	           <- USER <id> <name> ...  or  NOTFOUND <id>  or  FAIL <id> ...
 *	access     -> PASS <id> <name> service=imap rip=<address>
 *	           <- PASS <id> user=<name> ...  or  FAIL <id> ...  or NOTFOUND <id>, if it is not
 *	              known, or not allowed to come from there: whether it exists says which
 *
 * Answers come in any order, wrong passwords after seconds. Without no-penalty all answers for an
 * address would after failures there, right ones too; server/auth/throttle.h does better.
 *
 * Of the fields behind OK and PASS those count that Dovecot's login program obeys:
 *	nologin               the login is refused. A passdb may set it for some services only, so
 *	                      the question is repeated for others before the user counts as disabled
 *	reason                why, for people
 *	proxy, proxy_maybe    the account's mail is on another server
 * and behind FAIL code=pass_expired and temp_fail. Dovecot itself obeys allow_nets, fail,
 * delay_until and nodelay before it answers.
 *
 * When the connection breaks, what was asked by it is asked once more by the next: a reload ends
 * it, and nobody is to notice. */
#include "server/users/userdb_quota.h"
#include "server/users/users_private.h"
#include "storage/base/base64.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/wipe.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { FIELDS_MAX = 64, READ_BYTES = 8192 };

struct dovecot_auth {
	struct users *users;
	const char *path;
	bool finds;
	uint64_t timeout_ms;

	int fd;       /* -1: there is no connection */
	bool greeted; /* by this one: it has said something */
	uint64_t again_ms;
	struct buf in, out;
	uint64_t read_ms; /* when it last read something, or there was nothing to read */
	uint64_t last_id;
	GHashTable *asked; /* id -> struct ask */
};

struct dovecot_auth *dovecot_auth_new(struct users *u, const char *path, bool finds,
				      uint64_t timeout_ms)
{
	struct dovecot_auth *d = g_new0(struct dovecot_auth, 1);

	d->users = u;
	d->path = path;
	d->finds = finds;
	d->timeout_ms = timeout_ms;
	d->fd = -1;
	d->asked = g_hash_table_new(g_int64_hash, g_int64_equal);
	return d;
}

/* ---- the connection ---- */

static void fail(struct dovecot_auth *d, struct ask *q, bool down)
{
	g_hash_table_remove(d->asked, &q->id);
	users_unanswered(d->users, q, down);
}

static void disconnect(struct dovecot_auth *d)
{
	if (d->fd >= 0)
		(void)close(d->fd);
	d->fd = -1;
	d->greeted = false;
	buf_wipe(&d->in);
	buf_wipe(&d->out);
}

void dovecot_auth_stop(struct dovecot_auth *d)
{
	GList *left = g_hash_table_get_values(d->asked);

	disconnect(d);
	d->again_ms = clock_boot_ms() + OUTSIDE_AGAIN_MILLISECONDS;
	for (GList *one = left; one != NULL; one = one->next)
		fail(d, one->data, true);
	g_list_free(left);
}

static void hang_up(struct dovecot_auth *d, const char *why)
{
	log_warn("no connection to Dovecot's authentication", LOG_STR("socket", d->path),
		 LOG_STR("why", why));
	dovecot_auth_stop(d);
}

static bool dial(struct dovecot_auth *d)
{
	struct sockaddr_un to = { .sun_family = AF_UNIX };

	if (d->fd >= 0)
		return true;
	if (clock_boot_ms() < d->again_ms)
		return false;
	memcpy(to.sun_path, d->path, strnlen(d->path, sizeof(to.sun_path) - 1));
	d->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (d->fd < 0 || connect(d->fd, (const struct sockaddr *)&to, sizeof(to)) < 0) {
		hang_up(d, g_strerror(errno));
		return false;
	}
	buf_printf(&d->out, "VERSION\t1\t1\n");
	if (!d->finds)
		buf_printf(&d->out, "CPID\t%d\n", (int)getpid());
	return true;
}

void dovecot_auth_free(struct dovecot_auth **d)
{
	if (*d == NULL)
		return;
	if ((*d)->fd >= 0)
		(void)close((*d)->fd);
	buf_wipe(&(*d)->out);
	buf_free(&(*d)->in);
	g_hash_table_destroy((*d)->asked);
	g_free(*d);
	*d = NULL;
}

/* ---- questions ---- */

static void put_response(struct buf *out, const struct ask *q)
{
	struct buf text = { 0 };

	buf_putc(&text, '\0');
	buf_puts(&text, q->account);
	buf_putc(&text, '\0');
	buf_put_span(&text, ask_secret(q));
	base64_put(out, buf_span(&text));
	buf_wipe(&text);
}

static void put_question(struct dovecot_auth *d, const struct ask *q)
{
	unsigned id = (unsigned)q->id;
	const char *service = q->other_service != NULL ? *q->other_service : q->service;

	if (d->out.bytes == 0)
		d->read_ms = clock_boot_ms();
	if (q->about == USERS_NAME || q->by_name) {
		buf_printf(&d->out, "USER\t%u\t%s\tservice=lmtp\n", id, q->account);
	} else if (q->about == USERS_ACCESS) {
		buf_printf(&d->out, "PASS\t%u\t%s\tservice=%s\trip=%s\n", id, q->account, service,
			   q->address);
	} else {
		buf_printf(&d->out,
			   "AUTH\t%u\tPLAIN\tservice=%s\tsecured\tno-penalty\trip=%s\tresp=", id,
			   service, q->address);
		put_response(&d->out, q);
		buf_putc(&d->out, '\n');
	}
}

void dovecot_auth_start(struct dovecot_auth *d, struct ask *q)
{
	if (!dial(d)) {
		users_unanswered(d->users, q, true);
		return;
	}
	/* Dovecot wants 32 bits, and none twice. */
	q->id = ++d->last_id & UINT32_MAX;
	q->repeated = false;
	q->until_ms = clock_boot_ms() + users_patience_ms(d->timeout_ms);
	g_hash_table_insert(d->asked, &q->id, q);
	put_question(d, q);
}

/* It has ended the connection, as a reload does: the next one may be made at once. */
static void lose(struct dovecot_auth *d, const char *why)
{
	if (!d->greeted) {
		hang_up(d, why);
		return;
	}
	disconnect(d);
	if (g_hash_table_size(d->asked) == 0 || !dial(d))
		return;
	GList *left = g_hash_table_get_values(d->asked);
	for (GList *one = left; one != NULL; one = one->next) {
		struct ask *q = one->data;
		bool repeated = q->repeated;

		q->repeated = true;
		if (repeated)
			fail(d, q, false);
		else
			put_question(d, q);
	}
	g_list_free(left);
}

/* ---- answers ---- */

/* What follows `name`=, or "" if it stands alone; NULL: it is not there. */
static const char *field(char **fields, const char *name)
{
	size_t n = strlen(name);

	for (; *fields != NULL; fields++)
		if (strncmp(*fields, name, n) == 0 && ((*fields)[n] == '=' || (*fields)[n] == '\0'))
			return *fields + n + ((*fields)[n] == '=');
	return NULL;
}

static bool has_code(char **fields, const char *code)
{
	const char *said = field(fields, "code");

	return said != NULL && strcmp(said, code) == 0;
}

/* What its operator has written, as part of a line: blanks for what is not to be seen. Tabs and
 * such things stand there as a byte 1 and a letter. NULL: nothing. */
static char *text_of(const char *said)
{
	char *text = said == NULL ? NULL : g_utf8_make_valid(said, -1);
	GString *line = g_string_new(NULL);

	for (const char *p = text; p != NULL && *p != '\0'; p = g_utf8_next_char(p)) {
		gunichar c = g_utf8_get_char(p);

		if (line->len + 4 > OUTSIDE_WHY_MAX_BYTES)
			break;
		if (c == 1 && p[1] != '\0')
			p++;
		g_string_append_unichar(line, g_unichar_iscntrl(c) ? ' ' : c);
	}
	g_free(text);
	return g_string_free(line, line->len == 0);
}

static void record_status(struct dovecot_auth *d, struct ask *q, const char *user, bool is_disabled)
{
	users_record_disabled(d->users, q,
			      &(struct user_status){ .account = user == NULL
									? q->account
									: (char *)(uintptr_t)user,
						     .server.name = "dovecot",
						     .is_disabled = is_disabled });
}

/* Returns false if no service is left. */
static bool ask_for_other_service(struct dovecot_auth *d, struct ask *q)
{
	static const char *const services[] = { "imap", "pop3", "jmap", NULL };

	q->other_service = q->other_service == NULL ? services : q->other_service + 1;
	if (g_strcmp0(*q->other_service, q->service) == 0)
		q->other_service++;
	if (*q->other_service == NULL)
		return false;
	dovecot_auth_start(d, q);
	return true;
}

static bool is_temporary_failure(char **fields)
{
	return field(fields, "temp") != NULL || has_code(fields, "temp_fail");
}

/* A failure ends the search, because Dovecot delays each one by seconds. */
static void take_other_service(struct dovecot_auth *d, struct ask *q, bool is_right, char **fields)
{
	bool is_allowed = is_right && field(fields, "nologin") == NULL;

	if (is_right && !is_allowed && ask_for_other_service(d, q))
		return;
	if (!is_allowed && !is_temporary_failure(fields))
		record_status(d, q, is_right ? field(fields, "user") : NULL, true);
	users_answer(d->users, q, USERS_BLOCKED, NULL);
}

/* Of what is right: may the account log in? */
static void take_fields(struct dovecot_auth *d, struct ask *q, char **fields)
{
	const char *user = field(fields, "user");

	q->answer.mail_elsewhere =
		field(fields, "proxy") != NULL || field(fields, "proxy_maybe") != NULL;
	if (field(fields, "nologin") != NULL) {
		q->why = text_of(field(fields, "reason"));
		(void)ask_for_other_service(d, q);
		return;
	}
	record_status(d, q, user, false);
	users_answer(d->users, q, USERS_YES, user);
}

static void take_no(struct dovecot_auth *d, struct ask *q, char **fields)
{
	if (d->finds || is_temporary_failure(fields)) {
		users_unanswered(d->users, q, false);
		return;
	}
	bool expired = has_code(fields, "pass_expired");
	if (expired)
		q->why = text_of(field(fields, "reason"));
	users_answer(d->users, q, expired ? USERS_EXPIRED : USERS_NO, NULL);
}

/* USERS_ACCESS: it has no password there for somebody who comes from that address. */
static void look_for_name(struct dovecot_auth *d, struct ask *q)
{
	q->by_name = true;
	g_hash_table_insert(d->asked, &q->id, q);
	put_question(d, q);
}

/* A name that exists is refused. Dovecot need not know a master user. */
static void take_name(struct dovecot_auth *d, struct ask *q, bool exists)
{
	if (exists)
		q->why = g_strdup("This account is not allowed to log in from your network");
	users_answer(d->users, q,
		     exists         ? USERS_BLOCKED
		     : q->is_master ? USERS_YES
				    : USERS_NO,
		     NULL);
}

/* `fields` begin with the account's name. */
static void take_entry(struct dovecot_auth *d, struct ask *q, char **fields)
{
	const char *invalid = userdb_quota_parse(fields + (fields[0] != NULL), &q->answer.quota);

	if (invalid != NULL && q->wants_quota)
		log_warn("ignoring an invalid quota in Dovecot's userdb",
			 LOG_STR("account", q->account), LOG_STR("field", invalid));
	users_answer(d->users, q, USERS_YES, fields[0]);
}

/* Of the two protocols only answers have an id that we know. */
static void take_answer(struct dovecot_auth *d, char **fields)
{
	uint64_t id = fields[1] == NULL ? 0 : g_ascii_strtoull(fields[1], NULL, 10);
	struct ask *q = id == 0 ? NULL : g_hash_table_lookup(d->asked, &id);
	bool name = strcmp(fields[0], "USER") == 0;
	bool yes = name || strcmp(fields[0], "OK") == 0 || strcmp(fields[0], "PASS") == 0;
	bool unknown = strcmp(fields[0], "NOTFOUND") == 0;

	if (q == NULL || !(yes || unknown || strcmp(fields[0], "FAIL") == 0))
		return; /* VERSION, MECH, SPID, CUID, COOKIE, DONE; or it came too late */
	g_hash_table_remove(d->asked, &q->id);
	if (q->other_service != NULL)
		take_other_service(d, q, yes, fields + 2);
	else if (q->about == USERS_ACCESS && unknown && !q->by_name && !q->is_master)
		look_for_name(d, q);
	else if (q->about == USERS_ACCESS && (unknown || (q->by_name && yes)))
		take_name(d, q, yes);
	else if (yes && name)
		take_entry(d, q, fields + 2);
	else if (yes)
		take_fields(d, q, fields + 2);
	else if (unknown)
		users_answer(d->users, q, USERS_NO, NULL);
	else
		take_no(d, q, fields + 2);
}

static void take_lines(struct dovecot_auth *d)
{
	const char *end;

	while (d->in.bytes != 0 && (end = memchr(d->in.at, '\n', d->in.bytes)) != NULL) {
		size_t n = (size_t)(end - d->in.at);
		char *line = g_strndup(d->in.at, n);
		char **fields = g_strsplit(line, "\t", FIELDS_MAX);

		buf_drop_front(&d->in, n + 1);
		if (fields[0] != NULL)
			take_answer(d, fields);
		g_strfreev(fields);
		g_free(line);
	}
}

static void receive(struct dovecot_auth *d)
{
	for (;;) {
		buf_reserve(&d->in, READ_BYTES);
		ssize_t n = read(d->fd, d->in.at + d->in.bytes, READ_BYTES);

		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			return;
		if (n <= 0) {
			lose(d, n < 0 ? g_strerror(errno) : "it was closed");
			return;
		}
		if (d->in.bytes + (size_t)n > OUTSIDE_ANSWER_MAX_BYTES) {
			hang_up(d, "it says too much");
			return;
		}
		d->in.bytes += (size_t)n;
		d->greeted = true;
		take_lines(d);
		if (d->fd < 0)
			return;
	}
}

static void flush(struct dovecot_auth *d)
{
	while (d->fd >= 0 && d->out.bytes != 0) {
		ssize_t n = send(d->fd, d->out.at, d->out.bytes, MSG_NOSIGNAL);

		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			return;
		if (n < 0) {
			lose(d, g_strerror(errno));
			return;
		}
		buf_drop_front(&d->out, (size_t)n);
		d->read_ms = clock_boot_ms();
		if (d->out.bytes == 0)
			buf_wipe(&d->out);
	}
}

bool dovecot_auth_waits(const struct dovecot_auth *d, struct curl_waitfd *ret)
{
	if (d->fd < 0)
		return false;
	*ret = (struct curl_waitfd){ .fd = d->fd, .events = CURL_WAIT_POLLIN };
	if (d->out.bytes != 0)
		ret->events |= CURL_WAIT_POLLOUT;
	return true;
}

static void give_up_late_ones(struct dovecot_auth *d)
{
	uint64_t now = clock_boot_ms();
	GList *all = g_hash_table_get_values(d->asked);
	int64_t late = 0;

	for (GList *one = all; one != NULL; one = one->next)
		if (((struct ask *)one->data)->until_ms <= now) {
			fail(d, one->data, false);
			late++;
		}
	g_list_free(all);
	if (late != 0)
		log_warn("no answer from Dovecot's authentication", LOG_STR("socket", d->path),
			 LOG_I64("questions", late));
}

void dovecot_auth_run(struct dovecot_auth *d)
{
	if (d->fd >= 0)
		flush(d);
	if (d->fd >= 0)
		receive(d);
	/* More and more would wait there. */
	if (d->fd >= 0 && d->out.bytes != 0 && clock_boot_ms() - d->read_ms >= d->timeout_ms)
		hang_up(d, "it does not read what it is asked");
	give_up_late_ones(d);
}
