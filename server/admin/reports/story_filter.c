#include "server/admin/reports/story_filter.h"

#include "server/admin/reports/admin_json.h"

static char *folded_text(const char *text)
{
	char *folded = g_utf8_casefold(text, -1),
	     *normal = g_utf8_normalize(folded, -1, G_NORMALIZE_NFC);

	g_free(folded);
	return normal;
}

static bool contains_folded(const char *text, const char *wanted)
{
	if (*wanted == '\0')
		return true;
	char *folded = folded_text(text);
	bool contains = strstr(folded, wanted) != NULL;

	g_free(folded);
	return contains;
}

/* Users paste a Message-ID with its angle brackets. */
static char *search_text(const char *search)
{
	char *wanted = g_strstrip(folded_text(search));
	size_t n = strlen(wanted);

	if (n > 2 && wanted[0] == '<' && wanted[n - 1] == '>') {
		memmove(wanted, wanted + 1, n - 2);
		wanted[n - 2] = '\0';
	}
	return wanted;
}

static char *bare_id(const char *id)
{
	static const char around[] = " <>";
	const char *start = id + strspn(id, around);
	size_t n = strlen(start);

	while (n > 0 && strchr(around, start[n - 1]) != NULL)
		n--;
	return g_strndup(start, n);
}

void story_filter_prepare(struct story_filter *f)
{
	f->folded_search = search_text(f->search);
	f->folded_subject = folded_text(f->subject);
	f->folded_address = folded_text(f->address);
	f->bare_id = bare_id(f->message_id);
}

void story_filter_free(struct story_filter *f)
{
	g_free(f->folded_search);
	g_free(f->folded_subject);
	g_free(f->folded_address);
	g_free(f->bare_id);
}

static bool has_address(const struct story_mail *m, const char *wanted)
{
	return contains_folded(admin_json_text(m->about, "from"), wanted) ||
	       contains_folded(admin_json_text(m->about, "sender"), wanted) ||
	       contains_folded(admin_json_text(m->about, "recipient"), wanted);
}

static bool has_text(const struct story *s, const struct story_mail *m, const char *wanted)
{
	static const char *const keys[] = { "subject", "message_id", "queue_id" };

	for (size_t i = 0; i < G_N_ELEMENTS(keys); i++)
		if (contains_folded(admin_json_text(m->about, keys[i]), wanted))
			return true;
	for (guint i = 0; i < m->stays->len; i++)
		if (contains_folded(story_folder_name(s, story_stay_at(m, i)->folder, NULL),
				    wanted))
			return true;
	return has_address(m, wanted);
}

static bool was_in(const struct story *s, const struct story_mail *m, const char *folder)
{
	for (guint i = 0; i < m->stays->len; i++)
		if (story_folder_was_called(s, story_stay_at(m, i)->folder, folder))
			return true;
	return false;
}

bool story_filter_has_mail(const struct story_filter *f, const struct story *s,
			   const struct story_mail *m)
{
	const char *id = json_string_value(json_object_get(m->about, "message_id"));

	return (*f->message_id == '\0' || g_strcmp0(id, f->bare_id) == 0) &&
	       contains_folded(admin_json_text(m->about, "subject"), f->folded_subject) &&
	       has_address(m, f->folded_address) &&
	       (*f->folder == '\0' || was_in(s, m, f->folder)) && has_text(s, m, f->folded_search);
}

bool story_filter_has_folder_step(const struct story_filter *f, const struct story *s,
				  const struct story_step *step)
{
	return *f->message_id == '\0' && *f->subject == '\0' && *f->address == '\0' &&
	       (*f->folder == '\0' || story_folder_was_called(s, step->folder, f->folder)) &&
	       (contains_folded(admin_json_text(step->event, "name"), f->folded_search) ||
		contains_folded(admin_json_text(step->event, "new_name"), f->folded_search));
}
