/* ticket.h: who asks for events without showing a password. A browser's EventSource sends no header
 * of its own, so the URL that the session resource names has a ticket in it (RFC 8620 7.3).
 *
 * It opens nothing but events, which say that something has changed, and not what. All nodes know
 * it. It is worthless as soon as the account has another password, is blocked, or may log in from
 * other addresses (rule C7), and after TICKET_WEEKS. Each use is a login (auth_ticket_login()).
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_TICKET_H
#define SERVER_JMAP_TICKET_H

#include "server/http/http.h"
#include "storage/base/buf.h"

/* Append that of the account that has logged in, in hexadecimal. */
void jmap_ticket_put(const struct http_session *s, struct buf *out);
/* Another number when that is another ticket; cheaper than to make it. */
uint64_t jmap_ticket_hash(const struct http_session *s);
/* Does the request's URL have one? Then *ret is the account; its name is in dialog_arena(). */
bool jmap_ticket_read(struct http_session *s, struct auth_account *ret);

#endif
