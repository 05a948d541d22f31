/* assembly.h: the messages of an APPEND or a REPLACE on their way up: literals as they come, and
 * with CATENATE (RFC 4469) what URLs mean, each in its place. Each message is an upload
 * (replication/router/upload.h).
 *
 * In the flow: cmd_append.c checks that a message may come -> [assembly] -> durable chunks, and one
 * op that makes the messages exist. While the upload's window is full, the session does not read
 * from the client's socket.
 *
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_COMMAND_ASSEMBLY_H
#define SERVER_IMAP_COMMAND_ASSEMBLY_H

#include "replication/router/upload.h"
#include "server/imap/command/url_text.h"
#include "storage/base/limits.h"

/* Of one command, that is not durable yet: as much as so many large messages have under way. */
enum {
	APPEND_UNSTORED_MAX_BYTES = 16 * UPLOAD_WINDOW_CHUNKS * MESSAGE_CHUNK_BYTES,
	APPEND_UNSTORED_MAX_MESSAGES = 512, /* the leader refuses what it has too many of */
};

struct assembly {
	struct session *session;
	const char *account;     /* whose mailbox they go to */
	uint64_t limit;          /* of a message, in octets */
	struct upload **uploads; /* arena; APPEND_MESSAGES_MAX places at most */
	uint32_t count;          /* that were begun */
	uint32_t stored;         /* whose chunks are durable */
	size_t unstored_bytes;   /* of the others */
	Tm__Outcome worst;       /* of the uploads */
	bool nul;                /* some literal holds one, */
	bool nul_allowed;        /* and all that do are literal8 */

	/* The last one. */
	bool open;      /* it takes more */
	uint32_t piece; /* the next, with CATENATE */
	uint64_t bytes; /* so far */
	struct url_text url;

	/* What waits for room: the rest of a literal; a URL's frames, or assembly_go_on(). */
	bool input_waits, rest_waits;
	bool complete;          /* the command is */
	plain_then *then;       /* of assembly_go_on() */
	plain_then *all_stored; /* the command is complete, and so are all uploads */
};

/* Take what the command has by now, up to the literal that comes, or all of it. `then` is called
 * when that is done, also from within this call, unless the command was refused. While more than
 * APPEND_UNSTORED_MAX_BYTES are not durable no message is begun. If memory is tight, only one
 * message is in flight at a time. */
void assembly_go_on(struct assembly *a, struct command *c, plain_then *then);
/* A piece of the literal. */
void assembly_literal(struct assembly *a, struct command *c, struct span bytes, bool end);
/* The command is complete: `all_stored` is called once. */
void assembly_finish(struct assembly *a, plain_then *all_stored);
void assembly_free(struct assembly *a);

/* Answer a command whose literal may be waiting for leave to come: then at its end. */
void assembly_refuse(struct session *s, struct command *c, enum response_status status,
		     const char *code, const char *text);

#endif
