/* ldap_link.h: one connection to an LDAP server, with verified TLS and a deadline.
 *
 * Its calls block. libldap's own timeouts do not cover a TLS handshake and cannot be cut short, so
 * another thread enforces the deadline by shutting the socket down.
 *
 * Results are libldap's codes. A negative one means that the connection has failed. The caller must
 * then close the link, or libldap could reconnect without StartTLS.
 * Thread: one at a time, except for ldap_link_enforce(). */
#ifndef SERVER_USERS_LDAP_LINK_H
#define SERVER_USERS_LDAP_LINK_H

#include "server/users/ldap_options.h"
#include "server/users/ldap_service.h"
#include "storage/base/bytes.h"

#include <ldap.h>
#include <stdint.h>

struct ldap_link;

/* The arguments outlive the link. `password` belongs to o->bind_dn. Thread: main. */
struct ldap_link *ldap_link_new(const struct ldap_options *o, const char *password,
				struct ldap_service *service);
/* Accepts NULL, leaves NULL. */
void ldap_link_free(struct ldap_link **l);

/* Connects to one of o->servers, unless the link is already connected to it. It tries each address
 * of the host, and begins with the next one after a link was closed. */
int ldap_link_open(struct ldap_link *l, const char *url);
void ldap_link_close(struct ldap_link *l);

/* Takes a time of clock_boot_ms(), or UINT64_MAX for an idle link. */
void ldap_link_set_deadline(struct ldap_link *l, uint64_t deadline_ms);
/* Makes the current call fail if the deadline is before `now_ms`. Thread: any. */
void ldap_link_enforce(struct ldap_link *l, uint64_t now_ms);

struct ldap_query {
	const char *base, *filter;
	const char *const *attributes; /* ends with NULL */
	int entries_max;
};
/* Searches the subtree as o->bind_dn. *ret always needs ldap_msgfree(). */
int ldap_link_search(struct ldap_link *l, const struct ldap_query *query, LDAPMessage **ret);
/* Checks a user's password. Neither it nor the DN may be empty. *ret_is_expired is set if the
 * server's password policy refuses a password that is right. */
int ldap_link_bind(struct ldap_link *l, const char *dn, struct span password, bool *ret_is_expired);

/* Returns the handle of the open link, for reading entries. */
LDAP *ldap_link_handle(const struct ldap_link *l);
/* Describes the last failure, including the server's diagnostic message. Valid until the next. */
const char *ldap_link_failure(const struct ldap_link *l);
/* Records a failure that the caller has found in an answer, and returns LDAP_NO_SUCH_OBJECT. */
int ldap_link_distrust(struct ldap_link *l, const char *why);

#endif
