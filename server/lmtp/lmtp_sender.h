/* lmtp_sender.h: applies rule JS1 to a vacation reply or a notification that a user's Sieve script
 * has composed, and to a redirected message whose author the script has edited.
 *
 * A script can choose the author with :from, with :addresses, and with header fields in a :mime
 * text, so the check examines the finished message. A From field that the account may not use is
 * replaced with the account's own address, as is a From field that cannot be verified right now.
 * All other fields that name an author are removed. Thread: the connection's loop. */
#ifndef SERVER_LMTP_LMTP_SENDER_H
#define SERVER_LMTP_LMTP_SENDER_H

#include "server/front/front.h"
#include "storage/base/buf.h"

/* The caller keeps everything that these members point to valid until done() is called. */
struct lmtp_sender_options {
	struct front *front;
	const char *account;
	const char *own_address;
	const char *recipient; /* the RCPT address if it is the account's own; else NULL */
	/* Set for a reply of the operator's scripts, which may have any author except this original
	 * recipient: the sender may have chosen it. */
	const char *only_author;
	struct buf *text; /* the message, which is rewritten in place */
	/* Called once, possibly from within lmtp_sender_check(). `author` is the address in the
	 * resulting From field, and is valid during the call. */
	void (*done)(void *data, const char *author);
	void *data;
};
void lmtp_sender_check(const struct lmtp_sender_options *o);

/* Returns the address in the first From field for g_free(), or NULL. */
char *lmtp_author_of(struct span message);
/* Returns whether the two messages have the same fields that name an author. */
bool lmtp_same_authors(struct span a, struct span b);
/* Returns the size of the message's header, without the empty line. */
size_t lmtp_header_bytes(struct span message);
/* Returns an account's address for g_free(), with its local part quoted if necessary. */
char *lmtp_quote_address(const char *address);

#endif
