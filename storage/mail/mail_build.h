/* mail_build.h: new mails out of texts and files, by GMime. Any thread after mail_init(); a part
 * belongs to one at a time.
 *
 *	mail_field_text(&out, "Subject", "Grüße");
 *	struct mail_part *p = mail_part_new("text/plain");
 *	mail_part_set_text(p, span_str("..."));
 *	mail_part_write(p, &out); // frees it
 */
#ifndef STORAGE_MAIL_MAIL_BUILD_H
#define STORAGE_MAIL_MAIL_BUILD_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stdint.h>

/* ---- header fields ---- */

/* Each appends "Name: value" in lines that every server takes, with their ends. Texts are UTF-8;
 * what would begin another field in them is a blank. */
void mail_field_text(struct buf *out, const char *name, const char *text);
/* As it is, but for its folds. */
void mail_field_raw(struct buf *out, const char *name, const char *value);
/* With the folds that it has, if it is a good value with them; else as the one before. */
void mail_field_verbatim(struct buf *out, const char *name, const char *value);
/* The moment is within the years 1 to 9999. */
void mail_field_date(struct buf *out, const char *name, int64_t unix_seconds, int zone_minutes);
/* "<random@host>" */
void mail_field_message_id(struct buf *out, const char *host);

/* For mail_field_raw(): append one address of a list, encoded. `name` NULL: it has none. */
void mail_put_address(struct buf *value, const char *name, const char *email);
/* The name of a group, or any other phrase. */
void mail_put_phrase(struct buf *value, const char *phrase);

/* ---- parts ---- */

struct mail_part; /* opaque */

/* "multipart/mixed", "text/plain", "image/png". NULL: it is no type. */
struct mail_part *mail_part_new(const char *type);
/* In UTF-8, or any bytes. They must stay valid until the part is written. Neither of a
 * multipart. */
void mail_part_set_text(struct mail_part *p, struct span utf8);
void mail_part_set_bytes(struct mail_part *p, struct span bytes);
/* "inline", "attachment"; the name people see, in UTF-8; each may be NULL. */
void mail_part_set_file(struct mail_part *p, const char *disposition, const char *name);
void mail_part_set_id(struct mail_part *p, const char *id);
void mail_part_set_charset(struct mail_part *p, const char *charset);
/* Any other field of its header. */
void mail_part_set_field(struct mail_part *p, const char *name, const char *text);
/* One more, as mail_field_...() have written it: what stands behind the colon. */
void mail_part_add_raw(struct mail_part *p, struct span name, struct span value);
bool mail_part_has_disposition(struct mail_part *p);
/* Is it a multipart? */
bool mail_part_has_parts(const struct mail_part *p);
/* To a multipart, which owns it from now on. */
void mail_part_add(struct mail_part *to, struct mail_part *p);
/* Header and body, with CRLF; the part is gone then. */
void mail_part_write(struct mail_part *p, struct buf *out);
void mail_part_free(struct mail_part *p); /* accepts NULL */

/* Writes the same text in pieces, and encodes only one piece at a time. Takes over the part. */
struct mail_writer;
struct mail_writer *mail_writer_new(struct mail_part *p);
/* Appends text until `out` has at least `until_bytes`. Returns false if the text is complete. */
bool mail_writer_put(struct mail_writer *w, struct buf *out, size_t until_bytes);
/* Accepts NULL, leaves NULL. */
void mail_writer_free(struct mail_writer **w);

#endif
