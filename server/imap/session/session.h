/* session.h: one IMAP connection: a dialog (dialog.h), what it has selected, and its commands.
 *
 * In the flow: conn -> dialog -> parser -> [session] -> command table -> op or read -> answer ->
 * conn.
 *
 * A session runs its commands strictly one after the other (C1). The next one is not even parsed
 * before the one at hand has been answered; what was pipelined waits, at most CONN_INPUT_MAX_BYTES
 * of it, in the connection's buffer, and travels with it at SELECT. So an idle session holds no
 * command, no arena and no buffer.
 *
 * A command's functions (server/imap/command) use what stands here and in sync.h and tell.h. They
 * start an op or a read, return, and are called again with the answer; there is at most one of each
 * kind under way. When the connection dies they are not called any more: the session lingers until
 * what is outstanding has come back, releases the command and goes.
 *
 * What a command needs stands in its own arena, not in the dialog's: it comes in pieces, and IDLE
 * reads while it listens.
 *
 * Invariants (session_ok()):
 *   SN1  state is SELECTED if and only if a mailbox is selected.
 *   SN2  an op or read is under way only while there is a command.
 *   SN3  only session_move() writes state.
 *
 * Thread: the loop of the connection; the session moves with it. */
#ifndef SERVER_IMAP_SESSION_SESSION_H
#define SERVER_IMAP_SESSION_SESSION_H

#ifndef TIDEMARK_USES_IMAP_SESSION
#error "Only IMAP may use its session. Other protocols build on server/dialog."
#endif

#include "server/dialog/dialog.h"
#include "server/imap/session/command_def.h"
#include "server/imap/session/view.h"
#include "server/imap/session/view_cache.h"
#include "server/imap/syntax/parser.h"

#include <assert.h>
#include <glib.h>
#include <stdbool.h>
#include <stdint.h>

enum session_state {
	SESSION_NOT_AUTH,
	SESSION_AUTH,
	SESSION_SELECTED,
	SESSION_LOGOUT,
	SESSION_STATES
};

/* What all IMAP connections of the process share; a listener's data. Immutable. */
struct imap_service {
	struct dialog_service dialog;       /* first */
	const struct command_def *commands; /* by enum command_kind */
	/* Append what CAPABILITY says to this session, from "IMAP4rev1" on. */
	void (*put_capabilities)(const struct session *s, struct buf *out);
	/* Answer LOGIN or AUTHENTICATE. */
	void (*login_done)(struct session *s, enum auth_outcome how, const char *text);
	struct session_metrics *metrics; /* may be NULL */
	struct administrators *administrators;
};

/* For dialog_service_init(). */
extern const struct dialog_protocol imap_protocol;

struct contexts;        /* contexts.h */
struct administrators;  /* server/auth/administrators.h */
struct arrivals;        /* arrivals.h */
struct metadata_news;   /* metadata_news.h */
struct notify;          /* notify.h */
struct session_metrics; /* session_metrics.h */

typedef void op_then(struct session *s, struct command *c, const Tm__OpResult *r);
typedef void read_then(struct session *s, struct command *c, const Tm__ReadFrame *f);
typedef void plain_then(struct session *s, struct command *c);

/* The selected mailbox. */
struct selected {
	mailbox_id mailbox;  /* 0: none */
	const char *account; /* whose it is: dialog.who.account or session->other */
	unsigned rights;     /* bits of enum right that were told */
	char *name;          /* when it was selected; UTF-8 */
	uint32_t uidvalidity;
	bool read_only;
	bool examined; /* by EXAMINE: nothing at all may be changed */
	bool gone; /* it was deleted: with the tag the client is told, and nothing is selected */
	bool annotate; /* it hears of changed annotations (RFC 5257 4.2) */
	struct view view;
	struct uidset recent;      /* \Recent in this session */
	uint32_t keywords_version; /* of the names that were told */
	uint64_t modseq_sent;      /* the highest MODSEQ that went out */
	bool owes_highest;         /* a lower [HIGHESTMODSEQ] went out while something was held */
	bool contended;            /* others had changed something before the last STORE */
};

/* How the read under way is told; sync.c. */
struct sync {
	read_then *then;
	plain_then *done; /* of sync_now() */
	/* Called once, after EXISTS and before the changed rows; NULL: nothing. */
	plain_then *before_rows;
	/* Rows of these UIDs with a modseq in (skip_above, skip_up_to] are not told, because the
	 * command answers them itself. NULL: none. */
	const struct uidset *skip;
	uint64_t skip_above, skip_up_to;
	mailbox_id mailbox; /* that is being read */
	bool read_only;
	bool selecting;         /* SELECT: there is no view yet; `then` takes the changes */
	bool claiming;          /* the read is being cut off for ClaimRecent */
	bool skipped;           /* some row was left to the command's answer */
	Tm__Outcome outcome;    /* of sync_now() */
	unsigned claims;        /* tries in this read */
	uint32_t claimed_up_to; /* \\Recent is settled for UIDs below it */
	uint32_t claim_from;    /* if the claim fails: these are taken as recent */
	struct uidset recent;   /* claimed and not yet in the view */
};

struct session {
	struct dialog dialog; /* first */

	enum session_state state;
	bool mid_fetch; /* a FETCH response was begun and is not finished: no BYE now */
	struct imap_parser parser;
	struct command *command; /* being read or run */

	/* The client. */
	Tm__Asker guest;     /* dialog.who.asker towards other accounts */
	char **own_names;    /* of one's own mailboxes that are called like others' (place.h) */
	GHashTable *renamed; /* owners.c: the keys of renamed accounts -> their names; or NULL */
	char *other;         /* whose mailbox was selected last, if not one's own: ops name it */
	bool imports;        /* it brings mail of another server (server/auth/import_secret.h) */
	bool aware;          /* CONDSTORE (RFC 7162 3.1) */
	bool qresync;
	bool rev2;        /* IMAP4rev2 (RFC 9051): there is no \Recent, and more */
	bool utf8_accept; /* RFC 6855; parser.dialect says how the client reads and writes */
	struct metadata_news *metadata_news; /* NULL: METADATA is not enabled */
	struct notify *notify;               /* NULL: there was no NOTIFY */

	/* What is selected. */
	struct selected selected;
	struct uidset saved;       /* "$" */
	struct contexts *contexts; /* NULL: of no result it is told how it changes */
	struct arrivals *arrivals; /* NULL: no contents of new messages are wanted */

	/* What is under way. */
	op_then *op_then;
	read_then *read_then;
	Tm__Known known;
	struct sync sync;
	plain_then *changed_then; /* IDLE: the watched mailbox has changed, or there is room */
	plain_then *moved_then;
};
static_assert(sizeof(struct session) <= 2048, "the allocator's next size costs 512 bytes more");

/* What the sessions of a loop share. */
struct session_loop {
	struct command *free;
	unsigned free_count;
	struct uidset sync_set;  /* sync.c, tell.c */
	struct uidset set, set2; /* a command's, within one call */
	struct buf text;         /* within one call */
	struct view_cache views; /* SELECT */
};

static inline struct session *imap_session_of(struct dialog *d)
{
	assert(d->service->protocol == &imap_protocol);
	return (struct session *)d;
}

static inline const struct imap_service *imap_service_of(const struct session *s)
{
	return (const struct imap_service *)s->dialog.service;
}

static inline struct router *session_router(const struct session *s)
{
	return front_router(s->dialog.client.front);
}

static inline const struct config *session_config(const struct session *s)
{
	return front_config(s->dialog.client.front);
}

/* Do all nodes know it? */
static inline bool session_knows(const struct session *s, enum feature f)
{
	return router_knows(session_router(s), f);
}

/* ---- for commands ---- */

/* Append to it; it leaves at the end of the turn. Good until the callback returns. */
struct buf *session_out(struct session *s);
struct session_loop *session_scratch(struct session *s);
/* A mailbox's full name, as this client reads it. All that is answered passes here. */
void session_put_name(struct session *s, struct span full);
/* " MAILBOX name UIDVALIDITY 5", of an ESEARCH response (RFC 7377 2.1). */
void session_put_source(struct session *s, struct span full, uint32_t uidvalidity);
/* What separates levels, in quotes. */
void session_put_separator(struct session *s);
/* In the arena of the command. */
char *command_text(struct command *c, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* The command is done. If it may tell something and has not yet, the selected mailbox is asked
 * first (sync.c); then comes the tag, and the next command. `code`: NULL, a constant, or arena. */
void session_answer(struct session *s, enum response_status status, const char *code,
		    const char *text);
/* The same without telling anything. */
void session_answer_now(struct session *s, enum response_status status, const char *code,
			const char *text);
/* "* BYE [code] text", then the connection is closed; the command gets no tag. */
void session_bye(struct session *s, const char *code, const char *text);

/* The op to send: with the account, without a what. One at a time. */
Tm__Op *session_op(struct session *s);
void session_send_op(struct session *s, op_then *then);
void session_send_member_op(struct session *s, op_then *then); /* dialog_send_member_op() */
/* The same to another's account, or the selected mailbox's. `account` stays until it is answered;
 * of one's own it is s->dialog.who.account itself. */
Tm__Op *session_op_to(struct session *s, const char *account);
Tm__Op *session_op_selected(struct session *s);
/* The read to send: with the account, without mailbox and what. One at a time. */
Tm__Read *session_read(struct session *s);
/* `then` is called for each frame; the next ones come by themselves, unless the client is slow. */
void session_send_read(struct session *s, read_then *then);
Tm__Read *session_read_of(struct session *s, const char *account);
/* The client, as the leader of this account knows it. */
Tm__Asker *session_asker(struct session *s, const char *account);
/* The command only tells news, and the client wants to go on: what is not told yet comes later. */
void session_hurry(struct session *s);

/* Answers to def->message_comes(). */
void session_take_literal(struct session *s);
void session_refuse_literal(struct session *s, enum response_status status, const char *code,
			    const char *text);
/* While the message's bytes cannot be taken. */
void session_pause_input(struct session *s);
void session_resume_input(struct session *s);

/* Back to before it, with nothing left of the client: what it selected, saved, enabled. */
void session_leave_account(struct session *s);
/* Take the connection, all of the session with it, to the loop that owns the account, if it is
 * another loop of this node; `then` is called there (or at once, here). */
void session_go_to(struct session *s, const char *account, plain_then *then);
void session_select(struct session *s, const char *account, mailbox_id m, struct span name,
		    bool read_only);
/* Is it the selected one? Ids are unique in a partition only. */
bool session_has_selected(const struct session *s, const char *account, uint64_t mailbox);
/* Back to AUTH; nothing is selected. */
void session_unselect(struct session *s);
/* If the selected mailbox was found to be deleted: say so, and unselect it. */
void session_leave_gone(struct session *s);
/* CONDSTORE is on for the rest of the connection (RFC 7162 3.1). */
void session_become_aware(struct session *s);
/* An Outcome that ends the session (UNKNOWN_FATE; of the selected mailbox: NO_MAILBOX, but with
 * IMAP4rev2 only the mailbox is left, after the command). True if it did. */
bool session_ends_with(struct session *s, Tm__Outcome outcome, bool of_selected);

/* A hint: there may be something to tell, now or after the command that runs. */
void session_wake(struct session *s);

/* The client is gone: nothing is begun or said. */
static inline bool session_is_dead(const struct session *s)
{
	return s->dialog.conn == NULL || s->state == SESSION_LOGOUT;
}

static inline bool session_is_selected(const struct session *s)
{
	return s->selected.mailbox.v != 0;
}

/* ---- between session.c and pipeline.c ---- */

void session_move(struct session *s, enum session_state to);
/* The command is over: release it. */
void session_drop_command(struct session *s);

/* Of imap_protocol; pipeline.c. */
bool session_take(struct dialog *d, struct span in);
bool session_unasked(struct dialog *d);
void session_more_came(struct dialog *d);

#endif
