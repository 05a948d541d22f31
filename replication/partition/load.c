#include "replication/partition/load.h"

#include "replication/partition/owner.h"
#include "replication/partition/shared.h"
#include "storage/base/clock.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mistakes.h"
#include "storage/base/workpool.h"
#include "storage/change/apply.h"
#include "storage/change/apply_pages.h"
#include "storage/change/batch.h"
#include "storage/change/number.h"
#include "storage/log/entry_group.h"
#include "storage/read/own_count.h"
#include "storage/state/flag_scope.h"
#include "storage/state/flusher.h"
#include "storage/state/receipt_rows.h"
#include "storage/state/store.h"

#include <assert.h>

/* If a load finds more entries than this without rows, later loads should not find them again. */
enum { REPLAY_MANY_ENTRIES = 1024 };

enum load_kind { LOAD_ACCOUNT, LOAD_MAILBOX, LOAD_OWN, LOAD_COUNT, LOAD_DEDUP, LOAD_THREADS };

struct thread_found {
	uint64_t thread;
	bool found;
};

struct own_row { /* of one reader */
	struct own_row *next;
	uint32_t page;
	struct span runs;
};

struct load {
	struct job job;         /* to the readers */
	struct message message; /* back to the loop */

	/* Fixed. */
	enum load_kind kind;
	struct partition *partition; /* outlives its loads */
	struct store *store;
	char *account;
	mailbox_id mailbox;
	uint32_t uidvalidity;
	struct mailbox_counters counters; /* as known when it was asked for: horizon and the like */
	log_seq counted;                  /* the last entry that `counters` include */
	uint64_t reader;                  /* whose own state */
	client_id client;
	struct thread_key *keys;
	size_t key_count;
	uint64_t hold;  /* pending above it is kept */
	bool is_behind; /* rows lack something that nobody will replay */

	/* The reader's, then the loop's. */
	int result;
	struct arena arena;
	struct log_pos applied; /* C of the snapshot */
	struct stored_account stored;
	struct mailbox_pages *pages;
	struct vanished *vanished;
	struct own_row *own_rows;
	struct own_tally count;
	struct mailbox_pages **keywords; /* one per mailbox of the account: keyword names */
	Tm__DedupRow dedup;
	struct thread_found *threads; /* one per key */

	struct load *next; /* of the partition */
};

/* ---- on the reader thread ---- */

static int load_keyword(void *data, uint16_t slot, struct span name)
{
	return pages_set_keyword(data, slot, name);
}

static int read_keywords(struct load *l, struct store_snapshot *s)
{
	int rc = OK;
	size_t n = l->stored.mailbox_count;

	l->keywords = arena_zalloc(&l->arena, (n + 1) * sizeof(struct mailbox_pages *));
	for (size_t i = 0; rc == OK && i < n; i++) {
		const Tm__MailboxRow *row = l->stored.mailboxes[i].row;

		l->keywords[i] = pages_new((mailbox_id){ row->id }, row->uidvalidity);
		if (l->stored.mailboxes[i].counters->keywords_version > 0)
			rc = store_keywords(s, l->partition->id, (mailbox_id){ row->id },
					    load_keyword, l->keywords[i]);
	}
	return rc;
}

static int read_account(struct load *l, struct store_snapshot *s)
{
	int rc = store_account(s, l->partition->id, span_str(l->account), &l->arena, &l->stored);

	return rc == OK ? read_keywords(l, s) : rc;
}

static int load_message(void *data, const struct flags_row *row)
{
	struct load *l = data;
	struct flag_set set = { row->system, row->count, row->slots };
	uint32_t number;

	int rc = pages_intern(l->pages, set, &number);
	return rc == OK ? pages_append(l->pages, row->uid, number, row->modseq, row->size) : rc;
}

static int load_note(void *data, const struct key_parts *key, const Tm__NoteRow *row)
{
	struct load *l = data;
	struct note *n =
		note_new(&(struct note){ .removed = row->removed,
					 .reader = key->reader,
					 .modseq = row->modseq,
					 .name = key->name,
					 .value = span_of(row->value.data, row->value.len) });

	notes_put(&l->pages->notes, key->uid.v, n);
	note_unref(&n);
	return OK;
}

static int load_vanished(void *data, modseq q, struct span uids)
{
	struct load *l = data;

	return vanished_add(l->vanished, q.v, uids);
}

static int read_mailbox(struct load *l, struct store_snapshot *s)
{
	partition_id p = l->partition->id;

	l->pages = pages_new(l->mailbox, l->uidvalidity);
	l->vanished = vanished_new(l->counters.horizon);
	/* Each scan is expensive, even of no rows. Unless the snapshot is newer than the counters,
	 * they show which tables are empty. */
	bool is_newer = l->applied.seq.v > l->counted.v;
	int rc = OK;

	if (is_newer || l->counters.keywords_version > 0)
		rc = store_keywords(s, p, l->mailbox, load_keyword, l->pages);
	if (rc == OK)
		rc = store_flags(s, p, l->mailbox, load_message, l);
	if (rc == OK)
		rc = store_notes(s, p, l->mailbox, load_note, l);
	if (rc == OK && (is_newer || l->counters.vanished_rows > 0))
		rc = store_vanished(s, p, l->mailbox, (modseq){ l->counters.horizon },
				    load_vanished, l);
	return rc;
}

static int load_own_row(void *data, uint32_t page, const Tm__OwnRow *row)
{
	struct load *l = data;
	struct own_row *r = arena_alloc(&l->arena, sizeof(*r));

	*r = (struct own_row){ l->own_rows, page, span_of(row->runs.data, row->runs.len) };
	l->own_rows = r;
	return OK;
}

static int read_threads(struct load *l, struct store_snapshot *s)
{
	int rc = OK;

	l->threads = arena_zalloc(&l->arena, l->key_count * sizeof(*l->threads));
	for (size_t i = 0; i < l->key_count; i++) {
		const struct thread_key *k = &l->keys[i];

		rc = (k->is_receipt ? store_receipt : store_threadref)(
			s, l->partition->id, (account_id){ k->account }, k->hash,
			&l->threads[i].thread);
		if (rc != OK && rc != ERR_NOT_FOUND)
			return rc;
		l->threads[i].found = rc == OK;
	}
	return OK;
}

static int read_count(struct load *l, struct store_snapshot *s)
{
	const struct own_count_of what = { l->partition->id, l->mailbox, l->reader, l->counters };

	return own_count_read(s, &what, &l->count);
}

static int read_rows(struct load *l)
{
	struct store_snapshot *s = NULL;
	struct flusher *flusher = l->partition->owner->node->db->flusher;

	l->is_behind = l->is_behind && flusher_flush_partition(flusher, l->partition->id) != OK;
	if (l->is_behind)
		return OK;
	int rc = store_snapshot_open(l->store, &s);

	if (rc == OK)
		rc = store_applied(s, l->partition->id, &l->applied);
	if (rc == OK) {
		switch (l->kind) {
		case LOAD_ACCOUNT: rc = read_account(l, s); break;
		case LOAD_MAILBOX: rc = read_mailbox(l, s); break;
		case LOAD_OWN:
			rc = store_own(s, l->partition->id, l->mailbox, l->reader, &l->arena,
				       load_own_row, l);
			break;
		case LOAD_COUNT: rc = read_count(l, s); break;
		case LOAD_DEDUP:
			rc = store_dedup(s, l->partition->id, l->client, &l->arena, &l->dedup);
			break;
		case LOAD_THREADS: rc = read_threads(l, s); break;
		}
	}
	store_snapshot_close(&s);
	return rc;
}

static void run(struct job *j, unsigned worker)
{
	struct load *l = (struct load *)j;

	(void)worker;
	l->result = read_rows(l);
	inbox_force_one(loop_inbox(l->partition->owner->loop), &l->message);
}

/* ---- back on the loop ---- */

static void load_free(struct load *l)
{
	for (size_t i = 0; l->keywords != NULL && i < l->stored.mailbox_count; i++)
		pages_drop(&l->keywords[i]);
	pages_drop(&l->pages);
	vanished_free(&l->vanished);
	arena_free(&l->arena);
	g_free(l->account);
	g_free(l);
}

/* S4: what was applied after C and is not in the rows that were read. The replay may change the id
 * of the account, if it was deleted and created again. */
static int replay_pending(struct load *l, const struct account *account,
			  int (*fn)(void *target, const Tm__Record *r), void *target)
{
	int rc = OK;
	struct entry_group group = { .count = 0 };
	struct arena a;

	if (mistake_active("load-misses-changes"))
		return OK;
	if (l->partition->apply_next.v > l->applied.seq.v + REPLAY_MANY_ENTRIES)
		flusher_hurry(&l->partition->flush);
	arena_init(&a);
	for (uint64_t s = l->applied.seq.v + 1; rc == OK && s < l->partition->apply_next.v; s++) {
		const struct log_entry *e = tail_at(&l->partition->tail, (log_seq){ s });
		Tm__LogEntry *decoded;

		assert(e != NULL); /* W3 */
		e = entry_group_add(&group, e);
		if (e == NULL || !flag_scope_includes(e->flag_scope, account->id, l->mailbox))
			continue;
		rc = log_entry_decode(e, &a, &decoded);
		for (size_t i = 0; rc == OK && i < decoded->n_changes; i++)
			for (size_t k = 0; rc == OK && k < decoded->changes[i]->n_records; k++)
				rc = fn(target, decoded->changes[i]->records[k]);
		arena_reset(&a);
	}
	entry_group_free(&group);
	arena_free(&a);
	return rc;
}

static int account_record(void *target, const Tm__Record *r)
{
	return apply_loaded_account(target, r);
}

static int mailbox_record(void *target, const Tm__Record *r)
{
	return apply_loaded_mailbox(target, r);
}

static void take_rows(struct load *l, struct account *a)
{
	account_set_row(a, l->stored.row);
	if (l->stored.usage != NULL)
		a->usage = usage_of_row(l->stored.usage);
	a->quota = quota_of_row(l->stored.quota);
	for (size_t i = 0; i < l->stored.mailbox_count; i++) {
		struct mailbox *m = account_add_mailbox(a, l->stored.mailboxes[i].row,
							l->stored.mailboxes[i].counters);
		struct mailbox_counters c = m->pages->counters;

		pages_drop(&m->pages);
		m->pages = l->keywords[i];
		m->pages->counters = c;
		l->keywords[i] = NULL;
		mailbox_set_rights(m, l->stored.mailboxes[i].rights);
	}
	for (size_t i = 0; i < l->stored.subscription_count; i++)
		account_subscribe(a, l->stored.subscriptions[i].at, true);
	for (size_t i = 0; i < l->stored.declined_count; i++)
		account_decline(a, l->stored.declined[i].at, true);
	for (size_t i = 0; i < l->stored.share_count; i++)
		account_note_share(a, l->stored.shares[i].owner.at, l->stored.shares[i].row);
	for (size_t i = 0; i < l->stored.tombstone_count; i++)
		account_set_tombstone(a, l->stored.tombstones[i].name.at,
				      l->stored.tombstones[i].uidvalidity);
}

/* Those of a deleted mailbox go with its other rows. */
static void take_metadata(const struct load *l, struct account *a)
{
	for (size_t i = 0; i < l->stored.metadata_count; i++) {
		const struct stored_entry *e = &l->stored.metadata[i];

		if (e->mailbox.v != 0 && account_mailbox(a, e->mailbox) == NULL)
			continue;
		metadata_put(&a->metadata,
			     &(struct metadata_entry){
				     e->mailbox.v, e->reader, (char *)(uintptr_t)e->name.at,
				     span_of(e->row->value.data, e->row->value.len),
				     e->row->changed, e->row->time });
	}
}

static int publish_account(struct load *l)
{
	struct account *a = accounts_find(&l->partition->accounts, l->account);

	if (a == NULL || a->state != ACCOUNT_LOADING)
		return OK;
	if (l->result == OK) {
		take_rows(l, a);
		take_metadata(l, a);
	} else if (l->result == ERR_NOT_FOUND) {
		account_set_absent(a);
	} else {
		return l->result;
	}

	int rc = replay_pending(l, a, account_record, a);
	a->number = number_by_rows(a);
	a->loaded = (log_seq){ l->partition->apply_next.v - 1 };
	a->departed_number = a->loaded_number = a->number;
	a->departed_seq = a->loaded;
	accounts_index(&l->partition->accounts, a);
	if (rc == OK)
		partition_report_loaded(l->partition, a);
	return rc;
}

static int publish_mailbox(struct load *l)
{
	struct account *a = accounts_find(&l->partition->accounts, l->account);
	struct mailbox *m = a == NULL ? NULL : account_mailbox(a, l->mailbox);

	if (m == NULL)
		return OK; /* deleted, or forgotten, meanwhile */
	m->loading = false;
	if (l->result != OK)
		return l->result;
	if (m->loaded)
		return OK;
	struct mailbox_counters c = m->pages->counters;

	l->pages->uidvalidity = m->uidvalidity;
	mailbox_set_loaded(m, &l->pages, &l->vanished);
	int rc = replay_pending(l, a, mailbox_record, m);
	m->pages->counters = c; /* of the account: up to date all the time */
	if (c.floor > 0)
		pages_raise(m->pages, c.floor);
	/* The horizon may have moved before the snapshot, but after it was asked for. */
	vanished_prune(m->vanished, c.horizon);
	ring_free(&m->ring);
	m->ring = ring_new(c.highestmodseq);
	if (rc == OK && pages_exists(m->pages) != c.exists)
		rc = ERR_CORRUPT;
	return rc;
}

/* The newest rows that he has, one for each page, over the mailbox as it is now. */
struct own_loading {
	const struct load *load;
	struct mailbox_pages *own, *shared;
	bool any;
};

static int own_record(void *target, const Tm__Record *r)
{
	struct own_loading *t = target;

	if (r->what_case != TM__RECORD__WHAT_OWN_CHANGED ||
	    r->own_changed->mailbox != t->load->mailbox.v ||
	    r->own_changed->reader != t->load->reader || r->own_changed->n_pages == 0)
		return OK;
	t->any = true;
	return apply_own_rows(t->own, t->shared, r->own_changed);
}

/* The records of the batch that is in flight. */
static int replay_flight(const struct partition *p, struct own_loading *t)
{
	int rc = OK;

	for (const struct batch *b = p->flight_first; b != NULL; b = b->next)
		for (size_t i = 0; b->evaluated && i < b->entry.n_changes; i++)
			for (size_t k = 0; rc == OK && k < b->entry.changes[i]->n_records; k++)
				rc = own_record(t, b->entry.changes[i]->records[k]);
	return rc;
}

static int make_own(struct load *l, const struct account *a, struct mailbox_pages **own,
		    struct mailbox_pages *shared, bool in_flight)
{
	struct own_loading t = { .load = l, .shared = shared, .any = l->own_rows != NULL };
	int rc = OK;

	*own = pages_pin(shared);
	t.own = pages_writable(own);
	for (const struct own_row *r = l->own_rows; rc == OK && r != NULL; r = r->next)
		rc = own_take_row(t.own, shared, r->page, r->runs);
	if (rc == OK)
		rc = replay_pending(l, a, own_record, &t);
	if (rc == OK && in_flight)
		rc = replay_flight(l->partition, &t);
	own_count(t.own, shared);
	if (!t.any)
		pages_drop(own);
	return rc;
}

static int publish_own(struct load *l)
{
	struct account *a = accounts_find(&l->partition->accounts, l->account);
	struct mailbox *m = a == NULL ? NULL : account_mailbox(a, l->mailbox);
	struct own_state *o = m == NULL ? NULL : own_find(m->own, l->reader);

	if (o == NULL || o->loaded)
		return OK; /* unloaded, or loaded, meanwhile */
	o->loading = false;
	if (l->result != OK || !m->loaded) /* unloaded, and then he was only counted */
		return l->result;
	int rc = make_own(l, a, &o->pages, m->pages, false);
	if (rc == OK && o->pages != NULL && m->work != NULL)
		rc = make_own(l, a, &o->work, m->work, true);
	if (o->pages != NULL)
		o->ring = ring_new(o->pages->counters.highestmodseq);
	o->loaded = true;
	return rc;
}

/* Nothing has changed since it was asked for, unless the mailbox was loaded meanwhile. */
static int publish_count(struct load *l)
{
	struct account *a = accounts_find(&l->partition->accounts, l->account);
	struct mailbox *m = a == NULL ? NULL : account_mailbox(a, l->mailbox);
	struct own_state *o = m == NULL ? NULL : own_find(m->own, l->reader);

	if (o == NULL)
		return OK;
	o->loading = false;
	if (l->result != OK)
		return l->result;
	if (l->is_behind && !m->loaded) { /* a full disk: it has to do without */
		load_mailbox(l->partition, m);
		return OK;
	}
	const struct mailbox_counters *now = &m->pages->counters;

	o->counted = !m->loaded && now->given == l->counters.given &&
		     now->highestmodseq == l->counters.highestmodseq;
	o->count = l->count;
	return OK;
}

static int publish_dedup(struct load *l)
{
	struct partition *p = l->partition;
	uint64_t now_ms = owner_now_ms(p->owner);

	if (l->result == OK) {
		dedup_put(p->dedup, l->client, l->dedup.number,
			  span_of(l->dedup.result.data, l->dedup.result.len), l->dedup.withdrawn,
			  now_ms);
	} else if (l->result == ERR_NOT_FOUND) {
		dedup_put_none(p->dedup, l->client, now_ms);
	} else {
		p->dedup_unreadable = true;
		return l->result;
	}
	return OK;
}

/* What was applied after C is there already (threads_age()). */
static int publish_threads(struct load *l)
{
	struct threads *t = l->partition->accounts.threads;

	if (l->result != OK)
		return l->result;
	for (size_t i = 0; i < l->key_count; i++) {
		if (l->threads[i].found)
			threads_put(t, l->keys[i], l->threads[i].thread);
		else
			threads_put_none(t, l->keys[i]);
	}
	return OK;
}

static void unlink_load(struct load *l)
{
	struct load **at = &l->partition->loads;

	while (*at != l)
		at = &(*at)->next;
	*at = l->next;
}

static void deliver(struct message *message, void *receiver)
{
	struct load *l = (struct load *)((char *)message - offsetof(struct load, message));
	struct partition *p = l->partition;
	int rc = OK;

	(void)receiver;
	switch (l->kind) {
	case LOAD_ACCOUNT: rc = publish_account(l); break;
	case LOAD_MAILBOX: rc = publish_mailbox(l); break;
	case LOAD_OWN: rc = publish_own(l); break;
	case LOAD_COUNT: rc = publish_count(l); break;
	case LOAD_DEDUP: rc = publish_dedup(l); break;
	case LOAD_THREADS: rc = publish_threads(l); break;
	}
	if (rc != OK)
		partition_stop(p, "loading rows", rc);
	unlink_load(l);
	load_free(l);
	partition_on_loaded(p);
}

/* ---- asking ---- */

static void drop(struct message *message)
{
	struct load *l = (struct load *)((char *)message - offsetof(struct load, message));

	unlink_load(l);
	load_free(l);
}

static void drop_job(struct job *job)
{
	drop(&((struct load *)job)->message);
}

static struct load *load_new(struct partition *p, enum load_kind kind)
{
	struct load *l = g_new0(struct load, 1);

	l->job.run = run;
	l->job.drop = drop_job;
	l->message.deliver = deliver;
	l->message.drop = drop;
	l->kind = kind;
	l->partition = p;
	l->store = p->owner->node->db->store;
	l->hold = atomic_load(&p->flush.flushed_seq);
	arena_init(&l->arena);
	l->next = p->loads;
	p->loads = l;
	return l;
}

/* A full pool is no reason to fail: what is parked asks again with the next load or tick. */
static bool offer(struct load *l)
{
	const struct fair_key client = l->account == NULL
					       ? (struct fair_key){ .lane = FAIR_SERVER }
					       : fair_account_key(FAIR_USERS, l->account);

	if (workpool_offer_for(l->partition->owner->node->loaders, &l->job, client) == OK)
		return true;
	unlink_load(l);
	load_free(l);
	return false;
}

void load_account(struct partition *p, struct account *a)
{
	for (const struct load *l = p->loads; l != NULL; l = l->next)
		if (l->kind == LOAD_ACCOUNT && strcmp(l->account, a->name) == 0)
			return;
	struct load *l = load_new(p, LOAD_ACCOUNT);

	l->account = g_strdup(a->name);
	offer(l);
}

void load_mailbox(struct partition *p, struct mailbox *m)
{
	if (m->loading)
		return;
	struct load *l = load_new(p, LOAD_MAILBOX);

	l->account = g_strdup(m->account->name);
	l->mailbox = m->id;
	l->uidvalidity = m->uidvalidity;
	l->counters = m->pages->counters;
	l->counted.v = p->apply_next.v - 1;
	m->loading = offer(l);
}

static struct load *load_own_kind(struct partition *p, enum load_kind kind, const struct mailbox *m,
				  const struct own_state *o)
{
	struct load *l = load_new(p, kind);

	l->account = g_strdup(m->account->name);
	l->mailbox = m->id;
	l->counters = m->pages->counters;
	l->reader = o->reader;
	return l;
}

void load_own(struct partition *p, const struct mailbox *m, struct own_state *o)
{
	if (!o->loading)
		o->loading = offer(load_own_kind(p, LOAD_OWN, m, o));
}

void load_own_count(struct partition *p, const struct mailbox *m, struct own_state *o)
{
	if (o->loading)
		return;
	struct load *l = load_own_kind(p, LOAD_COUNT, m, o);

	l->is_behind = l->hold + 1 < p->apply_next.v;
	o->loading = offer(l);
}

void load_dedup(struct partition *p, client_id c)
{
	for (const struct load *l = p->loads; l != NULL; l = l->next)
		if (l->kind == LOAD_DEDUP && client_id_eq(l->client, c))
			return;
	struct load *l = load_new(p, LOAD_DEDUP);

	l->client = c;
	offer(l);
}

/* One at a time, with all that is wanted: what comes meanwhile waits for the next. */
void load_threads(struct partition *p)
{
	for (const struct load *l = p->loads; l != NULL; l = l->next)
		if (l->kind == LOAD_THREADS)
			return;
	struct load *l = load_new(p, LOAD_THREADS);

	l->key_count = threads_wanted(p->accounts.threads);
	l->keys = arena_alloc(&l->arena, (l->key_count + 1) * sizeof(*l->keys));
	threads_take_wanted(p->accounts.threads, l->keys);
	offer(l);
}

/* What was applied above the rows is in memory (threads_age()). What can't be read, the loader
 * reports. */
static enum thread_answer read_thread(void *data, struct thread_key k, uint64_t *thread)
{
	const struct partition *p = data;

	switch ((k.is_receipt ? store_receipt_in_memory : store_threadref_in_memory)(
		p->owner->node->db->store, p->id, (account_id){ k.account }, k.hash, thread)) {
	case OK: return THREAD_KNOWN;
	case ERR_NOT_FOUND: return THREAD_NONE;
	default: return THREAD_UNKNOWN;
	}
}

void load_threads_at_once(struct partition *p)
{
	threads_read_by(p->accounts.threads, read_thread, p);
}

uint64_t load_lowest_hold(const struct partition *p, uint64_t flushed)
{
	for (const struct load *l = p->loads; l != NULL; l = l->next)
		if (l->hold < flushed)
			flushed = l->hold;
	return flushed;
}
