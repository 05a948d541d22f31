/* mode_list.c: LIST of many mailboxes: one's own, also with their counts, as programs ask for them
 * when they start, or those that others have shared. */
#include "ops/loadgen/sharing.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ME = 1, FIRST_OWNER = 2 };

static void count_one(struct control *k, char *line, size_t bytes)
{
	unsigned *count = k->state;

	(void)bytes;
	*count += strncmp(line, "* LIST", 6) == 0;
}

static bool has_mail(const struct load *l)
{
	return l->mode == &mode_list_status;
}

/* Of one's own mailboxes. */
static const char *kind_of(const struct load *l)
{
	return has_mail(l) ? "full" : "own";
}

/* The others have copies of what is in the first. */
static void make_one(struct control *k, const char *name, unsigned i)
{
	if (!has_mail(k->load)) {
		control_make(k, name);
	} else if (i == 0) {
		control_fill(k, name, k->load->options->messages);
		control_ask(k, "EXAMINE \"%s\"", name);
	} else {
		control_make(k, name);
		control_ask(k, "COPY 1:* \"%s\"", name);
	}
}

/* Those mailboxes of the account that `k` is in whose numbers leave this remainder. */
static void make_mailboxes(struct control *k, unsigned from, unsigned step)
{
	unsigned n = k->load->options->mailboxes, wanted = (n - from + step - 1) / step, have = 0;
	bool mine = k->account == ME;
	const char *kind = mine ? kind_of(k->load) : "shared";

	k->each = count_one;
	k->state = &have;
	control_ask(k, "LIST \"\" \"bench-%s-%u-%u-*\"", kind, n, step);
	k->each = NULL;
	if (have == wanted)
		return;
	for (unsigned i = from; i < n; i += step) {
		char name[64];

		(void)snprintf(name, sizeof(name), "bench-%s-%u-%u-%u", kind, n, step, i);
		make_one(k, name, i);
		if (!mine)
			sharing_give(k, name, ME, "lr");
	}
}

static void make_states(struct load *l)
{
	for (unsigned i = 0; i < l->options->clients; i++)
		l->clients[i].state = bench_alloc(1, sizeof(unsigned)); /* what it was told of */
}

static void prepare_own(struct load *l)
{
	struct control k = { 0 };

	control_open(&k, l, ME);
	make_mailboxes(&k, 0, 1);
	control_close(&k);
	make_states(l);
}

static void prepare_shared(struct load *l)
{
	unsigned owners = l->options->owners;
	struct control k = { 0 };

	if (strstr(l->options->user, "%u") == NULL)
		bench_die("%s needs several accounts: use --user with %%u", l->mode->name);
	if (owners > l->options->mailboxes)
		bench_die("%s needs at least one mailbox for each account", l->mode->name);
	for (unsigned i = 0; i < owners; i++) {
		control_turn_to(&k, l, FIRST_OWNER + i);
		sharing_learn(&k);
		make_mailboxes(&k, i, owners);
	}
	control_close(&k);
	make_states(l);
}

static bool next(struct client *c)
{
	const struct load *l = c->load;
	unsigned n = l->options->mailboxes;

	*(unsigned *)c->state = 0;
	if (l->others[0] == '\0')
		client_say(c, "LIST \"\" \"bench-%s-%u-1-*\"%s", kind_of(l), n,
			   has_mail(l) ? " RETURN (STATUS (MESSAGES UNSEEN UIDNEXT))" : "");
	else
		client_say(c, "LIST \"\" \"%s*/bench-shared-%u-%u-*\"", l->others, n,
			   l->options->owners);
	return true;
}

static void untagged(struct client *c, char *line, size_t bytes)
{
	unsigned *count = c->state;

	(void)bytes;
	if (has_mail(c->load))
		*count +=
			strncmp(line, "* STATUS", 8) == 0 && response_number(line, "MESSAGES ") > 0;
	else
		*count += strncmp(line, "* LIST", 6) == 0;
}

static enum answer answered(struct client *c, char *line)
{
	const unsigned *count = c->state;
	struct load *l = c->load;

	if (!response_ok(line))
		return ANSWER_NO;
	if (*count != l->options->mailboxes)
		load_wrong(l, &l->wrong, "LIST returned %u mailboxes instead of %u", *count,
			   l->options->mailboxes);
	return ANSWER_COUNTS;
}

const struct mode mode_list_own = {
	.name = "list-own",
	.what = "the user's own mailboxes are listed",
	.wants = SHARED_ACCOUNT,
	.prepare = prepare_own,
	.next = next,
	.untagged = untagged,
	.answered = answered,
};

const struct mode mode_list_status = {
	.name = "list-status",
	.what = "the user's own mailboxes are listed with their message counts",
	.wants = SHARED_ACCOUNT,
	.prepare = prepare_own,
	.next = next,
	.untagged = untagged,
	.answered = answered,
};

const struct mode mode_list_shared = {
	.name = "list-shared",
	.what = "mailboxes that others have shared are listed",
	.wants = SHARED_ACCOUNT,
	.prepare = prepare_shared,
	.next = next,
	.untagged = untagged,
	.answered = answered,
};
