/* lmtp_replies.h: turns the results for accounts into one reply for each accepted RCPT command. An
 * alias leads to several accounts, and several commands can lead to the same account.
 *
 * If an account has a temporary failure, that is the reply, so that its copy is not lost. Otherwise
 * one delivery is enough for success. Pure; private to server/lmtp. */
#ifndef SERVER_LMTP_LMTP_REPLIES_H
#define SERVER_LMTP_LMTP_REPLIES_H

#include "storage/base/buf.h"

#include <stddef.h>

struct lmtp_replies;

/* Adds an accepted command, with the indexes of its accounts. *r may be NULL. */
void lmtp_replies_add(struct lmtp_replies **r, struct span address, const size_t *accounts,
		      size_t count);
/* Returns the number of accepted commands. Accepts NULL. */
size_t lmtp_replies_count(const struct lmtp_replies *r);
/* Takes the result for the next account, and appends the replies that are complete now. `text`
 * follows the code and the address. If `code` is NULL, `text` is a whole rejection with line
 * ends. */
void lmtp_replies_take(struct lmtp_replies *r, const char *code, const char *text, struct buf *out);
void lmtp_replies_free(struct lmtp_replies **r); /* accepts NULL, leaves NULL */

#endif
