#include "storage/base/account_binding.h"

#include "storage/base/limits.h"

#include <string.h>

const Tm__Binding *binding_or_empty(const Tm__Binding *b)
{
	static const Tm__Binding empty = TM__BINDING__INIT;

	return b == NULL ? &empty : b;
}

const Tm__Binding *account_binding(const Tm__AccountRow *row)
{
	return binding_or_empty(row->binding);
}

bool account_is_bound(const Tm__AccountRow *row)
{
	return account_binding(row)->entry[0] != '\0';
}

bool account_is_bindable(const Tm__AccountRow *row)
{
	return !account_is_bound(row) && !account_binding(row)->detached && row->n_verifiers == 0 &&
	       row->hash[0] == '\0';
}

bool account_is_external(const Tm__AccountRow *row)
{
	return account_is_bound(row) || account_is_bindable(row) ||
	       binding_has_departed(row->binding);
}

bool binding_has_departed(const Tm__Binding *b)
{
	return b != NULL && (b->disabled_by[0] != '\0' || b->removed_by[0] != '\0');
}

bool binding_may_lift(const char *reporter, const char *server, bool is_first)
{
	return reporter[0] == '\0' || is_first || strcmp(reporter, server) == 0;
}

bool binding_is_entry_id(const char *text)
{
	size_t attribute = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-.;");

	if (attribute == 0 || text[attribute] != '/' || strlen(text) > ACCOUNT_NAME_MAX_BYTES)
		return false;
	const char *at = text + attribute + 1;

	do {
		if (*at == '\\' && strspn(at + 1, "0123456789abcdef") >= 2)
			at += 3;
		else if ((*at >= 'a' && *at <= 'z') || (*at >= '0' && *at <= '9') || *at == '-')
			at++;
		else
			return false;
	} while (*at != '\0');
	return true;
}
