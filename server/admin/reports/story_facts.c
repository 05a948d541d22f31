#include "server/admin/reports/story_facts.h"

#include "server/admin/reports/admin_json.h"

static void put_text(json_t *to, const char *key, const char *text)
{
	if (*text != '\0')
		(void)json_object_set_new(to, key, json_string(text));
}

static void put_number(json_t *to, const char *key, json_int_t n)
{
	if (n != 0)
		(void)json_object_set_new(to, key, json_integer(n));
}

static void put_same(json_t *to, const char *key, const json_t *from)
{
	if (json_object_get(from, key) != NULL)
		(void)json_object_set(to, key, json_object_get(from, key));
}

static void put_folders(json_t *to, const struct story *s, const struct story_step *step)
{
	const json_t *e = step->event;

	if (story_step_is(step, "folder-renamed")) {
		put_text(to, "folder", admin_json_text(e, "name"));
		put_text(to, "to", admin_json_text(e, "new_name"));
	} else if (step->folder != 0) {
		put_text(to, "folder", story_folder_name(s, step->folder, e));
	}
	if (step->to != 0)
		put_text(to, "to", story_folder_name(s, step->to, e));
	else if (story_step_is(step, "moved"))
		put_text(to, "to", admin_json_text(json_object_get(e, "cause"), "name"));
	put_number(to, "folder_id", step->folder);
	put_number(to, "to_id", step->to);
}

void story_put_step_facts(json_t *to, const struct story *s, const struct story_step *step)
{
	const json_t *e = step->event, *cause = json_object_get(e, "cause");
	const char *why = step->makes_room ? "folder-full" : admin_json_text(cause, "what");

	put_number(to, "when", step->when);
	put_folders(to, s, step);
	put_same(to, "modseq", e);
	if (!step->makes_room)
		put_same(to, "who", e);
	if (strcmp(why, "requested") != 0)
		put_text(to, "cause", why);
	put_same(to, "account", cause);
	put_same(to, "decision", step->about);
	if (story_step_is(step, "came"))
		put_same(to, "flags", step->about);
	put_same(to, "set", e);
	put_same(to, "cleared", e);
	put_number(to, "until", step->until);
	put_number(to, "changes", step->changes);
	put_same(to, "some", e);
}

/* `counts` maps "WHAT DETAIL" to an ActionCount. */
static void count_actions(json_t *counts, const json_t *about)
{
	json_t *action;
	size_t i;

	json_array_foreach (json_object_get(about, "actions"), i, action) {
		char *key = g_strconcat(admin_json_text(action, "what"), " ",
					admin_json_text(action, "detail"), NULL);

		if (json_object_get(counts, key) == NULL)
			(void)json_object_set_new(counts, key, json_copy(action));
		json_t *count = json_object_get(counts, key);

		put_number(count, "times", admin_json_number(count, "times") + 1);
		g_free(key);
	}
}

static json_t *actions_json(const json_t *events)
{
	json_t *counts = json_object(), *all = json_array(), *e, *one;
	const char *key;
	size_t i, k;

	json_array_foreach (events, i, e)
		json_array_foreach (json_object_get(e, "mails"), k, one)
			count_actions(counts, one);
	json_object_foreach (counts, key, one)
		(void)json_array_append(all, one);
	json_decref(counts);
	return all;
}

void story_put_summary(json_t *to, const struct story *s, const struct story_filter *f)
{
	const json_t *events = json_object_get(s->history, "events"), *e;
	json_int_t matching = 0, nameless = 0, at_limit = 0;
	size_t k;

	for (guint i = 0; i < s->mails->len; i++) {
		const struct story_mail *m = s->mails->pdata[i];

		matching += story_filter_has_mail(f, s, m);
		nameless += m->about == NULL;
	}
	json_array_foreach (events, k, e)
		if (json_object_get(e, "at_limit") != NULL)
			at_limit = admin_json_number(e, "when");
	put_same(to, "folders", s->history);
	(void)json_object_update_new(to, json_pack("{s:I, s:I, s:I, s:o}", "matching", matching,
						   "nameless", nameless, "at_limit", at_limit,
						   "actions", actions_json(events)));
}
