#include "server/admin/routes/trace_route.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/story_text.h"
#include "server/admin/routes/history_route.h"
#include "storage/base/clock.h"
#include "storage/base/time_units.h"

enum {
	TRACE_LIMIT_DEFAULT = 50,
	TRACE_LIMIT_MAX = 200,
	TRACE_SEARCH_MAX_BYTES = 1000,
	TRACE_STEPS_MAX = 100,    /* of one message; the newest are shown */
	TRACE_FLAG_STEPS_MAX = 8, /* likewise */
	TRACE_GROUP_MAX = 1000,   /* messages in one entry */
};

struct trace_query {
	const char *search;
	guint64 since, limit;
};

/* Messages without a recorded subject that had the same fate are one entry. */
struct trace_entry {
	const struct story_mail *mail;
	json_int_t count, last_time;
	guint order;
	json_int_t source;  /* a folder from which the messages can be restored; 0: none */
	struct uidset uids; /* in that folder */
};

static bool take_number(const char *text, guint64 min, guint64 max, guint64 *ret)
{
	return text == NULL || g_ascii_string_to_unsigned(text, 10, min, max, ret, NULL);
}

static bool parse_trace_query(const struct request *r, struct trace_query *ret)
{
	const char *search = request_parameter(r, "search");

	*ret = (struct trace_query){ search != NULL ? search : "", 0, TRACE_LIMIT_DEFAULT };
	return strlen(ret->search) <= TRACE_SEARCH_MAX_BYTES &&
	       g_utf8_validate(ret->search, -1, NULL) &&
	       take_number(request_parameter(r, "since"), 0, INT64_MAX, &ret->since) &&
	       take_number(request_parameter(r, "limit"), 1, TRACE_LIMIT_MAX, &ret->limit);
}

/* ---- selecting ---- */

static char *folded_text(const char *text)
{
	char *folded = g_utf8_casefold(text, -1),
	     *normal = g_utf8_normalize(folded, -1, G_NORMALIZE_NFC);

	g_free(folded);
	return normal;
}

static bool contains_folded(const char *text, const char *wanted)
{
	char *folded = folded_text(text);
	bool contains = strstr(folded, wanted) != NULL;

	g_free(folded);
	return contains;
}

static bool mail_matches(const struct story *s, const struct story_mail *m, const char *wanted)
{
	static const char *const keys[] = { "subject",   "from",       "sender",
					    "recipient", "message_id", "queue_id" };

	if (*wanted == '\0')
		return true;
	for (size_t i = 0; i < G_N_ELEMENTS(keys); i++)
		if (contains_folded(admin_json_text(m->about, keys[i]), wanted))
			return true;
	for (guint i = 0; i < m->stays->len; i++)
		if (contains_folded(story_folder_name(s, story_stay_at(m, i)->folder, NULL),
				    wanted))
			return true;
	return false;
}

static bool have_same_fate(const struct story_mail *a, const struct story_mail *b)
{
	if (a->about != NULL || b->about != NULL || a->steps->len != b->steps->len)
		return false;
	for (guint i = 0; i < a->steps->len; i++)
		if (story_step_at(a->steps, i)->event != story_step_at(b->steps, i)->event)
			return false;
	return true;
}

static void add_entry(GArray *entries, const struct story *s, const struct story_mail *m,
		      json_int_t time)
{
	struct trace_entry *e =
		entries->len > 0 ? &g_array_index(entries, struct trace_entry, entries->len - 1)
				 : NULL;

	if (e == NULL || e->count == TRACE_GROUP_MAX || !have_same_fate(e->mail, m)) {
		const struct trace_entry first = { .mail = m,
						   .last_time = time,
						   .order = entries->len };

		g_array_append_val(entries, first);
		e = &g_array_index(entries, struct trace_entry, entries->len - 1);
	}
	e->count++;
	for (guint i = m->stays->len; i > 0; i--) {
		const struct story_stay *stay = story_stay_at(m, i - 1);

		if (!stay->has_left && story_folder_is_discarded(s, stay->folder) &&
		    (e->source == 0 || e->source == stay->folder)) {
			e->source = stay->folder;
			uidset_add(&e->uids, stay->uid);
			break;
		}
	}
}

static gint newest_entry_first(gconstpointer a, gconstpointer b)
{
	const struct trace_entry *x = a, *y = b;

	if (x->last_time != y->last_time)
		return x->last_time < y->last_time ? 1 : -1;
	return (x->order < y->order) - (x->order > y->order);
}

static void clear_entry(gpointer e)
{
	uidset_free(&((struct trace_entry *)e)->uids);
}

static GArray *select_entries(const struct story *s, const char *wanted, json_int_t since)
{
	GArray *entries = g_array_new(FALSE, FALSE, sizeof(struct trace_entry));

	g_array_set_clear_func(entries, clear_entry);
	for (guint i = 0; i < s->mails->len; i++) {
		const struct story_mail *m = s->mails->pdata[i];
		json_int_t time = admin_json_number(
			story_step_at(m->steps, m->steps->len - 1)->event, "when");

		if (time >= since && mail_matches(s, m, wanted))
			add_entry(entries, s, m, time);
	}
	g_array_sort(entries, newest_entry_first);
	return entries;
}

/* ---- one entry ---- */

/* A flag change of the history, with its UIDs parsed once for all entries. */
struct flagging {
	const json_t *event;
	json_int_t folder;
	struct uidset uids;
};

static void clear_flagging(gpointer f)
{
	uidset_free(&((struct flagging *)f)->uids);
}

static GArray *parse_flaggings(const json_t *history)
{
	GArray *all = g_array_new(FALSE, FALSE, sizeof(struct flagging));
	const json_t *e;
	size_t i;

	g_array_set_clear_func(all, clear_flagging);
	json_array_foreach (json_object_get(history, "flags"), i, e) {
		struct flagging f = { .event = e, .folder = admin_json_number(e, "folder") };

		(void)admin_json_uids(json_object_get(e, "uids"), &f.uids);
		g_array_append_val(all, f);
	}
	return all;
}

static bool concerns(const struct flagging *f, const struct story_mail *m)
{
	for (guint i = m->stays->len - MIN(m->stays->len, TRACE_STEPS_MAX); i < m->stays->len; i++)
		if (story_stay_at(m, i)->folder == f->folder &&
		    uidset_has(&f->uids, story_stay_at(m, i)->uid))
			return true;
	return false;
}

/* The change goes after the message has entered the folder, and before it leaves. */
static void insert_flagging(GArray *steps, const struct flagging *f)
{
	const struct story_step flagged = { .event = f->event,
					    .what = "flagged",
					    .folder = f->folder };
	json_int_t when = admin_json_number(f->event, "when");
	guint at = steps->len;

	for (; at > 0; at--) {
		const struct story_step *s = story_step_at(steps, at - 1);
		json_int_t time = admin_json_number(s->event, "when");

		if (s->to == f->folder || (s->folder == f->folder && strcmp(s->what, "came") == 0))
			break;
		if (time < when)
			break;
	}
	g_array_insert_val(steps, at, flagged);
}

static json_t *steps_json(const struct story *s, const struct story_mail *m,
			  const GArray *flaggings)
{
	GArray *steps = g_array_copy(m->steps);
	json_t *all = json_array();
	unsigned found = 0;

	for (guint i = flaggings->len; i > 0 && found < TRACE_FLAG_STEPS_MAX; i--) {
		const struct flagging *f = &g_array_index(flaggings, struct flagging, i - 1);

		if (concerns(f, m)) {
			insert_flagging(steps, f);
			found++;
		}
	}
	for (guint i = steps->len - MIN(steps->len, TRACE_STEPS_MAX); i < steps->len; i++)
		(void)json_array_append_new(all, story_step_json(s, story_step_at(steps, i)));
	g_array_unref(steps);
	return all;
}

/* Returns the last step with which the message was deleted from an ordinary folder, or NULL. */
static const struct story_step *last_deletion(const struct story *s, const struct story_mail *m)
{
	for (guint i = m->steps->len; i > 0; i--) {
		const struct story_step *step = story_step_at(m->steps, i - 1);

		if (step->folder != s->recovery &&
		    (g_str_has_suffix(step->what, "deleted") || strcmp(step->what, "removed") == 0))
			return step;
	}
	return NULL;
}

/* A message returns to the last ordinary folder that it was in. */
static json_t *restore_json(const struct story *s, const struct trace_entry *e)
{
	const char *target = "INBOX";
	struct buf uids = { 0 };

	for (guint i = 0; i < e->mail->stays->len; i++)
		if (!story_folder_is_discarded(s, story_stay_at(e->mail, i)->folder))
			target = story_folder_name(s, story_stay_at(e->mail, i)->folder, NULL);
	uidset_text(&e->uids, &uids);
	json_t *j = json_pack("{s:s%, s:s}", "uids", uids.at, uids.bytes, "folder", target);

	if (e->source != s->recovery)
		(void)json_object_set_new(j, "from", json_integer(e->source));
	buf_free(&uids);
	return j;
}

static json_t *undelete_json(const struct story *s, const struct story_mail *m)
{
	const struct story_step *deletion = last_deletion(s, m);

	if (deletion == NULL)
		return json_null();
	json_int_t age = clock_real_seconds() - admin_json_number(deletion->event, "when");
	char *account = g_shell_quote(admin_json_text(s->history, "name"));
	char *folder = g_shell_quote(story_folder_name(s, deletion->folder, deletion->event));
	json_t *j = json_sprintf("tidemark undelete %s --folder=%s --since %lldd", account, folder,
				 MAX(age, 0) / DAY_SECONDS + 2);

	g_free(account);
	g_free(folder);
	return j;
}

static json_t *entry_json(const struct story *s, const struct trace_entry *e,
			  const GArray *flaggings)
{
	const struct story_mail *m = e->mail;
	json_t *j = m->about != NULL ? json_deep_copy(m->about) : json_object(),
	       *folders = json_array();
	bool is_gone = true;

	for (guint i = 0; i < m->stays->len && json_array_size(folders) < TRACE_STEPS_MAX; i++) {
		const struct story_stay *stay = story_stay_at(m, i);

		if (stay->has_left)
			continue;
		is_gone = is_gone && story_folder_is_discarded(s, stay->folder);
		(void)json_array_append_new(folders,
					    json_string(story_folder_name(s, stay->folder, NULL)));
	}
	bool is_kept = e->source != 0;

	(void)json_object_update_new(
		j,
		json_pack("{s:I, s:o, s:o, s:o, s:o, s:o}", "count", e->count, "steps",
			  steps_json(s, m, flaggings), "notes", story_notes_json(m), "folders",
			  folders, "restore", is_gone && is_kept ? restore_json(s, e) : json_null(),
			  "undelete", is_gone && !is_kept ? undelete_json(s, m) : json_null()));
	return j;
}

/* ---- the answer ---- */

static json_t *folder_steps_json(const struct story *s, const struct trace_query *q,
				 const char *wanted)
{
	json_t *all = json_array();

	for (guint i = s->folder_steps->len; i > 0 && json_array_size(all) < q->limit; i--) {
		const struct story_step *step = story_step_at(s->folder_steps, i - 1);

		if (admin_json_number(step->event, "when") >= (json_int_t)q->since &&
		    (contains_folded(admin_json_text(step->event, "name"), wanted) ||
		     contains_folded(admin_json_text(step->event, "new_name"), wanted)))
			(void)json_array_append_new(all, story_step_json(s, step));
	}
	return all;
}

/* Users paste a Message-ID with its angle brackets. */
static char *wanted_text(const char *search)
{
	char *wanted = g_strstrip(folded_text(search));
	size_t n = strlen(wanted);

	if (n > 2 && wanted[0] == '<' && wanted[n - 1] == '>') {
		memmove(wanted, wanted + 1, n - 2);
		wanted[n - 2] = '\0';
	}
	return wanted;
}

static json_t *trace_json(const struct request *r, json_t *history)
{
	struct trace_query q;
	struct story s;

	(void)parse_trace_query(r, &q);
	story_build(&s, history);
	char *wanted = wanted_text(q.search);
	GArray *entries = select_entries(&s, wanted, (json_int_t)q.since);
	GArray *flaggings = parse_flaggings(history);
	json_t *mails = json_array();

	for (guint i = 0; i < entries->len && i < q.limit; i++)
		(void)json_array_append_new(
			mails,
			entry_json(&s, &g_array_index(entries, struct trace_entry, i), flaggings));
	json_t *j = json_pack("{s:s, s:I, s:I, s:o, s:o}", "name", admin_json_text(history, "name"),
			      "since", s.since, "total", (json_int_t)entries->len, "mails", mails,
			      "folder_steps", folder_steps_json(&s, &q, wanted));

	g_array_unref(flaggings);
	g_array_unref(entries);
	g_free(wanted);
	story_free(&s);
	return j;
}

void trace_get(struct account_routes *a, struct request *r)
{
	struct trace_query q;

	if (!parse_trace_query(r, &q)) {
		request_error(r, HTTP_BAD_REQUEST,
			      "invalid parameters: search must be at most 1000 bytes of UTF-8, "
			      "since a time "
			      "in seconds since 1970, and limit a number from 1 to 200");
		return;
	}
	r->refine = trace_json;
	history_get(a, r);
}
