/* grammar_query.h: the parts of commands that stand in storage/query, and annotations beside them,
 * as clients write them. The functions take from a cursor as those of lexer.h do. Pure; any
 * thread. */
#ifndef SERVER_IMAP_SYNTAX_GRAMMAR_QUERY_H
#define SERVER_IMAP_SYNTAX_GRAMMAR_QUERY_H

#include "server/imap/syntax/command.h"

/* fetch-att, a list of them, or ALL, FAST, FULL. */
enum parse fetch_items_parse(struct cursor *c, struct arena *a, struct fetch_items *ret);

/* 1*(search-key), each after a blank that was already taken, up to a byte that begins none. */
enum parse search_program_parse(struct cursor *c, struct arena *a, struct search_program *ret);

/* ---- sets ---- */

/* BAD above UID_SET_MAX_RANGES ranges as written, unless the cursor has a long line. */
enum parse seq_set_parse(struct cursor *c, struct arena *a, struct seq_set *ret);

/* The same without "*" and "$", as QRESYNC's known-uids are (RFC 7162, 7). */
enum parse seq_set_parse_known(struct cursor *c, struct arena *a, struct seq_set *ret);
/* The same, and every number as written is above the one before, as in sequence match data (7162
 * 3.2.5.2): sorting them would make other pairs of them. */
enum parse seq_set_parse_ascending(struct cursor *c, struct arena *a, struct seq_set *ret);

/* ---- annotations of messages ---- */

/* "(" entries SP attribs ")" */
enum parse notes_asked_parse(struct cursor *c, struct arena *a, struct notes_asked *ret);
/* "(" entry-att *(SP entry-att) ")" */
enum parse note_list_parse(struct cursor *c, struct arena *a, struct note_list *ret);
/* entry-match SP att-search: which values are searched. */
enum parse note_search_parse(struct cursor *c, struct arena *a, struct span *entry,
			     unsigned *attributes);

/* entry SP att-sort: of which value the order is made. */
enum parse note_sort_parse(struct cursor *c, struct arena *a, struct note_set *ret);

/* entry: a name without wildcards. */
enum parse note_name_parse(struct cursor *c, struct arena *a, struct span *ret);

#endif
