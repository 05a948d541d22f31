/* lmtp_copy.h: a message as it comes, kept for the scripts that will look at it: small ones as they
 * are, others in a file in memory, large ones in one without a name in the data directory. Thread:
 * the connection's loop. */
#ifndef SERVER_LMTP_LMTP_COPY_H
#define SERVER_LMTP_LMTP_COPY_H

#include "storage/base/bytes.h"
#include "storage/base/memory_budget.h"

struct lmtp_copy;

/* `dir`: where files may be made; it outlives it. Never NULL. */
struct lmtp_copy *lmtp_copy_new(const char *dir);
/* Charges a file in memory to `payer`, whose name must stay valid while bytes are added. If the
 * charge is refused, the file moves to the disk. */
void lmtp_copy_set_payer(struct lmtp_copy *c, struct memory_payer payer);
void lmtp_copy_put(struct lmtp_copy *c, struct span bytes);
/* A small message; of others it is empty. */
struct span lmtp_copy_text(const struct lmtp_copy *c);
/* Of the whole message; a small one has none until it is asked for. -1: there was no room. */
int lmtp_copy_file(struct lmtp_copy *c);
/* Accepts NULL, leaves NULL. */
void lmtp_copy_free(struct lmtp_copy **c);

#endif
