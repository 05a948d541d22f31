#include "server/admin/reports/health_binding.h"

#include "server/auth/binding_problems.h"
#include "storage/base/names.h"

enum { NOTE_KIND, NOTE_SUBJECT, NOTE_TIME, NOTE_TEXT };

static const struct binding_check_row {
	enum binding_problem kind;
	const char *check, *title;
} binding_checks[] = {
	{ BINDING_VANISHED, "ldap_vanished", "many LDAP entries have vanished" },
	{ BINDING_NEWCOMER, "ldap_newcomer", "new users whose name a former user's account has" },
	{ BINDING_HIDDEN_STATUS, "ldap_status",
	  "the service account cannot read userAccountControl, for example of" },
	{ BINDING_AMBIGUOUS, "ldap_ambiguous", "accounts that share an LDAP entry with another" },
	{ BINDING_NOT_RENAMED, "ldap_rename", "accounts that cannot be renamed" },
	{ BINDING_FORMER_NAME, "ldap_former_name", "former names that other LDAP entries have" },
	{ BINDING_NO_ID, "ldap_id", "LDAP entries have no permanent id, for example that of" },
};

static json_int_t number_in_note(const json_t *note, size_t field)
{
	return json_integer_value(json_array_get(note, field));
}

/* Returns the newest note about each subject, for the caller. */
static json_t *newest_notes(const struct health *h)
{
	json_t *newest = json_object(), *note;
	const json_t *report;
	size_t i, k;

	json_array_foreach (h->reports, i, report) {
		const json_t *notes =
			json_object_get(json_object_get(report, "summary"), "bindings");

		json_array_foreach (notes, k, note) {
			const char *subject = json_string_value(json_array_get(note, NOTE_SUBJECT));

			if (subject != NULL && json_is_string(json_array_get(note, NOTE_TEXT)) &&
			    number_in_note(note, NOTE_TIME) >
				    number_in_note(json_object_get(newest, subject), NOTE_TIME))
				(void)json_object_set(newest, subject, note);
		}
	}
	return newest;
}

/* The texts are sorted, so that all nodes report the same. */
static void report_binding_kind(const struct health *h, json_t *notes,
				const struct binding_check_row *row)
{
	char **texts = g_new0(char *, json_object_size(notes) + 1);
	size_t count = 0;
	const char *subject;
	const json_t *note;

	json_object_foreach (notes, subject, note)
		if (number_in_note(note, NOTE_KIND) == row->kind)
			texts[count++] =
				g_strdup(json_string_value(json_array_get(note, NOTE_TEXT)));
	names_sort(texts, count);
	g_autofree char *list = g_strjoinv("; ", texts);

	g_strfreev(texts);
	if (count == 0)
		return;
	health_report(h, row->check, 0, 0,
		      json_sprintf("%s: %s%s", row->title, list,
				   count >= BINDING_PROBLEMS_MAX ? "; and possibly more" : ""));
}

void health_check_bindings(const struct health *h)
{
	json_t *notes = newest_notes(h);

	for (size_t i = 0; i < G_N_ELEMENTS(binding_checks); i++)
		report_binding_kind(h, notes, &binding_checks[i]);
	json_decref(notes);
}
