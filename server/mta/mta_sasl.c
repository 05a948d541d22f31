/* mta_sasl.c: SASL for mail submission, as the server of Dovecot's auth client protocol.
 *
 * An MTA keeps its connection for many SMTP clients, so the dialog itself never logs in. Requests
 * are handled one at a time, which is how Postfix and Exim send them.
 *
 * Postfix turns every FAIL into 535, on which mail clients ask for a new password. A temporary
 * failure therefore closes the connection, which Postfix reports as 454. Postfix reconnects only
 * after a failed write, so an orderly close would also fail the logins that follow. */
#include "server/config/config.h"
#include "server/front/activity.h"
#include "server/mta/mta_private.h"
#include "storage/base/logfmt.h"

#include <assert.h>
#include <glib.h>
#include <string.h>
#include <unistd.h>

enum {
	/* Postfix waits 10 seconds for an answer. The throttle's delay must leave time to check the
	 * password, or a throttled user could never log in again. */
	ANSWER_MAX_MILLISECONDS = 9500,
	DELAY_MAX_MILLISECONDS = 7000,
};

#define SASL_SERVICE "smtp"

struct sasl_session {
	struct dialog dialog;         /* first */
	struct auth_attempt *attempt; /* NULL: no request is in progress */
	struct loop_timer *deadline;  /* of the attempt */
	uint32_t id;                  /* of the request */
	uint32_t process;             /* of the MTA */
	char address[INET6_ADDRSTRLEN];
};

static struct sasl_session *sasl_session_of(void *data)
{
	struct dialog *d = data;

	assert(d->service->protocol == &mta_sasl_protocol);
	return (struct sasl_session *)d;
}

static struct auth *auth_for(const struct sasl_session *s)
{
	return front_options(s->dialog.client.front)->auth;
}

/* The peer has no TLS stream and is not on loopback. That rules out channel binding, EXTERNAL and
 * the mechanism of the import tool. */
static struct auth_peer smtp_client_of(const struct sasl_session *s)
{
	struct front *front = s->dialog.client.front;

	return (struct auth_peer){
		.front = front,
		.service = SASL_SERVICE,
		.address = s->address,
		.shared = config_networks_have(&front_config(front)->limits.trusted, s->address),
		.encrypted = true, /* MX1 */
		.session = s->dialog.id,
		.is_for_sending = true,
		.delay_max_ms = DELAY_MAX_MILLISECONDS,
	};
}

/* ---- answers ---- */

static void put_parameter(struct buf *out, const char *name, struct span value)
{
	buf_printf(out, "\t%s=", name);
	for (size_t i = 0; i < value.bytes; i++)
		buf_putc(out, g_ascii_iscntrl(value.at[i]) ? ' ' : value.at[i]);
}

/* `user` is for the MTA's log. It is empty if the client has not given a name. */
static void put_failure(struct sasl_session *s, uint32_t id, const char *reason, struct span user)
{
	struct buf *out = dialog_out(&s->dialog);

	mta_count(&s->dialog, MTA_REFUSED);
	buf_printf(out, "FAIL\t%u", id);
	put_parameter(out, "reason", span_str(reason));
	if (user.bytes > 0)
		put_parameter(out, "user", user);
	buf_putc(out, '\n');
}

static void fail_temporarily(struct sasl_session *s)
{
	mta_count(&s->dialog, MTA_UNAVAILABLE);
	dialog_close(&s->dialog);
}

static void put_success(struct sasl_session *s, const struct auth_account *who)
{
	char *program = who->master == NULL ? NULL : g_strdup_printf("master user %s", who->master);

	mta_count(&s->dialog, MTA_ACCEPTED);
	mta_logins_put(mta_logins_of(&s->dialog),
		       &(struct mta_client){ s->process, s->address, who->name },
		       mta_login_stamp(who->id.v, who->credentials, who->access_version));
	log_info("logged in", LOG_SESSION(s->dialog.id), LOG_SPAN("account", who->name),
		 LOG_STR("service", SASL_SERVICE), LOG_STR("peer", s->address));
	activity_note(front_options(s->dialog.client.front)->activity, who->key,
		      &(struct activity_event){ .kind = ACTIVITY_LOGIN,
						.account_id = who->id,
						.what = "login",
						.service = SASL_SERVICE,
						.address = s->address,
						.program = program });
	buf_printf(dialog_out(&s->dialog), "OK\t%u\tuser=%.*s\n", s->id, (int)who->name.bytes,
		   who->name.at);
	g_free(program);
}

static void on_sasl_done(void *data, enum auth_outcome outcome, const struct auth_account *who)
{
	struct sasl_session *s = sasl_session_of(data);

	s->attempt = NULL;
	loop_timer_stop(s->deadline);
	if (outcome == AUTH_DONE)
		put_success(s, who);
	else if (outcome == AUTH_UNAVAILABLE || outcome == AUTH_TOO_MANY)
		fail_temporarily(s);
	else
		put_failure(s, s->id, auth_outcome_text(outcome, who), who->name);
	dialog_go_on(&s->dialog);
}

static void on_sasl_challenge(void *data, struct span base64)
{
	struct sasl_session *s = sasl_session_of(data);
	struct buf *out = dialog_out(&s->dialog);

	buf_printf(out, "CONT\t%u\t", s->id);
	buf_put_span(out, base64);
	buf_putc(out, '\n');
	loop_timer_start(s->deadline, front_config(s->dialog.client.front)->limits.login_ms, 0);
	dialog_go_on(&s->dialog);
}

static void on_sasl_deadline(void *data)
{
	struct sasl_session *s = sasl_session_of(data);

	if (!dialog_is_waiting(&s->dialog)) { /* The SMTP client has not answered a challenge. */
		auth_drop(&s->attempt);
		return;
	}
	auth_give_up(&s->attempt);
	fail_temporarily(s);
	dialog_go_on(&s->dialog);
}

/* ---- requests ---- */

static void wait_for_attempt(struct sasl_session *s)
{
	loop_timer_start(s->deadline, ANSWER_MAX_MILLISECONDS, 0);
	dialog_wait(&s->dialog);
}

static void start_attempt(struct sasl_session *s, const struct mta_sasl_request *r)
{
	const struct auth_owner owner = { s, on_sasl_challenge, on_sasl_done };

	/* Postfix does not report that a client has canceled its exchange or disconnected. */
	if (s->attempt != NULL && s->id != r->id)
		put_failure(s, s->id, auth_outcome_text(AUTH_CANCELLED, NULL), span_str(""));
	auth_drop(&s->attempt);
	s->id = r->id;
	mta_parse_client_address(r->address, s->address);
	const struct auth_peer client = smtp_client_of(s);

	s->attempt = auth_start(auth_for(s), &client, r->mechanism, r->response, &owner);
	wait_for_attempt(s);
}

static void continue_attempt(struct sasl_session *s, const struct mta_sasl_request *r)
{
	if (s->attempt == NULL || s->id != r->id) {
		put_failure(s, r->id, "The authentication exchange has ended", span_str(""));
		return;
	}
	auth_respond(s->attempt, r->response);
	wait_for_attempt(s);
}

static void take_sasl_line(struct dialog *d, enum line how, struct span line)
{
	struct mta_sasl_request r;

	if (how == LINE_TOO_LONG || !mta_parse_sasl(line, &r))
		mta_close_malformed(d);
	else if (r.verb == MTA_SASL_CPID)
		sasl_session_of(d)->process = r.id;
	else if (r.verb == MTA_SASL_AUTH)
		start_attempt(sasl_session_of(d), &r);
	else if (r.verb == MTA_SASL_CONT)
		continue_attempt(sasl_session_of(d), &r);
	if (line.bytes > 0)
		explicit_bzero((void *)(uintptr_t)line.at, line.bytes);
}

/* ---- the dialog ---- */

/* Postfix takes a socket that sends SPID before MECH for Dovecot's master socket. */
static void greet_sasl(struct dialog *d)
{
	struct sasl_session *s = sasl_session_of(d);
	const struct auth_peer anybody = smtp_client_of(s);
	struct buf names = { 0 };

	if (!mta_admit(d))
		return;
	struct buf *out = dialog_out(d);

	conn_reset_at_close(d->conn);
	s->deadline = loop_timer_new(d->loop, on_sasl_deadline, s);
	auth_put_mechanisms(auth_for(s), &anybody, " ", &names);
	buf_putc(&names, '\0');
	buf_puts(out, "VERSION\t1\t2\n");
	for (char *rest = NULL, *name = strtok_r(names.at, " ", &rest); name != NULL;
	     name = strtok_r(NULL, " ", &rest))
		buf_printf(out, "MECH\t%s\t%s\n", name,
			   g_str_has_prefix(name, "SCRAM") ? "mutual-auth" : "plaintext");
	buf_printf(out, "SPID\t%d\nCUID\t%u\nCOOKIE\t%032d\nDONE\n", (int)getpid(),
		   (unsigned)d->id.v, 0); /* The cookie is only for a master socket. */
	buf_free(&names);
}

static void on_sasl_closed(struct dialog *d, enum conn_end why)
{
	struct sasl_session *s = sasl_session_of(d);

	(void)why;
	auth_drop(&s->attempt);
	loop_timer_free(&s->deadline);
	dialog_go_on(d);
}

const struct dialog_protocol mta_sasl_protocol = {
	.name = "sasl",
	.session_bytes = sizeof(struct sasl_session),
	.line_max_bytes = MTA_SASL_LINE_MAX_BYTES,
	.idle_seconds = MTA_IDLE_MAX_SECONDS,
	.is_impatient = true,
	.greet = greet_sasl,
	.line = take_sasl_line,
	.closed = on_sasl_closed,
};
