/* part_json.h: the parts of a mail as JMAP tells them (RFC 8621 4.1.4), from its stored structure.
 * What only its bytes can tell comes later (mail_bytes.h) and is put into the same objects.
 * All functions charge the call for the values that they build, and leave these values incomplete
 * if a charge fails (JM3).
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_MAIL_PART_JSON_H
#define SERVER_JMAP_MAIL_PART_JSON_H

#include "server/jmap/form/blob.h"
#include "server/jmap/mail/email_wanted.h"
#include "server/jmap/mail/mail_bytes.h"
#include "storage/mail/shape.h"

/* A mail whose parts are told. */
struct part_maker {
	struct jmap_call *call;
	const struct email_wanted *wanted;
	struct jmap_blob of;      /* the mail, or the part that is one */
	struct mail_bytes *bytes; /* what has to be read is added here */
	uint64_t *room;           /* bytes that texts may still take in this answer */
};

/* An EmailBodyPart; `deep`: with its subParts. */
json_t *part_json(const struct part_maker *m, const struct shape_part *p, bool deep);
/* Put the text of a part into `values`, under its partId, unless it is there. */
void part_add_value(const struct part_maker *m, const struct shape_part *p, json_t *values);

/* Put fields of a header into an object, as properties. */
void headers_to_json(struct jmap_call *c, const struct headers_wanted *w, struct span header,
		     json_t *into);
/* All of them, in order. */
json_t *all_headers_json(struct jmap_call *c, struct span header);

#endif
