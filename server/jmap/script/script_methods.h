/* script_methods.h: the methods of urn:ietf:params:jmap:sieve (RFC 9661), and what they share.
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_SCRIPT_SCRIPT_METHODS_H
#define SERVER_JMAP_SCRIPT_SCRIPT_METHODS_H

#include "server/jmap/call/method.h"
#include "server/jmap/call/script_book.h"

/* The capability: of the server, and of an account. */
json_t *jmap_sieve_server(const struct jmap_offer *o);
json_t *jmap_sieve_account(const struct jmap_offer *o);

/* Read all scripts. */
void jmap_read_scripts(struct jmap_call *c, jmap_read_then *then);
/* What a frame of that read says, in the call's arena. NULL: another frame follows, or the call has
 * been refused. */
struct script_book *jmap_take_scripts(struct jmap_call *c, const Tm__ReadFrame *f);

void jmap_script_set(struct jmap_call *c);

#endif
