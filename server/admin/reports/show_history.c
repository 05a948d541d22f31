/* show_history.c: events that differ only in their time and their messages form a series, which is
 * one line of the report. A command that changed ACTIVITY_LARGE_MESSAGES or more gets its own line.
 * Folders are identified by id until the last page has shown which names they had. */
#include "server/admin/reports/show_history.h"

#include "server/admin/reports/show_happened.h"
#include "server/front/activity.h"
#include "storage/base/account_key.h"
#include "storage/base/account_row.h"
#include "storage/base/flag_bits.h"
#include "storage/base/limits.h"
#include "storage/base/uidset.h"

#include <glib.h>

enum { SLICE_SECONDS = 10 }; /* between the ops of one large command */

struct tally {
	uint64_t times, messages;
	int64_t first, last;
	uint64_t entry; /* the log entry of the last event */
};

struct series {
	enum activity_kind kind;
	const char *what, *service, *address, *program;
	const char *guest;      /* empty: the change was not made by another account */
	uint64_t folder, other; /* 0: none */
	const char *text;       /* follows the names of those folders */
	struct tally total;
	struct tally command; /* the last one, which is not in `total` yet */
};

/* A folder had this name before the log entry, which renamed or deleted it. */
struct old_name {
	uint64_t folder, entry;
	const char *name;
};

struct show_history {
	const Tm__AccountRow *account;
	const struct admin_user *user;
	GArray *names;       /* struct old_name; current names have the entry UINT64_MAX */
	uint64_t recovery;   /* the id of the "Deleted mail" folder; 0: none */
	GHashTable *by_key;  /* the series that can still grow */
	GPtrArray *series;   /* owns all of them */
	GStringChunk *texts; /* their strings */
	char *renamed;       /* the last renamed folder, with a trailing slash; or NULL */
	uint64_t renamed_entry;
};

struct show_history *show_history_new(const Tm__AccountRow *account, const struct admin_user *user)
{
	struct show_history *h = g_new0(struct show_history, 1);

	h->account = account;
	h->user = user;
	h->names = g_array_new(FALSE, FALSE, sizeof(struct old_name));
	h->by_key = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
	h->series = g_ptr_array_new_with_free_func(g_free);
	h->texts = g_string_chunk_new(4096);
	return h;
}

void show_history_free(struct show_history **h)
{
	if (*h == NULL)
		return;
	(void)g_array_free((*h)->names, TRUE);
	g_hash_table_destroy((*h)->by_key);
	(void)g_ptr_array_free((*h)->series, TRUE);
	g_string_chunk_free((*h)->texts);
	g_free((*h)->renamed);
	g_free(*h);
	*h = NULL;
}

/* ---- counting ---- */

static void add_tally(struct tally *to, const struct tally *more)
{
	to->first = to->times == 0 ? more->first : to->first;
	to->times += more->times;
	to->messages += more->messages;
	to->last = more->last;
	to->entry = more->entry;
}

static void end_command(struct show_history *h, struct series *s)
{
	if (s->command.times == 0)
		return;
	if (s->kind == ACTIVITY_CHANGE)
		s->command.times = 1;
	if (s->command.messages >= ACTIVITY_LARGE_MESSAGES) {
		struct series *large = g_memdup2(s, sizeof(*s));

		large->kind = ACTIVITY_LARGE;
		large->total = s->command;
		large->command = (struct tally){ 0 };
		g_ptr_array_add(h->series, large);
	} else {
		add_tally(&s->total, &s->command);
	}
	s->command = (struct tally){ 0 };
}

static struct series *series_like(struct show_history *h, const struct series *like)
{
	char *key = g_strdup_printf("%s\n%s\n%s\n%s\n%s\n%llu\n%llu\n%s", like->what, like->service,
				    like->address, like->program, like->guest,
				    (unsigned long long)like->folder,
				    (unsigned long long)like->other, like->text);
	struct series *s = g_hash_table_lookup(h->by_key, key);

	if (s != NULL) {
		g_free(key);
		return s;
	}
	s = g_memdup2(like, sizeof(*like));
	const char **texts[] = { &s->what,    &s->service, &s->address,
				 &s->program, &s->guest,   &s->text };

	for (size_t i = 0; i < G_N_ELEMENTS(texts); i++)
		*texts[i] = g_string_chunk_insert_const(h->texts, *texts[i]);
	g_ptr_array_add(h->series, s);
	(void)g_hash_table_insert(h->by_key, key, s);
	return s;
}

static void count_event(struct show_history *h, const struct series *like,
			const struct tally *event)
{
	struct series *s = series_like(h, like);
	bool is_next_slice = s->command.messages >= OP_MESSAGES_MAX &&
			     event->first - s->command.last <= SLICE_SECONDS;

	if (s->command.entry != event->entry && !is_next_slice)
		end_command(h, s);
	add_tally(&s->command, event);
}

/* ---- events ---- */

static void take_actions(struct show_history *h, const Tm__HistoryEvent *e,
			 const struct tally *event)
{
	struct series s = {
		.kind = ACTIVITY_FILTER, .service = "", .address = "", .program = "", .guest = ""
	};

	for (size_t i = 0; i < e->n_arrivals; i++) {
		const Tm__Arrival *a = e->arrivals[i];

		for (size_t k = 0; k < a->n_actions; k++) {
			s.what = a->actions[k]->what;
			s.text = a->actions[k]->detail;
			count_event(h, &s, event);
		}
		if (a->n_actions == 0 && e->kind == TM__HISTORY_KIND__NOT_KEPT) {
			s.what = "not-stored"; /* before protocol 7, there is only the sentence */
			s.text = a->decision;
			count_event(h, &s, event);
		}
	}
}

/* An event has the name that the account had at that time. */
static bool is_owner(const struct show_history *h, const char *name)
{
	return account_answers_to(h->account, name) || strcmp(name, h->account->name) == 0;
}

static struct series change_by(const struct show_history *h, const Tm__Visitor *who)
{
	static const Tm__Visitor unknown = TM__VISITOR__INIT;

	who = who == NULL ? &unknown : who;
	return (struct series){ .kind = ACTIVITY_CHANGE,
				.service = who->service,
				.address = who->address,
				.program = who->program,
				.guest = is_owner(h, who->account) ? "" : who->account,
				.text = "" };
}

static uint64_t message_count(ProtobufCBinaryData uids)
{
	struct uidset_iter it;
	struct uid_range range;
	uint64_t count = 0;

	uidset_iter_init(&it, span_of(uids.data, uids.len));
	while (uidset_iter_next(&it, &range))
		count += (uint64_t)range.hi - range.lo + 1;
	return count;
}

/* Events before protocol 7 have no cause. Those without a client may be moves to another account,
 * and those of JMAP record some deletions as moves. */
static bool is_ambiguous(const Tm__HistoryEvent *e, bool is_move)
{
	return e->cause == NULL &&
	       (e->who == NULL || (is_move && strcmp(e->who->service, "jmap") == 0));
}

/* No client can expunge in the recovery folder, but events without a cause name the client whose
 * deletion made it overflow. */
static Tm__CauseKind cause_of(const struct show_history *h, uint64_t folder,
			      const Tm__HistoryEvent *e)
{
	if (e->cause != NULL)
		return e->cause->kind;
	return folder == h->recovery && e->other == 0 && e->who != NULL &&
			       strcmp(e->who->service, "rule") != 0
		       ? TM__CAUSE_KIND__RECOVERY_FULL
		       : TM__CAUSE_KIND__REQUESTED;
}

static void take_expunge(struct show_history *h, uint64_t folder, const Tm__HistoryEvent *e,
			 struct tally event)
{
	Tm__CauseKind cause = cause_of(h, folder, e);
	bool is_move = e->other != 0 && e->other != h->recovery;
	struct series s = change_by(h, cause == TM__CAUSE_KIND__RECOVERY_FULL ? NULL : e->who);
	char *target = NULL;

	s.what = "expunged";
	s.folder = folder;
	if (cause == TM__CAUSE_KIND__RECOVERY_FULL) {
		s.service = "rule";
		s.program = "the folder's size limit";
	} else if (cause == TM__CAUSE_KIND__MOVED_OUT) {
		struct span other = account_key_first_name(e->cause->account);
		bool may_know = admin_user_has(h->user, other);

		target = g_strdup_printf(" to %s of %.*s", may_know ? e->cause->name : "a folder",
					 (int)other.bytes, other.at);
		s.what = "moved";
		s.text = target;
	} else if (is_ambiguous(e, is_move)) {
		s.what = "removed";
	} else if (is_move) {
		s.what = "moved";
		s.other = e->other;
	}
	event.messages = message_count(e->uids);
	count_event(h, &s, &event);
	g_free(target);
}

static void take_rename(struct show_history *h, const Tm__HistoryEvent *e,
			const struct tally *event)
{
	if (h->renamed_entry == event->entry && g_str_has_prefix(e->name, h->renamed))
		return; /* it was renamed with its parent */
	struct series s = change_by(h, e->who);
	char *text = g_strdup_printf("%s to %s", e->name, e->new_name);

	g_free(h->renamed);
	h->renamed = g_strconcat(e->name, "/", NULL);
	h->renamed_entry = event->entry;
	s.what = "folder-renamed";
	s.text = text;
	count_event(h, &s, event);
	g_free(text);
}

static void learn_name(struct show_history *h, uint64_t folder, uint64_t entry, const char *name)
{
	const struct old_name old = { folder, entry, g_string_chunk_insert(h->texts, name) };

	(void)g_array_append_val(h->names, old);
}

static void take_event(struct show_history *h, const Tm__HistoryEntry *entry,
		       const Tm__HistoryEvent *e)
{
	const struct tally event = { 1, 0, e->when, e->when, entry->number };

	take_actions(h, e, &event);
	if (e->kind == TM__HISTORY_KIND__EXPUNGED) {
		take_expunge(h, entry->mailbox, e, event);
	} else if (e->kind == TM__HISTORY_KIND__FOLDER_RENAMED) {
		learn_name(h, entry->mailbox, entry->number, e->name);
		take_rename(h, e, &event);
	} else if (e->kind == TM__HISTORY_KIND__FOLDER_DELETED) {
		struct series s = change_by(h, e->who);

		learn_name(h, entry->mailbox, entry->number, e->name);
		s.what = "folder-deleted";
		s.text = e->name;
		count_event(h, &s, &event);
	}
}

void show_history_add(struct show_history *h, const Tm__HistoryAnswer *page)
{
	for (size_t i = 0; i < page->n_mailboxes; i++) {
		const Tm__MailboxRow *m = page->mailboxes[i];

		learn_name(h, m->id, UINT64_MAX, m->name);
		if ((m->special_use & USE_KEPT) != 0)
			h->recovery = m->id;
	}
	for (size_t i = 0; i < page->n_entries; i++)
		for (size_t k = 0; k < page->entries[i]->row->n_events; k++)
			take_event(h, page->entries[i], page->entries[i]->row->events[k]);
}

/* ---- the report ---- */

/* Returns the name that the folder had in the log entry, or "" for the folder 0. */
static const char *folder_name(const struct show_history *h, uint64_t folder, uint64_t entry)
{
	const struct old_name *found = NULL;

	for (guint i = 0; folder != 0 && i < h->names->len; i++) {
		const struct old_name *old = &g_array_index(h->names, struct old_name, i);

		if (old->folder == folder && old->entry >= entry &&
		    (found == NULL || old->entry < found->entry))
			found = old;
	}
	return found != NULL ? found->name : folder == 0 ? "" : "a deleted folder";
}

static void put_series(const struct show_history *h, const struct series *s, json_t *list)
{
	Tm__Happening one = TM__HAPPENING__INIT;

	one.kind = s->kind;
	one.what = (char *)(uintptr_t)s->what;
	one.service = (char *)(uintptr_t)s->service;
	one.address = (char *)(uintptr_t)s->address;
	one.program = (char *)(uintptr_t)s->program;
	one.detail =
		g_strconcat(folder_name(h, s->folder, s->total.entry), s->other == 0 ? "" : " to ",
			    folder_name(h, s->other, s->total.entry), s->text,
			    s->guest[0] == '\0' ? "" : ", by ", s->guest, NULL);
	one.times = s->total.times;
	one.messages = s->total.messages;
	one.first = s->total.first;
	one.last = s->total.last;
	json_t *line = show_happened_put(list, h->user, &one);

	if (s->guest[0] != '\0')
		(void)json_object_set_new(line, "guest", json_string(s->guest));
	g_free(one.detail);
}

static gint latest_entry_first(gconstpointer a, gconstpointer b)
{
	uint64_t x = (*(struct series *const *)a)->total.entry;
	uint64_t y = (*(struct series *const *)b)->total.entry;

	return (x < y) - (x > y);
}

void show_history_put(struct show_history *h, json_t *to)
{
	json_t *changes = json_array(), *filters = json_array();
	/* Lines by type, so that frequent events do not hide rare ones. Equal strings in `texts`
	 * have equal addresses. */
	GHashTable *lines = g_hash_table_new(NULL, NULL);

	for (guint i = 0; i < h->series->len; i++)
		end_command(h, h->series->pdata[i]);
	g_ptr_array_sort(h->series, latest_entry_first);
	for (guint i = 0; i < h->series->len; i++) {
		struct series *s = h->series->pdata[i];
		gpointer type = s->kind == ACTIVITY_LARGE ? NULL : (gpointer)(uintptr_t)s->what;
		guint count = GPOINTER_TO_UINT(g_hash_table_lookup(lines, type));

		if (s->total.times == 0 || count == ACTIVITY_OF_KIND_MAX)
			continue;
		(void)g_hash_table_insert(lines, type, GUINT_TO_POINTER(count + 1));
		put_series(h, s, s->kind == ACTIVITY_FILTER ? filters : changes);
	}
	g_hash_table_destroy(lines);
	(void)json_object_set_new(to, "changes", changes);
	show_happened_unite(json_object_get(to, "filters"), filters);
	json_decref(filters);
}
