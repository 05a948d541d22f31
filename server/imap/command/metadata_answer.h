/* metadata_answer.h: "* METADATA mailbox (entry value ...)", for GETMETADATA and LIST. */
#ifndef SERVER_IMAP_COMMAND_METADATA_ANSWER_H
#define SERVER_IMAP_COMMAND_METADATA_ANSWER_H

#include "proto/read.pb-c.h"
#include "server/imap/session/session.h"

/* What is said until all nodes know annotations. */
extern const char metadata_too_early[];

/* What a leader is asked for; lives in the arena. */
Tm__ReadMetadata *metadata_ask(const struct entries_asked *asked, struct arena *a);

/* Say the response about the mailbox `name` ("" is the server). `found` may
 * be NULL. An entry that does not exist is NIL, unless only those below it are wanted too and there
 * are some. Values above MAXSIZE are left out, and *longest is raised to the longest of them. */
void metadata_answer_put(struct session *s, struct span name, const struct entries_asked *asked,
			 const Tm__ListedMetadata *found, size_t *longest);
/* How many bytes the entries take that do not exist, at most. */
size_t metadata_nil_bytes(const struct entries_asked *asked);
/* "METADATA LONGENTRIES n" in the arena; NULL if `longest` is 0. */
const char *metadata_longest_code(size_t longest, struct arena *a);

#endif
