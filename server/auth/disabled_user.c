#include "server/auth/disabled_user.h"

#include "server/auth/account_name.h"
#include "server/auth/stored_name.h"
#include "server/front/front.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"

/* In the arena of its ask. */
struct user_status {
	char *name;
	bool is_disabled;
};

static void on_status_recorded(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct user_status *s = data;

	(void)a;
	if (r->outcome == TM__OUTCOME__DONE)
		log_info("an external server has changed a user's status",
			 LOG_STR("account", s->name),
			 LOG_STR("status", s->is_disabled ? "disabled" : "enabled"));
}

static void on_status_row(void *data, struct ask *a, const Tm__ReadFrame *f, const char *name)
{
	struct user_status *s = data;

	(void)name;
	if (f->account != NULL && f->account->disabled_elsewhere != s->is_disabled) {
		Tm__Op *op = ask_op(a, f->account->name, TM__OP__WHAT_NOTE_ACCOUNT);

		op->account_id = f->account->id;
		op->note_account->set_disabled_elsewhere = true;
		op->note_account->disabled_elsewhere = s->is_disabled;
		ask_needs(a, FEATURE_DISABLED_USERS);
		ask_send_op(a, on_status_recorded, s);
	}
}

void disabled_user_record(struct loop *l, const char *account, bool is_disabled)
{
	struct buf name = { 0 };

	if (!front_is_stopping(front_of(l)) &&
	    account_name_normalise(span_str(account), &name) == OK) {
		struct ask *a = ask_new(l);
		struct user_status *s = arena_zalloc(ask_arena(a), sizeof(*s));

		s->name = arena_strdup(ask_arena(a), buf_span(&name));
		s->is_disabled = is_disabled;
		stored_name_find(a, &(struct name_query){ .name = s->name }, on_status_row, s);
	}
	buf_free(&name);
}
