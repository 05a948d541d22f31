/* lmtp_store.h: one message into the mailboxes that scripts have chosen, one after the other: each
 * is created if it has to be. The message is sent up anew if the scripts have changed it, or if the
 * mailbox is another account's. Where a mailbox can't have it, the recipient's INBOX gets it. It
 * ends by itself, also if the client is gone. Thread: the connection's loop. */
#ifndef SERVER_LMTP_LMTP_STORE_H
#define SERVER_LMTP_LMTP_STORE_H

#include "proto/op.pb-c.h"
#include "proto/sieve.pb-c.h"
#include "server/front/front.h"
#include "server/lmtp/lmtp_copy.h"
#include "server/lmtp/lmtp_places.h"
#include "server/sieve/frame.h"

struct lmtp_report;
struct upload;

/* All of it stays until done(). */
struct lmtp_store_options {
	struct front *front;
	const char *account;
	account_id account_id;
	struct lmtp_origin *origin;       /* NULL: the server itself has written it */
	struct lmtp_report *report;       /* NULL if `origin` is */
	const Tm__AppendMessage *message; /* as it came, uploaded */
	Tm__SieveStore *const *stores;
	size_t count;
	const struct frame_files *texts;  /* of changed ones */
	const struct lmtp_places *places; /* that `stores` mean; NULL: what they say */
	struct lmtp_copy *original;       /* the message again, for other accounts */
	/* The X-Original-To that `message` has, but `original` and `texts` lack; or NULL. */
	const char *unshared_original;
	/* Once, never from within lmtp_store_begin(). DONE: all is durable. */
	void (*done)(void *data, Tm__Outcome outcome);
	void *data;
};
void lmtp_store_begin(const struct lmtp_store_options *o);
/* Adds an X-Original-To field to an upload's header, unless `address` is NULL. */
void lmtp_store_put_original(struct upload *u, const char *address);
/* It may work later; everything else is as the account is. */
bool lmtp_store_is_temporary(Tm__Outcome o);

#endif
