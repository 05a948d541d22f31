/* script_list.h: which Sieve scripts an account has, as the text of one annotation of the account
 * (RFC 5464), a line for each:
 *
 *	3 1204 - Holidays       number, bytes, name
 *	1 310 * Lists and work  the active one
 *	+ 77                    the one above was made at this listseq; older versions drop it
 *
 * The script itself is the value of SCRIPT_ENTRY with its number, so that neither a new name nor
 * another active script moves it. People can set annotations by hand: lines that are none, and what
 * contradicts a line before, are passed over. Pure; any thread. */
#ifndef SERVER_SIEVE_SCRIPT_LIST_H
#define SERVER_SIEVE_SCRIPT_LIST_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"
#include "storage/base/entry_name.h"
#include "storage/base/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SCRIPT_LIST_ENTRY ENTRY_SIEVE_LIST
/* "/2" and so on behind it: more pieces of one that is longer than an annotation may be. */
#define SCRIPT_ENTRY      ENTRY_SIEVE_SCRIPTS "/"

enum {
	SCRIPTS_MAX = 100,           /* of an account */
	SCRIPT_NAME_MAX_BYTES = 512, /* 128 characters, as RFC 5804 1.6 wants at least */
	SCRIPT_PIECES_MAX = 4,
	SCRIPT_MAX_BYTES = SCRIPT_PIECES_MAX * METADATA_VALUE_MAX_BYTES,
};

struct script {
	unsigned number; /* from 1 to SCRIPTS_MAX */
	uint32_t bytes;
	bool active;
	struct span name;
	uint64_t made; /* tells it from earlier ones with its number; 0: not known */
};

struct script_list {
	struct script at[SCRIPTS_MAX]; /* by age */
	size_t count;
};

/* The names point into `text`. */
void script_list_parse(struct span text, struct script_list *ret);
void script_list_put(const struct script_list *l, struct buf *out);

/* NULL: there is none. */
struct script *script_list_find(struct script_list *l, struct span name);
struct script *script_list_active(struct script_list *l);
/* A new one, without size and name; there are less than SCRIPTS_MAX. */
struct script *script_list_add(struct script_list *l, uint64_t made);
void script_list_remove(struct script_list *l, struct script *s);
/* Of all texts, without that of `except`, which may be NULL. */
uint64_t script_list_bytes(const struct script_list *l, const struct script *except);

/* Append the name as it is kept, in NFC; false: no script can be called so (RFC 5804 1.6). */
bool script_name_put(struct span raw, struct buf *out);

#endif
