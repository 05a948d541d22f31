/* job.h: one question to the workers, on its way between the loop that asked and the thread that
 * has the workers. It is in the hands of one of them at a time. Private to server/sieve. */
#ifndef SERVER_SIEVE_JOB_H
#define SERVER_SIEVE_JOB_H

#include "server/sieve/sieve.h"
#include "storage/base/fair.h"

#define SIEVE_JOB_MAGIC 0x51e7e0b1u

struct job {
	struct message back;   /* to the thread, and to the loop */
	struct fair_item item; /* while it waits for a worker, as is the next */
	GList by_age;
	uint32_t magic;

	/* Fixed. */
	struct sieve *sieve;
	struct loop *loop;
	struct buf request; /* a frame */
	int message;        /* -1: none */
	char *name;         /* of the account; NULL: the server's own */
	struct fair_key client;

	/* The loop's. */
	bool dropped; /* nobody wants to know */
	struct sieve_owner owner;
	void (*checked)(void *data, enum sieve_verdict v, struct span text); /* of a check */

	/* In the hands of who has it. */
	bool told;         /* a question was answered: */
	struct buf there;  /* a frame */
	bool unanswered;   /* or it could not be: whatever follows means nothing */
	bool again;        /* a worker has died of it, or beside it */
	uint64_t until_ms; /* a worker has it by then, or nobody does */
	enum sieve_end end;
	Tm__SieveAnswer *answer;
	struct frame_files texts;
};

/* Give it to the thread (sieve.c). */
void job_send(struct job *j);
/* Give it back to its loop, for good, or with a question. Thread: any that has it. */
void job_return(struct job *j, enum sieve_end end);
void job_ask(struct job *j);

#endif
