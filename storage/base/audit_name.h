/* audit_name.h: how the audit log names a deleted account. Pure; any thread. */
#ifndef STORAGE_BASE_AUDIT_NAME_H
#define STORAGE_BASE_AUDIT_NAME_H

#include "storage/base/buf.h"

#include <glib.h>
#include <string.h>

/* The beginnings of the entries in a domain's log that end with an account of another domain. */
#define AUDIT_SENDER_GRANTED   "granted the right to send as "
#define AUDIT_SENDER_WITHDRAWN "withdrew the right to send as "

/* Appends only "j…@example.org", because the entry outlives the erasure of the account. A name that
 * has this form stays the same. */
static inline void audit_put_short_name(struct buf *out, const char *name)
{
	const char *domain = strrchr(name, '@');

	if (name[0] != '\0')
		buf_printf(out, "%.*s…%s", (int)(g_utf8_next_char(name) - name), name,
			   domain == NULL ? "" : domain);
}

#endif
