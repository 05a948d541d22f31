/* mailbox_filter.h: which mailboxes a client means without naming each (RFC 5465 6, 7377 2.2).
 * Pure; any thread. */
#ifndef SERVER_IMAP_SYNTAX_MAILBOX_FILTER_H
#define SERVER_IMAP_SYNTAX_MAILBOX_FILTER_H

#include "server/imap/syntax/lexer.h"
#include "server/imap/syntax/mailbox_name.h"

enum mailbox_filter_kind {
	FILTER_SELECTED,
	FILTER_INBOXES,
	FILTER_PERSONAL,
	FILTER_SUBSCRIBED,
	FILTER_SUBTREE,     /* .names and all below them */
	FILTER_SUBTREE_ONE, /* .names and what is one level below them */
	FILTER_MAILBOXES,   /* .names */
};

struct mailbox_filter {
	enum mailbox_filter_kind kind;
	struct mailbox_name *names; /* arena; each may have a fault */
	uint32_t count;
};

/* filter-mailboxes */
enum parse mailbox_filter_parse(struct cursor *c, struct arena *a, struct mailbox_filter *ret);

#endif
