/* mode_saved.c: "$" (RFC 5182): a search saves half of a mailbox, those messages are counted, and
 * their flags are fetched. */
#include "ops/loadgen/control.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum what { SAVE, COUNT, FETCH, WHATS };

struct saver {
	enum what what;
	uint64_t saved, seen;
};

static void mailbox_name(const struct load *l, char *to, size_t room)
{
	(void)snprintf(to, room, "bench-saved-%u", l->options->messages);
}

static void prepare(struct load *l)
{
	struct control k = { 0 };
	char name[64];

	mailbox_name(l, name, sizeof(name));
	control_open(&k, l, 1);
	control_fill(&k, name, l->options->messages);
	control_close(&k);
	for (unsigned i = 0; i < l->options->clients; i++) {
		struct saver *s = bench_alloc(1, sizeof(*s));

		s->what = FETCH;
		l->clients[i].state = s;
	}
}

static bool enter(struct client *c, unsigned step, char *text)
{
	char name[64];

	mailbox_name(c->load, name, sizeof(name));
	(void)snprintf(text, TEXT_MAX_BYTES, "SELECT \"%s\"", name);
	return step == 0;
}

/* Sizes have no order, so neither have the messages that are saved. */
static bool next(struct client *c)
{
	const struct load_options *o = c->load->options;
	struct saver *s = c->state;

	s->what = (s->what + 1) % WHATS;
	s->seen = 0;
	c->kind = s->what;
	switch (s->what) {
	case SAVE:
		client_say(c, "UID SEARCH RETURN (SAVE COUNT) LARGER %u",
			   o->size_min + (o->size_max - o->size_min) / 2);
		break;
	case COUNT: client_say(c, "UID SEARCH RETURN (COUNT) $"); break;
	case FETCH: client_say(c, "UID FETCH $ (FLAGS)"); break;
	case WHATS: break;
	}
	return true;
}

static void untagged(struct client *c, char *line, size_t bytes)
{
	struct saver *s = c->state;

	(void)bytes;
	if (s->what != FETCH && strncmp(line, "* ESEARCH", 9) == 0)
		s->seen = response_number(line, " COUNT ");
	else if (s->what == FETCH && strstr(line, " FETCH (") != NULL)
		s->seen++;
}

static enum answer answered(struct client *c, char *line)
{
	struct load *l = c->load;
	struct saver *s = c->state;

	if (!response_ok(line))
		return ANSWER_NO;
	if (s->what == SAVE)
		s->saved = s->seen;
	if (s->seen != s->saved || s->saved == 0)
		load_wrong(l, &l->wrong, "the saved result $ has %llu messages instead of %llu",
			   (unsigned long long)s->seen, (unsigned long long)s->saved);
	return ANSWER_COUNTS;
}

const struct mode mode_saved = {
	.name = "saved",
	.what = "half of a mailbox is saved by a search, and used as \"$\"",
	.wants = SHARED_ACCOUNT,
	.kinds = { "save", "count", "fetch" },
	.prepare = prepare,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
};
