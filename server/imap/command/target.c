#include "server/imap/command/target.h"

#include "storage/base/right_bits.h"

void target_ask(struct session *s, struct target *t, const struct place *place, read_then *then)
{
	Tm__Read *r = session_read_of(s, place->account);

	t->outcome = TM__OUTCOME__DONE;
	tm__list_mailboxes__init(&t->list);
	t->list.only = (char *)(uintptr_t)place->name;
	r->room_for = t->bytes;
	r->room_messages = t->messages;
	r->what_case = TM__READ__WHAT_LIST;
	r->list = &t->list;
	session_send_read(s, then);
}

static Tm__Outcome may_insert(const Tm__ListedMailbox *m)
{
	return m->rights == 0 || (m->rights & RIGHT_INSERT) != 0 ? TM__OUTCOME__DONE
								 : TM__OUTCOME__NO_PERMISSION;
}

bool target_take(struct target *t, const Tm__ReadFrame *f)
{
	if (f->list != NULL && f->list->n_mailboxes > 0)
		t->outcome = may_insert(f->list->mailboxes[0]);
	else if (f->list != NULL && !f->list->is_implicit_parent)
		t->outcome = TM__OUTCOME__NO_MAILBOX;
	if (f->end && f->outcome != TM__OUTCOME__DONE && t->outcome == TM__OUTCOME__DONE)
		t->outcome = f->outcome;
	return f->end;
}
