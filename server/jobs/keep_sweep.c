#include "server/jobs/keep_sweep.h"

#include "server/config/kept_days.h"
#include "server/front/activity.h"
#include "storage/base/crash_point.h"
#include "storage/base/entry_name.h"
#include "storage/base/expiry_clock.h"
#include "storage/base/flag_bits.h"
#include "storage/base/limits.h"
#include "storage/base/time_units.h"
#include "storage/base/uidset.h"
#include "storage/query/search_program.h"

#include <stdio.h>
#include <string.h>

struct rule {
	uint64_t mailbox;
	uint32_t days;    /* 0: nothing is deleted */
	const char *name; /* of the mailbox, if it is to be followed */
};

/* One account; in the arena of its page. */
struct keeper {
	struct sweep *sweep;
	const char *account;
	account_id account_id;
	uint32_t deleted_days; /* of mail in the mailbox for deleted mail; 0: there is none */
	struct rule *rules;    /* of people, by mailbox; then those that are to be followed */
	size_t count, next;
	uint64_t listseq;  /* of the account when its rules were read */
	uint64_t removing; /* messages */
};

static void on_rules(void *data, struct ask *a, const Tm__ReadFrame *f);
static void on_mailboxes(void *data, struct ask *a, const Tm__ReadFrame *f);
static void on_found(void *data, struct ask *a, const Tm__ReadFrame *f);
static void on_expunged(void *data, struct ask *a, const Tm__OpResult *r);

static void list(const struct front *f, Tm__ListAccounts *l)
{
	(void)f;
	(void)l; /* all of them */
}

/* Returns the first day that is not certainly more than so many days ago. */
static int64_t days_ago(uint32_t days)
{
	return expiry_cutoff((int64_t)days * DAY_SECONDS) / DAY_SECONDS +
	       TEST_BOUND("TIDEMARK_DAYS_AHEAD", 0);
}

/* ---- 1: what people have chosen ---- */

static void look(void *data, struct sweep *s, struct ask *a, const Tm__ListedAccount *one)
{
	static char *entries[] = { (char *)(uintptr_t)ENTRY_KEEP,
				   (char *)(uintptr_t)ENTRY_RULE_CHANGE };
	struct keeper *k = arena_zalloc(ask_arena(a), sizeof(*k));
	Tm__ReadMetadata *read = ask_read(a, one->name, TM__READ__WHAT_METADATA)->metadata;

	(void)data;
	k->sweep = s;
	k->account = one->name;
	k->account_id.v = one->id;
	k->deleted_days =
		one->has_kept ? kept_days(front_config(sweep_front(s)), one->keep_deleted) : 0;
	read->entries = entries;
	read->n_entries = sizeof(entries) / sizeof(entries[0]);
	read->everywhere = true;
	ask_send_read(a, on_rules, k);
}

/* Returns whether the entries of a mailbox override the configuration, and if so sets *ret to the
 * retention period. During the grace period, the retention period is 0. */
static bool own_days(const Tm__ListedMetadata *m, uint32_t *ret)
{
	bool found = false;

	for (size_t i = 0; i < m->n_entries; i++) {
		struct span value = span_of(m->entries[i]->value.data, m->entries[i]->value.len);

		if (strcmp(m->entries[i]->name, ENTRY_KEEP) == 0) {
			found = entry_keep_days(value, ret);
		} else if (entry_rule_change(value).day >= days_ago(RETENTION_GRACE_DAYS)) {
			*ret = 0;
			return true;
		}
	}
	return found;
}

static void on_rules(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct keeper *k = data;
	const Tm__MetadataList *l = f->metadata;
	const struct config *c = front_config(sweep_front(k->sweep));
	size_t most = f->outcome == TM__OUTCOME__DONE && l != NULL ? l->n_mailboxes : 0;

	k->rules = arena_alloc(ask_arena(a), (most + 1) * sizeof(*k->rules));
	for (size_t i = 0; i < most; i++) {
		const Tm__ListedMetadata *m = l->mailboxes[i];
		struct rule *r = &k->rules[k->count];

		r->mailbox = m->mailbox;
		if (m->mailbox != 0 && own_days(m, &r->days))
			k->count++;
	}
	if (f->outcome != TM__OUTCOME__DONE || l == NULL ||
	    (k->count == 0 && k->deleted_days == 0 && c->accounts.keep_trash_ms == 0 &&
	     c->accounts.keep_junk_ms == 0)) {
		sweep_next(k->sweep, a);
		return;
	}
	k->listseq = l->changed;
	(void)ask_read(a, k->account, TM__READ__WHAT_LIST);
	ask_send_read(a, on_mailboxes, k);
}

/* ---- 2: which mailboxes that is about ---- */

static uint32_t rule_for(const struct keeper *k, const Tm__MailboxRow *m)
{
	const struct config *c = front_config(sweep_front(k->sweep));

	if ((m->special_use & USE_KEPT) != 0)
		return k->deleted_days;
	for (size_t i = 0; i < k->count; i++)
		if (k->rules[i].mailbox == m->id)
			return k->rules[i].days;
	if ((m->special_use & USE_TRASH) != 0)
		return retention_days(c->accounts.keep_trash_ms);
	return (m->special_use & USE_JUNK) != 0 ? retention_days(c->accounts.keep_junk_ms) : 0;
}

/* Those saved on the first day that is kept stay. */
static void search(struct keeper *k, struct ask *a)
{
	const struct rule *r = &k->rules[k->next];
	struct search_node old = { .key = SEARCH_SAVED_BEFORE, .day = days_ago(r->days) };
	const struct search_program p = { .root = &old };
	struct uidset all = { 0 };
	struct buf program = { 0 };
	Tm__Read *read = ask_read(a, k->account, TM__READ__WHAT_SEARCH);

	uidset_add_range(&all, 1, UINT32_MAX);
	search_program_encode(&p, &program);
	struct span text = arena_copy(ask_arena(a), buf_span(&program));
	read->mailbox = r->mailbox;
	read->search->program = (ProtobufCBinaryData){ text.bytes, (uint8_t *)(uintptr_t)text.at };
	read->search->uids = uidset_encode_arena(&all, ask_arena(a));
	uidset_free(&all);
	buf_free(&program);
	ask_send_read(a, on_found, k);
}

static void next_mailbox(struct keeper *k, struct ask *a)
{
	if (k->next == k->count || front_is_stopping(sweep_front(k->sweep)))
		sweep_next(k->sweep, a);
	else
		search(k, a);
}

static void on_mailboxes(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct keeper *k = data;
	const Tm__MailboxList *l = f->list;
	/* A special use that was assigned between the two reads would miss its grace period. */
	bool is_current = f->outcome == TM__OUTCOME__DONE && l != NULL && l->listseq == k->listseq;
	size_t most = is_current ? l->n_mailboxes : 0;
	struct rule *rules = arena_alloc(ask_arena(a), (most + 1) * sizeof(*rules));
	size_t n = 0;

	for (size_t i = 0; i < most; i++) {
		const Tm__MailboxRow *m = l->mailboxes[i]->row;
		uint32_t days = rule_for(k, m);

		if (days > 0)
			rules[n++] = (struct rule){ m->id, days,
						    arena_strdup(ask_arena(a), span_str(m->name)) };
	}
	k->rules = rules;
	k->count = n;
	next_mailbox(k, a);
}

/* ---- 3: what has been there long enough goes, in slices ---- */

/* Names the rule in the account history. */
static Tm__Visitor *rule_as_visitor(const struct rule *r, struct arena *a)
{
	Tm__Visitor *who = arena_alloc(a, sizeof(*who));
	char text[64];

	(void)snprintf(text, sizeof(text), "the folder's retention rule (%u day%s)", r->days,
		       r->days == 1 ? "" : "s");
	tm__visitor__init(who);
	who->service = arena_strdup(a, span_str("rule"));
	who->program = arena_strdup(a, span_str(text));
	who->once = true;
	return who;
}

static void on_found(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct keeper *k = data;
	struct uidset found = { 0 }, slice = { 0 };

	if (f->outcome == TM__OUTCOME__DONE && f->search != NULL)
		(void)uidset_decode(span_of(f->search->uids.data, f->search->uids.len), UINT32_MAX,
				    &found);
	uidset_take_first(&found, OP_MESSAGES_MAX, &slice);
	if (slice.count == 0) {
		k->next++;
		next_mailbox(k, a);
	} else {
		Tm__Op *op = ask_op(a, k->account, TM__OP__WHAT_EXPUNGE);
		Tm__Expunge *e = op->expunge;

		if (router_remembers(front_router(sweep_front(k->sweep))))
			op->who = rule_as_visitor(&k->rules[k->next], ask_arena(a));
		e->mailbox = k->rules[k->next].mailbox;
		e->uids = uidset_encode_arena(&slice, ask_arena(a));
		k->removing = uidset_size(&slice);
		sweep_count(k->sweep, (unsigned)k->removing);
		ask_send_op(a, on_expunged, k);
	}
	uidset_free(&found);
	uidset_free(&slice);
}

/* People may ask where it is. */
static void remember(const struct keeper *k)
{
	const struct activity_event e = { .kind = ACTIVITY_CHANGE,
					  .account_id = k->account_id,
					  .what = "expunged",
					  .service = "rule",
					  .detail = span_str(k->rules[k->next].name),
					  .messages = k->removing };

	activity_note(front_options(sweep_front(k->sweep))->activity, span_str(k->account), &e);
}

static void on_expunged(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct keeper *k = data;

	if (r->outcome == TM__OUTCOME__DONE)
		remember(k);
	k->next += r->outcome != TM__OUTCOME__DONE; /* else there may be more */
	next_mailbox(k, a);
}

static const struct sweep_kind kind = {
	.seconds = KEEP_SWEEP_SECONDS,
	.needs = FEATURE_METADATA,
	.said = "mail removed that was kept long enough",
	.counted = "messages",
	.list = list,
	.account = look,
};

struct sweep *keep_sweep_new(struct front *f, unsigned seconds)
{
	return sweep_new(f, &kind, seconds, NULL);
}
