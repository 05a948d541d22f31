/* ids.h: the ids of Emails, Threads and Mailboxes. They are those that IMAP tells (RFC 8474), so a
 * program may use both. Pure. */
#ifndef SERVER_JMAP_FORM_IDS_H
#define SERVER_JMAP_FORM_IDS_H

#include "storage/base/ids.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum { JMAP_ID_BYTES = 64 }; /* with the NUL */

/* Each returns `text`. */
const char *jmap_email_id(const uint8_t mail[static 16], char text[static JMAP_ID_BYTES]);
const char *jmap_thread_id(uint64_t thread, char text[static JMAP_ID_BYTES]);
const char *jmap_mailbox_id(partition_id p, uint64_t mailbox, char text[static JMAP_ID_BYTES]);

/* False: it is no such id, and nothing has it. */
bool jmap_read_email_id(const char *id, guid *ret);
bool jmap_read_thread_id(const char *id, uint64_t *ret);
bool jmap_read_mailbox_id(partition_id p, const char *id, uint64_t *ret);

#endif
