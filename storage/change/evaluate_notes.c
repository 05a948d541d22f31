/* evaluate_notes.c: what becomes of annotations of messages; see noting.h. All values that an op
 * sets in one message are counted together. */
#include "storage/change/evaluate_parts.h"
#include "storage/change/kept.h"
#include "storage/change/noting.h"
#include "storage/change/rights.h"

#include <assert.h>
#include <string.h>

enum {
	UID_BOUND_BYTES = 12,   /* one more uid in a set */
	ENTRY_BOUND_BYTES = 64, /* an entry without name and value */

	GUEST_QUOTA_DIVISOR = 100,  /* guests can annotate a mailbox up to this part of the quota */
	OWNER_RESERVE_DIVISOR = 10, /* and cannot use this last part of the quota */
};

static struct span value_of(const Tm__NoteValue *v)
{
	return v->value.len == 0 ? span_of("", 0) : span_of(v->value.data, v->value.len);
}

static size_t value_bytes(const Tm__NoteValue *v)
{
	return v->remove ? 0 : v->value.len;
}

/* ---- records ---- */

static Tm__NoteEntry *new_entry(struct evaluation *e, const struct note *n,
				ProtobufCBinaryData uids)
{
	Tm__NoteEntry *one = arena_alloc(e->arena, sizeof(*one));

	tm__note_entry__init(one);
	one->uids = uids;
	one->reader = n->reader;
	one->name = arena_strdup(e->arena, n->name);
	return one;
}

static Tm__NoteRow *new_row(struct evaluation *e, ProtobufCBinaryData value, bool removed,
			    uint64_t seq)
{
	Tm__NoteRow *row = arena_alloc(e->arena, sizeof(*row));

	tm__note_row__init(row);
	row->value = value;
	row->removed = removed;
	row->modseq = seq;
	return row;
}

static ProtobufCBinaryData one_uid(struct evaluation *e, uint32_t uid)
{
	struct uid_range range = { uid, uid };
	struct uidset set = { .at = &range, .count = 1 };

	return uidset_encode_arena(&set, e->arena);
}

static Tm__NotesChanged *new_record(struct evaluation *e, const struct account *a,
				    const struct mailbox *m, Tm__Record **ret)
{
	struct usage usage = account_usage_now(a);

	*ret = eval_record(e, TM__RECORD__WHAT_NOTES_CHANGED);
	(*ret)->notes_changed->account = a->id.v;
	(*ret)->notes_changed->mailbox = m->id.v;
	(*ret)->notes_changed->usage = eval_usage(e, &usage);
	return (*ret)->notes_changed;
}

/* ---- STORE ANNOTATION ---- */

bool note_value_is_sound(const Tm__NoteValue *v)
{
	size_t bytes = strlen(v->name);

	return bytes > 0 && bytes <= NOTE_NAME_MAX_BYTES && v->value.len <= NOTE_VALUE_MAX_BYTES;
}

/* RFC 5257 3.4. False: the answer is said. */
static bool may_set(struct evaluation *e, const struct mailbox *m, Tm__NoteValue *const *values,
		    size_t count)
{
	unsigned needs = RIGHT_READ;

	if (count > 0 && !eval_knows(e, FEATURE_NOTES)) {
		(void)evaluated(e, TM__OUTCOME__CANNOT,
				"Annotations are not available until all nodes are upgraded "
				"(tidemark node finalize)");
		return false;
	}
	for (size_t i = 0; i < count; i++) {
		if (!note_value_is_sound(values[i])) {
			(void)evaluated(e, TM__OUTCOME__CANNOT, "Invalid annotation");
			return false;
		}
		/* No client has this right in the recovery folder, which is outside the quota. */
		if (values[i]->shared || (mailbox_is_kept(m) && !values[i]->remove))
			needs |= RIGHT_NOTE;
	}
	return count == 0 || eval_may(e, m, needs);
}

/* Of an entry that is named twice the last counts. */
static bool is_named_later(const Tm__StoreNotes *op, size_t i)
{
	for (size_t k = i + 1; k < op->n_values; k++)
		if (op->values[i]->shared == op->values[k]->shared &&
		    strcmp(op->values[i]->name, op->values[k]->name) == 0)
			return true;
	return false;
}

bool noting_begin(struct noting *n, struct evaluation *e, struct account *a, struct mailbox *m,
		  const Tm__StoreNotes *op)
{
	/* Of a mailbox that nobody else reads there is one modseq. */
	bool others = asker_is_guest(e->op->asker) || m->rights != NULL;

	*n = (struct noting){ .e = e, .account = a, .mailbox = m };
	if (op->n_values > 2 * NOTES_MAX) {
		(void)evaluated(e, TM__OUTCOME__TOO_MANY_NOTES, NULL);
		return false;
	}
	if (!may_set(e, m, op->values, op->n_values))
		return false;
	n->changes = arena_zalloc(e->arena, (op->n_values + 1) * sizeof(*n->changes));
	for (size_t i = 0; i < op->n_values; i++) {
		struct note_change *c = &n->changes[n->count];

		if (is_named_later(op, i))
			continue;
		c->value = op->values[i];
		c->name = span_str(c->value->name);
		c->reader = c->value->shared ? NOTE_SHARED : e->reader;
		n->own_modseq = n->own_modseq || (!c->value->shared && others);
		n->count++;
	}
	return true;
}

void noting_free(struct noting *n)
{
	for (size_t i = 0; i < n->count; i++)
		uidset_free(&n->changes[i].uids);
}

size_t noting_value_bytes(const struct noting *n)
{
	size_t bytes = 0;

	for (size_t i = 0; i < n->count; i++)
		bytes += ENTRY_BOUND_BYTES + n->changes[i].name.bytes +
			 value_bytes(n->changes[i].value);
	return bytes;
}

/* What a message has of one reader, and how an op changes that. */
struct tally {
	uint32_t live, all;
	size_t bytes;
	bool grows;
};

static void tally_up(struct tally *t, const struct message_notes *m, uint64_t reader)
{
	for (uint32_t i = 0; m != NULL && i < m->count; i++) {
		const struct note *one = m->at[i];

		if (one->reader != reader)
			continue;
		t->live += !one->removed;
		t->all++;
		t->bytes += note_bytes(one->name.bytes, one->value.bytes);
	}
}

static bool is_changed(const struct noting *n, const struct note *one)
{
	for (size_t i = 0; i < n->count; i++)
		if (n->changes[i].reader == one->reader && span_eq(n->changes[i].name, one->name))
			return true;
	return false;
}

static bool is_among_gone(const struct noting *n, uint32_t uid, const struct note *one)
{
	for (const struct note_gone *g = n->gone; g != NULL && g->uid == uid; g = g->next)
		if (g->note == one)
			return true;
	return false;
}

/* The removed note that has been there for the longest goes. */
static size_t forget_oldest(struct noting *n, const struct message_notes *m, uint64_t reader)
{
	const struct note *oldest = NULL;

	for (uint32_t i = 0; m != NULL && i < m->count; i++) {
		const struct note *one = m->at[i];

		if (one->reader == reader && one->removed && !is_changed(n, one) &&
		    !is_among_gone(n, m->uid, one) &&
		    (oldest == NULL || one->modseq < oldest->modseq))
			oldest = one;
	}
	if (oldest == NULL)
		return 0;
	struct note_gone *g = arena_alloc(n->e->arena, sizeof(*g));

	*g = (struct note_gone){ n->gone, m->uid, oldest };
	n->gone = g;
	n->gone_count++;
	n->less += note_bytes(oldest->name.bytes, 0);
	return ENTRY_BOUND_BYTES + UID_BOUND_BYTES + oldest->name.bytes;
}

/* Within the bounds of one message? Returns octets that this takes in the record. */
static size_t keep_bounds(struct noting *n, const struct message_notes *m, uint64_t reader,
			  struct tally *t)
{
	size_t bytes = 0, one = 1;

	if (!t->grows)
		return 0;
	tally_up(t, m, reader);
	if (t->live > NOTES_MAX || t->bytes > NOTES_MESSAGE_MAX_BYTES)
		n->too_many = true;
	for (; one > 0 && t->all > NOTES_MAX; t->all--, bytes += one)
		one = forget_oldest(n, m, reader);
	return bytes;
}

/* Differences may be below zero; the sum with what is there is not. */
static void count_change(struct noting *n, struct tally *t, const struct note_change *c,
			 const struct note *was)
{
	size_t is = note_bytes(c->name.bytes, value_bytes(c->value));
	size_t had = was == NULL ? 0 : note_bytes(was->name.bytes, was->value.bytes);

	t->live += !c->value->remove;
	t->live -= was != NULL && !was->removed;
	t->all += was == NULL;
	t->bytes += is - had;
	t->grows = t->grows || is > had;
	n->more += is;
	n->less += had;
}

struct note_effect noting_look(struct noting *n, uint32_t uid)
{
	const struct message_notes *m = notes_of(&mailbox_now(n->mailbox)->notes, uid);
	struct tally shared = { 0 }, own = { 0 };
	struct note_effect effect = { 0 };

	for (size_t i = 0; i < n->count; i++) {
		struct note_change *c = &n->changes[i];
		const struct note *was = note_find(m, c->reader, c->name);
		bool is_none = was == NULL || was->removed;

		if (c->value->remove ? is_none
				     : !is_none && span_eq(was->value, value_of(c->value)))
			continue;
		uidset_add(&c->uids, uid);
		effect.bytes += UID_BOUND_BYTES;
		effect.for_all = effect.for_all || c->value->shared || !n->own_modseq;
		count_change(n, c->reader == NOTE_SHARED ? &shared : &own, c, was);
	}
	if (effect.bytes > 0) {
		effect.bytes += keep_bounds(n, m, NOTE_SHARED, &shared);
		effect.bytes += keep_bounds(n, m, n->e->reader, &own);
	}
	return effect;
}

/* Returns the storage quota if the caller is a guest who cannot use it up by adding messages, and
 * must not do so with annotations. Otherwise returns QUOTA_NONE. */
static uint64_t protected_quota(const struct evaluation *e, const struct mailbox *m)
{
	if (!asker_is_guest(e->op->asker) || (eval_rights(e, m) & RIGHT_INSERT) != 0)
		return QUOTA_NONE;
	return quota_in_force(&m->account->quota, e->presets).limit[QUOTA_BYTES];
}

static bool mailbox_has_room(struct evaluation *e, const struct mailbox *m, uint64_t more)
{
	/* The second half of the limit is reserved for the owner. */
	uint64_t most = NOTES_MAILBOX_MAX_BYTES / (asker_is_guest(e->op->asker) ? 2u : 1u);
	uint64_t quota = protected_quota(e, m);

	if (quota != QUOTA_NONE && quota / GUEST_QUOTA_DIVISOR < most)
		most = quota / GUEST_QUOTA_DIVISOR;
	if (mailbox_now(m)->notes.bytes + more <= most)
		return true;
	(void)evaluated(e, TM__OUTCOME__TOO_MANY_NOTES, "Too many annotations in this mailbox");
	return false;
}

bool noting_fits(const struct noting *n)
{
	struct quota more = { { [QUOTA_BYTES] = n->more - n->less } };
	uint64_t quota = protected_quota(n->e, n->mailbox);

	if (quota != QUOTA_NONE)
		more.limit[QUOTA_BYTES] += quota / OWNER_RESERVE_DIVISOR;
	if (n->too_many) {
		(void)evaluated(n->e, TM__OUTCOME__TOO_MANY_NOTES,
				"Too many annotations of a message");
		return false;
	}
	return n->more <= n->less || (mailbox_has_room(n->e, n->mailbox, n->more - n->less) &&
				      eval_has_room(n->e, n->account, &more));
}

void noting_record(struct noting *n, uint64_t seq)
{
	struct evaluation *e = n->e;
	struct mailbox_counters c = mailbox_now(n->mailbox)->counters;
	Tm__Record *r;
	Tm__NotesChanged *out = new_record(e, n->account, n->mailbox, &r);

	eval_touch_account(e, n->account, false);
	c.bytes += n->more - n->less;
	out->counters = eval_counters(e, &c);
	out->usage->bytes += n->more - n->less;
	out->entries = arena_alloc(e->arena, (n->count + n->gone_count) * sizeof(*out->entries));
	for (const struct note_gone *g = n->gone; g != NULL; g = g->next)
		out->entries[out->n_entries++] = new_entry(e, g->note, one_uid(e, g->uid));
	for (size_t i = 0; i < n->count; i++) {
		const struct note_change *one = &n->changes[i];
		const struct note name = { .reader = one->reader, .name = one->name };
		ProtobufCBinaryData value = one->value->value; /* it stays until it is logged */

		if (one->uids.count == 0)
			continue;
		if (one->value->remove)
			value = (ProtobufCBinaryData){ 0, NULL };
		Tm__NoteEntry *entry =
			new_entry(e, &name, uidset_encode_arena(&one->uids, e->arena));
		entry->row = new_row(e, value, one->value->remove, seq);
		out->entries[out->n_entries++] = entry;
	}
	eval_add(e, r);
}

/* ---- new messages ---- */

static void add_entry(struct evaluation *e, struct new_notes *n, Tm__NoteEntry *entry)
{
	n->entries = arena_more(e->arena, n->entries, n->count, sizeof(*n->entries));
	n->entries[n->count++] = entry;
}

static void add_new(struct evaluation *e, struct new_notes *n, uint32_t uid, const Tm__NoteValue *v)
{
	const struct note note = { .reader = v->shared ? NOTE_SHARED : e->reader,
				   .name = span_str(v->name) };
	Tm__NoteEntry *entry = new_entry(e, &note, one_uid(e, uid));

	entry->row = new_row(e, v->value, false, 0);
	add_entry(e, n, entry);
	n->bytes += note_bytes(note.name.bytes, v->value.len);
	n->log_bytes += ENTRY_BOUND_BYTES + UID_BOUND_BYTES + note.name.bytes + v->value.len;
}

bool eval_bring_notes(struct evaluation *e, const struct mailbox *to, uint32_t uid,
		      Tm__NoteValue *const *values, size_t count, struct new_notes *n)
{
	const Tm__StoreNotes as_stored = { .n_values = count,
					   .values = (Tm__NoteValue **)(uintptr_t)values };
	bool leaves_shared = n->leaves_out && (eval_rights(e, to) & RIGHT_NOTE) == 0;
	struct tally t[2] = { { 0 }, { 0 } };

	if (count > 2 * NOTES_MAX) {
		(void)evaluated(e, TM__OUTCOME__TOO_MANY_NOTES, NULL);
		return false;
	}
	if (!n->leaves_out && !may_set(e, to, values, count))
		return false;
	for (size_t i = 0; i < count; i++) {
		const Tm__NoteValue *v = values[i];

		if (v->remove || (leaves_shared && v->shared) || is_named_later(&as_stored, i))
			continue;
		t[v->shared].live++;
		t[v->shared].bytes += note_bytes(strlen(v->name), v->value.len);
		add_new(e, n, uid, v);
	}
	for (int i = 0; i < 2; i++)
		if (t[i].live > NOTES_MAX || t[i].bytes > NOTES_MESSAGE_MAX_BYTES) {
			(void)evaluated(e, TM__OUTCOME__TOO_MANY_NOTES,
					"Too many annotations of a message");
			return false;
		}
	return true;
}

bool eval_new_notes_fit(struct evaluation *e, const struct mailbox *to, const struct new_notes *n)
{
	return n->count == 0 || mailbox_has_room(e, to, n->bytes);
}

void eval_put_new_notes(struct evaluation *e, const struct account *a, const struct mailbox *to,
			const struct new_notes *n)
{
	Tm__Record *r;

	if (n->count == 0)
		return;
	Tm__NotesChanged *out = new_record(e, a, to, &r);

	for (size_t i = 0; i < n->count; i++) /* that with which the messages came */
		n->entries[i]->row->modseq = mailbox_now(to)->counters.highestmodseq;
	out->counters = eval_counters(e, &mailbox_now(to)->counters);
	out->n_entries = n->count;
	out->entries = n->entries;
	eval_add(e, r);
}

/* ---- of who is gone ---- */

bool eval_forget_notes(struct evaluation *e, struct account *a, struct mailbox *m, uint64_t reader,
		       size_t room)
{
	const struct mailbox_pages *now = mailbox_now(m);
	struct mailbox_counters c = now->counters;
	struct new_notes gone = { 0 };

	for (const struct message_notes *of = notes_from(&now->notes, 1); of != NULL;
	     of = of->uid == UINT32_MAX ? NULL : notes_from(&now->notes, of->uid + 1)) {
		if (gone.log_bytes > room)
			break;
		for (uint32_t i = 0; i < of->count; i++) {
			const struct note *one = of->at[i];

			if (one->reader != reader)
				continue;
			add_entry(e, &gone, new_entry(e, one, one_uid(e, of->uid)));
			gone.bytes += note_bytes(one->name.bytes, one->value.bytes);
			gone.log_bytes += ENTRY_BOUND_BYTES + UID_BOUND_BYTES + one->name.bytes;
		}
	}
	if (gone.count == 0)
		return true;
	Tm__Record *r;
	Tm__NotesChanged *out = new_record(e, a, m, &r);

	eval_touch_account(e, a, false);
	c.bytes -= gone.bytes;
	out->usage->bytes -= gone.bytes;
	out->counters = eval_counters(e, &c);
	out->n_entries = gone.count;
	out->entries = gone.entries;
	eval_add(e, r);
	return gone.log_bytes <= room;
}
