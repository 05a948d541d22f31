#include "server/users/ldap_lookup.h"

#include "server/users/ldap_addresses.h"
#include "server/users/ldap_entry.h"
#include "server/users/ldap_filter.h"
#include "server/users/ldap_groups.h"
#include "server/users/ldap_identity.h"
#include "storage/base/clock.h"
#include "storage/base/idna.h"

#include <assert.h>
#include <string.h>
#include <time.h>

enum { MATCHES_MAX = 10 };

#define DISABLED_TEXT "This account is disabled"
#define EXPIRED_TEXT  "The password has expired"

struct entry_lookup {
	struct ldap_link *link;
	const struct ldap_options *options;
	struct ldap_refusals *refusals;
	const struct ask *question;
	struct ldap_finding *finding;
	LDAPMessage *entry;
	char *dn;
};

void ldap_finding_clear(struct ldap_finding *f)
{
	g_free(f->name);
	g_free(f->id);
	entry_list_unref(&f->entries);
	g_strfreev(f->addresses);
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

/* Refuses a password without a failed bind as the user, which the directory would count. It costs a
 * bind all the same, or the response time would reveal which names exist. */
static int refuse_by_decoy(const struct entry_lookup *k)
{
	if (k->question->about == USERS_PASSWORD) {
		g_autofree char *dn =
			g_strconcat("cn=tidemark-unknown-user,", k->options->base, NULL);
		uint64_t began_ns = clock_boot_ns();
		bool is_expired = false;
		int rc = ldap_link_bind(k->link, dn, span_str("unknown"), &is_expired);

		if (rc < 0)
			return rc;
		ldap_refusals_imitate(k->refusals, began_ns);
	}
	return conclude_lookup(k, USERS_NO, NULL);
}

/* An empty password makes a bind anonymous, and some servers end a password at a NUL. */
static bool can_bind_with(struct span password)
{
	return password.bytes > 0 && memchr(password.at, '\0', password.bytes) == NULL;
}

/* Only the correct password reveals that an account is disabled. Any answer but "busy" and
 * "unavailable" is final, because the next server may not know of a lockout yet. */
static enum ldap_trial_end judge_bind(const struct entry_lookup *k, int rc, bool is_expired)
{
	if (rc < 0 || rc == LDAP_BUSY || rc == LDAP_UNAVAILABLE)
		return LDAP_TRIAL_UNANSWERED;
	if (rc == LDAP_SUCCESS && k->finding->is_disabled)
		(void)conclude_lookup(k, USERS_BLOCKED, DISABLED_TEXT);
	else if (rc == LDAP_SUCCESS)
		(void)conclude_lookup(k, USERS_YES, NULL);
	else if (is_expired)
		(void)conclude_lookup(k, USERS_EXPIRED, EXPIRED_TEXT);
	else
		(void)explain_failed_bind(k);
	if (k->finding->said != USERS_NO)
		return LDAP_TRIAL_ACCEPTED;
	return rc == LDAP_INVALID_CREDENTIALS &&
			       strstr(ldap_link_failure(k->link), ", data 775,") == NULL
		       ? LDAP_TRIAL_WRONG
		       : LDAP_TRIAL_REFUSED;
}

static int verify_by_bind(const struct entry_lookup *k)
{
	g_autofree char *state =
		ldap_entry_password_state(ldap_link_handle(k->link), k->entry, k->dn);
	struct span password = ask_secret(k->question);
	struct ldap_trial trial;
	bool is_expired = false;

	if (k->question->spares_directory || !can_bind_with(password) ||
	    !ldap_refusals_begin(k->refusals, state != NULL ? state : k->dn, password, &trial))
		return refuse_by_decoy(k);
	int rc = ldap_link_bind(k->link, k->dn, password, &is_expired);
	enum ldap_trial_end end = judge_bind(k, rc, is_expired);

	ldap_refusals_end(k->refusals, &trial,
			  end == LDAP_TRIAL_WRONG && state == NULL ? LDAP_TRIAL_REFUSED : end);
	return end == LDAP_TRIAL_UNANSWERED ? rc : LDAP_SUCCESS;
}

/* ---- the quota and the groups ---- */

static int search_groups(const struct entry_lookup *k)
{
	struct ldap_groups groups = { 0 };
	int rc = ldap_groups_find(k->link, k->options, k->entry, k->dn, &groups);

	k->finding->groups = groups.names;
	if (groups.is_incomplete)
		k->finding->flaw = "the user has too many groups, or they are nested too deeply";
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
	return refuse_by_decoy(k);
}

static int answer_from_entries(struct entry_lookup *k, LDAPMessage *entries, bool has_more)
{
	LDAP *handle = ldap_link_handle(k->link);
	bool are_several = ldap_count_entries(handle, entries) > 1;

	k->entry = are_several ? ldap_addresses_entry_named(handle, entries, k->options,
							    k->question->account)
			       : ldap_first_entry(handle, entries);
	if (has_more || (are_several && k->entry == NULL))
		return refuse_flawed_entry(k, "several entries match ldap.filter");
	if (k->entry == NULL)
		return refuse_by_decoy(k);
	k->dn = ldap_get_dn(handle, k->entry);
	k->finding->name = ldap_entry_text(handle, k->entry, k->options->name_attribute);
	if (k->dn == NULL || k->dn[0] == '\0' || k->finding->name == NULL)
		return refuse_flawed_entry(k, "the entry has no readable ldap.name-attribute");
	k->finding->addresses = ldap_addresses_of(handle, k->entry, k->options);
	k->finding->id = ldap_identity_of(handle, k->entry, k->options);
	k->finding->is_disabled = ldap_entry_is_disabled(handle, k->entry, time(NULL));
	if (k->question->about == USERS_PASSWORD)
		return verify_by_bind(k);
	if (k->question->about == USERS_ACCESS && k->finding->is_disabled)
		return conclude_lookup(k, USERS_BLOCKED, DISABLED_TEXT);
	k->finding->said = USERS_YES;
	return k->question->wants_quota ? read_settings(k) : LDAP_SUCCESS;
}

/* Frees `filter`, and replaces *entries. */
static int search_user(const struct entry_lookup *k, char *filter, LDAPMessage **entries)
{
	const struct ldap_options *o = k->options;
	const char *const wanted[] = { LDAP_STATUS_ATTRIBUTES, LDAP_PASSWORD_ATTRIBUTES,
				       LDAP_ID_ATTRIBUTES(o),  LDAP_GROUP_ATTRIBUTES,
				       o->quota_attribute,     NULL };
	g_autofree const char **attributes = ldap_addresses_request(o, wanted);

	assert(filter != NULL);
	(void)ldap_msgfree(g_steal_pointer(entries));
	int rc = ldap_link_search(
		k->link, &(struct ldap_query){ o->base, filter, attributes, MATCHES_MAX }, entries);

	g_free(filter);
	return rc;
}

static bool has_found_none(const struct entry_lookup *k, int rc, LDAPMessage *entries)
{
	return rc == LDAP_SUCCESS && ldap_first_entry(ldap_link_handle(k->link), entries) == NULL;
}

/* Only a password is asked for under a single spelling of its domain, and `mail` must be ASCII. The
 * search by id takes the place of the padding, so that it reveals no account. */
static int search_for_question(const struct entry_lookup *k, LDAPMessage **ret)
{
	const struct ask *q = k->question;
	const char *pattern = k->options->filter;
	g_autofree char *ascii = idna_address_to_ascii(q->account);
	const char *name = q->account;
	int rc = search_user(k, ldap_filter_for_user(pattern, name), ret);

	if (q->about != USERS_PASSWORD)
		return rc;
	if (strcmp(ascii, name) != 0 && has_found_none(k, rc, *ret)) {
		name = ascii;
		rc = search_user(k, ldap_filter_for_user(pattern, name), ret);
	}
	if (q->bound_entry != NULL && has_found_none(k, rc, *ret))
		return search_user(k, ldap_identity_filter(k->options, q->bound_entry), ret);
	if (q->pads_search && rc == LDAP_SUCCESS)
		return search_user(k, ldap_filter_for_user(pattern, name), ret);
	return rc;
}

static int find_address_owner(const struct entry_lookup *k)
{
	struct ldap_owner owner;
	int rc = ldap_addresses_find_owner(k->link, k->options, k->question->account, &owner);

	k->finding->name = owner.name;
	k->finding->id = owner.id;
	if (owner.is_ambiguous)
		k->finding->flaw = "several users have this address";
	else if (rc == LDAP_SUCCESS)
		k->finding->said = owner.name != NULL ? USERS_YES : USERS_NO;
	return rc;
}

static int read_wanted_entries(const struct entry_lookup *k)
{
	int rc = ldap_identity_read(k->link, k->options, k->question->wanted, &k->finding->entries);

	if (rc != LDAP_SUCCESS) {
		ldap_finding_clear(k->finding);
		return rc;
	}
	return conclude_lookup(k, USERS_YES, NULL);
}

int ldap_lookup(struct ldap_link *link, const struct ldap_options *o,
		struct ldap_refusals *refusals, const struct ask *q, struct ldap_finding *ret)
{
	struct entry_lookup k = {
		.link = link, .options = o, .refusals = refusals, .question = q, .finding = ret
	};
	LDAPMessage *entries = NULL;

	assert(q->about != USERS_TOKEN);
	if (q->about == USERS_ENTRIES)
		return read_wanted_entries(&k);
	if (q->about == USERS_ADDRESS)
		return find_address_owner(&k);
	int rc = search_for_question(&k, &entries);

	if (rc == LDAP_SUCCESS || rc == LDAP_SIZELIMIT_EXCEEDED)
		rc = answer_from_entries(&k, entries, rc == LDAP_SIZELIMIT_EXCEEDED);
	else if (rc == LDAP_FILTER_ERROR) /* an empty part of the name, between two wildcards */
		rc = refuse_by_decoy(&k);
	ldap_memfree(k.dn);
	(void)ldap_msgfree(entries);
	if (rc != LDAP_SUCCESS)
		ldap_finding_clear(ret);
	return rc;
}
