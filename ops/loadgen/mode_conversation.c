/* mode_conversation.c: a mailbox that is one conversation, as a busy mailing list has them: each
 * message answers one of those before it, and names its nearest ancestors. */
#include "ops/loadgen/control.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ANCESTORS = 10, BACK = 3 };

/* Messages count from 0; 0 began it. */
static unsigned parent_of(unsigned n)
{
	unsigned back = 1 + n * 7919 % BACK;

	return n > back ? n - back : 0;
}

static void put_message(struct buf *to, unsigned n)
{
	struct buf text = { 0 };

	buf_printf(&text,
		   "From: Person %u <p%u@example.org>\r\nSubject: %sconversation\r\n"
		   "Date: Mon, 5 Jan 2026 %02u:%02u:%02u +0000\r\n"
		   "Message-ID: <c%u@bench.example.org>\r\n",
		   n % 97, n % 97, n == 0 ? "" : "Re: ", n / 3600 % 24, n / 60 % 60, n % 60, n);
	if (n > 0) {
		unsigned line[ANCESTORS], count = 0;

		for (unsigned a = n; a > 0 && count < ANCESTORS;)
			line[count++] = a = parent_of(a);
		buf_puts(&text, "References:");
		while (count > 0)
			buf_printf(&text, " <c%u@bench.example.org>\r\n", line[--count]);
	}
	buf_puts(&text, "\r\nHello.\r\n");
	buf_printf(to, " {%zu+}\r\n", text.bytes);
	buf_put_span(to, buf_span(&text));
	buf_free(&text);
}

static void mailbox_name(const struct load *l, char *to, size_t room)
{
	(void)snprintf(to, room, "bench-conversation-%u", l->options->messages);
}

static void prepare(struct load *l)
{
	struct control k = { 0 };
	char name[64];

	mailbox_name(l, name, sizeof(name));
	control_open(&k, l, 1);
	control_fill_with(&k, name, l->options->messages, put_message);
	control_close(&k);
	for (unsigned i = 0; i < l->options->clients; i++)
		l->clients[i].state = bench_alloc(1, sizeof(bool)); /* was it right? */
}

static bool enter(struct client *c, unsigned step, char *text)
{
	char name[64];

	mailbox_name(c->load, name, sizeof(name));
	(void)snprintf(text, TEXT_MAX_BYTES, "SELECT \"%s\"", name);
	return step == 0;
}

static bool next(struct client *c)
{
	*(bool *)c->state = false;
	client_say(c, "UID THREAD REFERENCES UTF-8 ALL");
	return true;
}

/* One thread, with all messages. */
static void untagged(struct client *c, char *line, size_t bytes)
{
	unsigned count = 0, threads = 0, depth = 0;

	(void)bytes;
	if (strncmp(line, "* THREAD", 8) != 0)
		return;
	for (const char *at = line + 8; *at != '\0'; at++) {
		threads += *at == '(' && depth == 0;
		depth += *at == '(';
		depth -= *at == ')';
		count += *at >= '0' && *at <= '9' && (at[-1] < '0' || at[-1] > '9');
	}
	*(bool *)c->state = threads == 1 && count == c->load->options->messages;
}

static enum answer answered(struct client *c, char *line)
{
	struct load *l = c->load;

	if (!response_ok(line))
		return ANSWER_NO;
	if (!*(const bool *)c->state)
		load_wrong(l, &l->wrong, "conversation: messages are missing or not in one thread");
	return ANSWER_COUNTS;
}

const struct mode mode_conversation = {
	.name = "conversation",
	.what = "THREAD is run on a mailbox that is one long conversation",
	.wants = SHARED_ACCOUNT,
	.prepare = prepare,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
};
