/* store_deleted.c: queries that find the traces of deleted accounts, of which no list exists. */
#include "storage/base/err.h"
#include "storage/state/store_private.h"

static int count_account(void *data, struct span key, struct span value)
{
	uint64_t *existing = data;
	struct key_parts parts;

	(void)value;
	if (!key_get(key, &parts))
		return ERR_CORRUPT;
	existing[account_group(parts.account)]++;
	return OK;
}

/* Account ids start at 1 and are never reused, and each account has a row in the table usage. */
int store_count_accounts(struct store_snapshot *s, partition_id p, struct account_counts *ret)
{
	struct key_parts usages = { .p = store_pgen(s->store, p), .table = TABLE_USAGE };
	Tm__PartitionRow row;
	uint64_t existing[GROUPS] = { 0 };
	int rc = store_partition(s, p, &row);

	if (rc == OK)
		rc = store_walk(s, &usages, 0, count_account, existing);
	if (rc != OK)
		return rc;
	*ret = (struct account_counts){ 0 };
	for (account_id first = { 1 }; first.v <= ACCOUNT_GROUPS; first.v++) {
		unsigned group = account_group(first);
		uint64_t created = row.next_account > first.v
					   ? (row.next_account - 1 - first.v) / ACCOUNT_GROUPS + 1
					   : 0;

		ret->existing += existing[group];
		ret->deleted_in[group] = created > existing[group] ? created - existing[group] : 0;
	}
	ret->deleted = row.next_account > ret->existing ? row.next_account - 1 - ret->existing : 0;
	return OK;
}

int store_visitor(struct store_snapshot *s, partition_id p, client_id c, struct arena *a,
		  const Tm__Visitor **ret)
{
	struct key k;
	int rc = store_lookup(s, TABLE_VISITOR, key_visitor(&k, store_pgen(s->store, p), c));

	if (rc != OK)
		return rc;
	const Tm__Visitor *row = row_visitor(buf_span(&s->value), a);

	if (row == NULL)
		return ERR_CORRUPT;
	*ret = row;
	return OK;
}
