/* sieve_limits.h: what a script may take, and how much of all that is there at once. */
#ifndef SERVER_SIEVE_SIEVE_LIMITS_H
#define SERVER_SIEVE_SIEVE_LIMITS_H

#include <assert.h>

enum {
	SIEVE_WORKERS_MAX = 32,           /* processes, with those whose job is slow */
	SIEVE_QUICK_WORKERS_MAX = 16,     /* the others; else one per core */
	SIEVE_SLOW_MILLISECONDS = 250,    /* of processor time: then another worker may begin */
	SIEVE_DEATH_MILLISECONDS = 250,   /* that count as used if a worker dies of a job */
	SIEVE_SHARE_FADE = 20,            /* in so many ms an account has used 1 ms less */
	SIEVE_SHARE_TIMEOUTS = 3,         /* that an account may use up before it has less time */
	SIEVE_SPENT_MILLISECONDS = 500,   /* for a mail, from then on */
	SIEVE_WAITING_SECONDS = 30,       /* for a worker; then: unavailable */
	SIEVE_START_SECONDS = 10,         /* a worker says what it can within */
	SIEVE_AGAIN_MILLISECONDS = 5000,  /* between starts of workers that fail */
	SIEVE_WORKER_RUNS_MAX = 5000,     /* then another takes its place */
	SIEVE_IDLE_SECONDS = 300,         /* then a worker ends */
	SIEVE_WORKER_MAX_BYTES = 1 << 30, /* address space beside the message */
	SIEVE_WORKER_FILES_MAX = 64,      /* descriptors */
	SIEVE_WORKER_CPU_SECONDS = 600,   /* in its life */
	SIEVE_SCRIPT_MAX_BYTES = 1 << 20,
	SIEVE_COMPILED_MAX = 256,            /* scripts that a worker has ready, */
	SIEVE_COMPILED_MAX_BYTES = 64 << 10, /* each of at most so much text */
	SIEVE_FRAME_MAX_BYTES = 8 << 20,
	SIEVE_FRAME_FILES_MAX = 24,       /* texts of one answer */
	SIEVE_SMALL_MAX_BYTES = 64 << 10, /* a message that goes along with the question */
	SIEVE_MEMORY_MAX_BYTES = 1 << 20, /* of one, or a text; more is on disk */
	SIEVE_HEADER_MAX_BYTES = 1 << 20, /* that scripts see of a message's */
	SIEVE_FIELDS_MAX = 10000,
	SIEVE_ERRORS_MAX = 20, /* told at once */
	SIEVE_ERRORS_MAX_BYTES = 16 << 10,
	SIEVE_ACTIONS_MAX = 16,  /* of one run */
	SIEVE_REDIRECTS_MIN = 4, /* of sieve.max-redirects, and its default */
	SIEVE_HOPS_MAX = 50,     /* Received fields of what is redirected: it goes in circles */
};
static_assert(SIEVE_ACTIONS_MAX < SIEVE_FRAME_FILES_MAX, "each may have a text of its own");

#endif
