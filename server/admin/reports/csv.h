/* csv.h: writes a table as CSV (RFC 4180) that is safe to open in a spreadsheet. Pure. Private to
 * server/admin. */
#ifndef SERVER_ADMIN_REPORTS_CSV_H
#define SERVER_ADMIN_REPORTS_CSV_H

#include "storage/base/buf.h"

#include <jansson.h>

/* Appends a heading and one line for each object of `rows`. `columns` are the keys, and end with
 * NULL. A value is a string, an integer or null. A string that a spreadsheet would take for a
 * formula, a number or a date gets a leading apostrophe. */
void csv_put_table(struct buf *out, const char *const *columns, const json_t *rows);

#endif
