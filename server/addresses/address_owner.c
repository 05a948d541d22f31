#include "server/addresses/address_owner.h"

#include "server/auth/binding.h"
#include "server/auth/stored_name.h"
#include "server/front/front.h"
#include "storage/base/account_binding.h"
#include "storage/base/account_row.h"

/* In the arena of its ask. */
struct owner_search {
	struct name_query by_name;
	const char *entry; /* NULL: only the name counts */
	address_owner_then *then;
	void *data;
};

static void on_owner_account(void *data, struct ask *a, const Tm__ReadFrame *f, const char *name)
{
	const struct owner_search *s = data;
	bool is_of_other_entry = s->entry != NULL && f->account != NULL &&
				 account_is_bound(f->account) &&
				 !account_answers_to(f->account, s->entry);

	(void)a;
	s->then(s->data, f, name, is_of_other_entry);
}

/* The account need not have its entry's name. A cached id may be that of a former user. */
static void on_account_of_owner_id(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct owner_search *s = data;

	if (f->account != NULL && account_binding(f->account)->removed_by[0] == '\0')
		on_owner_account(s, a, f, account_current_name(f->account));
	else if (f->account != NULL || f->outcome == TM__OUTCOME__NO_ACCOUNT)
		stored_name_find(a, &s->by_name, on_owner_account, s);
	else
		on_owner_account(s, a, f, s->by_name.name);
}

void address_owner_read(struct ask *a, const struct name_query *q, const char *entry,
			address_owner_then *then, void *data)
{
	struct owner_search *s = arena_alloc(ask_arena(a), sizeof(*s));
	struct name_query by_id = *q;

	*s = (struct owner_search){ .by_name = *q, .then = then, .data = data };
	s->by_name.name = arena_strdup(ask_arena(a), span_str(q->name));
	if (entry == NULL || entry[0] == '\0' || binding_directory(front_of(ask_loop(a))) == NULL) {
		stored_name_find(a, &s->by_name, on_owner_account, s);
		return;
	}
	by_id.name = s->entry = arena_strdup(ask_arena(a), span_str(entry));
	name_read(a, &by_id, on_account_of_owner_id, s);
}
