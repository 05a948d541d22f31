#include "server/imap/session/seen.h"

#include "server/dialog/caller.h"
#include "server/front/activity.h"
#include "storage/base/limits.h"

#include <glib.h>

static struct activity *activity_of(const struct session *s)
{
	return front_options(s->dialog.client.front)->activity;
}

/* "INBOX to Archive, by ann" */
static void put_detail(const struct session *s, const char *account, const struct seen *c,
		       struct buf *out)
{
	buf_puts(out, c->mailbox);
	if (c->to != NULL)
		buf_printf(out, " to %s", c->to);
	if (strcmp(account, s->dialog.who.account) != 0)
		buf_printf(out, ", by %s", s->dialog.who.name);
}

void seen_change(const struct session *s, const char *account, const struct seen *change)
{
	bool large = change->messages >= ACTIVITY_LARGE_MESSAGES;
	char address[CONN_ADDRESS_BYTES];
	struct buf detail = { 0 };

	if (s->dialog.conn == NULL || activity_of(s) == NULL ||
	    (change->messages == 0 && !g_str_has_prefix(change->what, "folder-")))
		return;
	bool is_own = strcmp(account, s->dialog.who.account) == 0;

	put_detail(s, account, change, &detail);
	activity_note(activity_of(s), span_str(account),
		      &(struct activity_event){
			      .kind = large ? ACTIVITY_LARGE : ACTIVITY_CHANGE,
			      .account_id = { is_own ? s->dialog.who.asker.account : 0 },
			      .what = change->what,
			      .service = "imap",
			      .address = conn_peer_address(s->dialog.conn, address),
			      .program = s->dialog.who.program,
			      .detail = buf_span(&detail),
			      .messages = change->messages,
		      });
	buf_free(&detail);
}
