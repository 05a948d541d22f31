#include "server/admin/reports/show_folders.h"

#include "server/dialog/mailbox_ref.h"
#include "server/imap/syntax/rights_text.h"
#include "storage/base/bisect.h"
#include "storage/base/names.h"
#include "storage/base/special_use.h"
#include "storage/change/rights.h"

#include <glib.h>
#include <string.h>

/* ---- one's own ---- */

static json_t *rights_json(unsigned rights)
{
	struct buf text = { 0 };

	rights_text_put(&text, rights);
	json_t *j = json_stringn(text.at, text.bytes);
	buf_free(&text);
	return j;
}

static json_t *shares_json(const Tm__RightsRow *row)
{
	json_t *list = json_array();

	for (size_t i = 0; row != NULL && i < row->n_entries; i++)
		(void)json_array_append_new(list, json_pack("{s:s, s:o}", "who",
							    row->entries[i]->identifier, "rights",
							    rights_json(row->entries[i]->rights)));
	return list;
}

static json_t *uses_json(unsigned uses)
{
	struct buf text = { 0 };

	special_use_put(&text, uses);
	json_t *j = text.bytes == 0 ? json_null() : json_stringn(text.at, text.bytes);
	buf_free(&text);
	return j;
}

json_t *show_folders(const Tm__MailboxList *list)
{
	json_t *folders = json_array();

	for (size_t i = 0; i < list->n_mailboxes; i++) {
		const Tm__ListedMailbox *m = list->mailboxes[i];
		const Tm__CountersRow none = TM__COUNTERS_ROW__INIT;
		const Tm__CountersRow *c = m->counters == NULL ? &none : m->counters;
		bool subscribed =
			names_have(list->subscriptions, list->n_subscriptions, m->row->name);

		(void)json_array_append_new(
			folders,
			json_pack("{s:s, s:I, s:I, s:I, s:o, s:b, s:b, s:I, s:I, s:o}", "name",
				  m->row->name, "messages", (json_int_t)c->exists, "unread",
				  (json_int_t)c->unseen, "bytes", (json_int_t)c->bytes,
				  "special_use", uses_json(m->row->special_use), "deleted_mail",
				  (m->row->special_use & USE_KEPT) != 0, "subscribed", subscribed,
				  "created", (json_int_t)m->row->created, "uidvalidity",
				  (json_int_t)m->row->uidvalidity, "shared_with",
				  shares_json(m->others)));
	}
	return folders;
}

/* ---- shared ones ---- */

static const Tm__RightsEntry *entry_of(const Tm__RightsRow *row, const char *account)
{
	for (size_t i = 0; row != NULL && i < row->n_entries; i++)
		if (strcmp(row->entries[i]->identifier, account) == 0)
			return row->entries[i];
	return NULL;
}

/* Many programs show a folder below its parent, or not at all. */
static bool is_parent_hidden(const struct shown_owner *o, const char *name, const Tm__Asker *who)
{
	const char *slash = strrchr(name, '/');
	char *parent = slash == NULL ? NULL : g_strndup(name, (size_t)(slash - name));
	struct bisect b = bisect_all(parent == NULL ? 0 : o->list->n_mailboxes);

	while (bisect_next(&b))
		bisect_go(&b, strcmp(o->list->mailboxes[b.at]->row->name, parent) < 0);
	const Tm__ListedMailbox *m =
		parent == NULL || b.lo == o->list->n_mailboxes ? NULL : o->list->mailboxes[b.lo];
	bool hidden = m != NULL && strcmp(m->row->name, parent) == 0 &&
		      (rights_of(m->others, who) & RIGHT_LOOKUP) == 0;

	g_free(parent);
	return hidden;
}

/* A word for programs; NULL: nothing. With *ret_visible a LIST names it all the same. */
static const char *obstacle(const struct shown_owner *o, const Tm__ListedMailbox *m,
			    const struct viewer *v, bool *ret_visible)
{
	const char *why = NULL;

	*ret_visible = false;
	if (v->asker == NULL)
		return "no-account";
	const Tm__RightsEntry *e = entry_of(m->others, v->asker->name);
	char *full = g_strconcat(o->above, "/", o->account, "/", m->row->name, NULL);

	if (!o->sharing)
		why = "sharing-off";
	else if (e != NULL && e->account != 0 && e->account != v->asker->account)
		why = "earlier-account";
	else if (e != NULL && e->paused != 0 && rights_of(m->others, v->asker) == 0)
		why = "paused";
	else if ((rights_of(m->others, v->asker) & RIGHT_LOOKUP) == 0)
		why = "lookup-missing";
	else if (place_is_declined(v->list->declined, v->list->n_declined, span_str(full)))
		why = "declined";
	*ret_visible = why == NULL;
	if (why == NULL && is_parent_hidden(o, m->row->name, v->asker))
		why = "parent-hidden";
	else if (why == NULL && !names_have(v->list->subscriptions, v->list->n_subscriptions, full))
		why = "not-subscribed";
	g_free(full);
	return why;
}

static void put_seen(json_t *share, const char *why, bool visible)
{
	(void)json_object_set_new(share, "visible", json_boolean(visible));
	(void)json_object_set_new(share, "why", why == NULL ? json_null() : json_string(why));
}

void show_guest(json_t *folders, const struct shown_owner *owner, const char *guest,
		const struct viewer *v)
{
	for (size_t i = 0; i < owner->list->n_mailboxes; i++) {
		const Tm__ListedMailbox *m = owner->list->mailboxes[i];
		json_t *shares = json_object_get(json_array_get(folders, i), "shared_with");
		json_t *one;
		size_t at;
		bool visible;

		json_array_foreach (shares, at, one) {
			const char *who = json_string_value(json_object_get(one, "who"));

			if (strcmp(who, guest) != 0)
				continue;
			const char *why = obstacle(owner, m, v, &visible);
			put_seen(one, why, visible);
		}
	}
}

static bool is_meant(const Tm__RightsRow *row, const Tm__Asker *who)
{
	bool is = entry_of(row, who->name) != NULL || entry_of(row, "anyone") != NULL;

	for (size_t i = 0; !is && i < who->n_groups; i++) {
		char *group = g_strconcat("$", who->groups[i], NULL);

		is = entry_of(row, group) != NULL;
		g_free(group);
	}
	return is;
}

void show_received(json_t *to, const struct shown_owner *owner, const struct viewer *v)
{
	for (size_t i = 0; i < owner->list->n_mailboxes; i++) {
		const Tm__ListedMailbox *m = owner->list->mailboxes[i];
		bool visible;

		if (!is_meant(m->others, v->asker))
			continue;
		json_t *one =
			json_pack("{s:s, s:s, s:o}", "owner", owner->name, "folder", m->row->name,
				  "rights", rights_json(rights_of(m->others, v->asker)));
		const char *why = obstacle(owner, m, v, &visible);
		put_seen(one, why, visible);
		(void)json_array_append_new(to, one);
	}
}
