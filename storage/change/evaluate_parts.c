/* evaluate_parts.c: what the ops have in common: finding what they change, and making records. */
#include "storage/change/evaluate_parts.h"

#include "storage/base/err.h"
#include "storage/change/apply.h"
#include "storage/change/guest_view.h"
#include "storage/change/op_table.h"
#include "storage/change/rights.h"
#include "storage/change/warned.h"

#include <assert.h>

enum evaluated evaluated(struct evaluation *e, Tm__Outcome outcome, const char *text)
{
	e->result->outcome = outcome;
	if (text != NULL)
		e->result->text = eval_strdup(e, text);
	return EVALUATED;
}

char *eval_strdup(struct evaluation *e, const char *z)
{
	return arena_strdup(e->arena, span_str(z));
}

ProtobufCBinaryData eval_copy_bytes(struct evaluation *e, struct span s)
{
	ProtobufCBinaryData d = { .len = s.bytes, .data = NULL };

	if (s.bytes > 0) {
		d.data = arena_alloc(e->arena, s.bytes);
		memcpy(d.data, s.at, s.bytes);
	}
	return d;
}

/* An account that does not exist answers a guest as one that shares nothing with him does. */
static enum evaluated nothing_is_shared(struct evaluation *e)
{
	if (op_access_of(e->op) == OP_GUESTS_NAMING)
		return evaluated(e, TM__OUTCOME__NO_PERMISSION, NULL);
	return evaluated(e, TM__OUTCOME__NO_MAILBOX, "No such mailbox");
}

enum evaluated eval_account(struct evaluation *e, struct account **ret)
{
	struct account *a = accounts_get(e->accounts, e->op->account, e->now_ms);

	*ret = NULL;
	switch (a->state) {
	case ACCOUNT_LOADING: e->needs_account = e->op->account; return NEEDS_ACCOUNT;
	case ACCOUNT_ABSENT:
		if (asker_is_guest(e->op->asker))
			return nothing_is_shared(e);
		return evaluated(e, TM__OUTCOME__NO_ACCOUNT, "No such account");
	case ACCOUNT_LOADED: break;
	}
	if (a->names_in_flight)
		return NEXT_BATCH;
	if (e->op->account_id != 0 && e->op->account_id != a->id.v)
		return evaluated(e, TM__OUTCOME__NO_ACCOUNT, "No such account");
	if (!account_lets_in(a, e->op->asker))
		return evaluated(e, TM__OUTCOME__SIGNED_OUT, NULL);
	*ret = a;
	return EVALUATED;
}

enum evaluated eval_view(struct evaluation *e, struct account **ret)
{
	enum evaluated rc = eval_account(e, ret);

	if (*ret == NULL || view_is_open(*ret, e->op->asker))
		return rc;
	*ret = NULL;
	return nothing_is_shared(e);
}

enum evaluated eval_pages(struct evaluation *e, struct mailbox *m)
{
	m->used_ms = e->now_ms;
	if (m->loaded)
		return EVALUATED;
	e->needs_mailbox = m;
	return NEEDS_MAILBOX;
}

enum evaluated eval_mailbox(struct evaluation *e, struct account *a, uint64_t id,
			    struct mailbox **ret)
{
	struct mailbox *m = account_mailbox(a, (mailbox_id){ id });

	*ret = NULL;
	if (m == NULL)
		return evaluated(e, TM__OUTCOME__NO_MAILBOX, "The mailbox no longer exists");
	enum evaluated rc = eval_pages(e, m);
	if (rc == EVALUATED)
		*ret = m;
	return rc;
}

enum evaluated eval_own_mailbox(struct evaluation *e, uint64_t id, struct mailbox **ret)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	*ret = NULL;
	return a == NULL ? rc : eval_mailbox(e, a, id, ret);
}

struct mailbox_pages *eval_work(struct evaluation *e, struct mailbox *m)
{
	assert(m->loaded); /* see eval_pages(): what is being loaded would replace it */
	if (m->work == NULL) {
		mailbox_begin_work(m);
		m->next_touched = e->batch->touched;
		e->batch->touched = m;
	}
	return pages_writable(&m->work);
}

void eval_touch_account(struct evaluation *e, struct account *a, bool names)
{
	if (!a->touched) {
		a->touched = true;
		a->has_work = true;
		a->work_usage = a->usage;
		a->work_number = a->number;
		a->next_touched = e->batch->touched_accounts;
		e->batch->touched_accounts = a;
	}
	if (names)
		a->names_in_flight = true;
}

/* ---- building records ---- */

/* What each kind of record is made of. */
static const struct record_kind {
	const ProtobufCMessageDescriptor *descriptor;
} kinds[] = {
	[TM__RECORD__WHAT_CHUNK_STORED] = { &tm__chunk_stored__descriptor },
	[TM__RECORD__WHAT_BODIES_COLLECTED] = { &tm__bodies_collected__descriptor },
	[TM__RECORD__WHAT_MESSAGES_ADDED] = { &tm__messages_added__descriptor },
	[TM__RECORD__WHAT_MESSAGES_COPIED] = { &tm__messages_copied__descriptor },
	[TM__RECORD__WHAT_FLAGS_CHANGED] = { &tm__flags_changed__descriptor },
	[TM__RECORD__WHAT_MESSAGES_EXPUNGED] = { &tm__messages_expunged__descriptor },
	[TM__RECORD__WHAT_KEYWORDS_DROPPED] = { &tm__keywords_dropped__descriptor },
	[TM__RECORD__WHAT_RECENT_CLAIMED] = { &tm__recent_claimed__descriptor },
	[TM__RECORD__WHAT_MAILBOX_CREATED] = { &tm__mailbox_created__descriptor },
	[TM__RECORD__WHAT_MAILBOX_DELETED] = { &tm__mailbox_deleted__descriptor },
	[TM__RECORD__WHAT_MAILBOX_RENAMED] = { &tm__mailbox_renamed__descriptor },
	[TM__RECORD__WHAT_NAMES_FORGOTTEN] = { &tm__names_forgotten__descriptor },
	[TM__RECORD__WHAT_SUBSCRIBED] = { &tm__subscribed__descriptor },
	[TM__RECORD__WHAT_METADATA_CHANGED] = { &tm__metadata_changed__descriptor },
	[TM__RECORD__WHAT_ACCOUNT_CHANGED] = { &tm__account_changed__descriptor },
	[TM__RECORD__WHAT_ACCOUNT_DELETED] = { &tm__account_deleted__descriptor },
	[TM__RECORD__WHAT_QUOTA_CHANGED] = { &tm__quota_changed__descriptor },
	[TM__RECORD__WHAT_RIGHTS_CHANGED] = { &tm__rights_changed__descriptor },
	[TM__RECORD__WHAT_NOTES_CHANGED] = { &tm__notes_changed__descriptor },
	[TM__RECORD__WHAT_SHARE_NOTED] = { &tm__share_noted__descriptor },
	[TM__RECORD__WHAT_OUTBOX_CHANGED] = { &tm__outbox_changed__descriptor },
	[TM__RECORD__WHAT_DIRECTORY_CHANGED] = { &tm__directory_changed__descriptor },
	[TM__RECORD__WHAT_OWN_CHANGED] = { &tm__own_changed__descriptor },
	[TM__RECORD__WHAT_HISTORY_NOTED] = { &tm__history_noted__descriptor },
	[TM__RECORD__WHAT_RECEIPT_NOTED] = { &tm__receipt_noted__descriptor },
	[TM__RECORD__WHAT_AUDIT_NOTED] = { &tm__audit_noted__descriptor },
};

Tm__Record *eval_record(struct evaluation *e, Tm__Record__WhatCase what)
{
	const ProtobufCMessageDescriptor *d = kinds[what].descriptor;
	Tm__Record *r = arena_alloc(e->arena, sizeof(*r));
	void *body = arena_zalloc(e->arena, d->sizeof_message);

	d->message_init(body);
	tm__record__init(r);
	r->what_case = what;
	r->chunk_stored = body; /* all members of the union are pointers */
	return r;
}

Tm__CountersRow *eval_counters(struct evaluation *e, const struct mailbox_counters *c)
{
	Tm__CountersRow *row = arena_alloc(e->arena, sizeof(*row));

	counters_to_row(c, row);
	return row;
}

Tm__UsageRow *eval_usage(struct evaluation *e, const struct usage *u)
{
	Tm__UsageRow *row = arena_alloc(e->arena, sizeof(*row));

	tm__usage_row__init(row);
	row->bytes = u->bytes;
	row->messages = u->messages;
	row->listseq = u->listseq;
	row->number = u->number;
	row->since = u->since;
	row->warned = warned_after(e, u);
	row->queue = u->is_queue;
	return row;
}

Tm__FlagSet *eval_flag_set(struct evaluation *e, struct flag_set set)
{
	Tm__FlagSet *f = arena_alloc(e->arena, sizeof(*f));

	tm__flag_set__init(f);
	f->system = set.system;
	f->n_keywords = set.count;
	f->keywords = arena_alloc(e->arena, set.count * sizeof(*f->keywords));
	for (uint32_t i = 0; i < set.count; i++)
		f->keywords[i] = set.keywords[i];
	return f;
}

Tm__FlagGroup **eval_groups(struct evaluation *e, const struct flag_sets *sets,
			    const struct flag_groups *groups)
{
	Tm__FlagGroup **ret = arena_alloc(e->arena, groups->count * sizeof(*ret));

	for (uint32_t i = 0; i < groups->count; i++) {
		const struct flag_group *g = &groups->at[i];

		ret[i] = arena_alloc(e->arena, sizeof(*ret[i]));
		tm__flag_group__init(ret[i]);
		ret[i]->flags = eval_flag_set(e, flag_sets_get(sets, g->set));
		ret[i]->uids = uidset_encode_arena(&g->uids, e->arena);
		ret[i]->sizes = eval_copy_bytes(e, buf_span(&g->sizes));
	}
	return ret;
}

bool eval_fits(const struct evaluation *e, size_t bytes)
{
	size_t entries = eval_knows(e, FEATURE_LARGE) ? LOG_GROUP_MAX_ENTRIES / 2 : 1;

	return bytes <= entries * LOG_ENTRY_MAX_BYTES;
}

uint64_t eval_next_modseq(const struct evaluation *e, const struct account *a,
			  struct mailbox_counters *c)
{
	c->highestmodseq = number_give(a, c, e->imports);
	if (c->given != 0)
		c->given = c->highestmodseq;
	return c->highestmodseq;
}

uint64_t eval_modseq_seen(const struct evaluation *e, const struct mailbox *m)
{
	struct mailbox_pages *now = mailbox_now(m);
	const struct own_state *o = now->counters.given == 0 ? NULL : own_find(m->own, e->reader);

	return o == NULL || !o->loaded ? counters_newest(&now->counters)
				       : own_pages(o, now)->counters.highestmodseq;
}

void eval_count_message(struct mailbox_counters *c, uint32_t system, uint64_t size)
{
	c->exists++;
	c->bytes += size;
	if ((system & FLAG_SEEN) == 0)
		c->unseen++;
	if ((system & FLAG_DELETED) != 0) {
		c->deleted++;
		c->deleted_bytes += size;
	}
}

void eval_add(struct evaluation *e, Tm__Record *r)
{
	e->records = arena_more(e->arena, e->records, e->record_count, sizeof(r));
	e->records[e->record_count++] = r;

	/* What was just decided cannot contradict the state it was decided from. */
	int rc = apply_to_work(e, r);
	assert(rc == OK);
}

/* ---- keywords ---- */

static int compare_slots(const void *a, const void *b)
{
	return (int)*(const uint16_t *)a - (int)*(const uint16_t *)b;
}

void eval_sort_slots(struct slots *s)
{
	uint32_t n = 0;

	qsort(s->at, s->count, sizeof(*s->at), compare_slots);
	for (uint32_t i = 0; i < s->count; i++)
		if (n == 0 || s->at[n - 1] != s->at[i])
			s->at[n++] = s->at[i];
	s->count = n;
}

static void add_name(struct evaluation *e, struct mailbox *m, const char *name, uint16_t slot,
		     struct slots *s)
{
	Tm__KeywordName *k = arena_alloc(e->arena, sizeof(*k));
	int rc = pages_set_keyword(eval_work(e, m), slot, span_str(name));

	assert(rc == OK);
	tm__keyword_name__init(k);
	k->slot = slot;
	k->name = eval_strdup(e, name);
	s->new_names[s->new_count++] = k;
	s->at[s->count++] = slot;
}

/* `s` has the slots of the op's known names. No message may carry them yet, but they must keep
 * their names. The work state changes only if all new names fit. */
static bool add_new_names(struct evaluation *e, struct mailbox *m, char **names, size_t count,
			  struct slots *s)
{
	uint32_t new = keywords_count_new(mailbox_now(m)->keywords, names, count);
	uint16_t *slots = arena_alloc(e->arena, new * sizeof(*slots));
	struct flag_set needed = { .count = s->count, .keywords = s->at };

	for (size_t i = 0; i < count; i++)
		if (names[i][0] == '\0' || strlen(names[i]) > KEYWORD_MAX_BYTES)
			return false;
	if (!pages_free_slots(mailbox_now(m), needed, new, slots))
		return false;
	s->new_names = arena_alloc(e->arena, new * sizeof(*s->new_names));
	for (size_t i = 0; i < count; i++) {
		if (keywords_find(mailbox_now(m)->keywords, span_str(names[i])) >= 0)
			continue;
		assert(s->new_count < new);
		add_name(e, m, names[i], slots[s->new_count], s);
	}
	return true;
}

bool eval_keywords(struct evaluation *e, struct mailbox *m, char **names, size_t count, bool create,
		   struct slots *ret)
{
	*ret = (struct slots){ 0 };
	if (count == 0)
		return true;
	ret->at = arena_alloc(e->arena, count * sizeof(*ret->at));
	for (size_t i = 0; i < count; i++) {
		int slot = keywords_find(mailbox_now(m)->keywords, span_str(names[i]));

		if (slot >= 0)
			ret->at[ret->count++] = (uint16_t)slot;
	}
	if (create && ret->count < count && !add_new_names(e, m, names, count, ret))
		return false;
	eval_sort_slots(ret);
	for (uint32_t i = 0; m->used_keywords != NULL && i < ret->count; i++)
		m->used_keywords[ret->at[i]] = true;
	return true;
}
