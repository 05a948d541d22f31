#include "server/front/account_entry.h"

#include "server/front/front.h"
#include "storage/base/entry_name.h"

struct span account_entry(const Tm__MetadataList *all, const char *name)
{
	const Tm__ListedMetadata *own = all->n_mailboxes == 0 ? NULL : all->mailboxes[0];

	for (size_t i = 0; own != NULL && i < own->n_entries; i++)
		if (strcmp(own->entries[i]->name, name) == 0)
			return span_of(own->entries[i]->value.data, own->entries[i]->value.len);
	return (struct span){ 0 };
}

int64_t account_entry_time(const Tm__MetadataList *all, const char *name)
{
	const Tm__ListedMetadata *own = all->n_mailboxes == 0 ? NULL : all->mailboxes[0];
	int64_t latest = 0;

	for (size_t i = 0; own != NULL && i < own->n_entries; i++)
		if (entry_name_is_within(own->entries[i]->name, name, 1) &&
		    own->entries[i]->time > latest)
			latest = own->entries[i]->time;
	return latest;
}

void account_entry_set(struct arena *a, Tm__SetMetadata *set, const char *name, struct span value)
{
	Tm__SetMetadataEntry *e = arena_alloc(a, sizeof(*e));

	tm__set_metadata_entry__init(e);
	e->name = arena_strdup(a, span_str(name));
	e->remove = value.bytes == 0;
	if (!e->remove)
		e->value = arena_copy_bytes(a, value);
	set->entries = arena_more(a, set->entries, set->n_entries, sizeof(*set->entries));
	set->entries[set->n_entries++] = e;
}

void account_entry_by_server(const struct front *f, Tm__Op *op)
{
	op->set_metadata->by_server = router_knows(front_router(f), FEATURE_PAUSES);
	if (!op->set_metadata->by_server)
		op->asker = NULL;
}
