/* users_private.h: a question on its way through the sources; for the files of this room alone. All
 * of it belongs to the thread of users.c. */
#ifndef SERVER_USERS_USERS_PRIVATE_H
#define SERVER_USERS_USERS_PRIVATE_H

#include "server/users/users.h"
#include "storage/base/buf.h"

#include <curl/curl.h>
#include <glib.h>
#include <jansson.h>

/* What is asked; users.c makes and ends it. */
struct ask {
	struct message back; /* to the thread, and to the loop */
	struct ask *next;    /* while it waits for keys */
	struct users_asker asker;
	enum users_about about;
	bool wants_quota, skips_cache, trusts_absence, spares_directory, pads_search;
	int64_t secured;
	struct entry_list *wanted;
	char *account, *address, *bound_entry;
	const char *service;
	struct buf secret; /* with a NUL behind that counts */

	struct fair_key client;
	struct fair_share *share; /* NULL until it is admitted */

	unsigned source; /* who has it */
	bool unanswered; /* one of them did not answer, */
	bool down;       /* because it is down */
	uint64_t until_ms;
	uint64_t id;                      /* at a Dovecot */
	bool repeated;                    /* to it, since a connection broke */
	bool is_master;                   /* as in struct users_question */
	bool by_name;                     /* USERS_ACCESS: it is asked whether the account exists */
	const char *const *other_service; /* for which it is asked after `nologin`, or NULL */

	struct users_answer answer; /* its strings: */
	char *called, *why;         /* g_free(); NULL: as `account`; nothing was said */
	char *entry;                /* g_free() */
	struct entry_list *entries;
	char **groups; /* g_strfreev() */

	/* The user's status, if the source has reported it. */
	void (*record_status)(struct loop *l, const struct user_status *s);
	struct user_status status; /* its texts need g_free() */

	/* Who asks is told before the end. */
	GList in_line; /* of users.c; data == NULL: not there */
	uint64_t late_ms;
	struct message early_back;
	struct users_answer early;
	char *early_called, *early_entry; /* g_free() */
	bool told;                        /* and that was all */
};

static inline struct span ask_secret(const struct ask *q)
{
	return span_of(q->secret.at, q->secret.bytes == 0 ? 0 : q->secret.bytes - 1);
}

/* Returns whether users.c itself asks, to check the LDAP servers. */
static inline bool ask_is_probe(const struct ask *q)
{
	return q->asker.loop == NULL;
}

/* What this source says; after NO the next one is asked. `called` may be NULL. */
void users_answer(struct users *u, struct ask *q, enum users_said said, const char *called);
/* Records the state of the account's entry, so that an outage does not let a disabled user in. */
void users_record_disabled(struct users *u, struct ask *q, const struct user_status *s);
/* It says nothing; `down`: nobody can be reached there. */
void users_unanswered(struct users *u, struct ask *q, bool down);
/* So long a source may take: who asks has been told long before. */
uint64_t users_patience_ms(uint64_t timeout_ms);

/* ---- dovecot_auth.c: one socket of a Dovecot ---- */

struct dovecot_auth;

/* `finds`: it tells who exists (a socket called ...-userdb); else it checks passwords. */
struct dovecot_auth *dovecot_auth_new(struct users *u, const char *path, bool finds,
				      uint64_t timeout_ms);
void dovecot_auth_free(struct dovecot_auth **d); /* accepts NULL, leaves NULL */
/* Give up on all that was asked. */
void dovecot_auth_stop(struct dovecot_auth *d);
void dovecot_auth_start(struct dovecot_auth *d, struct ask *q);
/* What to wait for; false: nothing. */
bool dovecot_auth_waits(const struct dovecot_auth *d, struct curl_waitfd *ret);
/* Read, write, and give up what was not answered in time. */
void dovecot_auth_run(struct dovecot_auth *d);

/* ---- ldap_source.c: the servers of an LDAP directory ---- */

struct ldap_source;

/* Returns as users_open() does. Workers send their results to `inbox`. Thread: main. */
int ldap_source_open(struct users *u, struct inbox *inbox, const struct users_options *o,
		     struct ldap_source **ret, struct buf *why);
/* Requires that all questions have ended. Accepts NULL, leaves NULL. Thread: main. */
void ldap_source_free(struct ldap_source **s);
/* Makes the workers give up their questions, which return through the inbox. */
void ldap_source_stop(struct ldap_source *s);
void ldap_source_start(struct ldap_source *s, struct ask *q);
/* These two are for any thread. */
struct witnesses *ldap_source_witnesses(const struct ldap_source *s);
enum directory_state ldap_source_state(const struct ldap_source *s);
/* Interrupts the workers that have passed their deadlines. */
void ldap_source_run(struct ldap_source *s);

/* ---- http_source.c: services that are asked by HTTP ---- */

struct http_source;

struct http_source *http_source_new(struct users *u, CURLM *multi, const struct users_options *o);
void http_source_free(struct http_source **h);
void http_source_stop(struct http_source *h); /* likewise */
void http_source_start(struct http_source *h, struct ask *q);
/* Starts the queued transfers for which there are connections. */
void http_source_run(struct http_source *h);
/* A transfer has ended. */
void http_source_ended(struct http_source *h, CURL *easy, CURLcode rc);
/* What all transfers have in common: `answer` gets the body, up to OUTSIDE_ANSWER_MAX_BYTES. `ca`
 * may be NULL. */
void http_prepare(CURL *easy, const char *url, const char *ca, uint64_t timeout_ms,
		  struct buf *answer);
/* Returns why such a transfer has failed. */
const char *http_why(CURL *easy, CURLcode rc);
/* Authenticates the transfer as an OAuth client. `secret` may be NULL. */
void http_set_client(CURL *easy, const char *client, const char *secret);

/* ---- key_source.c: keys for tokens, from a URL ---- */

struct key_source;

struct key_source *key_source_new(struct users *u, CURLM *multi, const struct users_options *o);
void key_source_free(struct key_source **k); /* accepts NULL, leaves NULL */
void key_source_stop(struct key_source *k);  /* as above */
void key_source_start(struct key_source *k, struct ask *q);
/* Fetch them if it is time. */
void key_source_run(struct key_source *k);
/* A transfer has ended. False: it is another one's. */
bool key_source_ended(struct key_source *k, CURL *easy, CURLcode rc);

/* ---- token.c: JSON Web Tokens, and what introspection says ---- */

enum { TOKEN_CLOCKS_DIFFER_SECONDS = 60 }; /* by which an issuer's clock may be ahead */

struct token_keys;

/* On 0 *ret owns it. ERR_BAD_INPUT: `why`. */
int token_keys_load(const char *file, struct token_keys **ret, struct buf *why);
/* From a text. `published`: anybody can read it, so secrets in it count for nothing. NULL: there is
 * no key in it. */
struct token_keys *token_keys_take(struct span text, bool published);
void token_keys_free(struct token_keys **k);
/* May the token be signed with a key that is none of these? `k`: NULL, if there are none. */
bool token_has_other_key(const struct token_keys *k, const char *token);

#define TOKEN_KEY_KINDS "keys must be RSA or ECDSA, since EdDSA is not supported"
enum { TOKEN_SHOWN_BYTES = 120 };

/* What the claims must contain. A NULL issuer, audience or scope is not checked. */
struct token_rules {
	const char *section; /* of the options, for the remedies */
	const char *issuer, *audience, *scope;
	const char *name; /* of the claim that names the account */
};

/* Records the reason unless `f` is final, and returns false. The functions below call it whenever
 * they return false or NULL. */
bool token_refuse(struct token_fault *f, const char *format, ...) G_GNUC_PRINTF(2, 3);
/* Writes the string, or the first of a list, as printable ASCII for a reason. Returns `ret`. */
const char *token_shown(const json_t *value, char ret[static TOKEN_SHOWN_BYTES]);
/* Returns the claims for json_decref(), if one of the keys has signed them and they have a time of
 * expiry. `k` may be NULL. */
json_t *token_verify(const struct token_keys *k, const char *token, struct token_fault *f);
bool token_check_issuer(const json_t *issuer, const struct token_rules *rules,
			struct token_fault *f);
/* Checks the times, the issuer, the audience and the scope. */
bool token_check_claims(const json_t *claims, const struct token_rules *rules,
			struct token_fault *f);
/* Returns the name of the account, which points into `claims`. */
const char *token_account(const json_t *claims, const struct token_rules *rules,
			  struct token_fault *f);
/* Does both for an access token, whose claims are verified or come from an introspection. */
const char *token_name(const json_t *claims, const struct users_options *o, struct token_fault *f);
/* Verifies an access token, and returns its account for g_free(). Sets the grant or the fault. */
char *token_check(const struct token_keys *k, const struct users_options *o, const char *token,
		  struct users_answer *ret);
struct token_grant token_grant_of(const json_t *claims);

#endif
