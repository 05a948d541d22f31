/* domain_rows.h: the keys of domain and member rows in the directory, and what their fields mean.
 * A domain's name is in lower case and in its ASCII spelling here. Pure; any thread. */
#ifndef STORAGE_CHANGE_DOMAIN_ROWS_H
#define STORAGE_CHANGE_DOMAIN_ROWS_H

#include "proto/row.pb-c.h"
#include "storage/base/arena.h"

#include <stdbool.h>

#define DOMAIN_PREFIX    "domain/"
#define MEMBER_PREFIX    "member/"
/* A row without contents: a deleted account of another partition had a name in this one. */
#define DELETED_NAME_KEY "deleted-name"
#define NAME_PREFIX      "name/"
#define TOKEN_PREFIX     "token/" /* the home of a token is a slash and its key */
#define KEYS_PREFIX      "keys/"
#define MTA_KEY          "mta"
#define MTA_HOME         "/mta"

/* Returns the name whose hash selects the partition of a domain and its members. */
char *domain_home(struct arena *a, const char *domain);
char *domain_key(struct arena *a, const char *domain);
char *member_key(struct arena *a, const char *domain, const char *address);
/* Returns the key of the domain's recipient counter. */
char *domain_counter_key(struct arena *a, const char *domain);
/* Returns the key of a NameRow, which is in the partition of the name itself. */
char *name_row_key(struct arena *a, const char *name);
/* Returns what the keys of all members of a domain begin with. */
char *member_prefix(struct arena *a, const char *domain);
/* Returns the address within a member's key. */
const char *member_address(const char *key);

/* Returns what the keys of a domain's DkimRow and CertificateRows begin with. */
char *key_rows_prefix(struct arena *a, const char *domain);
char *dkim_row_key(struct arena *a, const char *domain);
char *certificate_row_key(struct arena *a, const char *domain, const char *name);

/* Returns whether the domain is added, and is not being deleted. Accepts NULL. */
bool domain_takes_keys(const Tm__DomainRow *d);
/* Returns false for NULL and for a tombstone. */
bool domain_is_added(const Tm__DomainRow *d);
/* Returns whether a change of the domain has not reached all of its members yet. */
bool domain_has_work(const Tm__DomainRow *d);
/* Returns the value of a field of DomainLimits, or QUOTA_NONE. */
uint64_t domain_limit(const Tm__QuotaLimit *l);

/* Returns what the member is or, while it is being created, what it will be. */
Tm__MemberKind member_kind(const Tm__MemberRow *m);
/* `quota` may be QUOTA_NONE or QUOTA_PRESET. It applies only to accounts. */
Tm__MemberShare *member_share_new(struct arena *a, Tm__MemberKind kind, uint64_t quota);
/* Returns what the member adds to the totals of its domain. `m` may be NULL. */
Tm__DomainTotals member_totals(const Tm__MemberRow *m);

#endif
