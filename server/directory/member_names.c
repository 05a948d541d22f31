#include "server/directory/member_names.h"

#include "server/directory/directory_ask.h"
#include "server/directory/name_change.h"
#include "server/front/name_read.h"
#include "storage/base/account_row.h"
#include "storage/base/crash_point.h"
#include "storage/change/domain_rows.h"

/* ---- identifying ---- */

struct identification {
	const char *address;
	member_identified *then;
	void *data;
};

static void on_identified(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	const struct identification *i = data;
	Tm__Outcome outcome =
		f->outcome == TM__OUTCOME__NO_ACCOUNT ? TM__OUTCOME__DONE : f->outcome;

	if (f->account != NULL && strcmp(account_current_name(f->account), i->address) == 0)
		i->then(i->data, a, outcome, TM__MEMBER_KIND__MEMBER_ACCOUNT, f->account->name);
	else if (f->account != NULL || name_row_is_alias(f->name_row))
		i->then(i->data, a, outcome, TM__MEMBER_KIND__MEMBER_ALIAS, NULL);
	else
		i->then(i->data, a, outcome, TM__MEMBER_KIND__MEMBER_NONE, NULL);
}

void member_identify(struct ask *a, const char *address, member_identified *then, void *data)
{
	struct identification *i = arena_alloc(ask_arena(a), sizeof(*i));

	*i = (struct identification){ arena_strdup(ask_arena(a), span_str(address)), then, data };
	name_read(a, &(struct name_query){ .name = address }, on_identified, i);
}

/* ---- removing ---- */

struct removal {
	struct member_change change;
	char *address;
	member_sender *send;
	ask_op_then *then;
	void *data;
};

/* The name is released. A row that is left over is deleted by its next user or by the sweep. */
static void on_vacated(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct removal *m = data;

	(void)r;
	name_change_end(a, TM__OUTCOME__DONE, m->then, m->data);
}

static void on_released(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct removal *m = data;

	CRASH_POINT("name.released");
	if (r->outcome == TM__OUTCOME__DONE)
		name_vacate(a, m->address, on_vacated, m);
	else
		m->then(m->data, a, r);
}

static void on_alias_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	const struct removal *m = data;
	const Tm__DirectoryRow *row = directory_row_of(f);

	if (row == NULL || !name_row_is_alias(row->name)) {
		name_change_end(
			a, f->outcome == TM__OUTCOME__DONE ? TM__OUTCOME__NO_ACCOUNT : f->outcome,
			m->then, m->data);
		return;
	}
	directory_ask_change(a, m->address, name_row_key(ask_arena(a), m->address), row->version,
			     NULL);
	m->send(a, &m->change, m->then, m->data);
}

static void on_name_to_remove(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct removal *m = data;

	if (f->account != NULL) {
		Tm__Op *op = ask_op(a, f->account->name, TM__OP__WHAT_CHANGE_NAMES);

		op->account_id = f->account->id;
		op->change_names->release = m->address;
		ask_needs(a, FEATURE_ALIASES);
		m->send(a, &m->change, on_released, m);
	} else if (name_row_is_alias(f->name_row)) {
		directory_ask_row(a, m->address, name_row_key(ask_arena(a), m->address));
		ask_send_read(a, on_alias_row, m);
	} else {
		name_change_end(a, f->outcome, m->then, m->data);
	}
}

void member_remove_name(struct ask *a, const char *address, member_sender *send, ask_op_then *then,
			void *data)
{
	struct removal *m = arena_alloc(ask_arena(a), sizeof(*m));

	*m = (struct removal){ .address = arena_strdup(ask_arena(a), span_str(address)),
			       .send = send,
			       .then = then,
			       .data = data };
	m->change = (struct member_change){ .address = m->address,
					    .kind = TM__MEMBER_KIND__MEMBER_NONE };
	name_read(a, &(struct name_query){ .name = address }, on_name_to_remove, m);
}

static void send_directly(struct ask *a, const struct member_change *c, ask_op_then *then,
			  void *data)
{
	(void)c;
	ask_send_op(a, then, data);
}

void member_remove_alias(struct ask *a, const char *address, ask_op_then *then, void *data)
{
	member_remove_name(a, address, send_directly, then, data);
}
