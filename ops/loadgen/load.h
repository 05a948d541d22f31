/* load.h: a run of the load generator.
 *
 * The main thread prepares mailboxes and verifies them at the end, in blocking conversations
 * (control.h). Between these, worker threads, one per core, each drive their share of the clients
 * (worker.h). A mode says what a client does and what must be true:
 *
 *	prepare()                             main thread
 *	enter() for each connection           workers; again when one was lost
 *	next() -> untagged()... -> answered() workers, until the time is over
 *	verify()                              main thread, the workers have ended
 *
 * The measured time is one slice, or with --paced as many as stdin requests. Between two slices the
 * clients stay connected and send nothing.
 *
 * A client belongs to one worker; what clients share is the mode's to guard. */
#ifndef OPS_LOADGEN_LOAD_H
#define OPS_LOADGEN_LOAD_H

#include "ops/loadgen/histogram.h"
#include "ops/loadgen/wire.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum {
	ENDPOINTS_MAX = 128,
	PIDS_MAX = 128,
	KINDS_MAX = 12,
	TEXT_MAX_BYTES = 1024,
	BATCH_MAX = 1000,
	SLICE_MS = 100, /* of the course over time */
};

struct load_options {
	struct endpoint servers[ENDPOINTS_MAX], lmtp[ENDPOINTS_MAX], jmap[ENDPOINTS_MAX];
	unsigned servers_count, lmtp_count, jmap_count;
	const char *user, *password;
	bool tls;
	bool resume; /* a client offers the TLS session of its previous connection */
	unsigned clients, threads;
	unsigned messages, mailboxes, changes;
	unsigned batch;                    /* jobs: so many are one operation */
	unsigned accounts, accounts_apart; /* that are used, and the distance of their numbers */
	unsigned *numbers, numbers_count;  /* the values of %u, if they are listed; else NULL */
	unsigned owners;                   /* list-shared: whose mailboxes are listed */
	unsigned size_min, size_max;       /* of a message, in bytes */
	unsigned text_bytes;               /* of a message; the rest is an attachment. 0: all */
	double seconds, warm_up;
	double rate; /* operations a second of all clients; 0: closed loop */
	uint64_t seed;
	int pids[PIDS_MAX]; /* of the server, with all their children */
	unsigned pids_count;
	double at_seconds; /* when to run `at_command`; what breaks then is no error */
	const char *at_command;
	bool course;     /* print the course over time */
	bool paced;      /* each line of stdin starts a slice of load */
	bool in_turn;    /* the mode behaves as if it wanted TAKE_TURNS */
	bool queue_ids;  /* lmtp: each message has one, as from Postfix */
	unsigned active; /* so many clients work at a time, in rotation; 0: all */
};

/* What a server can do, as far as a mode cares. */
enum capability {
	CAN_LITERAL_PLUS = 1,
	CAN_MULTIAPPEND = 2,
	CAN_CONDSTORE = 4,
	CAN_QRESYNC = 8,
	CAN_IDLE = 16,
	CAN_MOVE = 32,
	CAN_UIDPLUS = 64,
	CAN_ANNOTATE = 128,
};

struct load;
struct worker;

enum client_phase { CLIENT_CLOSED, CLIENT_GREETED, CLIENT_LOGIN, CLIENT_ENTERING, CLIENT_READY };

struct client {
	struct load *load;
	struct worker *worker;
	unsigned index;
	struct wire wire;
	unsigned server; /* it is at, or was last */
	enum client_phase phase;
	unsigned step;        /* of enter() */
	bool waiting;         /* for the answer of an operation */
	bool is_stream;       /* JMAP: its one response has no end; untagged() gets the lines */
	unsigned kind;        /* of the operation, for modes with several */
	uint64_t intended_us; /* when the operation should have begun */
	uint64_t next_us;     /* open loop: when the next one should */
	uint64_t stalled_us;  /* since when it waits, if its connection broke meanwhile; else 0 */
	uint64_t opened_us;   /* when the connection was begun, or may be tried again */
	uint64_t random;
	void *state; /* the mode's */
};

enum answer {
	ANSWER_COUNTS,  /* what the mode is about */
	ANSWER_OTHER,   /* done, but it does not count: a claim that was lost */
	ANSWER_UNTIMED, /* likewise, and its time is not what is measured */
	ANSWER_MORE,    /* not done: the next command of the operation is queued */
	ANSWER_NO,      /* refused: it did not happen */
};

enum mode_wants {
	SHARED_ACCOUNT = 1, /* all clients work in one account */
	SPEAKS_LMTP = 2,
	OPENS_ONLY = 4,    /* opening connections is what is measured */
	ONE_ACTS = 8,      /* only client 0 does something; the others listen */
	FEW_ACCOUNTS = 16, /* one, if --accounts does not say more */
	ONE_OWNER = 32,    /* each client has an account of its own, and uses what the first owns */
	LOGS_IN = 64,      /* an operation is a new connection, until it has logged in */
	SPEAKS_JMAP = 128, /* enter() queues its request itself; answered() gets a body */
	TAKE_TURNS = 256,  /* there is a client for each of --mailboxes; --clients work at a time */
};

/* Any callback may be NULL, except that next() requires answered(). */
struct mode {
	const char *name;
	const char *what; /* one line for people */
	unsigned wants;
	const char *kinds[KINDS_MAX]; /* names, if operations are of several kinds */
	void (*prepare)(struct load *l);
	/* Write the command number `step` that a new connection begins with; false: it is ready. */
	bool (*enter)(struct client *c, unsigned step, char *text);
	/* Queue the next operation; false: this client only listens. */
	bool (*next)(struct client *c);
	/* Data and continuations, while it enters, waits, or listens. */
	void (*untagged)(struct client *c, char *line, size_t bytes);
	/* The answer to a command of an operation. */
	enum answer (*answered)(struct client *c, char *line);
	/* The connection broke; if c->waiting, nobody knows whether the operation was done. */
	void (*broken)(struct client *c);
	/* Has it still to be told something when the time is over? */
	bool (*busy)(const struct client *c);
	/* Call load_wrong() for whatever is not as it must be. NULL: each answer was looked at when
	 * it came. */
	void (*verify)(struct load *l);
	/* What the mode has beside the state of each client, which is free()d afterwards. */
	void (*free)(struct load *l);
};

struct load {
	const struct load_options *options;
	const struct mode *mode;
	struct client *clients;
	SSL_CTX *tls;      /* NULL: none */
	unsigned can;      /* enum capability */
	char others[64];   /* what comes before the owner's name in that of a shared mailbox */
	uint64_t begin_us; /* of the measurement, after the warm-up */
	uint64_t end_us;
	uint64_t measured_us;             /* the sum of all slices */
	_Atomic(int64_t) operations_left; /* that may still begin in this slice */
	bool finished;                    /* no further slice follows */
	uint64_t first_us; /* that the first operation took, if the mode times it; else 0 */
	void *state;       /* the mode's */
	/* What must be 0 for a run to be good. */
	_Atomic(uint64_t) lost;      /* answered OK, and not there at the end */
	_Atomic(uint64_t) doubled;   /* two changes with one mod-sequence, two winners */
	_Atomic(uint64_t) reordered; /* a later change with a lower mod-sequence */
	_Atomic(uint64_t) wrong;     /* anything else that cannot be true */
	_Atomic(unsigned) complaints;
};

/* Prepare, run, verify, print one JSON line. Returns 0, or 1 if something was wrong. */
int load_run(const struct load_options *o, const struct mode *m);

/* Which of the accounts client i uses, from 1 on, and the name of an account. */
unsigned load_account(const struct load *l, unsigned client);
void load_user(const struct load_options *o, unsigned account, char *to, size_t room);

/* Queue a command of an operation. */
void client_say(struct client *c, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Random numbers that a seed determines. */
uint64_t client_random(struct client *c, uint64_t below);
uint64_t now_us(void);

/* Something is wrong: count it, and say it on stderr, if not too much was said already. */
void load_wrong(struct load *l, _Atomic(uint64_t) *what, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

extern const struct mode mode_flags_own, mode_flags_shared, mode_flags_mixed, mode_claims,
	mode_changedsince, mode_qresync, mode_append, mode_lmtp, mode_fetch, mode_idle, mode_select,
	mode_noop, mode_connections, mode_day, mode_flags_people, mode_flags_rest, mode_annotations,
	mode_list_own, mode_list_shared, mode_jobs;
extern const struct mode mode_search, mode_sort, mode_sort_page, mode_thread, mode_conversation,
	mode_saved, mode_list_status, mode_logins, mode_reconnects, mode_idling;
extern const struct mode mode_jmap_seen_shared, mode_jmap_seen_own, mode_jmap_changes,
	mode_jmap_page, mode_jmap_page_mails, mode_jmap_page_changed, mode_jmap_events;

#endif
