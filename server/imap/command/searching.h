/* searching.h: what SEARCH, SORT and THREAD have in common: message numbers become UIDs first; then
 * the owner is asked for the news and searches the very state that they come from: all that EXISTS
 * has announced before the answer is looked at. Numbers beyond EXISTS match nothing.
 *
 * Steps: searching_begin() turns numbers into UIDs and asks for the news first if "*" may be a
 * message that the session has not heard of; then the command's ask(), which fills in a read with
 * searching_read() and hands each frame to searching_goes_on(); ask() again if
 * searching_repeats().
 *
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_COMMAND_SEARCHING_H
#define SERVER_IMAP_COMMAND_SEARCHING_H

#include "server/imap/session/session.h"

/* The first thing in the state of each of these commands. */
struct searching {
	struct search_program program;
	plain_then *ask;
	bool with_modseq;
	bool with_scores; /* RELEVANCY is told, or sorted by */
	bool wants_news;  /* a set means the highest UID, and the view may not have it */
	unsigned again;   /* how often it had to be asked once more */
};

/* May the program be searched for? Else the command was answered. c->state is set. */
bool searching_may(struct session *s, struct command *c);
/* Ask, now or after the news, if it may. */
void searching_begin(struct session *s, struct command *c, plain_then *ask);
/* What the leader is asked; in the command's arena. */
Tm__SearchMessages *searching_read(struct session *s, struct command *c);
/* False: it was the last frame. */
bool searching_goes_on(struct command *c, const Tm__ReadFrame *f);
/* Is the answer about another state than the news that were told? Then it was asked for again,
 * unless that did not help several times; *ret_other says so. */
bool searching_repeats(struct session *s, struct command *c, const Tm__ReadFrame *f,
		       bool *ret_other);
/* NO; "$" is empty if it was to be set (RFC 5182 2.1). */
void searching_fail(struct session *s, struct command *c, const char *code, const char *text);
/* OK, and whether some messages are gone. */
void searching_end(struct session *s, bool some_gone, const char *text);
/* With UPDATE: these are the result, in its order, and from now on it is told how it changes; or
 * "* NO [NOUPDATE ...]" (RFC 5267 4.3). */
void searching_keep(struct session *s, struct command *c, const uint32_t *uids, size_t count);
/* MODSEQ was sent. */
void searching_count_modseq(struct session *s, uint64_t sent);
/* " (MODSEQ n)", behind numbers (RFC 7162 3.1.5). */
void searching_put_modseq(struct session *s, uint64_t n);

#endif
