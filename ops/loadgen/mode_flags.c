/* mode_flags.c: flag updates: each client in a mailbox of its own, all in one, of one account or
 * shared by many, or spread over many mailboxes, of which some are much more in use than others;
 * and annotations that change in the same way.
 *
 * A client sets and clears \Flagged of messages that no other client touches, so that every STORE
 * is a change (one that changes nothing would be answered without a disk), and so that what must be
 * there at the end is known exactly: the flag and the mod-sequence of the last answer. An
 * annotation is one of two words instead. */
#include "ops/loadgen/changes.h"
#include "ops/loadgen/sharing.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	STAY_OPERATIONS = 10, /* flags-mixed: updates until a client goes to another mailbox */
	FLAGGED = 1,
	ABANDONED = 2, /* a STORE was under way when the connection broke: it may come late */
};

/* An annotation's words. */
#define SET     "tide"
#define CLEARED "ebb"

struct mailbox {
	char name[48];
	uint8_t *flags; /* by UID; each is one client's */
	uint64_t *modseq;
};

struct flags {
	struct mailbox *mailboxes;
	unsigned count;
	double *reach; /* flags-mixed: the part of all visits that goes to this one or one before */
};

struct flags_client {
	unsigned mailbox;
	unsigned left; /* operations until it goes elsewhere */
	uint32_t uid;
	uint64_t told; /* MODSEQ in the answer under way */
	uint64_t last; /* of this mailbox */
	struct changes changes;
};

/* How many accounts have mailboxes. */
static unsigned owners(const struct load *l)
{
	return (l->mode->wants & ONE_OWNER) != 0 ? 1 : l->options->accounts;
}

static bool annotates(const struct load *l)
{
	return l->mode == &mode_annotations;
}

/* FETCH of all messages, with what tells whether they are FLAGGED. */
static void ask_all(struct control *k)
{
	const char *what = annotates(k->load) ? "ANNOTATION (/comment value.shared)" : "FLAGS";

	control_ask(k, "UID FETCH 1:* (%s%s)", what,
		    (k->load->can & CAN_CONDSTORE) != 0 ? " MODSEQ" : "");
}

static uint8_t flagged_in(const struct load *l, const char *line)
{
	return strstr(line, annotates(l) ? SET : "\\Flagged") != NULL ? FLAGGED : 0;
}

/* ---- before ---- */

static void learn_row(struct control *k, char *line, size_t bytes)
{
	struct mailbox *m = k->state;
	uint64_t uid = response_number(line, "UID ");

	(void)bytes;
	if (strstr(line, " FETCH (") == NULL || uid == 0 || uid > k->load->options->messages)
		return;
	m->flags[uid] = flagged_in(k->load, line);
	m->modseq[uid] = response_number(line, "MODSEQ (");
}

static void learn_mailbox(struct control *k, struct mailbox *m)
{
	control_ask(k, "SELECT \"%s\"", m->name);
	k->each = learn_row;
	k->state = m;
	ask_all(k);
	k->each = NULL;
}

/* Where one is in client i's account: mailbox and client have the same remainder. */
static unsigned near_mailbox(const struct load *l, unsigned client, unsigned mailbox)
{
	const struct flags *f = l->state;
	unsigned accounts = owners(l);
	unsigned found = mailbox - mailbox % accounts + client % accounts;

	return found < f->count ? found : found - accounts;
}

static void prepare_mailbox(struct control *k, unsigned i)
{
	const struct flags *f = k->load->state;
	unsigned messages = k->load->options->messages;
	struct mailbox *m = &f->mailboxes[i];

	(void)snprintf(m->name, sizeof(m->name), "bench-%u-%u", messages, i);
	m->flags = bench_alloc(messages + 1, 1);
	m->modseq = bench_alloc(messages + 1, sizeof(*m->modseq));
	control_fill(k, m->name, messages);
	learn_mailbox(k, m);
}

static void share_with_all(struct control *k, const char *mailbox)
{
	sharing_learn(k);
	for (unsigned a = 2; a <= k->load->options->accounts; a++)
		sharing_give(k, mailbox, a, "lrswipte");
}

static void prepare_account(struct control *k)
{
	const struct flags *f = k->load->state;

	for (unsigned i = k->account - 1; i < f->count; i += owners(k->load))
		prepare_mailbox(k, i);
	if ((k->load->mode->wants & ONE_OWNER) != 0) {
		share_with_all(k, f->mailboxes[0].name);
		learn_mailbox(k,
			      &f->mailboxes[0]); /* each may have an own \Seen, and new modseqs */
	}
}

static void prepare(struct load *l, unsigned mailboxes)
{
	const struct load_options *o = l->options;
	struct flags *f = bench_alloc(1, sizeof(*f));

	if (o->messages < o->clients && mailboxes != o->clients)
		bench_die("%s needs at least one message for each client", l->mode->name);
	if (mailboxes < owners(l))
		bench_die("%s needs at least one mailbox for each account", l->mode->name);
	f->mailboxes = bench_alloc(mailboxes, sizeof(*f->mailboxes));
	f->count = mailboxes;
	l->state = f;
	control_each_account(l, owners(l), prepare_account);
	for (unsigned i = 0; i < o->clients; i++) {
		struct flags_client *mine = bench_alloc(1, sizeof(*mine));

		mine->mailbox = near_mailbox(l, i, i % mailboxes);
		l->clients[i].state = mine;
	}
}

static void prepare_own(struct load *l)
{
	prepare(l, l->options->clients);
}

static void prepare_shared(struct load *l)
{
	prepare(l, 1);
}

static void prepare_annotations(struct load *l)
{
	if ((l->can & CAN_ANNOTATE) == 0)
		bench_die("the server does not support message annotations (RFC 5257)");
	prepare(l, 1);
}

/* Zipf's law: the n-th mailbox is visited 1/n as often as the first. */
static void prepare_mixed(struct load *l)
{
	unsigned n = l->options->mailboxes;
	double sum = 0;

	prepare(l, n);
	struct flags *f = l->state;

	f->reach = bench_alloc(n, sizeof(*f->reach));
	for (unsigned i = 0; i < n; i++)
		f->reach[i] = sum += 1.0 / (i + 1);
	for (unsigned i = 0; i < n; i++)
		f->reach[i] /= sum;
}

/* ---- the run ---- */

static bool enter(struct client *c, unsigned step, char *text)
{
	const struct flags *f = c->load->state;
	struct flags_client *mine = c->state;
	const char *how = (c->load->can & CAN_CONDSTORE) != 0 ? " (CONDSTORE)" : "";
	unsigned account = load_account(c->load, c->index);
	bool own = (c->load->mode->wants & ONE_OWNER) == 0;
	char name[256];

	mine->last = 0;
	mine->left = STAY_OPERATIONS;
	sharing_name(c->load, account, own ? account : 1, f->mailboxes[mine->mailbox].name, name,
		     sizeof(name));
	(void)snprintf(text, TEXT_MAX_BYTES, "SELECT \"%s\"%s", name, how);
	return step == 0;
}

static unsigned draw_mailbox(struct client *c)
{
	const struct flags *f = c->load->state;
	double x = (double)client_random(c, 1u << 30) / (1u << 30);
	unsigned low = 0, high = f->count - 1;

	while (low < high) {
		unsigned middle = (low + high) / 2;

		if (f->reach[middle] > x)
			high = middle;
		else
			low = middle + 1;
	}
	return near_mailbox(c->load, c->index, low);
}

/* One of the client's own messages that was not abandoned. */
static uint32_t draw_message(struct client *c, const struct mailbox *m)
{
	const struct load_options *o = c->load->options;
	const struct flags *f = c->load->state;
	bool alone = f->count == o->clients && f->reach == NULL;
	unsigned step = alone ? 1 : o->clients, first = alone ? 0 : c->index;
	unsigned mine = (o->messages - first + step - 1) / step;
	unsigned from = (unsigned)client_random(c, mine);

	for (unsigned i = 0; i < mine; i++) {
		uint32_t uid = 1 + first + step * ((from + i) % mine);

		if ((m->flags[uid] & ABANDONED) == 0)
			return uid;
	}
	bench_die("client %u: no message is left; increase --messages", c->index);
}

static void store(struct client *c)
{
	const struct flags *f = c->load->state;
	struct flags_client *mine = c->state;
	const struct mailbox *m = &f->mailboxes[mine->mailbox];

	mine->uid = draw_message(c, m);
	mine->told = 0;
	bool set = (m->flags[mine->uid] & FLAGGED) != 0;

	if (annotates(c->load))
		client_say(c, "UID STORE %u ANNOTATION (/comment (value.shared \"%s\"))", mine->uid,
			   set ? CLEARED : SET);
	else
		client_say(c, "UID STORE %u %cFLAGS.SILENT (\\Flagged)", mine->uid,
			   set ? '-' : '+');
}

static bool next(struct client *c)
{
	const struct flags *f = c->load->state;
	struct flags_client *mine = c->state;
	char text[TEXT_MAX_BYTES];

	if (f->reach != NULL && mine->left-- == 0) {
		mine->mailbox = draw_mailbox(c);
		mine->uid = 0;
		(void)enter(c, 0, text);
		client_say(c, "%s", text);
	} else {
		store(c);
	}
	return true;
}

static void untagged(struct client *c, char *line, size_t bytes)
{
	struct flags_client *mine = c->state;

	(void)bytes;
	if (mine->uid != 0 && response_number(line, "UID ") == mine->uid)
		mine->told = response_number(line, "MODSEQ (");
}

static void check_modseq(struct client *c, const struct mailbox *m)
{
	struct load *l = c->load;
	struct flags_client *mine = c->state;

	if (mine->told == 0)
		load_wrong(l, &l->wrong, "%s: message %u was changed without a MODSEQ", m->name,
			   mine->uid);
	else if (mine->told <= mine->last || mine->told <= m->modseq[mine->uid])
		load_wrong(l, &l->reordered, "%s: message %u got MODSEQ %llu after %llu", m->name,
			   mine->uid, (unsigned long long)mine->told,
			   (unsigned long long)mine->last);
	mine->last = mine->told;
	changes_add(&mine->changes, mine->mailbox, mine->uid, mine->told);
}

static enum answer answered(struct client *c, char *line)
{
	const struct flags *f = c->load->state;
	struct flags_client *mine = c->state;
	struct mailbox *m = &f->mailboxes[mine->mailbox];

	if (!response_ok(line))
		return ANSWER_NO;
	if (mine->uid == 0) { /* it has gone to another mailbox */
		store(c);
		return ANSWER_MORE;
	}
	if ((c->load->can & CAN_CONDSTORE) != 0)
		check_modseq(c, m);
	m->flags[mine->uid] ^= FLAGGED;
	m->modseq[mine->uid] = mine->told;
	return ANSWER_COUNTS;
}

static void broken(struct client *c)
{
	const struct flags *f = c->load->state;
	const struct flags_client *mine = c->state;

	if (c->waiting && mine->uid != 0)
		f->mailboxes[mine->mailbox].flags[mine->uid] |= ABANDONED;
}

/* ---- after ---- */

struct checking {
	const struct mailbox *m;
	uint64_t seen;
};

static void check_row(struct control *k, char *line, size_t bytes)
{
	struct checking *check = k->state;
	const struct mailbox *m = check->m;
	struct load *l = k->load;
	uint64_t uid = response_number(line, "UID "), modseq = response_number(line, "MODSEQ (");
	uint8_t flagged = flagged_in(l, line);

	(void)bytes;
	if (strstr(line, " FETCH (") == NULL || uid == 0 || uid > l->options->messages)
		return;
	check->seen++;
	if (modseq < m->modseq[uid] || (m->flags[uid] < ABANDONED && flagged != m->flags[uid]))
		load_wrong(l, &l->lost, "%s: %s; the reply had MODSEQ %llu, %s", m->name, line,
			   (unsigned long long)m->modseq[uid],
			   (m->flags[uid] & FLAGGED) != 0 ? "flagged" : "not flagged");
	else if (m->flags[uid] < ABANDONED && modseq != m->modseq[uid])
		load_wrong(l, &l->wrong, "%s: %s; the reply had MODSEQ %llu", m->name, line,
			   (unsigned long long)m->modseq[uid]);
}

static void verify_mailbox(struct control *k, const struct mailbox *m)
{
	struct checking check = { .m = m };
	struct load *l = k->load;

	control_ask(k, "EXAMINE \"%s\"", m->name);
	k->each = check_row;
	k->state = &check;
	ask_all(k);
	if (check.seen != l->options->messages)
		load_wrong(l, &l->lost, "%s has %llu messages", m->name,
			   (unsigned long long)check.seen);
	k->each = NULL;
}

static void verify_account(struct control *k)
{
	const struct flags *f = k->load->state;

	for (unsigned i = k->account - 1; i < f->count; i += owners(k->load))
		verify_mailbox(k, &f->mailboxes[i]);
}

static void verify(struct load *l)
{
	struct changes all = { 0 };

	control_each_account(l, owners(l), verify_account);
	for (unsigned i = 0; i < l->options->clients; i++)
		changes_join(&all, &((struct flags_client *)l->clients[i].state)->changes);
	changes_check(l, &all);
}

static void release(struct load *l)
{
	struct flags *f = l->state;

	for (unsigned i = 0; i < f->count; i++) {
		free(f->mailboxes[i].flags);
		free(f->mailboxes[i].modseq);
	}
	free(f->mailboxes);
	free(f->reach);
	free(f);
}

const struct mode mode_flags_own = {
	.name = "flags-own",
	.what = "each client sets and clears flags in a mailbox of its own",
	.prepare = prepare_own,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
	.broken = broken,
	.verify = verify,
	.free = release,
};

const struct mode mode_flags_rest = {
	.name = "flags-rest",
	.what = "each of many mailboxes gets one flag update in turn, and then rests",
	.wants = TAKE_TURNS,
	.prepare = prepare_own,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
	.verify = verify,
	.free = release,
};

const struct mode mode_flags_shared = {
	.name = "flags-shared",
	.what = "all clients set and clear flags in one mailbox",
	.wants = SHARED_ACCOUNT,
	.prepare = prepare_shared,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
	.broken = broken,
	.verify = verify,
	.free = release,
};

const struct mode mode_flags_people = {
	.name = "flags-people",
	.what = "as flags-shared, with one account per client and a shared mailbox",
	.wants = ONE_OWNER,
	.prepare = prepare_shared,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
	.broken = broken,
	.verify = verify,
	.free = release,
};

const struct mode mode_annotations = {
	.name = "annotations",
	.what = "all clients change annotations of messages in one mailbox",
	.wants = SHARED_ACCOUNT,
	.prepare = prepare_annotations,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
	.broken = broken,
	.verify = verify,
	.free = release,
};

const struct mode mode_flags_mixed = {
	.name = "flags-mixed",
	.what = "clients switch between mailboxes (Zipf) and set and clear flags",
	.wants = FEW_ACCOUNTS,
	.prepare = prepare_mixed,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
	.broken = broken,
	.verify = verify,
	.free = release,
};
