/* ldap_service.h: keeps a wrong password from locking the service account (ldap.bind-dn).
 *
 * Until the directory has accepted the password, only one link at a time sends it. After a refusal,
 * all links pause on all servers, because these share the account's count of failures.
 * Thread: any. */
#ifndef SERVER_USERS_LDAP_SERVICE_H
#define SERVER_USERS_LDAP_SERVICE_H

#include <stdbool.h>
#include <stdint.h>

struct ldap_service;

struct ldap_service *ldap_service_new(void);
/* Accepts NULL, leaves NULL. */
void ldap_service_free(struct ldap_service **s);

bool ldap_service_is_paused(struct ldap_service *s);
/* Returns LDAP_SUCCESS if the caller may bind, after which it must call ldap_service_end_bind().
 * Returns LDAP_INVALID_CREDENTIALS during a pause, and LDAP_TIMEOUT if the bind of another link
 * lasts beyond this time of clock_boot_ms(). */
int ldap_service_begin_bind(struct ldap_service *s, uint64_t deadline_ms);
/* Takes the result of the bind. */
void ldap_service_end_bind(struct ldap_service *s, int rc);

#endif
