/* email_keywords.h: the keywords of an Email, which are derived from the flags of its messages
 * (rule JE2), and their difference from a KeywordsUpdate. Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_EMAIL_KEYWORDS_H
#define STORAGE_CHANGE_EMAIL_KEYWORDS_H

#include "storage/change/evaluate.h"

/* Computes the flags that must be added to and removed from all messages of the Email. The
 * mailboxes of update->messages must be loaded. On EVALUATED, the mode and the flags of *ret_add
 * and *ret_remove are set, in the evaluation's arena. */
enum evaluated eval_keywords_difference(struct evaluation *e, const struct account *a,
					const Tm__KeywordsUpdate *update, Tm__StoreFlags *ret_add,
					Tm__StoreFlags *ret_remove);

#endif
