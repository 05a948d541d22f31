/* auth.h: who is this client? LOGIN, and AUTHENTICATE by SASL (RFC 3501 6.2, RFC 4422, 4959).
 *
 * In the flow: command -> [auth] -> account row by router_read() -> GNU SASL in a thread pool ->
 * the owner's callbacks. GNU SASL's callbacks are synchronous and the account may live on another
 * node, so the name is parsed here first, the account is read, and only then is a step run.
 *
 * One struct auth per process; an attempt lives on the loop of its connection and nowhere else.
 *
 * Invariants:
 *   AU1  an attempt ends with exactly one done(), never from within a call of its owner; after
 *        auth_drop() with none.
 *   AU2  what an observer sees of an unknown account (messages, salts, work) is what he sees of a
 *        known one with a wrong password.
 *   AU3  passwords and keys are wiped when an attempt ends, and never logged. */
#ifndef SERVER_AUTH_AUTH_H
#define SERVER_AUTH_AUTH_H

#include "proto/row.pb-c.h"
#include "server/auth/credential.h"
#include "server/net/meter.h"
#include "server/net/tls.h"
#include "storage/base/buf.h"
#include "storage/base/bytes.h"
#include "storage/base/ids.h"
#include "storage/base/loop.h"

#include <stdbool.h>
#include <stdint.h>

struct auth;
struct auth_attempt;
struct front;
struct metrics;

/* Bits, as in server/config/config.h. */
enum auth_mechanism {
	AUTH_PLAIN = 1,
	AUTH_LOGIN = 2,
	AUTH_SCRAM_SHA_1 = 4,
	AUTH_SCRAM_SHA_256 = 8,
	AUTH_SCRAM_SHA_256_PLUS = 16,
	AUTH_EXTERNAL = 32,
	AUTH_XOAUTH2 = 64,
	AUTH_OAUTHBEARER = 128,
	AUTH_ALL = 255,
};

struct auth_options {
	unsigned mechanisms;        /* enum auth_mechanism */
	bool plaintext_on_loopback; /* PLAIN, LOGIN without TLS from this machine */
	uint32_t iterations;        /* of new verifiers */
	unsigned min_password_length;
	uint64_t failure_delay_ms; /* server/auth/throttle.h */
	uint64_t failure_delay_max_ms;
	uint8_t secret[32];         /* auth_set_secret() */
	const char *const *masters; /* accounts that may log in to others' */
	size_t master_count;
	struct users *users;     /* other servers that know accounts; NULL: there are none */
	bool newcomers;          /* accounts that they know are made here */
	bool records_logins;     /* see last_login.h */
	unsigned cores;          /* see auth_sizes.h */
	uint64_t memory_bytes;   /* likewise */
	struct metrics *metrics; /* may be NULL */
};

/* On 0 *ret owns it: auth_stop(), when no loop runs any more; auth_free(), when they are destroyed,
 * since attempts go with them. ERR_IO: no threads. Thread: main. */
int auth_create(const struct auth_options *o, struct auth **ret);
/* Nothing is computed any more. Accepts NULL. */
void auth_stop(struct auth *a);
/* Accepts NULL, leaves NULL. */
void auth_free(struct auth **a);
/* A reload: mechanisms, plaintext_on_loopback, iterations, the minimum for passwords, delays and
 * masters. Thread: any. */
void auth_reload(struct auth *a, const struct auth_options *o);
/* Returns the number of characters that a new password must have. Thread: any. */
unsigned auth_min_password_length(const struct auth *a);

/* What the salts of unknown accounts come from: the same on all nodes, or they would tell. Thread:
 * any, as of the next. */
void auth_set_secret(struct auth *a, const uint8_t secret[static 32]);
/* How the passwords of some accounts are kept, alike ones side by side: unknown accounts look as if
 * they were of the same kinds, in the same proportion. */
struct auth_seen {
	uint32_t iterations; /* of the verifier */
	const char *hash;    /* or of another server; NULL: none */
	const char *app;     /* one of its application passwords that came from another server, */
	size_t apps;         /* and how many there are */
};
void auth_set_seen(struct auth *a, const struct auth_seen *seen, size_t count);

/* Where the client stands. All valid until the attempt has ended. */
struct auth_peer {
	struct front *front;          /* of the connection's loop */
	const char *service;          /* a constant: "imap", "pop3", "sieve" */
	const char *address;          /* without the port: conn_peer_address() */
	bool loopback;                /* conn_is_loopback() */
	bool shared;                  /* conn_is_trusted(): all sorts of people come from there */
	bool encrypted;               /* conn_is_tls() */
	const struct tls_stream *tls; /* conn_tls(); NULL: no TLS, or none that ends here */
	session_id session;           /* for the log */
	/* What the mechanism says at the end comes with done(), as its protocol can tell it then
	 * (RFC 4422 3.6); else it is one more challenge. */
	bool takes_last_words;
	uint32_t delay_max_ms;     /* caps the delay after failed logins; 0: no cap */
	bool continues_session;    /* a ticket is checked again; that does not count as a login */
	bool is_for_sending;       /* SMTP AUTH; see LoginScope */
	bool checks_second_factor; /* so it may take the password of an account that has one */
	const Tm__ConsoleSession *console_session; /* a ticket fails if this was signed out */
};

/* Append the mechanisms that there are for this client, each behind `before` (" AUTH="): EXTERNAL
 * only with a certificate, PLAIN and LOGIN only where plaintext is allowed. Thread: any. */
void auth_put_mechanisms(const struct auth *a, const struct auth_peer *p, const char *before,
			 struct buf *out);
/* May passwords be sent in plain here? False: LOGINDISABLED, and LOGIN is NO [PRIVACYREQUIRED]. */
bool auth_allows_plaintext(const struct auth *a, const struct auth_peer *p);

enum auth_outcome {
	AUTH_DONE,        /* the client is `account` */
	AUTH_FAILED,      /* NO [AUTHENTICATIONFAILED] */
	AUTH_NOT_ALLOWED, /* NO [AUTHORIZATIONFAILED]: may not act as another */
	AUTH_BLOCKED,     /* NO [CONTACTADMIN]: right, but the account may not log in */
	AUTH_EXPIRED,     /* NO [EXPIRED]: right, but the password is too old */
	AUTH_UNAVAILABLE, /* NO [UNAVAILABLE]: the account could not be read now */
	AUTH_MALFORMED,   /* BAD: not base64, or not a message of the mechanism */
	AUTH_CANCELLED,   /* BAD: the client said "*" */
	AUTH_UNSUPPORTED, /* NO [CANNOT]: no such mechanism here */
	AUTH_NEEDS_TLS,   /* NO [PRIVACYREQUIRED] */
	AUTH_TOO_MANY,    /* NO [LIMIT]: not looked at, others wait already */
};

/* Returns an account's own rate limits. The configured ones do not apply to a queue. */
struct meter_limits auth_own_limits(const Tm__AccountRow *row);

/* Who has logged in. All of it but the name is what later ops and reads show (Tm__Asker). */
struct auth_account {
	struct span name; /* the current name; lower case, NFC */
	struct span key;  /* for ops and reads (storage/base/account_key.h) */
	account_id id;    /* in its partition */
	uint64_t credentials;
	struct credential credential; /* the secret that the client has used */
	char *const *groups;
	size_t group_count;
	char *const *own_names;     /* that begin as others' (namespaces.h); ends with NULL */
	unsigned names;             /* as in AccountRow */
	struct meter_limits limits; /* its own */
	bool is_queue;              /* it may have more sessions */
	bool imports;           /* it is a tool that brings the account's mail (import_secret.h) */
	struct span last_words; /* of the server, in base64; only for who takes them */
	const char *master;     /* The master user who logged in to the account, or NULL. */
	unsigned role;          /* as in AccountRow, as is the next */
	uint64_t access_version;
	bool has_second_factor;
	bool has_password; /* false: if there is a password, another server checks it */
	const char *why;   /* of BLOCKED and EXPIRED, for people; NULL: it was not said */
};

struct auth_owner {
	void *data;
	/* Send "+ ", `base64` (may be empty) and CRLF; what the client answers is for
	 * auth_respond(). */
	void (*challenge)(void *data, struct span base64);
	/* It ended; the attempt is gone. `who` is valid during the call only, and unless AUTH_DONE
	 * nothing of it but `name` and `why`. */
	void (*done)(void *data, enum auth_outcome outcome, const struct auth_account *who);
};

/* LOGIN. Never fails at once; `name` and `password` are copied. */
struct auth_attempt *auth_login(struct auth *a, const struct auth_peer *p, struct span name,
				struct span password, const struct auth_owner *owner);
/* AUTHENTICATE. `initial`: the argument as it came (base64, or "=" for an empty one); at == NULL:
 * there was none. */
struct auth_attempt *auth_start(struct auth *a, const struct auth_peer *p, struct span mechanism,
				struct span initial, const struct auth_owner *owner);
/* Logs in with a ticket whose signature the caller has verified. The name, id and credentials of
 * `ticket` must still be the account's; the login restrictions then apply as for a password. */
struct auth_attempt *auth_ticket_login(struct auth *a, const struct auth_peer *p,
				       const struct auth_account *ticket,
				       const struct auth_owner *owner);
/* A user whom an OpenID Connect provider has vouched for. */
struct auth_provider_user {
	const char *name; /* normalized */
	const char *issuer, *subject;
	int64_t authenticated; /* unix seconds */
	bool is_privileged;    /* by the configuration, so the account must already be linked */
};

#define AUTH_NOT_LINKED \
	"this account must be linked to the identity provider first; sign in with its password " \
	"and link it there, or ask an operator"

/* Logs in to the account of that name, as an access token does. The outcome is AUTH_NOT_ALLOWED if
 * the account's link excludes the user (storage/change/provider_link.h), and AUTH_EXPIRED if it was
 * secured after the user authenticated. The caller has the leader make or confirm the link.
 * `user` must stay valid until the attempt has ended. */
struct auth_attempt *auth_provider_login(struct auth *a, const struct auth_peer *p,
					 const struct auth_provider_user *user,
					 const struct auth_owner *owner);
/* The line that answered a challenge, without CRLF; AUTH_MALFORMED above AUTH_LINE_MAX_BYTES. */
void auth_respond(struct auth_attempt *t, struct span line);
/* The connection is gone: no done(). Accepts NULL, leaves NULL. */
void auth_drop(struct auth_attempt **t);
/* Like auth_drop(), for an owner that cannot wait any longer. The attempt is logged as unavailable,
 * and does not count as a wrong password if the account has not been read yet. */
void auth_give_up(struct auth_attempt **t);

/* Append the secret with which a tool may bring this account's mail (import_secret.h); the name is
 * normalised. Thread: any. */
void auth_allow_import(const struct auth *a, struct span account, account_id id,
		       uint64_t credentials, struct buf *out);
/* Returns whether the account is a master user. The name is normalized. Thread: any. */
bool auth_is_master(const struct auth *a, const char *account);
/* A code over `what` that all nodes make alike, and nobody else can; each `purpose` has its own.
 * Thread: any. */
void auth_sign(const struct auth *a, const char *purpose, struct span what, uint8_t ret[static 32]);
/* Like auth_sign(), for codes that let their bearer in. They also depend on the session key, which
 * is set if others may read the secret in etcd. Thread: any. */
void auth_sign_session(const struct auth *a, const char *purpose, struct span what,
		       uint8_t ret[static 32]);
void auth_set_session_key(struct auth *a, const uint8_t key[static 32]);
/* Returns whether another server checks passwords or tokens. Thread: any. */
bool auth_has_external_server(const struct auth *a);
/* Other servers that know accounts which may be made here; NULL: none may. Thread: any. */
struct users *auth_newcomers(const struct auth *a);
/* Returns the server that answers USERS_ADDRESS, or NULL. */
struct users *auth_address_directory(const struct auth *a);

/* Make verifiers for a new password in the pool (admin). done() is called on the pool's thread.
 * ERR_BUSY: not now; done() is not called then. */
struct scram_verifiers;
int auth_make_verifiers(struct auth *a, struct span password,
			void (*done)(void *data, int err, const struct scram_verifiers *v),
			void *data);

#endif
