/* pop3_private.h: the session's inside; for the files of this room alone.
 * Thread: the session's loop; struct pop3 is fixed at start. */
#ifndef SERVER_POP3_POP3_PRIVATE_H
#define SERVER_POP3_POP3_PRIVATE_H

#include "server/dialog/dialog.h"
#include "server/dialog/part_text.h"
#include "server/pop3/maildrop.h"
#include "server/pop3/pop3.h"
#include "server/pop3/pop3_parse.h"

struct pop3 {
	struct dialog_service dialog; /* first */
	char *hostname;

	struct counter *commands[POP3_VERBS][2]; /* by verb; +OK, -ERR */
	struct counter *retrieved, *deleted;
};

/* The states of RFC 1939. */
enum pop3_state { AUTHORIZATION, TRANSACTION, UPDATE };

struct pop3_session {
	struct dialog dialog; /* first */
	enum pop3_state state;
	enum pop3_verb verb; /* that is being answered */
	bool begun;          /* "+OK" was said; of an answer with several lines */
	bool complete;       /* so was its end */

	/* The maildrop. */
	struct maildrop drop;
	struct uidset seen; /* that were retrieved: \Seen is set at the end */
	struct uidset todo; /* that are to be expunged */
	mailbox_id inbox;
	uint32_t retrieved, deleted; /* how many, for the log */
	uint32_t listed;             /* of LIST and UIDL: so many are looked at */

	/* The message that is being sent. */
	struct part_text part;
	struct pop3_text text;
	uint32_t sent_uid;
};

/* ---- pop3.c ---- */

/* "+OK text" */
void pop3_ok(struct pop3_session *s, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* "-ERR [code] text"; `code` may be NULL. */
void pop3_err(struct pop3_session *s, const char *code, const char *text);
struct pop3 *pop3_of(const struct pop3_session *s);
struct pop3_session *pop3_session_of(struct dialog *d);

/* ---- pop3_commands.c ---- */

void pop3_take_line(struct dialog *d, enum line how, struct span line);

/* ---- pop3_login.c ---- */

void pop3_user(struct pop3_session *s, const struct pop3_command *c);
void pop3_pass(struct pop3_session *s, const struct pop3_command *c);
void pop3_auth(struct pop3_session *s, const struct pop3_command *c);
void pop3_capa(struct pop3_session *s, const struct pop3_command *c);
void pop3_login_done(struct dialog *d, enum auth_outcome how, const char *text,
		     const struct auth_account *who);

/* ---- pop3_maildrop.c ---- */

/* Logged in: read INBOX, then answer. */
void pop3_open_maildrop(struct pop3_session *s);
void pop3_stat(struct pop3_session *s, const struct pop3_command *c);
void pop3_list(struct pop3_session *s, const struct pop3_command *c);
void pop3_dele(struct pop3_session *s, const struct pop3_command *c);
void pop3_rset(struct pop3_session *s, const struct pop3_command *c);
/* The message that a command names; NULL: there is none, which was answered. */
struct maildrop_message *pop3_find(struct pop3_session *s, const struct pop3_command *c);

/* ---- pop3_retr.c ---- */

/* RETR and TOP. */
void pop3_retr(struct pop3_session *s, const struct pop3_command *c);
/* A read of these messages of INBOX. */
Tm__Read *pop3_begin_read(struct pop3_session *s, const struct uidset *uids,
			  const struct fetch_items *items);

/* ---- pop3_update.c ---- */

/* Set \Seen, and with `expunge` delete what is to be; then say how it went and end. */
void pop3_update(struct pop3_session *s, bool expunge);

#endif
