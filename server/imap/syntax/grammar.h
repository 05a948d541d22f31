/* grammar.h: the arguments of each command (RFC 3501, section 9, and its extensions). Private to
 * server/imap/syntax; command_table.c names them.
 *
 * A grammar_ function takes what stands behind the command's name, up to the end of the line, which
 * it leaves. It may fill in `cmd` and move the cursor although it answers MORE or BAD: what it was
 * given is then of no use, and the parser begins anew. */
#ifndef SERVER_IMAP_SYNTAX_GRAMMAR_H
#define SERVER_IMAP_SYNTAX_GRAMMAR_H

#include "server/imap/syntax/command.h"

typedef enum parse grammar_fn(struct cursor *c, struct arena *a, struct imap_command *cmd);

grammar_fn grammar_none; /* no arguments */
grammar_fn grammar_append;
grammar_fn grammar_authenticate;
grammar_fn grammar_cancelupdate;
grammar_fn grammar_compress;
grammar_fn grammar_copy;
grammar_fn grammar_create;
grammar_fn grammar_enable;
grammar_fn grammar_esearch;
grammar_fn grammar_expunge;
grammar_fn grammar_fetch;
grammar_fn grammar_getquota;
grammar_fn grammar_getmetadata;
grammar_fn grammar_id;
grammar_fn grammar_import;
grammar_fn grammar_list;
grammar_fn grammar_login;
grammar_fn grammar_lsub;
grammar_fn grammar_mailbox; /* SP mailbox */
grammar_fn grammar_notify;
grammar_fn grammar_rename;
grammar_fn grammar_replace;
grammar_fn grammar_rights; /* SP mailbox SP identifier */
grammar_fn grammar_search;
grammar_fn grammar_select;
grammar_fn grammar_setquota;
grammar_fn grammar_setmetadata;
grammar_fn grammar_setacl;
grammar_fn grammar_sort;
grammar_fn grammar_status;
grammar_fn grammar_store;
grammar_fn grammar_thread;

/* What follows a literal of APPEND: up to the next one's head, and then `literal_comes` is set, or
 * to the end of the line. It is added to cmd->u.append. */
grammar_fn grammar_append_rest;

/* ---- shared pieces ---- */

/* "(" item *(SP item) ")" behind IMPORTED, an item of APPEND. */
enum parse take_imported(struct cursor *c, struct arena *a, struct imported *ret);

/* Text of a name or a pattern, with "/" between levels, whatever the client writes there. */
struct span take_levels(const struct cursor *c, struct span raw, struct arena *a);
/* A mailbox's full name, written as this client writes them. All that commands take pass here. */
void take_name(const struct cursor *c, struct span raw, struct arena *a, struct mailbox_name *ret);
/* SP mailbox. */
enum parse take_mailbox(struct cursor *c, struct arena *a, struct mailbox_name *ret);
/* SP sequence-set. */
enum parse take_set(struct cursor *c, struct arena *a, struct seq_set *ret);
/* "(" [flag *(SP flag)] ")", or with `bare` also flag *(SP flag). */
enum parse take_flags(struct cursor *c, struct arena *a, bool bare, struct flag_list *ret);
/* "(" status-att *(SP status-att) ")" as bits of enum status_item. */
enum parse take_status_items(struct cursor *c, unsigned *ret);

/* "1:100" or "-1:-100" (RFC 9394). */
enum parse take_partial(struct cursor *c, struct partial_range *ret);
/* SP "(" [option *(SP option)] ")" SP, behind RETURN of SEARCH and SORT. */
enum parse take_search_return(struct cursor *c, struct arena *a, struct args_search *ret);

/* ["(" options ")" SP] entries, of GETMETADATA and of LIST. */
enum parse take_entries_asked(struct cursor *c, struct arena *a, struct entries_asked *ret);

/* A word out of a table that ends with a NULL name; BAD with `why` if it is in none. */
struct word_bit {
	const char *name;
	unsigned bit;
};
enum parse take_word_bit(struct cursor *c, const struct word_bit *table, const char *why,
			 unsigned *ret);

#endif
