#include "server/users/ldap_filter.h"

#include <glib.h>
#include <ldap.h>
#include <string.h>

struct variable {
	char letter; /* '\0' ends a list */
	bool names_user;
	struct span value;
};

static void append_escaped(GString *filter, struct span value)
{
	for (size_t i = 0; i < value.bytes; i++)
		if (g_ascii_isalnum(value.at[i]))
			g_string_append_c(filter, value.at[i]);
		else
			g_string_append_printf(filter, "\\%02x", (unsigned char)value.at[i]);
}

char *ldap_filter_escape(struct span value)
{
	GString *text = g_string_new(NULL);

	append_escaped(text, value);
	return g_string_free(text, FALSE);
}

static char *fill_pattern(const char *pattern, const struct variable *variables)
{
	GString *filter = g_string_new(NULL);
	bool names_user = false;

	for (const char *at = pattern; *at != '\0'; at++) {
		const struct variable *p = variables;

		if (*at != '%' || *++at == '%') {
			g_string_append_c(filter, *at);
			continue;
		}
		while (p->letter != '\0' && p->letter != *at)
			p++;
		if (p->letter == '\0')
			return g_string_free(filter, TRUE);
		append_escaped(filter, p->value);
		names_user = names_user || p->names_user;
	}
	if (strchr(pattern, '(') == NULL)
		g_string_append_c(g_string_prepend_c(filter, '('), ')');
	return g_string_free(filter, !names_user);
}

char *ldap_filter_for_user(const char *pattern, const char *name)
{
	const char *at = strrchr(name, '@');
	const struct variable variables[] = {
		{ 'u', true, span_str(name) },
		{ 'n', true, at == NULL ? span_str(name) : span_of(name, (size_t)(at - name)) },
		{ 'd', false, span_str(at == NULL ? "" : at + 1) },
		{ 0 },
	};

	return fill_pattern(pattern, variables);
}

char *ldap_filter_for_groups(const char *pattern, const char *dn, const char *uid)
{
	const struct variable variables[] = {
		{ 'D', true, span_str(dn) },
		{ 'U', true, span_str(uid) },
		{ 0 },
	};

	return fill_pattern(pattern, variables);
}

char *ldap_filter_with_condition(const char *pattern, const char *condition)
{
	GString *filter = g_string_new(NULL);
	size_t item = 0; /* where the innermost item begins in `filter` */
	bool names_user = false;

	for (const char *at = pattern; *at != '\0'; at++) {
		if (*at == '(')
			item = filter->len;
		if (*at == '%' && *++at != '%')
			names_user = true;
		g_string_append_c(filter, *at);
		if (names_user && (*at == ')' || at[1] == '\0')) {
			g_string_append(g_string_truncate(filter, item), condition);
			names_user = false;
		}
	}
	return g_string_free(filter, FALSE);
}

/* libldap has no public parser, but an assertion control encodes a filter without a connection. */
static const char *filter_syntax_flaw(char *filter)
{
	struct berval encoded = { 0 };
	LDAP *handle = NULL;

	if (ldap_initialize(&handle, NULL) != LDAP_SUCCESS)
		return "cannot be checked, because libldap does not start";
	int rc = ldap_create_assertion_control_value(handle, filter, &encoded);

	ber_memfree(encoded.bv_val);
	(void)ldap_unbind_ext(handle, NULL, NULL);
	return rc == LDAP_SUCCESS ? NULL : "is not a valid LDAP filter";
}

const char *ldap_filter_user_flaw(const char *pattern)
{
	g_autofree char *filter = ldap_filter_for_user(pattern, "joe@example.org");

	return filter == NULL ? "must contain %u or %n, and no other variable except %d and %%"
			      : filter_syntax_flaw(filter);
}

const char *ldap_filter_groups_flaw(const char *pattern)
{
	g_autofree char *filter = ldap_filter_for_groups(pattern, "uid=joe", "joe");

	return filter == NULL ? "must contain %D or %U, and no other variable except %%"
			      : filter_syntax_flaw(filter);
}
