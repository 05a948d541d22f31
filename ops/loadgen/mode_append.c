/* mode_append.c: mail comes in: by APPEND into a mailbox, or by LMTP into INBOX. What was answered
 * with a success must be there at the end, whole and once. */
#include "ops/loadgen/control.h"
#include "ops/loadgen/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char mailbox[] = "bench-append";

/* Of one client; each message has a number of its own: client + i * clients. */
struct sender {
	uint64_t number;  /* of the next message */
	uint64_t sent;    /* answered OK */
	uint64_t unsure;  /* under way when the connection broke */
	unsigned replies; /* LMTP: that are still to come before the text may be sent */
};

/* Of one account. */
struct receiver {
	uint64_t before, expected, unsure, bytes;
	uint64_t found, found_bytes;
	uint64_t last_uid;
};

static struct receiver *receiver_of(struct load *l, unsigned client)
{
	return &((struct receiver *)l->state)[load_account(l, client) - 1];
}

static uint64_t number_of(const struct client *c, uint64_t i)
{
	return c->index + i * c->load->options->clients;
}

static void prepare(struct load *l)
{
	const struct load_options *o = l->options;

	l->state = bench_alloc(o->accounts, sizeof(struct receiver));
	for (unsigned i = 0; i < o->clients; i++)
		l->clients[i].state = bench_alloc(1, sizeof(struct sender));
}

static void make_mailbox(struct control *k)
{
	control_make(k, mailbox);
}

static void prepare_append(struct load *l)
{
	prepare(l);
	control_each_account(l, l->options->accounts, make_mailbox);
}

/* ---- APPEND ---- */

static bool enter_append(struct client *c, unsigned step, char *text)
{
	(void)c;
	(void)snprintf(text, TEXT_MAX_BYTES, "NOOP");
	return step == 0;
}

static void put_text(struct client *c)
{
	const struct load_options *o = c->load->options;
	const struct sender *s = c->state;

	text_put(&c->wire.out, number_of(c, s->number), o->size_min, o->size_max, o->text_bytes);
}

static bool next_append(struct client *c)
{
	const struct load_options *o = c->load->options;
	const struct sender *s = c->state;
	bool plus = (c->load->can & CAN_LITERAL_PLUS) != 0;

	buf_printf(&c->wire.out, "a%llu APPEND %s {%u%s}\r\n", (unsigned long long)++c->wire.tag,
		   mailbox, text_size(number_of(c, s->number), o->size_min, o->size_max),
		   plus ? "+" : "");
	if (plus) {
		put_text(c);
		buf_puts(&c->wire.out, "\r\n");
	}
	return true;
}

static void untagged(struct client *c, char *line, size_t bytes)
{
	(void)bytes;
	if (line[0] != '+')
		return;
	put_text(c);
	buf_puts(&c->wire.out, "\r\n");
}

static void count_sent(struct client *c)
{
	struct sender *s = c->state;

	s->sent++;
	s->number++;
}

static enum answer answered_append(struct client *c, char *line)
{
	if (!response_ok(line))
		return ANSWER_NO;
	count_sent(c);
	return ANSWER_COUNTS;
}

static void broken(struct client *c)
{
	struct sender *s = c->state;

	s->replies = 0;
	if (!c->waiting)
		return;
	s->unsure++;
	s->number++;
}

/* ---- LMTP ---- */

enum { REPLIES_BEFORE_TEXT = 3 }; /* MAIL, RCPT, DATA */

static void count_inbox(struct control *k)
{
	struct receiver *all = k->load->state;

	all[k->account - 1].before = control_count_messages(k, "INBOX");
}

static void prepare_lmtp(struct load *l)
{
	prepare(l);
	if (l->options->lmtp_count == 0)
		bench_die("lmtp requires --lmtp HOST:PORT");
	control_each_account(l, l->options->accounts, count_inbox);
}

static bool next_lmtp(struct client *c)
{
	struct sender *s = c->state;
	char user[128];

	load_user(c->load->options, load_account(c->load, c->index), user, sizeof(user));
	s->replies = REPLIES_BEFORE_TEXT;
	if (c->load->options->queue_ids) { /* unique, also among runs */
		buf_printf(&c->wire.out, "XFORWARD IDENT=%uz%llx\r\n", c->index,
			   (unsigned long long)now_us());
		s->replies++;
	}
	buf_printf(&c->wire.out, "MAIL FROM:<sender@example.org>\r\nRCPT TO:<%s%s>\r\nDATA\r\n",
		   user, strchr(user, '@') != NULL ? "" : "@localhost");
	return true;
}

static enum answer answered_lmtp(struct client *c, char *line)
{
	struct sender *s = c->state;
	bool ok = line[0] == '2' || (line[0] == '3' && s->replies == 1);

	if (!ok) {
		if (!c->load->options->at_command)
			bench_die("LMTP: %s", line);
		s->replies = 0;
		return ANSWER_NO;
	}
	if (s->replies == 0) {
		count_sent(c);
		return ANSWER_COUNTS;
	}
	if (--s->replies == 0) {
		put_text(c);
		buf_puts(&c->wire.out, ".\r\n");
	}
	return ANSWER_MORE;
}

/* ---- after ---- */

static void check_row(struct control *k, char *line, size_t bytes)
{
	struct receiver *r = k->state;
	uint64_t uid = response_number(line, "UID ");

	(void)bytes;
	if (strstr(line, " FETCH (") == NULL || uid <= r->last_uid)
		return;
	r->last_uid = uid;
	r->found++;
	r->found_bytes += response_number(line, "RFC822.SIZE ");
}

/* What each account should have got. */
static void sum_up(struct load *l)
{
	const struct load_options *o = l->options;

	for (unsigned i = 0; i < o->clients; i++) {
		struct client *c = &l->clients[i];
		const struct sender *s = c->state;
		struct receiver *r = receiver_of(l, i);

		r->expected += s->sent;
		r->unsure += s->unsure;
		for (uint64_t n = 0; n < s->number; n++)
			r->bytes += text_size(number_of(c, n), o->size_min, o->size_max);
	}
}

static void verify_account(struct control *k)
{
	struct load *l = k->load;
	struct receiver *r = &((struct receiver *)l->state)[k->account - 1];
	bool is_lmtp = l->mode == &mode_lmtp;

	control_ask(k, "EXAMINE %s", is_lmtp ? "INBOX" : mailbox);
	k->each = check_row;
	k->state = r;
	if (r->expected + r->unsure > 0)
		control_ask(k, "FETCH %llu:* (UID RFC822.SIZE)", (unsigned long long)r->before + 1);
	if (r->found < r->expected)
		load_wrong(l, &l->lost, "%llu messages were accepted, but %llu are stored",
			   (unsigned long long)r->expected, (unsigned long long)r->found);
	if (r->found > r->expected + r->unsure)
		load_wrong(l, &l->doubled, "%llu messages were sent, but %llu are stored",
			   (unsigned long long)(r->expected + r->unsure),
			   (unsigned long long)r->found);
	/* A server adds header fields to the messages that it delivers. */
	if (r->unsure == 0 && (is_lmtp ? r->found_bytes < r->bytes : r->found_bytes != r->bytes))
		load_wrong(l, &l->wrong, "%llu bytes were sent, but %llu are stored",
			   (unsigned long long)r->bytes, (unsigned long long)r->found_bytes);
}

static void verify(struct load *l)
{
	sum_up(l);
	control_each_account(l, l->options->accounts, verify_account);
}

static void release(struct load *l)
{
	free(l->state);
}

const struct mode mode_append = {
	.name = "append",
	.what = "messages are appended to a mailbox",
	.prepare = prepare_append,
	.enter = enter_append,
	.next = next_append,
	.untagged = untagged,
	.answered = answered_append,
	.broken = broken,
	.verify = verify,
	.free = release,
};

const struct mode mode_lmtp = {
	.name = "lmtp",
	.what = "messages are delivered to INBOX by LMTP (--lmtp)",
	.wants = SPEAKS_LMTP,
	.prepare = prepare_lmtp,
	.next = next_lmtp,
	.untagged = untagged,
	.answered = answered_lmtp,
	.broken = broken,
	.verify = verify,
	.free = release,
};
