/* script_entries.h: how the scripts of an account stand in its annotations (script_list.h): what a
 * read of them says, and the op that changes them. Pure; any thread. */
#ifndef SERVER_SIEVE_SCRIPT_ENTRIES_H
#define SERVER_SIEVE_SCRIPT_ENTRIES_H

#include "proto/op.pb-c.h"
#include "proto/read.pb-c.h"
#include "server/sieve/script_list.h"
#include "storage/base/arena.h"

/* Ask for the list, and for the text of the script `number`; 0: of none. */
void script_entries_ask(struct arena *a, Tm__ReadMetadata *what, unsigned number);
/* Ask for the list and all texts. */
void script_entries_ask_all(struct arena *a, Tm__ReadMetadata *what);

/* The names point into `all`. */
void script_entries_list(const Tm__MetadataList *all, struct script_list *ret);
/* Append the text of a script. False: it has none. */
bool script_entries_text(const Tm__MetadataList *all, unsigned number, struct buf *out);

/* Replace the text of a script, which has `old_bytes`; text.at == NULL: remove it. `text` lives as
 * long as `a`. */
void script_entries_set_text(struct arena *a, Tm__SetMetadata *set, unsigned number,
			     struct span text, size_t old_bytes);
void script_entries_set_list(struct arena *a, Tm__SetMetadata *set, const struct script_list *l);

#endif
