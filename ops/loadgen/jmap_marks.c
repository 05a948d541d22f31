#include "ops/loadgen/jmap_marks.h"

#include <stdlib.h>
#include <string.h>

void marks_make(struct load *l, struct marks *m, struct jmap_account *accounts)
{
	jmap_accounts_list(l, accounts, true);
	m->accounts = accounts;
	m->of = bench_alloc(l->options->accounts, l->options->messages);
}

void marks_verify(struct load *l, const struct marks *m)
{
	unsigned messages = l->options->messages;

	for (unsigned a = 0; a < l->options->accounts; a++) {
		const uint8_t *marks = m->of + (size_t)a * messages;
		bool *seen = jmap_seen_by_imap(l, a + 1);

		for (unsigned n = 0; n < messages; n++)
			if (marks[n] != MARK_UNKNOWN && seen[n] != (marks[n] == MARK_SEEN))
				load_wrong(l, &l->lost, "account %u: UID %u %s \\Seen", a + 1,
					   n + 1, seen[n] ? "has" : "lacks");
		free(seen);
	}
}

void marks_free(const struct load *l, struct marks *m)
{
	jmap_accounts_free(l, m->accounts);
	free(m->of);
}

struct marker marker_of(const struct load *l, const struct marks *m, unsigned account,
			unsigned first, unsigned sharers)
{
	if (sharers > l->options->messages)
		bench_die("%s needs at least one message per client of an account", l->mode->name);
	return (struct marker){ .account = &m->accounts[account],
				.marks = m->of + (size_t)account * l->options->messages,
				.first = first,
				.step = sharers,
				.n = first };
}

struct marker marker_of_client(const struct client *c, const struct marks *m)
{
	const struct load_options *o = c->load->options;

	return marker_of(c->load, m, load_account(c->load, c->index) - 1, c->index / o->accounts,
			 (o->clients + o->accounts - 1) / o->accounts);
}

void marker_post(struct marker *k, struct client *c)
{
	k->n += k->step;
	if (k->n >= c->load->options->messages)
		k->n = k->first;
	k->is_certain = k->marks[k->n] != MARK_UNKNOWN;
	k->wanted = k->marks[k->n] == MARK_SEEN ? MARK_UNREAD : MARK_SEEN;
	k->marks[k->n] = MARK_UNKNOWN;
	jmap_post_seen(&c->wire, k->account, k->n, k->wanted == MARK_SEEN);
}

bool marker_answered(struct marker *k, struct client *c, const char *answer)
{
	char state[JMAP_STATE_BYTES];

	if (!jmap_was_updated(answer, k->account, k->n) ||
	    !jmap_string_of(answer, "\"newState\"", state))
		return false;
	if (k->is_certain && strcmp(state, k->state) == 0)
		load_wrong(c->load, &c->load->doubled, "client %u: two changes led to the state %s",
			   c->index, state);
	memcpy(k->state, state, sizeof(state));
	k->marks[k->n] = (uint8_t)k->wanted;
	return true;
}
