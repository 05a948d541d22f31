/* mode_read.c: what changes nothing: fetching whole messages, selecting a large mailbox, NOOP. */
#include "ops/loadgen/control.h"
#include "ops/loadgen/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Of one client: what it asked for, and what it was told. */
struct reader {
	uint32_t uid;
	uint64_t exists, uidnext;
	bool right;
	struct buf text; /* that the message must have */
};

static void mailbox_name(const struct load *l, char *to, size_t room)
{
	const struct load_options *o = l->options;

	(void)snprintf(to, room, "bench-read-%u-%u-%u-%u", o->messages, o->size_min, o->size_max,
		       o->text_bytes);
}

static void fill_mailbox(struct control *k)
{
	char name[64];

	mailbox_name(k->load, name, sizeof(name));
	control_fill(k, name, k->load->options->messages);
}

static void prepare(struct load *l)
{
	control_each_account(l, l->options->accounts, fill_mailbox);
	for (unsigned i = 0; i < l->options->clients; i++)
		l->clients[i].state = bench_alloc(1, sizeof(struct reader));
}

static void say_select(const struct client *c, char *text)
{
	char name[64];

	mailbox_name(c->load, name, sizeof(name));
	(void)snprintf(text, TEXT_MAX_BYTES, "SELECT \"%s\"", name);
}

static bool enter(struct client *c, unsigned step, char *text)
{
	say_select(c, text);
	return step == 0;
}

/* ---- fetch ---- */

static bool next_fetch(struct client *c)
{
	const struct load_options *o = c->load->options;
	struct reader *r = c->state;

	r->uid = 1 + (uint32_t)client_random(c, o->messages);
	r->right = false;
	buf_reset(&r->text);
	text_put(&r->text, control_text_of(c->load, r->uid), o->size_min, o->size_max,
		 o->text_bytes);
	client_say(c, "UID FETCH %u (BODY.PEEK[])", r->uid);
	return true;
}

static void untagged_fetch(struct client *c, char *line, size_t bytes)
{
	struct reader *r = c->state;
	const char *brace = strchr(line, '}');
	size_t head = brace == NULL ? bytes : (size_t)(brace - line) + 3; /* "}" and CRLF */

	if (r->text.bytes > 0 && head + r->text.bytes <= bytes &&
	    response_number(line, "BODY[] {") == r->text.bytes)
		r->right = memcmp(line + head, r->text.at, r->text.bytes) == 0;
}

static enum answer answered_fetch(struct client *c, char *line)
{
	struct load *l = c->load;
	const struct reader *r = c->state;

	if (!response_ok(line))
		return ANSWER_NO;
	if (!r->right)
		load_wrong(l, &l->wrong, "message %u differs from the appended message", r->uid);
	return ANSWER_COUNTS;
}

/* ---- select ---- */

static bool next_select(struct client *c)
{
	struct reader *r = c->state;
	char text[TEXT_MAX_BYTES];

	r->exists = r->uidnext = 0;
	say_select(c, text);
	client_say(c, "%s", text);
	return true;
}

static void untagged_select(struct client *c, char *line, size_t bytes)
{
	struct reader *r = c->state;

	(void)bytes;
	if (strstr(line, " EXISTS") != NULL)
		r->exists = response_number(line, "* ");
	else if (strstr(line, "[UIDNEXT ") != NULL)
		r->uidnext = response_number(line, "[UIDNEXT ");
}

static enum answer answered_select(struct client *c, char *line)
{
	struct load *l = c->load;
	const struct reader *r = c->state;
	unsigned n = l->options->messages;

	if (!response_ok(line))
		return ANSWER_NO;
	if (r->exists != n || r->uidnext != n + 1)
		load_wrong(l, &l->wrong, "%u messages: EXISTS %llu, UIDNEXT %llu", n,
			   (unsigned long long)r->exists, (unsigned long long)r->uidnext);
	return ANSWER_COUNTS;
}

/* ---- noop ---- */

static bool next_noop(struct client *c)
{
	client_say(c, "NOOP");
	return true;
}

static enum answer answered_noop(struct client *c, char *line)
{
	(void)c;
	return response_ok(line) ? ANSWER_COUNTS : ANSWER_NO;
}

static void release(struct load *l)
{
	for (unsigned i = 0; i < l->options->clients; i++)
		buf_free(&((struct reader *)l->clients[i].state)->text);
}

const struct mode mode_fetch = {
	.name = "fetch",
	.what = "whole messages are fetched, one at a time",
	.prepare = prepare,
	.enter = enter,
	.next = next_fetch,
	.untagged = untagged_fetch,
	.answered = answered_fetch,
	.free = release,
};

const struct mode mode_select = {
	.name = "select",
	.what = "a mailbox is selected repeatedly",
	.prepare = prepare,
	.enter = enter,
	.next = next_select,
	.untagged = untagged_select,
	.answered = answered_select,
	.free = release,
};

const struct mode mode_noop = {
	.name = "noop",
	.what = "NOOP in a selected mailbox: no command can be faster",
	.prepare = prepare,
	.enter = enter,
	.next = next_noop,
	.untagged = untagged_select,
	.answered = answered_noop,
	.free = release,
};
