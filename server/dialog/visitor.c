#include "server/dialog/visitor.h"

#include "server/config/config.h"
#include "server/dialog/account_sessions.h"
#include "server/dialog/caller.h"
#include "server/dialog/meters.h"
#include "server/front/activity.h"
#include "server/front/front.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"

#include <assert.h>
#include <glib.h>

void visitor_init(struct visitor *v, const char *service, struct account_sessions *sessions,
		  struct loop *l)
{
	*v = (struct visitor){ .service = service,
			       .sessions = sessions,
			       .stranger_since_ms = loop_now_ms(l) };
	tm__asker__init(&v->asker);
}

/* ---- logging in and out ---- */

static struct activity *activity_of(const struct conn *c)
{
	return front_options(front_of(conn_loop(c)))->activity;
}

/* Returns the client's name for reports, which the caller frees. A master user comes first, because
 * long names are cut. */
static char *client_label(const struct visitor *v)
{
	if (v->master == NULL)
		return g_strdup(v->program == NULL ? "" : v->program);
	if (v->program == NULL)
		return g_strdup_printf("master user %s", v->master);
	return g_strdup_printf("master user %s with %s", v->master, v->program);
}

/* The password was right, but the account has too many sessions already. */
static void refuse(const struct visitor *v, const struct conn *c, const struct auth_account *who)
{
	char address[CONN_ADDRESS_BYTES];

	activity_note(activity_of(c), who->key,
		      &(struct activity_event){ .kind = ACTIVITY_FAILURE,
						.account_id = who->id,
						.what = "sessions",
						.service = v->service,
						.address = conn_peer_address(c, address) });
}

/* Scripts read these lines, and those of IMAP name no service. */
static void log_login(const struct visitor *v, const struct conn *c, session_id id,
		      const char *message, const char *account)
{
	char address[CONN_ADDRESS_BYTES];
	struct log_field service = LOG_STR("service", v->service);
	struct log_field peer = LOG_STR("peer", conn_peer(c, address));
	bool is_imap = strcmp(v->service, "imap") == 0;

	log_info(message, LOG_SESSION(id), LOG_STR("account", account), is_imap ? peer : service,
		 is_imap ? LOG_END : peer);
}

bool visitor_enter(struct visitor *v, struct conn *c, session_id id, const struct auth_account *who)
{
	char address[CONN_ADDRESS_BYTES];
	char *name = g_strndup(who->name.at, who->name.bytes);
	char *key = g_strndup(who->key.at, who->key.bytes);
	bool may = account_sessions_enter(v->sessions, key, who->is_queue);

	assert(v->account == NULL);
	if (!v->resumed || !may)
		log_login(v, c, id, may ? "logged in" : "too many sessions", name);
	if (!may) {
		refuse(v, c, who);
		g_free(name);
		g_free(key);
		return false;
	}
	v->account = key;
	v->name = name;
	v->master = g_strdup(who->master);
	v->credential = who->credential;
	v->present = true;
	char *label = client_label(v);

	v->seen = activity_enter(
		activity_of(c), key,
		&(struct activity_event){ .kind = ACTIVITY_LOGIN,
					  .account_id = who->id,
					  .what = "login",
					  .service = who->imports ? "import" : v->service,
					  .address = conn_peer_address(c, address),
					  .program = label });
	g_free(label);
	v->asker.account = who->id.v;
	v->asker.credentials = who->credentials;
	v->asker.cannot_send = who->credential.cannot_send;
	conn_has_logged_in(c);
	meters_begin(c, v->service, who);
	return true;
}

void visitor_gone(struct visitor *v)
{
	if (v->present)
		account_sessions_leave(v->sessions, v->account);
	v->present = false;
	activity_leave(&v->seen);
}

static void forget_account(struct visitor *v)
{
	visitor_gone(v);
	caller_free(&v->caller);
	g_free(v->account);
	v->account = NULL;
	g_clear_pointer(&v->name, g_free);
	g_free(v->master);
	v->master = NULL;
}

void visitor_leave(struct visitor *v, struct loop *l)
{
	char *program = v->program;

	if (v->account == NULL)
		return;
	forget_account(v);
	visitor_init(v, v->service, v->sessions, l);
	v->program = program;
}

void visitor_free(struct visitor *v)
{
	forget_account(v);
	g_free(v->program);
	v->program = NULL;
}

/* ---- what is told of it ---- */

void visitor_name(struct visitor *v, const struct front *f, struct span program)
{
	size_t n =
		program.bytes < ACTIVITY_TEXT_MAX_BYTES ? program.bytes : ACTIVITY_TEXT_MAX_BYTES;

	if (n == 0)
		return;
	g_free(v->program);
	v->program = g_strndup(program.at, n);
	caller_free(&v->caller); /* its next change says it */
	char *label = client_label(v);

	activity_name(front_options(f)->activity, v->seen, label);
	g_free(label);
}

Tm__Visitor *visitor_caller(struct visitor *v, const struct conn *c, session_id id)
{
	if (v->caller == NULL && v->account != NULL && c != NULL) {
		char *label = client_label(v);

		v->caller = caller_new(v->service, c, id, label, v->name);
		g_free(label);
	}
	return v->caller;
}

uint64_t visitor_login_ms(const struct visitor *v, const struct front *f)
{
	const struct config *config = front_config(f);
	uint64_t ms = config != NULL ? config->limits.login_ms : SESSION_LOGIN_MAX_SECONDS * 1000u;
	uint64_t gone_ms = loop_now_ms(front_loop(f)) - v->stranger_since_ms;

	return gone_ms < ms ? ms - gone_ms : 1;
}

bool visitor_is_signed_out(const struct visitor *v, const struct router *r, partition_id p,
			   account_id a, uint64_t credentials)
{
	return v->account != NULL && v->asker.account == a.v &&
	       v->asker.credentials != credentials && router_partition(r, v->account).v == p.v;
}
