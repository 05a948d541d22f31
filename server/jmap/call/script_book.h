/* script_book.h: an account's Sieve scripts with their texts, as JMAP shows them (RFC 9661 2.1).
 * They are those of ManageSieve (server/sieve/script_list.h).
 *
 * An id is "S", the script's number, and the listseq at which it was made: numbers are used again,
 * ids are not. A blobId is a hash of the text, and the state a hash of all that is shown. Pure. */
#ifndef SERVER_JMAP_CALL_SCRIPT_BOOK_H
#define SERVER_JMAP_CALL_SCRIPT_BOOK_H

#include "server/jmap/form/blob.h"
#include "server/sieve/script_entries.h"

#include <jansson.h>

struct script_text {
	struct span bytes; /* at == NULL: no script has this number */
	guid hash;
};

struct script_book {
	struct script_list list;
	struct script_text texts[SCRIPTS_MAX + 1]; /* by number */
	size_t stored[SCRIPTS_MAX + 1];            /* bytes, also of texts that are not listed */
	uint64_t listseq;                          /* of the account, when it was read */
};

/* Of the answer to script_entries_ask_all(). All of it is in `a`. */
struct script_book *script_book_read(struct arena *a, const Tm__MetadataList *all);
/* The op that makes `after` of `before`; it is done only if the account has not changed since. */
void script_book_change(struct arena *a, const struct script_book *before,
			const struct script_book *after, Tm__SetMetadata *set);

/* It points to `bytes`. */
struct script_text script_text_of(struct span bytes);
/* NULL: there is none. */
struct script *script_book_find(struct script_book *b, const char *id);
const struct script_text *script_book_blob(const struct script_book *b,
					   const struct jmap_blob *blob);

/* A string; a SieveScript; an array of all of them; a string. */
json_t *script_book_id(const struct script *s);
json_t *script_book_object(const struct script_book *b, const struct script *s);
json_t *script_book_objects(const struct script_book *b);
json_t *script_book_state(const struct script_book *b);

#endif
