/* response.h: answers as IMAP writes them (RFC 3501, section 7), appended to a buffer. Pure; any
 * thread. Strings are storage/mail/nstring.h's. */
#ifndef SERVER_IMAP_SYNTAX_RESPONSE_H
#define SERVER_IMAP_SYNTAX_RESPONSE_H

#include "storage/base/buf.h"
#include "storage/base/flag_bits.h"
#include "storage/base/ids.h"
#include "storage/base/uidset.h"
#include "storage/mail/nstring.h"

/* "(\Seen $Forwarded)"; keywords are atoms already. `recent` adds \Recent. For tests. */
void response_flags(struct buf *out, unsigned system, const struct span *keywords, size_t count,
		    bool recent);
/* The same without parentheses; nothing if there are none. */
void response_flag_names(struct buf *out, unsigned system, const struct span *keywords,
			 size_t count, bool recent);
/* "1:3,5". */
void response_uids(struct buf *out, const struct uidset *s);

/* The same in the order given, as SORT wants it: "5,1:3,2". A range only ascends (RFC 5267 3.2). */
void response_numbers(struct buf *out, const uint32_t *numbers, size_t count);

enum response_status { RESPONSE_OK, RESPONSE_NO, RESPONSE_BAD, RESPONSE_BYE, RESPONSE_PREAUTH };

/* "<tag> OK [CODE] text" CRLF. No tag bytes: "*". `code` without its brackets; NULL or "": none.
 * CR, LF and NUL in `text` become blanks; an empty one becomes "Done.", as a text may not be empty.
 */
void response_status(struct buf *out, struct span tag, enum response_status status,
		     const char *code, const char *text);
/* The same with a code that was built up (e.g. "MODIFIED 7,9"). */
void response_status_code(struct buf *out, struct span tag, enum response_status status,
			  struct span code, const char *text);

/* "* OK [HIGHESTMODSEQ 5] Highest" CRLF, for codes with one number. */
void response_ok_number(struct buf *out, const char *code, uint64_t number, const char *text);

/* "+ text" CRLF; text may be empty ("+ " CRLF). */
void response_continue(struct buf *out, struct span text);

/* "VANISHED (EARLIER) 1:3" or "VANISHED 1:3" as a whole line, nothing for the empty set. */
void response_vanished(struct buf *out, const struct uidset *uids, bool earlier);

#endif
