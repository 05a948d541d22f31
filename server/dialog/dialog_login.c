/* dialog_login.c: a client logs in: server/auth does it, here are its questions and the end.
 *
 *	dialog_pass() or dialog_authenticate() --> waiting --> on_done() --> ->login_done()
 *	                   challenged <--on_challenge()--|
 *	                        '--dialog_respond()------^ */
#include "server/dialog/dialog_private.h"

#include <assert.h>
#include <string.h>

static struct auth *auth_of(const struct dialog *d)
{
	return front_options(d->client.front)->auth;
}

/* What it points to is copied by whatever takes it, or belongs to the connection. */
static struct auth_peer peer_of(const struct dialog *d, char address[static CONN_ADDRESS_BYTES])
{
	const struct dialog_protocol *protocol = d->service->protocol;
	const char *service = protocol->service != NULL ? protocol->service : protocol->name;
	struct auth_peer p = auth_peer_of(d->conn, service, d->id, address);

	p.takes_last_words = protocol->takes_last_words;
	return p;
}

static void wipe(struct span secret)
{
	if (secret.at != NULL)
		explicit_bzero((void *)(uintptr_t)secret.at, secret.bytes);
}

/* ---- what there is ---- */

bool dialog_takes_passwords(const struct dialog *d)
{
	char address[CONN_ADDRESS_BYTES];
	const struct auth_peer p = peer_of(d, address);

	return auth_of(d) != NULL && auth_allows_plaintext(auth_of(d), &p);
}

void dialog_put_mechanisms(const struct dialog *d, const char *before, struct buf *out)
{
	char address[CONN_ADDRESS_BYTES];
	const struct auth_peer p = peer_of(d, address);

	if (auth_of(d) != NULL)
		auth_put_mechanisms(auth_of(d), &p, before, out);
}

/* ---- an attempt ---- */

static void on_challenge(void *data, struct span base64)
{
	struct dialog *d = data;
	const struct dialog_protocol *p = d->service->protocol;

	dialog_enter(d);
	d->challenged = true;
	if (p->challenge != NULL)
		p->challenge(d, base64);
	else
		buf_printf(dialog_out(d), "+ %.*s\r\n", (int)base64.bytes, base64.at);
	dialog_leave(d);
}

static void on_done(void *data, enum auth_outcome how, const struct auth_account *who)
{
	struct dialog *d = data;
	const char *text = auth_outcome_text(how, who);

	d->attempt = NULL;
	dialog_enter(d);
	if (dialog_is_heard(d)) {
		if (how == AUTH_DONE && !visitor_enter(&d->who, d->conn, d->id, who)) {
			how = AUTH_TOO_MANY;
			text = "This account has too many open sessions";
		}
		d->service->protocol->login_done(d, how, text, who);
	}
	dialog_leave(d);
}

void dialog_user(struct dialog *d, struct span name)
{
	buf_reset(&d->user);
	buf_put_span(&d->user, name);
}

bool dialog_pass(struct dialog *d, struct span password)
{
	bool has_name = d->user.bytes > 0;

	if (has_name)
		dialog_log_in(d, buf_span(&d->user), password);
	buf_free(&d->user);
	wipe(password);
	return has_name;
}

void dialog_log_in(struct dialog *d, struct span name, struct span password)
{
	const struct auth_owner owner = { d, on_challenge, on_done };
	char address[CONN_ADDRESS_BYTES];
	const struct auth_peer p = peer_of(d, address);

	assert(d->who.account == NULL);
	d->attempt = auth_login(auth_of(d), &p, name, password, &owner);
	wipe(password);
}

void dialog_ticket_login(struct dialog *d, const struct auth_account *ticket)
{
	const struct auth_owner owner = { d, on_challenge, on_done };
	char address[CONN_ADDRESS_BYTES];
	const struct auth_peer p = peer_of(d, address);

	assert(d->who.account == NULL);
	d->attempt = auth_ticket_login(auth_of(d), &p, ticket, &owner);
}

bool dialog_enter_again(struct dialog *d, const struct auth_account *who)
{
	d->who.resumed = true;
	d->who.resumed = visitor_enter(&d->who, d->conn, d->id, who);
	return d->who.resumed;
}

void dialog_authenticate(struct dialog *d, struct span mechanism, struct span initial)
{
	const struct auth_owner owner = { d, on_challenge, on_done };
	char address[CONN_ADDRESS_BYTES];
	const struct auth_peer p = peer_of(d, address);
	bool is_empty = initial.at != NULL && initial.bytes == 0;

	assert(d->who.account == NULL);
	d->attempt =
		auth_start(auth_of(d), &p, mechanism, is_empty ? span_str("=") : initial, &owner);
	wipe(initial);
}

void dialog_respond(struct dialog *d, struct span base64)
{
	assert(d->challenged);
	d->challenged = false;
	auth_respond(d->attempt, base64.at == NULL ? span_str("-") : base64);
	wipe(base64);
}

void dialog_drop_login(struct dialog *d)
{
	auth_drop(&d->attempt);
}

void dialog_log_out(struct dialog *d)
{
	dialog_drop_login_check(d);
	visitor_leave(&d->who, d->loop);
}
