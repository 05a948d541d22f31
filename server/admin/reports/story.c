#include "server/admin/reports/story.h"

#include "server/admin/reports/admin_json.h"

#include <string.h>

/* These bound time and memory. */
enum {
	STORY_UIDS_MAX = 200000, /* over all events */
	STORY_STAYS_MAX = 100,   /* of one message; further copies count as other messages */
};

struct story_folder {
	json_int_t id; /* first: it is the key */
	const char *name;
	bool is_discarded;
	GPtrArray *renames; /* their events, the oldest first */
	GHashTable *inside; /* UID -> struct story_mail */
};

static bool event_is(const json_t *e, const char *what)
{
	return strcmp(admin_json_text(e, "what"), what) == 0;
}

/* ---- folders ---- */

static void free_folder(gpointer data)
{
	struct story_folder *f = data;

	g_ptr_array_unref(f->renames);
	g_hash_table_unref(f->inside);
	g_free(f);
}

static struct story_folder *folder_with_id(struct story *s, json_int_t id)
{
	struct story_folder *f = g_hash_table_lookup(s->folders, &id);

	if (f == NULL) {
		f = g_new(struct story_folder, 1);
		*f = (struct story_folder){ id, "a deleted folder", false, g_ptr_array_new(),
					    g_hash_table_new(NULL, NULL) };
		g_hash_table_add(s->folders, f);
	}
	return f;
}

static void learn_folders(struct story *s)
{
	json_t *one;
	size_t i;

	json_array_foreach (json_object_get(s->history, "folders"), i, one) {
		struct story_folder *f = folder_with_id(s, admin_json_number(one, "id"));

		f->name = admin_json_text(one, "name");
		f->is_discarded = json_is_true(json_object_get(one, "trash_or_junk")) ||
				  json_is_true(json_object_get(one, "deleted_mail"));
		if (json_is_true(json_object_get(one, "deleted_mail")))
			s->recovery = admin_json_number(one, "id");
	}
	json_array_foreach (json_object_get(s->history, "events"), i, one) {
		struct story_folder *f = folder_with_id(s, admin_json_number(one, "folder"));

		if (event_is(one, "folder-deleted"))
			f->name = admin_json_text(one, "name");
		else if (event_is(one, "folder-renamed"))
			g_ptr_array_add(f->renames, one);
	}
}

/* Flag changes have a time, but no number. */
const char *story_folder_name(const struct story *s, json_int_t folder, const json_t *event)
{
	const struct story_folder *f = g_hash_table_lookup(s->folders, &folder);
	const char *key = json_object_get(event, "number") != NULL ? "number" : "when";

	for (guint i = 0; f != NULL && event != NULL && i < f->renames->len; i++)
		if (admin_json_number(f->renames->pdata[i], key) >= admin_json_number(event, key))
			return admin_json_text(f->renames->pdata[i], "name");
	return f != NULL ? f->name : "a deleted folder";
}

bool story_folder_is_discarded(const struct story *s, json_int_t folder)
{
	const struct story_folder *f = g_hash_table_lookup(s->folders, &folder);

	return f != NULL && f->is_discarded;
}

/* ---- messages ---- */

static void free_mail(gpointer data)
{
	struct story_mail *m = data;

	g_array_unref(m->steps);
	g_array_unref(m->stays);
	g_free(m);
}

static struct story_mail *add_mail(struct story *s)
{
	struct story_mail *m = g_new(struct story_mail, 1);

	*m = (struct story_mail){ NULL, g_array_new(FALSE, FALSE, sizeof(struct story_step)),
				  g_array_new(FALSE, FALSE, sizeof(struct story_stay)) };
	g_ptr_array_add(s->mails, m);
	return m;
}

static void enter_folder(struct story *s, struct story_mail *m, json_int_t folder, uint32_t uid)
{
	const struct story_stay stay = { folder, uid, false };

	g_array_append_val(m->stays, stay);
	g_hash_table_insert(folder_with_id(s, folder)->inside, GUINT_TO_POINTER(uid), m);
}

static struct story_mail *mail_in(struct story *s, json_int_t folder, uint32_t uid)
{
	struct story_mail *m =
		g_hash_table_lookup(folder_with_id(s, folder)->inside, GUINT_TO_POINTER(uid));

	if (m == NULL) {
		m = add_mail(s);
		enter_folder(s, m, folder, uid);
	}
	return m;
}

bool story_step_restores(const struct story_step *step)
{
	const char *program = admin_json_text(json_object_get(step->event, "who"), "program");

	return (strcmp(step->what, "came") == 0 || strcmp(step->what, "moved") == 0) &&
	       (strcmp(program, "tidemark undelete") == 0 ||
		strcmp(program, "tidemark restore") == 0 || strcmp(program, RESTORE_PROGRAM) == 0);
}

static bool agree_on(const json_t *a, const json_t *b, const char *key)
{
	const json_t *x = json_object_get(a, key), *y = json_object_get(b, key);

	return x == y || json_equal(x, y);
}

/* Returns true if the step is a later stage of `m`, which has the same Message-ID. */
static bool continues(const struct story_mail *m, const struct story_step *step)
{
	if (strcmp(story_step_at(m->steps, m->steps->len - 1)->what, "deferred") == 0)
		return agree_on(m->about, step->about, "sender") &&
		       agree_on(m->about, step->about, "recipient") &&
		       agree_on(m->about, step->about, "queue_id");
	if (story_step_restores(step)) {
		for (guint i = 0; i < m->stays->len; i++)
			if (!story_stay_at(m, i)->has_left)
				return false;
		return agree_on(m->about, step->about, "size");
	}
	return strcmp(step->what, "submitted") == 0 &&
	       json_object_get(step->about, "message_id") != NULL &&
	       (json_object_get(m->about, "recipient") == NULL ||
		strcmp(story_step_at(m->steps, 0)->what, "submitted") == 0);
}

/* Adds the step of an arrival or of an attempt, and returns its message. */
static struct story_mail *add_arrival(struct story *s, const struct story_step *step)
{
	const char *id = admin_json_text(step->about, "message_id");
	char *key = *id != '\0' ? g_strdup(id)
				: g_strconcat(admin_json_text(step->about, "from"), "\n",
					      admin_json_text(step->about, "subject"), NULL);
	struct story_mail *m = g_hash_table_lookup(s->latest, key);

	if (m == NULL || step->about == NULL || !continues(m, step))
		m = add_mail(s);
	g_hash_table_replace(s->latest, key, m);
	struct story_step *last =
		m->steps->len > 0 ? story_step_at(m->steps, m->steps->len - 1) : NULL;
	bool was_deferred = last != NULL && strcmp(last->what, "deferred") == 0;

	if (last == NULL || was_deferred)
		m->about = step->about;
	if (was_deferred && strcmp(step->what, "deferred") == 0 &&
	    agree_on(last->about, step->about, "decision"))
		last->repeats++;
	else
		g_array_append_vals(m->steps, step, 1);
	return m;
}

/* A move is a copy and an expunge in one log entry, and so is a deletion that keeps a copy. The
 * step of the copy becomes part of the step with which the message leaves. */
static void leave_folder(struct story *s, struct story_step step, uint32_t uid)
{
	struct story_mail *m = mail_in(s, step.folder, uid);
	guint found = m->steps->len;

	for (guint i = m->steps->len; i > 0; i--) {
		const struct story_step *copy = story_step_at(m->steps, i - 1);

		if (!agree_on(copy->event, step.event, "number"))
			break;
		if (strcmp(copy->what, "copied") == 0 && copy->folder == step.folder &&
		    agree_on(copy->event, step.event, "who") &&
		    (found == m->steps->len || story_step_at(m->steps, found)->to == s->recovery))
			found = i - 1;
	}
	if (found < m->steps->len && strcmp(step.what, "moved") != 0) {
		step.to = story_step_at(m->steps, found)->to;
		if (step.to != s->recovery && strcmp(step.what, "folder-deleted") != 0)
			step.what = "moved";
		g_array_remove_index(m->steps, found);
	}
	g_array_append_val(m->steps, step);
	for (guint i = m->stays->len; i > 0; i--) {
		struct story_stay *stay = story_stay_at(m, i - 1);

		if (stay->folder == step.folder && stay->uid == uid) {
			stay->has_left = true;
			break;
		}
	}
	g_hash_table_remove(folder_with_id(s, step.folder)->inside, GUINT_TO_POINTER(uid));
}

/* ---- events ---- */

static GArray *uids_in(const json_t *e, const char *key)
{
	GArray *uids = g_array_new(FALSE, FALSE, sizeof(uint32_t));
	struct uidset set = { 0 };

	(void)admin_json_uids(json_object_get(e, key), &set);
	for (size_t i = 0; i < set.count; i++)
		for (uint32_t uid = set.at[i].lo; uids->len < STORY_UIDS_MAX; uid++) {
			g_array_append_val(uids, uid);
			if (uid == set.at[i].hi)
				break;
		}
	uidset_free(&set);
	return uids;
}

static struct story_mail *mail_for_copy(struct story *s, struct story_mail *original)
{
	if (original->stays->len < STORY_STAYS_MAX)
		return original;
	struct story_mail *m = add_mail(s);

	m->about = original->about;
	return m;
}

static void take_addition(struct story *s, const json_t *e)
{
	GArray *uids = uids_in(e, "uids"), *sources = uids_in(e, "other_uids");
	const json_t *mails = json_object_get(e, "mails");
	json_int_t folder = admin_json_number(e, "folder"),
		   other = admin_json_number(e, "other_folder");
	bool is_copy = event_is(e, "copied");

	for (guint i = 0; i < uids->len && (!is_copy || i < sources->len); i++) {
		struct story_mail *m;

		if (is_copy) {
			m = mail_for_copy(s,
					  mail_in(s, other, g_array_index(sources, uint32_t, i)));
			g_array_append_vals(
				m->steps,
				&((struct story_step){ e, NULL, "copied", other, folder, 0 }), 1);
		} else {
			m = add_arrival(s, &(struct story_step){ e, json_array_get(mails, i),
								 "came", folder, 0, 0 });
		}
		enter_folder(s, m, folder, g_array_index(uids, uint32_t, i));
	}
	g_array_unref(uids);
	g_array_unref(sources);
}

static void take_expunge(struct story *s, struct story_step step)
{
	const json_t *cause = json_object_get(step.event, "cause");
	GArray *uids = uids_in(step.event, "uids");

	if (strcmp(admin_json_text(cause, "what"), "moved-out") == 0)
		step.what = "moved";
	else if (cause == NULL && json_object_get(step.event, "who") == NULL)
		step.what = "removed";
	else
		step.what = "deleted";
	for (guint i = 0; i < uids->len; i++)
		leave_folder(s, step, g_array_index(uids, uint32_t, i));
	g_array_unref(uids);
}

static void take_other(struct story *s, const json_t *e)
{
	struct story_step step = { e,
				   json_array_get(json_object_get(e, "mails"), 0),
				   admin_json_text(e, "what"),
				   admin_json_number(e, "folder"),
				   0,
				   0 };

	if (event_is(e, "expunged"))
		take_expunge(s, step);
	else if (g_str_has_prefix(step.what, "folder-"))
		g_array_append_val(s->folder_steps, step);
	else if (step.about != NULL)
		(void)add_arrival(s, &step);
	if (!event_is(e, "folder-deleted"))
		return;
	GList *uids = g_hash_table_get_keys(folder_with_id(s, step.folder)->inside);

	for (const GList *l = uids; l != NULL; l = l->next)
		leave_folder(s, step, GPOINTER_TO_UINT(l->data));
	g_list_free(uids);
}

/* Within one log entry, messages arrive before others leave. Returns the index after the entry. */
static size_t take_entry(struct story *s, const json_t *events, size_t first)
{
	size_t end = first;

	while (end < json_array_size(events) &&
	       agree_on(json_array_get(events, first), json_array_get(events, end), "number"))
		end++;
	for (int pass = 0; pass < 3; pass++)
		for (size_t i = first; i < end; i++) {
			const json_t *e = json_array_get(events, i);
			int order = event_is(e, "came") ? 0 : event_is(e, "copied") ? 1 : 2;

			if (order == pass)
				(order < 2 ? take_addition : take_other)(s, e);
		}
	return end;
}

static size_t first_event_within_limit(const json_t *events)
{
	size_t first = json_array_size(events);

	for (uint64_t total = 0; first > 0 && total < STORY_UIDS_MAX;) {
		struct uidset set = { 0 };

		(void)admin_json_uids(json_object_get(json_array_get(events, --first), "uids"),
				      &set);
		total += uidset_size(&set);
		uidset_free(&set);
	}
	return first;
}

void story_build(struct story *s, const json_t *history)
{
	const json_t *events = json_object_get(history, "events");
	size_t next = first_event_within_limit(events);

	*s = (struct story){
		.history = history,
		.since = admin_json_number(json_array_get(events, next), "when"),
		.mails = g_ptr_array_new_with_free_func(free_mail),
		.folder_steps = g_array_new(FALSE, FALSE, sizeof(struct story_step)),
		.folders = g_hash_table_new_full(g_int64_hash, g_int64_equal, free_folder, NULL),
		.latest = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL),
	};
	learn_folders(s);
	while (next < json_array_size(events))
		next = take_entry(s, events, next);
}

void story_free(struct story *s)
{
	g_ptr_array_unref(s->mails);
	g_array_unref(s->folder_steps);
	g_hash_table_unref(s->folders);
	g_hash_table_unref(s->latest);
}
