/* run.h: one request while it is worked on: what the scripts have asked for so far. It is what
 * Pigeonhole's callbacks get (mails.c, mailboxes.c). */
#ifndef SERVER_SIEVE_WORKER_RUN_H
#define SERVER_SIEVE_WORKER_RUN_H

#include "proto/sieve.pb-c.h"
#include "server/sieve/frame.h"
#include "server/sieve/worker/mailboxes.h"

struct mail;

struct run {
	const Tm__SieveRequest *request;
	struct mailboxes_owner mailboxes;
	Tm__SieveThere *there; /* the last one; NULL: none */

	Tm__SieveAnswer *answer; /* its parts are allocated with malloc() */
	struct frame_files texts;
	struct mail *original;
	unsigned hops; /* that it has behind it */
	char *created[SIEVE_ACTIONS_MAX];
	char *uses[SIEVE_ACTIONS_MAX]; /* of these; NULL: none was named */
	char *missing_use;             /* the last mailbox that was asked for by one, and is none */
	size_t created_count;
	Tm__SieveMail *last_mail; /* the next mark belongs to it */
	bool global;              /* the script that runs is the operator's */
	bool own;                 /* the user's has run */
	bool commits;             /* all scripts have run, and their actions are done now */
	bool has_vacation;        /* one of these, whether it replies or not */
	uint64_t vacation_mark;   /* the id under which its reply is remembered */
	bool is_taken;            /* a script of the operator's has had the last word */
	uint64_t global_redirects[SIEVE_ACTIONS_MAX]; /* of the operator's scripts */
	size_t global_redirect_count;
};

/* Ask the server for a mailbox, or a script; the other is NULL. Free it with protobuf-c. */
Tm__SieveThere *run_ask(const char *mailbox, const char *script);
/* How many scripts have been asked for since the process began? */
unsigned run_scripts_asked(void);
/* Append to an array of pointers of a message, as protobuf-c keeps them. */
void run_add(void ***at, size_t *count, void *one);

#endif
