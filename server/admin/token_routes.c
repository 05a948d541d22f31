#include "server/admin/token_routes.h"

#include "server/admin/stored_token.h"
#include "server/directory/directory_ask.h"
#include "server/directory/domain_find.h"
#include "storage/base/clock.h"

#include <glib.h>
#include <microhttpd.h>

#define DOMAIN_RIGHT "domain:"

static json_t *token_json(const char *name, const Tm__TokenRow *row)
{
	json_t *rights = row->domain[0] != '\0' ? json_sprintf(DOMAIN_RIGHT "%s", row->domain)
						: json_string(row->read_only ? "read" : "all");

	return json_pack("{s:s, s:o, s:I}", "name", name, "rights", rights, "created",
			 (json_int_t)row->created);
}

/* ---- POST /tokens ---- */

/* In the arena of its ask. */
struct new_token {
	struct pending *pending;
	char *name, *text;
	Tm__TokenRow row;
};

static void on_token_stored(void *data, struct ask *a, const Tm__OpResult *result)
{
	const struct new_token *t = data;

	(void)a;
	if (result->outcome == TM__OUTCOME__CHANGED) {
		pending_error(t->pending, MHD_HTTP_CONFLICT,
			      "a token with this name already exists; remove it first");
	} else if (result->outcome != TM__OUTCOME__DONE) {
		pending_failed(t->pending, result->outcome);
	} else {
		json_t *j = token_json(t->name, &t->row);

		(void)json_object_set_new(j, "token", json_string(t->text));
		pending_json(t->pending, MHD_HTTP_CREATED, j);
	}
}

static void store_token(struct new_token *t, struct ask *a)
{
	t->row.created = clock_real_seconds();
	t->text = stored_token_new(ask_arena(a), t->name, &t->row);
	stored_token_ask_change(a, t->name, 0, &t->row);
	ask_send_op(a, on_token_stored, t);
}

static void on_domain_of_token(void *data, struct ask *a, Tm__Outcome outcome,
			       const Tm__DomainRow *domain)
{
	struct new_token *t = data;

	t->row.domain_number = domain == NULL ? 0 : domain->number;
	if (outcome != TM__OUTCOME__DONE)
		pending_failed(t->pending, outcome);
	else if (stored_token_is_void(&t->row, domain))
		pending_error(t->pending, MHD_HTTP_CONFLICT,
			      "the domain has been deleted; add it again first");
	else
		store_token(t, a);
}

static bool take_token_rights(struct arena *a, const char *rights, Tm__TokenRow *row)
{
	if (g_str_has_prefix(rights, DOMAIN_RIGHT)) {
		row->domain = domain_normalise(a, rights + sizeof(DOMAIN_RIGHT) - 1);
		return row->domain != NULL;
	}
	row->read_only = strcmp(rights, "read") == 0;
	return row->read_only || strcmp(rights, "all") == 0;
}

static void create_token(struct pending *p, const char *name, const char *rights)
{
	struct ask *a = p->ask;
	struct new_token *t = arena_alloc(ask_arena(a), sizeof(*t));

	*t = (struct new_token){ .pending = p,
				 .name = arena_strdup(ask_arena(a), span_str(name)),
				 .row = TM__TOKEN_ROW__INIT };
	if (!take_token_rights(ask_arena(a), rights, &t->row)) {
		pending_error(p, MHD_HTTP_BAD_REQUEST,
			      "invalid rights: use read, all or domain:example.org");
		ask_drop(&a);
	} else if (t->row.domain[0] != '\0') {
		domain_find(a, t->row.domain, on_domain_of_token, t);
	} else {
		store_token(t, a);
	}
}

static void post_token(struct account_routes *a, struct request *r)
{
	json_t *body = request_body(r);
	const char *name = json_string_value(json_object_get(body, "name"));
	const char *rights = json_string_value(json_object_get(body, "rights"));
	struct pending *p = NULL;

	if (name == NULL || rights == NULL || json_object_size(body) != 2)
		request_error(r, MHD_HTTP_BAD_REQUEST,
			      "invalid request body: send {\"name\":..,\"rights\":..}");
	else if (!stored_token_name_is_valid(span_str(name)))
		request_error(r, MHD_HTTP_BAD_REQUEST,
			      "invalid token name: use at most 64 letters, digits and the "
			      "characters . _ - @, starting with a letter or digit");
	else
		p = pending_about_all(a, r);
	if (p != NULL)
		create_token(p, name, rights);
	json_decref(body);
}

/* ---- DELETE /tokens/NAME ---- */

static void on_token_to_revoke(void *data, struct ask *a, const Tm__ReadFrame *f);

static void on_token_revoked(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct pending *p = data;

	if (result->outcome == TM__OUTCOME__CHANGED) {
		stored_token_ask(a, p->name);
		ask_send_read(a, on_token_to_revoke, p);
	} else if (result->outcome == TM__OUTCOME__DONE) {
		pending_no_content(p);
	} else {
		pending_failed(p, result->outcome);
	}
}

static void on_token_to_revoke(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct pending *p = data;
	const Tm__DirectoryRow *row = directory_row_of(f);

	if (row != NULL) {
		stored_token_ask_change(a, p->name, row->version, NULL);
		ask_send_op(a, on_token_revoked, p);
	} else if (f->outcome == TM__OUTCOME__DONE || f->outcome == TM__OUTCOME__CANNOT) {
		pending_error(p, MHD_HTTP_NOT_FOUND, "no such token");
	} else {
		pending_failed(p, f->outcome);
	}
}

static void revoke_token(struct account_routes *a, struct request *r, const char *name)
{
	struct pending *p = NULL;

	if (stored_token_name_is_valid(span_str(name)))
		p = pending_about_all(a, r);
	else
		request_error(r, MHD_HTTP_NOT_FOUND, "no such token");
	if (p == NULL)
		return;
	p->name = arena_strdup(ask_arena(p->ask), span_str(name));
	stored_token_ask(p->ask, name);
	ask_send_read(p->ask, on_token_to_revoke, p);
}

/* ---- GET /tokens ---- */

/* In the arena of its ask. */
struct token_list {
	struct pending *pending;
	const char *domain; /* NULL: all tokens */
	GTree *tokens;      /* name -> json_t */
};

static int by_token_name(gconstpointer a, gconstpointer b, gpointer unused)
{
	(void)unused;
	return strcmp(a, b);
}

static void drop_token_json(gpointer j)
{
	json_decref(j);
}

static void on_listed_token(void *data, const Tm__DirectoryEntry *entry)
{
	const struct token_list *l = data;
	const Tm__TokenRow *row = entry->row->token;
	const char *name = entry->key + sizeof(TOKEN_PREFIX) - 1;

	if (row != NULL && (l->domain == NULL || strcmp(row->domain, l->domain) == 0))
		g_tree_insert(l->tokens, g_strdup(name), token_json(name, row));
}

static void on_all_tokens(void *data, struct ask *a, Tm__Outcome outcome)
{
	const struct token_list *l = data;
	json_t *tokens = json_array();

	(void)a;
	for (GTreeNode *n = g_tree_node_first(l->tokens); n != NULL; n = g_tree_node_next(n))
		(void)json_array_append(tokens, g_tree_node_value(n));
	g_tree_destroy(l->tokens);
	if (outcome == TM__OUTCOME__DONE || outcome == TM__OUTCOME__CANNOT)
		pending_json(l->pending, MHD_HTTP_OK, json_pack("{s:O}", "tokens", tokens));
	else
		pending_failed(l->pending, outcome);
	json_decref(tokens);
}

static void list_tokens(struct account_routes *a, struct request *r)
{
	const char *domain =
		MHD_lookup_connection_value(r->connection, MHD_GET_ARGUMENT_KIND, "domain");
	Tm__ReadDirectory query = TM__READ_DIRECTORY__INIT;
	struct pending *p = pending_about_all(a, r);

	if (p == NULL)
		return;
	struct ask *ask = p->ask;
	struct token_list *l = arena_alloc(ask_arena(ask), sizeof(*l));

	*l = (struct token_list){ p, NULL, NULL };
	if (domain != NULL && (l->domain = domain_normalise(ask_arena(ask), domain)) == NULL) {
		pending_error(p, MHD_HTTP_BAD_REQUEST,
			      "the domain parameter is not a valid domain name");
		ask_drop(&ask);
		return;
	}
	l->tokens = g_tree_new_full(by_token_name, NULL, g_free, drop_token_json);
	query.prefix = arena_strdup(ask_arena(ask), span_str(TOKEN_PREFIX));
	directory_scan(ask, a->partitions, &query, on_listed_token, on_all_tokens, l);
}

bool token_route(struct account_routes *a, struct request *r, const char *method)
{
	const char *rest = request_below(r, "/tokens");

	if (rest == NULL || r->bad_path)
		return false;
	if (*rest == '/' && strcmp(method, MHD_HTTP_METHOD_DELETE) == 0)
		revoke_token(a, r, rest + 1);
	else if (*rest == '/')
		request_not_allowed(r, "DELETE");
	else if (strcmp(method, MHD_HTTP_METHOD_POST) == 0)
		post_token(a, r);
	else if (request_is_get(method))
		list_tokens(a, r);
	else
		request_not_allowed(r, "GET, HEAD, POST");
	return true;
}
