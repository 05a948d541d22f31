#include "storage/bodies/body_owners.h"

#include "storage/base/err.h"
#include "storage/bodies/bulk_groups.h"

#include <stdlib.h>

struct owned_mailbox {
	mailbox_id id;
	unsigned group;
};

static int walk_rows(struct kv *state, const struct key_parts *parts, unsigned fields, kv_row_fn fn,
		     void *data)
{
	struct key bounds[2];
	struct span lo = key_put_prefix(&bounds[0], parts, fields);

	return state->ops->iterate(state, NULL, table_family(parts->table),
				   (struct kv_range){ lo, key_after(&bounds[1], lo) }, fn, data);
}

static int add_mailbox(void *mailboxes, struct span key, struct span value)
{
	struct key_parts parts;

	(void)value;
	if (!key_get(key, &parts))
		return ERR_CORRUPT;
	const struct owned_mailbox m = { parts.mailbox, account_group(parts.account) };

	g_array_append_val(mailboxes, m);
	return OK;
}

static int compare_mailboxes(const void *a, const void *b)
{
	uint64_t x = ((const struct owned_mailbox *)a)->id.v;
	uint64_t y = ((const struct owned_mailbox *)b)->id.v;

	return x < y ? -1 : x > y;
}

/* After an error, the remaining mailboxes are unknown. */
static void read_mailboxes(struct body_owners *o, struct pgen p)
{
	body_owners_reset(o);
	o->p = p;
	o->mailboxes = g_array_new(FALSE, FALSE, sizeof(struct owned_mailbox));
	(void)walk_rows(o->state, &(struct key_parts){ .p = p, .table = TABLE_MAILBOX }, 0,
			add_mailbox, o->mailboxes);
	g_array_sort(o->mailboxes, compare_mailboxes);
}

struct reference_walk {
	const GArray *mailboxes;
	unsigned group; /* of all references so far; GROUP_EVERYONE before the first */
};

static int check_reference(void *data, struct span key, struct span value)
{
	struct reference_walk *w = data;
	struct key_parts parts;

	(void)value;
	if (!key_get(key, &parts))
		return ERR_CORRUPT;
	const struct owned_mailbox wanted = { .id = parts.mailbox };
	const struct owned_mailbox *found =
		w->mailboxes->len == 0 ? NULL
				       : bsearch(&wanted, w->mailboxes->data, w->mailboxes->len,
						 sizeof(wanted), compare_mailboxes);
	bool agrees = found != NULL && (w->group == GROUP_EVERYONE || w->group == found->group);

	w->group = agrees ? found->group : GROUP_EVERYONE;
	return !agrees;
}

unsigned body_owners_group(struct body_owners *o, struct span key)
{
	struct key_parts parts;

	if (!key_get(key, &parts) || parts.table != TABLE_BODY ||
	    bulk_groups_is_shared(o->state, key))
		return GROUP_EVERYONE;
	if (o->mailboxes == NULL || o->p.partition.v != parts.p.partition.v ||
	    o->p.generation != parts.p.generation)
		read_mailboxes(o, parts.p);
	struct reference_walk w = { o->mailboxes, GROUP_EVERYONE };

	parts.table = TABLE_BODYREF;
	return walk_rows(o->state, &parts, 1, check_reference, &w) < 0 ? GROUP_EVERYONE : w.group;
}

void body_owners_reset(struct body_owners *o)
{
	if (o->mailboxes != NULL)
		g_array_unref(o->mailboxes);
	o->mailboxes = NULL;
}
