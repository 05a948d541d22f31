/* pack_stores.c: an inspection whose listings count only for verified stores (CP10). */
#include "storage/base/err.h"
#include "storage/packer/pack_private.h"

/* Writes the identity of a store of an earlier release, or one that was deleted by mistake. */
static void restore_identities(struct pack_job *j)
{
	for (unsigned i = 0; i < j->status.store_count; i++) {
		const struct pack_store_status s = j->status.stores[i];

		if (pack_store_has_mail(&s) && pack_identify_store(j, s.name) == OK &&
		    pack_lacks_identity(j, &s) && pack_write_heartbeat(j, s.name) < 0)
			j->lacks_heartbeat = true;
	}
}

static void verify_listing(struct pack_job *j, struct pack_listing *l)
{
	const char *name = object_store_name(l->store);

	if (!l->is_complete ||
	    (pack_store_status(j, name) == NULL && g_hash_table_size(l->objects) == 0))
		return;
	int rc = pack_identify_store(j, name);

	if (rc == OK && j->stores_mark == pack_stores_mark(j))
		return;
	l->is_complete = false;
	/* The unknown objects of a store that may be right still suspend deletion. */
	if (rc == ERR_NOT_FOUND)
		g_hash_table_remove_all(l->objects);
	if (rc == OK)
		(void)pack_fail(j, ERR_BUSY, "the stores have just changed");
	if (j->status.inspection_failure[0] == '\0')
		(void)g_strlcpy(j->status.inspection_failure, j->why,
				sizeof(j->status.inspection_failure));
}

uint64_t pack_stores_mark(const struct pack_job *j)
{
	struct object_store *stores[OBJECT_STORES_MAX];
	size_t count = object_stores_list(j->o.objects, stores);
	uint64_t mark = j->o.host.knows_identities(j->o.host.data);

	for (size_t i = 0; i < count; i++)
		mark += object_store_address(stores[i]) + object_store_moves(stores[i]);
	return mark;
}

int pack_inspect_stores(struct pack_job *j, struct pack_listings *ret)
{
	j->status.wrong_count = 0;
	j->scan.has_found_packs = false;
	restore_identities(j);
	int rc = pack_inspect(j, ret);

	for (size_t i = 0; rc == OK && i < ret->count; i++) {
		if (ret->of[i].is_complete)
			(void)pack_check_rules(j,
					       ret->of[i].store); /* the store keeps the result */
		verify_listing(j, &ret->of[i]);
	}
	return pack_is_cancelled(j) ? ERR_NOT_LEADER : rc;
}
