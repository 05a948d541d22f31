#include "server/directory/member_names.h"

#include "server/directory/directory_ask.h"

struct identification {
	member_identified *then;
	void *data;
};

static void on_account_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	const struct identification *i = data;

	if (f->outcome == TM__OUTCOME__DONE && f->account != NULL)
		i->then(i->data, a, f->outcome, TM__MEMBER_KIND__MEMBER_ACCOUNT, f->account->name);
	else
		i->then(i->data, a,
			f->outcome == TM__OUTCOME__NO_ACCOUNT ? TM__OUTCOME__DONE : f->outcome,
			TM__MEMBER_KIND__MEMBER_NONE, NULL);
}

void member_identify(struct ask *a, const char *address, member_identified *then, void *data)
{
	struct identification *i = arena_alloc(ask_arena(a), sizeof(*i));

	*i = (struct identification){ then, data };
	(void)ask_read(a, address, TM__READ__WHAT_ACCOUNT_ROW);
	ask_send_read(a, on_account_row, i);
}

void member_remove_alias(struct ask *a, const char *address, ask_op_then *then, void *data)
{
	directory_ask_change(a, address, "name/", 0, NULL);
	ask_send_op(a, then, data);
}
