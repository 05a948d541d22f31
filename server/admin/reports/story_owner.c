#include "server/admin/reports/story_owner.h"

#include "server/admin/reports/admin_json.h"

/* The history stores decisions as text. The first matching prefix applies. */
static const struct {
	const char *prefix, *plain;
} plain_decisions[] = {
	{ "deferred: the account is over quota", "delayed, because your account was full" },
	{ "deferred: ", "delayed by a temporary problem on the server" },
	{ "refused: the account is over quota", "refused, because your account was full" },
	{ "accepted by the relay", "accepted by the mail server" },
	{ "not sent: the relay refused", "not sent: the mail server refused it" },
	{ "not sent: the relay", "not sent: the mail server was unavailable" },
	{ "possibly not sent", "possibly not sent: the mail server did not confirm it" },
};

/* A global script may send copies to addresses that only the operator knows. The history may have
 * truncated the text anywhere, so a step is kept only if it is recognizably not such a redirect. */
static void put_plain_step(struct buf *out, const char *step)
{
	static const char global[] = " by the server's filter";
	const char *by = strstr(step, global);

	if (g_str_has_prefix(step, "redirected to ") && strstr(step, " by the filter") == NULL)
		return;
	buf_puts(out, out->bytes > 0 ? "; " : "");
	buf_put(out, step, by != NULL ? (size_t)(by - step) + strlen(global) : strlen(step));
}

static json_t *plain_decision(const char *decision)
{
	for (size_t i = 0; i < G_N_ELEMENTS(plain_decisions); i++)
		if (g_str_has_prefix(decision, plain_decisions[i].prefix))
			return json_string(plain_decisions[i].plain);
	char **steps = g_strsplit(decision, "; ", -1);
	struct buf text = { 0 };

	for (char **step = steps; *step != NULL; step++)
		put_plain_step(&text, *step);
	buf_putc(&text, '\0');
	json_t *plain = json_string(text.at);

	buf_free(&text);
	g_strfreev(steps);
	return plain;
}

void story_owner_reword(json_t *history)
{
	json_t *event, *mail;
	size_t i, k;

	json_array_foreach (json_object_get(history, "events"), i, event) {
		json_array_foreach (json_object_get(event, "mails"), k, mail) {
			const char *decision = admin_json_text(mail, "decision");

			if (*decision != '\0')
				(void)json_object_set_new(mail, "decision",
							  plain_decision(decision));
		}
	}
}

void story_owner_put_client(struct buf *out, const struct story *s, const struct story_step *step)
{
	const json_t *who = json_object_get(step->event, "who");
	const char *service = admin_json_text(who, "service"),
		   *program = admin_json_text(who, "program");
	const char *account = admin_json_text(who, "account"),
		   *address = admin_json_text(who, "address");

	if (step->makes_room)
		buf_puts(out, "the server, to make room for newly deleted messages");
	else if (strcmp(service, "rule") == 0)
		buf_puts(out, step->about != NULL ? "the server"
						  : "the automatic cleanup of old messages");
	else if (strcmp(service, "console") == 0)
		buf_puts(out, "you, on this page");
	else if (strcmp(service, "admin") == 0 || story_step_restores(step))
		buf_puts(out, "an administrator");
	else if (*account != '\0' && strcmp(account, admin_json_text(s->history, "name")) != 0)
		buf_puts(out, account);
	else if (*service != '\0' && strcmp(service, "lmtp") != 0)
		buf_printf(out, "%s%s%s", *program != '\0' ? program : "a mail client",
			   *address != '\0' ? ", from the IP address " : "", address);
}

static bool has_action(const struct story_mail *m, const char *what)
{
	const json_t *action;
	size_t i;

	json_array_foreach (json_object_get(m->about, "actions"), i, action)
		if (strcmp(admin_json_text(action, "what"), what) == 0)
			return true;
	return false;
}

static void add_note_if(json_t *notes, bool applies, const char *text)
{
	if (applies)
		(void)json_array_append_new(notes, json_string(text));
}

void story_owner_redact(json_t *traced, const struct story_mail *m)
{
	static const char *const hidden[] = { "sender", "queue_id", "actions" };
	json_t *notes = json_array();

	add_note_if(notes, has_action(m, "not-forwarded"),
		    "This message could not be forwarded. If the forwarding addresses are correct, "
		    "ask your administrator for the reason.");
	add_note_if(notes, story_step_is(story_step_at(m->steps, m->steps->len - 1), "deferred"),
		    "Delivery is retried automatically, usually for several days.");
	add_note_if(notes, json_is_string(json_object_get(traced, "undelete")),
		    "Your administrator may be able to recover this message from a backup.");
	(void)json_object_update_new(traced, json_pack("{s:o, s:n}", "notes", notes, "undelete"));
	for (size_t i = 0; i < G_N_ELEMENTS(hidden); i++)
		(void)json_object_del(traced, hidden[i]);
}
