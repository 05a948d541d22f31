#include "server/admin/reports/story_text.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/story_owner.h"
#include "storage/base/buf.h"

#include <string.h>

static const struct {
	const char *name, *set, *cleared;
} flag_texts[] = {
	{ "\\Seen", "marked as read", "marked as unread" },
	{ "\\Flagged", "flagged", "flag removed" },
	{ "\\Deleted", "marked as deleted", "no longer marked as deleted" },
	{ "\\Answered", "marked as answered", "no longer marked as answered" },
	{ "\\Draft", "marked as a draft", "no longer marked as a draft" },
	{ "$Forwarded", "marked as forwarded", "no longer marked as forwarded" },
	{ "$Junk", "marked as junk", "no longer marked as junk" },
	{ "$NotJunk", "marked as not junk", "no longer marked as not junk" },
};

static const char *cause_of(const struct story_step *step, const char *key)
{
	return admin_json_text(json_object_get(step->event, "cause"), key);
}

static void put_flag_texts(struct buf *out, const json_t *names, bool is_set, const char *prefix)
{
	for (size_t i = 0; i < json_array_size(names); i++) {
		const char *name = json_string_value(json_array_get(names, i));
		size_t k = 0;

		while (k < G_N_ELEMENTS(flag_texts) &&
		       g_ascii_strcasecmp(name, flag_texts[k].name) != 0)
			k++;
		buf_printf(out, "%s%s", out->bytes > 0 ? ", " : "", prefix);
		if (k < G_N_ELEMENTS(flag_texts))
			buf_puts(out, is_set ? flag_texts[k].set : flag_texts[k].cleared);
		else
			buf_printf(out, is_set ? "tagged \"%s\"" : "tag \"%s\" removed", name);
	}
}

static void put_flagging_text(struct buf *out, const json_t *e, const char *folder)
{
	const char *prefix = json_object_get(e, "some") != NULL ? "possibly " : "";

	put_flag_texts(out, json_object_get(e, "set"), true, prefix);
	put_flag_texts(out, json_object_get(e, "cleared"), false, prefix);
	buf_printf(out, "%s in %s", out->bytes == 0 ? "other flags changed" : "", folder);
}

static void put_arrival_text(struct buf *out, const struct story_step *step, const char *folder)
{
	const char *decision = admin_json_text(step->about, "decision");
	bool names_folder = (g_str_has_prefix(decision, "filed into ") ||
			     g_str_has_prefix(decision, "kept in ")) &&
			    strstr(decision, folder) != NULL;

	if (*cause_of(step, "account") != '\0')
		buf_printf(out, "%s to %s from the account %s",
			   strcmp(cause_of(step, "what"), "moved-in") == 0 ? "moved" : "copied",
			   folder, cause_of(step, "account"));
	else if (names_folder)
		buf_puts(out, decision);
	else
		buf_printf(out, "%s %s", story_step_restores(step) ? "restored to" : "arrived in",
			   folder);
	put_flag_texts(out, json_object_get(step->about, "flags"), true, "already ");
	if (!names_folder && *decision != '\0')
		buf_printf(out, ", %s", decision);
}

static void put_attempt_text(struct buf *out, const struct story_step *step)
{
	const char *decision = admin_json_text(step->about, "decision");

	buf_printf(out, "%s%s", story_step_is(step, "submitted") ? "submitted for sending; " : "",
		   *decision != '\0' ? decision : "not stored");
	if (step->changes > 0)
		buf_printf(out, " (%lld times)", step->changes);
}

static void put_step_text(struct buf *out, const struct story *s, const struct story_step *step)
{
	const char *folder = story_folder_name(s, step->folder, step->event);
	const char *to = story_folder_name(s, step->to, step->event);
	bool keeps_copy = step->to != 0 && step->to == s->recovery;

	if (story_step_is(step, "flagged"))
		put_flagging_text(out, step->event, folder);
	else if (story_step_is(step, "came"))
		put_arrival_text(out, step, folder);
	else if (step->about != NULL)
		put_attempt_text(out, step);
	else if (story_step_is(step, "folder-renamed"))
		buf_printf(out, "the folder %s was renamed to %s",
			   admin_json_text(step->event, "name"),
			   admin_json_text(step->event, "new_name"));
	else if (story_step_is(step, "folder-deleted"))
		buf_printf(out, "the folder %s was deleted with its messages", folder);
	else if (story_step_is(step, "removed"))
		buf_printf(out, "deleted from %s, or moved to another account", folder);
	else if (story_step_is(step, "deleted") && strcmp(cause_of(step, "what"), "replaced") == 0)
		buf_printf(out, "replaced by a new version in %s", folder);
	else if (story_step_is(step, "deleted"))
		buf_printf(out, "deleted from %s", folder);
	else if (step->to == 0)
		buf_printf(out, "moved from %s to %s of the account %s", folder,
			   *cause_of(step, "name") != '\0' ? cause_of(step, "name") : "a folder",
			   cause_of(step, "account"));
	else if (!keeps_copy)
		buf_printf(out, "%s from %s to %s",
			   story_step_restores(step) ? "restored" : step->what, folder, to);
	if (keeps_copy)
		buf_printf(out, "%sa copy was kept in %s", out->bytes > 0 ? "; " : "", to);
}

static void put_client_text(struct buf *out, const struct story *s, const struct story_step *step)
{
	const json_t *who = json_object_get(step->event, "who");
	const char *service = admin_json_text(who, "service"),
		   *program = admin_json_text(who, "program");
	const char *account = admin_json_text(who, "account"),
		   *address = admin_json_text(who, "address");
	char *protocol = g_ascii_strup(service, -1);

	if (step->makes_room) {
		buf_puts(out, "the server, to make room for newly deleted messages");
		account = address = "";
	} else if (*service == '\0') {
		buf_puts(out,
			 *account != '\0' ? "a client" : "a client or the server (not recorded)");
	} else if (strcmp(service, "rule") == 0 || strcmp(service, "admin") == 0) {
		buf_puts(out, program);
	} else if (strcmp(service, "console") == 0) {
		buf_puts(out, "the user, in the web console");
	} else if (strcmp(service, "lmtp") == 0) {
		buf_puts(out, "the mail server");
		if (*program != '\0' && *program != '[') /* An address literal adds nothing. */
			buf_printf(out, " %s", program);
	} else {
		buf_printf(out, "%s (%s)", *program != '\0' ? program : "an unidentified client",
			   protocol);
	}
	if (*account != '\0' && strcmp(account, admin_json_text(s->history, "name")) != 0)
		buf_printf(out, " logged in as %s", account);
	if (*address != '\0')
		buf_printf(out, ", %s", address);
	g_free(protocol);
}

json_t *story_step_json(const struct story *s, const struct story_step *step)
{
	struct buf text = { 0 }, by = { 0 };

	put_step_text(&text, s, step);
	if (s->is_for_owner)
		story_owner_put_client(&by, s, step);
	else
		put_client_text(&by, s, step);
	buf_putc(&text, '\0');
	buf_putc(&by, '\0');
	json_t *j = json_pack("{s:I, s:s, s:s, s:s}", "when", step->when, "what", step->what,
			      "text", text.at, "by", by.at);

	buf_free(&text);
	buf_free(&by);
	return j;
}

json_t *story_notes_json(const struct story_mail *m)
{
	const struct story_step *last = story_step_at(m->steps, m->steps->len - 1);
	json_t *notes = json_array();
	const json_t *action;
	size_t i;

	json_array_foreach (json_object_get(m->about, "actions"), i, action) {
		const char *what = admin_json_text(action, "what"),
			   *detail = admin_json_text(action, "detail");

		if (strcmp(what, "error") == 0)
			(void)json_array_append_new(
				notes, json_sprintf("A filter has an error: %s", detail));
		else if (strcmp(what, "not-forwarded") == 0)
			(void)json_array_append_new(notes,
						    json_sprintf("Forwarding failed: %s", detail));
		else if (strcmp(what, "not-sent") == 0)
			(void)json_array_append_new(
				notes, json_sprintf("A filter could not send to %s", detail));
	}
	if (story_step_is(last, "deferred"))
		(void)json_array_append_new(notes,
					    json_string("The MTA retries deferred messages. Check "
							"whether this one is still in its queue."));
	if (m->about == NULL)
		(void)json_array_append_new(notes,
					    json_string("The account history does not contain the "
							"subject and the sender."));
	return notes;
}
