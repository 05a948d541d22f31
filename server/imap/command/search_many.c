#include "server/imap/command/search_many.h"

#include "server/imap/command/esearch.h"
#include "server/imap/command/uids.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <glib.h>

enum { AGAIN_MAX = 8 };

/* A mailbox that is being searched. */
struct asked {
	struct read_call call;            /* first */
	const struct search_place *place; /* NULL: none */
	struct arena arena;               /* of the read */
	Tm__Known known;
	unsigned again; /* how often it had to be asked once more */

	/* The state that the answer is about. */
	uint32_t uidvalidity;
	uint64_t highestmodseq;
	/* Who is there and which of them are recent, if the program wants to know: asked first. */
	bool looked;
	struct uidset all, recent;
	struct uidset found;
};

struct search_many {
	struct front_client client; /* first */
	struct session *session;
	struct command *command;
	const struct search_place *places;
	size_t count, next;
	Tm__Asker *asker, *guest;
	bool must_look;
	struct asked asked[SEARCH_MAILBOXES_AT_ONCE];
	unsigned busy;
	Tm__Outcome outcome;
	void (*done)(struct session *s, Tm__Outcome outcome);
	struct arena arena;
	bool dropped;
};

static void many_free(struct search_many *m)
{
	front_client_done(&m->client);
	for (unsigned i = 0; i < SEARCH_MAILBOXES_AT_ONCE; i++) {
		arena_free(&m->asked[i].arena);
		uidset_free(&m->asked[i].all);
		uidset_free(&m->asked[i].recent);
		uidset_free(&m->asked[i].found);
	}
	arena_free(&m->arena);
	g_free(m);
}

/* ---- the program, as this mailbox understands it ---- */

/* Both ascend, so one walk is enough. */
static void numbers_to_uids(const struct uidset *all, const struct seq_set *set, struct uidset *ret)
{
	struct uidset numbers = { 0 };
	uint64_t before = 0; /* messages before the range */

	seq_set_resolve(set, (uint32_t)uidset_size(all), &numbers);
	for (uint32_t i = 0, n = 0; i < all->count; i++) {
		uint64_t first = before + 1, last = before + all->at[i].hi - all->at[i].lo + 1;

		for (; n < numbers.count && numbers.at[n].lo <= last; n++) {
			uint64_t from = numbers.at[n].lo > first ? numbers.at[n].lo : first;
			uint64_t to = numbers.at[n].hi < last ? numbers.at[n].hi : last;

			uidset_add_range(ret, all->at[i].lo + (uint32_t)(from - first),
					 all->at[i].lo + (uint32_t)(to - first));
			if (numbers.at[n].hi > last)
				break;
		}
		before = last;
	}
	uidset_free(&numbers);
}

static void resolve(void *data, struct search_node *node)
{
	struct asked *k = data;
	struct uidset uids = { 0 };

	if (!node->set.saved && node->key == SEARCH_SEQ)
		numbers_to_uids(&k->all, &node->set, &uids);
	else if (!node->set.saved)
		seq_set_resolve(&node->set, uidset_max(&k->all), &uids);
	node->key = SEARCH_UID;
	seq_set_from_uids(&uids, &k->arena, &node->set);
	uidset_free(&uids);
}

static void wants_look(void *data, struct search_node *node)
{
	bool *must_look = data;

	*must_look = *must_look || node->key == SEARCH_SEQ || seq_set_has_star(&node->set);
}

static Tm__SearchMessages *search_for(const struct search_many *m, struct asked *k)
{
	const struct searching *st = m->command->state;
	const struct args_search *a = &m->command->imap->u.search;
	struct search_program program = search_program_copy(&st->program, &k->arena);
	struct uidset any = { 0 };
	struct buf text = { 0 };
	Tm__SearchMessages *r = arena_alloc(&k->arena, sizeof(*r));
	struct span copy;

	search_program_each_set(&program, resolve, k);
	search_program_encode(&program, &text);
	copy = arena_copy(&k->arena, buf_span(&text));
	buf_free(&text);
	tm__search_messages__init(r);
	r->program = (ProtobufCBinaryData){ copy.bytes, (uint8_t *)(uintptr_t)copy.at };
	uidset_add_range(&any, 1, UINT32_MAX);
	r->uids = uidset_encode_arena(&any, &k->arena);
	uidset_free(&any);
	r->recent = uidset_encode_arena(&k->recent, &k->arena);
	r->want_modseq = st->with_modseq;
	r->want_scores = st->with_scores;
	r->only_min = (a->want & SEARCH_RETURN_ANSWERED) == SEARCH_RETURN_MIN;
	r->only_max = (a->want & SEARCH_RETURN_ANSWERED) == SEARCH_RETURN_MAX;
	return r;
}

/* ---- asking ---- */

static void ask(struct search_many *m, struct asked *k)
{
	const struct search_place *p = k->place;
	Tm__Read *r = &k->call.read;

	arena_reset(&k->arena);
	uidset_clear(&k->found);
	tm__known__init(&k->known);
	tm__read__init(r);
	r->account = arena_strdup(&k->arena, span_str(p->account));
	r->asker = p->account == m->session->dialog.who.account ? m->asker : m->guest;
	r->name = arena_strdup(&k->arena, span_str(p->mailbox));
	r->known = &k->known;
	if (!m->must_look || k->looked) {
		r->what_case = TM__READ__WHAT_SEARCH;
		r->search = search_for(m, k);
	}
	front_read(&m->client, &k->call);
}

static bool may_ask(const struct search_many *m)
{
	return m->next < m->count && m->outcome == TM__OUTCOME__DONE &&
	       !conn_is_full(m->session->dialog.conn);
}

void search_many_go_on(struct search_many *m)
{
	for (unsigned i = 0; i < SEARCH_MAILBOXES_AT_ONCE && may_ask(m); i++) {
		struct asked *k = &m->asked[i];

		if (k->place != NULL)
			continue;
		k->place = &m->places[m->next++];
		k->again = 0;
		k->looked = false;
		m->busy++;
		ask(m, k);
	}
}

/* ---- answers ---- */

static void take_changes(struct asked *k, const Tm__Changes *ch)
{
	k->uidvalidity = ch->uidvalidity;
	k->highestmodseq = ch->highestmodseq;
	if (k->call.read.what_case == TM__READ__WHAT_SEARCH)
		return;
	if (uidset_decode(uids_all(ch), UINT32_MAX, &k->all) != OK)
		uidset_clear(&k->all);
	uidset_copy(&k->recent, &k->all);
	if (ch->recent_from > 1)
		uidset_remove_range(&k->recent, 1, ch->recent_from - 1);
}

static void tell(struct search_many *m, const struct asked *k, const Tm__SearchAnswer *a)
{
	const struct args_search *args = &m->command->imap->u.search;
	const struct searching *st = m->command->state;
	struct buf text = { 0 }, scores = { 0 };
	struct esearch e = esearch_of(args, &k->found, &text);

	e.mailbox = k->place->name;
	e.uidvalidity = k->uidvalidity;
	if (st->with_modseq && e.count > 0)
		e.modseq =
			esearch_modseq(args->want, a->highest_modseq, a->min_modseq, a->max_modseq);
	esearch_put_scores(args, &k->found, a, &scores);
	e.scores = buf_span(&scores);
	esearch_put(m->session, m->command, &e);
	buf_free(&scores);
	buf_free(&text);
}

/* False: it is being asked again. After the death of a leader the rest may be about another state
 * than the beginning. */
static bool is_answered(struct search_many *m, struct asked *k, const Tm__ReadFrame *f)
{
	bool looks = k->call.read.what_case != TM__READ__WHAT_SEARCH;

	if (f->outcome == TM__OUTCOME__NO_MAILBOX || f->outcome == TM__OUTCOME__NO_PERMISSION)
		return true;
	if (f->outcome != TM__OUTCOME__DONE || (!looks && f->search == NULL)) {
		m->outcome =
			f->outcome != TM__OUTCOME__DONE ? f->outcome : TM__OUTCOME__UNAVAILABLE;
		return true;
	}
	if (looks || (f->highestmodseq != k->highestmodseq && k->again++ < AGAIN_MAX)) {
		k->looked = looks;
		ask(m, k);
		return false;
	}
	tell(m, k, f->search);
	return true;
}

static bool nobody_waits(const struct search_many *m)
{
	return m->dropped || session_is_dead(m->session);
}

static void on_end(struct search_many *m, struct asked *k, const Tm__ReadFrame *f)
{
	if (!nobody_waits(m) && !is_answered(m, k, f))
		return;
	k->place = NULL;
	m->busy--;
	if (nobody_waits(m)) {
		if (m->dropped && m->busy == 0)
			many_free(m);
		return;
	}
	search_many_go_on(m);
	if (m->busy == 0 && (m->next == m->count || m->outcome != TM__OUTCOME__DONE))
		m->done(m->session, m->outcome);
}

static void on_frame(struct front_client *client, struct read_call *c, const Tm__ReadFrame *f)
{
	struct search_many *m = (struct search_many *)client;
	struct asked *k = (struct asked *)c;
	struct uidset more = { 0 };

	if (f->changes != NULL)
		take_changes(k, f->changes);
	if (f->search != NULL && uidset_decode(uids_span(f->search->uids), UINT32_MAX, &more) == OK)
		uidset_union(&k->found, &more);
	uidset_free(&more);
	if (f->end) {
		on_end(m, k, f);
		return;
	}
	front_read_credit(&m->client, c, 1);
}

static const struct front_client_ops ops = { .read_frame = on_frame };

/* ---- from outside ---- */

struct search_many *search_many_new(struct session *s, struct command *c,
				    const struct search_place *places, size_t count,
				    void (*done)(struct session *s, Tm__Outcome outcome))
{
	struct search_many *m = g_new0(struct search_many, 1);
	struct searching *st = c->state;

	m->session = s;
	m->command = c;
	m->places = places;
	m->count = count;
	m->outcome = TM__OUTCOME__DONE;
	m->done = done;
	arena_init(&m->arena);
	for (unsigned i = 0; i < SEARCH_MAILBOXES_AT_ONCE; i++)
		arena_init(&m->asked[i].arena);
	m->asker = arena_copy_message(&m->arena, &s->dialog.who.asker.base);
	m->guest = arena_copy_message(&m->arena, &s->guest.base);
	m->must_look = search_program_has(&st->program, SEARCH_RECENT);
	search_program_each_set(&st->program, wants_look, &m->must_look);
	front_client_init(&m->client, s->dialog.client.front, &ops, client_id_draw());
	return m;
}

void search_many_drop(struct search_many **mm)
{
	struct search_many *m = *mm;

	if (m == NULL)
		return;
	*mm = NULL;
	if (m->busy == 0) {
		many_free(m);
		return;
	}
	m->dropped = true;
	for (unsigned i = 0; i < SEARCH_MAILBOXES_AT_ONCE; i++) /* their ends come later */
		if (m->asked[i].place != NULL)
			front_read_cancel(&m->client, &m->asked[i].call);
}
