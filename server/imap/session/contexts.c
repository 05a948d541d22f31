/* contexts.c: one read after the other, each for one context: of the noted messages, which match
 * now? For a SORT that gets more of them a second one puts the result in order again, since only
 * the leader knows by what. Both ask silently: what is new in their state is the next command's. */
#include "server/imap/session/contexts.h"

#include "server/imap/session/arrivals.h"
#include "server/imap/session/state_charge.h"
#include "server/imap/session/sync.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <assert.h>

struct context {
	struct context *next;
	char *tag;
	bool uid, names_mailbox;
	struct buf program, keys, items;
	uint32_t *uids; /* as the client has them */
	size_t count;
	struct uidset changed; /* not yet looked at */
};

struct contexts {
	struct context *first;
	unsigned count;
	size_t messages; /* of all */
	struct memory_charge charge;
	plain_then *done;

	/* The one that is looked at; NULL: none. */
	struct context *at;
	struct uidset looked_at; /* its `changed` when it was asked about */
	struct uidset more;      /* of these, what it gets */
	struct buf order;        /* SORT: the answer */
};

static struct context *find(const struct contexts *x, struct span tag)
{
	struct context *k = x == NULL ? NULL : x->first;

	while (k != NULL && !span_eq(span_str(k->tag), tag))
		k = k->next;
	return k;
}

bool contexts_has(const struct session *s, struct span tag)
{
	return find(s->contexts, tag) != NULL;
}

static void context_free(struct context *k)
{
	free(k->tag);
	buf_free(&k->program);
	buf_free(&k->keys);
	buf_free(&k->items);
	free(k->uids);
	uidset_free(&k->changed);
	free(k);
}

void contexts_free(struct session *s)
{
	struct contexts *x = s->contexts;

	s->contexts = NULL;
	if (x == NULL)
		return;
	while (x->first != NULL) {
		struct context *k = x->first;

		x->first = k->next;
		context_free(k);
	}
	uidset_free(&x->looked_at);
	uidset_free(&x->more);
	buf_free(&x->order);
	memory_charge_lower(&x->charge, 0);
	free(x);
}

/* Charges for all contexts and for `more_bytes`. Returns false if that is refused. */
static bool charge(struct session *s, size_t more_bytes)
{
	struct contexts *x = s->contexts;
	size_t bytes = more_bytes + x->messages * sizeof(uint32_t);

	for (const struct context *k = x->first; k != NULL; k = k->next)
		bytes += k->program.bytes + k->items.bytes;
	return state_charge_set(s, &x->charge, bytes);
}

bool contexts_add(struct session *s, const struct context_def *def, const uint32_t *uids,
		  size_t count)
{
	if (s->contexts == NULL)
		s->contexts = mem_zalloc(1, sizeof(*s->contexts));
	struct contexts *x = s->contexts;

	if (x->count == CONTEXTS_MAX || x->messages + count > CONTEXT_MESSAGES_MAX ||
	    !charge(s, def->program.bytes + def->items.bytes + count * sizeof(*uids)))
		return false;
	struct context *k = mem_zalloc(1, sizeof(*k));

	k->tag = mem_strndup(def->tag.at, def->tag.bytes);
	k->uid = def->uid;
	k->names_mailbox = def->names_mailbox;
	buf_put_span(&k->program, def->program);
	buf_put_span(&k->keys, def->keys);
	buf_put_span(&k->items, def->items);
	k->uids = mem_alloc((count + 1) * sizeof(*k->uids));
	memcpy(k->uids, uids, count * sizeof(*uids));
	k->count = count;
	k->next = x->first;
	x->first = k;
	x->count++;
	x->messages += count;
	return true;
}

void contexts_say_refused(struct session *s, struct command *c, struct span tag)
{
	response_status(session_out(s), (struct span){ 0 }, RESPONSE_NO,
			command_text(c, "NOUPDATE \"%.*s\"", (int)tag.bytes, tag.at),
			"Updates are not available: too many active searches or messages");
}

void contexts_cancel(struct session *s, struct span tag)
{
	struct contexts *x = s->contexts;
	struct context *k = find(x, tag);

	if (k == NULL)
		return;
	struct context **at = &x->first;

	while (*at != k)
		at = &(*at)->next;
	*at = k->next;
	x->count--;
	x->messages -= k->count;
	context_free(k);
	(void)charge(s, 0);
}

/* ---- what changed ---- */

void contexts_note(struct session *s, const struct uidset *uids)
{
	if (s->contexts == NULL)
		return;
	for (struct context *k = s->contexts->first; k != NULL; k = k->next)
		uidset_union(&k->changed, uids);
}

void contexts_note_changes(struct session *s, const Tm__Changes *ch)
{
	struct uidset changed = { 0 };

	if (s->contexts == NULL)
		return;
	if (ch->full)
		uidset_add_range(&changed, 1, UINT32_MAX);
	else
		(void)uidset_decode(span_of(ch->new_uids.data, ch->new_uids.len), UINT32_MAX,
				    &changed);
	for (size_t i = 0; i < ch->n_rows; i++)
		uidset_add(&changed, ch->rows[i]->uid);
	contexts_note(s, &changed);
	uidset_free(&changed);
}

/* ---- what is said ---- */

/* The UIDs as the client shall see them, in this order. */
static void put_numbers(const struct session *s, const struct context *k, const uint32_t *uids,
			size_t count, struct buf *out)
{
	seqno n = { 0 };

	if (k->uid) {
		response_numbers(out, uids, count);
		return;
	}
	struct view_numbers known = view_numbers_make(&s->selected.view, count);
	uint32_t *numbers = mem_alloc((count + 1) * sizeof(*numbers));

	for (size_t i = 0; i < count; i++) {
		(void)view_number(&known, (msg_uid){ uids[i] }, &n);
		numbers[i] = n.v;
	}
	view_numbers_free(&known);
	response_numbers(out, numbers, count);
	free(numbers);
}

/* `pairs` of positions and sets (RFC 5267 4.3.2); nothing if there are none. */
static void put_update(struct session *s, const struct context *k, const char *what,
		       const struct buf *pairs)
{
	struct buf *out = session_out(s);

	if (pairs->bytes == 0)
		return;
	buf_printf(out, "* ESEARCH (TAG \"%s\"", k->tag);
	if (k->names_mailbox)
		session_put_source(s, span_str(s->selected.name), s->selected.uidvalidity);
	buf_printf(out, ")%s %s (", k->uid ? " UID" : "", what);
	buf_put(out, pairs->at + 1, pairs->bytes - 1); /* without the first blank */
	buf_puts(out, ")\r\n");
}

static bool is_sorted(const struct context *k)
{
	return k->keys.bytes > 0;
}

static void put_pair(const struct session *s, const struct context *k, size_t position,
		     const uint32_t *uids, size_t count, struct buf *out)
{
	buf_printf(out, " %zu ", is_sorted(k) ? position : 0);
	put_numbers(s, k, uids, count, out);
}

/* Take all of `gone` out of a result and say so: from the last run to the first, so that the
 * positions of the others stay. */
static void remove_from(struct session *s, struct context *k, const struct uidset *gone)
{
	struct buf pairs = { 0 };
	size_t kept = 0;

	if (gone->count == 0)
		return;
	if (is_sorted(k)) {
		for (size_t to = k->count, from; to > 0; to = from) {
			bool goes = uidset_has(gone, k->uids[to - 1]);

			for (from = to - 1; from > 0 && uidset_has(gone, k->uids[from - 1]) == goes;
			     from--)
				;
			if (goes)
				put_pair(s, k, from + 1, k->uids + from, to - from, &pairs);
		}
	} else {
		uint32_t *out = mem_alloc((k->count + 1) * sizeof(*out));
		size_t n = 0;

		for (size_t i = 0; i < k->count; i++)
			if (uidset_has(gone, k->uids[i]))
				out[n++] = k->uids[i];
		if (n > 0)
			put_pair(s, k, 0, out, n, &pairs);
		free(out);
	}
	put_update(s, k, "REMOVEFROM", &pairs);
	buf_free(&pairs);
	for (size_t i = 0; i < k->count; i++)
		if (!uidset_has(gone, k->uids[i]))
			k->uids[kept++] = k->uids[i];
	s->contexts->messages -= k->count - kept;
	k->count = kept;
	k->uids = mem_resize(k->uids, kept + 1, sizeof(*k->uids));
}

void contexts_tell_gone(struct session *s, const struct uidset *gone)
{
	if (s->contexts == NULL)
		return;
	for (struct context *k = s->contexts->first; k != NULL; k = k->next) {
		remove_from(s, k, gone);
		uidset_subtract(&k->changed, gone);
	}
}

/* ---- what it gets ---- */

static uint32_t *list_of(const struct uidset *uids, size_t *count)
{
	uint32_t *list = mem_alloc((uidset_size(uids) + 1) * sizeof(*list));

	*count = 0;
	for (uint32_t i = 0; i < uids->count; i++)
		for (uint64_t uid = uids->at[i].lo; uid <= uids->at[i].hi; uid++)
			list[(*count)++] = (uint32_t)uid;
	return list;
}

static void replace(struct session *s, struct context *k, uint32_t *uids, size_t count)
{
	s->contexts->messages += count - k->count;
	free(k->uids);
	k->uids = uids;
	k->count = count;
}

/* In mailbox order the client knows itself where they belong. */
static void add_by_uid(struct session *s, struct context *k, const struct uidset *more,
		       const struct uidset *all)
{
	struct buf pairs = { 0 };
	size_t count;
	uint32_t *list = list_of(more, &count);

	put_pair(s, k, 0, list, count, &pairs);
	put_update(s, k, "ADDTO", &pairs);
	buf_free(&pairs);
	free(list);
	list = list_of(all, &count);
	replace(s, k, list, count);
}

struct merge {
	uint32_t *uids;
	size_t count;
	size_t run; /* where those that are being inserted begin */
	struct buf pairs;
};

static void end_run(const struct session *s, const struct context *k, struct merge *m)
{
	if (m->count > m->run)
		put_pair(s, k, m->run + 1, m->uids + m->run, m->count - m->run, &m->pairs);
}

/* `order` has what is in the result and what is new, but for what has gone since: each new one
 * comes behind the one before it. */
static void add_in_order(struct session *s, struct context *k, const struct uidset *more,
			 const struct buf *order)
{
	size_t count = order->bytes / 4, old = 0;
	struct merge m = { .uids = mem_alloc((k->count + count + 1) * sizeof(*m.uids)) };

	for (size_t i = 0; i < count; i++) {
		uint32_t uid = be32_get((const uint8_t *)order->at + i * 4);

		if (uidset_has(more, uid)) {
			m.uids[m.count++] = uid;
			continue;
		}
		end_run(s, k, &m);
		while (old < k->count && k->uids[old] != uid)
			m.uids[m.count++] = k->uids[old++];
		if (old < k->count)
			m.uids[m.count++] = k->uids[old++];
		m.run = m.count;
	}
	end_run(s, k, &m);
	while (old < k->count)
		m.uids[m.count++] = k->uids[old++];
	put_update(s, k, "ADDTO", &m.pairs);
	buf_free(&m.pairs);
	replace(s, k, mem_resize(m.uids, m.count + 1, sizeof(*m.uids)), m.count);
}

/* ---- asking ---- */

static void next(struct session *s, struct command *c);

/* The leader could not say: `uids` are looked at again the next time. */
static void give_up(struct session *s, struct command *c, const struct uidset *uids)
{
	struct contexts *x = s->contexts;

	uidset_union(&x->at->changed, uids);
	x->done(s, c);
}

static Tm__SearchMessages *search_in(struct command *c, struct span program,
				     const struct uidset *uids)
{
	Tm__SearchMessages *m = arena_alloc(&c->arena, sizeof(*m));

	tm__search_messages__init(m);
	m->program = (ProtobufCBinaryData){ program.bytes, (uint8_t *)(uintptr_t)program.at };
	m->uids = uidset_encode_arena(uids, &c->arena);
	return m;
}

static void on_order(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct contexts *x = s->contexts;

	if (f->sorted != NULL && f->sorted->begins)
		buf_reset(&x->order);
	if (f->sorted != NULL)
		buf_put(&x->order, f->sorted->list.data, f->sorted->list.len);
	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE || f->sorted == NULL) {
		buf_free(&x->order);
		give_up(s, c, &x->more);
		return;
	}
	add_in_order(s, x->at, &x->more, &x->order);
	buf_free(&x->order);
	next(s, c);
}

/* All of these in the order of the SORT. */
static void ask_order(struct session *s, struct command *c, const struct uidset *uids)
{
	struct contexts *x = s->contexts;
	struct search_node any = { .key = SEARCH_ALL };
	struct search_program program = { .root = &any };
	struct buf *text = &session_scratch(s)->text;
	Tm__SortMessages *m = arena_alloc(&c->arena, sizeof(*m));
	Tm__Read *r = session_read(s);

	buf_reset(text);
	search_program_encode(&program, text);
	tm__sort_messages__init(m);
	m->search = search_in(c, arena_copy(&c->arena, buf_span(text)), uids);
	m->keys = (ProtobufCBinaryData){ x->at->keys.bytes, (uint8_t *)x->at->keys.at };
	r->what_case = TM__READ__WHAT_SORT;
	r->sort = m;
	buf_reset(&x->order);
	sync_send_silent_read(s, on_order);
}

static void refuse(struct session *s, struct command *c, struct context *k)
{
	contexts_say_refused(s, c, span_str(k->tag));
	contexts_cancel(s, span_str(k->tag));
}

/* Those of `uids` that a result has not. */
static void missing_of(const struct context *k, const struct uidset *uids, struct uidset *ret)
{
	struct uidset has = { 0 };

	for (size_t i = 0; i < k->count; i++)
		if (uidset_has(uids, k->uids[i]))
			uidset_append_raw(&has, k->uids[i], k->uids[i]);
	uidset_normalise(&has);
	uidset_copy(ret, uids);
	uidset_subtract(ret, &has);
	uidset_free(&has);
}

/* What it has and what it gets. */
static void all_of(const struct context *k, const struct uidset *more, struct uidset *ret)
{
	for (size_t i = 0; i < k->count; i++)
		uidset_append_raw(ret, k->uids[i], k->uids[i]);
	uidset_normalise(ret);
	uidset_union(ret, more);
}

/* `matching` are those of x->looked_at that match now. */
static void compare(struct session *s, struct command *c, const struct uidset *matching)
{
	struct contexts *x = s->contexts;
	struct context *k = x->at;
	struct uidset gone = { 0 }, all = { 0 };
	bool asks = false;

	uidset_copy(&gone, &x->looked_at);
	uidset_subtract(&gone, matching);
	remove_from(s, k, &gone);
	missing_of(k, matching, &x->more);
	if (x->more.count > 0)
		all_of(k, &x->more, &all);
	if (x->messages + uidset_size(&x->more) > CONTEXT_MESSAGES_MAX ||
	    !charge(s, uidset_size(&x->more) * sizeof(*k->uids))) {
		refuse(s, c, k);
	} else if (x->more.count > 0 && is_sorted(k)) {
		arrivals_want(s, buf_span(&k->items), &x->more);
		ask_order(s, c, &all);
		asks = true;
	} else if (x->more.count > 0) {
		arrivals_want(s, buf_span(&k->items), &x->more);
		add_by_uid(s, k, &x->more, &all);
	}
	uidset_free(&gone);
	uidset_free(&all);
	if (!asks)
		next(s, c);
}

static void on_found(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct contexts *x = s->contexts;
	struct uidset found = { 0 };

	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE || f->search == NULL ||
	    uidset_decode(span_of(f->search->uids.data, f->search->uids.len), UINT32_MAX, &found) !=
		    OK) {
		give_up(s, c, &x->looked_at);
	} else {
		view_intersect(&s->selected.view, &found);
		compare(s, c, &found);
	}
	uidset_free(&found);
}

/* The next context of which something was noted. */
static void next(struct session *s, struct command *c)
{
	struct contexts *x = s->contexts;

	for (x->at = x->first; x->at != NULL && x->at->changed.count == 0;)
		x->at = x->at->next;
	if (x->at == NULL || c->hurried) {
		x->done(s, c);
		return;
	}
	Tm__Read *r = session_read(s);

	uidset_copy(&x->looked_at, &x->at->changed);
	uidset_clear(&x->at->changed);
	r->what_case = TM__READ__WHAT_SEARCH;
	r->search = search_in(c, buf_span(&x->at->program), &x->looked_at);
	sync_send_silent_read(s, on_found);
}

void contexts_tell(struct session *s, plain_then *done)
{
	if (s->contexts == NULL || !session_is_selected(s)) {
		done(s, s->command);
		return;
	}
	s->contexts->done = done;
	next(s, s->command);
}
