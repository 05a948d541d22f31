/* list_tree.h: the names of an account as a tree, out of which LIST and LSUB choose: mailboxes,
 * subscriptions, and the parents that exist only because something is below them (M4). Lives in an
 * arena. Pure. */
#ifndef SERVER_IMAP_COMMAND_LIST_TREE_H
#define SERVER_IMAP_COMMAND_LIST_TREE_H

#include "proto/read.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stddef.h>

struct list_node {
	struct span name;
	struct list_node *parent;         /* NULL: top level */
	const Tm__ListedMailbox *mailbox; /* NULL: it does not exist */
	const char *account;              /* whose it is, if it exists */
	bool subscribed;
	bool has_children; /* something that exists is below it */

	unsigned wanted; /* set by cmd_esearch.c */

	/* Set by cmd_list.c. */
	bool matches;      /* some pattern */
	bool by_wildcard;  /* ... that has one */
	bool chosen;       /* meets the selection criteria */
	bool chosen_below; /* some inferior does */
	bool hidden_below; /* some inferior does, and no pattern matches it */
};

struct list_tree {
	struct list_node **nodes; /* INBOX first, then by name, inferiors behind their parents */
	size_t count;
	size_t bytes; /* of the nodes and their names */
};

#define LIST_TREE_TOO_LARGE "Too many mailbox names and hierarchy levels"

/* The mailboxes of one account. */
struct list_source {
	const char *account;
	const char *name;  /* of another account, in full names */
	const char *above; /* "Other Users", ...: their names stand below it and the account's;
			      NULL: they are one's own */
	unsigned names;    /* enum name_style, of one's own */
	const Tm__MailboxList *list;
};

/* One's own mailboxes come first; they say which of the others' are not to be seen. The names'
 * bytes stay the lists', or live in `a`. Returns false if the tree would be too large. */
bool list_tree_make(const struct list_source *sources, size_t count, struct arena *a,
		    struct list_tree *ret);
/* NULL: there is no such name. */
struct list_node *list_tree_find(const struct list_tree *t, struct span name);

#endif
