/* share_list.h: the owners that share something with a client, as this node last found them
 * (share_search.h). Each response names the state of the session resource, which lists them: so a
 * request looks here, and never waits for a leader because of that.
 *
 * Nothing here grants a right. Thread: any; a short lock. */
#ifndef SERVER_JMAP_CALL_SHARE_LIST_H
#define SERVER_JMAP_CALL_SHARE_LIST_H

#include "server/jmap/form/ids.h"

struct share {
	char *owner;     /* its key */
	char *name;      /* its current name */
	uint64_t number; /* of its account */
	char id[JMAP_ID_BYTES];
	bool is_read_only;
};

/* Not changed once it is kept. */
struct share_list {
	_Atomic uint32_t refs;
	uint64_t begun_ns; /* when the search for it began; boot time */
	uint64_t hash;     /* of the shares; 0: there are none */
	bool is_whole;     /* each owner has answered, now or before */
	size_t count;
	struct share at[]; /* by owner; the strings are g_malloc'ed */
};

/* Empty, with room for so many. */
struct share_list *share_list_new(size_t room);
/* Accepts NULL, leaves NULL. */
void share_list_drop(struct share_list **l);
/* NULL: it is not there. Both accept NULL. */
const struct share *share_list_find(const struct share_list *l, const char *id);
const struct share *share_list_owner(const struct share_list *l, const char *owner);

/* ---- of all clients ---- */

struct share_lists;

/* A client's account. */
struct share_key {
	const char *name;
	uint64_t number;
};

struct share_lists *share_lists_new(void);
void share_lists_free(struct share_lists **all);

/* The caller drops it. NULL: there is none yet. */
struct share_list *share_lists_get(struct share_lists *all, struct share_key k);
/* Takes over *l, unless the list that is there was begun later. It is due again after `good_ms`. */
void share_lists_put(struct share_lists *all, struct share_key k, struct share_list **l,
		     uint64_t good_ms);
/* True: the caller is to search again. Others are not told so for a while. */
bool share_lists_claim(struct share_lists *all, struct share_key k, uint64_t now_ms);
/* It is known to be out of date. */
void share_lists_expire(struct share_lists *all, struct share_key k);

#endif
