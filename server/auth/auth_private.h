/* auth_private.h: the inside of auth.h; for auth.c and auth_attempt.c alone. */
#ifndef SERVER_AUTH_AUTH_PRIVATE_H
#define SERVER_AUTH_AUTH_PRIVATE_H

#include "server/auth/administrators.h"
#include "server/auth/auth.h"
#include "server/auth/binding_problems.h"
#include "server/auth/failure_log.h"
#include "server/auth/import_secret.h"
#include "server/auth/known_passwords.h"
#include "server/auth/last_login.h"
#include "server/auth/master_audit.h"
#include "server/auth/password_check.h"
#include "server/auth/sasl.h"
#include "server/auth/scram.h"
#include "server/auth/throttle.h"
#include "server/users/users.h"
#include "storage/base/metrics.h"
#include "storage/base/workpool.h"

#include <pthread.h>
#include <stdatomic.h>

enum { OUTCOMES = AUTH_TOO_MANY + 1 };

struct auth {
	/* Fixed at creation; any thread. */
	Gsasl *gsasl;
	struct workpool *pool;
	struct workpool *hashing; /* for hashes of other servers, which take time and memory */
	struct throttle *throttle;
	struct throttle *names; /* of who asks for accounts: account_find.h */
	struct failure_log *failures;
	struct administrators *masters; /* those whom a reload sets */
	struct known_passwords *known;
	struct binding_problems *binding_problems;
	struct last_logins *last_logins; /* NULL if they are not recorded */
	struct users *users;             /* not ours; NULL: there are none */
	bool newcomers;
	struct counter *outcomes[OUTCOMES];
	struct counter *delayed;
	struct histogram *step_time;
	uint8_t import_key[IMPORT_KEY_BYTES];

	struct master_audit master_audit;

	/* A reload writes, any thread reads. */
	_Atomic unsigned mechanisms;
	_Atomic bool plaintext_on_loopback;
	_Atomic bool has_masters;
	_Atomic uint32_t iterations;
	_Atomic unsigned min_password_length;
	_Atomic uint32_t seen_iterations[SCRAM_SEEN]; /* what accounts have: auth_set_seen() */
	pthread_mutex_t seen_lock;
	struct {
		char *hash; /* NULL: that one has a verifier */
		char *app;
		size_t apps;
	} seen[SCRAM_SEEN];              /* under it */
	_Atomic uint64_t secret[4];      /* a half-changed one does no harm */
	_Atomic uint64_t session_key[4]; /* all 0: there is none */
};

/* For log and metrics. */
extern const char *const auth_outcome_names[OUTCOMES];

/* Is this mechanism refused for want of TLS alone? Thread: any, as all below. */
bool auth_needs_tls(const struct auth *a, const struct auth_peer *p, enum auth_mechanism m);
/* What an account of this name might have (AU2). */
void auth_unknown(const struct auth *a, enum scram_hash h, struct span name,
		  struct scram_verifier *ret);
/* Do an unknown mail address and the part before its @ look like one account? */
bool auth_pretends_one(const struct auth *a, struct span name);
/* Likewise hashes of other servers. */
void auth_unknown_hashes(struct auth *a, struct span name, struct password_check *ret);
/* How new passwords are kept. */
void auth_set_kind(const struct auth *a, struct password_check *c);
/* May this client use it, here and now? */
bool auth_offered(const struct auth *a, const struct auth_peer *p, enum auth_mechanism m);
/* NUL-terminated base64; empty if it is not to be had. */
void auth_put_binding(const struct auth_peer *p, enum tls_binding kind, struct buf *out);
/* The mechanism as we write it; NULL: unknown. */
const char *auth_mechanism_name(struct span name, enum auth_mechanism *ret);

#endif
