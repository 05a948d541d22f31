/* control.h: the main thread's blocking conversation, with which mailboxes are prepared before a
 * run and looked at after it. Whatever cannot be done ends the program. */
#ifndef OPS_LOADGEN_CONTROL_H
#define OPS_LOADGEN_CONTROL_H

#include "ops/loadgen/load.h"

struct control {
	struct load *load;
	struct wire wire;
	unsigned account; /* 0: not open */
	/* Gets each untagged response of control_ask() and control_try(); may be NULL. */
	void (*each)(struct control *c, char *line, size_t bytes);
	void *state; /* for `each` */
};

/* Log in to an account, at the first server that answers. */
void control_open(struct control *c, struct load *l, unsigned account);
void control_close(struct control *c);
/* Be in this account: the same conversation, if it is the same account (or none was begun). */
void control_turn_to(struct control *c, struct load *l, unsigned account);

/* Calls `visit` for the accounts 1 to `count`, on several threads, each time with a conversation
 * that is logged in to that account. */
void control_each_account(struct load *l, unsigned count, void (*visit)(struct control *c));

/* Send a command (without tag and CRLF) and wait for its answer: is it OK? */
bool control_try(struct control *c, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The same; the program ends if it is not. */
void control_ask(struct control *c, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* The same with a command of any length. */
void control_ask_long(struct control *c, const char *text);

/* What the server can do: enum capability. */
unsigned control_capabilities(struct control *c);

/* Returns the number of messages that STATUS reports. */
uint64_t control_count_messages(struct control *c, const char *mailbox);

/* Have a mailbox with exactly so many messages, with the UIDs 1 to `messages`; one that is there
 * and is so is taken as it is, whatever its flags are. */
void control_fill(struct control *c, const char *mailbox, unsigned messages);
/* The same with messages that `put` appends, numbered from 0, each as " {bytes+}" and a literal.
 * False: they were there already. */
bool control_fill_with(struct control *c, const char *mailbox, unsigned messages,
		       void (*put)(struct buf *to, unsigned n));
/* The number of the text (text.h) that the message with this UID has there. */
uint64_t control_text_of(const struct load *l, uint32_t uid);
/* Have it anew and empty. */
void control_make(struct control *c, const char *mailbox);

#endif
