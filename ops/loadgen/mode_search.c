/* mode_search.c: a mailbox is searched for texts of which it is known where they stand: a word of
 * one message, a piece of such a word, a word of each 50th message, two words of these, and two
 * characters of a script without blanks. */
#include "ops/loadgen/control.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	GROUPS = 50,
	WORDS = 300, /* of a message, beside those that are looked for; about 2.7 KB */
	VOCABULARY = 20000,
	SETTLE_SECONDS = 120, /* for a server that indexes later */
	SETTLE_TIMES = 10,
	QUICK_US = 5000, /* so few messages are read as fast */
};

enum look_for { RARE, PIECE, COMMON, TWO_WORDS, CHINESE, LOOKS };

#define SETTINGS "\350\250\255\345\256\232" /* "settings", in Japanese and Chinese */

struct searcher {
	enum look_for what;
	unsigned uid; /* that was drawn: it must be found; 0: none */
	bool right;
};

/* ---- the messages, from 0 on ---- */

/* Short words come often, as in a language. */
static void put_word(struct buf *to, uint64_t random)
{
	static const char *const syllables[] = { "ka",  "ter", "mi", "lon", "sa", "dre",
						 "bo",  "vin", "pu", "sch", "ra", "ne",
						 "gol", "ti",  "fa", "wem" };
	uint64_t word = random % VOCABULARY * (random >> 32 & 0xffff) >> 16;

	do
		buf_puts(to, syllables[word % 16]);
	while ((word /= 16) > 0);
}

static void put_message(struct buf *to, unsigned n)
{
	struct buf text = { 0 };
	uint64_t random = n + 1;

	buf_printf(&text,
		   "From: Person %u <p@example.org>\r\nSubject: search %u\r\n"
		   "Content-Type: text/plain; charset=utf-8\r\n"
		   "Content-Transfer-Encoding: 8bit\r\n\r\nzq%07uqz of group%02uth%s\r\n",
		   n % 97, n, n + 1, (n + 1) % GROUPS,
		   (n + 1) % GROUPS == 0 ? " \347\232\204" SETTINGS "\343\200\202" : "");
	for (unsigned i = 0; i < WORDS; i++) {
		random = random * 6364136223846793005u + 1442695040888963407u;
		put_word(&text, random >> 8);
		buf_puts(&text, i % 10 == 9 ? "\r\n" : " ");
	}
	buf_printf(to, " {%zu+}\r\n", text.bytes);
	buf_put_span(to, buf_span(&text));
	buf_free(&text);
}

/* ---- preparing ---- */

static void mailbox_name(const struct load *l, char *to, size_t room)
{
	(void)snprintf(to, room, "bench-search-%u", l->options->messages);
}

static uint64_t one_search_us(struct control *k)
{
	uint64_t began = now_us();

	control_ask(k, "UID SEARCH BODY zq0000001qz");
	return now_us() - began;
}

/* Until it is quick, or much faster than at first, or has had its time. */
static void let_settle(struct control *k, const char *name)
{
	uint64_t end = now_us() + SETTLE_SECONDS * UINT64_C(1000000);

	control_ask(k, "EXAMINE \"%s\"", name);
	uint64_t first = one_search_us(k), last = first;

	while (last > QUICK_US && last > first / SETTLE_TIMES && now_us() < end) {
		(void)wire_wait(&k->wire, 500);
		last = one_search_us(k);
	}
}

static void prepare(struct load *l)
{
	char name[64];

	mailbox_name(l, name, sizeof(name));
	for (unsigned i = 0; i < l->options->accounts; i++) {
		struct control k = { 0 };

		control_open(&k, l, i + 1);
		if (control_fill_with(&k, name, l->options->messages, put_message))
			let_settle(&k, name);
		control_close(&k);
	}
	for (unsigned i = 0; i < l->options->clients; i++)
		l->clients[i].state = bench_alloc(1, sizeof(struct searcher));
}

static bool enter(struct client *c, unsigned step, char *text)
{
	char name[64];

	mailbox_name(c->load, name, sizeof(name));
	(void)snprintf(text, TEXT_MAX_BYTES, "SELECT \"%s\"", name);
	return step == 0;
}

/* ---- searching ---- */

static bool next(struct client *c)
{
	struct searcher *s = c->state;

	s->what = (enum look_for)((s->what + 1) % LOOKS);
	s->uid = (unsigned)client_random(c, c->load->options->messages) + 1;
	s->right = false;
	c->kind = s->what;
	switch (s->what) {
	case RARE: client_say(c, "UID SEARCH BODY zq%07uqz", s->uid); break;
	case PIECE: client_say(c, "UID SEARCH BODY q%07uq", s->uid); break;
	case COMMON: client_say(c, "UID SEARCH BODY group%02uth", s->uid % GROUPS); break;
	case TWO_WORDS: client_say(c, "UID SEARCH BODY \"of group%02u\"", s->uid % GROUPS); break;
	case CHINESE:
		s->uid = 0;
		client_say(c, "UID SEARCH CHARSET UTF-8 BODY {6+}\r\n" SETTINGS);
		break;
	case LOOKS: break;
	}
	return true;
}

static void untagged(struct client *c, char *line, size_t bytes)
{
	struct searcher *s = c->state;
	unsigned apart = s->what == RARE || s->what == PIECE ? c->load->options->messages : GROUPS;
	unsigned first = s->uid % apart, count = 0;
	char *at = line + 8;

	(void)bytes;
	if (strncmp(line, "* SEARCH", 8) != 0)
		return;
	for (; *at == ' '; count++)
		if ((unsigned)strtoul(at + 1, &at, 10) % apart != first)
			return;
	s->right = count == (c->load->options->messages - first) / apart + (first > 0);
}

static enum answer answered(struct client *c, char *line)
{
	struct load *l = c->load;
	const struct searcher *s = c->state;

	if (!response_ok(line))
		return ANSWER_NO;
	if (!s->right)
		load_wrong(l, &l->wrong,
			   "search: the result is not the set of messages that contain the text");
	return ANSWER_COUNTS;
}

const struct mode mode_search = {
	.name = "search",
	.what = "a mailbox is searched for texts, alternating rare and common ones",
	.wants = FEW_ACCOUNTS,
	.kinds = { "rare", "piece", "common", "two-words", "chinese" },
	.prepare = prepare,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
};
