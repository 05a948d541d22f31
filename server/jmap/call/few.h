/* few.h: /get, /query and /queryChanges (RFC 8620 5.1, 5.5, 5.6) of a type of which an account has
 * few objects. The method reads all of them, as an array of JSON objects; the rest is done here.
 * Each function ends the call, and only reads its arrays.
 *
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_CALL_FEW_H
#define SERVER_JMAP_CALL_FEW_H

#include "server/jmap/call/get.h"

extern const struct jmap_argument few_query_arguments[];
extern const struct jmap_argument few_query_changes_arguments[];

enum few_test {
	FEW_SAME_TEXT,
	FEW_SAME_BOOLEAN,
	FEW_CONTAINS, /* a part of a text, in any case */
	FEW_HAS,      /* one of the texts in an array */
	FEW_ONE_OF,   /* the condition is an array of ids */
	FEW_BEFORE,   /* a UTCDate, as the next */
	FEW_NOT_BEFORE,
};

struct few_condition {
	const char *name; /* NULL: the end of the list */
	enum few_test test;
	const char *property;
};

/* The lists of names end with NULL. */
struct few_type {
	const char *const *properties;
	const struct few_condition *conditions;
	const char *const *sorts;
	bool tells_query_changes;
};

void few_get(struct jmap_call *c, const struct few_type *t, const json_t *all, const char *state);
void few_query(struct jmap_call *c, const struct few_type *t, const json_t *all, const char *state);
/* `before`: the objects as of sinceQueryState; of those in the array `gone` (may be NULL) only
 * the ids are known. */
void few_query_changes(struct jmap_call *c, const struct few_type *t, const json_t *before,
		       const json_t *gone, const json_t *all, const char *state);

#endif
