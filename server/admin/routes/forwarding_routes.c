#include "server/admin/routes/forwarding_routes.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/restrictions.h"
#include "server/auth/account_name.h"
#include "server/auth/mail_name.h"
#include "server/front/account_entry.h"
#include "server/front/front.h"
#include "server/sieve/forwarding.h"
#include "server/sieve/sieve.h"

/* In the arena of the pending request. */
struct forwarding_change {
	struct pending *pending;
	struct span value;
};

const char *forwarding_obstacle(const struct account_routes *a)
{
	if (a->sieve == NULL || !a->has_relay)
		return "it needs the options sieve.enabled and sending.relay";
	return sieve_extensions(a->sieve)[0] == '\0' ? "it needs the package dovecot-sieve" : NULL;
}

/* ---- reading ---- */

json_t *forwarding_json(const struct account_routes *a, struct span value)
{
	const char *why = router_knows(front_router(a->front), FEATURE_FORWARDING)
				  ? forwarding_obstacle(a)
				  : "the upgrade of the cluster is not finalized";
	struct mail_forwarding f;

	forwarding_parse(value, &f);
	json_t *j = json_pack("{s:o, s:b, s:b, s:s*}", "to", admin_json_strings(f.to, f.count),
			      "keep_copy", f.keeps_copy, "available", why == NULL, "why", why);

	forwarding_clear(&f);
	return j;
}

static void on_forwarding_read(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct pending *p = data;

	(void)a;
	if (f->outcome != TM__OUTCOME__DONE || f->metadata == NULL)
		pending_failed(p, f->outcome);
	else
		pending_json(
			p, HTTP_OK,
			forwarding_json(p->accounts, account_entry(f->metadata, ENTRY_FORWARDING)));
}

void forwarding_route_get(struct account_routes *a, struct request *r)
{
	struct pending *p = pending_about(a, r, r->name);

	if (p == NULL)
		return;
	Tm__Read *read = ask_read(p->ask, p->key, TM__READ__WHAT_METADATA);

	read->asker = p->self;
	forwarding_ask(ask_arena(p->ask), read->metadata);
	ask_needs(p->ask, FEATURE_METADATA);
	ask_send_read(p->ask, on_forwarding_read, p);
}

/* ---- changing ---- */

static void on_forwarding_account(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	const struct forwarding_change *c = data;
	struct pending *p = c->pending;

	if (f->outcome != TM__OUTCOME__DONE || f->account == NULL) {
		pending_failed(p, f->outcome);
	} else if (c->value.bytes > 0 && p->right == ADMIN_DOMAIN &&
		   restrictions_has_operator_block(f->account)) {
		pending_error(
			p, HTTP_FORBIDDEN,
			"the operator has blocked this account, so its mail cannot be forwarded");
	} else {
		Tm__Op *op = ask_op(a, p->key, TM__OP__WHAT_SET_METADATA);

		op->account_id = p->self != NULL ? p->self->account : f->account->id;
		op->asker = p->self;
		account_entry_by_server(p->accounts->front, op);
		account_entry_set(ask_arena(a), op->set_metadata, ENTRY_FORWARDING, c->value);
		ask_needs(a, FEATURE_FORWARDING);
		p->change = "forwarding changed";
		ask_send_op(a, pending_changed, p);
	}
}

static void change_forwarding(struct account_routes *a, struct request *r,
			      const struct mail_forwarding *f)
{
	const char *obstacle = f->count > 0 ? forwarding_obstacle(a) : NULL;
	struct pending *p = NULL;

	if (r->by_app_password)
		request_error(r, HTTP_FORBIDDEN,
			      "an application password cannot change forwarding");
	else if (r->cannot_send && f->count > 0)
		request_error(r, HTTP_FORBIDDEN, "this login may not send or forward mail");
	else if (obstacle != NULL)
		request_json(r, HTTP_CONFLICT,
			     json_pack("{s:s+}", "error",
				       "this server cannot forward mail: ", obstacle));
	else
		p = pending_about(a, r, r->name);
	if (p == NULL)
		return;
	struct forwarding_change *c = arena_alloc(ask_arena(p->ask), sizeof(*c));
	struct buf value = { 0 };

	forwarding_put(f, &value);
	*c = (struct forwarding_change){ p, arena_copy(ask_arena(p->ask), buf_span(&value)) };
	buf_free(&value);
	(void)ask_read(p->ask, p->key, TM__READ__WHAT_ACCOUNT_ROW);
	ask_send_read(p->ask, on_forwarding_account, c);
}

static bool is_same_address(const char *a, const char *b)
{
	char *x = g_utf8_strdown(a, -1), *y = g_utf8_strdown(b, -1);
	bool is_same = account_name_same(x, y);

	g_free(x);
	g_free(y);
	return is_same;
}

/* Returns why the address is refused, or NULL. */
static const char *add_forwarding_target(const struct request *r, const char *address,
					 struct mail_forwarding *f)
{
	if (address == NULL || !mail_address_is_plain(address) || strchr(address, '[') != NULL)
		return "each address must have the form name@example.org";
	if (r->account_name != NULL && is_same_address(address, r->account_name))
		return "an account cannot forward to itself; keep a copy instead";
	for (size_t i = 0; i < f->count; i++)
		if (is_same_address(address, f->to[i]))
			return NULL;
	if (f->count == FORWARDING_TARGETS_MAX)
		return "mail can be forwarded to at most 4 addresses";
	f->to[f->count++] = g_strdup(address);
	return NULL;
}

void forwarding_route_put(struct account_routes *a, struct request *r)
{
	json_t *body = request_body(r), *to = NULL;
	struct mail_forwarding f = { .count = 0 };
	const char *fault = NULL;
	int keeps_copy = true;

	(void)json_object_del(body, "available"); /* so that the result of GET can be sent back */
	if (json_unpack(body, "{s:o, s?b !}", "to", &to, "keep_copy", &keeps_copy) != 0 ||
	    !json_is_array(to))
		fault = "invalid request body: send "
			"{\"to\":[\"ann@example.org\"],\"keep_copy\":true}";
	for (size_t i = 0; fault == NULL && i < json_array_size(to); i++)
		fault = add_forwarding_target(r, json_string_value(json_array_get(to, i)), &f);
	f.keeps_copy = keeps_copy;
	if (fault != NULL)
		request_error(r, HTTP_BAD_REQUEST, fault);
	else
		change_forwarding(a, r, &f);
	forwarding_clear(&f);
	json_decref(body);
}

void forwarding_route_delete(struct account_routes *a, struct request *r)
{
	change_forwarding(a, r, &(struct mail_forwarding){ .count = 0 });
}
