/* dovecot.h: the operations that differ between the versions of Dovecot and its Sieve interpreter,
 * Pigeonhole. dovecot_2_3.c and dovecot_2_4.c implement them, and each is empty when it is compiled
 * against the other version. No other file depends on the version. */
#ifndef SERVER_SIEVE_WORKER_DOVECOT_H
#define SERVER_SIEVE_WORKER_DOVECOT_H

#include <mail-storage-service.h>
#include <sieve.h>
#include <stdbool.h>

struct mail_namespace;
struct mailbox;

/* Settings of the interpreter. The struct and its strings must outlive the interpreter. */
struct dovecot_sieve_settings {
	const char *max_redirects;
	const char *max_actions;
	const char *max_script_size;
	const char *delimiters;
	const char *vacation_min_period;
	const char *const *protected_headers; /* scripts cannot edit these; ends with NULL */
	const char *spam_header;              /* NULL if `spamtest` is not configured */
	const char *spam_type;                /* "score" or "strlen" */
	const char *spam_max;
};

/* Completes the startup of master_service, without reading a configuration file. */
void dovecot_finish_startup(void);
struct mail_storage_service_ctx *dovecot_open_storage(enum mail_storage_service_flags flags);
/* Creates the user whose mailboxes scripts store into, with Maildirs below /usr that are never
 * accessed, and the user that holds the incoming message. Ends the process on failure. */
void dovecot_open_users(struct mail_storage_service_ctx *service, struct mail_user **ret_user,
			struct mail_user **ret_raw);
/* Starts an interpreter that reads included scripts through included.h. Returns NULL on failure. */
struct sieve_instance *dovecot_open_sieve(const struct sieve_environment *env,
					  struct dovecot_sieve_settings *settings);
/* Sets the address of the account whose scripts run next. NULL means that it has none. */
void dovecot_set_address(struct sieve_instance *sieve, const struct smtp_address *address);
/* Returns a script that reads from `text`. The caller releases it with sieve_script_unref(). */
struct sieve_script *dovecot_script_new(struct sieve_instance *sieve, const char *name,
					struct istream *text);
/* Makes the namespace accept names that are not valid paths, and search for special uses. */
void dovecot_prepare_namespace(struct mail_namespace *ns);
/* Gives the mailbox a special use, such as "\\Junk", until the mailbox is freed. */
void dovecot_set_special_use(struct mailbox *box, const char *use);

#endif
