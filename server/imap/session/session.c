/* session.c: what IMAP brings to a dialog: the greeting, who has logged in, the selected mailbox,
 * states, the good-bye. Reading and running commands: pipeline.c. */
#include "server/imap/session/session.h"

#include "server/config/config.h"
#include "server/dialog/account_names.h"
#include "server/imap/session/arrivals.h"
#include "server/imap/session/contexts.h"
#include "server/imap/session/metadata_news.h"
#include "server/imap/session/notify.h"
#include "server/imap/session/owners.h"
#include "server/imap/session/session_metrics.h"
#include "server/imap/session/sync.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/names.h"
#include "storage/base/right_bits.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

#define BIT(n) (1u << (n))

static const struct state_def {
	const char *name;
	unsigned next;
} states[SESSION_STATES] = {
	[SESSION_NOT_AUTH] = { "not-auth", BIT(SESSION_AUTH) | BIT(SESSION_LOGOUT) },
	[SESSION_AUTH] = { "auth",
			   BIT(SESSION_NOT_AUTH) | BIT(SESSION_SELECTED) | BIT(SESSION_LOGOUT) },
	[SESSION_SELECTED] = { "selected", BIT(SESSION_AUTH) | BIT(SESSION_LOGOUT) },
	[SESSION_LOGOUT] = { "logout", 0 },
};

static bool session_ok(const struct session *s)
{
	return (s->state == SESSION_SELECTED) == session_is_selected(s) &&
	       (s->command != NULL || (s->dialog.op_then == NULL && s->dialog.read_then == NULL)) &&
	       (s->dialog.who.account != NULL || s->state == SESSION_NOT_AUTH ||
		s->state == SESSION_LOGOUT);
}

void session_move(struct session *s, enum session_state to)
{
	assert(states[s->state].next & BIT(to));
	log_debug("session state", LOG_SESSION(s->dialog.id),
		  LOG_STR("from", states[s->state].name), LOG_STR("to", states[to].name));
	s->state = to;
	assert(session_ok(s));
}

/* ---- logging in and out ---- */

/* What strangers may send is less. */
static void expect_login(struct session *s)
{
	conn_set_input_max(s->dialog.conn, SESSION_LOGIN_INPUT_MAX_BYTES);
	s->parser.literal_max_bytes = SESSION_LOGIN_LITERAL_MAX_BYTES;
}

/* What other accounts' leaders are told of the client. */
static void take_guest(struct session *s, const struct auth_account *who)
{
	tm__asker__init(&s->guest);
	s->guest.account = who->id.v;
	s->guest.name = s->dialog.who.account;
	s->guest.groups = names_copy(who->groups, who->group_count);
	s->guest.n_groups = who->group_count;
}

static void enter_account(struct session *s, const struct auth_account *who)
{
	s->imports = who->imports;
	if (!s->imports) /* tools that bring mail name mailboxes as they are stored */
		s->parser.dialect.names = account_names(s->dialog.client.front, who->names);
	take_guest(s, who);
	s->own_names = g_strdupv((char **)(uintptr_t)who->own_names);
	conn_set_input_max(s->dialog.conn, CONN_INPUT_MAX_BYTES);
	s->parser.literal_max_bytes = SESSION_LITERAL_MAX_BYTES;
	session_move(s, SESSION_AUTH);
}

static void login_done(struct dialog *d, enum auth_outcome how, const char *text,
		       const struct auth_account *who)
{
	struct session *s = imap_session_of(d);

	if (how == AUTH_DONE)
		enter_account(s, who);
	imap_service_of(s)->login_done(s, how, text);
}

/* All that depends on the account alone. */
static void forget_account(struct session *s)
{
	notify_free(s);
	metadata_news_free(s);
	g_strfreev(s->guest.groups);
	g_strfreev(s->own_names);
	owners_free(s);
	g_free(s->other);
	s->guest = (Tm__Asker)TM__ASKER__INIT;
	s->own_names = NULL;
	s->other = NULL;
	s->imports = s->aware = s->qresync = s->rev2 = s->utf8_accept = false;
	s->parser.dialect = (struct dialect){ 0 };
}

void session_leave_account(struct session *s)
{
	if (session_is_selected(s))
		session_unselect(s);
	log_info("logged out", LOG_SESSION(s->dialog.id), LOG_STR("account", s->dialog.who.name));
	forget_account(s);
	dialog_log_out(&s->dialog);
	expect_login(s);
	session_move(s, SESSION_NOT_AUTH);
}

/* ---- the dialog ---- */

static void greet(struct dialog *d)
{
	struct session *s = imap_session_of(d);
	struct buf code = { 0 };
	const struct config *config = session_config(s);
	const char *host = config != NULL && config->hostname != NULL ? config->hostname : "";
	struct buf text = { 0 };

	imap_parser_init(&s->parser);
	expect_login(s);
	buf_puts(&code, "CAPABILITY ");
	imap_service_of(s)->put_capabilities(s, &code);
	buf_printf(&text, "%s%sTidemark ready", host, *host != '\0' ? " " : "");
	buf_putc(&text, '\0');
	response_status_code(session_out(s), (struct span){ 0 }, RESPONSE_OK, buf_span(&code),
			     text.at);
	buf_free(&text);
	buf_free(&code);
}

static void tls_began(struct dialog *d)
{
	struct session *s = imap_session_of(d);

	imap_parser_init(&s->parser);
	s->parser.literal_max_bytes = SESSION_LOGIN_LITERAL_MAX_BYTES;
}

static void challenge(struct dialog *d, struct span base64)
{
	response_continue(session_out(imap_session_of(d)), base64);
}

static void on_mailbox_changed(struct dialog *d, modseq newest)
{
	struct session *s = imap_session_of(d);

	notify_hint_selected(s, newest); /* the read that follows says what is true */
	session_wake(s);
}

void session_wake(struct session *s)
{
	if (session_is_dead(s))
		return;
	if (s->changed_then != NULL)
		s->changed_then(s, s->command);
	else if (s->notify != NULL)
		dialog_wake(&s->dialog);
}

static void has_room(struct dialog *d)
{
	struct session *s = imap_session_of(d);

	if (s->changed_then != NULL && !session_is_dead(s))
		s->changed_then(s, s->command);
}

static void prove(struct dialog *d)
{
	struct session *s = imap_session_of(d);

	if (!s->mid_fetch)
		response_status(session_out(s), (struct span){ 0 }, RESPONSE_OK, NULL,
				"Still working");
}

static void bye(struct dialog *d, enum dialog_end why, const char *text)
{
	static const char *const codes[] = {
		[DIALOG_STOPPING] = "UNAVAILABLE",
		[DIALOG_SIGNED_OUT] = "EXPIRED",
		[DIALOG_SILENT] = NULL,
		[DIALOG_NONSENSE] = NULL,
		[DIALOG_UNKNOWN] = "UNAVAILABLE",
		[DIALOG_UNCONFIRMED] = "UNAVAILABLE",
	};

	session_bye(imap_session_of(d), codes[why], text);
}

/* The command gets no answer any more, but for what is outstanding. */
static void closed(struct dialog *d, enum conn_end why)
{
	(void)why;
	dialog_go_on(d);
}

static void end(struct dialog *d)
{
	struct session *s = imap_session_of(d);

	session_drop_command(s);
	if (session_is_selected(s))
		session_unselect(s);
	uidset_free(&s->sync.recent);
	forget_account(s);
}

const struct dialog_protocol imap_protocol = {
	.name = "imap",
	.session_bytes = sizeof(struct session),
	.greet = greet,
	.take = session_take,
	.tls_began = tls_began,
	.challenge = challenge,
	.login_done = login_done,
	.bye = bye,
	.closed = closed,
	.end = end,
	.unasked = session_unasked,
	.mailbox_changed = on_mailbox_changed,
	.more_came = session_more_came,
	.has_room = has_room,
	.prove = prove,
};

/* ---- what is selected ---- */

static void on_moved(struct dialog *d)
{
	struct session *s = imap_session_of(d);

	s->moved_then(s, s->command);
}

void session_go_to(struct session *s, const char *account, plain_then *then)
{
	struct loop *to = dialog_better_loop(&s->dialog, account);

	if (to == NULL) {
		then(s, s->command);
		return;
	}
	s->moved_then = then;
	notify_leave_loop(s);
	metadata_news_leave_loop(s);
	dialog_move(&s->dialog, to, on_moved);
}

bool session_has_selected(const struct session *s, const char *account, uint64_t mailbox)
{
	return session_is_selected(s) && s->selected.mailbox.v == mailbox &&
	       strcmp(s->selected.account, account) == 0;
}

void session_select(struct session *s, const char *account, mailbox_id m, struct span name,
		    bool read_only)
{
	assert(!session_is_selected(s));
	s->selected = (struct selected){ 0 };
	s->selected.mailbox = m;
	if (account != s->dialog.who.account) {
		char *other = g_strdup(account);

		g_free(s->other);
		s->other = other;
		account = other;
	}
	s->selected.account = account;
	s->selected.rights = RIGHTS_ALL;
	s->selected.name = g_strndup(name.at, name.bytes);
	s->selected.read_only = read_only;
	session_move(s, SESSION_SELECTED);
	session_metrics_selected(imap_service_of(s)->metrics, 1);
}

static const char *mailbox_gone(const struct session *s)
{
	return s->selected.account == s->dialog.who.account
		       ? "The mailbox was deleted"
		       : "The mailbox was deleted, or is not shared any more";
}

void session_unselect(struct session *s)
{
	notify_left(s);
	front_unwatch(&s->dialog.client);
	arrivals_free(s);
	contexts_free(s);
	view_free(&s->selected.view);
	uidset_free(&s->selected.recent);
	uidset_free(&s->saved);
	uidset_free(&s->sync.recent);
	g_free(s->selected.name);
	s->selected = (struct selected){ 0 };
	session_metrics_selected(imap_service_of(s)->metrics, -1);
	if (s->state == SESSION_SELECTED)
		session_move(s, SESSION_AUTH);
}

void session_leave_gone(struct session *s)
{
	if (!s->selected.gone)
		return;
	response_status(session_out(s), (struct span){ 0 }, RESPONSE_OK, "CLOSED", mailbox_gone(s));
	session_unselect(s);
}

void session_become_aware(struct session *s)
{
	if (s->aware)
		return;
	s->aware = true;
	if (session_is_selected(s))
		response_ok_number(session_out(s), "HIGHESTMODSEQ", view_told(&s->selected.view).v,
				   "Highest");
}

/* ---- the end ---- */

static void log_bye(const struct session *s, const char *text)
{
	uint64_t left_out = 0;

	if (s->dialog.who.account != NULL || loop_may_log(s->dialog.loop, &left_out))
		log_info("session closed by server", LOG_SESSION(s->dialog.id),
			 LOG_STR("account", s->dialog.who.name), LOG_STR("why", text),
			 LOG_LEFT_OUT(left_out));
}

void session_bye(struct session *s, const char *code, const char *text)
{
	if (session_is_dead(s))
		return;
	if (!s->mid_fetch) /* inside a literal nothing can be said */
		response_status(conn_out(s->dialog.conn), (struct span){ 0 }, RESPONSE_BYE, code,
				text);
	log_bye(s, text);
	session_metrics_bye(imap_service_of(s)->metrics);
	if (session_is_selected(s))
		session_unselect(s);
	session_move(s, SESSION_LOGOUT);
	dialog_close(&s->dialog);
}

bool session_ends_with(struct session *s, Tm__Outcome outcome, bool of_selected)
{
	if (outcome == TM__OUTCOME__UNKNOWN_FATE) {
		dialog_bye(&s->dialog, DIALOG_UNKNOWN);
		return true;
	}
	if (of_selected &&
	    (outcome == TM__OUTCOME__NO_MAILBOX || outcome == TM__OUTCOME__NO_ACCOUNT)) {
		s->selected.gone = s->rev2;
		if (!s->rev2)
			session_bye(s, NULL, mailbox_gone(s));
		return !s->rev2;
	}
	return false;
}
