#include "storage/state/audit_rows.h"

#include "storage/base/audit_id.h"
#include "storage/base/err.h"
#include "storage/state/store_private.h"

#include <glib.h>
#include <stdlib.h>
#include <xxhash.h>

struct key_parts audit_list(struct pgen p, uint64_t account, const char *domain, unsigned kind)
{
	bool has_domain = account == 0 && domain[0] != '\0';

	return (struct key_parts){ .p = p,
				   .table = TABLE_AUDIT,
				   .account = { account },
				   .hash = has_domain ? XXH64(domain, strlen(domain), 0) | 1 : 0,
				   .chunk = kind };
}

struct audit_walk {
	const Tm__ReadAudit *query;
	struct arena *arena;
	Tm__ReadFrame *frame;
	size_t wanted; /* of the current list */
};

static int take_audit_row(void *data, struct span key, struct span value)
{
	struct audit_walk *w = data;
	Tm__ReadFrame *f = w->frame;
	Tm__AuditEntry *entry = row_audit(value, w->arena);

	(void)key;
	if (entry == NULL)
		return ERR_CORRUPT;
	if (entry->id <= w->query->above || w->wanted == 0)
		return 1;
	if (w->query->domain[0] != '\0' && strcmp(entry->domain, w->query->domain) != 0)
		return OK;
	f->audit = arena_more(w->arena, f->audit, f->n_audit, sizeof(Tm__AuditEntry *));
	f->audit[f->n_audit++] = entry;
	w->wanted--;
	return OK;
}

static int newest_entry_first(const void *a, const void *b)
{
	const Tm__AuditEntry *const *x = a, *const *y = b;

	return ((*x)->id < (*y)->id) - ((*x)->id > (*y)->id);
}

int store_audit(struct store_snapshot *s, partition_id p, account_id account,
		const Tm__ReadAudit *query, struct arena *a, Tm__ReadFrame *frame)
{
	size_t limit = MIN(query->limit, AUDIT_PAGE_MAX + 1);
	unsigned first = 0, last = AUDIT_KINDS - 1;

	if (account.v == 0)
		first = last = AUDIT_INDEX;
	else if (query->only_resets)
		first = last = TM__AUDIT_ENTRY__KIND__RESET;
	for (unsigned kind = first; kind <= last && query->below > 0; kind++) {
		struct key_parts list =
			audit_list(store_pgen(s->store, p), account.v, query->domain, kind);
		struct audit_walk w = { query, a, frame, limit };
		struct store_range r;

		store_walk_init(&r, s, &list, AUDIT_LIST_FIELDS);
		list.modseq.v = ~(query->below - 1);
		r.range.lo = key_put(&r.lo, &list);
		int rc = store_walk_run(&r, TABLE_AUDIT, take_audit_row, &w);

		if (rc < 0)
			return rc;
	}
	if (frame->n_audit > 0)
		qsort(frame->audit, frame->n_audit, sizeof(Tm__AuditEntry *), newest_entry_first);
	frame->n_audit = MIN(frame->n_audit, limit);
	return OK;
}
