#include "server/lmtp/lmtp_seen.h"

#include "replication/router/label.h"
#include "server/front/activity.h"
#include "server/front/front.h"

#include <glib.h>

static void action_free(Tm__MailAction *action)
{
	g_free(action->detail);
	g_free(action);
}

void lmtp_seen(struct front *f, struct lmtp_report *r, const char *what, const char *text)
{
	char *line = g_strdelimit(g_strstrip(g_strdup(text)), "\r\n", ' ');
	Tm__MailAction *action = g_new(Tm__MailAction, 1);

	tm__mail_action__init(action);
	action->what = (char *)(uintptr_t)what;
	action->detail = label_text(span_str(line));
	g_free(line);
	activity_note(front_options(f)->activity, span_str(r->account),
		      &(struct activity_event){ .kind = ACTIVITY_FILTER,
						.account_id = r->account_id,
						.what = what,
						.detail = span_str(action->detail) });
	if (r->action_count == HISTORY_ACTIONS_MAX)
		action_free(r->actions[--r->action_count]);
	r->actions[r->action_count++] = action;
}

void lmtp_report_drop(struct lmtp_report *r, const char *what)
{
	size_t left = 0;

	for (size_t i = 0; i < r->action_count; i++)
		if (what == NULL || strcmp(r->actions[i]->what, what) == 0)
			action_free(r->actions[i]);
		else
			r->actions[left++] = r->actions[i];
	r->action_count = left;
}

void lmtp_report_free(struct lmtp_report *r)
{
	lmtp_report_drop(r, NULL);
	g_free(r->decision);
	r->decision = NULL;
}
