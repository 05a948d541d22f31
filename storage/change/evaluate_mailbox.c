/* evaluate_mailbox.c: mailbox names: create, delete, rename, subscribe (M4, M5).
 *
 * An op of these is the last of its account in a batch (eval_touch_account with names): the names
 * in memory change only when the record is committed. */
#include "storage/base/special_use.h"
#include "storage/change/evaluate_parts.h"
#include "storage/change/kept.h"
#include "storage/change/outbox.h"
#include "storage/change/rights.h"
#include "storage/change/sharing.h"

#include <assert.h>
#include <string.h>

enum { SMALL_RENAME_MAX_BYTES = LOG_ENTRY_MAX_BYTES / 2 }; /* before FEATURE_LARGE_RENAME */

static_assert(RENAME_RECORDS_MAX_BYTES + LOG_ENTRY_MAX_BYTES + LOG_GROUP_MAX_ENTRIES * 1024 <
		      LOG_GROUP_MAX_ENTRIES * LOG_ENTRY_MAX_BYTES,
	      "a rename fits a group of entries, with an entry to spare");

/* Unique in the partition for ever, and above what a gone mailbox of that name had. */
static uint32_t new_uidvalidity(struct evaluation *e, const struct account *a, const char *name)
{
	struct partition_values *v = &e->accounts->work;
	uint32_t last = v->last_uidvalidity;
	uint32_t gone = account_tombstone(a, name);

	if (gone > last)
		last = gone;
	v->last_uidvalidity = e->now > (int64_t)last ? (uint32_t)e->now : last + 1;
	return v->last_uidvalidity;
}

Tm__PartitionRow *eval_partition_row(struct evaluation *e)
{
	const struct partition_values *v = &e->accounts->work;
	Tm__PartitionRow *row = arena_alloc(e->arena, sizeof(*row));

	tm__partition_row__init(row);
	row->last_uidvalidity = v->last_uidvalidity;
	row->next_mailbox = v->next_mailbox;
	row->next_account = v->next_account;
	return row;
}

Tm__UsageRow *eval_next_listseq(struct evaluation *e, struct account *a)
{
	struct usage u = account_usage_now(a);

	u.listseq++;
	u.number = number_next(a);
	return eval_usage(e, &u);
}

Tm__MailboxRow *eval_mailbox_row(struct evaluation *e, const struct mailbox *m)
{
	Tm__MailboxRow *row = mailbox_to_row(m, e->arena);

	row->name = eval_strdup(e, m->name); /* the mailbox's own goes with a new one */
	if (eval_knows(e, FEATURE_NUMBER))
		row->changed = number_next(m->account);
	return row;
}

/* Of too many names of deleted mailboxes the oldest are forgotten; after the record that makes one
 * more. */
static void forget_names(struct evaluation *e, const struct account *a)
{
	for (unsigned i = 0; i < e->record_count; i++)
		if (e->records[i]->what_case == TM__RECORD__WHAT_NAMES_FORGOTTEN)
			return;
	uint32_t up_to = eval_knows(e, FEATURE_FORGET) ? account_names_to_forget(a) : 0;

	if (up_to == 0)
		return;
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_NAMES_FORGOTTEN);

	r->names_forgotten->account = a->id.v;
	r->names_forgotten->up_to = up_to;
	eval_add(e, r);
}

static enum evaluated mailbox_result(struct evaluation *e, uint64_t id, uint32_t uidvalidity)
{
	Tm__MailboxResult *m = arena_alloc(e->arena, sizeof(*m));

	tm__mailbox_result__init(m);
	m->mailbox = id;
	m->uidvalidity = uidvalidity;
	e->result->what_case = TM__OP_RESULT__WHAT_MAILBOX;
	e->result->mailbox = m;
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

static const Tm__RightsRow *inherited_rights(struct evaluation *e, const struct account *a,
					     const char *name)
{
	const struct mailbox *above = account_mailbox_above(a, name);

	return above == NULL ? NULL : sharing_inherited(e->rules, a->name, above->rights, e->arena);
}

static const Tm__MailboxRow *create(struct evaluation *e, struct account *a, const char *name,
				    uint32_t special_use, uint32_t uidvalidity,
				    const Tm__RightsRow *rights)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_MAILBOX_CREATED);
	Tm__MailboxCreated *c = r->mailbox_created;
	struct mailbox_counters counters = { .uidnext = 1, .highestmodseq = 1, .recent_from = 1 };

	c->row = arena_alloc(e->arena, sizeof(*c->row));
	tm__mailbox_row__init(c->row);
	c->account = a->id.v;
	c->row->id = e->accounts->work.next_mailbox++;
	c->row->name = eval_strdup(e, name);
	c->row->uidvalidity = uidvalidity;
	c->row->special_use = special_use;
	c->row->created = e->now;
	if (eval_knows(e, FEATURE_NUMBER))
		c->row->came = c->row->changed = number_next(a);
	c->usage = eval_next_listseq(e, a);
	c->rights = rights_copy(rights, e->arena);
	if (c->rights != NULL && eval_knows(e, FEATURE_SHARING) && e->own_seen) {
		counters.own_seen = true;
		counters.given = counters.highestmodseq;
	}
	c->counters = eval_counters(e, &counters);
	c->partition = eval_partition_row(e);
	eval_touch_account(e, a, true);
	eval_add(e, r);
	(void)mailbox_result(e, c->row->id, c->row->uidvalidity);
	return c->row;
}

const Tm__MailboxRow *eval_create_with_rights(struct evaluation *e, struct account *a,
					      const char *name, uint32_t special_use,
					      const Tm__RightsRow *rights)
{
	return create(e, a, name, special_use, new_uidvalidity(e, a, name), rights);
}

uint64_t eval_create(struct evaluation *e, struct account *a, const char *name,
		     uint32_t special_use)
{
	return eval_create_with_rights(e, a, name, special_use, inherited_rights(e, a, name))->id;
}

enum evaluated eval_create_as(struct evaluation *e, struct account *a, const char *name,
			      uint32_t uidvalidity)
{
	struct partition_values *v = &e->accounts->work;

	if (uidvalidity > v->last_uidvalidity)
		v->last_uidvalidity = uidvalidity;
	(void)create(e, a, name, 0, uidvalidity, inherited_rights(e, a, name));
	return EVALUATED;
}

static bool has_room(struct evaluation *e, const struct account *a)
{
	return eval_has_room(e, a, &(struct quota){ { [QUOTA_MAILBOXES] = 1 } });
}

bool eval_use_is_taken(const struct account *a, uint32_t uses, const struct mailbox *except)
{
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, a->by_id);
	while (g_hash_table_iter_next(&it, NULL, &value))
		if (value != except && (((const struct mailbox *)value)->special_use & uses) != 0)
			return true;
	return false;
}

/* A program that gives "Trash" no special use means it all the same, and the next one looks for it. */
uint32_t eval_obvious_use(const struct evaluation *e, const char *name)
{
	return asker_is_guest(e->op->asker) ? 0 : special_use_of_name(name);
}

static uint32_t obvious_use(const struct evaluation *e, const struct account *a, const char *name)
{
	unsigned use = eval_obvious_use(e, name);

	return use != 0 && eval_use_is_taken(a, use, NULL) ? 0 : use;
}

enum evaluated evaluate_create_mailbox(struct evaluation *e, const Tm__CreateMailbox *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (!eval_may_create(e, a, op->name))
		return EVALUATED;
	if (op->special_use != 0 &&
	    asker_is_guest(e->op->asker)) /* the owner's mail would go there */
		return evaluated(e, TM__OUTCOME__USE_ATTR,
				 "Only the owner can assign a special use to a mailbox");
	if (account_mailbox_named(a, op->name) != NULL)
		return evaluated(e, TM__OUTCOME__NAME_EXISTS, "Mailbox already exists");
	if (!account_has_room(a, 1, strlen(op->name)))
		return evaluated(e, TM__OUTCOME__LIMIT, "Too many mailboxes");
	if (!eval_knows_uses(e, op->special_use))
		return evaluated(e, TM__OUTCOME__USE_ATTR, "Unknown special use");
	if (op->special_use != 0 && eval_use_is_taken(a, op->special_use, NULL))
		return evaluated(e, TM__OUTCOME__USE_ATTR,
				 "A mailbox with this special use already exists");
	const struct mailbox *above = account_mailbox_above(a, op->name);

	if (!has_room(e, a) ||
	    (above != NULL && above->rights != NULL && !eval_may_share_more(e, a, 1)))
		return EVALUATED;
	eval_create(e, a, op->name,
		    op->special_use != 0 ? op->special_use : obvious_use(e, a, op->name));
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

static bool has_messages_to_keep(const struct mailbox *m)
{
	return m->account->kept != NULL && m->account->kept != m &&
	       mailbox_now(m)->counters.exists > 0;
}

static struct uidset messages_to_keep(const struct evaluation *e, const struct mailbox *m)
{
	struct uidset all = { 0 };

	pages_uids(mailbox_now(m), 1, &all);
	kept_select(e, m, &all);
	return all;
}

/* One op keeps COPY_MESSAGES_MAX at most. */
enum evaluated eval_prepare_delete(struct evaluation *e, struct mailbox *m, uint64_t *kept_count)
{
	if (outbox_has_mailbox(e->accounts->outbox, m->id))
		return AFTER_MOVE;
	if (!has_messages_to_keep(m))
		return EVALUATED;
	enum evaluated rc = eval_pages(e, m);

	if (rc != EVALUATED)
		return rc;
	struct uidset kept = messages_to_keep(e, m);

	*kept_count += uidset_size(&kept);
	if (*kept_count > COPY_MESSAGES_MAX)
		rc = evaluated(e, TM__OUTCOME__LIMIT,
			       "The mailbox has too many messages; expunge them first");
	else
		rc = eval_prepare_keep(e, m, &kept, 0);
	uidset_free(&kept);
	return rc;
}

enum evaluated eval_keep_and_delete(struct evaluation *e, struct account *a, struct mailbox *m)
{
	if (has_messages_to_keep(m)) {
		struct uidset kept = messages_to_keep(e, m);

		eval_keep(e, m, &kept);
		uidset_free(&kept);
	}
	return eval_delete(e, a, m);
}

enum evaluated evaluate_delete_mailbox(struct evaluation *e, const Tm__DeleteMailbox *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	struct mailbox *m = account_mailbox_named(a, op->name);
	if (m == NULL && !asker_is_guest(e->op->asker) && account_has_inferiors(a, op->name))
		return evaluated(e, TM__OUTCOME__HAS_CHILDREN,
				 "The mailbox exists only as the parent of others");
	if (m == NULL)
		return evaluated(e, TM__OUTCOME__NO_MAILBOX, "No such mailbox");
	if (!eval_may(e, m, RIGHT_DELETE_MAILBOX))
		return EVALUATED;
	if (strcmp(m->name, "INBOX") == 0)
		return evaluated(e, TM__OUTCOME__CANNOT, "INBOX cannot be deleted");
	uint64_t kept_count = 0;

	rc = eval_prepare_delete(e, m, &kept_count);
	if (rc != EVALUATED || e->result->outcome != TM__OUTCOME__DONE)
		return rc;
	return eval_keep_and_delete(e, a, m);
}

enum evaluated eval_delete(struct evaluation *e, struct account *a, struct mailbox *m)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_MAILBOX_DELETED);
	Tm__MailboxDeleted *d = r->mailbox_deleted;
	const struct mailbox_counters *c = &mailbox_now(m)->counters;
	struct usage u = account_usage_now(a);

	u.listseq++;
	number_mailbox_goes(a, c, &u);
	if (!mailbox_is_kept(m)) {
		u.bytes -= c->bytes;
		u.messages -= c->exists;
		eval_expunged(e, a, c->bytes);
	}
	d->account = a->id.v;
	d->mailbox = m->id.v;
	d->name = eval_strdup(e, m->name);
	d->tombstone = arena_alloc(e->arena, sizeof(*d->tombstone));
	tm__tombstone_row__init(d->tombstone);
	d->tombstone->uidvalidity = m->uidvalidity;
	d->usage = eval_usage(e, &u);
	if (eval_knows(e, FEATURE_NUMBER)) {
		d->purge = arena_alloc(e->arena, sizeof(*d->purge));
		tm__purge_row__init(d->purge);
		d->purge->number = u.number;
		d->purge->followed = mailbox_is_followed(m, e->now);
	}
	eval_touch_account(e, a, true);
	eval_add(e, r);
	forget_names(e, a);
	return mailbox_result(e, m->id.v, m->uidvalidity);
}

/* ---- rename ---- */

struct rename {
	struct evaluation *e;
	struct account *account;
	const char *from, *to;
	size_t from_bytes;
	GPtrArray *moved; /* struct mailbox *: the mailbox itself, if it exists, and all below it */
	size_t bytes;     /* an estimate of its MailboxRenamed */
};

static gboolean collect_moved(gpointer key, gpointer value, gpointer data)
{
	struct rename *r = data;
	const char *name = key;

	if (strncmp(name, r->from, r->from_bytes) != 0 ||
	    (name[r->from_bytes] != '\0' && name[r->from_bytes] != '/'))
		return FALSE;
	g_ptr_array_add(r->moved, value);
	r->bytes += 2 * strlen(name) + strlen(r->to) + 96;
	return FALSE;
}

static char *new_name(const struct rename *r, const struct mailbox *m)
{
	const char *rest = m->name + r->from_bytes;
	size_t to_bytes = strlen(r->to);
	char *name = arena_alloc(r->e->arena, to_bytes + strlen(rest) + 1);

	memcpy(name, r->to, to_bytes);
	strcpy(name + to_bytes, rest);
	return name;
}

static bool has_subscription(const struct account *a, const char *name)
{
	return g_tree_lookup(a->subscriptions, name) != NULL;
}

/* Beside their names, a RenamedMailbox and a Subscribed each take less than a name's overhead. */
size_t eval_rename_bytes(const struct mailbox *m, const char *name)
{
	size_t bytes = (size_t)2 * ACCOUNT_NAME_OVERHEAD_BYTES + strlen(m->name) + strlen(name);

	return has_subscription(m->account, m->name) || has_subscription(m->account, name)
		       ? 2 * bytes
		       : bytes;
}

/* The UIDVALIDITY of a name only rises, also if another mailbox gives the name up in this op. */
Tm__RenamedMailbox *eval_renamed(struct evaluation *e, const struct mailbox *m, char *name)
{
	Tm__RenamedMailbox *out = arena_alloc(e->arena, sizeof(*out));
	const struct mailbox *holder = account_mailbox_named(m->account, name);

	tm__renamed_mailbox__init(out);
	out->old_name = eval_strdup(e, m->name);
	out->row = eval_mailbox_row(e, m);
	out->row->name = name;
	if (holder != m && (account_tombstone(m->account, name) >= m->uidvalidity ||
			    (holder != NULL && holder->uidvalidity >= m->uidvalidity)))
		out->row->uidvalidity = new_uidvalidity(e, m->account, name);
	out->tombstone = arena_alloc(e->arena, sizeof(*out->tombstone));
	tm__tombstone_row__init(out->tombstone);
	out->tombstone->uidvalidity = m->uidvalidity;
	return out;
}

void eval_rename(struct evaluation *e, struct account *a, Tm__RenamedMailbox **mailboxes,
		 size_t count)
{
	Tm__Record *rec = eval_record(e, TM__RECORD__WHAT_MAILBOX_RENAMED);
	Tm__MailboxRenamed *out = rec->mailbox_renamed;

	out->account = a->id.v;
	out->n_mailboxes = count;
	out->mailboxes = mailboxes;
	out->usage = eval_next_listseq(e, a);
	out->partition = eval_partition_row(e);
	eval_touch_account(e, a, true);
	eval_add(e, rec);
	forget_names(e, a);
}

/* Subscriptions count, because they follow their mailboxes, if only by the client's commands. */
static bool names_fit(const struct rename *r)
{
	size_t to_bytes = strlen(r->to), names = r->moved->len;

	for (guint i = 0; i < r->moved->len; i++) {
		const struct mailbox *m = g_ptr_array_index(r->moved, i);

		names += has_subscription(r->account, m->name);
	}
	return to_bytes <= r->from_bytes ||
	       account_has_room(r->account, 0, names * (to_bytes - r->from_bytes));
}

static enum evaluated rename_all(struct rename *r)
{
	struct evaluation *e = r->e;
	Tm__RenamedMailbox **all = arena_alloc(e->arena, r->moved->len * sizeof(*all));
	char **names = arena_alloc(e->arena, r->moved->len * sizeof(*names));
	const struct mailbox *first = g_ptr_array_index(r->moved, 0);
	size_t logged = 0;

	for (guint i = 0; i < r->moved->len; i++) {
		const struct mailbox *m = g_ptr_array_index(r->moved, i);

		names[i] = new_name(r, m);
		if (strlen(names[i]) > MAILBOX_NAME_MAX_BYTES)
			return evaluated(e, TM__OUTCOME__CANNOT, "A name would become too long");
		if (account_mailbox_named(r->account, names[i]) != NULL)
			return evaluated(e, TM__OUTCOME__NAME_EXISTS, "Mailbox already exists");
		logged += eval_rename_bytes(m, names[i]);
	}
	if (logged > RENAME_RECORDS_MAX_BYTES || !names_fit(r))
		return evaluated(e, TM__OUTCOME__LIMIT,
				 "The account's mailbox names would become too long");
	for (guint i = 0; i < r->moved->len; i++)
		all[i] = eval_renamed(e, g_ptr_array_index(r->moved, i), names[i]);
	eval_rename(e, r->account, all, r->moved->len);
	return mailbox_result(e, first->id.v, all[0]->row->uidvalidity);
}

static enum evaluated rename_collected(struct rename *r)
{
	if (r->moved->len == 0)
		return evaluated(r->e, TM__OUTCOME__NO_MAILBOX, "No such mailbox");
	if (!eval_may(r->e, g_ptr_array_index(r->moved, 0), RIGHT_DELETE_MAILBOX))
		return EVALUATED;
	for (guint i = 1; i < r->moved->len; i++)
		if ((eval_rights(r->e, g_ptr_array_index(r->moved, i)) & RIGHT_DELETE_MAILBOX) == 0)
			return evaluated(r->e, TM__OUTCOME__NO_PERMISSION, NULL);
	if (r->bytes > SMALL_RENAME_MAX_BYTES && !eval_knows(r->e, FEATURE_LARGE_RENAME))
		return evaluated(r->e, TM__OUTCOME__LIMIT,
				 "Too many mailboxes to rename until the cluster is finalized");
	if (r->bytes > batch_room(r->e->batch) && r->e->batch->op_count > 0)
		return NEXT_BATCH;
	return rename_all(r);
}

/* It stays; the front end moves its messages (RFC 3501 6.3.5). */
static enum evaluated rename_inbox(struct evaluation *e, struct account *a, const char *to)
{
	uint64_t inbox = account_mailbox_named(a, "INBOX")->id.v;
	bool may = true;
	enum evaluated rc = eval_may_copy_metadata(e, a, inbox, &may);

	if (!may)
		return rc;
	if (!has_room(e, a))
		return EVALUATED;
	eval_copy_metadata(e, a, inbox, eval_create(e, a, to, 0));
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

enum evaluated evaluate_rename_mailbox(struct evaluation *e, const Tm__RenameMailbox *op)
{
	struct rename r = { .e = e, .from = op->from, .to = op->to };
	enum evaluated rc = eval_account(e, &r.account);

	if (r.account == NULL)
		return rc;
	if (!eval_may_create(e, r.account, op->to))
		return EVALUATED;
	if (account_mailbox_named(r.account, op->to) != NULL)
		return evaluated(e, TM__OUTCOME__NAME_EXISTS, "Mailbox already exists");
	if (!account_has_room(r.account, 1, strlen(op->to)))
		return evaluated(e, TM__OUTCOME__LIMIT, "Too many mailboxes");
	if (strcmp(op->from, "INBOX") == 0 && asker_is_guest(e->op->asker))
		return evaluated(e, TM__OUTCOME__CANNOT, "Only the owner can rename INBOX");
	if (strcmp(op->from, "INBOX") == 0)
		return rename_inbox(e, r.account, op->to);
	r.from_bytes = strlen(op->from);
	if (strncmp(op->to, op->from, r.from_bytes) == 0 && op->to[r.from_bytes] == '/')
		return evaluated(e, TM__OUTCOME__CANNOT, "A mailbox cannot move below itself");

	r.moved = g_ptr_array_new();
	g_tree_foreach(r.account->by_name, collect_moved, &r);
	rc = rename_collected(&r);
	g_ptr_array_free(r.moved, TRUE);
	return rc;
}

void eval_subscribe(struct evaluation *e, struct account *a, const char *name, bool on,
		    bool declined)
{
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_SUBSCRIBED);
	const struct mailbox *m = account_mailbox_named(a, name);

	r->subscribed->account = a->id.v;
	r->subscribed->name = eval_strdup(e, name);
	r->subscribed->on = on;
	r->subscribed->declined = declined;
	if (m != NULL && eval_knows(e, FEATURE_NUMBER))
		r->subscribed->mailbox = eval_mailbox_row(e, m);
	r->subscribed->usage = eval_next_listseq(e, a);
	eval_touch_account(e, a, true);
	eval_add(e, r);
}

void eval_subscribe_name(struct evaluation *e, struct account *a, const char *name, bool on)
{
	if ((g_tree_lookup(a->subscriptions, name) != NULL) == on)
		return;
	eval_subscribe(e, a, name, on, false);
	e->records[e->record_count - 1]->subscribed->mailbox = NULL;
}

enum evaluated evaluate_subscribe(struct evaluation *e, const Tm__Subscribe *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	bool is_on = g_tree_lookup(a->subscriptions, op->name) != NULL;
	bool is_declined = g_tree_lookup(a->declined, op->name) != NULL;
	bool declined = !op->on && (op->decline || is_declined); /* UNSUBSCRIBE leaves it so */
	if (is_on == (op->on != 0) && is_declined == declined)
		return evaluated(e, TM__OUTCOME__DONE, NULL);
	if (op->decline && !eval_knows(e, FEATURE_DECLINE))
		return evaluated(e, TM__OUTCOME__CANNOT,
				 "Not available until the cluster is finalized");
	if ((op->on || op->decline) && !account_has_room(a, 1, strlen(op->name)))
		return evaluated(e, TM__OUTCOME__LIMIT, "Too many subscriptions");

	eval_subscribe(e, a, op->name, op->on, declined);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
