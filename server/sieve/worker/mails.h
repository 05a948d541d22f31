/* mails.h: the mails that a script wants to send. They are written down for the server, which sends
 * them, and marks so that none is sent twice. */
#ifndef SERVER_SIEVE_WORKER_MAILS_H
#define SERVER_SIEVE_WORKER_MAILS_H

struct run;
struct sieve_script_env;

/* Callbacks for mails, refusals and marks; script_context is the struct run. */
void mails_prepare(struct sieve_script_env *env);
/* At the end: those that the account remembers to have been sent are not sent again. */
void mails_forget_sent(struct run *r);
/* Moves the messages of the user's scripts to the answer's `withheld`. */
void mails_withhold_own(struct run *r);

#endif
