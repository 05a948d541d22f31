#include "server/lmtp/lmtp_replies.h"

#include "storage/base/arena.h"

#include <assert.h>
#include <glib.h>

struct accepted_rcpt {
	const char *address;
	size_t *accounts, count;
	size_t last; /* the highest of `accounts` */
};

struct account_result {
	const char *code, *text;
};

struct lmtp_replies {
	struct arena arena;
	struct accepted_rcpt *commands;
	size_t command_count, answered;
	struct account_result *results;
	size_t result_count;
};

void lmtp_replies_add(struct lmtp_replies **r, struct span address, const size_t *accounts,
		      size_t count)
{
	assert(count > 0);
	if (*r == NULL) {
		*r = g_new0(struct lmtp_replies, 1);
		arena_init(&(*r)->arena);
	}
	struct arena *a = &(*r)->arena;
	struct accepted_rcpt c = { .address = arena_strdup(a, address),
				   .accounts = arena_alloc(a, count * sizeof(*accounts)),
				   .count = count };

	for (size_t i = 0; i < count; i++) {
		c.accounts[i] = accounts[i];
		c.last = MAX(c.last, accounts[i]);
	}
	(*r)->commands = arena_more(a, (*r)->commands, (*r)->command_count, sizeof(c));
	(*r)->commands[(*r)->command_count++] = c;
}

size_t lmtp_replies_count(const struct lmtp_replies *r)
{
	return r == NULL ? 0 : r->command_count;
}

static int precedence(const struct account_result *result)
{
	if (result->code == NULL || result->code[0] == '5')
		return 0;
	return result->code[0] == '2' ? 1 : 2;
}

static void put_reply(const struct lmtp_replies *r, const struct accepted_rcpt *c, struct buf *out)
{
	const struct account_result *chosen = &r->results[c->accounts[0]];

	for (size_t i = 1; i < c->count; i++)
		if (precedence(&r->results[c->accounts[i]]) > precedence(chosen))
			chosen = &r->results[c->accounts[i]];
	if (chosen->code == NULL)
		buf_puts(out, chosen->text);
	else
		buf_printf(out, "%s <%s> %s\r\n", chosen->code, c->address, chosen->text);
}

void lmtp_replies_take(struct lmtp_replies *r, const char *code, const char *text, struct buf *out)
{
	r->results = arena_more(&r->arena, r->results, r->result_count, sizeof(*r->results));
	r->results[r->result_count++] = (struct account_result){
		.code = code == NULL ? NULL : arena_strdup(&r->arena, span_str(code)),
		.text = arena_strdup(&r->arena, span_str(text)),
	};
	while (r->answered < r->command_count && r->commands[r->answered].last < r->result_count)
		put_reply(r, &r->commands[r->answered++], out);
}

void lmtp_replies_free(struct lmtp_replies **r)
{
	if (*r == NULL)
		return;
	arena_free(&(*r)->arena);
	g_clear_pointer(r, g_free);
}
