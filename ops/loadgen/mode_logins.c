/* mode_logins.c: clients that come for a moment, as a webmail does for each click. All of it the
 * worker does (LOGS_IN): a new connection, its handshake, the greeting and LOGIN. */
#include "ops/loadgen/load.h"

static void prepare(struct load *l)
{
	(void)l;
}

static bool enter(struct client *c, unsigned step, char *text)
{
	(void)c;
	(void)step;
	(void)text;
	return false;
}

static bool next(struct client *c)
{
	(void)c;
	return false;
}

static void untagged(struct client *c, char *line, size_t bytes)
{
	(void)c;
	(void)line;
	(void)bytes;
}

static enum answer answered(struct client *c, char *line)
{
	(void)c;
	(void)line;
	return ANSWER_OTHER;
}

const struct mode mode_logins = {
	.name = "logins",
	.what = "new connections, until they have logged in",
	.wants = LOGS_IN,
	.prepare = prepare,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
};
