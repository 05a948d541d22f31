#include "server/admin/reports/story.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/story_private.h"

#include <assert.h>

/* These bound time and memory. */
static const struct {
	guint uids;  /* over all events */
	guint stays; /* of one message; further copies count as other messages */
} limits[] = {
	[STORY_BRIEF] = { 200000, 100 },
	[STORY_COMPLETE] = { 1000000, G_MAXUINT },
};

struct story_folder {
	json_int_t id; /* first: it is the key */
	const char *name;
	bool is_discarded;
	GPtrArray *renames; /* their events, the oldest first */
	GHashTable *places; /* UID -> 1 + an index of story.places, also after the message left */
};

struct story_place {
	struct story_mail *mail;
	guint stay;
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
	g_hash_table_unref(f->places);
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

bool story_folder_was_called(const struct story *s, json_int_t folder, const char *name)
{
	const struct story_folder *f = g_hash_table_lookup(s->folders, &folder);

	if (g_ascii_strcasecmp(name, "INBOX") == 0)
		name = "INBOX";
	for (guint i = 0; f != NULL && i < f->renames->len; i++)
		if (strcmp(admin_json_text(f->renames->pdata[i], "name"), name) == 0)
			return true;
	return f != NULL && strcmp(f->name, name) == 0;
}

bool story_folder_is_discarded(const struct story *s, json_int_t folder)
{
	const struct story_folder *f = g_hash_table_lookup(s->folders, &folder);

	return f != NULL && f->is_discarded;
}

/* ---- messages ---- */

void story_mail_free(struct story_mail *m)
{
	json_decref(m->about);
	g_array_unref(m->steps);
	g_array_unref(m->stays);
	g_free(m);
}

/* `about` may be NULL or empty. */
static struct story_mail *add_mail(struct story *s, json_t *about)
{
	struct story_mail *m = g_new(struct story_mail, 1);

	*m = (struct story_mail){ .about = json_object_size(about) > 0 ? json_incref(about) : NULL,
				  .steps = g_array_new(FALSE, FALSE, sizeof(struct story_step)),
				  .stays = g_array_new(FALSE, FALSE, sizeof(struct story_stay)) };
	g_ptr_array_add(s->mails, m);
	return m;
}

/* The message's last step, if it has any, is the one that brings it there. */
static struct story_place enter_folder(struct story *s, struct story_mail *m, json_int_t folder,
				       uint32_t uid)
{
	const json_t *entry =
		m->steps->len > 0 ? story_step_at(m->steps, m->steps->len - 1)->event : NULL;
	const struct story_stay stay = { .folder = folder, .uid = uid, .entry = entry };
	const struct story_place place = { m, m->stays->len };

	g_array_append_val(m->stays, stay);
	m->present++;
	g_array_append_val(s->places, place);
	g_hash_table_insert(folder_with_id(s, folder)->places, GUINT_TO_POINTER(uid),
			    GUINT_TO_POINTER(s->places->len));
	return place;
}

/* The mail is NULL if no event names this UID. */
static struct story_place find_place(struct story *s, json_int_t folder, uint32_t uid)
{
	guint number = GPOINTER_TO_UINT(
		g_hash_table_lookup(folder_with_id(s, folder)->places, GUINT_TO_POINTER(uid)));

	return number == 0 ? (struct story_place){ 0 }
			   : g_array_index(s->places, struct story_place, number - 1);
}

static struct story_stay *stay_of(struct story_place place)
{
	return story_stay_at(place.mail, place.stay);
}

/* Adds a message if it arrived before the history begins. */
static struct story_place occupied_place(struct story *s, json_int_t folder, uint32_t uid)
{
	struct story_place place = find_place(s, folder, uid);

	if (place.mail == NULL || stay_of(place)->has_left)
		return enter_folder(s, add_mail(s, NULL), folder, uid);
	return place;
}

struct story_mail *story_mail_at(struct story *s, json_int_t folder, uint32_t uid)
{
	return find_place(s, folder, uid).mail;
}

const struct story_stay *story_find_stay(struct story *s, json_int_t folder, uint32_t uid)
{
	struct story_place place = find_place(s, folder, uid);

	assert(place.mail != NULL);
	return stay_of(place);
}

struct story_mail *story_add_old_mail(struct story *s, json_int_t folder, uint32_t uid)
{
	struct story_place place = enter_folder(s, add_mail(s, NULL), folder, uid);

	for (guint i = 0; i < s->folder_steps->len; i++) {
		const struct story_step *step = story_step_at(s->folder_steps, i);

		if (step->folder != folder)
			continue;
		g_array_append_vals(place.mail->steps, step, 1);
		if (story_step_is(step, "folder-deleted")) {
			stay_of(place)->has_left = true;
			stay_of(place)->exit = step->event;
			place.mail->present = 0;
		}
	}
	(void)story_spend(s, s->folder_steps->len + STORY_WORK_STEP * (place.mail->steps->len + 3));
	return place.mail;
}

bool story_spend(struct story *s, uint64_t work)
{
	s->work += work;
	s->is_truncated = s->is_truncated || s->work > STORY_WORK_MAX;
	return s->work <= STORY_WORK_MAX;
}

bool story_step_restores(const struct story_step *step)
{
	const char *program = admin_json_text(json_object_get(step->event, "who"), "program");

	return (story_step_is(step, "came") || story_step_is(step, "moved")) &&
	       (strcmp(program, "tidemark undelete") == 0 ||
		strcmp(program, "tidemark restore") == 0 || strcmp(program, RESTORE_PROGRAM) == 0);
}

bool story_agree_on(const json_t *a, const json_t *b, const char *key)
{
	const json_t *x = json_object_get(a, key), *y = json_object_get(b, key);

	return x == y || json_equal(x, y);
}

/* Returns the copy that the same change made of the message that leaves, or NULL. A copy to an
 * ordinary folder takes precedence over one to the recovery folder. */
static struct story_step *own_copy(const struct story *s, struct story_place place,
				   const struct story_step *leaving)
{
	struct story_step *found = NULL;

	for (guint number = stay_of(place)->last_copy; number > 0;) {
		struct story_step *copy = story_step_at(place.mail->steps, number - 1);

		if (!story_agree_on(copy->event, leaving->event, "number"))
			break;
		if (story_agree_on(copy->event, leaving->event, "who")) {
			if (copy->to != s->recovery || story_step_is(leaving, "folder-deleted"))
				return copy;
			found = found != NULL ? found : copy;
		}
		number = copy->earlier_copy;
	}
	return found;
}

/* A move is a copy and an expunge in one log entry, and so is a deletion that keeps a copy. The
 * step of the copy becomes part of the step with which the message leaves. It loses its `what`, and
 * stays in place until drop_merged_steps(), because stays refer to steps by their position. */
static void leave_folder(const struct story *s, struct story_place place, struct story_step step)
{
	struct story_step *merged = own_copy(s, place, &step);

	if (merged != NULL) {
		const struct story_step copy = *merged;

		merged->what = NULL;
		if (copy.to != s->recovery && !story_step_is(&step, "folder-deleted")) {
			step = copy;
			step.what = "moved";
		} else if (story_step_is(&step, "moved")) { /* to another account */
			g_array_append_vals(place.mail->steps, &copy, 1);
		} else {
			step.to = copy.to;
		}
	}
	g_array_append_val(place.mail->steps, step);
	assert(!stay_of(place)->has_left && place.mail->present > 0);
	stay_of(place)->has_left = true;
	stay_of(place)->exit = step.event;
	place.mail->present--;
}

static void drop_merged_steps(const struct story_mail *m)
{
	guint kept = 0;

	for (guint i = 0; i < m->steps->len; i++)
		if (story_step_at(m->steps, i)->what != NULL)
			*story_step_at(m->steps, kept++) = *story_step_at(m->steps, i);
	g_array_set_size(m->steps, kept);
}

/* ---- events ---- */

GArray *story_uids(struct story *s, const json_t *e, const char *key)
{
	GArray *uids = g_array_new(FALSE, FALSE, sizeof(uint32_t));
	struct uidset set = { 0 };

	(void)admin_json_uids(json_object_get(e, key), &set);
	for (size_t i = 0; i < set.count; i++)
		for (uint32_t uid = set.at[i].lo; uids->len < limits[s->detail].uids; uid++) {
			g_array_append_val(uids, uid);
			if (uid == set.at[i].hi)
				break;
		}
	s->is_truncated = s->is_truncated || uids->len < uidset_size(&set);
	uidset_free(&set);
	return uids;
}

struct story_step story_step_of(const json_t *e, const char *what)
{
	return (struct story_step){ .event = e,
				    .what = what,
				    .folder = admin_json_number(e, "folder"),
				    .when = admin_json_number(e, "when") };
}

static struct story_mail *add_arrival(struct story *s, struct story_step step, size_t index)
{
	json_t *about = json_array_get(json_object_get(step.event, "mails"), index);
	struct story_mail *m = add_mail(s, about);

	step.about = about;
	g_array_append_val(m->steps, step);
	return m;
}

static void take_arrivals(struct story *s, const json_t *e)
{
	const struct story_step step = story_step_of(e, "came");
	GArray *uids = story_uids(s, e, "uids");

	for (guint i = 0; i < uids->len; i++)
		(void)enter_folder(s, add_arrival(s, step, i), step.folder,
				   g_array_index(uids, uint32_t, i));
	g_array_unref(uids);
}

static void take_copies(struct story *s, const json_t *e)
{
	GArray *uids = story_uids(s, e, "uids"), *sources = story_uids(s, e, "other_uids");
	struct story_step step = story_step_of(e, "copied");

	step.to = step.folder;
	step.folder = admin_json_number(e, "other_folder");
	for (guint i = 0; i < uids->len && i < sources->len; i++) {
		struct story_place from =
			occupied_place(s, step.folder, g_array_index(sources, uint32_t, i));
		struct story_mail *m = from.mail;

		step.earlier_copy = stay_of(from)->last_copy;
		if (m->stays->len < limits[s->detail].stays)
			stay_of(from)->last_copy = m->steps->len + 1;
		else
			m = add_mail(s, m->about);
		g_array_append_val(m->steps, step);
		(void)enter_folder(s, m, step.to, g_array_index(uids, uint32_t, i));
	}
	g_array_unref(uids);
	g_array_unref(sources);
}

static void take_expunge(struct story *s, const json_t *e)
{
	const json_t *cause = json_object_get(e, "cause"), *who = json_object_get(e, "who");
	const char *why = admin_json_text(cause, "what"),
		   *service = admin_json_text(who, "service");
	struct story_step step = story_step_of(e, "deleted");
	GArray *uids = story_uids(s, e, "uids");

	/* No client can expunge in the recovery folder. The event names the one that filled it. */
	if (strcmp(why, "moved-out") == 0)
		step.what = "moved";
	else if (strcmp(why, "folder-full") == 0 ||
		 (step.folder == s->recovery && *service != '\0' && strcmp(service, "rule") != 0))
		step.makes_room = true;
	else if (cause == NULL && who == NULL)
		step.what = "removed";
	for (guint i = 0; i < uids->len; i++)
		leave_folder(s, occupied_place(s, step.folder, g_array_index(uids, uint32_t, i)),
			     step);
	g_array_unref(uids);
}

static void take_folder_event(struct story *s, const json_t *e)
{
	const struct story_step step = story_step_of(e, admin_json_text(e, "what"));
	bool is_deletion = story_step_is(&step, "folder-deleted");
	GHashTableIter all;
	gpointer number;

	g_array_append_vals(s->folder_steps, &step, 1);
	if (!is_deletion && s->detail == STORY_BRIEF)
		return;
	g_hash_table_iter_init(&all, folder_with_id(s, step.folder)->places);
	while (g_hash_table_iter_next(&all, NULL, &number) &&
	       (is_deletion || story_spend(s, STORY_WORK_LOOKUP))) {
		struct story_place place =
			g_array_index(s->places, struct story_place, GPOINTER_TO_UINT(number) - 1);

		if (stay_of(place)->has_left)
			continue;
		if (is_deletion)
			leave_folder(s, place, step);
		else if (story_spend(s, STORY_WORK_STEP))
			g_array_append_vals(place.mail->steps, &step, 1);
	}
}

static void take_event(struct story *s, const json_t *e)
{
	if (event_is(e, "came"))
		take_arrivals(s, e);
	else if (event_is(e, "copied"))
		take_copies(s, e);
	else if (event_is(e, "expunged"))
		take_expunge(s, e);
	else if (event_is(e, "folder-deleted") || event_is(e, "folder-renamed"))
		take_folder_event(s, e);
	else if (json_object_get(e, "mails") != NULL) {
		struct story_step attempt = story_step_of(e, admin_json_text(e, "what"));

		attempt.folder = 0;
		(void)add_arrival(s, attempt, 0);
	}
}

/* Within one log entry, messages arrive before others leave. Returns the index after the entry. */
static size_t take_entry(struct story *s, const json_t *events, size_t first)
{
	size_t end = first;

	while (end < json_array_size(events) &&
	       story_agree_on(json_array_get(events, first), json_array_get(events, end), "number"))
		end++;
	for (int pass = 0; pass < 3; pass++)
		for (size_t i = first; i < end; i++) {
			const json_t *e = json_array_get(events, i);
			int order = event_is(e, "came") ? 0 : event_is(e, "copied") ? 1 : 2;

			if (order == pass)
				take_event(s, e);
		}
	return end;
}

static size_t first_event_within_limit(const json_t *events, guint uids_max)
{
	size_t first = json_array_size(events);

	for (uint64_t total = 0; first > 0 && total < uids_max;) {
		struct uidset set = { 0 };

		(void)admin_json_uids(json_object_get(json_array_get(events, --first), "uids"),
				      &set);
		total += uidset_size(&set);
		uidset_free(&set);
	}
	return first;
}

void story_follow(struct story *s, const json_t *history, enum story_detail detail)
{
	const json_t *events = json_object_get(history, "events");
	size_t next = first_event_within_limit(events, limits[detail].uids);

	*s = (struct story){
		.history = history,
		.since = admin_json_number(json_array_get(events, next), "when"),
		.mails = g_ptr_array_new(),
		.folder_steps = g_array_new(FALSE, FALSE, sizeof(struct story_step)),
		.is_truncated = next > 0,
		.detail = detail,
		.folders = g_hash_table_new_full(g_int64_hash, g_int64_equal, free_folder, NULL),
		.places = g_array_new(FALSE, FALSE, sizeof(struct story_place)),
	};
	learn_folders(s);
	while (next < json_array_size(events))
		next = take_entry(s, events, next);
	for (guint i = 0; i < s->mails->len; i++)
		drop_merged_steps(s->mails->pdata[i]);
}

void story_build(struct story *s, const json_t *history, enum story_detail detail)
{
	story_follow(s, history, detail);
	if (detail == STORY_COMPLETE)
		story_add_flaggings(s);
	story_name_from_sources(s);
	story_link(s);
}

void story_free(struct story *s)
{
	for (guint i = 0; i < s->mails->len; i++)
		story_mail_free(s->mails->pdata[i]);
	g_ptr_array_unref(s->mails);
	g_array_unref(s->folder_steps);
	g_hash_table_unref(s->folders);
	g_array_unref(s->places);
}
