#include "server/users/ldap_identity.h"

#include "server/users/ldap_addresses.h"
#include "server/users/ldap_entry.h"
#include "server/users/ldap_filter.h"
#include "storage/base/account_binding.h"

#include <assert.h>
#include <string.h>
#include <time.h>

enum { FOUND_ENTRIES_MAX = 500 };

/* An attribute with several values identifies nothing. */
static char *id_in_attribute(LDAP *handle, LDAPMessage *entry, const char *attribute)
{
	struct berval **values = ldap_get_values_len(handle, entry, attribute);
	GString *id = g_string_ascii_down(g_string_append_c(g_string_new(attribute), '/'));

	for (size_t i = 0; ldap_count_values_len(values) == 1 && i < values[0]->bv_len; i++) {
		char c = values[0]->bv_val[i];

		if (g_ascii_islower(c) || g_ascii_isdigit(c) || c == '-')
			g_string_append_c(id, c);
		else
			g_string_append_printf(id, "\\%02x", (unsigned char)c);
	}
	ldap_value_free_len(values);
	return g_string_free(id, !binding_is_entry_id(id->str));
}

char *ldap_identity_of(LDAP *handle, LDAPMessage *entry, const struct ldap_options *o)
{
	char *id = id_in_attribute(handle, entry,
				   o->id_attribute != NULL ? o->id_attribute : "objectGUID");

	if (id == NULL && o->id_attribute == NULL)
		id = id_in_attribute(handle, entry, "entryUUID");
	return id != NULL ? id : g_strdup("");
}

static bool shows_attribute(LDAP *handle, LDAPMessage *entry, const char *attribute)
{
	struct berval **values = ldap_get_values_len(handle, entry, attribute);
	bool is_shown = values != NULL;

	ldap_value_free_len(values);
	return is_shown;
}

/* ---- searches ---- */

static void append_id_term(GString *terms, const char *id)
{
	const char *slash = strchr(id, '/');

	assert(binding_is_entry_id(id));
	g_string_append_printf(terms, "(%.*s=%s)", (int)(slash - id), id, slash + 1);
}

char *ldap_identity_filter(const struct ldap_options *o, const char *id)
{
	g_autoptr(GString) term = g_string_new(NULL);

	append_id_term(term, id);
	g_autofree char *users = ldap_filter_with_condition(o->filter, term->str);

	return g_strconcat("(&", term->str, users, ")", NULL);
}

static void append_name_term(GString *terms, const struct ldap_options *o, const char *name)
{
	g_autofree char *filter = ldap_filter_for_user(o->filter, name);

	assert(filter != NULL);
	g_string_append(terms, filter);
}

static void take_user_entry(struct entry_list *found, LDAP *handle, LDAPMessage *entry,
			    const struct ldap_options *o)
{
	g_autofree char *id = ldap_identity_of(handle, entry, o);
	g_autofree char *name = ldap_entry_text(handle, entry, o->name_attribute);

	if (name == NULL || entry_list_find(found, id) != NULL)
		return;
	struct user_entry *e = entry_list_add(found, id, name);

	e->addresses = ldap_addresses_of(handle, entry, o);
	e->is_disabled = ldap_entry_is_disabled(handle, entry, time(NULL));
	e->hides_status = shows_attribute(handle, entry, "objectGUID") &&
			  !shows_attribute(handle, entry, "userAccountControl");
}

/* Adds the entries that match one of the terms, and empties `terms`. */
static int search_for_terms(struct ldap_link *link, const struct ldap_options *o, GString *terms,
			    struct entry_list *found)
{
	if (terms->len == 0)
		return LDAP_SUCCESS;
	g_autofree const char **attributes = ldap_addresses_request(
		o, (const char *[]){ LDAP_STATUS_ATTRIBUTES, LDAP_ID_ATTRIBUTES(o), NULL });
	g_autofree char *filter = g_strconcat("(|", terms->str, ")", NULL);
	LDAPMessage *entries = NULL;
	int rc = ldap_link_search(
		link, &(struct ldap_query){ o->base, filter, attributes, FOUND_ENTRIES_MAX },
		&entries);

	if (rc == LDAP_SUCCESS)
		for (LDAPMessage *entry = ldap_first_entry(ldap_link_handle(link), entries);
		     entry != NULL; entry = ldap_next_entry(ldap_link_handle(link), entry))
			take_user_entry(found, ldap_link_handle(link), entry, o);
	(void)ldap_msgfree(entries);
	g_string_truncate(terms, 0);
	return rc;
}

/* Adds the users whose names are no longer those in `wanted`. */
static int search_missing_ids(struct ldap_link *link, const struct ldap_options *o,
			      const struct entry_list *wanted, struct entry_list *found)
{
	g_autoptr(GString) terms = g_string_new(NULL);
	struct entry_list *moved = entry_list_new();

	for (size_t i = 0; i < wanted->entries->len; i++) {
		const char *id = entry_list_at(wanted, i)->id;

		if (id[0] != '\0' && entry_list_find(found, id) == NULL)
			append_id_term(terms, id);
	}
	int rc = search_for_terms(link, o, terms, moved);

	for (size_t i = 0; i < moved->entries->len; i++)
		append_name_term(terms, o, entry_list_at(moved, i)->name);
	entry_list_unref(&moved);
	return rc == LDAP_SUCCESS ? search_for_terms(link, o, terms, found) : rc;
}

int ldap_identity_read(struct ldap_link *link, const struct ldap_options *o,
		       const struct entry_list *wanted, struct entry_list **ret)
{
	g_autoptr(GString) terms = g_string_new(NULL);

	*ret = entry_list_new();
	for (size_t i = 0; i < wanted->entries->len; i++)
		append_name_term(terms, o, entry_list_at(wanted, i)->name);
	int rc = search_for_terms(link, o, terms, *ret);

	/* One unusual name must not keep the other entries from being read. */
	if (rc == LDAP_SUCCESS || rc == LDAP_FILTER_ERROR || rc == LDAP_SIZELIMIT_EXCEEDED)
		rc = search_missing_ids(link, o, wanted, *ret);
	return rc;
}

int ldap_identity_has_any(struct ldap_link *link, const struct ldap_options *o,
			  const struct entry_list *wanted, bool *ret)
{
	g_autoptr(GString) filter = g_string_new("(|");
	LDAPMessage *entries = NULL;

	assert(wanted->entries->len > 0);
	for (size_t i = 0; i < wanted->entries->len; i++)
		append_id_term(filter, entry_list_at(wanted, i)->id);
	g_string_append_c(filter, ')');
	const struct ldap_query query = { o->base, filter->str,
					  (const char *[]){ LDAP_NO_ATTRS, NULL }, 1 };
	int rc = ldap_link_search(link, &query, &entries);

	*ret = rc == LDAP_SIZELIMIT_EXCEEDED ||
	       (rc == LDAP_SUCCESS && ldap_first_entry(ldap_link_handle(link), entries) != NULL);
	(void)ldap_msgfree(entries);
	return *ret ? LDAP_SUCCESS : rc;
}
