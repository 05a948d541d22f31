/* outgoing.h: a stored mail as it is to leave, and its envelope (RFC 8621 7, 7.5). Pure, but for
 * the Message-ID and the date that it gets if it has none. Any thread after mail_init(). */
#ifndef SERVER_JMAP_SEND_OUTGOING_H
#define SERVER_JMAP_SEND_OUTGOING_H

#include "storage/base/buf.h"

#include <jansson.h>

/* {0} is empty. */
struct config;

struct outgoing {
	struct buf header; /* without Bcc, with the empty line */
	struct span body;  /* within the mail */
	json_t *from;      /* an address */
	json_t *sender;    /* likewise: of Sender, else of From */
	json_t *authors;   /* these two, and those of Resent-From and Resent-Sender */
	json_t *to;        /* those of To, Cc and Bcc, also what is no address */
};

/* NULL, or the SetError invalidEmail. `domain`: for a Message-ID. `ret` is to be freed in both
 * cases. */
json_t *outgoing_read(struct span mail, const char *domain, struct outgoing *ret);
void outgoing_free(struct outgoing *o);

/* Returns a copy of a client's Envelope, or NULL if it is invalid. No SMTP extension is offered, so
 * it has no parameters. `has_workarounds` is jmap.client-workarounds. */
json_t *envelope_read(json_t *given, bool has_workarounds);
/* The client's one, or if that is NULL the mail's, in *ret, with each recipient once. Returns NULL,
 * or a SetError about the recipients. */
json_t *envelope_make(const struct config *c, const json_t *given, const struct outgoing *mail,
		      const char *identity, json_t **ret);
const char *envelope_sender(const json_t *envelope);
/* NULL: there are no more. */
const char *envelope_recipient(const json_t *envelope, size_t i);
size_t envelope_count(const json_t *envelope);

#endif
