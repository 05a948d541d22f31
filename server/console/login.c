/* login.c: runs a login of server/auth for a suspended request. Logins need an event loop, so each
 * is sent to the console's loop. */
#include "server/console/console_private.h"
#include "server/front/front.h"

#include <assert.h>

/* In the arena of the pending request, whose ask is never sent. */
struct running_login {
	struct message to_loop; /* first */
	struct console *console;
	struct pending *pending;
	struct auth_peer peer;
	struct auth_account ticket;
	Tm__ConsoleSession session;
	struct span password;                    /* `at` is NULL for a ticket, and for the next */
	struct auth_provider_user provider_user; /* if it has a name */

	struct auth_attempt *attempt;
	GList link; /* in console.logins */
	enum auth_outcome outcome;
	const struct auth_account *who; /* during pending_resume() */
};

static void copy_login(struct request *r, void *data)
{
	const struct running_login *l = data;
	const struct auth_account *who = l->who;
	struct console_login *to = &((struct visit *)r->gate_state)->login;

	to->outcome = l->outcome;
	if (who->why != NULL)
		(void)g_strlcpy(to->why, who->why, sizeof(to->why));
	if (l->outcome != AUTH_DONE)
		return;
	(void)g_snprintf(to->name, sizeof(to->name), "%.*s", (int)who->name.bytes, who->name.at);
	if (to->key == NULL) /* request.own_key points to that of the first login */
		to->key = g_strndup(who->key.at, who->key.bytes);
	to->account = who->id.v;
	to->credentials = who->credentials;
	to->access_version = who->access_version;
	to->role = who->role;
	to->has_password = who->has_password;
	to->has_second_factor = who->has_second_factor;
	to->by_app_password = who->credential.kind == TM__CREDENTIAL__KIND__APP_PASSWORD;
	to->cannot_send = who->credential.cannot_send;
	to->by_master = who->master != NULL;
}

static void finish_login(struct running_login *l, enum auth_outcome outcome,
			 const struct auth_account *who)
{
	struct ask *owner = l->pending->ask;

	l->outcome = outcome;
	l->who = who;
	pending_resume(l->pending, copy_login, l);
	ask_drop(&owner);
}

static void on_login_done(void *data, enum auth_outcome outcome, const struct auth_account *who)
{
	struct running_login *l = data;

	g_queue_unlink(&l->console->logins, &l->link);
	finish_login(l, outcome, who);
}

static void start_on_loop(struct message *m, void *loop)
{
	struct running_login *l = (struct running_login *)m;
	const struct auth_owner owner = { .data = l, .done = on_login_done };
	struct auth *auth = l->console->options.auth;

	(void)loop;
	l->link.data = l;
	g_queue_push_tail_link(&l->console->logins, &l->link);
	if (l->provider_user.name != NULL)
		l->attempt = auth_provider_login(auth, &l->peer, &l->provider_user, &owner);
	else if (l->password.at == NULL)
		l->attempt = auth_ticket_login(auth, &l->peer, &l->ticket, &owner);
	else
		l->attempt = auth_login(auth, &l->peer, l->ticket.name, l->password, &owner);
}

static void abandon_login(struct message *m)
{
	finish_login((struct running_login *)m, AUTH_UNAVAILABLE,
		     &(struct auth_account){ .why = NULL });
}

void console_cancel_logins(struct console *c)
{
	for (GList *link; (link = g_queue_pop_head_link(&c->logins)) != NULL;) {
		struct running_login *l = link->data;

		auth_drop(&l->attempt);
		abandon_login(&l->to_loop);
	}
}

void console_log_in(struct account_routes *routes, struct request *r, const char *name,
		    const char *password)
{
	const struct visit *v = r->gate_state;
	struct pending *p = pending_about_all(routes, r);

	assert(v->slot != NULL); /* which bounds the messages in the loop's inbox */
	if (p == NULL)
		return;
	struct arena *arena = ask_arena(p->ask);
	struct running_login *l = arena_alloc(arena, sizeof(*l));

	*l = (struct running_login){
		.to_loop = { .deliver = start_on_loop, .drop = abandon_login },
		.console = v->console,
		.pending = p,
		.session = v->identity,
		/* browser_check() has refused all clients that use neither TLS nor loopback. */
		.peer = { .front = v->console->options.front,
			  .service = "console",
			  .address = arena_strdup(arena, span_str(v->client)),
			  .shared = v->is_shared,
			  .encrypted = true,
			  .checks_second_factor = true,
			  .console_session = &l->session,
			  .continues_session = password == NULL && !v->signs_in },
		.ticket = { .name = span_str(arena_strdup(arena, span_str(name))),
			    .id = { v->session.account },
			    .credentials = v->session.credentials },
	};
	if (password != NULL)
		l->password = span_str(arena_strdup(arena, span_str(password)));
	else if (v->signs_in)
		l->provider_user = (struct auth_provider_user){
			.name = l->ticket.name.at,
			.issuer = v->console->options.openid.issuer,
			.subject = arena_strdup(arena, span_str(v->flow.subject)),
			.authenticated = v->flow.authenticated,
			.is_privileged = pending_is_privileged(routes, name),
		};
	inbox_force_one(loop_inbox(front_loop(l->peer.front)), &l->to_loop);
}

void console_refuse_login(struct request *r, int wrong, const char *text)
{
	const struct console_login *l = &((struct visit *)r->gate_state)->login;
	bool has_reason = l->why[0] != '\0' && g_utf8_validate(l->why, -1, NULL);

	if (l->outcome == AUTH_UNAVAILABLE)
		request_error(r, HTTP_SERVICE_UNAVAILABLE,
			      "the account is temporarily unavailable; try again later");
	else if (l->outcome == AUTH_TOO_MANY)
		request_error(r, HTTP_TOO_MANY_REQUESTS,
			      "too many login attempts; try again later");
	else if (l->outcome == AUTH_BLOCKED)
		request_error(r, HTTP_FORBIDDEN, has_reason ? l->why : "the account is blocked");
	else if (l->outcome == AUTH_EXPIRED)
		request_error(r, HTTP_FORBIDDEN, has_reason ? l->why : "the password has expired");
	else if (l->outcome == AUTH_NEEDS_TLS)
		request_error(
			r, HTTP_FORBIDDEN,
			"this server accepts no passwords: auth.mechanisms lacks PLAIN and LOGIN");
	else
		request_error(r, wrong, text);
}
