/* lmtp_filter.h: the scripts of one recipient look at his message, and what they want is done: the
 * operator's first ones, his own, the operator's last ones. Without an answer of theirs the message
 * is deferred; with a wrong one INBOX gets it. It ends by itself, also if the client is gone.
 * Thread: the connection's loop. */
#ifndef SERVER_LMTP_LMTP_FILTER_H
#define SERVER_LMTP_LMTP_FILTER_H

#include "proto/op.pb-c.h"
#include "server/front/front.h"
#include "server/lmtp/lmtp_copy.h"
#include "server/relay/relay.h"
#include "server/sieve/forwarding.h"
#include "server/sieve/script_files.h"
#include "server/sieve/sieve.h"

struct lmtp_origin;
struct lmtp_report;

/* What the server has for it. */
struct lmtp_filters {
	struct sieve *sieve; /* NULL: no script looks at the mail */
	struct script_files *files;
	struct relay *relay;        /* NULL: scripts send nothing */
	const char *data;           /* the data directory, for large messages while they wait */
	const char *hostname;       /* in mails to users */
	uint64_t hour_max, day_max; /* mails that the scripts of an account send; 0: no limit */
	/* Returns true if another live node runs scripts, or with `or_unheard`, if that is not
	 * known yet, which lasts a few seconds at most. May be NULL. Thread: any. */
	bool (*peer_has_sieve)(void *server, bool or_unheard);
	void *server;
};

/* What all recipients of a message have in common. */
struct lmtp_filtering {
	const struct lmtp_filters *by;
	struct script_set *global;
	struct lmtp_copy *copy;
	char *sender; /* empty: <> */
	char *client_name, *client_address;
};

/* Who has sent a mail; what is not known is empty. */
struct lmtp_sender {
	struct span address; /* empty: <> */
	struct span client_name, client_address;
};

/* A user's script; the text is NULL if there is none. */
struct lmtp_script {
	char *name, *text;
	size_t bytes; /* of the text */
	char *away;   /* the script of a vacation reply (away.h); NULL: none is due */
	struct mail_forwarding forwarding;
};

/* NULL if no script is there to look at it. `own`: some recipient has one of his own. */
struct lmtp_filtering *lmtp_filtering_new(const struct lmtp_filters *by, bool own,
					  const struct lmtp_sender *sender);
/* Accepts NULL, leaves NULL. */
void lmtp_filtering_free(struct lmtp_filtering **f);

/* All of it stays until done(). */
struct lmtp_filter_options {
	struct front *front;
	const struct lmtp_filtering *common;
	struct lmtp_origin *origin;
	struct lmtp_report *report;    /* is filled in */
	const char *address;           /* as in RCPT */
	const char *original;          /* lmtp_recipient_original() */
	const char *unshared_original; /* as in struct lmtp_store_options */
	bool is_alias;                 /* `address` is not the account's own */
	const char *account;           /* its key */
	const char *name;              /* its current name */
	account_id account_id;
	bool is_suspended;  /* its domain is */
	uint32_t paused;    /* bits of enum pause */
	const char *folder; /* of the address; NULL: INBOX */
	unsigned names;     /* enum name_style, in the scripts */
	const struct lmtp_script *own;
	const Tm__AppendMessage *message; /* uploaded */
	/* Once, never from within lmtp_filter_begin(). DONE: all that was wanted is durable.
	 * `reason`: it is rejected, and the sender is to know why; valid during the call. */
	void (*done)(void *data, Tm__Outcome outcome, const char *reason);
	void *data;
};
void lmtp_filter_begin(const struct lmtp_filter_options *o);

#endif
