#include "server/admin/routes/audit_route.h"

#include "server/admin/list_query.h"
#include "server/admin/reports/audit_json.h"
#include "server/directory/domain_find.h"
#include "storage/base/audit_id.h"

#include <assert.h>

enum { AUDIT_PAGE_DEFAULT = 50, AUDIT_CONCURRENT_READS = 16 };

/* In the arena of the request's ask. */
struct audit_page {
	struct pending *pending;
	Tm__ReadAudit query; /* It requests one entry more than the page shows. */
	struct {
		uint64_t id;
		json_t *json;
	} entries[AUDIT_PAGE_MAX + 2]; /* the newest first */
	size_t count;
	unsigned next_partition, readers;
	Tm__Outcome outcome;
};

static void merge_frame(struct audit_page *page, const Tm__ReadFrame *f)
{
	assert(page->query.limit < G_N_ELEMENTS(page->entries));
	if (f->outcome != TM__OUTCOME__DONE)
		page->outcome = f->outcome;
	for (size_t i = 0; i < f->n_audit && f->audit[i]->id > page->query.above; i++) {
		size_t at = page->count++;

		for (; at > 0 && page->entries[at - 1].id < f->audit[i]->id; at--)
			page->entries[at] = page->entries[at - 1];
		page->entries[at].id = f->audit[i]->id;
		page->entries[at].json = audit_entry_json(f->audit[i], page->pending->right);
		if (page->count > page->query.limit) { /* No older entry can reach the page. */
			json_decref(page->entries[--page->count].json);
			page->query.above = page->entries[page->count].id;
		}
	}
}

static void answer_audit_page(struct audit_page *page)
{
	json_t *entries = json_array(), *next = NULL;

	if (page->count == page->query.limit) {
		json_decref(page->entries[--page->count].json);
		next = json_sprintf("%llu", (unsigned long long)page->entries[page->count - 1].id);
	}
	for (size_t i = 0; i < page->count; i++)
		(void)json_array_append_new(entries, page->entries[i].json);
	json_t *answer = json_pack("{s:o, s:o*}", "entries", entries, "next", next);

	if (page->outcome == TM__OUTCOME__DONE) {
		pending_json(page->pending, HTTP_OK, answer);
		return;
	}
	json_decref(answer);
	pending_failed(page->pending, page->outcome);
}

/* ---- all partitions ---- */

static void on_partition_entries(void *data, struct ask *a, const Tm__ReadFrame *f);

static void read_next_partition(struct audit_page *page, struct ask *a)
{
	Tm__Read *read = ask_read(a, NULL, TM__READ__WHAT_AUDIT_SCAN);

	read->partition = page->next_partition++;
	*read->audit_scan = page->query;
	page->readers++;
	ask_needs(a, FEATURE_AUDIT);
	ask_send_read(a, on_partition_entries, page);
}

/* The request's own ask reads the first partition, and is then held while others read the rest. */
static void on_partition_entries(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct audit_page *page = data;
	struct pending *p = page->pending;

	if (a == p->ask)
		ask_hold(a);
	page->readers--;
	merge_frame(page, f);
	while (page->outcome == TM__OUTCOME__DONE && page->readers < AUDIT_CONCURRENT_READS &&
	       page->next_partition < p->accounts->partitions)
		read_next_partition(page, ask_new(ask_loop(a)));
	if (page->readers == 0) {
		answer_audit_page(page);
		ask_release(p->ask);
	}
}

/* ---- the request ---- */

static void on_account_entries(void *page, struct ask *a, const Tm__ReadFrame *f)
{
	(void)a;
	merge_frame(page, f);
	answer_audit_page(page);
}

static void read_audit_page(struct audit_page *page)
{
	struct pending *p = page->pending;

	if (p->key[0] == '\0') {
		read_next_partition(page, p->ask);
		return;
	}
	Tm__Read *read = ask_read(p->ask, p->key, TM__READ__WHAT_AUDIT);

	read->asker = p->self;
	*read->audit = page->query;
	ask_needs(p->ask, FEATURE_AUDIT);
	ask_send_read(p->ask, on_account_entries, page);
}

/* An account that has left a deleted domain still has entries from its time there. A new customer
 * with that domain must not see them. */
static void on_audited_domain(void *data, struct ask *a, Tm__Outcome outcome,
			      const Tm__DomainRow *domain)
{
	struct audit_page *page = data;

	(void)a;
	if (domain != NULL)
		page->query.above = audit_id_at(domain->deleted * 1000);
	if (outcome == TM__OUTCOME__DONE)
		read_audit_page(page);
	else
		pending_failed(page->pending, outcome);
}

void audit_get(struct account_routes *a, struct request *r)
{
	guint64 below = UINT64_MAX;
	struct list_query q;

	if (!list_query_take(r, &q))
		return;
	if (q.after[0] != '\0' &&
	    !g_ascii_string_to_unsigned(q.after, 10, 1, UINT64_MAX, &below, NULL)) {
		request_error(r, HTTP_BAD_REQUEST,
			      "the after parameter must be the field `next` of the previous page");
		return;
	}
	struct pending *p =
		r->name.at != NULL ? pending_about(a, r, r->name) : pending_about_all(a, r);

	if (p == NULL)
		return;
	struct arena *arena = ask_arena(p->ask);
	struct audit_page *page = arena_zalloc(arena, sizeof(*page));
	char *domain = domain_normalise(arena, q.domain);

	page->pending = p;
	tm__read_audit__init(&page->query);
	page->query.domain = domain != NULL ? domain : arena_strdup(arena, span_str(q.domain));
	page->query.below = below;
	page->query.limit = 1 + (q.limit == 0 ? AUDIT_PAGE_DEFAULT : MIN(q.limit, AUDIT_PAGE_MAX));
	page->query.only_resets = g_strcmp0(request_parameter(r, "resets"), "true") == 0;
	if (p->right == ADMIN_DOMAIN)
		domain_find(p->ask, page->query.domain, on_audited_domain, page);
	else
		read_audit_page(page);
}
