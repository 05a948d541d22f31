#include "server/users/ldap_addresses.h"

#include "server/users/ldap_entry.h"
#include "server/users/ldap_filter.h"
#include "server/users/ldap_identity.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

enum { CANDIDATES_MAX = 20 };

#define SMTP_PREFIX "smtp:"

/* ---- one entry ---- */

const char **ldap_addresses_request(const struct ldap_options *o, const char *const *attributes)
{
	GPtrArray *all = g_ptr_array_new();

	for (; *attributes != NULL; attributes++)
		g_ptr_array_add(all, (char *)(uintptr_t)*attributes);
	g_ptr_array_add(all, (char *)(uintptr_t)o->name_attribute);
	for (size_t i = 0; i < o->address_attribute_count; i++)
		g_ptr_array_add(all, (char *)(uintptr_t)o->address_attributes[i]);
	g_ptr_array_add(all, NULL);
	return (const char **)g_ptr_array_free(all, FALSE);
}

/* Returns the text in the case and form of account names, for g_free(). */
static char *fold_address(const char *text, size_t bytes)
{
	g_autofree char *lower = g_utf8_strdown(text, (gssize)bytes);

	return g_utf8_normalize(lower, -1, G_NORMALIZE_NFC);
}

static void add_values(GPtrArray *all, LDAP *handle, LDAPMessage *entry, const char *attribute,
		       bool are_names)
{
	struct berval **values = ldap_get_values_len(handle, entry, attribute);

	for (struct berval **v = values; v != NULL && *v != NULL; v++) {
		if ((*v)->bv_len == 0 || !g_utf8_validate_len((*v)->bv_val, (*v)->bv_len, NULL))
			continue;
		g_autofree char *value = fold_address((*v)->bv_val, (*v)->bv_len);
		bool has_prefix = !are_names && g_str_has_prefix(value, SMTP_PREFIX);
		const char *address = has_prefix ? value + strlen(SMTP_PREFIX) : value;

		if ((are_names || (strchr(address, '@') != NULL && strchr(address, ':') == NULL)) &&
		    !g_ptr_array_find_with_equal_func(all, address, g_str_equal, NULL))
			g_ptr_array_add(all, g_strdup(address));
	}
	ldap_value_free_len(values);
}

static void add_addresses(GPtrArray *all, LDAP *handle, LDAPMessage *entry,
			  const struct ldap_options *o)
{
	for (size_t i = 0; i < o->address_attribute_count; i++)
		add_values(all, handle, entry, o->address_attributes[i], false);
}

char **ldap_addresses_of(LDAP *handle, LDAPMessage *entry, const struct ldap_options *o)
{
	GPtrArray *all = g_ptr_array_new();

	add_values(all, handle, entry, o->name_attribute, true);
	add_addresses(all, handle, entry, o);
	g_ptr_array_add(all, NULL);
	return (char **)g_ptr_array_free(all, FALSE);
}

/* Directories match loosely, such as without accents, so a search's result is no proof. */
static bool has_address(LDAP *handle, LDAPMessage *entry, const struct ldap_options *o,
			const char *address)
{
	g_autoptr(GPtrArray) all = g_ptr_array_new_with_free_func(g_free);

	add_addresses(all, handle, entry, o);
	return g_ptr_array_find_with_equal_func(all, address, g_str_equal, NULL);
}

/* Returns NULL if the entry has no name. */
static char *folded_name(LDAP *handle, LDAPMessage *entry, const struct ldap_options *o)
{
	g_autofree char *text = ldap_entry_text(handle, entry, o->name_attribute);

	return text == NULL ? NULL : fold_address(text, strlen(text));
}

/* ---- the owner of an address ---- */

LDAPMessage *ldap_addresses_entry_named(LDAP *handle, LDAPMessage *entries,
					const struct ldap_options *o, const char *name)
{
	LDAPMessage *found = NULL;

	for (LDAPMessage *entry = ldap_first_entry(handle, entries); entry != NULL;
	     entry = ldap_next_entry(handle, entry)) {
		g_autofree char *own = folded_name(handle, entry, o);

		if (g_strcmp0(own, name) != 0)
			continue;
		if (found != NULL)
			return NULL;
		found = entry;
	}
	return found;
}

static char *filter_for_address(const struct ldap_options *o, const char *address)
{
	g_autofree char *value = ldap_filter_escape(span_str(address));
	GString *filter = g_string_new(NULL);

	g_string_printf(filter, "(|(%s=%s)", o->name_attribute, value);
	for (size_t i = 0; i < o->address_attribute_count; i++)
		g_string_append_printf(filter, "(%s=%s)(%s=" SMTP_PREFIX "%s)",
				       o->address_attributes[i], value, o->address_attributes[i],
				       value);
	return g_string_free(g_string_append_c(filter, ')'), FALSE);
}

/* Returns the filter for those of the candidates that are users, or NULL if none has a name. */
static char *filter_for_users(LDAP *handle, LDAPMessage *candidates, const struct ldap_options *o,
			      const char *address_filter)
{
	g_autoptr(GString) users = g_string_new(NULL);

	for (LDAPMessage *entry = ldap_first_entry(handle, candidates); entry != NULL;
	     entry = ldap_next_entry(handle, entry)) {
		g_autofree char *name = ldap_entry_text(handle, entry, o->name_attribute);
		g_autofree char *user = name == NULL ? NULL : ldap_filter_for_user(o->filter, name);

		if (user != NULL)
			g_string_append(users, user);
	}
	return users->len == 0 ? NULL : g_strdup_printf("(&%s(|%s))", address_filter, users->str);
}

static struct ldap_owner choose_owner(LDAP *handle, LDAPMessage *users,
				      const struct ldap_options *o, const char *address)
{
	LDAPMessage *owner = NULL;
	size_t count = 0;

	for (LDAPMessage *entry = ldap_first_entry(handle, users); entry != NULL;
	     entry = ldap_next_entry(handle, entry)) {
		g_autofree char *name = folded_name(handle, entry, o);

		if (name != NULL && strcmp(name, address) == 0) {
			owner = entry;
			count = 1;
			break;
		}
		if (name != NULL && has_address(handle, entry, o, address) && count++ == 0)
			owner = entry;
	}
	if (count != 1)
		return (struct ldap_owner){ .is_ambiguous = count > 1 };
	return (struct ldap_owner){ .name = folded_name(handle, owner, o),
				    .id = ldap_identity_of(handle, owner, o) };
}

int ldap_addresses_find_owner(struct ldap_link *link, const struct ldap_options *o,
			      const char *address, struct ldap_owner *ret)
{
	g_autofree const char **attributes =
		ldap_addresses_request(o, (const char *[]){ LDAP_ID_ATTRIBUTES(o), NULL });
	g_autofree char *address_filter = filter_for_address(o, address);
	g_autofree char *user_filter = NULL;
	struct ldap_query query = { o->base, address_filter, attributes, CANDIDATES_MAX };
	LDAPMessage *candidates = NULL, *users = NULL;

	assert(o->address_attribute_count > 0);
	*ret = (struct ldap_owner){ 0 };
	int rc = ldap_link_search(link, &query, &candidates);

	if (rc == LDAP_SUCCESS)
		user_filter =
			filter_for_users(ldap_link_handle(link), candidates, o, address_filter);
	if (user_filter != NULL) {
		query.filter = user_filter;
		rc = ldap_link_search(link, &query, &users);
		if (rc == LDAP_SUCCESS)
			*ret = choose_owner(ldap_link_handle(link), users, o, address);
	}
	(void)ldap_msgfree(candidates);
	(void)ldap_msgfree(users);
	ret->is_ambiguous = ret->is_ambiguous || rc == LDAP_SIZELIMIT_EXCEEDED;
	return rc == LDAP_SIZELIMIT_EXCEEDED || rc == LDAP_FILTER_ERROR ? LDAP_SUCCESS : rc;
}
