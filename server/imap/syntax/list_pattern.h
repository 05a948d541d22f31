/* list_pattern.h: a pattern of LIST as a client writes it. Pure; any thread. */
#ifndef SERVER_IMAP_SYNTAX_LIST_PATTERN_H
#define SERVER_IMAP_SYNTAX_LIST_PATTERN_H

#include "storage/query/list_match.h"

/* `reference` and `pattern` as they came, in modified UTF-7 or UTF-8. The pattern is joined to the
 * reference as it is, unless it begins with "/" (Dovecot does the same). NULL if nothing can match,
 * because it is not that. */
const struct list_pattern *list_pattern_make(struct span reference, struct span pattern, bool utf8,
					     struct arena *a);

#endif
