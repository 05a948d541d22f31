#include "server/admin/routes/history_route.h"

#include "server/admin/pending.h"
#include "server/admin/reports/history_json.h"
#include "storage/base/account_row.h"
#include "storage/base/flag_bits.h"

#include <glib.h>

enum {
	SOURCES_MAX = 20,
	SOURCE_MILLISECONDS = 10000, /* after that, the answer lacks the remaining sources */
};

/* In the arena of the request. */
struct history {
	struct pending *pending;
	struct admin_user user;
	json_t *answer;
	json_t *filling;      /* the answer, or one of its sources */
	const char *key;      /* of the account that is being read */
	Tm__ReadHistory next; /* where the next page begins */

	json_t *source_keys; /* the account's key for each of `sources`; NULL: none are wanted */
	size_t unread;       /* the number of sources whose turn has not come */
	unsigned read_count;
};

/* ---- pages ---- */

static json_t *folder_json(const Tm__MailboxRow *m)
{
	return json_pack("{s:I, s:s, s:b, s:b, s:b}", "id", (json_int_t)m->id, "name", m->name,
			 "deleted_mail", (m->special_use & USE_KEPT) != 0, "sent_mail",
			 (m->special_use & USE_SENT) != 0, "trash_or_junk",
			 (m->special_use & (USE_TRASH | USE_JUNK)) != 0);
}

static json_t *empty_history(const char *name)
{
	return json_pack("{s:s, s:[], s:[], s:[]}", "name", name, "folders", "events", "flags");
}

static void append(const struct history *h, const char *list, json_t *item)
{
	(void)json_array_append_new(json_object_get(h->filling, list), item);
}

/* An event has the UIDs of its cause only if the user may see the other account. */
static void note_source(struct history *h, json_t *event, const Tm__HistoryEvent *e)
{
	size_t i = 0;

	if (h->source_keys == NULL || h->filling != h->answer ||
	    e->kind != TM__HISTORY_KIND__CAME ||
	    json_object_get(json_object_get(event, "cause"), "uids") == NULL)
		return;
	while (i < h->unread && g_strcmp0(json_string_value(json_array_get(h->source_keys, i)),
					  e->cause->account) != 0)
		i++;
	if (i == h->unread) {
		if (json_array_append_new(h->source_keys, json_string(e->cause->account)) != 0)
			return;
		append(h, "sources", empty_history(""));
		h->unread++;
	}
	(void)json_object_set_new(event, "source", json_integer((json_int_t)i));
}

static void take_page(struct history *h, const Tm__HistoryAnswer *page)
{
	for (size_t i = 0; i < page->n_mailboxes; i++)
		append(h, "folders", folder_json(page->mailboxes[i]));
	for (size_t i = 0; i < page->n_entries; i++)
		for (size_t k = 0; k < page->entries[i]->row->n_events; k++) {
			const Tm__HistoryEvent *e = page->entries[i]->row->events[k];
			json_t *event = history_event_json(&h->user, page->entries[i], e);

			note_source(h, event, e);
			append(h, "events", event);
		}
}

static void take_flags(const struct history *h, const Tm__HistoryAnswer *page)
{
	for (size_t i = 0; i < page->n_flags; i++)
		for (size_t k = 0; k < page->flags[i]->row->n_events; k++)
			append(h, "flags",
			       history_flagging_json(page->flags[i],
						     page->flags[i]->row->events[k]));
}

static void on_page(void *data, struct ask *a, const Tm__ReadFrame *f);

static void read_page(struct history *h)
{
	struct pending *p = h->pending;

	*ask_read(p->ask, h->key, TM__READ__WHAT_HISTORY)->history = h->next;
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
	} else if (!h->next.flags && h->filling == h->answer) {
		tm__read_history__init(&h->next);
		h->next.flags = true;
	} else {
		return false;
	}
	read_page(h);
	return true;
}

static void on_source(void *data, struct ask *a, const Tm__ReadFrame *f);

/* Sources are read by key, because their first name may now belong to another account. */
static void read_source_or_answer(struct history *h)
{
	struct pending *p = h->pending;

	if (h->unread == 0 || h->read_count == SOURCES_MAX) {
		json_decref(h->source_keys);
		pending_json(p, HTTP_OK, h->answer);
		return;
	}
	h->unread--;
	h->read_count++;
	h->filling = json_array_get(json_object_get(h->answer, "sources"), h->unread);
	h->key = json_string_value(json_array_get(h->source_keys, h->unread));
	tm__read_history__init(&h->next);
	(void)ask_read(p->ask, h->key, TM__READ__WHAT_ACCOUNT_ROW);
	ask_within(p->ask, SOURCE_MILLISECONDS);
	ask_send_read(p->ask, on_source, h);
}

/* The account may have been renamed into a domain that the user may not see. */
static void on_source(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct history *h = data;

	(void)a;
	if (f->outcome == TM__OUTCOME__UNAVAILABLE)
		h->unread = 0;
	if (f->outcome == TM__OUTCOME__DONE && f->account != NULL &&
	    admin_user_has(&h->user, span_str(account_current_name(f->account))))
		read_page(h);
	else
		read_source_or_answer(h);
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
			read_source_or_answer(h);
	} else if (h->filling != h->answer) {
		h->unread = f->outcome == TM__OUTCOME__UNAVAILABLE ? 0 : h->unread;
		read_source_or_answer(h);
	} else {
		json_decref(h->answer);
		json_decref(h->source_keys);
		pending_failed(h->pending,
			       f->outcome == TM__OUTCOME__DONE ? TM__OUTCOME__CANNOT : f->outcome);
	}
}

static void begin(struct account_routes *a, struct request *r, bool with_sources)
{
	struct pending *p = pending_about(a, r, r->name);

	if (p == NULL)
		return;
	struct history *h = arena_zalloc(ask_arena(p->ask), sizeof(*h));

	*h = (struct history){ .pending = p,
			       .user = r->user,
			       .answer = empty_history(p->name),
			       .key = p->key,
			       .next = TM__READ_HISTORY__INIT };
	h->filling = h->answer;
	if (with_sources) {
		h->source_keys = json_array();
		(void)json_object_set_new(h->answer, "sources", json_array());
	}
	read_page(h);
}

void history_get(struct account_routes *a, struct request *r)
{
	begin(a, r, false);
}

void history_get_with_sources(struct account_routes *a, struct request *r)
{
	begin(a, r, true);
}
