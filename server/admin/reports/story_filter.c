#include "server/admin/reports/story_filter.h"

#include "server/admin/reports/admin_json.h"

#define ADDRESS_KEYS "from", "from_name", "sender", "recipient"

static char *folded_text(const char *text)
{
	char *folded = g_utf8_casefold(text, -1),
	     *normal = g_utf8_normalize(folded, -1, G_NORMALIZE_NFC);

	g_free(folded);
	return normal;
}

/* Returns the folded words, for g_strfreev(). Users paste texts like "Lee, Ann" <ann@example.org>,
 * so that punctuation separates words, unless the text has nothing else. */
static char **words_of(const char *text)
{
	static const char separators[] = " \t<>\",";
	char *folded = folded_text(text);
	bool has_word = folded[strspn(folded, separators)] != '\0';
	char **words = g_strsplit_set(folded, has_word ? separators : " ", -1);

	g_free(folded);
	return words;
}

/* Returns the values of these keys as lines. */
static GString *lines_of(const json_t *object, const char *const *keys)
{
	GString *lines = g_string_new(NULL);

	for (; *keys != NULL; keys++)
		g_string_append_printf(lines, "%s\n", admin_json_text(object, *keys));
	return lines;
}

/* Frees `lines`. */
static bool contain_words(GString *lines, char *const *words)
{
	char *folded = folded_text(lines->str);

	while (*words != NULL && strstr(folded, *words) != NULL)
		words++;
	g_free(folded);
	(void)g_string_free(lines, TRUE);
	return *words == NULL;
}

static bool has_words(const json_t *object, const char *const *keys, char *const *words)
{
	return *words == NULL || contain_words(lines_of(object, keys), words);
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
	f->search_words = words_of(f->search);
	f->subject_words = words_of(f->subject);
	f->address_words = words_of(f->address);
	f->bare_id = bare_id(f->message_id);
}

void story_filter_free(struct story_filter *f)
{
	g_strfreev(f->search_words);
	g_strfreev(f->subject_words);
	g_strfreev(f->address_words);
	g_free(f->bare_id);
}

static bool has_text(const struct story *s, const struct story_mail *m, char *const *words)
{
	static const char *const keys[] = { "subject", "message_id", "queue_id", ADDRESS_KEYS,
					    NULL };

	if (*words == NULL)
		return true;
	GString *lines = lines_of(m->about, keys);

	for (guint i = 0; i < m->stays->len; i++)
		g_string_append_printf(lines, "%s\n",
				       story_folder_name(s, story_stay_at(m, i)->folder, NULL));
	return contain_words(lines, words);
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
	static const char *const subject[] = { "subject", NULL };
	static const char *const addresses[] = { ADDRESS_KEYS, NULL };
	const char *id = json_string_value(json_object_get(m->about, "message_id"));

	return (*f->message_id == '\0' || g_strcmp0(id, f->bare_id) == 0) &&
	       has_words(m->about, subject, f->subject_words) &&
	       has_words(m->about, addresses, f->address_words) &&
	       (*f->folder == '\0' || was_in(s, m, f->folder)) && has_text(s, m, f->search_words);
}

bool story_filter_has_folder_step(const struct story_filter *f, const struct story *s,
				  const struct story_step *step)
{
	static const char *const names[] = { "name", "new_name", NULL };

	return *f->message_id == '\0' && *f->subject == '\0' && *f->address == '\0' &&
	       (*f->folder == '\0' || story_folder_was_called(s, step->folder, f->folder)) &&
	       has_words(step->event, names, f->search_words);
}
