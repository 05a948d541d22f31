/* sharing.h: mailboxes that other accounts use, too (ACL, RFC 4314). */
#ifndef OPS_LOADGEN_SHARING_H
#define OPS_LOADGEN_SHARING_H

#include "ops/loadgen/control.h"

/* Learn where others' mailboxes are found; the program ends if the server shares none. */
void sharing_learn(struct control *c);
/* Give `account` these rights to a mailbox of the account that `c` is in. */
void sharing_give(struct control *c, const char *mailbox, unsigned account, const char *rights);
/* What `account` calls a mailbox of `owner`. */
void sharing_name(const struct load *l, unsigned account, unsigned owner, const char *mailbox,
		  char *to, size_t room);

#endif
