#include "server/admin/routes/token_routes.h"

#include "server/admin/list_query.h"
#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/audit_json.h"
#include "server/admin/stored_token.h"
#include "server/directory/directory_ask.h"
#include "server/directory/domain_find.h"
#include "server/front/name_read.h"
#include "storage/base/account_row.h"
#include "storage/base/clock.h"
#include "storage/base/idna.h"

#include <glib.h>

#define DOMAIN_RIGHT "domain:"

static json_t *token_json(const char *name, const Tm__TokenRow *row)
{
	json_t *rights = row->domain[0] != '\0' ? json_sprintf(DOMAIN_RIGHT "%s", row->domain)
						: json_string(row->read_only ? "read" : "all");

	return json_pack("{s:s, s:o, s:I, s:o, s:o}", "name", name, "rights", rights, "created",
			 (json_int_t)row->created, "created_by", audit_person_json(row->created_by),
			 "last_used", admin_json_or_null(row->last_used));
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
		pending_error(t->pending, HTTP_CONFLICT,
			      "a token with this name already exists; remove it first");
	} else if (result->outcome != TM__OUTCOME__DONE) {
		pending_failed(t->pending, result->outcome);
	} else {
		json_t *j = token_json(t->name, &t->row);

		(void)json_object_set_new(j, "token", json_string(t->text));
		pending_json(t->pending, HTTP_CREATED, j);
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
		pending_error(t->pending, HTTP_CONFLICT,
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

static void create_token(struct pending *p, const char *name, const char *rights, const char *by)
{
	struct ask *a = p->ask;
	struct new_token *t = arena_alloc(ask_arena(a), sizeof(*t));

	*t = (struct new_token){ .pending = p,
				 .name = arena_strdup(ask_arena(a), span_str(name)),
				 .row = TM__TOKEN_ROW__INIT };
	t->row.created_by = arena_strdup(ask_arena(a), span_str(by));
	if (!take_token_rights(ask_arena(a), rights, &t->row)) {
		pending_error(p, HTTP_BAD_REQUEST,
			      "invalid rights: use read, all or domain:example.org");
		ask_drop(&a);
	} else if (t->row.domain[0] != '\0') {
		domain_find(a, t->row.domain, on_domain_of_token, t);
	} else {
		store_token(t, a);
	}
}

void token_post(struct account_routes *a, struct request *r)
{
	json_t *body = request_body(r);
	const char *name = json_string_value(json_object_get(body, "name"));
	const char *rights = json_string_value(json_object_get(body, "rights"));
	struct pending *p = NULL;

	if (name == NULL || rights == NULL || json_object_size(body) != 2)
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid request body: send {\"name\":..,\"rights\":..}");
	else if (!stored_token_name_is_valid(span_str(name)))
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid token name: use at most 64 letters, digits and the "
			      "characters . _ - @, starting with a letter or digit");
	else
		p = pending_about_all(a, r);
	if (p != NULL)
		create_token(p, name, rights, r->user.name);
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
		pending_error(p, HTTP_NOT_FOUND, "no such token");
	} else {
		pending_failed(p, f->outcome);
	}
}

void token_delete(struct account_routes *a, struct request *r)
{
	const char *name = r->item;
	struct pending *p = NULL;

	if (stored_token_name_is_valid(span_str(name)))
		p = pending_about_all(a, r);
	else
		request_error(r, HTTP_NOT_FOUND, "no such token");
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
	struct list_query query;
	GPtrArray *tokens;       /* json_t; the list owns them */
	Tm__AccountRow *creator; /* NULL: all tokens are listed */
};

static const char *name_in(const json_t *token)
{
	return json_string_value(json_object_get(token, "name"));
}

static int compare_tokens(gconstpointer a, gconstpointer b)
{
	return g_ascii_strcasecmp(name_in(*(json_t *const *)a), name_in(*(json_t *const *)b));
}

static void on_listed_token(void *data, const Tm__DirectoryEntry *entry)
{
	const struct token_list *l = data;
	const Tm__TokenRow *row = entry->row->token;
	const char *name = entry->key + sizeof(TOKEN_PREFIX) - 1;

	if (row != NULL && g_ascii_strcasecmp(name, l->query.after) > 0 &&
	    strcasestr(name, l->query.search) != NULL &&
	    (l->query.domain[0] == '\0' || idna_same(row->domain, l->query.domain)))
		g_ptr_array_add(l->tokens, token_json(name, row));
}

/* `after` ignores case, so names that differ only in case stay on one page. */
static json_t *token_page(const struct token_list *l)
{
	json_t *page = json_array();
	gpointer *all = l->tokens->pdata;
	guint n = 0;

	g_ptr_array_sort(l->tokens, compare_tokens);
	while (n < l->tokens->len && (l->query.limit == 0 || n < l->query.limit ||
				      compare_tokens(&all[n - 1], &all[n]) == 0))
		(void)json_array_append(page, all[n++]);
	return json_pack("{s:o, s:s*}", "tokens", page, "next",
			 n < l->tokens->len ? name_in(all[n - 1]) : NULL);
}

/* An earlier account may have had the name. One that a restore has recreated is younger than its
 * tokens. */
static bool is_made_by_account(const json_t *token, const Tm__AccountRow *row)
{
	const char *by = admin_json_text(token, "created_by");

	if (admin_json_number(token, "created") < row->created && row->origin[0] == '\0')
		return false;
	for (size_t i = 0; i < row->n_former_names; i++)
		if (strcmp(by, row->former_names[i]) == 0)
			return true;
	return strcmp(by, account_current_name(row)) == 0;
}

static bool is_made_by_tokens(const json_t *token, gpointer const *tokens, guint count)
{
	bool is = false;

	for (guint i = 0; !is && i < count; i++) {
		json_t *by = audit_person_json(name_in(tokens[i]));

		is = json_equal(by, json_object_get(token, "created_by")) &&
		     admin_json_number(token, "created") >= admin_json_number(tokens[i], "created");
		json_decref(by);
	}
	return is;
}

/* Keeps the tokens that the account has created, and those that these have created in turn. */
static void keep_derived_tokens(const struct token_list *l)
{
	gpointer *all = l->tokens->pdata;
	guint kept = 0;

	for (guint i = 0; i < l->tokens->len; i++) {
		json_t *token = all[i];

		if (is_made_by_account(token, l->creator) || is_made_by_tokens(token, all, kept)) {
			all[i] = all[kept];
			all[kept] = token;
			i = kept++; /* It may have created one that was skipped. */
		}
	}
	while (l->tokens->len > kept)
		json_decref(g_ptr_array_steal_index(l->tokens, l->tokens->len - 1));
}

static void on_all_tokens(void *data, struct ask *a, Tm__Outcome outcome)
{
	const struct token_list *l = data;

	(void)a;
	if (l->creator != NULL)
		keep_derived_tokens(l);
	if (outcome == TM__OUTCOME__DONE || outcome == TM__OUTCOME__CANNOT)
		pending_json(l->pending, HTTP_OK, token_page(l));
	else
		pending_failed(l->pending, outcome);
	for (guint i = 0; i < l->tokens->len; i++)
		json_decref(l->tokens->pdata[i]);
	g_ptr_array_unref(l->tokens);
}

static void list_tokens(struct pending *p, const struct list_query *query, Tm__AccountRow *creator)
{
	Tm__ReadDirectory rows = TM__READ_DIRECTORY__INIT;
	struct token_list *l = arena_alloc(ask_arena(p->ask), sizeof(*l));

	*l = (struct token_list){ p, *query, g_ptr_array_new(), creator };
	rows.prefix = arena_strdup(ask_arena(p->ask), span_str(TOKEN_PREFIX));
	directory_scan(p->ask, p->accounts->partitions, &rows, on_listed_token, on_all_tokens, l);
}

void token_list(struct account_routes *a, struct request *r)
{
	struct list_query query;
	struct pending *p = list_query_take(r, &query) ? pending_about_all(a, r) : NULL;

	if (p != NULL)
		list_tokens(p, &query, NULL);
}

/* ---- GET /accounts/NAME/tokens ---- */

static void on_creator(void *pending, struct ask *a, const Tm__ReadFrame *f)
{
	static const struct list_query all = { .limit = 0 };

	if (f->account == NULL)
		pending_failed(pending, f->outcome);
	else
		list_tokens(pending, &all, arena_copy_message(ask_arena(a), &f->account->base));
}

void token_list_of_account(struct account_routes *a, struct request *r)
{
	struct pending *p = pending_about(a, r, r->name);

	if (p != NULL)
		name_read_key(p->ask, p->key, &(struct name_query){ 0 }, on_creator, p);
}
