#include "server/users/ldap_groups.h"

#include "server/users/ldap_entry.h"
#include "server/users/ldap_filter.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

enum { GROUPS_MAX = 1000, LEVELS_MAX = 20, GROUPS_PER_SEARCH = 50 };
enum { SID_HEADER_BYTES = 8 };

struct group_search {
	struct ldap_link *link;
	const struct ldap_options *options;
	GPtrArray *dns; /* each once, in the order of their discovery */
	GPtrArray *names;
	bool is_incomplete;
};

/* ---- the primary group ---- */

static bool read_id(LDAP *handle, LDAPMessage *user, const char *attribute, uint32_t *ret)
{
	g_autofree char *text = ldap_entry_text(handle, user, attribute);
	guint64 id = 0;

	if (text == NULL || !g_ascii_string_to_unsigned(text, 10, 0, UINT32_MAX, &id, NULL))
		return false;
	*ret = (uint32_t)id;
	return true;
}

/* The group's SID is the user's, with primaryGroupID as its last four bytes (MS-DTYP 2.4.2.2).
 * Returns NULL outside Active Directory. */
static char *condition_for_sid(LDAP *handle, LDAPMessage *user)
{
	struct berval **values = ldap_get_values_len(handle, user, "objectSid");
	const struct berval *sid = values == NULL ? NULL : values[0];
	char *condition = NULL;
	uint32_t id;

	if (sid != NULL && sid->bv_len >= SID_HEADER_BYTES + sizeof(id) &&
	    read_id(handle, user, "primaryGroupID", &id)) {
		id = GUINT32_TO_LE(id);
		g_autofree char *domain =
			ldap_filter_escape(span_of(sid->bv_val, sid->bv_len - sizeof(id)));
		g_autofree char *group = ldap_filter_escape(span_of((const char *)&id, sizeof(id)));

		condition = g_strdup_printf("(objectSid=%s%s)", domain, group);
	}
	ldap_value_free_len(values);
	return condition;
}

/* Returns the filter for g_free(), or NULL if the user has no primary group. */
static char *filter_for_primary_group(const struct group_search *s, LDAPMessage *user)
{
	LDAP *handle = ldap_link_handle(s->link);
	g_autofree char *condition = condition_for_sid(handle, user);
	uint32_t id;

	if (condition == NULL && read_id(handle, user, "gidNumber", &id))
		condition = g_strdup_printf("(&(objectClass=posixGroup)(gidNumber=%u))", id);
	return condition == NULL ? NULL
				 : ldap_filter_with_condition(s->options->group_filter, condition);
}

/* ---- the searches ---- */

static void add_group(struct group_search *s, LDAPMessage *entry)
{
	LDAP *handle = ldap_link_handle(s->link);
	char *dn = ldap_get_dn(handle, entry);
	bool is_new =
		dn != NULL && !g_ptr_array_find_with_equal_func(s->dns, dn, g_str_equal, NULL);

	if (is_new && s->dns->len == GROUPS_MAX) {
		s->is_incomplete = true;
	} else if (is_new) {
		char *name = ldap_entry_text(handle, entry, "cn");

		g_ptr_array_add(s->dns, g_strdup(dn));
		if (name != NULL)
			g_ptr_array_add(s->names, g_strdelimit(name, " ", '-'));
	}
	ldap_memfree(dn);
}

static int add_matches(struct group_search *s, const char *filter)
{
	const struct ldap_options *o = s->options;
	const struct ldap_query query = { o->group_base != NULL ? o->group_base : o->base, filter,
					  (const char *[]){ "cn", NULL }, GROUPS_MAX };
	LDAPMessage *entries = NULL;

	assert(filter != NULL);
	int rc = ldap_link_search(s->link, &query, &entries);

	if (rc == LDAP_SIZELIMIT_EXCEEDED) {
		s->is_incomplete = true;
		rc = LDAP_SUCCESS;
	}
	for (LDAPMessage *entry = rc == LDAP_SUCCESS
					  ? ldap_first_entry(ldap_link_handle(s->link), entries)
					  : NULL;
	     entry != NULL; entry = ldap_next_entry(ldap_link_handle(s->link), entry))
		add_group(s, entry);
	(void)ldap_msgfree(entries);
	return rc;
}

/* A group has no uid, so its DN stands for %U too, which matches no memberUid. */
static int add_parents(struct group_search *s, unsigned first, unsigned end)
{
	g_autoptr(GString) filter = g_string_new("(|");

	for (unsigned i = first; i < end; i++) {
		const char *dn = s->dns->pdata[i];
		g_autofree char *one = ldap_filter_for_groups(s->options->group_filter, dn, dn);

		g_string_append(filter, one);
	}
	return add_matches(s, g_string_append_c(filter, ')')->str);
}

/* Each group is expanded once, so a cycle ends. */
static int add_ancestors(struct group_search *s)
{
	unsigned expanded = 0;
	int rc = LDAP_SUCCESS;

	for (unsigned level = 0; rc == LDAP_SUCCESS && level < LEVELS_MAX; level++)
		for (unsigned end = s->dns->len; rc == LDAP_SUCCESS && expanded < end;) {
			unsigned first = expanded;

			expanded = MIN(first + GROUPS_PER_SEARCH, end);
			rc = add_parents(s, first, expanded);
		}
	s->is_incomplete = s->is_incomplete || expanded < s->dns->len;
	return rc;
}

int ldap_groups_find(struct ldap_link *link, const struct ldap_options *o, LDAPMessage *user,
		     const char *dn, struct ldap_groups *ret)
{
	g_autoptr(GPtrArray) dns = g_ptr_array_new_with_free_func(g_free);
	g_autoptr(GPtrArray) names = g_ptr_array_new_with_free_func(g_free);
	struct group_search s = { .link = link, .options = o, .dns = dns, .names = names };
	g_autofree char *uid = ldap_entry_text(ldap_link_handle(link), user, "uid");
	g_autofree char *direct =
		ldap_filter_for_groups(o->group_filter, dn, uid == NULL ? "" : uid);
	g_autofree char *primary = o->indirect_groups ? filter_for_primary_group(&s, user) : NULL;
	int rc = add_matches(&s, direct);

	if (rc == LDAP_SUCCESS && primary != NULL)
		rc = add_matches(&s, primary);
	if (rc == LDAP_SUCCESS && o->indirect_groups)
		rc = add_ancestors(&s);
	if (rc != LDAP_SUCCESS)
		return rc;
	g_ptr_array_add(names, NULL);
	*ret = (struct ldap_groups){ (char **)g_ptr_array_steal(names, NULL), s.is_incomplete };
	return rc;
}
