/* esearch.h: the ESEARCH response of SEARCH, ESEARCH and SORT (RFC 4731, 5267, 7377, PARTIAL 9394),
 * and what SAVE keeps of a result (5182, 9394 3.2).
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_COMMAND_ESEARCH_H
#define SERVER_IMAP_COMMAND_ESEARCH_H

#include "server/imap/session/session.h"

struct esearch {
	uint32_t first, last; /* numbers for MIN and MAX; 0: nothing was found */
	uint64_t count;
	struct span numbers; /* a sequence-set, for ALL or PARTIAL; no bytes: none are there */
	struct span scores;  /* "4 99 42", for RELEVANCY; no bytes: none are there */
	uint64_t modseq;     /* 0: it is not told */
	struct span mailbox; /* of the command ESEARCH; then nothing is said if nothing was found */
	uint32_t uidvalidity;
};

/* Of a result in the mailbox's order, without modseq and mailbox. `text` is for the numbers. */
struct esearch esearch_of(const struct args_search *a, const struct uidset *found,
			  struct buf *text);

/* What RELEVANCY tells of `found`, in the mailbox's order; with PARTIAL of those that it names. */
void esearch_put_scores(const struct args_search *args, const struct uidset *found,
			const Tm__SearchAnswer *a, struct buf *out);

/* Nothing, if only SAVE was asked for. */
void esearch_put(struct session *s, const struct command *c, const struct esearch *e);

/* RFC 4731 3.2: of the messages that are returned; of all that were found, if these are several. */
uint64_t esearch_modseq(unsigned want, uint64_t highest, uint64_t first, uint64_t last);

/* Which of `count` results PARTIAL asks for: from *at (0: the first) on so many. */
uint64_t esearch_part(const struct partial_range *p, uint64_t count, uint64_t *at);

/* Is "$" to have all that was found, whatever of it is answered? */
bool esearch_saves_all(unsigned want);
/* UIDs into "$": all that was found, or `part` (may be NULL) and those of MIN and MAX. */
void esearch_save(struct session *s, unsigned want, const struct uidset *all,
		  const struct uidset *part, uint32_t first, uint32_t last);

#endif
