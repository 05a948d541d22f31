/* cut_audit.c: writes the audit log, and keeps its lists within their limits (audit_rows.h). */
#include "storage/base/err.h"
#include "storage/state/audit_rows.h"
#include "storage/state/cut_private.h"

#include <assert.h>
#include <stdlib.h>

struct audit_entries {
	struct arena *arena;
	Tm__AuditEntry **at;
	size_t count;
};

/* Writes or deletes an entry with its copies (AD3). */
static void set_entry(struct cut *c, uint64_t account, const Tm__AuditEntry *entry, bool exists)
{
	struct key_parts lists[] = { audit_list(c->p, account, entry->domain, entry->kind),
				     audit_list(c->p, 0, entry->domain, AUDIT_INDEX),
				     audit_list(c->p, 0, "", AUDIT_INDEX) };

	for (size_t i = 0; i < G_N_ELEMENTS(lists); i++) {
		lists[i].modseq.v = ~entry->id;
		cut_put_or_delete(c, TABLE_AUDIT, key_put(&c->key, &lists[i]),
				  exists ? &entry->base : NULL);
	}
}

static int collect_entry(void *data, struct span key, struct span value)
{
	struct audit_entries *all = data;
	struct key_parts parts;

	if (!key_get(key, &parts))
		return ERR_CORRUPT;
	if (parts.modseq.v == 0)
		return OK;
	all->at = arena_more(all->arena, all->at, all->count, sizeof(Tm__AuditEntry *));
	all->at[all->count] = row_audit(value, all->arena);
	return all->at[all->count++] == NULL ? ERR_CORRUPT : OK;
}

static int oldest_entry_first(const void *a, const void *b)
{
	const Tm__AuditEntry *const *x = a, *const *y = b;

	return ((*x)->id > (*y)->id) - ((*x)->id < (*y)->id);
}

static int load_entries(struct cut *c, const struct key_parts *list, struct audit_entries *ret)
{
	*ret = (struct audit_entries){ .arena = &c->arena };
	int rc = overlay_iterate(c->rows, TABLE_AUDIT, cut_range(c, list, AUDIT_LIST_FIELDS),
				 collect_entry, ret);

	if (rc == OK && ret->count > 0)
		qsort(ret->at, ret->count, sizeof(Tm__AuditEntry *), oldest_entry_first);
	return rc;
}

static uint64_t first_id_of(const Tm__AuditEntry *entry)
{
	return entry->earlier > 0 ? entry->first : entry->id;
}

/* Only the verb is compared, because staff can choose the names in the rest of a sentence. */
static bool is_same_action(const Tm__AuditEntry *a, const Tm__AuditEntry *b)
{
	return strncmp(a->text, b->text, strcspn(a->text, " ") + 1) == 0;
}

static void merge_entry(struct cut *c, uint64_t account, const Tm__AuditEntry *old,
			Tm__AuditEntry *into)
{
	static char several[] = "", mixed[] = "gained access by password resets or in other ways";

	assert(old->id < into->id);
	into->first = MIN(first_id_of(old), first_id_of(into));
	into->earlier += old->earlier + 1;
	if (strcmp(old->by, into->by) != 0)
		into->by = into->role = into->address = several;
	if (!is_same_action(old, into))
		into->text = mixed;
	set_entry(c, account, old, false);
	set_entry(c, account, into, true);
}

/* AD2: reduces the older half to one entry for each person and action. If more than `keep` entries
 * remain, the oldest become one. Returns the number of entries that are left. */
static size_t summarize_entries(struct cut *c, uint64_t account, struct audit_entries *all,
				size_t keep)
{
	size_t half = all->count / 2, left = 0;

	for (size_t i = 0; i < all->count; i++) {
		size_t same = i + 1;

		while (same < half && (strcmp(all->at[i]->by, all->at[same]->by) != 0 ||
				       !is_same_action(all->at[i], all->at[same])))
			same++;
		if (same < half)
			merge_entry(c, account, all->at[i], all->at[same]);
		else
			all->at[left++] = all->at[i];
	}
	for (size_t i = 0; i + keep < left; i++)
		merge_entry(c, account, all->at[i], all->at[i + 1]);
	return MIN(left, keep);
}

/* Removes a quarter of a full list, so that the list is rarely read. */
static int trim_list(struct cut *c, const struct key_parts *list, size_t *count)
{
	size_t keep = *count / 4 * 3;
	struct audit_entries all;
	int rc = load_entries(c, list, &all);

	if (rc < 0)
		return rc;
	if (list->chunk == TM__AUDIT_ENTRY__KIND__RESET ||
	    list->chunk == TM__AUDIT_ENTRY__KIND__READING) {
		*count = summarize_entries(c, list->account.v, &all, keep);
		return OK;
	}
	for (size_t i = 0; i + keep < all.count; i++)
		set_entry(c, list->account.v, all.at[i], false);
	*count = MIN(all.count, keep);
	return OK;
}

/* An erasure replaces a domain's entry to remove a name. That counts like the removal of a guest,
 * so that a node without the account's partition rewrites its files too (ER4 in eraser.h).
 * Returns 1 if the entry replaces one, 0 if it is new, or an error. */
static int detect_redaction(struct cut *c, struct key_parts list, const Tm__AuditEntry *entry)
{
	struct span value;

	list.modseq.v = ~entry->id;
	int rc = overlay_get(c->rows, TABLE_AUDIT, key_put(&c->key, &list), &value);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? OK : rc;
	const Tm__AuditEntry *old = row_audit(value, &c->arena);

	if (old == NULL || strcmp(old->text, entry->text) != 0)
		c->deletions.oldest_guest = deletion_earlier(
			c->deletions.oldest_guest, MAX(c->when - DELETION_LAG_SECONDS, 1));
	return 1;
}

int cut_audit_noted(struct cut *c, const Tm__AuditNoted *r)
{
	if (r->entry == NULL || r->entry->id == UINT64_MAX ||
	    (unsigned)r->entry->kind >= AUDIT_KINDS)
		return ERR_CORRUPT;
	const struct key_parts list =
		audit_list(c->p, r->account, r->entry->domain, r->entry->kind);
	uint8_t encoded[AUDIT_COUNT_BYTES];
	struct span value;
	int rc = overlay_get(c->rows, TABLE_AUDIT, key_put(&c->key, &list), &value);

	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	if (rc == OK && value.bytes != sizeof(encoded))
		return ERR_CORRUPT;
	size_t count = rc == OK ? be32_get((const uint8_t *)value.at) : 0;

	rc = r->account == 0 ? detect_redaction(c, list, r->entry) : 0;
	if (rc < 0)
		return rc;
	if (rc > 0 && r->counts_once) {
		set_entry(c, r->account, r->entry, true);
		return OK;
	}
	if (count >= (r->account != 0 ? AUDIT_ACCOUNT_MAX_ENTRIES : AUDIT_DOMAIN_MAX_ENTRIES) &&
	    (rc = trim_list(c, &list, &count)) < 0)
		return rc;
	set_entry(c, r->account, r->entry, true);
	be32_put(encoded, (uint32_t)count + 1);
	overlay_put(c->rows, TABLE_AUDIT, key_put(&c->key, &list),
		    span_of(encoded, sizeof(encoded)));
	return OK;
}

int cut_audit_drop(struct cut *c, uint64_t account, const char *domain)
{
	for (unsigned kind = 0; kind < AUDIT_KINDS; kind++) {
		const struct key_parts list = audit_list(c->p, account, domain, kind);
		struct audit_entries all;
		int rc = load_entries(c, &list, &all);

		if (rc < 0)
			return rc;
		for (size_t i = 0; i < all.count; i++)
			set_entry(c, account, all.at[i], false);
		if (all.count > 0)
			overlay_delete(c->rows, TABLE_AUDIT, key_put(&c->key, &list));
	}
	return OK;
}
