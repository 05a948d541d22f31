/* users.h: accounts that another server knows: it says who exists and whether a password is right.
 *
 * In the flow: server/auth, server/lmtp -> [users] -> an LDAP directory, a Dovecot, an HTTP
 * service, an OAuth service -> back to the loop that asked.
 *
 * One thread asks them all, many questions at a time, and remembers what was right (login_cache.h).
 * A question goes from source to source until one says yes. What is remembered counts longer while
 * a server is down: there is no connection, or it answers nothing at all (silence.h). */
#ifndef SERVER_USERS_USERS_H
#define SERVER_USERS_USERS_H

#include "server/users/entries.h"
#include "server/users/ldap_options.h"
#include "server/users/witnesses.h"
#include "storage/base/buf.h"
#include "storage/base/bytes.h"
#include "storage/base/fair.h"
#include "storage/base/limits.h"
#include "storage/base/loop.h"
#include "storage/base/metrics.h"
#include "storage/base/quota.h"

#include <stdbool.h>
#include <stdint.h>

struct users;

/* What an answer shows about a user, whatever the question was. */
struct user_status {
	char *account;
	char *entry; /* as in struct users_answer */
	struct users_server server;
	bool is_disabled;
};

/* Strings outlive it; NULL: there is no such source. */
struct users_options {
	const char *dovecot;      /* Unix socket: passwords */
	const char *dovecot_find; /* another: who exists */
	const char *http;         /* URL: passwords */
	const char *http_ca;      /* PEM; NULL: the system's */
	struct ldap_options ldap;

	const char *token_url; /* introspection; or */
	const char *token_ca;
	const char *token_client, *token_secret; /* who asks it; the latter is a file */
	const char *token_keys;                  /* a file with keys, PEM or JWKS */
	const char *keys_url;                    /* a JWKS; its CA is token_ca, too */
	const char *token_issuer, *token_audience, *token_scope;
	const char *token_name; /* of the claim that names the account */

	uint64_t timeout_ms;
	uint64_t keys_again_ms;  /* keys are fetched at most so often */
	uint64_t fresh_ms;       /* so long a password that was right is not asked for again, */
	uint64_t down_ms;        /* and so long it does while nobody answers */
	struct metrics *metrics; /* may be NULL */

	/* Called on the requester's loop when an answer shows the user's status. May be NULL. */
	void (*record_status)(struct loop *l, const struct user_status *s);
};

enum users_about {
	USERS_PASSWORD, /* is it right? */
	USERS_NAME,     /* does the account exist? */
	USERS_ADDRESS,  /* which account has this address among its further ones? */
	USERS_TOKEN,    /* whose is it? */
	USERS_ACCESS,   /* may the account log in from there? What else opens it was right */
	USERS_ENTRIES,  /* which users does the LDAP directory have under these names or ids? */
};
enum users_said {
	USERS_YES,
	USERS_NO,
	USERS_BLOCKED,     /* the account may not log in, whatever its password */
	USERS_EXPIRED,     /* its password is too old */
	USERS_UNAVAILABLE, /* it could not be found out */
	USERS_LATE,        /* there is no answer yet: see struct users_asker */
};

/* What the claims of an access token tell about the login at its issuer. */
struct token_grant {
	uint64_t session; /* the same for refreshed tokens of one client; 0: the token names none */
	int64_t issued;   /* unix seconds; 0: unknown */
};

/* The check that a token has failed, and the remedy if there is one. */
struct token_fault {
	char text[ACTIVITY_TEXT_MAX_BYTES];
	bool is_final; /* the token is authentic, so the reason of a later source tells less */
};

struct users_answer {
	enum users_said said;
	const char *account; /* how it is called there */
	const char *why;     /* for people, of BLOCKED and EXPIRED; NULL: it was not said */
	bool mail_elsewhere; /* another server has the account's mail: it is not to be made here */
	bool guessed;        /* UNAVAILABLE, and lately another password was right */
	struct quota quota;  /* with YES, if it was requested; as from userdb_quota_parse() */
	struct token_grant grant; /* with YES for a token */
	struct token_fault fault; /* with NO for a token */
	char *const *groups; /* with the quota; ends with NULL; NULL: the server assigns none */
	const char *entry; /* with YES: the id of the LDAP entry, or empty; NULL: another source */
	const struct entry_list *entries; /* with YES for USERS_ENTRIES */
	struct users_server server; /* with YES: which has confirmed that the user is enabled */
	bool is_doubted;   /* UNAVAILABLE, because only servers without witnesses have answered */
	bool is_cached;    /* with YES; a late answer from the cache has no groups */
	bool is_late;      /* the timeout has ended the wait */
	bool is_partial;   /* with YES: an earlier source has not answered */
	int64_t confirmed; /* with `is_cached`: when the server gave that answer, in unix seconds */
};

struct users_question {
	enum users_about about;
	const char *account;   /* normalised; of a token it may be empty */
	struct span secret;    /* the password, the token */
	const char *service;   /* a constant: "imap", "pop3", "sieve"; NULL for a name */
	const char *address;   /* of the client */
	bool wants_quota;      /* only with USERS_NAME */
	bool skips_cache;      /* the cache applies only if the server does not answer */
	bool is_master;        /* only with USERS_ACCESS: the user wants to act for another */
	bool spares_directory; /* the login fails anyway, so LDAP refuses without the user's bind */
	bool pads_search;      /* LDAP searches twice, as for a login name that was resolved */
	const char *bound_entry; /* its password counts if no entry has the name; may be NULL */
	bool trusts_absence;     /* "no entry" needs no witnesses */
	const struct entry_list *entries; /* for USERS_ENTRIES, where `account` is no witness */
	int64_t secured; /* as in AccountRow; a change voids the cached passwords */

	struct fair_key login; /* whose share it uses; {0}: the room reserved for deliveries */
};

/* On 0 *ret owns it: users_close(), when no loop runs any more and before they are destroyed.
 * ERR_BAD_INPUT: `why` says what is wrong with a file. Thread: main, as of the next three. */
int users_open(const struct users_options *o, struct users **ret, struct buf *why);
/* Are there keys for tokens in this file? As users_open() answers. */
int users_check_keys(const char *file, struct buf *why);
/* Checks the filters and the password file, with the same results. */
int users_check_ldap(const struct ldap_options *o, struct buf *why);
/* The server ends: whoever waits, or asks from now on, hears that nobody answers. Accepts NULL. */
void users_stop(struct users *u);
/* Accepts NULL, leaves NULL. */
void users_close(struct users **u);

/* Can anybody say anything about it? Thread: any, as of the next two. */
bool users_know(const struct users *u, enum users_about about);
bool users_have_directory(const struct users *u); /* LDAP */
/* These two require a directory. */
struct witnesses *users_witnesses(const struct users *u);
/* Returns how the LDAP directory has treated the last request. */
enum directory_state { DIRECTORY_ANSWERS, DIRECTORY_FAILS, DIRECTORY_IS_DOUBTED };
enum directory_state users_directory_state(const struct users *u);
/* done() is called on the loop, after `timeout_ms` at the latest, exactly once, and never from
 * within this call; the answer is valid during the call. If the loop has ended, gone() instead.
 *
 * Who `waits` may hear USERS_LATE, and then done() or gone() once more: a wrong password is one
 * also if that is said too late for the client. */
struct users_asker {
	struct loop *loop;
	void (*done)(void *data, const struct users_answer *a);
	void (*gone)(void *data);
	void *data;
	bool waits;
};
void users_ask(struct users *u, const struct users_question *q, const struct users_asker *a);

#endif
