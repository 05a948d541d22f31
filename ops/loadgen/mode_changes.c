/* mode_changes.c: a client comes back after k changes, by FETCH (CHANGEDSINCE) or by
 * SELECT (QRESYNC), and must be told exactly these. */
#include "ops/loadgen/control.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The last changes of a mailbox. All clients left it before them. */
struct history {
	char name[48];
	uint64_t uidvalidity;
	uint64_t since;   /* the mod-sequence that the clients had seen */
	uint8_t *changed; /* by UID: later than that */
};

struct returner {
	unsigned told;  /* rows */
	unsigned wrong; /* of these */
};

/* ---- before ---- */

static void take_change(struct control *k, char *line, size_t bytes)
{
	uint64_t *modseq = k->state;

	(void)bytes;
	if (strstr(line, " FETCH (") != NULL && strstr(line, "MODSEQ (") != NULL)
		*modseq = response_number(line, "MODSEQ (");
}

static void take_uidvalidity(struct control *k, char *line, size_t bytes)
{
	struct history *h = k->state;

	(void)bytes;
	if (strstr(line, "[UIDVALIDITY ") != NULL)
		h->uidvalidity = response_number(line, "[UIDVALIDITY ");
}

/* Changes of different messages, spread over the whole mailbox. */
static void make_changes(struct control *k, struct history *h)
{
	const struct load_options *o = k->load->options;

	for (unsigned i = 0; i <= o->changes; i++) {
		uint32_t uid = 1 + (uint32_t)((uint64_t)i * o->messages / (o->changes + 1));
		uint64_t modseq = 0;

		k->each = NULL;
		control_ask(k, "UID STORE %u -FLAGS.SILENT (\\Flagged)", uid);
		k->each = take_change;
		k->state = &modseq;
		control_ask(k, "UID STORE %u +FLAGS.SILENT (\\Flagged)", uid);
		if (modseq == 0)
			bench_die("a STORE was answered without a MODSEQ");
		if (i == 0)
			h->since = modseq;
		else
			h->changed[uid] = 1;
	}
}

static void prepare_history(struct load *l, struct history *h, unsigned account)
{
	const struct load_options *o = l->options;
	struct control k = { 0 };

	h->changed = bench_alloc(o->messages + 1, 1);
	(void)snprintf(h->name, sizeof(h->name), "bench-since-%u", o->messages);
	control_open(&k, l, account);
	control_fill(&k, h->name, o->messages);
	k.each = take_uidvalidity;
	k.state = h;
	control_ask(&k, "SELECT \"%s\" (CONDSTORE)", h->name);
	make_changes(&k, h);
	control_close(&k);
}

static void prepare(struct load *l)
{
	const struct load_options *o = l->options;
	struct history *all = bench_alloc(o->accounts, sizeof(*all));

	if ((l->can & CAN_CONDSTORE) == 0 ||
	    (l->mode == &mode_qresync && (l->can & CAN_QRESYNC) == 0))
		bench_die("the server does not support %s",
			  l->mode == &mode_qresync ? "QRESYNC" : "CONDSTORE");
	if (o->changes >= o->messages)
		bench_die("--changes must be below --messages");
	l->state = all;
	for (unsigned i = 0; i < o->accounts; i++)
		prepare_history(l, &all[i], i + 1);
	for (unsigned i = 0; i < o->clients; i++)
		l->clients[i].state = bench_alloc(1, sizeof(struct returner));
}

/* ---- the run ---- */

static const struct history *history_of(const struct client *c)
{
	const struct history *all = c->load->state;

	return &all[load_account(c->load, c->index) - 1];
}

static bool enter(struct client *c, unsigned step, char *text)
{
	bool qresync = c->load->mode == &mode_qresync;

	if (qresync)
		(void)snprintf(text, TEXT_MAX_BYTES, "ENABLE QRESYNC");
	else
		(void)snprintf(text, TEXT_MAX_BYTES, "SELECT \"%s\" (CONDSTORE)",
			       history_of(c)->name);
	return step == 0;
}

static bool next(struct client *c)
{
	const struct history *h = history_of(c);
	struct returner *r = c->state;
	unsigned long long since = h->since;

	r->told = r->wrong = 0;
	if (c->load->mode == &mode_qresync)
		client_say(c, "SELECT \"%s\" (QRESYNC (%llu %llu))", h->name,
			   (unsigned long long)h->uidvalidity, since);
	else
		client_say(c, "UID FETCH 1:* (FLAGS) (CHANGEDSINCE %llu)", since);
	return true;
}

static void untagged(struct client *c, char *line, size_t bytes)
{
	const struct history *h = history_of(c);
	struct returner *r = c->state;
	uint64_t uid;

	(void)bytes;
	if (strstr(line, " FETCH (") == NULL)
		return;
	uid = response_number(line, "UID ");
	r->told++;
	if (uid == 0 || uid > c->load->options->messages || !h->changed[uid] ||
	    strstr(line, "\\Flagged") == NULL)
		r->wrong++;
}

static enum answer answered(struct client *c, char *line)
{
	struct load *l = c->load;
	const struct returner *r = c->state;
	unsigned expected = l->options->changes;

	if (!response_ok(line))
		return ANSWER_NO;
	if (r->told != expected || r->wrong > 0)
		load_wrong(l, &l->wrong,
			   "%u messages had changed, %u were reported, %u of them wrongly",
			   expected, r->told, r->wrong);
	return ANSWER_COUNTS;
}

static void release(struct load *l)
{
	struct history *all = l->state;

	for (unsigned i = 0; i < l->options->accounts; i++)
		free(all[i].changed);
	free(all);
}

const struct mode mode_changedsince = {
	.name = "changedsince",
	.what = "a client resynchronizes after some changes: FETCH (CHANGEDSINCE)",
	.prepare = prepare,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
	.free = release,
};

const struct mode mode_qresync = {
	.name = "qresync",
	.what = "a client resynchronizes after some changes: SELECT (QRESYNC)",
	.prepare = prepare,
	.enter = enter,
	.next = next,
	.untagged = untagged,
	.answered = answered,
	.free = release,
};
