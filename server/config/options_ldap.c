/* The options of an LDAP directory, such as OpenLDAP or Active Directory. */
#include "server/config/option_flaw.h"
#include "server/config/option_tables.h"

enum { LDAP_SERVERS_MAX = 8, LDAP_ADDRESS_ATTRIBUTES_MAX = 8 };
enum { LDAP_TEXT_BYTES = 2000, LDAP_ATTRIBUTE_BYTES = 100 };

static const struct option rows[] = {
	{ "ldap.servers", OPTION_STRINGS, AT(ldap.servers), .max = LDAP_SERVERS_MAX, .preset = "[]",
	  .flaw = option_ldap_flaw,
	  .allowed = "ldaps://HOST or ldap://HOST, with an optional :PORT",
	  .doc = "Servers of an LDAP directory, which checks the passwords of accounts that have "
		 "no password in Tidemark. A node uses the first server that answers, and returns "
		 "to an earlier one when it is back. A server that does not answer within its "
		 "share of users.timeout has failed. Referrals are not followed." },
	{ "ldap.starttls", OPTION_BOOL, AT(ldap.starttls), .preset = "true",
	  .doc = "Require StartTLS from ldap:// servers. It can be turned off only if they are "
		 "127.0.0.1, [::1] or localhost." },
	{ "ldap.ca", OPTION_STRING, AT(ldap.ca), .example = "/etc/tidemark/ldap.pem",
	  .doc = "CA certificates for ldap.servers, in PEM. Defaults to the system's CA "
		 "certificates. A server's certificate must contain the host of its URL; libldap "
		 "takes localhost to mean this machine's host name." },
	{ "ldap.bind-dn", OPTION_STRING, AT(ldap.bind_dn), .min = 1, .max = LDAP_TEXT_BYTES,
	  .example = "\"cn=tidemark,dc=example,dc=org\"",
	  .doc = "The service account with which Tidemark searches the directory. Without it, "
		 "searches are anonymous." },
	{ "ldap.password-file", OPTION_STRING, AT(ldap.password_file),
	  .example = "/etc/tidemark/ldap.secret",
	  .doc = "A file whose first line is the password of ldap.bind-dn." },
	{ "ldap.base", OPTION_STRING, AT(ldap.base), .min = 1, .max = LDAP_TEXT_BYTES,
	  .example = "\"dc=example,dc=org\"",
	  .doc = "The entry below which users are searched. Required with ldap.servers." },
	{ "ldap.filter", OPTION_STRING, AT(ldap.filter), .max = LDAP_TEXT_BYTES,
	  .preset = "(&(objectClass=person)(mail=%u))",
	  .doc = "The filter that finds a user by a login name or a recipient's address. It must "
		 "also find the user by the value of ldap.name-attribute. %u is the whole name, %n "
		 "and %d are its parts before and after the @, and %% is a percent sign. The "
		 "values are escaped. If several entries match, and the name is not that of "
		 "exactly one, the login fails and mail is deferred." },
	{ "ldap.name-attribute", OPTION_STRING, AT(ldap.name_attribute), .min = 1,
	  .max = LDAP_ATTRIBUTE_BYTES, .preset = "mail",
	  .doc = "The attribute whose first value is the account's name in Tidemark, such as mail, "
		 "uid, userPrincipalName or sAMAccountName. It decides whose mail a login opens, "
		 "so it must be unique, and users must be unable to change it." },
	{ "ldap.id-attribute", OPTION_STRING, AT(ldap.id_attribute), .min = 1,
	  .max = LDAP_ATTRIBUTE_BYTES, .flaw = option_attribute_flaw, .example = "ipaUniqueID",
	  .doc = "The attribute with an entry's permanent id, to which its account is bound. It "
		 "must have one value, which never changes and is never reused, and should be "
		 "indexed. Defaults to objectGUID or entryUUID, whichever the entry has." },
	{ "ldap.reread-interval", OPTION_DURATION, AT(ldap.reread_ms), .min = 1000, .max = 86400000,
	  .preset = "5m",
	  .doc = "How often the entries of all accounts are read, to apply departures and new "
		 "names. Each node reads those of the partitions that it leads, 50 in a search and "
		 "five searches between pauses of about a second." },
	{ "ldap.address-attributes", OPTION_STRINGS, AT(ldap.address_attributes),
	  .max = LDAP_ADDRESS_ATTRIBUTES_MAX, .preset = "[]", .flaw = option_attribute_flaw,
	  .allowed = "names of attributes",
	  .doc = "The attributes with the addresses at which a user receives mail and from which "
		 "the user may send, such as [mail, proxyAddresses]. A value may begin with smtp:. "
		 "Only addresses in added domains and in lmtp.domains apply, and never the name of "
		 "an account or an alias. Mail is deferred if several users have its address. "
		 "Users must be unable to change these attributes." },
	{ "ldap.quota-attribute", OPTION_STRING, AT(ldap.quota_attribute), .min = 1,
	  .max = LDAP_ATTRIBUTE_BYTES, .example = "mailQuota",
	  .doc = "The attribute with the account's quota: a number of bytes, a size such as 5G, or "
		 "a Dovecot rule such as *:storage=5G:messages=90000. 0 means unlimited. Requires "
		 "users.follow-userdb." },
	{ "ldap.group-filter", OPTION_STRING, AT(ldap.group_filter), .max = LDAP_TEXT_BYTES,
	  .example = "(member=%D)",
	  .doc = "The filter that finds a user's groups, which replace the account's groups. %D is "
		 "the user's DN, and %U is the user's uid, as in (memberUid=%U). A group's name is "
		 "its cn in lower case, with hyphens for spaces and slashes, and the first 100 in "
		 "alphabetical order apply. Requires users.follow-userdb." },
	{ "ldap.indirect-groups", OPTION_BOOL, AT(ldap.indirect_groups), .preset = "false",
	  .doc = "With ldap.group-filter: also find a user's primary group (primaryGroupID or "
		 "gidNumber), and the groups that contain the user's groups, through 20 levels. "
		 "The filter's other conditions and ldap.group-base apply on each level." },
	{ "ldap.group-base", OPTION_STRING, AT(ldap.group_base), .min = 1, .max = LDAP_TEXT_BYTES,
	  .example = "\"ou=groups,dc=example,dc=org\"",
	  .doc = "The entry below which groups are searched. Defaults to ldap.base. Groups of the "
		 "same name count as one, so only administrators may create entries there." },
};

const struct option_table ldap_options_table = { rows, sizeof(rows) / sizeof(rows[0]) };
