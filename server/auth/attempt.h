/* attempt.h: one attempt to log in, for auth_attempt.c, which talks to its client,
 * auth_account.c, which finds out whom it is about, and auth_external.c, which asks the external
 * server. */
#ifndef SERVER_AUTH_ATTEMPT_H
#define SERVER_AUTH_ATTEMPT_H

#include "server/auth/auth_private.h"
#include "server/auth/binding.h"
#include "server/front/front.h"

#define ATTEMPT_MAGIC 0xa77e3917u
enum { ADDRESS_BYTES = 64 };

enum attempt_state { CLIENT, QUEUED, WAITING, READING, STEPPING, ASKING, LAST_CLIENT, REFUSED };

struct auth_attempt {
	uint32_t magic;
	struct auth *auth;
	struct auth_peer peer; /* its address is `address` */
	char address[ADDRESS_BYTES];
	struct auth_owner owner;
	const char *mechanism;     /* for the log */
	bool imports;              /* by a secret of import_secret.h, which was right */
	struct import_grant grant; /* of that secret */
	bool has_ticket;    /* `who` holds the id and the credentials that the ticket states */
	bool login_command; /* what is malformed is just a wrong name or password */
	const struct auth_provider_user *provider_user; /* of auth_provider_login(), or NULL */

	/* The loop's. */
	enum attempt_state state;
	bool dropped;
	bool named;        /* `name` is known */
	bool no_such_name; /* and no account can be called so */
	bool has_fate;     /* to be said once we are out of the owner's call */
	enum auth_outcome fate;
	unsigned steps;
	uint64_t command_ms; /* front_command() at the client's last message */
	struct buf name;     /* normalised, with a NUL behind */
	struct buf other;    /* likewise, what it may mean as a mail address; or empty */
	char *ascii_name;    /* `name` with its domain in ASCII; NULL if that is `name` itself */
	char *respelled;     /* while attempt_find_row() reads both spellings: the other one */
	bool is_reading_respelled, has_given_spelling;
	bool weighing;           /* which of the two it is: */
	bool found_whole;        /* the first, */
	Tm__AccountRow *found;   /* with this row; NULL: there is none yet */
	bool in_vain;            /* another server is asked for the time alone */
	struct auth_account who; /* its name stands in `name`, its groups in `groups` */
	char **groups;
	char *key, *current_name;     /* of the account in `who` */
	char *redirect;               /* the key that is read for a renamed account */
	char **reserved, **own_names; /* namespace_tops(), and what the account has of these */
	struct buf acts_for; /* the account that a master user logs in to, as `name`; empty:
				       * his own */
	char *master;        /* The master user's name, once `name` is the entered account. */
	struct credential credential; /* for `who`, which is replaced whenever a row is read */
	uint64_t stamp;               /* logins_stamp() of the row that was read last */
	bool checks_master; /* a master user's token is right; the master's own row is read */
	bool entering;      /* he is right; the account that he gets is looked up */
	bool made;          /* it was not there, and another server knows it */
	bool elsewhere;     /* another server says whether he is right, */
	struct buf secret;  /* this password, or token */
	bool not_here;      /* it says that his mail is on yet another */
	bool is_cached;     /* the cache has answered in its place */
	bool is_partial;    /* as in struct users_answer */
	int64_t confirmed;  /* as in struct users_answer */
	bool is_disabled;   /* it has disabled the user, according to the account's row */
	bool has_password;  /* his account has one here, which alone decides */
	char *login_name;   /* as the client gave it, if that server has replaced `name` */
	char *entry_name;   /* of the account, according to the directory; NULL: it was not asked */
	char *named_entry;  /* the id in that answer; NULL: accounts are not bound */
	bool reads_by_id;
	bool has_searched;        /* that answer was not cached */
	bool is_resolving;        /* the row of `entry_name` is being read */
	bool names_local_account; /* that account is not the directory's */
	char *access_name;        /* whose access that server is checking; otherwise NULL */
	bool late;                /* its answer; the client has been told */
	bool guessed;             /* it does not answer, but most likely this is wrong */
	char *why;                /* it is blocked or has expired */
	bool is_there;            /* an account is called so */
	const char *cause;     /* for the operator, where the outcome does not say it; a constant */
	bool blocked_here;     /* by the account's row, wherever it comes from */
	char *refusal;         /* why this client may not log in; NULL: it may */
	char *detail;          /* for the operator: the check that a token has failed, or NULL */
	bool is_token_refused; /* the row is read only to record that for the account */
	const char *scram_cause; /* replaces the cause "password"; NULL: none */
	Tm__LoginScope scope;    /* of the row that was read last */
	Tm__LoginScope master_scope;
	int64_t last_login, password_used, secured; /* as in the account's row */
	uint32_t userdb_limits;                     /* likewise */
	bool follows_userdb;                        /* the userdb has yet to confirm the account */
	bool is_access_respelled;                   /* `access_name` has had its other spelling */
	bool rereads_row;                           /* the userdb has changed the account */
	uint64_t own_credentials;                   /* the row's, without what the userdb changes */
	struct binding_state binding;               /* of the row that was read last */
	char *entry; /* the id of the entry whose password is right, as in struct users_answer */
	struct users_server server; /* likewise, the one that has accepted it */
	bool has_checked_binding, has_followed_master, has_sought_master;
	struct loop_deferred deferred;
	struct throttle_turn turn;
	unsigned looks; /* how often it asked for it */
	struct loop_timer *timer;
	struct front_client client; /* while READING */
	struct read_call read;
	Tm__ReadAccount read_account;

	/* While STEPPING the pool's, else the loop's. */
	struct sasl *sasl; /* NULL if it could not begin */
	struct buf input;  /* the response, decoded */
	struct buf output;
	enum sasl_result result;
	struct password_check check;
	struct job job;
	struct message back;
};

static inline struct span attempt_name(const struct auth_attempt *t)
{
	return span_of(t->name.at, t->name.bytes == 0 ? 0 : t->name.bytes - 1);
}

/* ---- auth_attempt.c ---- */

/* It is over: say so. */
void attempt_finish(struct auth_attempt *t, enum auth_outcome outcome);
/* Its client hears that, but the attempt goes on to its end. */
void attempt_tell(struct auth_attempt *t, enum auth_outcome outcome);
/* What is known of its end, for the next attempts; the first time counts. */
void attempt_count(struct auth_attempt *t, enum throttle_end how);
/* A line for those who look for guesses (fail2ban). */
void attempt_log(const struct auth_attempt *t, enum auth_outcome outcome);
/* Returns the cause for a failure of this exchange if the account has a password that SCRAM cannot
 * verify, and otherwise NULL. */
const char *attempt_scram_cause(const struct auth_attempt *t, const Tm__AccountRow *row,
				bool has_verifier);
/* Remember it for who is asked why somebody can't log in: attempt_cause.c. */
void attempt_remember(const struct auth_attempt *t, enum auth_outcome outcome);
/* After it was dropped, when nothing of it is under way any more; attempt_free() when its loop has
 * ended, too. */
void attempt_end(struct auth_attempt *t);
void attempt_free(struct auth_attempt *t);
/* The account is known: let the mechanism look at what the client has sent. */
void attempt_step(struct auth_attempt *t);
/* The client is who it says. */
void attempt_right(struct auth_attempt *t);
/* Refuses the token. The client does not learn `why`, which is copied. */
void attempt_refuse_token(struct auth_attempt *t, const char *why);
/* Sends that refusal. */
void attempt_send_refusal(struct auth_attempt *t);

/* ---- auth_address.c ---- */

/* The name is known: set `other`. */
void attempt_find_other(struct auth_attempt *t);
/* What counts for the throttle as the account, whoever that is. */
struct span attempt_throttled(const struct auth_attempt *t);
/* Returns the name in one fixed spelling, whether or not the account exists. */
struct span attempt_ascii_name(const struct auth_attempt *t);
/* Reads the row of the account that logs in or, while `entering`, of the account that is entered.
 * If that account is stored under the other spelling of its domain, its name is replaced first. */
void attempt_find_row(struct auth_attempt *t);
/* A row has come. True: it goes on from here, in the end with attempt_give(). */
bool attempt_weigh(struct auth_attempt *t, const Tm__ReadFrame *f);

/* ---- auth_login_name.c ---- */

bool attempt_has_directory(const struct auth_attempt *t);
/* No account has the name. Returns true if the directory may know it as another account's, in which
 * case attempt_give() is called again. */
bool attempt_resolve_name(struct auth_attempt *t);
/* Records an answer to USERS_NAME about the name, so that attempt_resolve_name() need not ask.
 * Returns false after finishing the attempt. */
bool attempt_take_entry_name(struct auth_attempt *t, const struct users_answer *a);
/* Takes any row that was read. Returns true if it is read again, by the entry's name. */
bool attempt_fall_back_on_name(struct auth_attempt *t, const Tm__AccountRow *row);
/* Takes the row that was read while `is_resolving`, and whether an external server checks its
 * password. Returns the row that the login is about, or NULL. */
const Tm__AccountRow *attempt_end_resolving(struct auth_attempt *t, const Tm__AccountRow *row,
					    bool is_external);

/* ---- auth_account.c ---- */

/* Reads the row of the account that answers to this name. */
void attempt_read_row(struct auth_attempt *t, const char *account);
void attempt_take_own_names(struct auth_attempt *t, const Tm__ReadFrame *f);
/* Has it one of its own here? */
bool attempt_has_password(const Tm__AccountRow *row);
/* This is the account, or there is none (NULL): go on with a step. */
void attempt_give(struct auth_attempt *t, const Tm__AccountRow *row);

/* The throttle lets it pass: find what the account has, and go on with attempt_step(). */
void attempt_look_up(struct auth_attempt *t);
/* It is right: find the account that it gets, and finish. */
void attempt_enter(struct auth_attempt *t);
/* Reads the row of the account that is entered, once attempt_enter() has allowed that. */
void attempt_find_entered(struct auth_attempt *t);
/* Reads the row again after the userdb has changed it, and continues with the admission. */
void attempt_reread_row(struct auth_attempt *t);

/* ---- auth_binding.c ---- */

/* Returns whether `entry` is the one, or another one than the one, that `binding` names. */
bool attempt_has_own_entry(const struct auth_attempt *t);
bool attempt_is_of_other_entry(const struct auth_attempt *t);
/* An external server has accepted the client. Finds its account, and calls attempt_right(). */
void attempt_find_by_entry(struct auth_attempt *t);
/* Works like attempt_ask_for_access() for a bound account. */
bool attempt_check_binding(struct auth_attempt *t);
/* These finish the attempt. */
void attempt_refuse_departed(struct auth_attempt *t, bool is_removed);
void attempt_refuse_other_person(struct auth_attempt *t);

/* ---- auth_external.c ---- */

/* Another server has to say whether it is right, or whose token it is: ask it. */
void attempt_ask(struct auth_attempt *t);
/* The password is wrong. */
void attempt_refuse(struct auth_attempt *t);
/* Asks whether the user may still log in. Returns false if there is no need, and the caller
 * continues. */
bool attempt_ask_for_access(struct auth_attempt *t);
/* Ends the state ASKING. Returns false if the attempt has ended, because its client is gone. */
bool attempt_resume(struct auth_attempt *t);
/* Frees an attempt whose loop has ended while it was ASKING. */
void attempt_on_loop_gone(void *data);

#endif
