#include "server/users/ldap_lookup.h"

#include "server/users/ldap_entry.h"
#include "server/users/ldap_filter.h"
#include "storage/base/idna.h"

#include <assert.h>
#include <string.h>
#include <time.h>

enum { GROUP_ENTRIES_MAX = 1000 };

#define DISABLED_TEXT "This account is disabled"
#define EXPIRED_TEXT  "The password has expired"

struct entry_lookup {
	struct ldap_link *link;
	const struct ldap_options *options;
	const struct ask *question;
	struct ldap_finding *finding;
	LDAPMessage *entry;
	char *dn;
};

void ldap_finding_clear(struct ldap_finding *f)
{
	g_free(f->name);
	g_strfreev(f->groups);
	*f = (struct ldap_finding){ .said = USERS_UNAVAILABLE, .quota = quota_all(QUOTA_PRESET) };
}

static int conclude_lookup(const struct entry_lookup *k, enum users_said said, const char *why)
{
	k->finding->said = said;
	k->finding->why = why;
	return LDAP_SUCCESS;
}

/* ---- passwords ---- */

/* Active Directory reports these reasons only for the correct password. It reports a lockout (775)
 * for any password, so that remains a plain failure. */
static int explain_failed_bind(const struct entry_lookup *k)
{
	static const struct {
		const char *code;
		enum users_said said;
		const char *why;
	} reasons[] = {
		{ ", data 530,", USERS_BLOCKED, "This account may not log in at this time" },
		{ ", data 531,", USERS_BLOCKED, "This account may not log in to this server" },
		{ ", data 532,", USERS_EXPIRED, EXPIRED_TEXT },
		{ ", data 533,", USERS_BLOCKED, DISABLED_TEXT },
		{ ", data 701,", USERS_BLOCKED, DISABLED_TEXT },
		{ ", data 773,", USERS_EXPIRED, EXPIRED_TEXT },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(reasons); i++)
		if (strstr(ldap_link_failure(k->link), reasons[i].code) != NULL)
			return conclude_lookup(k, reasons[i].said, reasons[i].why);
	return conclude_lookup(k, USERS_NO, NULL);
}

/* Only the correct password reveals that an account is disabled. */
static int verify_by_bind(const struct entry_lookup *k)
{
	bool is_disabled = k->finding->is_disabled;
	int rc = ldap_link_bind(k->link, k->dn, ask_secret(k->question));

	if (rc == LDAP_SUCCESS)
		return is_disabled ? conclude_lookup(k, USERS_BLOCKED, DISABLED_TEXT)
				   : conclude_lookup(k, USERS_YES, NULL);
	if (rc == LDAP_INVALID_CREDENTIALS || rc == LDAP_INAPPROPRIATE_AUTH ||
	    rc == LDAP_CONSTRAINT_VIOLATION || (rc > 0 && is_disabled))
		return explain_failed_bind(k);
	return rc;
}

/* An unknown name costs a bind too, or the response time would reveal which names exist. */
static int refuse_unknown_user(const struct entry_lookup *k)
{
	if (k->question->about == USERS_PASSWORD) {
		g_autofree char *dn =
			g_strconcat("cn=tidemark-unknown-user,", k->options->base, NULL);
		int rc = ldap_link_bind(k->link, dn, span_str("unknown"));

		if (rc < 0)
			return rc;
	}
	return conclude_lookup(k, USERS_NO, NULL);
}

/* ---- the quota and the groups ---- */

static int search_groups(const struct entry_lookup *k)
{
	const struct ldap_options *o = k->options;
	g_autofree char *uid = ldap_entry_text(ldap_link_handle(k->link), k->entry, "uid");
	g_autofree char *filter =
		ldap_filter_for_groups(o->group_filter, k->dn, uid == NULL ? "" : uid);
	const struct ldap_query query = { o->group_base != NULL ? o->group_base : o->base, filter,
					  (const char *[]){ "cn", NULL }, GROUP_ENTRIES_MAX };
	LDAPMessage *entries = NULL;

	assert(filter != NULL);
	int rc = ldap_link_search(k->link, &query, &entries);

	if (rc == LDAP_SIZELIMIT_EXCEEDED) {
		k->finding->flaw = "the user has more groups than a search returns";
		rc = LDAP_SUCCESS;
	}
	if (rc == LDAP_SUCCESS)
		k->finding->groups = ldap_entry_group_names(ldap_link_handle(k->link), entries);
	(void)ldap_msgfree(entries);
	return rc;
}

static int read_settings(const struct entry_lookup *k)
{
	const char *attribute = k->options->quota_attribute;

	if (attribute != NULL &&
	    !ldap_entry_quota(ldap_link_handle(k->link), k->entry, attribute, &k->finding->quota))
		k->finding->flaw = "the quota is invalid, and is ignored";
	return k->options->group_filter == NULL ? LDAP_SUCCESS : search_groups(k);
}

/* ---- the user's entry ---- */

/* The account exists, so its mail is deferred instead of rejected. */
static int refuse_flawed_entry(const struct entry_lookup *k, const char *flaw)
{
	k->finding->flaw = flaw;
	if (k->question->about == USERS_NAME)
		return conclude_lookup(k, USERS_UNAVAILABLE, NULL);
	if (k->question->about == USERS_ACCESS)
		return conclude_lookup(k, USERS_BLOCKED,
				       "This account's directory entry is invalid");
	return conclude_lookup(k, USERS_NO, NULL);
}

static int answer_from_entries(struct entry_lookup *k, LDAPMessage *entries, bool has_more)
{
	LDAP *handle = ldap_link_handle(k->link);

	k->entry = ldap_first_entry(handle, entries);
	if (has_more || ldap_count_entries(handle, entries) > 1)
		return refuse_flawed_entry(k, "several entries match ldap.filter");
	if (k->entry == NULL)
		return refuse_unknown_user(k);
	k->dn = ldap_get_dn(handle, k->entry);
	k->finding->name = ldap_entry_text(handle, k->entry, k->options->name_attribute);
	if (k->dn == NULL || k->dn[0] == '\0' || k->finding->name == NULL)
		return refuse_flawed_entry(k, "the entry has no readable ldap.name-attribute");
	k->finding->is_disabled = ldap_entry_is_disabled(handle, k->entry, time(NULL));
	if (k->question->about == USERS_PASSWORD)
		return verify_by_bind(k);
	if (k->question->about == USERS_ACCESS && k->finding->is_disabled)
		return conclude_lookup(k, USERS_BLOCKED, DISABLED_TEXT);
	k->finding->said = USERS_YES;
	return k->question->wants_quota ? read_settings(k) : LDAP_SUCCESS;
}

/* An empty password makes a bind anonymous, and some servers end a password at a NUL. */
static bool can_bind_with(struct span password)
{
	return password.bytes > 0 && memchr(password.at, '\0', password.bytes) == NULL;
}

static int search_user(const struct entry_lookup *k, const char *name, LDAPMessage **ret)
{
	const struct ldap_options *o = k->options;
	const char *const attributes[] = { LDAP_STATUS_ATTRIBUTES, "uid", o->name_attribute,
					   o->quota_attribute, NULL };
	g_autofree char *filter = ldap_filter_for_user(o->filter, name);

	assert(filter != NULL);
	return ldap_link_search(k->link, &(struct ldap_query){ o->base, filter, attributes, 2 },
				ret);
}

/* Only a password is asked for under a single spelling of its domain, and `mail` must be ASCII. */
static int search_either_spelling(const struct entry_lookup *k, LDAPMessage **ret)
{
	const char *name = k->question->account;
	g_autofree char *ascii = idna_address_to_ascii(name);
	int rc = search_user(k, name, ret);

	if (rc != LDAP_SUCCESS || k->question->about != USERS_PASSWORD ||
	    strcmp(ascii, name) == 0 || ldap_first_entry(ldap_link_handle(k->link), *ret) != NULL)
		return rc;
	(void)ldap_msgfree(g_steal_pointer(ret));
	return search_user(k, ascii, ret);
}

int ldap_lookup(struct ldap_link *link, const struct ldap_options *o, const struct ask *q,
		struct ldap_finding *ret)
{
	struct entry_lookup k = { .link = link, .options = o, .question = q, .finding = ret };
	LDAPMessage *entries = NULL;

	assert(q->about != USERS_TOKEN);
	if (q->about == USERS_PASSWORD && !can_bind_with(ask_secret(q)))
		return conclude_lookup(&k, USERS_NO, NULL);
	int rc = search_either_spelling(&k, &entries);

	if (rc == LDAP_SUCCESS || rc == LDAP_SIZELIMIT_EXCEEDED)
		rc = answer_from_entries(&k, entries, rc == LDAP_SIZELIMIT_EXCEEDED);
	else if (rc == LDAP_FILTER_ERROR) /* an empty part of the name, between two wildcards */
		rc = refuse_unknown_user(&k);
	ldap_memfree(k.dn);
	(void)ldap_msgfree(entries);
	if (rc != LDAP_SUCCESS)
		ldap_finding_clear(ret);
	return rc;
}
