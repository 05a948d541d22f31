/* ascii_domains.h: writes the international domains in a header in their ASCII spelling, so that
 * the message does not need SMTPUTF8 because of them. Pure; thread: any. */
#ifndef STORAGE_MAIL_ASCII_DOMAINS_H
#define STORAGE_MAIL_ASCII_DOMAINS_H

#include "storage/base/buf.h"

/* Appends `message`, which may be only a header. It converts the domains in address fields and in
 * message ids. All other bytes stay as they are, as do domains that have no ASCII spelling. */
void mail_put_ascii_domains(struct buf *out, struct span message);

#endif
