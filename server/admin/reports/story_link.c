/* story_link.c: finds the entries of a story that are the same message to a user. Deferred
 * deliveries and submissions have no UID, a restored message has a new one, and a message from
 * another account has no recorded subject. */
#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/story_private.h"

enum { CANDIDATES_MAX = 100 }; /* earlier messages with the same key that are compared */

/* ---- messages from other accounts ---- */

/* The envelope and the filter's decision belong to the delivery to the other account. */
static void copy_identity(struct story_mail *to, const struct story_mail *from)
{
	static const char *const keys[] = { "message_id", "subject", "from", "from_name", "size" };
	json_t *about = json_object();

	for (size_t i = 0; i < G_N_ELEMENTS(keys); i++)
		if (json_object_get(from->about, keys[i]) != NULL)
			(void)json_object_set(about, keys[i],
					      json_object_get(from->about, keys[i]));
	if (json_object_size(about) > 0) {
		json_decref(to->about);
		to->about = json_incref(about);
	}
	json_decref(about);
}

static void name_arrivals(struct story *s, const json_t *e, struct story *source)
{
	const json_t *cause = json_object_get(e, "cause");
	GArray *uids = story_uids(s, e, "uids"), *originals = story_uids(s, cause, "uids");

	for (guint i = 0; i < uids->len && i < originals->len; i++) {
		struct story_mail *m = story_mail_at(s, admin_json_number(e, "folder"),
						     g_array_index(uids, uint32_t, i));
		const struct story_mail *original =
			story_mail_at(source, admin_json_number(cause, "folder"),
				      g_array_index(originals, uint32_t, i));

		if (m != NULL && original != NULL)
			copy_identity(m, original);
	}
	g_array_unref(uids);
	g_array_unref(originals);
}

void story_name_from_sources(struct story *s)
{
	const json_t *history, *e;
	size_t i, k;

	json_array_foreach (json_object_get(s->history, "sources"), i, history) {
		struct story source;

		if (json_array_size(json_object_get(history, "events")) == 0)
			continue;
		story_follow(&source, history, s->detail);
		json_array_foreach (json_object_get(s->history, "events"), k, e)
			if (json_object_get(e, "source") != NULL &&
			    admin_json_number(e, "source") == (json_int_t)i)
				name_arrivals(s, e, &source);
		story_free(&source);
	}
}

/* ---- stages of one message ---- */

static struct story_step *last_step(const struct story_mail *m)
{
	return story_step_at(m->steps, m->steps->len - 1);
}

/* Subjects are not recorded while history.subjects is false. */
static bool subjects_differ(const json_t *a, const json_t *b)
{
	return json_object_get(a, "subject") != NULL && json_object_get(b, "subject") != NULL &&
	       !story_agree_on(a, b, "subject");
}

/* Returns true if `m` is a later stage of `earlier`, which has the same key. */
static bool continues(const struct story_mail *earlier, const struct story_mail *m)
{
	const struct story_step *first = story_step_at(m->steps, 0);

	if (story_step_is(last_step(earlier), "deferred"))
		return story_agree_on(earlier->about, m->about, "sender") &&
		       story_agree_on(earlier->about, m->about, "recipient") &&
		       story_agree_on(earlier->about, m->about, "queue_id");
	if (story_step_is(first, "submitted"))
		return json_object_get(m->about, "message_id") != NULL &&
		       (json_object_get(earlier->about, "recipient") == NULL ||
			story_step_is(story_step_at(earlier->steps, 0), "submitted"));
	return earlier->present == 0 && story_step_restores(first) &&
	       story_agree_on(earlier->about, m->about, "size") &&
	       !subjects_differ(earlier->about, m->about);
}

static void append_steps(const struct story_mail *earlier, const struct story_mail *m)
{
	const struct story_step *first = story_step_at(m->steps, 0);
	struct story_step *last = last_step(earlier);
	guint at = 0;

	if (story_step_is(first, "deferred") && story_step_is(last, "deferred") &&
	    story_agree_on(first->about, last->about, "decision")) {
		last->until = first->when;
		last->changes = MAX(last->changes, 1) + 1;
	} else if (story_step_is(first, "submitted")) { /* the draft is filed after it was sent */
		while (at < earlier->steps->len &&
		       story_step_at(earlier->steps, at)->when <= first->when)
			at++;
		g_array_insert_vals(earlier->steps, at, first, 1);
	} else {
		g_array_append_vals(earlier->steps, m->steps->data, m->steps->len);
	}
}

/* Frees `m`. */
static void absorb(struct story_mail *earlier, struct story_mail *m)
{
	json_t *about = story_step_is(last_step(earlier), "deferred") ? json_object()
								      : json_copy(earlier->about);

	(void)json_object_update(about, m->about);
	json_decref(earlier->about);
	earlier->about = about;
	append_steps(earlier, m);
	g_array_append_vals(earlier->stays, m->stays->data, m->stays->len);
	earlier->present += m->present;
	story_mail_free(m);
}

static void free_candidates(gpointer list)
{
	g_ptr_array_unref(list);
}

static GPtrArray *candidates_for(GHashTable *alike, const json_t *about)
{
	const char *id = admin_json_text(about, "message_id");
	char *key = *id != '\0' ? g_strdup(id)
				: g_strconcat(admin_json_text(about, "from"), "\n",
					      admin_json_text(about, "subject"), NULL);
	GPtrArray *candidates = g_hash_table_lookup(alike, key);

	if (candidates == NULL) {
		candidates = g_ptr_array_new();
		g_hash_table_insert(alike, g_strdup(key), candidates);
	}
	g_free(key);
	return candidates;
}

/* Returns the earlier stage of `m`. If there is none, `m` becomes a candidate for later ones. */
static struct story_mail *earlier_stage(GHashTable *alike, struct story_mail *m)
{
	GPtrArray *candidates = candidates_for(alike, m->about);

	for (guint i = candidates->len; i > 0 && candidates->len - i < CANDIDATES_MAX; i--)
		if (continues(candidates->pdata[i - 1], m))
			return candidates->pdata[i - 1];
	g_ptr_array_add(candidates, m);
	return NULL;
}

void story_link(struct story *s)
{
	GHashTable *alike = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, free_candidates);
	guint kept = 0;

	for (guint i = 0; i < s->mails->len; i++) {
		struct story_mail *m = s->mails->pdata[i];
		struct story_mail *earlier = m->about != NULL ? earlier_stage(alike, m) : NULL;

		if (earlier != NULL)
			absorb(earlier, m);
		else
			s->mails->pdata[kept++] = m;
	}
	g_ptr_array_set_size(s->mails, (gint)kept);
	g_hash_table_unref(alike);
}
