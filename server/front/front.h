/* front.h: the role of a loop towards its own connections: who asked what, and whom an answer is
 * for. One struct front per loop; main makes it, then the loop's router with front_sink(), then
 * front_set_router().
 *
 *	struct lmtp_session {
 *		struct front_client client; // first or not, its own choice
 *		struct op_call append;
 *	};
 *	front_client_init(&s->client, front, &lmtp_client_ops, client_id_draw());
 *	tm__op__init(&s->append.op); ... what, account
 *	front_op(&s->client, &s->append);           -> ops->op_done(&s->client, &s->append, result)
 *
 * A client must outlive its outstanding calls: after the connection died it lingers until
 * front_client_is_busy() is false. Answers never come from within the call that asked.
 *
 * All ops and reads of one command share its deadline (O11), so each carries the time at which the
 * command arrived. The front remembers for which command it is working: that of the answer that it
 * is delivering, or the one that front_set_command() names. A call that is sent meanwhile belongs
 * to that command. Only code that resumes from a timer or another thread has to set it again.
 *
 * Thread: the loop's; a client may go to another loop's front while
 * nothing of it is outstanding or watched (front_client_leave(), front_client_enter()). */
#ifndef SERVER_FRONT_FRONT_H
#define SERVER_FRONT_FRONT_H

#include "replication/router/change_sink.h"
#include "replication/router/router.h"
#include "storage/base/ids.h"
#include "storage/base/loop.h"
#include "storage/base/memory_budget.h"

#include <stdbool.h>
#include <stdint.h>

struct activity;
struct audit_backlog;
struct auth;
struct config;
struct domain_cache;
struct front;
struct front_client;
struct limited;
struct meters;
struct metrics;
struct tls;

/* What the loops of a process share; immutable while they run, but for what is said. */
struct front_options {
	const struct config *config;  /* at first; front_set_config() */
	struct auth *auth;            /* may be NULL where nobody logs in */
	struct tls *tls;              /* STARTTLS; NULL: not offered */
	struct metrics *metrics;      /* may be NULL */
	struct activity *activity;    /* what is seen of accounts; NULL: nobody remembers */
	struct limited *limited;      /* who has reached a sending limit; may be NULL */
	struct meters *meters;        /* what clients do; NULL: it is not counted */
	struct memory_budget *memory; /* NULL: clients may use any amount */
	struct audit_backlog *audits; /* may be NULL */
	struct loop *const *loops;    /* all of them, by index */
	unsigned loop_count;
	/* As of a front_client, once on each loop and before its clients; may be NULL. */
	void (*signed_out)(void *data, partition_id p, account_id a, uint64_t credentials);
	void *data;
};

struct front_client_ops {
	/* Exactly once per front_op(). `r` is valid during the call only. */
	void (*op_done)(struct front_client *k, struct op_call *c, const Tm__OpResult *r);
	/* Its deadline is long over and its fate is unknown: give up on the command. op_done still
	 * comes, and until then `c` must stay. Every client that sends ops needs it. */
	void (*op_late)(struct front_client *k, struct op_call *c);
	/* The last one has `end`, exactly once per front_read(). Valid during the call only. */
	void (*read_frame)(struct front_client *k, struct read_call *c, const Tm__ReadFrame *f);
	/* The watched mailbox has changed; newest.v == 0: or is gone, or nobody knows. May come for
	 * nothing. */
	void (*mailbox_changed)(struct front_client *k, modseq newest);
	/* An account has these credentials now, or is gone (0). NULL: not interested. */
	void (*signed_out)(struct front_client *k, partition_id p, account_id a,
			   uint64_t credentials);
	/* The server stops: say good-bye, after the answer that is under way unless `now`. NULL:
	 * not interested. */
	void (*stop)(struct front_client *k, bool now);
	/* The configuration has been reloaded. May be NULL. */
	void (*reloaded)(struct front_client *k);
	/* Implements front_retire(). May be NULL. */
	void (*retire)(struct front_client *k, bool ends_all);
};

/* Embedded in whoever asks: an IMAP session, an LMTP session, an authentication, an admin job. */
struct front_client {
	struct front *front;
	const struct front_client_ops *ops;
	client_id id;
	Tm__Visitor *who;     /* for the history; stays while it asks. NULL: nobody says */
	uint64_t last_number; /* of the ops */
	uint64_t command_ms;  /* for all its calls; 0: front_command() applies */
	unsigned outstanding; /* ops and reads */
	struct front_client *prev, *next;             /* of the front */
	struct front_client *watch_prev, *watch_next; /* of the same mailbox */
	struct watched *watched;                      /* NULL: nothing */
	uint64_t reader;                              /* who watches */
};

struct front *front_create(struct loop *l, const struct front_options *o); /* never NULL */
/* The front is what the sink's functions get as `front`. */
const struct change_sink *front_sink(void);
void front_set_router(struct front *f, struct router *r);
/* Tell all clients to stop, if `now` without waiting for answers; those that come later are told at
 * once. */
void front_stop(struct front *f, bool now);
/* Ends the sessions that have logged in, or all, because the mail has moved to another site. */
void front_retire(struct front *f, bool ends_all);
/* All clients are gone. Accepts NULL, leaves NULL. */
void front_free(struct front **f);

struct loop *front_loop(const struct front *f);
struct router *front_router(const struct front *f);
/* As it was read last. */
const struct config *front_config(const struct front *f);
/* `c` lives as long as the front, whose clients are notified on their loop. Thread: any. */
void front_set_config(struct front *f, const struct config *c);
const struct front_options *front_options(const struct front *f);
bool front_is_stopping(const struct front *f);
/* The front of a loop (it is kept in LOOP_SLOT_SESSION). Thread: the loop's. */
struct front *front_of(const struct loop *l);
/* The cache of server/directory/domain_find.h, or NULL. The front frees it with `destroy`. */
struct domain_cache *front_domain_cache(const struct front *f);
void front_set_domain_cache(struct front *f, struct domain_cache *c, void (*destroy)(void *c));
/* Unique in the process. */
session_id front_draw_session_id(struct front *f);
/* How many clients there are. Thread: any. */
uint32_t front_clients(const struct front *f);

void front_client_init(struct front_client *k, struct front *f, const struct front_client_ops *ops,
		       client_id id);
/* Nothing is outstanding any more. Unwatches. */
void front_client_done(struct front_client *k);
/* On the new loop: from now on it belongs to `to`. Before, on the old one: front_client_leave(). */
void front_client_leave(struct front_client *k);
void front_client_enter(struct front_client *k, struct front *to);
bool front_client_is_busy(const struct front_client *k);

/* Returns when the command arrived for which the front is working; the present if there is none. */
uint64_t front_command(const struct front *f);
/* Takes such a time or ROUTER_IMPATIENT_COMMAND. Returns the previous value, which the caller must
 * set again before it returns to the loop. */
uint64_t front_set_command(struct front *f, uint64_t command_ms);

/* Send c->op; the caller has filled account and what, client and number are filled in here. */
void front_op(struct front_client *k, struct op_call *c);
/* Send c->read; the caller has filled account, mailbox or name, known and what. */
void front_read(struct front_client *k, struct read_call *c);
void front_read_credit(struct front_client *k, struct read_call *c, unsigned frames);
void front_read_cancel(struct front_client *k, struct read_call *c);

/* Watch one mailbox: ops->mailbox_changed is called when it has changed beyond `known`, but not for
 * what only others than `asker` see (their \Seen, their private annotations). Register first, ask
 * afterwards. A client watches at most one; a second call replaces the first. */
void front_watch(struct front_client *k, const char *account, const Tm__Asker *asker, mailbox_id m,
		 modseq known);
void front_unwatch(struct front_client *k);
/* What it asked then was not answered: it is called again in a second. */
void front_ask_again(const struct front_client *k);

#endif
