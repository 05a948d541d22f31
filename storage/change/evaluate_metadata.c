/* evaluate_metadata.c: annotations of mailboxes and of the account itself (RFC 5464). As for names,
 * an op of these is the last of its account in a batch, so it sees all that came before. */
#include "storage/base/entry_name.h"
#include "storage/base/special_use.h"
#include "storage/base/time_units.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/kept.h"
#include "storage/change/own.h"
#include "storage/change/pauses.h"
#include "storage/change/rights.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* How many a mailbox has, and what those of the account weigh. */
struct weights {
	size_t count[ENTRY_ROOMS], bytes[ENTRY_ROOMS];
};

/* One SETMETADATA while it is looked at. */
struct setting {
	struct evaluation *e;
	struct account *account;
	struct mailbox *mailbox; /* NULL: the account itself */
	const Tm__SetMetadata *op;
	Tm__MetadataChanged *out;
	uint64_t changed;
	struct weights now;               /* after it */
	const Tm__SetMetadataEntry *seen; /* ENTRY_SEEN, if it is set */
	bool own_seen;                    /* what that means */
};

static uint64_t mailbox_of(const struct setting *s)
{
	return s->mailbox == NULL ? 0 : s->mailbox->id.v;
}

/* How many a mailbox has, and what they weigh (may be NULL). */
static size_t count_entries(const struct account *a, uint64_t mailbox, size_t *bytes)
{
	struct metadata_walk w = metadata_from(a->metadata, mailbox);
	const struct metadata_entry *e;
	size_t n = 0, sum = 0;

	for (; (e = metadata_next(&w)) != NULL && e->mailbox == mailbox; n++)
		sum += metadata_weight(e->name, e->value.bytes);
	if (bytes != NULL)
		*bytes = sum;
	return n;
}

/* False: not in this batch, or never (then *rc is the answer). */
static bool may_log(struct evaluation *e, size_t bytes, enum evaluated *rc)
{
	*rc = NEXT_BATCH;
	if (e->batch->op_count > 0 && batch_room(e->batch) < bytes)
		return false;
	if (eval_fits(e, bytes))
		return true;
	*rc = evaluated(e, TM__OUTCOME__LIMIT, "Too much metadata in one command");
	return false;
}

/* ---- records ---- */

static Tm__MetadataEntry *add_entry(struct evaluation *e, Tm__MetadataChanged *out,
				    uint64_t mailbox, uint64_t reader, const char *name)
{
	Tm__MetadataEntry *one = arena_alloc(e->arena, sizeof(*one));

	tm__metadata_entry__init(one);
	one->mailbox = mailbox;
	one->reader = reader;
	one->name = eval_strdup(e, name);
	out->entries[out->n_entries++] = one;
	return one;
}

static Tm__MetadataRow *new_row(struct evaluation *e, struct span value, uint64_t changed)
{
	Tm__MetadataRow *row = arena_alloc(e->arena, sizeof(*row));

	tm__metadata_row__init(row);
	row->value = eval_copy_bytes(e, value);
	row->changed = changed;
	row->time = eval_knows(e, FEATURE_PAUSES) ? e->now : 0;
	return row;
}

/* Returns whether the record changes how the messages of `m` are deleted. */
static bool changes_rule(const Tm__MetadataChanged *out, const struct mailbox *m)
{
	uint32_t uses = out->mailbox == NULL ? 0 : out->mailbox->special_use ^ m->special_use;

	for (size_t i = 0; i < out->n_entries; i++)
		if (strcmp(out->entries[i]->name, ENTRY_KEEP) == 0)
			return true;
	return (uses & (USE_TRASH | USE_JUNK | USE_DRAFTS)) != 0;
}

/* Adds ENTRY_RULE_CHANGE to a complete record if it is due. The record must have space for one more
 * entry. `m` is NULL for the account's own entries and for a mailbox that is being created. */
static void record_rule_change(struct evaluation *e, Tm__MetadataChanged *out,
			       const struct mailbox *m)
{
	char value[32];

	if (m == NULL || mailbox_now(m)->counters.exists == 0 || !changes_rule(out, m))
		return;
	(void)snprintf(value, sizeof(value), "%u %u", (uint32_t)(e->now / DAY_SECONDS),
		       mailbox_now(m)->counters.uidnext);
	add_entry(e, out, m->id.v, READER_OWNER, ENTRY_RULE_CHANGE)->row =
		new_row(e, span_str(value), out->usage->listseq);
}

/* ---- SETMETADATA ---- */

/* The special use stands in the mailbox's row, and is checked as CREATE does (RFC 6154 4). */
static bool set_use(struct setting *s, const Tm__SetMetadataEntry *to)
{
	struct evaluation *e = s->e;
	const struct mailbox *m = s->mailbox;
	unsigned uses = 0;

	if (!to->remove && (!special_use_parse(span_of(to->value.data, to->value.len), &uses) ||
			    !eval_knows_uses(e, uses))) {
		(void)evaluated(e, TM__OUTCOME__USE_ATTR, "Unknown special use");
		return false;
	}
	if (uses != 0 && eval_use_is_taken(s->account, uses, m)) {
		(void)evaluated(e, TM__OUTCOME__USE_ATTR,
				"Special use already assigned to another mailbox");
		return false;
	}
	if (uses == m->special_use)
		return true;
	Tm__MailboxRow *row = eval_mailbox_row(e, m);

	row->special_use = uses;
	s->out->mailbox = row;
	return true;
}

/* Whose \Seen it has stands in the mailbox's counters. Who may share it may decide that. */
static bool set_seen(struct setting *s, const Tm__SetMetadataEntry *to)
{
	struct evaluation *e = s->e;
	struct span value = span_of(to->value.data, to->value.len);

	if (!eval_knows(e, FEATURE_SHARING)) {
		(void)evaluated(e, TM__OUTCOME__CANNOT,
				"Not available until the cluster is finalized");
		return false;
	}
	if (!to->remove && !span_is(value, "own") && !span_is(value, "common")) {
		(void)evaluated(e, TM__OUTCOME__CANNOT, "The value must be \"own\" or \"common\"");
		return false;
	}
	s->seen = to;
	s->own_seen =
		to->remove ? s->mailbox->rights != NULL && e->own_seen : span_is(value, "own");
	return eval_may(e, s->mailbox, RIGHT_ADMINISTER);
}

static struct weights weigh(const struct setting *s)
{
	struct metadata_walk w = metadata_from(s->account->metadata, mailbox_of(s));
	const struct metadata_entry *e;
	struct weights all = { 0 };

	while ((e = metadata_next(&w)) != NULL && e->mailbox == mailbox_of(s))
		all.count[metadata_room(e->mailbox, e->name)]++;
	for (int room = 0; room < ENTRY_ROOMS; room++)
		all.bytes[room] = metadata_bytes(s->account->metadata, (enum entry_room)room);
	return all;
}

static void set_entry(struct setting *s, const Tm__SetMetadataEntry *to)
{
	enum entry_room room = metadata_room(mailbox_of(s), to->name);
	const struct metadata_entry *was =
		metadata_find(s->account->metadata, mailbox_of(s), READER_OWNER, to->name);
	struct span value = span_of(to->value.data, to->value.len);

	if (was == NULL ? to->remove : !to->remove && span_eq(was->value, value))
		return;
	if (was != NULL) {
		s->now.count[room]--;
		s->now.bytes[room] -= metadata_weight(was->name, was->value.bytes);
	}
	Tm__MetadataEntry *one = add_entry(s->e, s->out, mailbox_of(s), READER_OWNER, to->name);
	if (to->remove)
		return;
	s->now.count[room]++;
	s->now.bytes[room] += metadata_weight(to->name, value.bytes);
	one->row = new_row(s->e, value, s->changed);
}

/* Of an entry that is named twice the last counts. */
static bool is_named_later(const Tm__SetMetadata *op, size_t i)
{
	for (size_t k = i + 1; k < op->n_entries; k++)
		if (strcmp(op->entries[i]->name, op->entries[k]->name) == 0)
			return true;
	return false;
}

static bool is_by_client(const struct setting *s)
{
	return s->e->op->asker != NULL && !s->op->by_server;
}

/* Of the account itself. As whom it may send, and how much it has, it may not say itself. */
static bool is_read_only(const struct setting *s, const char *name)
{
	if (entry_name_is_within(name, ENTRY_SENDING, UINT32_MAX))
		return is_by_client(s) || !eval_knows(s->e, FEATURE_EMAILS);
	return !entry_name_is_private(name) ||
	       (is_by_client(s) && strcmp(name, ENTRY_SIEVE_SENT) == 0);
}

/* What we act on has to mean something. */
static bool is_good(struct setting *s, const Tm__SetMetadataEntry *to)
{
	uint32_t days;

	if (to->remove || strcmp(to->name, ENTRY_KEEP) != 0 ||
	    entry_keep_days(span_of(to->value.data, to->value.len), &days))
		return true;
	(void)evaluated(s->e, TM__OUTCOME__CANNOT, "The value must be a number of days");
	return false;
}

/* False: it is refused, and the answer is said. */
static bool set_all(struct setting *s)
{
	for (size_t i = 0; i < s->op->n_entries; i++) {
		const Tm__SetMetadataEntry *to = s->op->entries[i];

		if (is_named_later(s->op, i))
			continue;
		if (strcmp(to->name, ENTRY_RULE_CHANGE) == 0 ||
		    (s->mailbox == NULL && is_read_only(s, to->name))) {
			(void)evaluated(s->e, TM__OUTCOME__CANNOT, "This entry is read-only");
			return false;
		}
		if (s->mailbox != NULL && strcmp(to->name, ENTRY_SPECIAL_USE) == 0) {
			if (!set_use(s, to))
				return false;
		} else if (s->mailbox != NULL && strcmp(to->name, ENTRY_SEEN) == 0) {
			if (!set_seen(s, to))
				return false;
		} else if (!is_good(s, to)) {
			return false;
		} else {
			set_entry(s, to);
		}
	}
	for (size_t i = 0; i < s->out->n_entries; i++) /* JMAP shows it with the mailbox */
		if (s->mailbox != NULL && s->out->mailbox == NULL &&
		    strcmp(s->out->entries[i]->name, ENTRY_SORT_ORDER) == 0)
			s->out->mailbox = eval_mailbox_row(s->e, s->mailbox);
	return true;
}

static bool is_within_bounds(struct setting *s)
{
	static const struct {
		size_t count, bytes;
	} most[ENTRY_ROOMS] = {
		[ENTRY_ROOM_MAILBOXES] = { METADATA_ENTRIES_MAX, METADATA_ACCOUNT_MAX_BYTES },
		[ENTRY_ROOM_SCRIPTS] = { METADATA_SCRIPTS_MAX, METADATA_SCRIPTS_MAX_BYTES },
		[ENTRY_ROOM_MEMORY] = { SIZE_MAX, SIZE_MAX },
		[ENTRY_ROOM_JMAP] = { METADATA_ENTRIES_MAX, METADATA_ACCOUNT_MAX_BYTES },
	};
	const struct weights was = weigh(s), *now = &s->now;
	/* The second half of each limit is reserved for the owner. */
	const size_t divisor = asker_is_guest(s->e->op->asker) ? 2 : 1;

	for (int i = 0; i < ENTRY_ROOMS; i++) {
		if (now->count[i] > most[i].count / divisor && now->count[i] > was.count[i]) {
			(void)evaluated(s->e, TM__OUTCOME__TOO_MANY_ENTRIES,
					"Too many metadata entries in this mailbox");
			return false;
		}
		if (now->bytes[i] > most[i].bytes / divisor && now->bytes[i] > was.bytes[i]) {
			(void)evaluated(s->e, TM__OUTCOME__TOO_MANY_ENTRIES,
					"Metadata limit of the account reached");
			return false;
		}
	}
	return true;
}

static enum evaluated done(const struct setting *s)
{
	Tm__MetadataResult *r = arena_alloc(s->e->arena, sizeof(*r));

	tm__metadata_result__init(r);
	r->mailbox = mailbox_of(s);
	r->changed = s->changed;
	s->e->result->what_case = TM__OP_RESULT__WHAT_METADATA;
	s->e->result->metadata = r;
	return evaluated(s->e, TM__OUTCOME__DONE, NULL);
}

static enum evaluated set_metadata(struct setting *s)
{
	struct evaluation *e = s->e;
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_METADATA_CHANGED);

	s->out = r->metadata_changed;
	s->out->account = s->account->id.v;
	s->out->entries = arena_alloc(e->arena, (s->op->n_entries + 1) * sizeof(*s->out->entries));
	s->changed = account_usage_now(s->account).listseq + 1;
	if (s->op->expected != 0 && s->op->expected != s->changed)
		return evaluated(e, TM__OUTCOME__CHANGED, NULL);
	s->now = weigh(s);
	if (!set_all(s) || !is_within_bounds(s))
		return EVALUATED;
	if (s->seen != NULL) {
		enum evaluated rc = eval_may_set_seen(e, s->mailbox, s->own_seen);

		if (rc != EVALUATED || e->result->outcome != TM__OUTCOME__DONE)
			return rc;
		eval_set_seen(e, s->mailbox, s->own_seen, !s->seen->remove);
	}
	if (s->mailbox == NULL)
		pauses_end_replaced(e, s->account, s->op);
	if (s->out->n_entries == 0 && s->out->mailbox == NULL)
		return done(s); /* all of it is so already */
	s->out->usage = eval_next_listseq(e, s->account);
	record_rule_change(e, s->out, s->mailbox);
	eval_touch_account(e, s->account, true);
	eval_add(e, r);
	return done(s);
}

/* Guests may set only shared entries. The retention period deletes messages, so changing it
 * requires the rights to delete them. */
static bool may_set(struct evaluation *e, const struct mailbox *m, const Tm__SetMetadata *op)
{
	if (!asker_is_guest(e->op->asker) && (m == NULL || !mailbox_is_kept(m)))
		return true;
	if (m != NULL && !eval_may(e, m, RIGHT_LOOKUP | RIGHT_WRITE))
		return false;
	for (size_t i = 0; i < op->n_entries; i++) {
		if (m == NULL || entry_name_is_private(op->entries[i]->name)) {
			(void)evaluated(e, TM__OUTCOME__NO_PERMISSION, NULL);
			return false;
		}
		if (strcmp(op->entries[i]->name, ENTRY_KEEP) == 0 &&
		    !eval_may(e, m, RIGHT_DELETE | RIGHT_EXPUNGE))
			return false;
	}
	return true;
}

enum evaluated evaluate_set_metadata(struct evaluation *e, const Tm__SetMetadata *op)
{
	struct setting s = { .e = e, .op = op };
	size_t bytes = 0;
	enum evaluated rc = eval_account(e, &s.account);

	if (s.account == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_METADATA))
		return evaluated(
			e, TM__OUTCOME__CANNOT,
			"METADATA is not available until all nodes are upgraded (tidemark node "
			"finalize)");
	if (op->mailbox[0] != '\0') {
		s.mailbox = account_mailbox_named(s.account, op->mailbox);
		if (s.mailbox == NULL)
			return evaluated(e, TM__OUTCOME__NO_MAILBOX, "No such mailbox");
	}
	if (!may_set(e, s.mailbox, op))
		return EVALUATED;
	if (op->n_entries > METADATA_ENTRIES_MAX)
		return evaluated(e, TM__OUTCOME__TOO_MANY_ENTRIES,
				 "Too many metadata entries in one command");
	if (s.mailbox == NULL && is_by_client(&s) && e->op->asker->cannot_send &&
	    pauses_may_start_sending(s.account, op))
		return evaluated(e, TM__OUTCOME__NO_PERMISSION,
				 "This login may not send mail, even by a script or a reply");
	for (size_t i = 0; i < op->n_entries; i++) {
		if (strlen(op->entries[i]->name) > METADATA_NAME_MAX_BYTES ||
		    op->entries[i]->value.len > METADATA_VALUE_MAX_BYTES)
			return evaluated(e, TM__OUTCOME__LIMIT, "Entry name or value too long");
		bytes += metadata_weight(op->entries[i]->name, op->entries[i]->value.len);
	}
	return may_log(e, bytes, &rc) ? set_metadata(&s) : rc;
}

/* ---- one annotation beside other changes ---- */

bool eval_may_annotate(struct evaluation *e, const struct account *a, uint64_t mailbox,
		       const char *name, struct span value, size_t *added_bytes)
{
	size_t bytes = metadata_bytes(a->metadata, ENTRY_ROOM_MAILBOXES);

	if (mailbox != 0 && metadata_find(a->metadata, mailbox, READER_OWNER, name) != NULL)
		return true;
	*added_bytes += metadata_weight(name, value.bytes);
	if ((mailbox == 0 || count_entries(a, mailbox, NULL) < METADATA_ENTRIES_MAX) &&
	    bytes + *added_bytes <= METADATA_ACCOUNT_MAX_BYTES)
		return true;
	(void)evaluated(e, TM__OUTCOME__TOO_MANY_ENTRIES, "Metadata limit reached");
	return false;
}

void eval_annotate(struct evaluation *e, struct account *a, Tm__MailboxRow *row, const char *name,
		   struct span value)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_METADATA_CHANGED);
	Tm__MetadataChanged *out = r->metadata_changed;

	out->account = a->id.v;
	out->mailbox = row;
	out->usage = eval_next_listseq(e, a);
	out->entries = arena_alloc(e->arena, 2 * sizeof(*out->entries));
	if (name != NULL)
		add_entry(e, out, row->id, READER_OWNER, name)->row =
			new_row(e, value, out->usage->listseq);
	record_rule_change(e, out, account_mailbox(a, (mailbox_id){ row->id }));
	eval_touch_account(e, a, true);
	eval_add(e, r);
}

/* ---- RENAME of INBOX ---- */

enum evaluated eval_may_copy_metadata(struct evaluation *e, const struct account *a, uint64_t from,
				      bool *ret)
{
	enum evaluated rc = EVALUATED;
	size_t bytes;

	*ret = count_entries(a, from, &bytes) == 0 || may_log(e, bytes, &rc);
	if (*ret && bytes > 0 &&
	    bytes + metadata_bytes(a->metadata, ENTRY_ROOM_MAILBOXES) >
		    METADATA_ACCOUNT_MAX_BYTES) {
		*ret = false;
		rc = evaluated(e, TM__OUTCOME__LIMIT, "Metadata limit of the account reached");
	}
	return rc;
}

void eval_copy_metadata(struct evaluation *e, struct account *a, uint64_t from, uint64_t to)
{
	struct metadata_walk w = metadata_from(a->metadata, from);
	const struct metadata_entry *one;
	size_t count = count_entries(a, from, NULL);

	if (count == 0)
		return;
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_METADATA_CHANGED);
	Tm__MetadataChanged *out = r->metadata_changed;

	out->account = a->id.v;
	out->entries = arena_alloc(e->arena, count * sizeof(*out->entries));
	out->usage = eval_next_listseq(e, a);
	while ((one = metadata_next(&w)) != NULL && one->mailbox == from)
		add_entry(e, out, to, one->reader, one->name)->row =
			new_row(e, one->value, out->usage->listseq);
	eval_add(e, r);
}
