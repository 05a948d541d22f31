#include "server/admin/routes/secure_route.h"

#include "server/admin/audit_entry.h"
#include "server/admin/reports/admin_json.h"
#include "server/admin/routes/account_password.h"
#include "server/admin/routes/review_route.h"
#include "server/auth/auth.h"
#include "server/auth/scram.h"
#include "server/config/config.h"
#include "server/front/front.h"
#include "storage/base/clock.h"
#include "storage/base/logfmt.h"
#include "storage/change/account.h"

#include <time.h>

/* In the arena of its ask, which is wiped. */
struct securing {
	struct pending *pending;
	Tm__ChangeAccount *change;
	uint64_t account; /* its id */
	char *generated;  /* NULL: no password was generated */
	json_t *answer;
	uint64_t credentials; /* for request.renewed */
};

/* Lists the ways into the account that this server cannot close. */
static json_t *open_ways_json(const struct securing *s)
{
	const struct account_routes *a = s->pending->accounts;
	const struct config *c = front_config(front_of(a->loop));
	const struct {
		bool applies;
		const char *text;
	} ways[] = {
		{ s->change->n_verifiers == 0,
		  "No password was changed, because the account has none here. If another server "
		  "checks its password, change it there, and then secure the account again." },
		{ c->oauth.url != NULL || c->oauth.keys != NULL || c->oauth.keys_url != NULL,
		  "The OAuth provider can still issue access tokens, and those without a time of "
		  "issue stay valid. End the user's sessions there, and then secure the account "
		  "again." },
		{ c->tls.client_ca != NULL,
		  "Client certificates stay valid until they are revoked." },
	};
	json_t *all = json_array();

	for (size_t i = 0; i < G_N_ELEMENTS(ways); i++)
		if (ways[i].applies)
			(void)json_array_append_new(all, json_string(ways[i].text));
	return all;
}

static void answer_secured(struct request *r, void *data)
{
	struct securing *s = data;

	r->renewed = s->credentials;
	request_json(r, HTTP_OK, g_steal_pointer(&s->answer));
}

static void add_warning(const struct securing *s, json_t *text)
{
	(void)json_array_append_new(json_object_get(s->answer, "warnings"), text);
}

static void warn_of_factor(const struct securing *s, time_t created)
{
	char when[32] = "";
	struct tm utc;

	if (gmtime_r(&created, &utc) != NULL)
		(void)strftime(when, sizeof(when), "%Y-%m-%d %H:%M UTC", &utc);
	add_warning(s, json_sprintf("The account has a second factor, set up %s, without which the "
				    "password opens nothing. If an intruder set it up, it must be "
				    "removed.",
				    when));
}

static bool has_discarding_filter(const json_t *review)
{
	const json_t *filter, *action;
	size_t i, k;

	json_array_foreach (json_object_get(review, "filters"), i, filter)
		json_array_foreach (json_object_get(filter, "actions"), k, action)
			if (strcmp(admin_json_text(action, "command"), "discard") == 0)
				return true;
	return false;
}

/* The owner's browser gets a new session, unless another change has followed. */
static void on_secured_review(void *data, json_t *review, const Tm__AccountRow *row)
{
	struct securing *s = data;

	if (s->pending->self != NULL && row != NULL && row->password == s->change->password)
		s->credentials = account_credentials(row);
	if (row != NULL && row->role != TM__ACCOUNT_ROLE__ROLE_USER)
		add_warning(s,
			    json_string("This account can manage others. Check the audit log for "
					"changes that were made in its name."));
	if (row != NULL && row->second_factor != NULL && s->pending->self == NULL)
		warn_of_factor(s, row->second_factor->created);
	if (row != NULL && row->provider_link != NULL)
		add_warning(
			s, json_string("The account is linked to an identity provider, where a new "
				       "sign-in still opens the console. Change the password "
				       "there, and then secure the account again."));
	if (has_discarding_filter(review))
		add_warning(s, json_string("A filter deletes mail, and that is not paused. If an "
					   "intruder wrote it, it must be removed."));
	(void)json_object_set_new(s->answer, "review", review);
	pending_resume(s->pending, answer_secured, s);
	json_decref(s->answer);
}

static void on_shares_paused(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct securing *s = data;

	(void)a;
	if (result->outcome != TM__OUTCOME__DONE)
		add_warning(s, json_string("Some recent shares may not be paused. Remove them, or "
					   "secure the account again."));
	review_start(s->pending, on_secured_review, s);
}

/* PA3. The op has no asker, because the owner's credentials have just changed. */
static void pause_shares(struct securing *s, struct ask *a)
{
	Tm__Op *op = ask_op(a, s->pending->key, TM__OP__WHAT_CHANGE_PAUSE);

	op->account_id = s->account;
	op->change_pause->pause_shares = true;
	ask_send_op(a, on_shares_paused, s);
}

static void refuse_securing(const struct securing *s, const Tm__OpResult *result)
{
	struct pending *p = s->pending;

	if (result->outcome == TM__OUTCOME__CANNOT && !s->change->remove_factor)
		pending_error(p, HTTP_CONFLICT,
			      "not available until the upgrade is finalized; instead, change the "
			      "password and revoke each application password");
	else if (result->outcome == TM__OUTCOME__GONE)
		pending_error(p, HTTP_CONFLICT,
			      "the account has no second factor; nothing was changed");
	else if (result->outcome == TM__OUTCOME__NO_PERMISSION)
		pending_error(p, HTTP_FORBIDDEN,
			      "only an operator can remove this second factor, because it is not "
			      "recent or the account has a role; nothing was changed");
	else
		pending_op_failed(p, result);
}

static void on_secured(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct securing *s = data;
	struct pending *p = s->pending;

	if (result->outcome != TM__OUTCOME__DONE) {
		refuse_securing(s, result);
		return;
	}
	log_info("account secured", LOG_STR("account", p->name));
	s->answer = json_pack("{s:s, s:b, s:s*, s:o}", "name", p->name, "password_changed",
			      s->change->n_verifiers > 0, "password", s->generated, "warnings",
			      open_ways_json(s));
	if (result->has_paused) {
		pause_shares(s, a);
		return;
	}
	add_warning(
		s,
		json_string("Nothing was paused, because the upgrade is not finalized. "
			    "Forwarding, filters, the vacation reply and shares stay in effect."));
	review_start(p, on_secured_review, s);
}

/* Runs on a thread of the pool. */
static void on_new_verifiers(void *data, int err, const struct scram_verifiers *v)
{
	struct securing *s = data;
	struct ask *a = s->pending->ask;

	if (err < 0) {
		account_password_fail(s->pending, err);
		return;
	}
	struct scram_verifiers *copy = arena_alloc(ask_arena(a), sizeof(*copy));

	*copy = *v;
	s->change->n_verifiers = scram_to_messages(copy, ask_arena(a), &s->change->verifiers);
	ask_send_op(a, on_secured, s);
}

static void extend_audit_text(Tm__AuditEntry *entry, struct arena *a, const char *more)
{
	char *text = g_strconcat(entry->text, more, NULL);

	entry->text = arena_strdup(a, span_str(text));
	g_free(text);
}

static int64_t removable_factor_seconds(const struct account_routes *a)
{
	return (int64_t)(front_config(a->front)->console.removable_factor_ms / 1000);
}

bool secure_support_may_remove_factor(const struct account_routes *a, const Tm__AccountRow *row)
{
	int64_t max_age = removable_factor_seconds(a);

	return max_age > 0 && clock_real_seconds() - row->second_factor->created <= max_age;
}

void secure_account(struct account_routes *a, struct request *r, const char *password,
		    bool removes_factor)
{
	struct pending *p = pending_about(a, r, r->name);

	if (p == NULL)
		return;
	struct arena *arena = ask_arena(p->ask);
	struct securing *s = arena_zalloc(arena, sizeof(*s));
	Tm__Op *op = ask_op(p->ask, p->key, TM__OP__WHAT_CHANGE_ACCOUNT);

	op->asker = p->self;
	op->account_id = r->account_id;
	s->pending = p;
	s->account = r->account_id;
	s->change = op->change_account;
	s->change->secure = s->change->sign_out = true;
	s->change->password = account_password_number();
	s->change->audit = audit_entry_take(r, arena);
	ask_needs(p->ask, removes_factor ? FEATURE_PAUSES : FEATURE_CREDENTIALS);
	if (removes_factor) {
		s->change->remove_factor = true;
		s->change->factor_max_age =
			p->right == ADMIN_ALL ? 0 : MAX(removable_factor_seconds(a), 1);
		extend_audit_text(s->change->audit, arena, ", removed its second factor");
	}
	if (password == NULL && !r->account_has_password) {
		ask_send_op(p->ask, on_secured, s);
		return;
	}
	if (password == NULL) {
		size_t length = MAX(auth_min_password_length(a->auth), GENERATED_PASSWORD_LENGTH);

		password = s->generated = arena_alloc(arena, length + 1);
		account_password_generate(s->generated, length);
	}
	extend_audit_text(s->change->audit, arena, ", and reset its password");
	int rc = auth_make_verifiers(a->auth, span_str(password), on_new_verifiers, s);

	if (rc < 0)
		account_password_fail(p, rc);
}

void secure_post(struct account_routes *a, struct request *r)
{
	json_t *body = r->body.bytes == 0 ? json_object() : request_body(r);
	struct account_secret secret = { .none = false };
	int removes_factor = false;

	if (json_unpack(body, "{s?s, s?b !}", "password", &secret.password, "remove_second_factor",
			&removes_factor) != 0)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {} or {\"password\":..}");
	else if (r->own_key != NULL && g_strcmp0(r->own_key, r->account_key) == 0)
		request_error(r, HTTP_FORBIDDEN,
			      "to secure your own account, you must give its password");
	else if (removes_factor && r->user.right != ADMIN_ALL &&
		 (r->user.right != ADMIN_SUPPORT || removable_factor_seconds(a) == 0))
		request_error(r, HTTP_FORBIDDEN,
			      "only an operator can remove a second factor, or support if "
			      "console.removable-factor-age is set; nothing was changed");
	else if (secret.password == NULL || account_secret_check(r, a->auth, &secret))
		secure_account(a, r, secret.password, removes_factor);
	json_decref(body);
}
