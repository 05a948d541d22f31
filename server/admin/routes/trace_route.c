#include "server/admin/routes/trace_route.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/story_facts.h"
#include "server/admin/reports/story_filter.h"
#include "server/admin/reports/story_owner.h"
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
	TRACE_PAGE_STEPS = 50000, /* end a page of a complete trace, and bound one message */
};

struct trace_query {
	struct story_filter filter;
	guint64 since, limit, offset;
	enum story_detail detail;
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

static bool take_text(const struct request *r, const char *name, const char **ret)
{
	const char *text = request_parameter(r, name);

	*ret = text != NULL ? text : "";
	return strlen(*ret) <= TRACE_SEARCH_MAX_BYTES && g_utf8_validate(*ret, -1, NULL);
}

/* Returns why the query is invalid, or NULL. */
static const char *parse_trace_query(const struct request *r, struct trace_query *ret)
{
	const char *complete = request_parameter(r, "complete");
	struct story_filter *f = &ret->filter;

	*ret = (struct trace_query){ .limit = TRACE_LIMIT_DEFAULT };
	if (!take_text(r, "search", &f->search) ||
	    !take_number(request_parameter(r, "since"), 0, INT64_MAX, &ret->since) ||
	    !take_number(request_parameter(r, "limit"), 1, TRACE_LIMIT_MAX, &ret->limit))
		return "invalid parameters: search must be at most 1000 bytes of UTF-8, since a "
		       "time in seconds since 1970, and limit a number from 1 to 200";
	if (!take_text(r, "message_id", &f->message_id) || !take_text(r, "subject", &f->subject) ||
	    !take_text(r, "address", &f->address) || !take_text(r, "folder", &f->folder))
		return "a Message-ID, a subject, an address or a folder name must be at most 1000 "
		       "bytes of UTF-8";
	if (g_strcmp0(complete, "true") == 0)
		ret->detail = STORY_COMPLETE;
	else if (complete != NULL && strcmp(complete, "false") != 0)
		return "complete must be true or false";
	if (!take_number(request_parameter(r, "offset"), 0, G_MAXUINT, &ret->offset))
		return "offset must be a number";
	return NULL;
}

/* ---- selecting ---- */

static bool have_same_fate(const struct story_mail *a, const struct story_mail *b)
{
	if (a->about != NULL || b->about != NULL || a->steps->len != b->steps->len)
		return false;
	for (guint i = 0; i < a->steps->len; i++) {
		const struct story_step *x = story_step_at(a->steps, i),
					*y = story_step_at(b->steps, i);

		if (x->event != y->event || x->to != y->to || !story_step_is(x, y->what))
			return false;
	}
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

static json_int_t last_time(const struct story_mail *m)
{
	json_int_t time = 0;

	for (guint i = 0; i < m->steps->len; i++) {
		const struct story_step *step = story_step_at(m->steps, i);

		time = MAX(time, MAX(step->when, step->until));
	}
	return time;
}

/* A complete trace is in the order of arrival, so that new events rarely shift its pages. */
static GArray *select_entries(const struct story *s, const struct trace_query *q)
{
	GArray *entries = g_array_new(FALSE, FALSE, sizeof(struct trace_entry));

	g_array_set_clear_func(entries, clear_entry);
	for (guint i = 0; i < s->mails->len; i++) {
		const struct story_mail *m = s->mails->pdata[i];
		json_int_t time = last_time(m);

		if (time >= (json_int_t)q->since && story_filter_has_mail(&q->filter, s, m))
			add_entry(entries, s, m, time);
	}
	if (q->detail == STORY_BRIEF)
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

/* Returns the first stay of the message that the change concerns, or NULL. */
static const struct story_stay *flagged_stay(const struct flagging *f, const struct story_mail *m)
{
	for (guint i = m->stays->len - MIN(m->stays->len, TRACE_STEPS_MAX); i < m->stays->len; i++)
		if (story_stay_at(m, i)->folder == f->folder &&
		    uidset_has(&f->uids, story_stay_at(m, i)->uid))
			return story_stay_at(m, i);
	return NULL;
}

static json_t *step_json(const struct story *s, const struct story_step *step)
{
	json_t *j = story_step_json(s, step);

	if (s->detail == STORY_COMPLETE)
		story_put_step_facts(j, s, step);
	return j;
}

/* `flaggings` are the flag changes that the story lacks. */
static json_t *steps_json(const struct story *s, const struct story_mail *m,
			  const GArray *flaggings)
{
	guint most = s->detail == STORY_COMPLETE ? TRACE_PAGE_STEPS : TRACE_STEPS_MAX;
	const struct flagging *newest[TRACE_FLAG_STEPS_MAX];
	GArray *steps = g_array_copy(m->steps);
	json_t *all = json_array();
	unsigned found = 0;

	for (guint i = flaggings->len; i > 0 && found < TRACE_FLAG_STEPS_MAX; i--) {
		const struct flagging *f = &g_array_index(flaggings, struct flagging, i - 1);

		if (flagged_stay(f, m) != NULL)
			newest[found++] = f;
	}
	for (; found > 0; found--)
		story_insert_flagging(steps, flagged_stay(newest[found - 1], m),
				      newest[found - 1]->event, false);
	for (guint i = steps->len - MIN(steps->len, most); i < steps->len; i++)
		(void)json_array_append_new(all, step_json(s, story_step_at(steps, i)));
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
	size_t most = s->detail == STORY_COMPLETE ? TRACE_PAGE_STEPS : TRACE_STEPS_MAX;
	bool is_gone = true;

	for (guint i = 0; i < m->stays->len && json_array_size(folders) < most; i++) {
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
	if (s->is_for_owner)
		story_owner_redact(j, m);
	return j;
}

/* ---- the answer ---- */

static json_t *folder_steps_json(const struct story *s, const struct trace_query *q)
{
	bool is_complete = q->detail == STORY_COMPLETE;
	guint count = s->folder_steps->len;
	json_t *all = json_array();

	for (guint i = 0; i < count && (is_complete || json_array_size(all) < q->limit); i++) {
		const struct story_step *step =
			story_step_at(s->folder_steps, is_complete ? i : count - 1 - i);

		if (step->when >= (json_int_t)q->since &&
		    story_filter_has_folder_step(&q->filter, s, step))
			(void)json_array_append_new(all, step_json(s, step));
	}
	return all;
}

/* Sets `mails`, and `next` if more follow. Returns false if steps of a message were left out. */
static bool put_page(json_t *to, const struct story *s, const struct trace_query *q,
		     const GArray *entries)
{
	bool is_complete = q->detail == STORY_COMPLETE, has_all_steps = true;
	GArray *flaggings = parse_flaggings(is_complete ? NULL : s->history);
	guint64 room = is_complete ? TRACE_PAGE_STEPS : q->limit, next = q->offset;
	json_t *mails = json_array();

	for (guint64 used = 0; next < entries->len && used < room; next++) {
		const struct trace_entry *e = &g_array_index(entries, struct trace_entry, next);

		(void)json_array_append_new(mails, entry_json(s, e, flaggings));
		used += is_complete ? e->mail->steps->len : 1;
		has_all_steps = has_all_steps && e->mail->steps->len <= TRACE_PAGE_STEPS;
	}
	(void)json_object_set_new(to, "mails", mails);
	if (next < entries->len)
		(void)json_object_set_new(to, "next", json_integer((json_int_t)next));
	g_array_unref(flaggings);
	return has_all_steps;
}

static json_t *trace_json(const struct request *r, json_t *history)
{
	struct trace_query q;
	struct story s;

	(void)parse_trace_query(r, &q);
	story_filter_prepare(&q.filter);
	if (r->self != NULL)
		story_owner_reword(history);
	story_build(&s, history, q.detail);
	s.is_for_owner = r->self != NULL;
	GArray *entries = select_entries(&s, &q);
	json_t *j = json_pack("{s:s, s:I, s:I}", "name", admin_json_text(history, "name"), "since",
			      s.since, "total", (json_int_t)entries->len);
	bool has_all_steps = put_page(j, &s, &q, entries);

	(void)json_object_set_new(j, "folder_steps", folder_steps_json(&s, &q));
	if (q.detail == STORY_COMPLETE) {
		story_put_summary(j, &s, &q.filter);
		(void)json_object_set_new(j, "truncated",
					  json_boolean(s.is_truncated || !has_all_steps));
	}
	g_array_unref(entries);
	story_free(&s);
	story_filter_free(&q.filter);
	return j;
}

void trace_get(struct account_routes *a, struct request *r)
{
	struct trace_query q;
	const char *fault = parse_trace_query(r, &q);

	if (fault != NULL) {
		request_error(r, HTTP_BAD_REQUEST, fault);
		return;
	}
	if (q.detail == STORY_COMPLETE && r->self != NULL) {
		request_error(r, HTTP_FORBIDDEN, "only staff can get a complete trace");
		return;
	}
	r->refine = trace_json;
	if (q.detail == STORY_COMPLETE)
		history_get_with_sources(a, r);
	else
		history_get(a, r);
}
