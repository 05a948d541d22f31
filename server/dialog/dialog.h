/* dialog.h: a connection on which IMAP, POP3, ManageSieve or LMTP is talked. It takes commands one
 * after the other, waits for answers, has deadlines, lets people log in, says good-bye, and lingers
 * if it must. A protocol brings its grammar and its commands.
 *
 * In the flow: conn -> [dialog] -> grammar -> commands -> auth, the leader of the account, and
 * others -> dialog_out() -> conn.
 *
 *	struct memo_session {
 *		struct dialog dialog; // first
 *		unsigned memos;
 *	};
 *	static const struct dialog_protocol memo_protocol = {
 *		.name = "memo",
 *		.session_bytes = sizeof(struct memo_session),
 *		.line_max_bytes = 1024,
 *		.greet = greet, .line = take_line, .login_done = login_done, .bye = bye,
 *	};
 *	dialog_service_init(&s->memo, &memo_protocol, accounts, gauge); // for listener_open()
 *
 * A command says its answer and returns; then comes the next one. Or it waits: for a login, for an
 * op or a read, for a client that reads slowly, or for something else, between dialog_wait() and
 * dialog_go_on(). When all of that has come, the next command is taken.
 *
 * Invariants:
 *   DI1  While a dialog waits nothing is taken, unless it listens. What the client has sent stays
 *        in the connection, which reads no more than its bound.
 *   DI2  It outlives its connection as long as it waits. What is said then goes nowhere.
 *   DI3  An idle one holds neither an arena nor a buffer.
 *   DI4  Ops and reads show who has logged in. When the leader refuses that, the dialog ends.
 *   DI5  After a notice of other credentials, nothing is taken until the leader has accepted the
 *        login. If it refuses or does not answer, the dialog ends.
 *
 * Thread: the loop of the connection; the dialog moves with it. */
#ifndef SERVER_DIALOG_DIALOG_H
#define SERVER_DIALOG_DIALOG_H

#include "server/auth/auth_client.h"
#include "server/dialog/visitor.h"
#include "server/front/front.h"
#include "server/net/conn.h"
#include "server/net/line.h"
#include "storage/base/arena.h"
#include "storage/base/metrics.h"

struct ask;
struct dialog;

/* ---- a protocol ---- */

/* Why the server ends it. */
enum dialog_end {
	DIALOG_STOPPING,    /* the server stops */
	DIALOG_SIGNED_OUT,  /* the account is gone, or has another password */
	DIALOG_SILENT,      /* a deadline is over */
	DIALOG_NONSENSE,    /* SESSION_BAD_COMMANDS_MAX in a row were no commands */
	DIALOG_UNKNOWN,     /* it can't be known whether an op has happened */
	DIALOG_UNCONFIRMED, /* it may be signed out, and the leader does not answer */
};

/* What the dialog calls. But for `line` or `take` all may be NULL, where nothing is to be done. */
struct dialog_protocol {
	const char *name;      /* "pop3", in the log */
	const char *service;   /* for other servers that know accounts; NULL: as `name` */
	size_t session_bytes;  /* of a struct that begins with a struct dialog; zero at first */
	size_t line_max_bytes; /* with its end */
	unsigned idle_seconds; /* after the login; 0: limits.idle */
	bool takes_last_words; /* auth_peer.takes_last_words */
	bool is_impatient;     /* Its commands are ROUTER_IMPATIENT_COMMAND. */

	void (*greet)(struct dialog *d);
	/* A line without its end; `how` is not LINE_MORE. One that is too long has no text. */
	void (*line)(struct dialog *d, enum line how, struct span line);
	/* The grammar, if not all is lines: conn_consume() what `in` begins with, and then act on
	 * it; false: it is not complete. dialog_take_line() for a line. */
	bool (*take)(struct dialog *d, struct span in);
	/* What the client said before does not count any more (RFC 3207 4.2). */
	void (*tls_began)(struct dialog *d);

	/* The server's part in an exchange of SASL; NULL: "+ BASE64". */
	void (*challenge)(struct dialog *d, struct span base64);
	/* AUTH_DONE: d->who.account has logged in, and `who` is all that is known of it. `text`
	 * says it to people. NULL: there are no logins, and strangers have as much time as
	 * others. */
	void (*login_done)(struct dialog *d, enum auth_outcome how, const char *text,
			   const struct auth_account *who);

	/* Say why it ends. Within an answer, if dialog_is_waiting(). */
	void (*bye)(struct dialog *d, enum dialog_end why, const char *text);
	/* The connection is gone. If it waits for something that can be broken off: do that, and
	 * dialog_go_on(). Logins and reads are broken off already. */
	void (*closed)(struct dialog *d, enum conn_end why);
	/* The last call: free what the session has. Or wait once more; then it is called again. */
	void (*end)(struct dialog *d);

	/* For a protocol in which the server speaks unasked. */

	/* No command is there: say what there is to say. False: nothing. */
	bool (*unasked)(struct dialog *d);
	/* As of a front_client: the mailbox that `client` watches. */
	void (*mailbox_changed)(struct dialog *d, modseq newest);
	/* The output has room again. */
	void (*has_room)(struct dialog *d);
	/* The client has said more, maybe while it waits. */
	void (*more_came)(struct dialog *d);
	/* While it waits: the client may be gone, which shows only if something is sent. */
	void (*prove)(struct dialog *d);
};

/* What all connections of a protocol share; the data of its listeners. First in a larger struct, if
 * there is more. Fixed while the loops run. */
struct dialog_service {
	uint32_t magic;
	const struct dialog_protocol *protocol;
	struct account_sessions *accounts; /* how many each has, of all protocols */
	struct gauge *sessions;            /* may be NULL */
	struct histogram *latency;         /* likewise */
};
void dialog_service_init(struct dialog_service *s, const struct dialog_protocol *p,
			 struct account_sessions *accounts, struct gauge *sessions);

/* Measure how long answers take. */
void dialog_service_measure(struct dialog_service *s, struct metrics *m);

/* For listener_open(); its data is a struct dialog_service. */
extern const struct conn_handler dialog_handler;

/* ---- a session ---- */

typedef void dialog_op_then(struct dialog *d, const Tm__OpResult *r);
typedef void dialog_read_then(struct dialog *d, const Tm__ReadFrame *f);

struct dialog {
	uint32_t magic;

	/* For the protocol to read. */
	struct dialog_service *service;
	struct conn *conn; /* NULL: gone */
	struct loop *loop; /* of the connection, or where it ended */
	session_id id;     /* for the log */
	struct visitor who;
	struct front_client client;

	/* For the protocol to write: a command has begun, and its rest is to come soon. */
	bool partial;

	/* The dialog's own. */
	struct memory_charge work;    /* dialog_charge() */
	struct memory_charge buffers; /* of the connection */
	struct arena arena;
	struct line_reader lines;
	struct buf unheard; /* what is said when the client is gone */
	uint64_t heard_ms;  /* when the client last said something, or got its answer */
	uint64_t input_ms;  /* when input last arrived; pipelined commands wait from then on */
	uint64_t taken_ns;  /* when what is being answered came */
	unsigned calling;   /* the protocol is on the stack */
	unsigned bad;       /* commands in a row that were none */
	bool is_bad;        /* the last one was */
	bool taken;         /* something is being answered */
	bool answered;
	bool waiting;
	bool listening;
	bool stopping;

	bool challenged;         /* the client's next words are for `attempt` */
	bool has_notice;         /* DI5: a notice has arrived since the last check was sent */
	struct ask *login_check; /* DI5; NULL: none is in flight */
	struct auth_attempt *attempt;
	struct buf user; /* as USER said it */

	struct op_call op;
	struct read_call read;
	dialog_op_then *op_then; /* NULL: none is under way */
	dialog_read_then *read_then;
	unsigned owed_credits; /* frames that came while there was no room */
	bool holds_frames;
	bool (*more)(struct dialog *d);
	void (*moved)(struct dialog *d); /* NULL: it is not on its way to another loop */
};

/* Append the answer. Good until the callback returns. */
struct buf *dialog_out(struct dialog *d);
/* For what a command needs until it is answered. */
struct arena *dialog_arena(struct dialog *d);
/* Is the client there to hear it? */
bool dialog_is_heard(const struct dialog *d);
/* Returns true if the client has been inactive for too long. Output would now postpone the end,
 * because a client with pending output counts as reading. */
bool dialog_is_overdue(const struct dialog *d);
/* Returns true if the client has closed at least its sending side. TCP does not reveal whether such
 * a client still reads, so a reply may be lost. */
bool dialog_has_hung_up(const struct dialog *d);
/* The command at hand was none. Too many in a row are no accident, and end it. */
void dialog_count_bad(struct dialog *d);
/* All is said: the connection ends once that is sent. */
void dialog_close(struct dialog *d);
/* The same, with the protocol's good-bye. */
void dialog_bye(struct dialog *d, enum dialog_end why);

/* From ->take(): give the line that `in` begins with to ->line(), or to the login that waits for
 * it. */
bool dialog_take_line(struct dialog *d, struct span in);

/* STARTTLS: can it begin? If so, answer and start it; what was sent behind the command is lost. */
bool dialog_offers_tls(const struct dialog *d);
void dialog_start_tls(struct dialog *d);

/* Returns the loop of the account's partition, where its ops and reads meet no other thread of this
 * node. NULL means that it is the current one. */
struct loop *dialog_better_loop(const struct dialog *d, const char *account);
/* Take the connection, and the session with it, to another loop; `moved` is called there, unless
 * the connection ends on the way. No op or read is under way, and the protocol watches nothing. */
void dialog_move(struct dialog *d, struct loop *to, void (*moved)(struct dialog *d));

/* ---- memory (memory_budget.h) ---- */

/* Returns the account that has logged in, as the payer of a charge. The dialog itself charges the
 * buffers of the connection. */
struct memory_payer dialog_payer(const struct dialog *d);
/* Raises the charge for the protocol's own data to `bytes`. Returns false if that is refused. */
bool dialog_charge(struct dialog *d, size_t bytes);
/* Lowers that charge to at most `bytes`. The end of the dialog releases the rest. */
void dialog_lower_charge(struct dialog *d, size_t bytes);
/* Moves that charge into the empty charge *to, for memory that outlives the dialog. */
void dialog_hand_over_charge(struct dialog *d, struct memory_charge *to);
/* Charges for a response of `bytes` that the caller is about to write in one piece. Returns false
 * if that is refused. */
bool dialog_reserve_output(struct dialog *d, size_t bytes);

/* ---- waiting ---- */

void dialog_wait(struct dialog *d);
/* It has come, or there was nothing to wait for. `d` may be gone, if its connection is. */
void dialog_go_on(struct dialog *d);
bool dialog_is_waiting(const struct dialog *d);
/* Though it waits, what the client says is taken (IDLE), until it waits or goes on. */
void dialog_listen(struct dialog *d);
/* ->unasked() may have something to say. */
void dialog_wake(struct dialog *d);

/* A long answer: `more` appends a part of it each time there is room, until it returns false. */
void dialog_say_more(struct dialog *d, bool (*more)(struct dialog *d));

/* An op on the account that has logged in: fill in `what`, which is there and initialised
 * (op->set_quota), then send it. Strangers have no account: name one, and the server itself asks.
 * `then` comes also when the client has gone meanwhile, and may send the next one. What they point
 * to comes from dialog_arena(). One op and one read may be under way at the same time. */
Tm__Op *dialog_op(struct dialog *d, Tm__Op__WhatCase what);
void dialog_send_op(struct dialog *d, dialog_op_then *then);
/* Like dialog_send_op(), within the limits of the account's domain (server/directory/members.h). */
void dialog_send_member_op(struct dialog *d, dialog_op_then *then);
/* Returns the random id that distinguishes this connection from all others in the cluster (O3). It
 * is generated on first use. */
client_id dialog_client_id(struct dialog *d);
/* Returns the client as the account history names it, or NULL if it has not logged in. */
Tm__Visitor *dialog_caller(struct dialog *d);
/* Likewise. `then` gets one frame after the other, as fast as the client reads; the last one has
 * `end`. When the client has gone it gets no more. */
Tm__Read *dialog_read(struct dialog *d, Tm__Read__WhatCase what);
void dialog_send_read(struct dialog *d, dialog_read_then *then);
/* The rest is not wanted; the last frame still comes. */
void dialog_cancel_read(struct dialog *d);
/* Frames stop until they are wanted again; from within `then`, or later. */
void dialog_hold_frames(struct dialog *d);
void dialog_want_frames(struct dialog *d);

/* The same on any account, without a `what`; both pointers stay until the answer has come. */
Tm__Op *dialog_op_on(struct dialog *d, const char *account, Tm__Asker *asker);
Tm__Read *dialog_read_of(struct dialog *d, const char *account, Tm__Asker *asker);

/* ---- logging in ---- */

/* May passwords be sent here, in plain or within TLS? */
bool dialog_takes_passwords(const struct dialog *d);
/* Append the mechanisms of SASL that this client may use, each behind `before`. */
void dialog_put_mechanisms(const struct dialog *d, const char *before, struct buf *out);

/* All end with ->login_done(). Secrets are wiped where they stand. */

/* A name with its password. */
void dialog_log_in(struct dialog *d, struct span name, struct span password);
/* Logs in with a verified ticket; see auth_ticket_login(). */
void dialog_ticket_login(struct dialog *d, const struct auth_account *ticket);
/* First the name, and then its password; false: there was no name. */
void dialog_user(struct dialog *d, struct span name);
bool dialog_pass(struct dialog *d, struct span password);
/* This account has logged in with the same words lately, and is taken at its word; ->login_done()
 * does not come. False: it has too many sessions. */
bool dialog_enter_again(struct dialog *d, const struct auth_account *who);
/* SASL, with what the client says at once, in base64; .at NULL: nothing. */
void dialog_authenticate(struct dialog *d, struct span mechanism, struct span initial);
/* From ->take(), while d->challenged: what the client says to a challenge, in base64; .at NULL:
 * nothing that could be that. */
void dialog_respond(struct dialog *d, struct span base64);
/* UNAUTHENTICATE: a stranger again. */
void dialog_log_out(struct dialog *d);

#endif
