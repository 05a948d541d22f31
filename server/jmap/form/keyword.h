/* keyword.h: keywords of JMAP as flags of IMAP (RFC 8621 4.1.1). Pure. */
#ifndef SERVER_JMAP_FORM_KEYWORD_H
#define SERVER_JMAP_FORM_KEYWORD_H

#include "storage/base/arena.h"
#include "storage/base/flag_bits.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

/* "$seen" -> FLAG_SEEN, in any case; 0: it is no system flag. */
unsigned keyword_system_flag(const char *name);
struct keyword_flags {
	unsigned system;
	char **names; /* of the others, in the arena */
	size_t count;
};

/* Those of an object that `but` has not; it may be NULL. */
struct keyword_flags keywords_flags(struct arena *a, const json_t *keywords, const json_t *but);
/* An object with all of them. */
json_t *keywords_json(unsigned system, char *const *names, size_t count);
/* May a keyword be called so? */
bool keyword_is_valid(const char *name);

#endif
