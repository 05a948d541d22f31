#include "server/admin/reports/audit_json.h"

#include "storage/base/audit_id.h"

#include <glib.h>
#include <time.h>

#define ACCOUNT_PREFIX "account:"

json_t *audit_person_json(const char *by)
{
	if (by[0] == '\0')
		return json_null();
	if (strcmp(by, ADMIN_LOCAL_USER) == 0)
		return json_string("the server's operator");
	if (g_str_has_prefix(by, ACCOUNT_PREFIX))
		return json_string(by + strlen(ACCOUNT_PREFIX));
	char *name = g_utf8_make_valid(by, -1); /* It may be from a file. */
	json_t *person = json_sprintf("the token %s", name);

	g_free(name);
	return person;
}

static json_t *entry_sentence(const Tm__AuditEntry *e, const char *person)
{
	GString *text = g_string_new(person != NULL ? person : "one of several staff members");
	time_t first = audit_id_seconds(e->first);
	struct tm day;

	if (!g_str_has_prefix(e->by, ACCOUNT_PREFIX))
		text->str[0] = g_ascii_toupper(text->str[0]);
	else if (e->kind != TM__AUDIT_ENTRY__KIND__OWN_CHANGE)
		g_string_append_printf(text, " (%s)",
				       strcmp(e->role, "domain-admin") == 0 ? "domain administrator"
									    : e->role);
	g_string_append_printf(text, " %s.", e->text);
	if (e->earlier > 0 && gmtime_r(&first, &day) != NULL)
		g_string_append_printf(
			text, " This entry summarizes %llu similar ones since %d-%02d-%02d.",
			(unsigned long long)e->earlier + 1, day.tm_year + 1900, day.tm_mon + 1,
			day.tm_mday);
	json_t *sentence = json_string(text->str);

	(void)g_string_free(text, TRUE);
	return sentence;
}

static const char *unless_empty(const char *text)
{
	return text[0] == '\0' ? NULL : text;
}

/* Customers do not learn from where the operator's staff works. */
static bool shows_address(const Tm__AuditEntry *e, enum admin_right right)
{
	return right == ADMIN_ALL || e->kind == TM__AUDIT_ENTRY__KIND__OWN_CHANGE ||
	       (right == ADMIN_DOMAIN && strcmp(e->role, "domain-admin") == 0);
}

json_t *audit_entry_json(const Tm__AuditEntry *e, enum admin_right right)
{
	const char *other = e->kind == TM__AUDIT_ENTRY__KIND__READING ? "reading" : "change";
	json_t *person = audit_person_json(e->by);

	return json_pack("{s:I, s:s, s:o, s:o, s:s?, s:s?, s:s?, s:s?, s:I}", "time",
			 (json_int_t)audit_id_seconds(e->id), "kind",
			 e->kind == TM__AUDIT_ENTRY__KIND__RESET ? "reset" : other, "text",
			 entry_sentence(e, json_string_value(person)), "by", person, "role",
			 unless_empty(e->role), "address",
			 shows_address(e, right) ? unless_empty(e->address) : NULL, "account",
			 unless_empty(e->account), "domain", unless_empty(e->domain), "count",
			 (json_int_t)e->earlier + 1);
}
