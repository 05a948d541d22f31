/* test_indexer.c: mails that become rows of state/ come into the search index by themselves, and
 * what is gone leaves it. */
#include "tests/unit/await.h"
#include "tests/unit/storage_fixture.h"
#include "tests/unit/storage_records.h"

#include "storage/datadir/db.h"
#include "storage/index/index_private.h"
#include "storage/indexer/indexer_private.h"
#include "storage/mail/decode.h"
#include "storage/mail/mime_scan.h"
#include "storage/mailbox/sort_chunk.h"
#include "storage/state/generation.h"

struct node {
	struct db *db;
	struct flush_partition f;
	struct entry_maker maker;
	unsigned cores;
};

static void node_open(struct node *n, const struct fixture_dir *dir)
{
	struct db_options o = {
		.dir = dir->path, .partitions = 1, .cores = n->cores, .index = DB_INDEX_KEPT_UP
	};
	struct buf why = { 0 };

	ck_assert_int_eq(db_open(&o, &n->db, &why), OK);
	buf_free(&why);
	n->f = (struct flush_partition){ .p = store_pgen(n->db->store, (partition_id){ 0 }),
					 .keeps_log = true };
	ck_assert_int_eq(flusher_register(n->db->flusher, &n->f), OK);
	ck_assert(indexer_claim(n->db->indexer, n->f.p.partition)); /* as before every turn */
	text_index_release(n->db->index, n->f.p.partition);
}

static void node_start(struct node *n, const struct fixture_dir *dir)
{
	node_open(n, dir);
	ck_assert_int_eq(db_start(n->db), OK);
}

static void node_close(struct node *n)
{
	ck_assert_int_eq(flusher_flush_now(n->db->flusher, true), OK);
	flusher_unregister(n->db->flusher, &n->f);
	db_close(&n->db);
}

/* What was put into the maker becomes rows. */
static void node_write(struct node *n)
{
	struct log_entry *e = maker_end(&n->maker);

	flusher_add(n->db->flusher, &n->f, &e, 1);
	log_entry_unref(&e);
	ck_assert_int_eq(flusher_flush_now(n->db->flusher, false), OK);
	ck_assert_int_eq(atomic_load(&n->f.error), OK);
}

/* Mailbox 1 is the account's INBOX. */
static void add_account(struct node *n, uint32_t mailboxes)
{
	ck_assert_uint_le(mailboxes, 2);
	maker_begin(&n->maker, 10);
	put_account(&n->maker, 1, "joe");
	put_mailbox(&n->maker, 1, 1, "INBOX");
	if (mailboxes == 2)
		put_mailbox(&n->maker, 1, 2, "b");
	node_write(n);
}

static void add_mail(struct node *n, uint64_t mailbox, uint32_t uid, const char *text)
{
	struct buf shape = { 0 };
	struct arena a;

	arena_init(&a);
	maker_begin(&n->maker, 10);
	Tm__MessagesAdded *r = put_message(&n->maker, mailbox, uid, uid + 1,
					   make_guid((uint8_t)(mailbox * 50 + uid)), text, 0);

	shape_encode(mime_scan_whole(&a, span_str(text)), &shape);
	r->messages[0]->shape = make_bytes(&n->maker, shape.at, shape.bytes);
	node_write(n);
	buf_free(&shape);
	arena_free(&a);
}

/* Each of the mails has its own body. */
static void add_mails(struct node *n, uint64_t mailbox, uint32_t first, uint32_t last)
{
	static const char text[] = "Subject: a\r\n\r\nfoxes\r\n";
	struct buf shape = { 0 };

	shape_encode(mime_scan_whole(&n->maker.a, span_str(text)), &shape);
	for (uint32_t uid = first; uid <= last;) {
		maker_begin(&n->maker, 10);
		for (unsigned i = 0; i < RECORDS_MAX && uid <= last; i++, uid++) {
			guid body = make_guid((uint8_t)mailbox);

			be32_put(body.b + sizeof(body.b) - 4, uid);
			Tm__MessagesAdded *r =
				put_message(&n->maker, mailbox, uid, uid + 1, body, text, 0);

			r->messages[0]->shape = make_bytes(&n->maker, shape.at, shape.bytes);
		}
		node_write(n);
	}
	buf_free(&shape);
}

static void delete_mailbox(struct node *n, uint64_t mailbox, const char *name)
{
	maker_begin(&n->maker, 10);
	Tm__MailboxDeleted *gone =
		MAKE(&n->maker, MailboxDeleted, mailbox_deleted, MAILBOX_DELETED);

	gone->account = 1;
	gone->mailbox = mailbox;
	gone->name = arena_strdup(&n->maker.a, span_str(name));
	gone->tombstone = arena_alloc(&n->maker.a, sizeof(*gone->tombstone));
	tm__tombstone_row__init(gone->tombstone);
	gone->usage = make_usage(&n->maker, 0, 0);
	node_write(n);
}

static uint32_t known(const struct node *n, uint64_t mailbox)
{
	struct indexed_mailbox m = { { 0 }, { mailbox }, (uint32_t)(1000 + mailbox), { 0 } };

	return text_index_known(n->db->index, m);
}

/* The uids of the mails of a mailbox that may have the word, as a sum. */
static uint64_t find(const struct node *n, uint64_t mailbox, const char *word)
{
	struct indexed_mailbox m = { { 0 }, { mailbox }, (uint32_t)(1000 + mailbox), { 0 } };
	struct text_needle *needle = NULL;
	struct text_hits hits = { 0 };
	uint64_t sum = 0;

	ck_assert_int_eq(text_needle_new(span_str(word), &needle), OK);
	ck_assert_int_eq(text_index_find(n->db->index, m, INDEX_BODY, needle, &hits), OK);
	for (uint32_t uid = uidset_min(&hits.maybe); uid > 0 && uid <= uidset_max(&hits.maybe);
	     uid++)
		sum += uidset_has(&hits.maybe, uid) ? uid : 0;
	text_hits_free(&hits);
	text_needle_free(&needle);
	return sum;
}

START_TEST(it_follows_what_is_stored)
{
	struct fixture_dir dir = dir_make();
	struct node n = { 0 };

	maker_init(&n.maker);
	node_start(&n, &dir);
	add_account(&n, 2);
	add_mail(&n, 1, 1, "Subject: a\r\n\r\nquick foxes\r\n");
	add_mail(&n, 2, 1, "Subject: b\r\n\r\nslow oxen\r\n");
	await(known(&n, 1) == 1 && known(&n, 2) == 1);
	add_mail(&n, 1, 2, "Subject: a\r\n\r\nno animal\r\n");
	add_mail(&n, 1, 3, "Subject: a\r\n\r\na fox\r\n");
	await(known(&n, 1) == 3);
	ck_assert_uint_eq(find(&n, 1, "fox"), 1 + 3);
	ck_assert_uint_eq(find(&n, 2, "fox"), 0);

	/* What it missed it finds at the next start, and what is gone it forgets. */
	delete_mailbox(&n, 2, "b");
	ck_assert_int_eq(text_index_forget(n.db->index,
					   (struct indexed_mailbox){ { 0 }, { 1 }, 1001, { 0 } }),
			 OK);
	node_close(&n);
	node_start(&n, &dir);
	await(known(&n, 1) == 3 && known(&n, 2) == 0);
	ck_assert_uint_eq(find(&n, 1, "fox"), 1 + 3);
	node_close(&n);
	arena_free(&n.maker.a);
	dir_remove(&dir);
}
END_TEST

static int add_chunk(void *data, uint32_t upto, struct span chunk)
{
	struct sort_index *x = data;

	ck_assert_int_eq(sort_chunk_take(x, chunk), OK);
	ck_assert_uint_eq(sort_index_known(x), upto);
	return OK;
}

/* What SORT compares stands there for each three mails; two are too few. */
START_TEST(it_prepares_what_is_sorted)
{
	const struct indexed_mailbox box = { { 0 }, { 1 }, 1001, { 1 } };
	struct sort_index *x = sort_index_new();
	struct fixture_dir dir = dir_make();
	const struct sort_row *row;
	struct node n = { 0 };
	char text[64];

	(void)setenv("TIDEMARK_SORT_CHUNK_MESSAGES", "3", 1);
	maker_init(&n.maker);
	node_start(&n, &dir);
	add_account(&n, 1);
	for (uint32_t uid = 1; uid <= 8; uid++) {
		(void)snprintf(text, sizeof(text), "Subject: Re: s%u\r\n\r\nfoxes\r\n", uid % 2);
		add_mail(&n, 1, uid, text);
	}
	await(known(&n, 1) == 8);
	await(text_index_sorted_known(n.db->index, box) == 6);
	ck_assert_int_eq(text_index_sorted(n.db->index, box, 0, add_chunk, x), OK);
	row = sort_index_row(x, 5);
	ck_assert(row != NULL && row->reply);
	ck_assert(span_is(sort_index_text(x, row->texts[SORT_TEXT_SUBJECT]), "S1"));
	ck_assert_ptr_null(sort_index_row(x, 7));
	ck_assert_int_eq(text_index_forget(n.db->index, box), OK);
	ck_assert_uint_eq(text_index_sorted_known(n.db->index, box), 0);
	sort_index_unref(&x);
	node_close(&n);
	arena_free(&n.maker.a);
	dir_remove(&dir);
	(void)unsetenv("TIDEMARK_SORT_CHUNK_MESSAGES");
}
END_TEST

static void add_three_mails(void *data)
{
	struct node *n = data;

	text_index_pause_by(n->db->index, NULL, NULL);
	for (uint32_t uid = 2; uid <= 4; uid++)
		add_mail(n, 1, uid, "Subject: b\r\n\r\noxen\r\n");
}

START_TEST(what_comes_during_a_turn_is_prepared_for_sorting)
{
	struct waiting w = { .key = { { 0 }, { 1 } }, .account = { 1 }, .messages = 1 };
	const struct indexed_mailbox box = { { 0 }, { 1 }, 1001, { 1 } };
	struct fixture_dir dir = dir_make();
	struct node n = { 0 };

	(void)setenv("TIDEMARK_SORT_CHUNK_MESSAGES", "3", 1);
	maker_init(&n.maker);
	node_open(&n, &dir);
	add_account(&n, 1);
	add_mail(&n, 1, 1, "Subject: a\r\n\r\nfoxes\r\n");
	text_index_pause_by(n.db->index, add_three_mails, &n);
	ck_assert_int_eq(indexer_mailbox(n.db->indexer, &w), OK);
	ck_assert_int_eq(indexer_mailbox(n.db->indexer, &w), OK);
	ck_assert_uint_eq(known(&n, 1), 4);
	ck_assert_uint_eq(text_index_sorted_known(n.db->index, box), 3);
	node_close(&n);
	arena_free(&n.maker.a);
	dir_remove(&dir);
	(void)unsetenv("TIDEMARK_SORT_CHUNK_MESSAGES");
}
END_TEST

struct interrupted_node {
	struct node node;
	struct index_erasure *erasure; /* NULL: request a rebuild instead */
};

static void interrupt(void *data)
{
	struct interrupted_node *n = data;

	text_index_pause_by(n->node.db->index, NULL, NULL);
	if (n->erasure != NULL)
		indexer_erase(n->node.db->indexer, n->erasure);
	else
		indexer_rebuild(n->node.db->indexer);
}

START_TEST(a_backlog_delays_no_erasure_and_no_rebuild)
{
	struct waiting w = { .key = { { 0 }, { 1 } }, .account = { 1 }, .messages = 1 };
	struct kv_erasure progress = { 0 };
	struct index_erasure erasure = { .progress = &progress };
	struct interrupted_node n = { .erasure = _i % 2 == 0 ? &erasure : NULL };
	const bool is_searched = _i >= 2;
	struct fixture_dir dir = dir_make();

	maker_init(&n.node.maker);
	node_open(&n.node, &dir);
	add_account(&n.node, 1);
	add_mails(&n.node, 1, 1, INDEX_BATCH_MESSAGES);
	add_mail(&n.node, 1, INDEX_BATCH_MESSAGES + 1, "Subject: b\r\n\r\noxen\r\n");
	text_index_pause_by(n.node.db->index, interrupt, &n);
	n.node.db->indexer->hurries = is_searched;
	ck_assert_int_eq(indexer_mailbox(n.node.db->indexer, &w), ERR_BUSY);
	ck_assert_uint_eq(known(&n.node, 1), INDEX_BATCH_MESSAGES);
	ck_assert(text_index_is_wanted(n.node.db->index, 0) == is_searched);
	ck_assert_int_eq(db_start(n.node.db), OK);
	await(n.erasure != NULL ? atomic_load(&erasure.is_done)
				: !indexer_rebuild_is_pending(n.node.db->indexer));
	await(known(&n.node, 1) == INDEX_BATCH_MESSAGES + 1);
	ck_assert_uint_eq(find(&n.node, 1, "oxen"), INDEX_BATCH_MESSAGES + 1);
	node_close(&n.node);
	arena_free(&n.node.maker.a);
	dir_remove(&dir);
}
END_TEST

/* How the indexer learns of its work in mailbox 2. */
enum delay { BY_THE_FLUSHER, BY_THE_FLUSHER_AFTER_A_SEARCH, BY_THE_SCAN, BY_THE_SWEEP, DELAYS };

struct busy_node {
	struct node node;
	uint32_t uid;   /* the last one of mailbox 1 */
	bool owes_mail; /* to mailbox 2 */
	_Atomic bool is_done;
};

/* Runs whenever the indexer writes, so mailbox 1 is always due. */
static void keep_delivering(void *data)
{
	struct busy_node *n = data;

	if (atomic_load(&n->is_done))
		return;
	add_mails(&n->node, 1, n->uid + 1, n->uid + INDEX_TURN_MESSAGES);
	n->uid += INDEX_TURN_MESSAGES;
	if (n->owes_mail)
		add_mails(&n->node, 2, 1, 1);
	n->owes_mail = false;
}

static void index_mailbox(const struct node *n, uint64_t mailbox)
{
	struct waiting w = { .key = { { 0 }, { mailbox } }, .account = { 1 } };

	ck_assert(indexer_claim(n->db->indexer, w.key.partition));
	ck_assert_int_eq(indexer_mailbox(n->db->indexer, &w), OK);
	text_index_release(n->db->index, w.key.partition);
}

START_TEST(a_busy_mailbox_delays_nothing_else)
{
	struct busy_node n = { .owes_mail = _i < BY_THE_SCAN };
	struct fixture_dir dir = dir_make();

	maker_init(&n.node.maker);
	node_open(&n.node, &dir);
	add_account(&n.node, 2);
	if (!n.owes_mail)
		add_mails(&n.node, 2, 1, 1);
	if (_i == BY_THE_SWEEP) {
		index_mailbox(&n.node, 2);
		delete_mailbox(&n.node, 2, "b");
	} else {
		node_close(&n.node);
		node_open(&n.node, &dir);
	}
	add_mails(&n.node, 1, 1, n.uid = INDEX_TURN_MESSAGES);
	if (_i == BY_THE_FLUSHER_AFTER_A_SEARCH)
		text_index_want(n.node.db->index,
				(struct indexed_mailbox){ { 0 }, { 1 }, 1001, { 1 } });
	text_index_pause_by(n.node.db->index, keep_delivering, &n);
	ck_assert_uint_eq(known(&n.node, 2), _i == BY_THE_SWEEP);
	ck_assert_int_eq(db_start(n.node.db), OK);
	await(known(&n.node, 2) == (_i != BY_THE_SWEEP));
	atomic_store(&n.is_done, true);
	indexer_stop(n.node.db->indexer);
	node_close(&n.node);
	arena_free(&n.node.maker.a);
	dir_remove(&dir);
}
END_TEST

START_TEST(a_sweep_pauses_no_other_thread)
{
	struct fixture_dir dir = dir_make();
	struct node n = { .cores = 8 };

	maker_init(&n.maker);
	node_open(&n, &dir);
	add_account(&n, 2);
	add_mails(&n, 2, 1, 1);
	index_mailbox(&n, 2);
	delete_mailbox(&n, 2, "b");
	ck_assert_uint_eq(n.db->indexer->group->count, 2);
	indexer_enter(n.db->indexer->group->at[1]); /* like a long turn */
	ck_assert_int_eq(db_start(n.db), OK);
	await(known(&n, 2) == 0);
	indexer_leave(n.db->indexer->group->at[1]);
	node_close(&n);
	arena_free(&n.maker.a);
	dir_remove(&dir);
}
END_TEST

/* Lets the hour pass. Returns the number of partitions and accounts that the sweep visits. */
static unsigned sweep(const struct node *n)
{
	struct waiting w;
	unsigned steps = 0;

	while (indexer_take_next(n->db->indexer, &w))
		continue;
	n->db->indexer->sweep.next_ms = 0;
	while (indexer_sweep_step(n->db->indexer))
		steps++;
	ck_assert(!indexer_look(n->db->indexer));
	return steps - 1; /* one step chooses the accounts */
}

static uint64_t bodies(const struct node *n)
{
	struct text_index_figures f;

	text_index_figures(n->db->index, &f);
	return f.mails;
}

static void expunge(struct node *n, uint32_t first, uint32_t last)
{
	maker_begin(&n->maker, 10);
	put_expunge(&n->maker, 1, first, last, 1000 + last)->counters->uidnext = 801;
	node_write(n);
}

START_TEST(a_sweep_visits_only_what_has_changed)
{
	struct fixture_dir dir = dir_make();
	struct node n = { 0 };

	maker_init(&n.maker);
	node_open(&n, &dir);
	add_account(&n, 2);
	add_mails(&n, 1, 1, 800);
	index_mailbox(&n, 1);
	ck_assert(indexer_look(n.db->indexer));
	ck_assert_uint_eq(sweep(&n), 2);
	add_mails(&n, 2, 1, 200);
	index_mailbox(&n, 2);
	ck_assert_uint_eq(sweep(&n), 0);

	/* The first expunge costs a lookup of the account's size. Further ones add up. */
	expunge(&n, 1, 1);
	ck_assert_uint_eq(sweep(&n), 1);
	expunge(&n, 2, 100);
	ck_assert_uint_eq(sweep(&n), 0);
	expunge(&n, 101, 130);
	ck_assert_uint_eq(sweep(&n), 1);
	ck_assert_uint_eq(bodies(&n), 1000);
	expunge(&n, 131, 500);
	ck_assert_uint_eq(sweep(&n), 1);
	ck_assert_uint_eq(bodies(&n), 500);

	/* A deleted mailbox keeps its bodies until it is purged. */
	delete_mailbox(&n, 2, "b");
	ck_assert_uint_eq(sweep(&n), 1);
	ck_assert_uint_eq(known(&n, 2), 0);
	maker_begin(&n.maker, 10);
	Tm__MailboxPurged *purged = MAKE(&n.maker, MailboxPurged, mailbox_purged, MAILBOX_PURGED);

	purged->account = 1;
	purged->mailbox = 2;
	node_write(&n);
	ck_assert_uint_eq(sweep(&n), 1);
	ck_assert_uint_eq(bodies(&n), 300);

	maker_begin(&n.maker, 10);
	put_account_deleted(&n.maker, 1, "joe");
	node_write(&n);
	ck_assert_uint_eq(sweep(&n), 1);
	ck_assert_uint_eq(bodies(&n), 0);
	ck_assert_uint_eq(sweep(&n), 0);
	node_close(&n);
	arena_free(&n.maker.a);
	dir_remove(&dir);
}
END_TEST

/* The operations whose cost grows with a store, as this thread calls them. */
static _Thread_local unsigned walks, range_deletions;
static struct kv_ops counted_ops[2];
static const struct kv_ops *real_ops[2];

static const struct kv_ops *ops_of(const struct kv *kv)
{
	return real_ops[kv->ops - counted_ops];
}

static int count_iterate(struct kv *kv, const struct kv_snapshot *s, enum kv_family f,
			 struct kv_range range, kv_row_fn fn, void *data)
{
	walks++;
	return ops_of(kv)->iterate(kv, s, f, range, fn, data);
}

static int count_last(struct kv *kv, enum kv_family f, struct kv_range range, kv_row_fn fn,
		      void *data)
{
	walks++;
	return ops_of(kv)->last(kv, f, range, fn, data);
}

static void count_range_deletion(struct kv_batch *b, enum kv_family f, struct kv_range range)
{
	range_deletions++;
	ops_of(b->kv)->batch_delete_range(b, f, range);
}

static void count_operations(struct kv *kv, unsigned i)
{
	real_ops[i] = kv->ops;
	counted_ops[i] = *kv->ops;
	counted_ops[i].iterate = count_iterate;
	counted_ops[i].last = count_last;
	counted_ops[i].batch_delete_range = count_range_deletion;
	kv->ops = &counted_ops[i];
}

START_TEST(a_lone_message_needs_only_lookups)
{
	const uint32_t first = 1030; /* above one chunk of sort keys */
	struct fixture_dir dir = dir_make();
	struct text_index_figures f;
	struct node n = { 0 };

	maker_init(&n.maker);
	node_open(&n, &dir);
	add_account(&n, 1);
	add_mails(&n, 1, 1, first - 1);
	n.db->indexer->hurries = true;
	index_mailbox(&n, 1);
	count_operations(n.db->state_kv, 0);
	count_operations(n.db->index->kv, 1);
	for (uint32_t uid = first; uid < first + INDEX_MERGE_SEGMENTS; uid++) {
		add_mails(&n, 1, uid, uid);
		walks = 0;
		index_mailbox(&n, 1);
		ck_assert_uint_eq(known(&n, 1), uid);
		ck_assert_uint_eq(walks, 0);
	}
	ck_assert(indexer_merge_next(n.db->indexer));
	text_index_figures(n.db->index, &f);
	ck_assert_uint_eq(f.segments, 3);
	ck_assert_uint_eq(range_deletions, 0);
	n.db->state_kv->ops = real_ops[0];
	n.db->index->kv->ops = real_ops[1];
	node_close(&n);
	arena_free(&n.maker.a);
	dir_remove(&dir);
}
END_TEST

START_TEST(a_lost_index_is_rebuilt_without_delay)
{
	struct fixture_dir dir = dir_make();
	struct node n = { 0 };

	maker_init(&n.maker);
	node_open(&n, &dir);
	add_account(&n, 1);
	add_mails(&n, 1, 1, 3);
	index_mailbox(&n, 1);
	ck_assert(indexer_look(n.db->indexer) && !indexer_look(n.db->indexer));
	text_index_clear(n.db->index); /* as after damage */
	ck_assert(indexer_look(n.db->indexer));
	node_close(&n);
	arena_free(&n.maker.a);
	dir_remove(&dir);
}
END_TEST

/* Opens a node whose indexer does not run, and leaves it a merge to do. */
static void open_with_merge_due(struct node *n, const struct fixture_dir *dir)
{
	maker_init(&n->maker);
	node_open(n, dir);
	add_account(n, 1);
	for (uint32_t uid = 1; uid <= INDEX_MERGE_SEGMENTS; uid++) {
		add_mail(n, 1, uid, "Subject: a\r\n\r\nfoxes\r\n");
		index_mailbox(n, 1);
	}
	ck_assert_uint_eq(find(n, 1, "fox"), 1 + 2 + 3 + 4);
}

START_TEST(a_partition_that_leaves_and_returns_loses_no_word)
{
	const struct pgen empty = { { 0 }, GENERATION_FIRST + 1 };
	struct fixture_dir dir = dir_make();
	struct node n = { 0 };

	open_with_merge_due(&n, &dir);
	store_set_pgen(n.db->store, empty);
	ck_assert(indexer_merge_next(n.db->indexer));
	ck_assert_uint_eq(known(&n, 1), 0);
	store_set_pgen(n.db->store, n.f.p);
	index_mailbox(&n, 1);
	ck_assert_uint_eq(find(&n, 1, "fox"), 1 + 2 + 3 + 4);
	node_close(&n);
	arena_free(&n.maker.a);
	dir_remove(&dir);
}
END_TEST

START_TEST(a_merge_takes_no_replaced_row_for_a_deleted_message)
{
	const struct pgen next = { { 0 }, GENERATION_FIRST + 1 };
	struct fixture_dir dir = dir_make();
	struct node n = { 0 };

	open_with_merge_due(&n, &dir);
	ck_assert(indexer_claim(n.db->indexer, next.partition));
	store_set_pgen(n.db->store, next);
	ck_assert_int_eq(generation_delete(n.db->state_kv, n.f.p), OK);
	(void)indexer_merge(n.db->indexer, next.partition, (account_id){ 1 }, MERGE_NEIGHBOURS);
	text_index_release(n.db->index, next.partition);
	ck_assert_uint_eq(find(&n, 1, "fox"), 1 + 2 + 3 + 4);
	node_close(&n);
	arena_free(&n.maker.a);
	dir_remove(&dir);
}
END_TEST

/* Also in the middle of its work: room is for what makes more of it. */
START_TEST(it_waits_while_the_disk_is_short)
{
	struct waiting w = { .key = { { 0 }, { 1 } }, .account = { 1 }, .messages = 1 };
	struct fixture_dir dir = dir_make();
	struct node n = { 0 };

	maker_init(&n.maker);
	node_open(&n, &dir);
	add_account(&n, 1);
	add_mail(&n, 1, 1, "Subject: a\r\n\r\nquick foxes\r\n");
	(void)room_refused(n.db->room);
	ck_assert_int_eq(indexer_mailbox(n.db->indexer, &w), ERR_NO_SPACE);
	ck_assert_uint_eq(known(&n, 1), 0);
	while (room_is_short(n.db->room))
		room_look(n.db->room, 0);
	ck_assert_int_eq(indexer_mailbox(n.db->indexer, &w), OK);
	ck_assert_uint_eq(known(&n, 1), 1);
	node_close(&n);
	arena_free(&n.maker.a);
	dir_remove(&dir);
}
END_TEST

/* A client that searched has waited once. The mailbox's turn would come in 46 days, which is
 * longer than most test machines have been up. */
START_TEST(what_is_searched_comes_first)
{
	const struct indexed_mailbox box = { { 0 }, { 1 }, 1001, { 1 } };
	struct waiting other = { .key = { { 0 }, { 2 } }, .account = { 1 }, .messages = 1 };
	struct fixture_dir dir = dir_make();
	struct node n = { 0 };

	(void)setenv("TIDEMARK_INDEX_QUIET_MILLISECONDS", "4000000000", 1);
	maker_init(&n.maker);
	node_open(&n, &dir);
	add_account(&n, 2);
	add_mail(&n, 2, 1, "Subject: b\r\n\r\nslow oxen\r\n");
	text_index_want(n.db->index, box);
	text_index_want(n.db->index, box);
	ck_assert_int_eq(indexer_mailbox(n.db->indexer, &other), ERR_BUSY);
	ck_assert_int_eq(db_start(n.db), OK);
	await(known(&n, 2) == 1); /* all is looked through at the start */
	struct indexer_figures f;
	await((indexer_figures(n.db->indexer, &f), f.waiting == 0));
	add_mail(&n, 2, 2, "Subject: b\r\n\r\nmore oxen\r\n");
	add_mail(&n, 1, 1, "Subject: a\r\n\r\nquick foxes\r\n");
	ck_assert_uint_eq(known(&n, 1), 0);
	text_index_want(n.db->index, box);
	await(known(&n, 1) == 1);
	ck_assert(!text_index_is_wanted(n.db->index, 0));
	ck_assert_uint_eq(known(&n, 2), 1);
	node_close(&n);
	arena_free(&n.maker.a);
	dir_remove(&dir);
	(void)setenv("TIDEMARK_INDEX_QUIET_MILLISECONDS", "1", 1);
}
END_TEST

/* An import is indexed while it comes in: the mailbox would be quiet in an hour. Merges follow. */
START_TEST(many_mails_do_not_wait)
{
	struct fixture_dir dir = dir_make();
	struct text_index_figures f;
	struct node n = { 0 };

	(void)setenv("TIDEMARK_INDEX_QUIET_MILLISECONDS", "3600000", 1);
	maker_init(&n.maker);
	node_start(&n, &dir);
	/* The scan at the start must end first, because it indexes whatever it finds. */
	await(atomic_load(&n.db->indexer->looked_at[0]) != 0);
	text_index_want(n.db->index, (struct indexed_mailbox){ { 0 }, { 2 }, 1002, { 1 } });
	await(!text_index_is_wanted(n.db->index, 0));
	add_account(&n, 1);
	for (uint32_t uid = 1; uid <= INDEX_TURN_MESSAGES; uid++)
		add_mail(&n, 1, uid, "Subject: a\r\n\r\nquick foxes\r\n");
	await(known(&n, 1) == INDEX_TURN_MESSAGES);
	ck_assert_uint_eq(find(&n, 1, "fox"), INDEX_TURN_MESSAGES * (INDEX_TURN_MESSAGES + 1) / 2);
	(void)setenv("TIDEMARK_INDEX_QUIET_MILLISECONDS", "1", 1);
	node_close(&n);
	node_start(&n, &dir);
	for (uint32_t uid = 1; uid <= INDEX_MERGE_SEGMENTS; uid++) {
		add_mail(&n, 1, INDEX_TURN_MESSAGES + uid, "Subject: a\r\n\r\nslow oxen\r\n");
		await(known(&n, 1) == INDEX_TURN_MESSAGES + uid);
	}
	await((text_index_figures(n.db->index, &f), f.segments <= 2));
	node_close(&n);
	arena_free(&n.maker.a);
	dir_remove(&dir);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("indexer");
	TCase *t = tcase_create("indexer");
	int failed;

	mail_init();
	(void)setenv("TIDEMARK_INDEX_QUIET_MILLISECONDS", "1", 1);
	tcase_set_timeout(t, 120);
	tcase_add_test(t, it_follows_what_is_stored);
	tcase_add_test(t, it_prepares_what_is_sorted);
	tcase_add_test(t, what_comes_during_a_turn_is_prepared_for_sorting);
	tcase_add_loop_test(t, a_backlog_delays_no_erasure_and_no_rebuild, 0, 4);
	tcase_add_loop_test(t, a_busy_mailbox_delays_nothing_else, 0, DELAYS);
	tcase_add_test(t, a_sweep_pauses_no_other_thread);
	tcase_add_test(t, a_sweep_visits_only_what_has_changed);
	tcase_add_test(t, a_lone_message_needs_only_lookups);
	tcase_add_test(t, a_lost_index_is_rebuilt_without_delay);
	tcase_add_test(t, a_partition_that_leaves_and_returns_loses_no_word);
	tcase_add_test(t, a_merge_takes_no_replaced_row_for_a_deleted_message);
	tcase_add_test(t, it_waits_while_the_disk_is_short);
	tcase_add_test(t, what_is_searched_comes_first);
	tcase_add_test(t, many_mails_do_not_wait);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
