/* filter.h: the filter of a /query (RFC 8620 5.5): operators with conditions below them. Pure. */
#ifndef SERVER_JMAP_FORM_FILTER_H
#define SERVER_JMAP_FORM_FILTER_H

#include <jansson.h>
#include <stdbool.h>

enum filter_kind {
	FILTER_CONDITION, /* what its type makes of it */
	FILTER_AND,
	FILTER_OR,
	FILTER_NOT, /* none of its conditions */
	FILTER_BAD, /* neither */
};

/* Of an operator *conditions is its array. */
enum filter_kind filter_kind_of(const json_t *filter, const json_t **conditions);
/* Does an operator hold, if `found` of its `count` conditions do? */
bool filter_holds(enum filter_kind kind, size_t found, size_t count);
/* In any case of the letters. */
bool filter_contains(const char *text, const char *part);

#endif
