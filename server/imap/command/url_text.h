/* url_text.h: the bytes that a URL of CATENATE means, as FETCH would give them, read from the
 * leader of its mailbox (RFC 4469). One read at a time, as all of a session's.
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_COMMAND_URL_TEXT_H
#define SERVER_IMAP_COMMAND_URL_TEXT_H

#include "server/dialog/part_text.h"
#include "server/imap/session/place.h"
#include "server/imap/syntax/message_url.h"

struct url_text {
	read_then *then;
	struct message_url url;
	struct place place;
	Tm__FetchMessages fetch;
	Tm__Known known;
	struct part_text text;
	bool other;        /* the mailbox has another UIDVALIDITY */
	Tm__Outcome error; /* DONE: it was read, or is not there */
};

/* Ask for it; `then` gets the frames, whose pieces are for `text`. False: it means nothing here. */
bool url_text_ask(struct session *s, struct command *c, struct url_text *u, struct span url,
		  read_then *then);
/* What else a frame says. True: it was the last one. */
bool url_text_heard(struct url_text *u, const Tm__ReadFrame *f);
/* After the last frame: all of it came. */
bool url_text_is_whole(const struct url_text *u);
void url_text_free(struct url_text *u);

#endif
