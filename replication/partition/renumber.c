#include "replication/partition/renumber.h"

#include "replication/partition/owner.h"
#include "replication/partition/renumber_sessions.h"
#include "replication/partition/renumber_wanted.h"
#include "replication/partition/shared.h"
#include "replication/partition/standby_feed.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/base/workpool.h"
#include "storage/change/evaluate_push.h"
#include "storage/state/store.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum {
	FORMER_MAX = 16, /* values, so half as many copies that were put back */
	ROW_OVERHEAD_BYTES = 128 + 5 * FORMER_MAX
};

enum stage { BEGIN, LIST, LISTING, RENUMBER, DONE };

struct listed {
	uint64_t account;
	Tm__MailboxRow *row;
};

struct renumber {
	struct job job;
	struct message message;

	/* Fixed. */
	struct partition *partition;
	uint32_t below;
	uint64_t loss; /* for which it is done, or an older one */

	/* The loop's, but while LISTING the loader's. */
	enum stage stage;
	int result;
	struct arena arena; /* of what is listed */
	struct listed *at;
	size_t count, capacity;
	size_t next;
	GPtrArray *endings; /* Tm__Record, in the arena; those that are still to be made */
	uint32_t last;      /* UIDVALIDITY that was given */
	bool given_up;      /* while LISTING: it ends when it comes back */
};

/* ---- on the loader thread ---- */

/* POP3 programs leave mail on the server and know it by ids that have the UIDVALIDITY in them. What
 * is in INBOX keeps its ids. */
static void keep_ids(struct renumber *r, const struct stored_mailbox *from, Tm__MailboxRow *to)
{
	size_t n = from->row->n_former;
	size_t skip = n < FORMER_MAX ? 0 : 2; /* the oldest messages are loaded once more */
	uint32_t next = from->counters->uidnext;

	to->n_former = 0;
	if (strcmp(to->name, "INBOX") != 0)
		return;
	to->former = arena_alloc(&r->arena, (n + 2) * sizeof(to->former[0]));
	for (size_t i = skip; i < n; i++)
		to->former[to->n_former++] = from->row->former[i];
	if (next <= (n >= 2 ? from->row->former[n - 2] : 1))
		return; /* nothing has come since */
	to->former[to->n_former++] = next;
	to->former[to->n_former++] = from->row->uidvalidity;
}

static void add(struct renumber *r, uint64_t account, const struct stored_mailbox *m)
{
	const Tm__MailboxRow *row = m->row;

	if (r->count == r->capacity) {
		r->capacity = r->capacity == 0 ? 64 : 2 * r->capacity;
		r->at = mem_resize(r->at, r->capacity, sizeof(*r->at));
	}
	Tm__MailboxRow *copy = arena_alloc(&r->arena, sizeof(*copy));
	*copy = *row;
	copy->name = arena_strdup(&r->arena, span_str(row->name));
	keep_ids(r, m, copy);
	r->at[r->count++] = (struct listed){ account, copy };
}

struct walk {
	struct renumber *r;
	struct store_snapshot *snapshot;
	struct arena arena; /* of one account */
};

static int walk_account(void *data, const Tm__AccountRow *row)
{
	struct walk *w = data;
	struct stored_account a = { 0 };
	int rc =
		store_account(w->snapshot, w->r->partition->id, span_str(row->name), &w->arena, &a);

	for (size_t i = 0; rc == OK && i < a.mailbox_count; i++)
		if (a.mailboxes[i].row->uidvalidity < w->r->below)
			add(w->r, row->id, &a.mailboxes[i]);
	arena_reset(&w->arena);
	return rc;
}

/* What was replayed has to be in the rows. */
static int list(struct renumber *r)
{
	struct db *db = r->partition->owner->node->db;
	struct walk w = { .r = r };
	struct arena names;
	int rc = flusher_flush_partition(db->flusher, r->partition->id);

	if (rc == OK)
		rc = store_snapshot_open(db->store, &w.snapshot);
	arena_init(&w.arena);
	arena_init(&names);
	if (rc == OK)
		rc = store_accounts(w.snapshot, r->partition->id, &names, walk_account, &w);
	if (rc == OK)
		rc = renumber_sessions_list(w.snapshot, r->partition->id, r->below, &r->arena,
					    r->endings);
	arena_free(&names);
	arena_free(&w.arena);
	store_snapshot_close(&w.snapshot);
	return rc;
}

static void run(struct job *job, unsigned worker)
{
	struct renumber *r = (struct renumber *)job;

	(void)worker;
	r->result = list(r);
	inbox_force_one(loop_inbox(r->partition->owner->loop), &r->message);
}

/* ---- back on the loop ---- */

static struct renumber *renumber_of(struct message *m)
{
	return (struct renumber *)((char *)m - offsetof(struct renumber, message));
}

/* Its loader has let go of it. */
static void came_back(struct renumber *r, enum stage stage)
{
	r->stage = stage;
	if (r->given_up)
		renumber_free(&r);
}

static void deliver(struct message *m, void *receiver)
{
	struct renumber *r = renumber_of(m);
	struct partition *p = r->partition;
	int rc = r->given_up ? OK : r->result;

	(void)receiver;
	came_back(r, RENUMBER);
	if (rc != OK)
		partition_stop(p, "listing mailboxes", rc);
	owner_ready(p->owner, p);
}

static void drop_message(struct message *m)
{
	came_back(renumber_of(m), LIST);
}

static void drop_job(struct job *job)
{
	came_back((struct renumber *)job, LIST);
}

static void start_list(struct renumber *r)
{
	r->stage = LISTING;
	if (workpool_offer(r->partition->owner->node->loaders, &r->job) != OK)
		r->stage = LIST; /* a full pool: with the next tick */
}

/* ---- records ---- */

static Tm__PartitionRow *partition_row(const struct renumber *r, struct arena *a, uint32_t below)
{
	const struct partition_values *v = &r->partition->accounts.values;
	Tm__PartitionRow *row = arena_alloc(a, sizeof(*row));

	tm__partition_row__init(row);
	row->last_uidvalidity = r->last;
	row->next_mailbox = v->next_mailbox;
	row->next_account = v->next_account;
	row->renumber_below = below;
	row->loss = r->loss;
	return row;
}

static Tm__MailboxRenamed *add_record(Tm__Change *c, struct arena *a)
{
	Tm__Record *record = arena_alloc(a, sizeof(*record));
	Tm__MailboxRenamed *out = arena_alloc(a, sizeof(*out));

	tm__record__init(record);
	tm__mailbox_renamed__init(out);
	record->what_case = TM__RECORD__WHAT_MAILBOX_RENAMED;
	record->mailbox_renamed = out;
	c->records[c->n_records++] = record;
	return out;
}

static Tm__Change *begin(struct renumber *r, struct arena *a)
{
	Tm__Change *c = arena_alloc(a, sizeof(*c));

	tm__change__init(c);
	c->records = arena_alloc(a, 3 * sizeof(*c->records));
	r->last = r->below;
	Tm__PartitionRow *row = partition_row(r, a, r->below);
	row->next_mailbox += LOSS_MARGIN;
	row->next_account += LOSS_MARGIN;
	add_record(c, a)->partition = row;
	const struct partition *p = r->partition;
	Tm__Record *restore = renumber_wanted_has(p->owner->node->renumber_wanted, p->id)
				      ? push_restore_record(p->accounts.directory, a)
				      : NULL;
	Tm__Record *history = standby_feed_loss_record(p, a);

	if (history != NULL)
		c->records[c->n_records++] = history;
	if (restore != NULL)
		c->records[c->n_records++] = restore;
	r->stage = LIST;
	return c;
}

/* The mailboxes of one account, as many as fit. */
static size_t put_account(struct renumber *r, Tm__MailboxRenamed *out, struct arena *a, size_t room)
{
	uint64_t account = r->at[r->next].account;
	size_t n = 0, bytes = 0;

	while (r->next + n < r->count && r->at[r->next + n].account == account) {
		bytes += strlen(r->at[r->next + n].row->name) + ROW_OVERHEAD_BYTES;
		if (bytes > room)
			break;
		n++;
	}
	out->account = account;
	out->mailboxes = arena_alloc(a, (n + 1) * sizeof(*out->mailboxes));
	for (size_t i = 0; i < n; i++) {
		Tm__RenamedMailbox *one = arena_alloc(a, sizeof(*one));

		tm__renamed_mailbox__init(one);
		one->row = r->at[r->next++].row;
		one->row->uidvalidity = ++r->last;
		one->old_name = one->row->name;
		out->mailboxes[out->n_mailboxes++] = one;
	}
	return bytes;
}

static Tm__Change *go_on(struct renumber *r, struct arena *a, size_t room)
{
	size_t most = room / ROW_OVERHEAD_BYTES + 2;
	Tm__Change *c = arena_alloc(a, sizeof(*c));
	Tm__MailboxRenamed *out;

	tm__change__init(c);
	c->records = arena_alloc(a, most * sizeof(*c->records));
	room -= ROW_OVERHEAD_BYTES; /* of the partition row */
	do {
		out = add_record(c, a);
		if (r->next == r->count)
			break;
		size_t bytes = put_account(r, out, a, room);
		room -= bytes < room ? bytes : room;
	} while (r->next < r->count && room > MAILBOX_NAME_MAX_BYTES + ROW_OVERHEAD_BYTES);
	bool done = r->next == r->count;
	out->partition = partition_row(r, a, done ? 0 : r->below);
	if (done)
		r->stage = DONE;
	return c;
}

static Tm__Change *end_sessions(struct renumber *r, struct arena *a, size_t room)
{
	Tm__Change *c = arena_alloc(a, sizeof(*c));
	size_t bytes = 0;

	tm__change__init(c);
	c->records = arena_alloc(a, r->endings->len * sizeof(*c->records));
	while (r->endings->len > 0) {
		const Tm__Record *record = r->endings->pdata[r->endings->len - 1];

		bytes += tm__record__get_packed_size(record) + ROW_OVERHEAD_BYTES;
		if (bytes > room && c->n_records > 0)
			break;
		c->records[c->n_records++] = arena_copy_message(a, &record->base);
		(void)g_ptr_array_remove_index(r->endings, r->endings->len - 1);
	}
	return c;
}

Tm__Change *renumber_evaluate(struct renumber *r, struct arena *a, size_t room)
{
	switch (r->stage) {
	case BEGIN: return begin(r, a);
	case LIST: start_list(r); return NULL;
	case RENUMBER: return r->endings->len > 0 ? end_sessions(r, a, room) : go_on(r, a, room);
	case LISTING:
	case DONE: break;
	}
	return NULL;
}

bool renumber_is_done(const struct renumber *r)
{
	return r->stage == DONE;
}

/* ---- life ---- */

/* `above`: clients may have seen it (renumber_wanted.h). */
static uint32_t first_new(const struct partition_values *v, uint32_t above)
{
	int64_t now = clock_real_seconds();
	uint32_t next = (v->last_uidvalidity > above ? v->last_uidvalidity : above) + 1;

	if (now > next && now <= UINT32_MAX)
		next = (uint32_t)now;
	return next < UINT32_MAX - 2 * LOSS_MARGIN ? next + LOSS_MARGIN : next;
}

bool renumber_is_due(const struct partition *p)
{
	uint64_t begun = p->renumber != NULL ? p->renumber->loss : p->accounts.values.loss;

	return p->replica.config.loss > begun;
}

struct renumber *renumber_new(struct partition *p)
{
	struct renumber *r = mem_zalloc(1, sizeof(*r));

	r->job.run = run;
	r->job.drop = drop_job;
	r->message.deliver = deliver;
	r->message.drop = drop_message;
	r->partition = p;
	r->loss = p->replica.config.loss;
	arena_init(&r->arena);
	r->endings = g_ptr_array_new();
	if (p->accounts.values.renumber_below != 0 && !renumber_is_due(p)) {
		r->below = p->accounts.values.renumber_below;
		r->last = p->accounts.values.last_uidvalidity;
		r->stage = LIST;
	} else {
		r->below = first_new(&p->accounts.values,
				     renumber_wanted_above(p->owner->node->renumber_wanted));
		r->stage = BEGIN;
	}
	log_warn("acknowledged changes may be lost; giving every mailbox a new UIDVALIDITY so that "
		 "clients resynchronize",
		 LOG_PARTITION(p->id), LOG_U64("from", r->below));
	return r;
}

void renumber_give_up(struct renumber **rr)
{
	if (*rr == NULL)
		return;
	if ((*rr)->stage == LISTING)
		(*rr)->given_up = true;
	else
		renumber_free(rr);
	*rr = NULL;
}

void renumber_free(struct renumber **rr)
{
	struct renumber *r = *rr;

	if (r == NULL)
		return;
	assert(r->stage != LISTING);
	arena_wipe(&r->arena);
	g_ptr_array_unref(r->endings);
	free(r->at);
	free(r);
	*rr = NULL;
}
