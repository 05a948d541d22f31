/* mode_sort.c: a mailbox with people, subjects and replies, in the order of one thing after the
 * other, as a whole or a page of it, or in threads. What must come, the texts say. */
#include "ops/loadgen/control.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	THREAD_MESSAGES = 5,
	PEOPLE = 97,
	SECONDS_APART = 7919,
	PAGE = 50, /* messages, as a webmail shows them */
};

enum by { BY_DATE, BY_FROM, BY_SUBJECT, BYS };
static const char *const keys[BYS] = { "DATE", "FROM", "SUBJECT" };

struct sorter {
	enum by by;
	bool right;
};

/* ---- the messages, from 0 on ---- */

static unsigned topic_of(unsigned n)
{
	return n / THREAD_MESSAGES * 31 % 9973;
}

static unsigned person_of(unsigned n)
{
	return n * 61 % PEOPLE;
}

/* Each message of a thread is younger than the one before, but threads are mixed. */
static unsigned moment_of(unsigned n)
{
	return n / THREAD_MESSAGES * SECONDS_APART % 86399 * 10 + n % THREAD_MESSAGES;
}

static void put_message(struct buf *to, unsigned n)
{
	unsigned t = moment_of(n), day = t / 86400, first = n / THREAD_MESSAGES * THREAD_MESSAGES;
	char text[1024];
	int bytes = snprintf(text, sizeof(text),
			     "From: Person %u <p%03u@example.org>\r\nTo: all@example.org\r\n"
			     "Subject: %stopic %04u\r\nMessage-ID: <s%u@bench.example.org>\r\n"
			     "Date: %u Jan 2026 %02u:%02u:%02u +0000\r\n",
			     person_of(n), person_of(n), n == first ? "" : "Re: ", topic_of(n), n,
			     day + 1, t / 3600 % 24, t / 60 % 60, t % 60);

	if (n != first)
		bytes += snprintf(text + bytes, sizeof(text) - (size_t)bytes,
				  "References: <s%u@bench.example.org>\r\n", n - 1);
	buf_printf(to, " {%d+}\r\n%s\r\nHello.\r\n", bytes + 10, text);
}

/* What a sorted answer ascends by. */
static unsigned rank_of(enum by by, unsigned n)
{
	if (by == BY_DATE)
		return moment_of(n);
	return by == BY_FROM ? person_of(n) : topic_of(n);
}

/* ---- preparing ---- */

static void mailbox_name(const struct load *l, char *to, size_t room)
{
	(void)snprintf(to, room, "bench-sort-%u", l->options->messages);
}

static void prepare(struct load *l)
{
	char name[64];

	mailbox_name(l, name, sizeof(name));
	for (unsigned i = 0; i < l->options->accounts; i++) {
		struct control k = { 0 };

		control_open(&k, l, i + 1);
		control_fill_with(&k, name, l->options->messages, put_message);
		control_close(&k);
	}
	for (unsigned i = 0; i < l->options->clients; i++)
		l->clients[i].state = bench_alloc(1, sizeof(struct sorter));
}

static bool enter(struct client *c, unsigned step, char *text)
{
	char name[64];

	mailbox_name(c->load, name, sizeof(name));
	(void)snprintf(text, TEXT_MAX_BYTES, "SELECT \"%s\"", name);
	return step == 0;
}

/* ---- sort ---- */

static bool next_sort(struct client *c)
{
	struct sorter *s = c->state;

	s->by = (enum by)((s->by + 1) % BYS);
	s->right = false;
	c->kind = s->by;
	client_say(c, "UID SORT (%s) UTF-8 ALL", keys[s->by]);
	return true;
}

static void untagged_sort(struct client *c, char *line, size_t bytes)
{
	struct sorter *s = c->state;
	unsigned count = 0, before = 0;
	char *at = line + 6;

	(void)bytes;
	if (strncmp(line, "* SORT", 6) != 0)
		return;
	for (; *at == ' '; count++) {
		unsigned rank = rank_of(s->by, (unsigned)strtoul(at + 1, &at, 10) - 1);

		if (rank < before)
			return;
		before = rank;
	}
	s->right = count == c->load->options->messages;
}

/* ---- a page of it ---- */

static bool next_page(struct client *c)
{
	struct sorter *s = c->state;
	unsigned pages = (c->load->options->messages + PAGE - 1) / PAGE;
	unsigned first = (unsigned)client_random(c, pages) * PAGE + 1;

	s->by = (enum by)((s->by + 1) % BYS);
	s->right = false;
	c->kind = s->by;
	client_say(c, "UID SORT RETURN (PARTIAL %u:%u) (%s) UTF-8 ALL", first, first + PAGE - 1,
		   keys[s->by]);
	return true;
}

/* Whole pages, in order. Neighbours may stand as a range, in either direction. */
static void untagged_page(struct client *c, char *line, size_t bytes)
{
	struct sorter *s = c->state;
	unsigned messages = c->load->options->messages, count = 0, before = 0;
	char *at = strstr(line, " PARTIAL (");

	(void)bytes;
	if (strncmp(line, "* ESEARCH", 9) != 0 || at == NULL)
		return;
	unsigned first = (unsigned)strtoul(at + 10, &at, 10);

	for (at = strchr(at, ' '); at != NULL && (*at == ' ' || *at == ',');) {
		unsigned from = (unsigned)strtoul(at + 1, &at, 10);
		unsigned to = *at == ':' ? (unsigned)strtoul(at + 1, &at, 10) : from;

		for (unsigned uid = from;; uid += to > from ? 1 : -1u) {
			unsigned rank = rank_of(s->by, uid - 1);

			if (rank < before)
				return;
			before = rank;
			count++;
			if (uid == to)
				break;
		}
	}
	s->right = count == (messages - first + 1 < PAGE ? messages - first + 1 : PAGE);
}

/* ---- thread ---- */

static bool next_thread(struct client *c)
{
	struct sorter *s = c->state;

	s->right = false;
	client_say(c, "UID THREAD REFERENCES UTF-8 ALL");
	return true;
}

/* Threads with one subject may be joined: each has its messages one behind the other. */
static void untagged_thread(struct client *c, char *line, size_t bytes)
{
	struct sorter *s = c->state;
	unsigned count = 0, chained = 0, before = 0;

	(void)bytes;
	if (strncmp(line, "* THREAD", 8) != 0)
		return;
	for (char *at = line + 8; *at != '\0';) {
		if (*at < '0' || *at > '9') {
			at++;
			continue;
		}
		unsigned uid = (unsigned)strtoul(at, &at, 10);

		chained += uid == before + 1 && (uid - 1) % THREAD_MESSAGES != 0;
		before = uid;
		count++;
	}
	s->right = count == c->load->options->messages &&
		   chained == count - (count + THREAD_MESSAGES - 1) / THREAD_MESSAGES;
}

static enum answer answered(struct client *c, char *line)
{
	struct load *l = c->load;
	const struct sorter *s = c->state;

	if (!response_ok(line))
		return ANSWER_NO;
	if (!s->right)
		load_wrong(l, &l->wrong, "%s: messages are missing or out of order", l->mode->name);
	return ANSWER_COUNTS;
}

const struct mode mode_sort = {
	.name = "sort",
	.what = "a mailbox is sorted by date, sender and subject in turn",
	.wants = FEW_ACCOUNTS,
	.kinds = { "date", "from", "subject" },
	.prepare = prepare,
	.enter = enter,
	.next = next_sort,
	.untagged = untagged_sort,
	.answered = answered,
};

const struct mode mode_sort_page = {
	.name = "sort-page",
	.what = "pages of 50 messages of a mailbox, sorted by date, sender and subject in turn",
	.wants = FEW_ACCOUNTS,
	.kinds = { "date", "from", "subject" },
	.prepare = prepare,
	.enter = enter,
	.next = next_page,
	.untagged = untagged_page,
	.answered = answered,
};

const struct mode mode_thread = {
	.name = "thread",
	.what = "THREAD is run on a mailbox",
	.wants = FEW_ACCOUNTS,
	.prepare = prepare,
	.enter = enter,
	.next = next_thread,
	.untagged = untagged_thread,
	.answered = answered,
};
