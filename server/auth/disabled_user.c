#include "server/auth/disabled_user.h"

#include "server/auth/binding.h"
#include "server/auth/stored_name.h"
#include "storage/base/account_binding.h"

/* In the arena of its ask. */
struct status_report {
	char *name, *entry;
	struct users_server server;
	bool is_disabled;
};

static void on_status_recorded(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct status_report *s = data;

	(void)a;
	if (r->outcome == TM__OUTCOME__DONE)
		binding_log_status(s->name, s->is_disabled ? "disabled" : "enabled");
}

/* Before protocol 12, the status ends no session, and any server can change it. */
static void note_status(struct status_report *s, struct ask *a, const Tm__AccountRow *row)
{
	if (row->disabled_elsewhere == s->is_disabled)
		return;
	Tm__Op *op = ask_op(a, row->name, TM__OP__WHAT_NOTE_ACCOUNT);

	op->account_id = row->id;
	op->note_account->set_disabled_elsewhere = true;
	op->note_account->disabled_elsewhere = s->is_disabled;
	ask_needs(a, FEATURE_DISABLED_USERS);
	ask_send_op(a, on_status_recorded, s);
}

static void on_status_row(void *data, struct ask *a, const Tm__ReadFrame *f, const char *name)
{
	struct status_report *s = data;
	const Tm__AccountRow *row = f->account;

	(void)name;
	if (row == NULL)
		return;
	const char *entry = account_binding(row)->entry;

	if (!router_knows(front_router(front_of(ask_loop(a))), FEATURE_BINDING)) {
		note_status(s, a, row);
	} else if (account_is_external(row) && (entry[0] == '\0' || strcmp(entry, s->entry) == 0) &&
		   binding_status_differs(row, s->is_disabled, s->server)) {
		binding_ask_report(a, row->name, (account_id){ row->id }, entry, s->server)
			->disabled = binding_verdict_of(s->is_disabled);
		ask_send_op(a, on_status_recorded, s);
	}
}

static void on_status_row_of_id(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct status_report *s = data;

	if (f->outcome == TM__OUTCOME__NO_ACCOUNT)
		stored_name_find(a, &(struct name_query){ .name = s->name }, on_status_row, s);
	else
		on_status_row(s, a, f, s->name);
}

void disabled_user_record(struct loop *l, const struct user_status *status)
{
	g_autofree char *name = binding_normal_name(status->account);

	if (name == NULL || front_is_stopping(front_of(l)))
		return;
	struct ask *a = ask_new(l);
	struct status_report *s = arena_alloc(ask_arena(a), sizeof(*s));

	*s = (struct status_report){
		arena_strdup(ask_arena(a), span_str(name)),
		arena_strdup(ask_arena(a), span_str(status->entry == NULL ? "" : status->entry)),
		status->server, status->is_disabled
	};
	if (s->entry[0] != '\0' && binding_directory(front_of(l)) != NULL)
		name_read(a, &(struct name_query){ .name = s->entry }, on_status_row_of_id, s);
	else
		stored_name_find(a, &(struct name_query){ .name = s->name }, on_status_row, s);
}
