#include "ops/loadgen/control.h"

#include "ops/loadgen/text.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum {
	DIFFERENT_MAX_MESSAGES = 250, /* the others are copies of these */
	DIFFERENT_MAX_BYTES = 64 * 1024 * 1024,
	APPEND_MESSAGES = 200, /* in one command */
	ANSWER_TIMEOUT_MS = 300 * 1000,
	VISITORS_MAX = 64, /* threads of control_each_account() */
};

static char *next_line(struct control *c, size_t *bytes)
{
	for (;;) {
		char *line = wire_next(&c->wire, bytes);

		if (line != NULL)
			return line;
		if (!wire_flush(&c->wire))
			bench_die("the server closed the connection");
		if (!wire_wait(&c->wire, ANSWER_TIMEOUT_MS))
			bench_die("no answer within %d s", ANSWER_TIMEOUT_MS / 1000);
		if (!wire_receive(&c->wire) && (line = wire_next(&c->wire, bytes)) == NULL)
			bench_die("the server closed the connection");
		if (line != NULL)
			return line;
	}
}

/* The tagged answer. */
static char *wait_answer(struct control *c)
{
	size_t bytes;
	char *line;

	while ((line = next_line(c, &bytes))[0] == '*' || line[0] == '+')
		if (c->each != NULL)
			c->each(c, line, bytes);
	return line;
}

__attribute__((format(printf, 2, 0))) static char *say(struct control *c, const char *format,
						       va_list args)
{
	char text[TEXT_MAX_BYTES];

	(void)vsnprintf(text, sizeof(text), format, args);
	wire_command(&c->wire, text);
	return wait_answer(c);
}

bool control_try(struct control *c, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	bool ok = response_ok(say(c, format, args));

	va_end(args);
	return ok;
}

void control_ask(struct control *c, const char *format, ...)
{
	va_list args;
	char command[64];

	va_start(args, format);
	(void)vsnprintf(command, sizeof(command), format, args);
	va_end(args);
	va_start(args, format);
	const char *answer = say(c, format, args);

	va_end(args);
	if (!response_ok(answer))
		bench_die("%s: %s", command, answer);
}

void control_ask_long(struct control *c, const char *text)
{
	wire_command(&c->wire, text);
	const char *answer = wait_answer(c);

	if (!response_ok(answer))
		bench_die("%.40s: %s", text, answer);
}

void control_open(struct control *c, struct load *l, unsigned account)
{
	const struct load_options *o = l->options;
	char user[128];
	size_t bytes;
	unsigned i = 0;

	c->load = l;
	c->account = account;
	while (!wire_open(&c->wire, &o->servers[i], l->tls))
		if (++i == o->servers_count)
			bench_die("cannot connect to %s:%s", o->servers[0].host,
				  o->servers[0].port);
	(void)next_line(c, &bytes);
	load_user(o, account, user, sizeof(user));
	if (!control_try(c, "LOGIN \"%s\" \"%s\"", user, o->password))
		bench_die("%s cannot log in", user);
}

void control_close(struct control *c)
{
	(void)control_try(c, "LOGOUT");
	wire_close(&c->wire);
	c->account = 0;
}

void control_turn_to(struct control *c, struct load *l, unsigned account)
{
	if (c->account == account)
		return;
	if (c->account != 0)
		control_close(c);
	control_open(c, l, account);
}

struct visits {
	struct load *load;
	unsigned count;
	_Atomic(unsigned) begun;
	void (*visit)(struct control *c);
};

static void *visit_accounts(void *data)
{
	struct visits *v = data;

	for (unsigned account; (account = ++v->begun) <= v->count;) {
		struct control c = { 0 };

		control_open(&c, v->load, account);
		v->visit(&c);
		control_close(&c);
	}
	return NULL;
}

void control_each_account(struct load *l, unsigned count, void (*visit)(struct control *c))
{
	struct visits v = { .load = l, .count = count, .visit = visit };
	pthread_t threads[VISITORS_MAX];
	unsigned n = count < VISITORS_MAX ? count : VISITORS_MAX;

	for (unsigned i = 0; i < n; i++)
		if (pthread_create(&threads[i], NULL, visit_accounts, &v) != 0)
			bench_die("cannot start a thread");
	for (unsigned i = 0; i < n; i++)
		(void)pthread_join(threads[i], NULL);
}

/* ---- capabilities ---- */

static void take_capabilities(struct control *c, char *line, size_t bytes)
{
	static const struct {
		const char *name;
		unsigned can;
	} known[] = {
		{ " LITERAL+", CAN_LITERAL_PLUS },
		{ " MULTIAPPEND", CAN_MULTIAPPEND },
		{ " CONDSTORE", CAN_CONDSTORE },
		{ " QRESYNC", CAN_QRESYNC | CAN_CONDSTORE },
		{ " IDLE", CAN_IDLE },
		{ " MOVE", CAN_MOVE },
		{ " UIDPLUS", CAN_UIDPLUS },
		{ " ANNOTATE-EXPERIMENT-1", CAN_ANNOTATE },
	};
	unsigned *can = c->state;

	(void)bytes;
	if (strncmp(line, "* CAPABILITY", 12) != 0)
		return;
	for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
		if (strstr(line, known[i].name) != NULL)
			*can |= known[i].can;
}

unsigned control_capabilities(struct control *c)
{
	unsigned can = 0;

	c->each = take_capabilities;
	c->state = &can;
	control_ask(c, "CAPABILITY");
	c->each = NULL;
	return can;
}

/* ---- mailboxes ---- */

struct status {
	uint64_t messages, uidnext;
};

static void take_status(struct control *c, char *line, size_t bytes)
{
	struct status *s = c->state;

	(void)bytes;
	if (strncmp(line, "* STATUS", 8) != 0)
		return;
	s->messages = response_number(line, "MESSAGES ");
	s->uidnext = response_number(line, "UIDNEXT ");
}

uint64_t control_count_messages(struct control *c, const char *mailbox)
{
	struct status s = { 0 };

	c->each = take_status;
	c->state = &s;
	control_ask(c, "STATUS \"%s\" (MESSAGES)", mailbox);
	c->each = NULL;
	c->state = NULL;
	return s.messages;
}

static bool is_as_wanted(struct control *c, const char *mailbox, unsigned messages)
{
	struct status s = { 0 };

	c->each = take_status;
	c->state = &s;
	bool there = control_try(c, "STATUS \"%s\" (MESSAGES UIDNEXT)", mailbox);

	c->each = NULL;
	return there && s.messages == messages && s.uidnext == messages + 1;
}

void control_make(struct control *c, const char *mailbox)
{
	(void)control_try(c, "DELETE \"%s\"", mailbox);
	control_ask(c, "CREATE \"%s\"", mailbox);
}

/* One APPEND command with as many messages as the server takes at once. */
static unsigned append_some(struct control *c, const char *mailbox, unsigned from,
			    unsigned messages)
{
	const struct load_options *o = c->load->options;
	unsigned can = c->load->can, n = (can & CAN_MULTIAPPEND) != 0 ? messages - from : 1;
	struct buf *out = &c->wire.out;

	buf_printf(out, "a%llu APPEND \"%s\"", (unsigned long long)++c->wire.tag, mailbox);
	for (unsigned i = from; i < from + n; i++) {
		unsigned bytes = text_size(i, o->size_min, o->size_max);

		buf_printf(out, " {%u%s}\r\n", bytes, (can & CAN_LITERAL_PLUS) != 0 ? "+" : "");
		if ((can & CAN_LITERAL_PLUS) == 0) {
			size_t ignored;

			while (next_line(c, &ignored)[0] != '+')
				continue;
		}
		text_put(out, i, o->size_min, o->size_max, o->text_bytes);
	}
	buf_puts(out, "\r\n");

	const char *answer = wait_answer(c);

	if (!response_ok(answer))
		bench_die("APPEND to %s: %s", mailbox, answer);
	return n;
}

static unsigned different_messages(const struct load_options *o)
{
	unsigned n = DIFFERENT_MAX_BYTES / o->size_max;

	if (n > DIFFERENT_MAX_MESSAGES)
		n = DIFFERENT_MAX_MESSAGES;
	return n > 0 ? n : 1;
}

uint64_t control_text_of(const struct load *l, uint32_t uid)
{
	return (uid - 1) % different_messages(l->options);
}

void control_fill(struct control *c, const char *mailbox, unsigned messages)
{
	unsigned first = different_messages(c->load->options);

	if (first > messages)
		first = messages;
	if (is_as_wanted(c, mailbox, messages))
		return;
	control_make(c, mailbox);
	for (unsigned have = 0; have < first;)
		have += append_some(c, mailbox, have, first);
	control_ask(c, "SELECT \"%s\"", mailbox);
	for (unsigned have = first; have < messages; have += first) {
		unsigned more = messages - have < first ? messages - have : first;

		control_ask(c, "COPY 1:%u \"%s\"", more, mailbox);
	}
	if (!is_as_wanted(c, mailbox, messages))
		bench_die("%s does not contain the %u appended messages", mailbox, messages);
	(void)control_try(c, "EXAMINE \"%s\"", mailbox);
}

bool control_fill_with(struct control *c, const char *mailbox, unsigned messages,
		       void (*put)(struct buf *to, unsigned n))
{
	struct buf text = { 0 };

	if (is_as_wanted(c, mailbox, messages))
		return false;
	if ((c->load->can & CAN_LITERAL_PLUS) == 0)
		bench_die("the server does not support LITERAL+");
	control_make(c, mailbox);
	for (unsigned n = 0; n < messages;) {
		unsigned more = (c->load->can & CAN_MULTIAPPEND) != 0 ? APPEND_MESSAGES : 1;

		buf_reset(&text);
		buf_printf(&text, "APPEND \"%s\"", mailbox);
		for (; more > 0 && n < messages; more--)
			put(&text, n++);
		buf_putc(&text, '\0');
		control_ask_long(c, text.at);
	}
	buf_free(&text);
	return true;
}
