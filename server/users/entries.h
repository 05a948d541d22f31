/* entries.h: users' entries in an LDAP directory, as USERS_ENTRIES requests and returns them.
 * Thread: any; a list does not change once it is shared. */
#ifndef SERVER_USERS_ENTRIES_H
#define SERVER_USERS_ENTRIES_H

#include <glib.h>
#include <stdbool.h>

/* The server that has given an answer. The name outlives all answers. */
struct users_server {
	const char *name; /* NULL: the answer is from the cache, or from no server */
	bool is_first;    /* in the configuration */
};

struct user_entry {
	char *id;          /* as in Binding.entry; empty: it has none */
	char *name;        /* the first value of ldap.name-attribute */
	char **addresses;  /* from ldap_addresses_of(); NULL in a request */
	bool is_disabled;  /* or expired */
	bool hides_status; /* Active Directory does not show whether it is disabled */
};

struct entry_list {
	GPtrArray *entries; /* of struct user_entry */
	struct users_server server;
};

struct entry_list *entry_list_new(void);
struct entry_list *entry_list_ref(const struct entry_list *l);
/* Accepts NULL, leaves NULL. */
void entry_list_unref(struct entry_list **l);
/* Copies the texts. The list owns the result, and the addresses that the caller gives it. */
struct user_entry *entry_list_add(struct entry_list *l, const char *id, const char *name);

static inline const struct user_entry *entry_list_at(const struct entry_list *l, size_t i)
{
	return g_ptr_array_index(l->entries, i);
}

/* Returns NULL if no entry has this id, or if it is empty. */
const struct user_entry *entry_list_find(const struct entry_list *l, const char *id);

#endif
