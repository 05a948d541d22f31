/* mode_logins.c: clients that come for a moment, as a webmail does for each click. All of it the
 * worker does (LOGS_IN): a new connection, its handshake, the greeting and LOGIN. In `reconnects`,
 * a client also selects INBOX, whose UIDNEXT must never decrease. */
#include "ops/loadgen/load.h"

#include <stdio.h>
#include <string.h>

const struct mode mode_logins = {
	.name = "logins",
	.what = "new connections, until they have logged in",
	.wants = LOGS_IN,
};

struct uidnext {
	uint64_t previous, current; /* as reported to the last connection, and to this one */
};

static void prepare(struct load *l)
{
	for (unsigned i = 0; i < l->options->clients; i++)
		l->clients[i].state = bench_alloc(1, sizeof(struct uidnext));
}

static bool enter(struct client *c, unsigned step, char *text)
{
	struct uidnext *u = c->state;

	if (step == 0) {
		(void)snprintf(text, TEXT_MAX_BYTES, "SELECT INBOX");
		return true;
	}
	if (u->current == 0 || u->current < u->previous)
		load_wrong(c->load, &c->load->wrong, "client %u: UIDNEXT %llu after %llu", c->index,
			   (unsigned long long)u->current, (unsigned long long)u->previous);
	*u = (struct uidnext){ .previous = u->current };
	return false;
}

static void untagged(struct client *c, char *line, size_t bytes)
{
	struct uidnext *u = c->state;

	(void)bytes;
	if (strstr(line, "[UIDNEXT ") != NULL)
		u->current = response_number(line, "[UIDNEXT ");
}

const struct mode mode_reconnects = {
	.name = "reconnects",
	.what = "new connections, until they have selected INBOX",
	.wants = LOGS_IN,
	.prepare = prepare,
	.enter = enter,
	.untagged = untagged,
};
