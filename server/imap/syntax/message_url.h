/* message_url.h: URLs of messages and their parts (RFC 5092), as CATENATE takes them (RFC 4469):
 * relative ones, that mean something on this server:
 *
 *	[/MAILBOX[;UIDVALIDITY=n]]/;UID=n[/;SECTION=section][/;PARTIAL=offset[.length]]
 *
 * Pure; any thread. */
#ifndef SERVER_IMAP_SYNTAX_MESSAGE_URL_H
#define SERVER_IMAP_SYNTAX_MESSAGE_URL_H

#include "server/imap/syntax/mailbox_name.h"
#include "storage/query/fetch_items.h"

struct message_url {
	struct mailbox_name mailbox; /* .raw of no bytes: none, so the selected one is meant */
	uint32_t uidvalidity;        /* 0: not given */
	uint32_t uid;
	struct fetch_items items; /* the one part: the whole message, a section, some of it */
};

/* `names`: enum name_style, as the client writes them. False: it is no such URL. What it points to
 * lives in the arena. */
bool message_url_parse(struct span url, unsigned names, struct arena *a, struct message_url *ret);

#endif
