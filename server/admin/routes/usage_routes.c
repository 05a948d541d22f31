#include "server/admin/routes/usage_routes.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/csv.h"
#include "server/admin/reports/domain_json.h"
#include "server/admin/routes/account_search.h"
#include "server/directory/directory_ask.h"
#include "server/directory/domain_find.h"
#include "storage/base/account_filter.h"
#include "storage/base/quota.h"

static const char *const domain_columns[] = { "domain",    "state",       "accounts",
					      "aliases",   "messages",    "storage",
					      "allocated", "max_storage", NULL };
static const char *const account_columns[] = { "domain",  "account", "created", "messages",
					       "storage", "quota",   NULL };

/* In the arena of the pending request, whose own ask is never sent. */
struct usage_report {
	struct pending *pending;
	struct list_query query;
	bool by_account, is_csv;
	json_t *rows;
	json_t *domains; /* name -> its element of `rows`, unless by_account */
};

/* ---- the rows ---- */

static json_t *domain_row(struct usage_report *u, const char *name)
{
	json_t *row = json_object_get(u->domains, name);

	if (row != NULL)
		return row;
	row = json_pack("{s:s, s:s, s:i, s:i, s:i, s:i, s:i, s:n}", "domain", name, "state",
			"not-added", "accounts", 0, "aliases", 0, "messages", 0, "storage", 0,
			"allocated", 0, "max_storage");
	(void)json_object_set(u->domains, name, row);
	(void)json_array_append_new(u->rows, row);
	return row;
}

static void add_to(json_t *row, const char *key, uint64_t more)
{
	json_t *sum = json_object_get(row, key);

	(void)json_integer_set(
		sum, (json_int_t)MIN((uint64_t)json_integer_value(sum) + more, QUOTA_MAX));
}

static void add_account(void *data, const Tm__ListedAccount *a)
{
	static const Tm__UsageRow unknown = TM__USAGE_ROW__INIT;
	struct usage_report *u = data;
	const Tm__UsageRow *usage = a->usage == NULL ? &unknown : a->usage;
	const Tm__QuotaLimit *quota = a->limits == NULL ? NULL : a->limits->bytes;
	const char *domain = domain_of_address(ask_arena(u->pending->ask), listed_account_name(a));

	if (domain == NULL)
		domain = "";
	if (u->by_account) {
		(void)json_array_append_new(
			u->rows,
			json_pack("{s:s, s:s, s:I, s:I, s:I, s:o}", "domain", domain, "account",
				  listed_account_name(a), "created", (json_int_t)a->created,
				  "messages", (json_int_t)usage->messages, "storage",
				  (json_int_t)usage->bytes, "quota", domain_limit_json(quota)));
		return;
	}
	json_t *row = domain_row(u, domain);

	add_to(row, "accounts", 1);
	add_to(row, "messages", usage->messages);
	add_to(row, "storage", usage->bytes);
	add_to(row, "allocated", domain_limit(quota) == QUOTA_NONE ? 0 : domain_limit(quota));
}

static void add_domain(struct usage_report *u, const Tm__DomainRow *d)
{
	if (!domain_is_added(d))
		return;
	json_t *row = domain_row(u, d->name);

	(void)json_object_set_new(row, "state", json_string(domain_state_name(d)));
	(void)json_object_set_new(row, "max_storage", domain_limit_json(d->limits->storage));
	add_to(row, "aliases", d->totals->aliases);
}

static void add_entry(void *data, const Tm__DirectoryEntry *entry)
{
	add_domain(data, entry->row->domain);
}

/* ---- the response ---- */

static int compare_field(const json_t *a, const json_t *b, const char *key)
{
	return g_strcmp0(json_string_value(json_object_get(a, key)),
			 json_string_value(json_object_get(b, key)));
}

static int compare_rows(const void *a, const void *b)
{
	const json_t *x = *(json_t *const *)a, *y = *(json_t *const *)b;
	int by_domain = compare_field(x, y, "domain");

	return by_domain != 0 ? by_domain : compare_field(x, y, "account");
}

/* A bill must not be based on a part of the accounts. */
static void end_report(struct usage_report *u, bool is_complete)
{
	struct ask *a = u->pending->ask;
	struct buf csv = { 0 };

	admin_json_sort(u->rows, compare_rows);
	if (!is_complete) {
		pending_error(u->pending, HTTP_SERVICE_UNAVAILABLE,
			      "cannot report the usage: some partitions do not answer");
	} else if (u->is_csv) {
		csv_put_table(&csv, u->by_account ? account_columns : domain_columns, u->rows);
		pending_document(u->pending, "text/csv; charset=utf-8", &csv);
	} else {
		pending_json(u->pending, HTTP_OK,
			     json_pack("{s:O}", u->by_account ? "accounts" : "domains", u->rows));
	}
	json_decref(u->rows);
	json_decref(u->domains);
	ask_drop(&a);
}

/* ---- reading ---- */

static void on_domains(void *data, struct ask *a, Tm__Outcome outcome)
{
	(void)a;
	end_report(data, outcome == TM__OUTCOME__DONE || outcome == TM__OUTCOME__CANNOT);
}

static void on_only_domain(void *data, struct ask *a, Tm__Outcome outcome, const Tm__DomainRow *row)
{
	add_domain(data, row);
	on_domains(data, a, outcome);
}

static void on_accounts(void *data, bool is_complete, const char *next)
{
	static char prefix[] = DOMAIN_PREFIX;
	struct usage_report *u = data;
	const struct account_routes *a = u->pending->accounts;
	Tm__ReadDirectory read = TM__READ_DIRECTORY__INIT;

	(void)next;
	read.prefix = prefix;
	if (!is_complete || u->by_account)
		end_report(u, is_complete);
	else if (u->query.domain[0] != '\0')
		domain_find(ask_new(a->loop), u->query.domain, on_only_domain, u);
	else
		directory_scan(ask_new(a->loop), a->partitions, &read, add_entry, on_domains, u);
}

static void start_report(struct account_routes *a, struct request *r, struct usage_report report)
{
	struct list_query query;

	report.pending = list_query_take(r, &query) ? pending_about_all(a, r) : NULL;
	if (report.pending == NULL)
		return;
	struct usage_report *u = arena_alloc(ask_arena(report.pending->ask), sizeof(*u));

	*u = report;
	(void)g_strlcpy(u->query.domain, query.domain,
			sizeof(u->query.domain)); /* it is not paged */
	u->rows = json_array();
	u->domains = json_object();
	account_search(u->pending, &u->query, add_account, on_accounts, u);
}

void usage_by_domain(struct account_routes *a, struct request *r)
{
	start_report(a, r, (struct usage_report){ .by_account = false });
}

void usage_by_domain_csv(struct account_routes *a, struct request *r)
{
	start_report(a, r, (struct usage_report){ .is_csv = true });
}

void usage_by_account(struct account_routes *a, struct request *r)
{
	start_report(a, r, (struct usage_report){ .by_account = true });
}

void usage_by_account_csv(struct account_routes *a, struct request *r)
{
	start_report(a, r, (struct usage_report){ .by_account = true, .is_csv = true });
}
