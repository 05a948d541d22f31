#include "server/admin/reports/history_json.h"

#include "server/imap/syntax/response.h"
#include "storage/base/account_key.h"
#include "storage/base/err.h"
#include "storage/base/flag_bits.h"
#include "storage/base/limits.h"
#include "storage/base/time_units.h"
#include "storage/base/uidset.h"

static const char *const kinds[] = {
	[TM__HISTORY_KIND__CAME] = "came",
	[TM__HISTORY_KIND__COPIED] = "copied",
	[TM__HISTORY_KIND__EXPUNGED] = "expunged",
	[TM__HISTORY_KIND__FOLDER_DELETED] = "folder-deleted",
	[TM__HISTORY_KIND__FOLDER_RENAMED] = "folder-renamed",
	[TM__HISTORY_KIND__NOT_KEPT] = "not-kept",
	[TM__HISTORY_KIND__DEFERRED] = "deferred",
	[TM__HISTORY_KIND__SUBMITTED] = "submitted",
};

static const char *const causes[] = {
	[TM__CAUSE_KIND__REQUESTED] = "requested",  [TM__CAUSE_KIND__MOVED_OUT] = "moved-out",
	[TM__CAUSE_KIND__MOVED_IN] = "moved-in",    [TM__CAUSE_KIND__COPIED_IN] = "copied-in",
	[TM__CAUSE_KIND__NEW_VERSION] = "replaced", [TM__CAUSE_KIND__RECOVERY_FULL] = "folder-full",
};

static void put_text(json_t *to, const char *key, const char *text)
{
	if (text[0] != '\0')
		(void)json_object_set_new(to, key, json_string(text));
}

static void put_number(json_t *to, const char *key, uint64_t n)
{
	if (n != 0)
		(void)json_object_set_new(to, key, json_integer((json_int_t)n));
}

/* "1:3,5", in ascending order. */
static void put_uids(json_t *to, const char *key, ProtobufCBinaryData encoded)
{
	struct uidset uids = { 0 };
	struct buf text = { 0 };

	if (encoded.len > 0 &&
	    uidset_decode(span_of(encoded.data, encoded.len), UINT32_MAX, &uids) == OK) {
		uidset_text(&uids, &text);
		buf_putc(&text, '\0');
		put_text(to, key, text.at);
	}
	uidset_free(&uids);
	buf_free(&text);
}

static json_t *who_json(const Tm__Visitor *v)
{
	json_t *j = json_object();

	put_text(j, "service", v->service);
	put_text(j, "program", v->program);
	put_text(j, "address", v->address);
	put_text(j, "account", v->account);
	put_number(j, "session", v->session);
	return j;
}

/* Names in an array, if there are any. */
static void put_names(json_t *to, const char *key, unsigned system, const char *const *keywords,
		      size_t count)
{
	json_t *names = json_array();

	for (unsigned bit = 1; bit <= FLAG_SYSTEM_ALL; bit <<= 1) {
		struct buf name = { 0 };

		if ((system & bit) == 0)
			continue;
		response_flag_names(&name, bit, NULL, 0, false);
		(void)json_array_append_new(names, json_stringn(name.at, name.bytes));
		buf_free(&name);
	}
	for (size_t i = 0; i < count; i++)
		(void)json_array_append_new(names, json_string(keywords[i]));
	if (json_array_size(names) > 0)
		(void)json_object_set(to, key, names);
	json_decref(names);
}

static json_t *mail_json(const Tm__Arrival *a)
{
	json_t *j = json_object();

	put_text(j, "message_id", a->message_id);
	put_text(j, "subject", a->subject);
	put_text(j, "from", a->from);
	put_text(j, "from_name", a->from_name);
	put_number(j, "size", a->size);
	put_text(j, "sender", a->sender);
	put_text(j, "recipient", a->recipient);
	put_text(j, "queue_id", a->queue_id);
	put_text(j, "decision", a->decision);
	put_names(j, "flags", a->system, (const char *const *)a->keywords, a->n_keywords);
	if (a->n_actions > 0)
		(void)json_object_set_new(j, "actions", json_array());
	for (size_t i = 0; i < a->n_actions; i++)
		(void)json_array_append_new(json_object_get(j, "actions"),
					    json_pack("{s:s, s:s}", "what", a->actions[i]->what,
						      "detail", a->actions[i]->detail));
	return j;
}

static json_t *cause_json(const struct admin_user *user, const Tm__Cause *c)
{
	bool known = (size_t)c->kind < sizeof(causes) / sizeof(causes[0]);
	json_t *j = json_pack("{s:s}", "what", known ? causes[c->kind] : "unknown");
	struct span other = account_key_first_name(c->account);

	if (other.bytes > 0)
		(void)json_object_set_new(j, "account", json_stringn(other.at, other.bytes));
	if (!admin_user_has(user, other)) /* its folders are private */
		return j;
	put_text(j, "name", c->name);
	put_number(j, "folder", c->mailbox);
	put_uids(j, "uids", c->uids);
	return j;
}

json_t *history_event_json(const struct admin_user *user, const Tm__HistoryEntry *entry,
			   const Tm__HistoryEvent *e)
{
	bool known = (size_t)e->kind < sizeof(kinds) / sizeof(kinds[0]) && kinds[e->kind] != NULL;
	json_t *j = json_pack("{s:I, s:I, s:s}", "number", (json_int_t)entry->number, "when",
			      (json_int_t)e->when, "what", known ? kinds[e->kind] : "unknown");

	put_number(j, "folder", entry->mailbox);
	put_number(j, "modseq", e->modseq);
	put_uids(j, "uids", e->uids);
	put_number(j, "other_folder", e->other);
	put_uids(j, "other_uids", e->other_uids);
	put_text(j, "name", e->name);
	put_text(j, "new_name", e->new_name);
	if (e->who != NULL)
		(void)json_object_set_new(j, "who", who_json(e->who));
	if (e->cause != NULL)
		(void)json_object_set_new(j, "cause", cause_json(user, e->cause));
	if (e->at_limit)
		(void)json_object_set_new(j, "at_limit", json_true());
	if (e->n_arrivals > 0)
		(void)json_object_set_new(j, "mails", json_array());
	for (size_t i = 0; i < e->n_arrivals; i++)
		(void)json_array_append_new(json_object_get(j, "mails"), mail_json(e->arrivals[i]));
	return j;
}

/* ---- flags ---- */

/* Of the keywords that changed those that were set, or cleared. */
static void put_turned(json_t *to, const char *key, const Tm__FlaggingRow *row,
		       const Tm__Flagging *e, bool set)
{
	const char *names[FLAGGING_MAX_NAMES];
	size_t count = 0;

	for (size_t i = 0; i < e->n_keywords && count < FLAGGING_MAX_NAMES; i++)
		if ((e->keywords[i] % 2 == 1) == set && e->keywords[i] / 2 < row->n_names)
			names[count++] = row->names[e->keywords[i] / 2];
	put_names(to, key, set ? e->set : e->cleared, names, count);
}

json_t *history_flagging_json(const Tm__FlaggingEntry *entry, const Tm__Flagging *e)
{
	const Tm__FlaggingRow *row = entry->row;
	json_int_t hour = (json_int_t)entry->hour * HOUR_SECONDS;
	json_t *j = json_pack("{s:I, s:I, s:s, s:I}", "when", hour + e->first, "until",
			      hour + e->last, "what", "flagged", "changes", (json_int_t)e->changes);

	put_number(j, "folder", entry->mailbox);
	put_number(j, "modseq", e->modseq);
	put_number(j, "last_modseq", e->last_modseq);
	put_uids(j, "uids", e->uids);
	if (e->some)
		(void)json_object_set_new(j, "some", json_true());
	put_turned(j, "set", row, e, true);
	put_turned(j, "cleared", row, e, false);
	if (e->who > 0 && e->who <= row->n_visitors) {
		json_t *who = who_json(row->visitors[e->who - 1]);

		put_number(who, "session", e->session);
		(void)json_object_set_new(j, "who", who);
	}
	return j;
}
