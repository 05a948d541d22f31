/* query_splices.h: what turns the results that a query had at an earlier state into those of now
 * (Email/queryChanges; RFC 8620 5.6, RFC 8621 4.5).
 *
 * Emails that have not changed keep their order among themselves. All others are removed if they
 * may have been in the results, and added if they are now. So the old results need not be known.
 *
 * Thread: a reader's, under mail_ids_lock(). */
#ifndef STORAGE_READ_QUERY_SPLICES_H
#define STORAGE_READ_QUERY_SPLICES_H

#include "storage/read/email_past.h"

/* {0} is an empty one. */
struct query_splices {
	struct buf removed, added; /* guids */
	GArray *indexes;           /* uint32_t, of each in `added` */
	uint32_t total;
};

/* `list`: all that `q` finds now, in order, with threads not collapsed. `past`: up to now; `in` as
 * it was read with. False: they are more than EMAIL_CHANGES_TOLD_MAX. */
bool query_splices_make(const struct email_view *v, const Tm__QueryEmails *q,
			const struct email_list *list, const struct email_past *past,
			const Tm__EmailTerm *in, struct query_splices *ret);
void query_splices_free(struct query_splices *s);

#endif
