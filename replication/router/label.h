/* label.h: by what people know a message: what the history says of it when it came (Tm__Arrival).
 * Texts are valid UTF-8 of at most HISTORY_TEXT_MAX_BYTES. Pure; any thread. */
#ifndef REPLICATION_ROUTER_LABEL_H
#define REPLICATION_ROUTER_LABEL_H

#include "proto/row.pb-c.h"
#include "storage/mail/shape.h"

struct label { /* {0}: nothing is known */
	char *message_id, *subject, *from, *from_name;
};

void label_take(struct label *l, const struct shape *s);
/* The same from how the message begins, if nobody has its shape. */
void label_read(struct label *l, struct span header);
/* *to borrows from the label, which was taken. */
void label_fill(const struct label *l, uint64_t bytes, Tm__Arrival *to);
void label_free(struct label *l);
/* Any bytes as such a text: g_free(). */
char *label_text(struct span s);

#endif
