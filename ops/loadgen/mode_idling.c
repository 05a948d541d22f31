/* mode_idling.c: connections that wait in IDLE on their accounts' INBOX. Other programs may deliver
 * to it during the run. At the end, each connection must have been notified of all messages. */
#include "ops/loadgen/control.h"

#include <stdio.h>
#include <string.h>

enum { NOTIFY_TIMEOUT_MS = 60 * 1000 };

struct idler {
	bool is_idling;    /* the server has accepted IDLE */
	uint64_t notified; /* the number of messages, according to this connection */
	uint64_t stored;   /* the same, according to STATUS at the end */
};

static void prepare(struct load *l)
{
	if ((l->can & CAN_IDLE) == 0)
		bench_die("the server does not support IDLE");
	for (unsigned i = 0; i < l->options->clients; i++)
		l->clients[i].state = bench_alloc(1, sizeof(struct idler));
}

static bool enter(struct client *c, unsigned step, char *text)
{
	if (step == 0)
		(void)snprintf(text, TEXT_MAX_BYTES, "SELECT INBOX");
	else
		client_say(c, "IDLE");
	return step == 0;
}

static void untagged(struct client *c, char *line, size_t bytes)
{
	struct idler *idler = c->state;

	(void)bytes;
	if (line[0] == '+')
		idler->is_idling = true;
	else if (strstr(line, " EXISTS") != NULL)
		idler->notified = response_number(line, "* ");
	else if (strstr(line, " EXPUNGE") != NULL)
		idler->notified--;
}

static bool busy(const struct client *c)
{
	const struct idler *idler = c->state;

	return !idler->is_idling;
}

static void count_stored(struct control *k)
{
	const struct load *l = k->load;
	uint64_t messages = control_count_messages(k, "INBOX");

	for (unsigned i = k->account - 1; i < l->options->clients; i += l->options->accounts)
		((struct idler *)l->clients[i].state)->stored = messages;
}

/* Waits for the outstanding notifications, and ends IDLE. Returns false if either fails. */
static bool finish_idle(struct client *c)
{
	const struct idler *idler = c->state;
	uint64_t deadline_us = now_us() + (uint64_t)NOTIFY_TIMEOUT_MS * 1000;
	bool is_done = false;
	size_t bytes;

	do {
		for (char *line; (line = wire_next(&c->wire, &bytes)) != NULL;) {
			if (line[0] != '*' && line[0] != '+')
				return is_done && response_ok(line);
			untagged(c, line, bytes);
		}
		if (!is_done && idler->notified == idler->stored) {
			buf_puts(&c->wire.out, "DONE\r\n");
			is_done = true;
		}
	} while (now_us() < deadline_us && wire_flush(&c->wire) &&
		 wire_wait(&c->wire, NOTIFY_TIMEOUT_MS) && wire_receive(&c->wire));
	return false;
}

/* Stops at the first failure, because each can take a whole timeout. */
static void verify(struct load *l)
{
	control_each_account(l, l->options->accounts, count_stored);
	for (unsigned i = 0; i < l->options->clients && l->lost == 0; i++) {
		const struct idler *idler = l->clients[i].state;

		if (!finish_idle(&l->clients[i]))
			load_wrong(
				l, &l->lost,
				"IDLE failed on connection %u, which knows %llu of %llu messages",
				i, (unsigned long long)idler->notified,
				(unsigned long long)idler->stored);
	}
}

const struct mode mode_idling = {
	.name = "idling",
	.what = "connections wait in IDLE on INBOX",
	.wants = OPENS_ONLY,
	.prepare = prepare,
	.enter = enter,
	.untagged = untagged,
	.busy = busy,
	.verify = verify,
};
