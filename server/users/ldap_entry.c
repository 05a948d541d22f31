#include "server/users/ldap_entry.h"

#include "server/users/userdb_quota.h"

#include <glib.h>
#include <string.h>

enum { ACCOUNT_DISABLED_BIT = 2, SECONDS_PER_DAY = 86400, WINDOWS_TICKS_PER_SECOND = 10000000 };

#define WINDOWS_SECONDS_BEFORE_1970 INT64_C(11644473600)
#define PERMANENT_LOCK_TIME         "000001010000Z"

char *ldap_entry_text(LDAP *handle, LDAPMessage *entry, const char *attribute)
{
	struct berval **values = ldap_get_values_len(handle, entry, attribute);
	const struct berval *first = values == NULL ? NULL : values[0];
	char *text = NULL;

	if (first != NULL && first->bv_len > 0 &&
	    g_utf8_validate_len(first->bv_val, first->bv_len, NULL))
		text = g_strndup(first->bv_val, first->bv_len);
	ldap_value_free_len(values);
	return text;
}

static int64_t number_in_entry(LDAP *handle, LDAPMessage *entry, const char *attribute,
			       int64_t absent)
{
	g_autofree char *text = ldap_entry_text(handle, entry, attribute);

	return text == NULL ? absent : g_ascii_strtoll(text, NULL, 10);
}

static bool entry_has_text(LDAP *handle, LDAPMessage *entry, const char *attribute,
			   const char *wanted)
{
	g_autofree char *text = ldap_entry_text(handle, entry, attribute);

	return text != NULL && g_ascii_strcasecmp(text, wanted) == 0;
}

bool ldap_entry_is_disabled(LDAP *handle, LDAPMessage *entry, int64_t now)
{
	int64_t control = number_in_entry(handle, entry, "userAccountControl", 0);
	int64_t end_ticks = number_in_entry(handle, entry, "accountExpires", 0);
	int64_t end_day = number_in_entry(handle, entry, "shadowExpire", -1);

	return (control & ACCOUNT_DISABLED_BIT) != 0 ||
	       (end_ticks > 0 &&
		end_ticks / WINDOWS_TICKS_PER_SECOND - WINDOWS_SECONDS_BEFORE_1970 <= now) ||
	       (end_day >= 0 && end_day <= now / SECONDS_PER_DAY) ||
	       entry_has_text(handle, entry, "nsAccountLock", "true") ||
	       entry_has_text(handle, entry, "pwdAccountLockedTime", PERMANENT_LOCK_TIME);
}

/* Without a policy, only entryCSN shows a new password. With one, each failed bind changes it. */
char *ldap_entry_password_state(LDAP *handle, LDAPMessage *entry, const char *dn)
{
	static const char *const times[] = { "pwdLastSet", "pwdChangedTime", "krbLastPwdChange" };
	g_autofree char *locked = ldap_entry_text(handle, entry, "pwdAccountLockedTime");
	g_autofree char *failed = ldap_entry_text(handle, entry, "pwdFailureTime");
	g_autofree char *changed = NULL;

	if (locked != NULL)
		return NULL;
	for (size_t i = 0; changed == NULL && i < G_N_ELEMENTS(times); i++)
		changed = ldap_entry_text(handle, entry, times[i]);
	if (changed == NULL && failed == NULL)
		changed = ldap_entry_text(handle, entry, "entryCSN");
	return g_strconcat(dn, "\n", changed, NULL);
}

bool ldap_entry_quota(LDAP *handle, LDAPMessage *entry, const char *attribute, struct quota *ret)
{
	g_autofree char *text = ldap_entry_text(handle, entry, attribute);
	bool is_rule = text != NULL && strchr(text, ':') != NULL;
	g_autofree char *field =
		g_strconcat(is_rule ? "quota_rule=" : "quota_storage_size=", text, NULL);

	return userdb_quota_parse((char *[]){ field, NULL }, ret) == NULL;
}
