/* dialog_sign_out.c: decides whether a sign-out notice ends a dialog (DI5).
 *
 * A notice names an account's credentials, but not their age. It may be older than the login: a
 * leader that is cut off repeats what it knew last, and any notice may wait in a queue. So the
 * dialog shows its login to the account's leader, and ends unless the leader accepts it. It takes
 * no command meanwhile, because the leaders of shared mailboxes cannot check the login.
 *
 * No leader checks a master user's own account with each command either, so a notice about it
 * causes the same check. A reload ends the dialogs of master users who are no longer listed. */
#include "server/dialog/dialog_private.h"
#include "server/front/name_read.h"
#include "storage/change/logins.h"

#include <assert.h>

static void resume_checked(struct dialog *d)
{
	dialog_check_login(d); /* The answer may be older than a second notice. */
	dialog_wake(d);
}

static void on_master_checked(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct dialog *d = data;

	assert(d->login_check == a);
	d->login_check = NULL;
	if (f->account == NULL && f->outcome != TM__OUTCOME__NO_ACCOUNT)
		dialog_bye(d, DIALOG_UNCONFIRMED);
	else if (f->account == NULL || logins_stamp(f->account) != d->who.credential.master_stamp)
		dialog_bye(d, DIALOG_SIGNED_OUT);
	else
		resume_checked(d);
}

static void on_login_checked(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct dialog *d = data;

	assert(d->login_check == a);
	d->login_check = NULL;
	if (f->outcome == TM__OUTCOME__SIGNED_OUT || f->outcome == TM__OUTCOME__NO_ACCOUNT) {
		dialog_bye(d, DIALOG_SIGNED_OUT);
	} else if (f->account == NULL) {
		dialog_bye(d, DIALOG_UNCONFIRMED);
	} else if (d->who.credential.master_id.v != 0) {
		d->login_check = a;
		name_read(a, &(struct name_query){ .name = d->who.master }, on_master_checked, d);
	} else {
		resume_checked(d);
	}
}

void dialog_check_login(struct dialog *d)
{
	if (!d->has_notice || d->login_check != NULL || !dialog_is_heard(d))
		return;
	struct ask *a = ask_new(d->loop);
	Tm__Read *read = ask_read(a, d->who.account, TM__READ__WHAT_ACCOUNT_ROW);

	read->asker = arena_copy_message(ask_arena(a), &d->who.asker.base);
	d->has_notice = false;
	d->login_check = a;
	ask_send_read(a, on_login_checked, d);
}

void dialog_suspend_login_check(struct dialog *d)
{
	d->has_notice = dialog_is_login_in_doubt(d);
	ask_drop(&d->login_check);
}

void dialog_drop_login_check(struct dialog *d)
{
	d->has_notice = false;
	ask_drop(&d->login_check);
}

bool dialog_is_login_in_doubt(const struct dialog *d)
{
	return d->has_notice || d->login_check != NULL;
}

void dialog_on_signed_out(struct front_client *k, partition_id p, account_id a,
			  uint64_t credentials)
{
	struct dialog *d = dialog_of_client(k);

	if (!visitor_is_signed_out(&d->who, front_router(k->front), p, a, credentials) &&
	    !credential_has_master(&d->who.credential, p, a))
		return;
	if (credentials == 0) { /* A deletion stays true, because ids are not reused. */
		dialog_bye(d, DIALOG_SIGNED_OUT);
		return;
	}
	d->has_notice = true;
	dialog_check_login(d);
}

void dialog_on_reloaded(struct front_client *k)
{
	struct dialog *d = dialog_of_client(k);

	if (d->who.master != NULL && !auth_is_master(front_options(k->front)->auth, d->who.master))
		dialog_bye(d, DIALOG_SIGNED_OUT);
}
