#include "server/admin/routes/history_route.h"

#include "server/admin/pending.h"
#include "server/admin/reports/history_json.h"
#include "storage/base/flag_bits.h"

/* In the arena of the request. */
struct history {
	struct pending *pending;
	struct admin_user user;
	json_t *mailboxes, *events, *flags;
	Tm__ReadHistory next; /* where the next page begins */
};

/* ---- pages ---- */

static json_t *folder_json(const Tm__MailboxRow *m)
{
	return json_pack("{s:I, s:s, s:b, s:b, s:b}", "id", (json_int_t)m->id, "name", m->name,
			 "deleted_mail", (m->special_use & USE_KEPT) != 0, "sent_mail",
			 (m->special_use & USE_SENT) != 0, "trash_or_junk",
			 (m->special_use & (USE_TRASH | USE_JUNK)) != 0);
}

static void take_page(const struct history *h, const Tm__HistoryAnswer *page)
{
	for (size_t i = 0; i < page->n_mailboxes; i++)
		(void)json_array_append_new(h->mailboxes, folder_json(page->mailboxes[i]));
	for (size_t i = 0; i < page->n_entries; i++)
		for (size_t k = 0; k < page->entries[i]->row->n_events; k++)
			(void)json_array_append_new(
				h->events, history_event_json(&h->user, page->entries[i],
							      page->entries[i]->row->events[k]));
}

static void take_flags(const struct history *h, const Tm__HistoryAnswer *page)
{
	for (size_t i = 0; i < page->n_flags; i++)
		for (size_t k = 0; k < page->flags[i]->row->n_events; k++)
			(void)json_array_append_new(
				h->flags, history_flagging_json(page->flags[i],
								page->flags[i]->row->events[k]));
}

static void on_page(void *data, struct ask *a, const Tm__ReadFrame *f);

static void read_page(struct history *h)
{
	struct pending *p = h->pending;

	*ask_read(p->ask, p->key, TM__READ__WHAT_HISTORY)->history = h->next;
	ask_needs(p->ask, FEATURE_HISTORY);
	ask_send_read(p->ask, on_page, h);
}

/* False: that was the last page. */
static bool go_on(struct history *h, const Tm__HistoryAnswer *page)
{
	if (page->more && page->n_flags > 0) {
		h->next.after = page->flags[page->n_flags - 1]->hour;
		h->next.mailbox = page->flags[page->n_flags - 1]->mailbox;
	} else if (page->more && page->n_entries > 0) {
		h->next.after = page->entries[page->n_entries - 1]->number;
		h->next.mailbox = page->entries[page->n_entries - 1]->mailbox;
	} else if (!h->next.flags) {
		tm__read_history__init(&h->next);
		h->next.flags = true;
	} else {
		return false;
	}
	read_page(h);
	return true;
}

static void on_page(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct history *h = data;
	const Tm__HistoryAnswer *page = f->outcome == TM__OUTCOME__DONE ? f->history : NULL;

	(void)a;
	if (page != NULL) {
		take_page(h, page);
		take_flags(h, page);
		if (!go_on(h, page))
			pending_json(h->pending, HTTP_OK,
				     json_pack("{s:s, s:o, s:o, s:o}", "name", h->pending->name,
					       "folders", h->mailboxes, "events", h->events,
					       "flags", h->flags));
	} else {
		json_decref(h->mailboxes);
		json_decref(h->events);
		json_decref(h->flags);
		pending_failed(h->pending,
			       f->outcome == TM__OUTCOME__DONE ? TM__OUTCOME__CANNOT : f->outcome);
	}
}

void history_get(struct account_routes *a, struct request *r)
{
	struct pending *p = pending_about(a, r, r->name);

	if (p == NULL)
		return;
	struct history *h = arena_zalloc(ask_arena(p->ask), sizeof(*h));

	*h = (struct history){
		p, r->user, json_array(), json_array(), json_array(), TM__READ_HISTORY__INIT
	};
	read_page(h);
}
