/* shares.h: decides which job gets a worker, and for how long. Deliveries and checks wait in
 * separate lanes of a pool (fair.h). Accounts are ranked by their recent CPU time, so slow scripts
 * delay only their own account. That time is forgotten slowly (SIEVE_SHARE_FADE), and an account
 * that has used too much gets little time for each message.
 * Private to server/sieve. Thread: the one that has the workers. */
#ifndef SERVER_SIEVE_SHARES_H
#define SERVER_SIEVE_SHARES_H

#include "server/sieve/job.h"

struct shares;
struct share; /* of one account; it stays while the account has a job that has begun */

struct shares *shares_new(uint64_t timeout_ms, struct metrics *m);
/* Nothing waits or runs any more. Accepts NULL, leaves NULL. */
void shares_free(struct shares **s);

/* Queues the job. Returns false if it exceeds its account's share. */
bool shares_put(struct shares *s, struct job *j);
/* The next one; NULL: none waits, or those that do have enough workers already. */
struct job *shares_next(struct shares *s, uint64_t now_ms);
/* It does not wait any more. */
void shares_take(struct shares *s, struct job *j);
/* Take out one that has waited until its until_ms, or with UINT64_MAX any; NULL: there is none. */
struct job *shares_take_late(struct shares *s, uint64_t now_ms);

/* A worker has the job now. Tell the share of all that happens until share_end(). */
struct share *share_begin(struct shares *s, const struct job *j);
/* The processor time that the job may take. */
uint64_t share_timeout_ms(const struct shares *s, struct share *a, uint64_t now_ms);
/* The job turns out to be slow. */
void share_slow(struct share *a);
void share_end(struct share *a, uint64_t used_ms, bool slow, uint64_t now_ms);

#endif
