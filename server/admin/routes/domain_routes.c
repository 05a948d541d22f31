#include "server/admin/routes/domain_routes.h"

#include "server/addresses/resolver.h"
#include "server/admin/list_query.h"
#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/domain_json.h"
#include "server/admin/routes/domain_change.h"
#include "server/config/config.h"
#include "server/directory/directory_ask.h"
#include "server/directory/domain_find.h"
#include "storage/base/idna.h"

#include <glib.h>
#include <string.h>

/* ---- GET /domains ---- */

/* In the arena of the pending request. */
struct domain_list {
	struct pending *pending;
	struct list_query query;
	GPtrArray *rows; /* of the domains found, in the arena */
};

/* The search covers both spellings, so the leaders cannot apply it. */
static bool is_listed(const struct list_query *q, const Tm__DomainRow *d)
{
	if (!domain_is_added(d) || strcmp(d->name, q->after) <= 0)
		return false;
	if (strstr(d->name, q->search) != NULL)
		return true;
	char *unicode = strstr(d->name, "xn--") == NULL ? NULL : idna_to_unicode(d->name);
	bool is_found = unicode != NULL && strstr(unicode, q->search) != NULL;

	g_free(unicode);
	return is_found;
}

static void add_domain(struct domain_list *l, const Tm__DomainRow *d)
{
	if (is_listed(&l->query, d))
		g_ptr_array_add(l->rows, arena_copy_message(ask_arena(l->pending->ask), &d->base));
}

static void add_entry(void *data, const Tm__DirectoryEntry *entry)
{
	add_domain(data, entry->row->domain);
}

static gint compare_domains(gconstpointer a, gconstpointer b)
{
	return strcmp((*(const Tm__DomainRow *const *)a)->name,
		      (*(const Tm__DomainRow *const *)b)->name);
}

static json_t *page_json(struct domain_list *l)
{
	guint count = l->query.limit == 0 ? l->rows->len : MIN(l->rows->len, l->query.limit);
	json_t *domains = json_array();
	const Tm__DomainRow *last = NULL;

	g_ptr_array_sort(l->rows, compare_domains);
	for (guint i = 0; i < count; i++) {
		last = l->rows->pdata[i];
		(void)json_array_append_new(domains, domain_json(last));
	}
	return json_pack("{s:o, s:s*}", "domains", domains, "next",
			 last != NULL && count < l->rows->len ? last->name : NULL);
}

static void on_listed(void *data, struct ask *a, Tm__Outcome outcome)
{
	struct domain_list *l = data;

	(void)a;
	if (outcome == TM__OUTCOME__DONE)
		pending_json(l->pending, HTTP_OK, page_json(l));
	else
		pending_failed(l->pending, outcome);
	g_ptr_array_free(l->rows, TRUE);
}

static void on_only_domain(void *data, struct ask *a, Tm__Outcome outcome, const Tm__DomainRow *row)
{
	add_domain(data, row);
	on_listed(data, a, outcome);
}

void domains_list(struct account_routes *a, struct request *r)
{
	static char prefix[] = DOMAIN_PREFIX;
	Tm__ReadDirectory read = TM__READ_DIRECTORY__INIT;
	struct list_query query;
	struct pending *p = list_query_take(r, &query) ? pending_about_all(a, r) : NULL;

	if (p == NULL)
		return;
	struct domain_list *l = arena_alloc(ask_arena(p->ask), sizeof(*l));

	*l = (struct domain_list){ p, query, g_ptr_array_new() };
	read.prefix = prefix;
	read.after = domain_key(ask_arena(p->ask), query.after);
	if (query.domain[0] != '\0')
		domain_find(p->ask, query.domain, on_only_domain, l);
	else
		directory_scan(p->ask, a->partitions, &read, add_entry, on_listed, l);
}

/* ---- one domain ---- */

static void on_shown(void *data, struct ask *a, Tm__Outcome outcome, const Tm__DomainRow *row)
{
	(void)a;
	if (outcome != TM__OUTCOME__DONE)
		pending_failed(data, outcome);
	else if (domain_is_added(row))
		pending_json(data, HTTP_OK, domain_json(row));
	else
		pending_error(data, HTTP_NOT_FOUND, "no such domain");
}

void domains_get(struct account_routes *a, struct request *r)
{
	struct pending *p = pending_about_all(a, r);

	if (p != NULL)
		domain_find(p->ask, r->domain, on_shown, p);
}

static void on_hosted(void *data, const struct resolution *r)
{
	struct pending *p = data;
	const struct config *c = front_config(front_of(ask_loop(p->ask)));
	bool has_lookup = c != NULL && (c->mta.lookup.count > 0 || c->mta.lookup_socket != NULL);

	if (r->status == RESOLVER_UNAVAILABLE)
		pending_failed(p, TM__OUTCOME__UNAVAILABLE);
	else
		pending_json(p, HTTP_OK,
			     json_pack("{s:b, s:b}", "hosted", r->status == RESOLVED, "mta_lookup",
				       has_lookup));
}

/* In the arena of the pending request. */
struct hosted_check {
	struct pending *pending;
	struct resolver_query query;
};

/* The resolver has to start on the ask's loop. It then finds the row in the cache. */
static void resolve_domain(void *data, struct ask *a, Tm__Outcome outcome, const Tm__DomainRow *row)
{
	const struct hosted_check *c = data;

	(void)row;
	if (outcome == TM__OUTCOME__DONE)
		resolver_ask(a, &c->query, on_hosted, c->pending);
	else
		pending_failed(c->pending, outcome);
}

void domains_get_hosted(struct account_routes *a, struct request *r)
{
	struct pending *p = pending_about_all(a, r);

	if (p == NULL)
		return;
	struct hosted_check *c = arena_alloc(ask_arena(p->ask), sizeof(*c));

	*c = (struct hosted_check){ p,
				    { .purpose = RESOLVE_DOMAIN,
				      .domain = arena_copy(ask_arena(p->ask),
							   span_str(r->domain)) } };
	domain_find(p->ask, r->domain, resolve_domain, c);
}

static void change_domain(struct account_routes *a, struct request *r, const Tm__ChangeDomain *op,
			  const char *fault)
{
	struct pending *p = fault == NULL ? pending_about_all(a, r) : NULL;

	if (fault != NULL)
		request_error(r, HTTP_BAD_REQUEST, fault);
	if (p != NULL)
		domain_change_start(p, op);
}

static json_t *optional_body(const struct request *r)
{
	return r->body.bytes == 0 ? json_object() : request_body(r);
}

static Tm__ChangeDomain change_of(char *name, Tm__ChangeDomain__Action action)
{
	Tm__ChangeDomain op = TM__CHANGE_DOMAIN__INIT;

	op.name = name;
	op.action = action;
	return op;
}

void domains_post(struct account_routes *a, struct request *r)
{
	json_t *body = request_body(r);
	const char *name = json_string_value(json_object_get(body, "name"));
	struct arena arena;

	arena_init(&arena);
	Tm__ChangeDomain op = change_of(name == NULL ? NULL : domain_normalise(&arena, name),
					TM__CHANGE_DOMAIN__ACTION__ADD);

	change_domain(a, r, &op,
		      name == NULL ? "invalid request body: send {\"name\":..} and any settings"
		      : op.name == NULL ? "invalid domain name"
					: domain_json_take_settings(body, &arena, &op));
	arena_free(&arena);
	json_decref(body);
}

/* An alias domain would deliver into another customer's domain, and let its users send as this
 * one. */
static bool may_set(const struct request *r, const json_t *body)
{
	return r->user.right != ADMIN_DOMAIN ||
	       json_object_size(body) == (json_object_get(body, "catch_all") != NULL ? 1 : 0);
}

void domains_put(struct account_routes *a, struct request *r)
{
	Tm__ChangeDomain op = change_of(r->domain, TM__CHANGE_DOMAIN__ACTION__SET);
	json_t *body = optional_body(r);
	struct arena arena;

	arena_init(&arena);
	if (may_set(r, body))
		change_domain(a, r, &op, domain_json_take_settings(body, &arena, &op));
	else
		request_error(r, HTTP_FORBIDDEN,
			      "this token can change only the catch-all of its domain");
	arena_free(&arena);
	json_decref(body);
}

void domains_delete(struct account_routes *a, struct request *r)
{
	Tm__ChangeDomain op = change_of(r->domain, TM__CHANGE_DOMAIN__ACTION__DELETE);

	change_domain(a, r, &op, NULL);
}

void domains_suspend(struct account_routes *a, struct request *r)
{
	Tm__ChangeDomain op = change_of(r->domain, TM__CHANGE_DOMAIN__ACTION__SUSPEND);
	json_t *body = optional_body(r);

	change_domain(a, r, &op, domain_json_take_suspension(body, &op));
	json_decref(body);
}

void domains_resume(struct account_routes *a, struct request *r)
{
	Tm__ChangeDomain op = change_of(r->domain, TM__CHANGE_DOMAIN__ACTION__SUSPEND);

	change_domain(a, r, &op, NULL);
}
