/* ldap_refusals.h: remembers the passwords that the directory has refused, and how long it takes to
 * refuse one. A directory locks an account after a few failed binds, and a client repeats an old
 * password every minute, often on several connections concurrently.
 *
 * A password is stored as an HMAC under a key that ends with the process. The table is bounded, and
 * a refusal that it forgets early only costs another bind. Thread: any. */
#ifndef SERVER_USERS_LDAP_REFUSALS_H
#define SERVER_USERS_LDAP_REFUSALS_H

#include "storage/base/secret_code.h"

#include <stdbool.h>
#include <stdint.h>

struct ldap_refusals;

struct ldap_refusals *ldap_refusals_new(void);
/* Accepts NULL, leaves NULL. */
void ldap_refusals_free(struct ldap_refusals **r);

/* One user's bind. The fields are private to ldap_refusals.c. */
struct ldap_trial {
	uint8_t code[SECRET_CODE_BYTES];
	uint64_t began_ns;
	struct ldap_trial *next;
};

enum ldap_trial_end {
	LDAP_TRIAL_ACCEPTED,
	LDAP_TRIAL_WRONG,   /* the password is not sent again */
	LDAP_TRIAL_REFUSED, /* but the password may be right */
	LDAP_TRIAL_UNANSWERED,
};

/* Waits while another thread tries the same password. Returns false if it was refused recently.
 * Otherwise the caller binds, and must call ldap_refusals_end(). `entry` must differ for each
 * entry, and for each of its passwords. */
bool ldap_refusals_begin(struct ldap_refusals *r, const char *entry, struct span password,
			 struct ldap_trial *trial);
void ldap_refusals_end(struct ldap_refusals *r, struct ldap_trial *trial, enum ldap_trial_end end);

/* Sleeps until a refusal that began at this time of clock_boot_ns() has taken as long as recent
 * ones did. A directory refuses an unknown DN faster, since it neither hashes nor counts. */
void ldap_refusals_imitate(struct ldap_refusals *r, uint64_t began_ns);

#endif
