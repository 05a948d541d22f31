#include "server/jobs/kept_sweep.h"

#include "server/config/kept_days.h"
#include "storage/base/limits.h"

/* Where the mailbox is missing, or should not be. */
static void list(const struct front *f, Tm__ListAccounts *l)
{
	l->keep_deleted = kept_days(front_config(f), 0) + 1;
}

void kept_sweep_order(struct ask *a, const char *account, const struct config *c, uint32_t own)
{
	Tm__KeepDeleted *op = ask_op(a, account, TM__OP__WHAT_KEEP_DELETED)->keep_deleted;

	op->later = own == 0; /* it was not said for this account */
	if (kept_days(c, own) > 0)
		op->name = arena_strdup(ask_arena(a), span_str(c->accounts.deleted_folder));
}

static void look(void *data, struct sweep *s, struct ask *a, const Tm__ListedAccount *one)
{
	(void)data;
	kept_sweep_order(a, one->name, front_config(sweep_front(s)), one->keep_deleted);
	ask_send_op(a, sweep_on_op, s);
}

static const struct sweep_kind kind = {
	.seconds = KEPT_SWEEP_SECONDS,
	.needs = FEATURE_KEPT,
	.said = "folders for deleted mail made or removed",
	.counted = "accounts",
	.list = list,
	.account = look,
};

struct sweep *kept_sweep_new(struct front *f, unsigned seconds)
{
	return sweep_new(f, &kind, seconds, NULL);
}
