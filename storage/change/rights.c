#include "storage/change/rights.h"

#include <string.h>

static bool is_in_group(const Tm__Asker *who, const char *group)
{
	for (size_t i = 0; i < who->n_groups; i++)
		if (strcmp(who->groups[i], group) == 0)
			return true;
	return false;
}

static bool names(const char *identifier, const Tm__Asker *who)
{
	if (identifier[0] == '$')
		return is_in_group(who, identifier + 1);
	return strcmp(identifier, "anyone") == 0 || strcmp(identifier, who->name) == 0;
}

unsigned rights_of(const Tm__RightsRow *row, const Tm__Asker *who)
{
	unsigned granted = 0, denied = 0;

	if (!asker_is_guest(who))
		return RIGHTS_ALL;
	for (size_t i = 0; row != NULL && i < row->n_entries; i++) {
		const Tm__RightsEntry *e = row->entries[i];

		if (e->identifier[0] == '-')
			denied |= names(e->identifier + 1, who) ? e->rights : 0;
		else if (names(e->identifier, who) &&
			 (e->account == 0 || e->account == who->account))
			granted |= e->rights;
	}
	return granted & ~denied & RIGHTS_ALL;
}

static unsigned after(unsigned before, const Tm__SetRights *op)
{
	unsigned said = op->entry->rights & RIGHTS_ALL;

	if (op->forget)
		return 0;
	switch (op->mode) {
	case TM__STORE_MODE__ADD: return before | said;
	case TM__STORE_MODE__REMOVE: return before & ~said;
	case TM__STORE_MODE__REPLACE:
	case _TM__STORE_MODE_IS_INT_SIZE: break;
	}
	return said;
}

Tm__RightsRow *rights_copy(const Tm__RightsRow *row, struct arena *a)
{
	return row == NULL ? NULL : arena_copy_message(a, &row->base);
}

Tm__RightsRow *rights_set(const Tm__RightsRow *row, const Tm__SetRights *op, int64_t now,
			  struct arena *a)
{
	size_t count = row == NULL ? 0 : row->n_entries;
	Tm__RightsRow *out = arena_alloc(a, sizeof(*out));
	Tm__RightsEntry *mine = arena_alloc(a, sizeof(*mine));
	static const Tm__RightsEntry none = TM__RIGHTS_ENTRY__INIT;
	const Tm__RightsEntry *before = &none;

	tm__rights_row__init(out);
	out->entries = arena_alloc(a, (count + 1) * sizeof(*out->entries));
	for (size_t i = 0; i < count; i++) {
		Tm__RightsEntry *e = row->entries[i];

		if (strcmp(e->identifier, op->entry->identifier) != 0)
			out->entries[out->n_entries++] = e;
		else if (e->account == op->entry->account) /* else the name is another's by now */
			before = e;
	}
	*mine = *op->entry;
	mine->rights = after(before->rights, op);
	mine->paused = 0;
	mine->time = mine->rights == before->rights ? before->time : now;
	if (mine->rights != 0)
		out->entries[out->n_entries++] = mine;
	/* The mailbox's own row may go before this one is applied. */
	return out->n_entries > 0 ? rights_copy(out, a) : NULL;
}
