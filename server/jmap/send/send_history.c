#include "server/jmap/send/send_history.h"

#include "replication/router/label.h"
#include "server/front/history_note.h"

#include <glib.h>

/* Returns the recipients as a list with commas, for g_free(). */
static char *recipients_text(const json_t *envelope)
{
	struct buf all = { 0 };

	for (size_t i = 0; i < envelope_count(envelope); i++)
		buf_printf(&all, "%s%s", i == 0 ? "" : ", ", envelope_recipient(envelope, i));
	char *text = label_text(buf_span(&all));

	buf_free(&all);
	return text;
}

void send_history_record(struct front *f, const struct send_attempt *attempt)
{
	Tm__MailAction action = TM__MAIL_ACTION__INIT, *actions = &action;
	struct label label = { 0 };
	Tm__Arrival message;

	if (!router_remembers(front_router(f)))
		return;
	label_read(&label, buf_span(&attempt->mail->header));
	label_fill(&label, attempt->mail->header.bytes + attempt->mail->body.bytes, &message);
	if (attempt->envelope != NULL)
		message.sender = (char *)(uintptr_t)envelope_sender(attempt->envelope);
	message.recipient = recipients_text(attempt->envelope);
	message.decision = g_strconcat(attempt->result, attempt->reply[0] == '\0' ? "" : ": ",
				       attempt->reply, NULL);
	action.what = (char *)(uintptr_t)(attempt->is_sent ? "submitted" : "submission-failed");
	action.detail = attempt->is_sent
				? g_strdup(message.recipient)
				: g_strdup_printf("%s (%s)", message.recipient, message.decision);
	message.actions = &actions;
	message.n_actions = 1;
	history_note_send(f, &(struct history_note){ attempt->account, attempt->account_id,
						     TM__HISTORY_KIND__SUBMITTED, &message,
						     attempt->who });
	g_free(action.detail);
	g_free(message.decision);
	g_free(message.recipient);
	label_free(&label);
}
