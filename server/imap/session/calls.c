/* calls.c: what the command under way asks the leaders of accounts, by the session's dialog. */
#include "server/imap/session/session.h"

Tm__Asker *session_asker(struct session *s, const char *account)
{
	return account == s->dialog.who.account ? &s->dialog.who.asker : &s->guest;
}

/* ---- ops ---- */

Tm__Op *session_op_to(struct session *s, const char *account)
{
	return dialog_op_on(&s->dialog, account, session_asker(s, account));
}

Tm__Op *session_op(struct session *s)
{
	return session_op_to(s, s->dialog.who.account);
}

Tm__Op *session_op_selected(struct session *s)
{
	return session_op_to(s, s->selected.account);
}

static void on_op_done(struct dialog *d, const Tm__OpResult *r)
{
	struct session *s = imap_session_of(d);

	if (!session_is_dead(s))
		s->op_then(s, s->command, r);
}

void session_send_op(struct session *s, op_then *then)
{
	s->op_then = then;
	dialog_send_op(&s->dialog, on_op_done);
}

void session_send_member_op(struct session *s, op_then *then)
{
	s->op_then = then;
	dialog_send_member_op(&s->dialog, on_op_done);
}

/* ---- reads ---- */

Tm__Read *session_read_of(struct session *s, const char *account)
{
	return dialog_read_of(&s->dialog, account, session_asker(s, account));
}

Tm__Read *session_read(struct session *s)
{
	return session_read_of(s, s->dialog.who.account);
}

static void on_frame(struct dialog *d, const Tm__ReadFrame *f)
{
	struct session *s = imap_session_of(d);

	s->read_then(s, s->command, f);
}

void session_send_read(struct session *s, read_then *then)
{
	s->read_then = then;
	dialog_send_read(&s->dialog, on_frame);
}

void session_hurry(struct session *s)
{
	s->command->hurried = true;
	if (s->dialog.read_then != NULL && !s->sync.claiming && !s->mid_fetch)
		dialog_cancel_read(&s->dialog); /* its end comes at once */
}
