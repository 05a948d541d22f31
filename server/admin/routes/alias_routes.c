/* alias_routes.c: a request reads the alias's row first. POST and PUT then find the accounts among
 * the targets, and write the row. */
#include "server/admin/routes/alias_routes.h"

#include "server/addresses/resolver.h"
#include "server/admin/routes/alias_json.h"
#include "server/auth/account_name.h"
#include "server/auth/mail_name.h"
#include "server/directory/directory_ask.h"
#include "server/directory/name_change.h"
#include "server/front/name_read.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/change/domain_rows.h"

#include <glib.h>

enum { ALIAS_TARGETS_MAX = 100 };

enum alias_action { ALIAS_SHOW, ALIAS_CREATE, ALIAS_REPLACE, ALIAS_DELETE };

/* Allocated in the arena of the pending request. */
struct alias_request {
	struct pending *pending;
	struct admin_user user;
	enum alias_action action;
	Tm__NameRow row;
	Tm__NameRow retained; /* the addresses of stored targets that a PUT leaves as they are */
	uint64_t version;     /* of the stored row */
	size_t bound;         /* targets that have been looked up */
	struct named_alias alias;
	json_t *answer;
};

static bool may_examine(const void *user, const char *name)
{
	return alias_may_see(user, name);
}

/* For a domain's token, the addresses of other domains are outside addresses, whether or not they
 * exist here. */
static void resolve_address(struct alias_request *q, enum resolver_purpose purpose,
			    const char *address, resolver_then *then)
{
	struct resolver_query query = resolver_query_of(purpose, address);

	query.may_examine = may_examine;
	query.viewer = &q->user;
	resolver_ask(q->pending->ask, &query, then, q);
}

/* ---- the answer ---- */

static void on_delivery(void *data, const struct resolution *r)
{
	struct alias_request *q = data;
	json_t *dead_ends = json_array();

	for (size_t i = 0; i < r->dead_end_count; i++)
		(void)json_array_append_new(dead_ends, json_string(r->dead_ends[i]));
	(void)json_object_set_new(q->answer, "dead_ends", dead_ends);
	(void)json_object_set_new(q->answer, "problem",
				  r->status == RESOLVED ? json_null() : json_string(r->why));
	pending_json(q->pending, q->action == ALIAS_CREATE ? HTTP_CREATED : HTTP_OK, q->answer);
}

static void on_described(void *data, json_t *aliases)
{
	struct alias_request *q = data;

	q->answer = json_incref(json_array_get(aliases, 0));
	json_decref(aliases);
	resolve_address(q, RESOLVE_RECIPIENT, q->alias.name, on_delivery);
}

static void describe(struct alias_request *q)
{
	q->alias.row = &q->row;
	alias_describe(q->pending, &q->user, &q->alias, 1, on_described, q);
}

/* ---- changes ---- */

static void on_changed(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct alias_request *q = data;
	struct pending *p = q->pending;

	(void)a;
	if (r->outcome == TM__OUTCOME__NAME_EXISTS) {
		pending_error(p, HTTP_CONFLICT, "an account or an alias already has this name");
	} else if (r->outcome == TM__OUTCOME__CHANGED) {
		pending_error(p, HTTP_CONFLICT,
			      "another request has just changed the alias; nothing was changed");
	} else if (r->outcome == TM__OUTCOME__NO_ACCOUNT) {
		pending_error(p, HTTP_NOT_FOUND, "no such alias");
	} else if (r->outcome != TM__OUTCOME__DONE) {
		pending_op_failed(p, r);
	} else if (q->action == ALIAS_DELETE) {
		log_info("alias deleted", LOG_STR("alias", q->alias.name));
		pending_no_content(p);
	} else {
		log_info(q->action == ALIAS_CREATE ? "alias created" : "alias changed",
			 LOG_STR("alias", q->alias.name));
		describe(q);
	}
}

static void bind_next_target(struct alias_request *q);

static void on_target(void *data, const struct resolution *r)
{
	struct alias_request *q = data;
	struct arena *arena = ask_arena(q->pending->ask);
	Tm__AliasTarget *t = q->row.targets[q->bound++];

	if (r->status == RESOLVER_UNAVAILABLE) {
		pending_failed(q->pending, TM__OUTCOME__UNAVAILABLE);
		return;
	}
	if (r->account_count == 1 && !r->is_alias) {
		t->key = arena_strdup(arena, span_str(r->accounts[0].key));
		t->account = r->accounts[0].id.v;
		if (r->accounts[0].detail != NULL)
			t->detail = arena_strdup(arena, span_str(r->accounts[0].detail));
	}
	bind_next_target(q);
}

static void bind_next_target(struct alias_request *q)
{
	if (q->bound == q->row.n_targets)
		alias_put(q->pending->ask, q->alias.name, &q->row, q->version, on_changed, q);
	else
		resolve_address(q, RESOLVE_TARGET, q->row.targets[q->bound]->address, on_target);
}

static bool has_target(const Tm__NameRow *row, const char *address)
{
	for (size_t i = 0; i < row->n_targets; i++)
		if (g_ascii_strcasecmp(row->targets[i]->address, address) == 0)
			return true;
	return false;
}

/* They stay bound to their deleted accounts, so that a later restore finds them. */
static void retain_targets(struct alias_request *q, const Tm__NameRow *stored, struct arena *arena)
{
	Tm__AliasTarget **all = arena_alloc(arena, (stored->n_targets + q->row.n_targets) *
							   sizeof(Tm__AliasTarget *));

	for (size_t i = 0; i < stored->n_targets; i++)
		if (has_target(&q->retained, stored->targets[i]->address))
			all[q->bound++] = arena_copy_message(arena, &stored->targets[i]->base);
	q->bound = MIN(q->bound, ALIAS_TARGETS_MAX - q->row.n_targets);
	memcpy(all + q->bound, q->row.targets, q->row.n_targets * sizeof(Tm__AliasTarget *));
	q->row.targets = all;
	q->row.n_targets += q->bound;
}

static void on_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct alias_request *q = data;
	const Tm__DirectoryRow *row = directory_row_of(f);

	if (f->outcome != TM__OUTCOME__DONE) {
		pending_failed(q->pending, f->outcome);
	} else if (q->action == ALIAS_CREATE) {
		q->row.created = clock_real_seconds();
		bind_next_target(q);
	} else if (row == NULL || !name_row_is_alias(row->name)) {
		pending_error(q->pending, HTTP_NOT_FOUND, "no such alias");
	} else if (q->action == ALIAS_REPLACE) {
		q->version = row->version;
		q->row.created = row->name->created;
		retain_targets(q, row->name, ask_arena(a));
		bind_next_target(q);
	} else if (q->action == ALIAS_DELETE) {
		name_remove(a, q->alias.name, on_changed, q);
	} else {
		q->row = *(const Tm__NameRow *)arena_copy_message(ask_arena(a), &row->name->base);
		describe(q);
	}
}

static void add_target(Tm__NameRow *row, const char *address, struct arena *arena)
{
	if (has_target(row, address))
		return;
	Tm__AliasTarget *t = arena_alloc(arena, sizeof(*t));

	tm__alias_target__init(t);
	t->address = arena_strdup(arena, span_str(address));
	row->targets = arena_more(arena, row->targets, row->n_targets, sizeof(Tm__AliasTarget *));
	row->targets[row->n_targets++] = t;
}

/* `body` has been checked, or is NULL. */
static void begin(struct account_routes *a, struct request *r, enum alias_action action,
		  struct span name, const json_t *body)
{
	struct pending *p = pending_resolve(a, r, &name) ? pending_about(a, r, name) : NULL;
	const json_t *target;
	size_t i;

	if (p == NULL)
		return;
	struct arena *arena = ask_arena(p->ask);
	struct alias_request *q = arena_alloc(arena, sizeof(*q));

	*q = (struct alias_request){ .pending = p,
				     .user = r->user,
				     .action = action,
				     .row = TM__NAME_ROW__INIT,
				     .alias.name = p->given };
	json_array_foreach (json_object_get(body, "targets"), i, target)
		add_target(&q->row, json_string_value(target), arena);
	json_array_foreach (json_object_get(body, "deleted_targets"), i, target)
		add_target(&q->retained, json_string_value(target), arena);
	directory_ask_row(p->ask, p->given, name_row_key(arena, p->given));
	ask_send_read(p->ask, on_row, q);
}

/* ---- request bodies ---- */

/* Returns true for a mail address without quotes, or for a name without a domain. */
static bool is_address(const char *text)
{
	char *whole = strchr(text, '@') != NULL ? g_strdup(text) : g_strconcat(text, "@a", NULL);
	bool is_valid = mail_address_is_plain(whole);

	g_free(whole);
	return is_valid;
}

/* Returns why a new alias cannot have this name, or NULL. */
static const char *name_fault(const char *name)
{
	struct buf normal = { 0 };
	const char *fault = NULL;

	if (name[0] == '@' || g_str_has_prefix(name, "*@"))
		fault = "a catch-all or a domain alias is a setting of the domain: use "
			"`tidemark domain set`, or PUT /domains/NAME";
	else if (!is_address(name) || account_name_normalise(span_str(name), &normal) != OK ||
		 account_name_fault(buf_span(&normal)) != NULL)
		fault = "invalid alias name: specify a mail address that an account could have";
	buf_free(&normal);
	return fault;
}

/* Answers the request and returns false if the targets are not acceptable. */
static bool check_targets(struct request *r, const json_t *targets)
{
	const json_t *target;
	size_t i;

	if (json_array_size(targets) == 0 || json_array_size(targets) > ALIAS_TARGETS_MAX) {
		request_error(r, HTTP_BAD_REQUEST, "an alias needs from 1 to 100 targets");
		return false;
	}
	json_array_foreach (targets, i, target) {
		const char *address = json_string_value(target);

		if (address == NULL || !is_address(address)) {
			char *why = g_strdup_printf("target %zu is not a mail address", i + 1);

			request_error(r, HTTP_BAD_REQUEST, why);
			g_free(why);
			return false;
		}
		if (r->user.right == ADMIN_DOMAIN && strchr(address, '@') == NULL) {
			request_error(r, HTTP_FORBIDDEN,
				      "this token can only use targets that include a domain");
			return false;
		}
	}
	return true;
}

void aliases_post(struct account_routes *a, struct request *r)
{
	json_t *body = request_body(r), *targets = NULL;
	const char *name = NULL;

	if (json_unpack(body, "{s:s, s:o !}", "name", &name, "targets", &targets) != 0)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"name\":..,\"targets\":[..]}");
	else if (!alias_may_see(&r->user, name) && name[0] != '@')
		request_error(r, HTTP_FORBIDDEN,
			      "this token is restricted to the aliases of a different domain");
	else if (name_fault(name) != NULL)
		request_error(r, HTTP_BAD_REQUEST, name_fault(name));
	else if (check_targets(r, targets))
		begin(a, r, ALIAS_CREATE, span_str(name), body);
	json_decref(body);
}

void aliases_put(struct account_routes *a, struct request *r)
{
	json_t *body = request_body(r), *targets = NULL, *deleted = NULL;

	if (json_unpack(body, "{s:o, s?o !}", "targets", &targets, "deleted_targets", &deleted) !=
	    0)
		request_error(r, HTTP_BAD_REQUEST, "invalid request body: send {\"targets\":[..]}");
	else if (check_targets(r, targets) &&
		 (deleted == NULL || (json_is_array(deleted) && json_array_size(deleted) == 0) ||
		  check_targets(r, deleted)))
		begin(a, r, ALIAS_REPLACE, r->name, body);
	json_decref(body);
}

void aliases_get(struct account_routes *a, struct request *r)
{
	begin(a, r, ALIAS_SHOW, r->name, NULL);
}

void aliases_delete(struct account_routes *a, struct request *r)
{
	begin(a, r, ALIAS_DELETE, r->name, NULL);
}
