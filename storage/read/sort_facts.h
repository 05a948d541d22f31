/* sort_facts.h: what SORT and THREAD compare, out of a message's stored structure (RFC 5256, 3;
 * RFC 5957). Pure; a maker belongs to one thread at a time. */
#ifndef STORAGE_READ_SORT_FACTS_H
#define STORAGE_READ_SORT_FACTS_H

#include "storage/mail/shape.h"
#include "storage/mailbox/sort_index.h"

/* Memory that is used again. {0} is a valid one. */
struct sort_maker {
	struct buf texts;
	struct buf text; /* one that is being made */
	bool readable;   /* all of it so far is of a known charset */
};
void sort_maker_free(struct sort_maker *m);

/* Fill in all but uid, size and arrival, which must be there. The texts live until the next call,
 * the parents as long as the shape. */
void sort_facts_make(struct sort_maker *m, const struct shape *s, struct sort_facts *f);
/* Likewise for a message whose MIME structure is lost, which sorts as if it had no header. Such
 * facts must not outlive the command, because the message may be healed. */
void sort_facts_make_lost(struct sort_facts *f);

#endif
