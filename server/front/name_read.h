/* name_read.h: reads the row of the account that answers to a name. Everything that a client or an
 * operator calls an account passes here before it is used as a key (storage/base/account_key.h).
 *
 * The name's partition returns the account with that key or else the name row. A name row that
 * points to an account costs a second read. Thread: as in ask.h. */
#ifndef SERVER_FRONT_NAME_READ_H
#define SERVER_FRONT_NAME_READ_H

#include "server/front/ask.h"

/* How long a lookup may take if the caller can continue without the answer. */
enum { NAME_READ_BRIEF_MILLISECONDS = 1000 };

struct name_query {
	const char *name;  /* normalized; copied */
	uint64_t room_for; /* as in Read */
	/* As in ReadAccount; constants or NULL. The list ends with NULL. */
	const char *entry, *const *or_entries;
	uint32_t within_ms; /* ask_within(), for each read */
};

/* The frame has `account` if an account answers to the name. With NO_ACCOUNT it may have
 * `name_row`: an alias, or the unfinished or outdated reservation of an account. */
void name_read(struct ask *a, const struct name_query *q, ask_read_then *then, void *data);
/* Reads the account with this key, whatever its names are. Ignores q->name. */
void name_read_key(struct ask *a, const char *key, const struct name_query *q, ask_read_then *then,
		   void *data);

/* Returns the key that `f`, an answer to `read`, redirects to, or NULL if the answer is final. */
const char *name_read_redirect(const Tm__Read *read, const Tm__ReadFrame *f);
/* Returns the key for the answer to name_read(): that of the account, or else a key that no
 * account has. The result is in `arena`. */
char *name_read_key_of(const char *name, const Tm__ReadFrame *f, struct arena *arena);

static inline bool name_row_is_alias(const Tm__NameRow *row)
{
	return row != NULL && row->key[0] == '\0';
}

#endif
