/* lmtp_private.h: the session's inside; for lmtp.c, lmtp_rcpt.c and lmtp_message.c alone.
 * Thread: the session's loop; struct lmtp is fixed at start. */
#ifndef SERVER_LMTP_LMTP_PRIVATE_H
#define SERVER_LMTP_LMTP_PRIVATE_H

#include "server/dialog/dialog.h"
#include "server/lmtp/lmtp.h"
#include "server/lmtp/lmtp_delivery.h"
#include "server/lmtp/lmtp_parse.h"
#include "server/lmtp/lmtp_replies.h"

#include <glib.h>

enum {
	VERBS = LMTP_UNKNOWN + 1,
	SCRIPTS_MAX_BYTES = 16 << 20, /* of all recipients of a message */
};

struct lmtp {
	struct dialog_service dialog; /* first */
	char *hostname;
	uint64_t message_bytes;
	struct lmtp_filters filters;
	_Atomic bool defers_over_quota;

	struct counter *commands[VERBS];
	struct counter *delivered, *refused, *deferred, *unknown;
	struct counter *deferred_over_quota;
	struct counter *bytes;
	struct histogram *delivery_time; /* from the end of the message to the last answer */
};

/* What the next bytes are. */
enum session_state { COMMAND, IN_DATA, IN_CHUNK };

/* The RCPT command that is being answered. */
struct rcpt_lookup {
	struct buf address; /* of a bound address: the original one */
	bool is_bound;
	bool lacks_sieve;          /* and another node has it, or has not been heard yet */
	struct loop_timer *retry;  /* while the reply waits for that node; otherwise NULL */
	struct buf local, domain;  /* as in the command, without quotes */
	struct buf original;       /* from a bound address, or from ORCPT */
	char *name;                /* the address as an account name, for the activity; or NULL */
	struct resolver *resolver; /* NULL: it has answered */
	size_t first_new;      /* of the session's recipients, those that this command has added */
	uint64_t script_bytes; /* before this command */
	GArray *reached;       /* size_t: the recipients that the address leads to */
	GArray *with_scripts;  /* size_t: the new recipients whose scripts are still to be read */
};

struct lmtp_session {
	struct dialog dialog; /* first */
	enum session_state state;
	bool greeted;         /* LHLO was said */
	bool has_dsn;         /* the reply to LHLO has announced DSN */
	bool has_short_names; /* the last recipient's account had no domain */
	struct buf name;      /* what the client calls itself */

	/* One transaction. */
	struct buf client_name, client_address; /* who sent it there; empty: not known */
	struct buf ident;                       /* the MTA's queue id; empty: not known */
	bool in_mail;
	bool utf8;
	uint64_t size; /* of the message, as the client says; at least 1 */
	struct buf sender;
	struct lmtp_recipient **recipients; /* each account once */
	size_t recipient_count, recipient_capacity;
	uint64_t script_bytes;        /* of their own scripts */
	struct lmtp_replies *replies; /* NULL: no RCPT was accepted */
	struct rcpt_lookup lookup;
	struct scripts_call *scripts;   /* of the account; NULL: nobody asks */
	struct lmtp_delivery *delivery; /* NULL: the message has not begun */
	struct lmtp_data data;
	struct buf text; /* unstuffed, on its way */
	bool by_chunks;
	uint64_t chunk_left;
	bool chunk_last;
	bool chunk_refused; /* its bytes are thrown away */
	uint64_t ended_ns;
	unsigned messages; /* of this session, for Received's id */
};

/* A line of an answer, and CRLF. */
void lmtp_reply(struct lmtp_session *s, const char *text);
/* The transaction is over: all of it is forgotten. */
void lmtp_reset(struct lmtp_session *s);
struct lmtp *lmtp_of(const struct lmtp_session *s);
/* Of a dialog, and what callbacks get. */
struct lmtp_session *lmtp_session_of(void *dialog);
/* The largest message that it takes now. */
uint64_t lmtp_message_limit(const struct lmtp_session *s);

/* ---- lmtp_rcpt.c ---- */

void lmtp_run_rcpt(struct lmtp_session *s, const struct lmtp_command *c);
void lmtp_lookup_free(struct rcpt_lookup *l);

/* ---- lmtp_message.c ---- */

void lmtp_run_data(struct lmtp_session *s);
void lmtp_run_bdat(struct lmtp_session *s, const struct lmtp_command *c);
/* The next bytes of the message, or of a chunk of it. */
size_t lmtp_take_data(struct lmtp_session *s, struct span in);
size_t lmtp_take_chunk(struct lmtp_session *s, struct span in);

#endif
