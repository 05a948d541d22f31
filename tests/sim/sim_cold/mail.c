/* mail.c: what clients do to a site, and the checks of what they can read. */
#include "tests/sim/sim_cold/world.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/hex.h"
#include "storage/mail/mime_scan.h"
#include "storage/state/store_cold.h"

enum { ACCOUNT = 1, MAILBOX = 1, LARGE_EVERY = 97 };

static const partition_id PARTITION = { 0 };

static guid id_of(uint32_t body)
{
	struct sim_random r = { body };
	guid g;

	be64_put(g.b, sim_next(&r));
	be64_put(g.b + 8, sim_next(&r));
	return g;
}

static void put_body(struct buf *out, uint32_t body)
{
	struct sim_random r = { body };

	buf_printf(out, "Subject: %u\r\n\r\n", body);
	for (uint64_t lines = 2 + sim_below(&r, 10); lines > 0; lines--)
		buf_printf(out, "%" G_GUINT64_FORMAT "\r\n", sim_next(&r));
	while (body % LARGE_EVERY == 0 && out->bytes <= MESSAGE_CHUNK_BYTES)
		buf_printf(out, "%900zu\r\n", out->bytes);
}

static ProtobufCBinaryData data_of(const void *at, size_t bytes)
{
	return (ProtobufCBinaryData){ bytes, (uint8_t *)(uintptr_t)at };
}

static void commit(struct site *s, Tm__Record__WhatCase what, void *content)
{
	Tm__Record record = TM__RECORD__INIT;

	record.what_case = what;
	record.chunk_stored = content; /* a union of pointers */
	site_commit(s, &record);
}

/* ---- clients ---- */

static void store_chunk(struct site *s, guid id, const struct buf *text, uint32_t n)
{
	Tm__ChunkStored chunk = TM__CHUNK_STORED__INIT;

	chunk.guid = data_of(id.b, sizeof(id.b));
	chunk.n = n;
	chunk.bytes = data_of(text->at + (size_t)n * MESSAGE_CHUNK_BYTES,
			      pack_chunk_bytes(text->bytes, n));
	commit(s, TM__RECORD__WHAT_CHUNK_STORED, &chunk);
}

/* If the body exists already, this is a COPY between accounts, which stores its chunks again. */
static void add_message(struct site *s, uint32_t body)
{
	Tm__MessagesAdded record = TM__MESSAGES_ADDED__INIT;
	Tm__AddedMessage message = TM__ADDED_MESSAGE__INIT, *messages = &message;
	Tm__MessageRow row = TM__MESSAGE_ROW__INIT;
	Tm__FlagSet flags = TM__FLAG_SET__INIT;
	Tm__CountersRow counters = TM__COUNTERS_ROW__INIT;
	struct buf text = { 0 }, shape = { 0 };
	guid id = id_of(body);
	struct arena a;

	arena_init(&a);
	put_body(&text, body);
	shape_encode(mime_scan_whole(&a, buf_span(&text)), &shape);
	for (; row.chunks < pack_chunk_count(text.bytes); row.chunks++)
		store_chunk(s, id, &text, row.chunks);
	row.guid = data_of(id.b, sizeof(id.b));
	row.size = text.bytes;
	row.savedate = clock_real_seconds();
	row.internaldate = row.savedate - (chance(50) ? 0 : DAY_MS / 1000);
	message.row = &row;
	message.flags = &flags;
	message.shape = data_of(shape.at, shape.bytes);
	record.account = ACCOUNT;
	record.mailbox = MAILBOX;
	record.modseq = s->seq + 1;
	record.first_uid = ++s->mail.next_uid;
	record.n_messages = 1;
	record.messages = &messages;
	record.counters = &counters;
	commit(s, TM__RECORD__WHAT_MESSAGES_ADDED, &record);
	s->mail.messages[s->mail.count].uid = record.first_uid;
	s->mail.messages[s->mail.count++].body = body;
	arena_free(&a);
	buf_free(&text);
	buf_free(&shape);
}

static void expunge(struct site *s, unsigned i)
{
	Tm__MessagesExpunged record = TM__MESSAGES_EXPUNGED__INIT;
	Tm__CountersRow counters = TM__COUNTERS_ROW__INIT;
	struct uidset uids = { 0 };
	struct arena a;

	arena_init(&a);
	uidset_add_range(&uids, s->mail.messages[i].uid, s->mail.messages[i].uid);
	record.account = ACCOUNT;
	record.mailbox = MAILBOX;
	record.prune_to = s->seq;
	record.modseq = s->seq + 1;
	record.uids = uidset_encode_arena(&uids, &a);
	record.counters = &counters;
	commit(s, TM__RECORD__WHAT_MESSAGES_EXPUNGED, &record);
	s->mail.messages[i] = s->mail.messages[--s->mail.count];
	uidset_free(&uids);
	arena_free(&a);
}

static int collect_body(void *data, guid id, const struct candidate_row *row)
{
	Tm__BodiesCollected record = TM__BODIES_COLLECTED__INIT;
	ProtobufCBinaryData ids = data_of(id.b, sizeof(id.b));

	(void)row;
	record.n_guids = 1;
	record.guids = &ids;
	commit(data, TM__RECORD__WHAT_BODIES_COLLECTED, &record);
	return OK;
}

static struct store_snapshot *flushed_snapshot(struct site *s)
{
	struct store_snapshot *snapshot;

	site_flush(s);
	if (store_snapshot_open(s->store, &snapshot) < 0)
		found("there is no snapshot");
	return snapshot;
}

void mail_collect(struct site *s)
{
	struct store_snapshot *snapshot = flushed_snapshot(s);

	if (store_candidates(snapshot, PARTITION, NULL, collect_body, s) < 0)
		found("the candidates cannot be read");
	store_snapshot_close(&snapshot);
}

void mail_act(struct site *s)
{
	struct mail *m = &s->mail;

	if (chance(25))
		mail_collect(s);
	else if (m->count > 0 && (m->count == MESSAGES_MAX || chance(35)))
		expunge(s, (unsigned)below(m->count));
	else if (m->count > 0 && chance(15))
		add_message(s, m->messages[below(m->count)].body);
	else
		add_message(s, ++world.next_body);
}

void mail_deliver(struct site *s)
{
	if (s->mail.count < MESSAGES_MAX)
		add_message(s, ++world.next_body);
}

void mail_delete_all(struct site *s)
{
	while (s->mail.count > 0)
		expunge(s, 0);
	mail_collect(s);
}

/* ---- checks ---- */

struct pack_check {
	struct site *site;
	GHashTable *dead;
	uint64_t located_bytes, live_bytes;
	unsigned rows, live_packs, sparse_packs, draining_packs;
};

static int add_location(void *data, guid body, const Tm__ColdRow *row)
{
	(void)body;
	((struct pack_check *)data)->located_bytes += cold_row_packed_bytes(row);
	return OK;
}

static int add_pack(void *data, const Tm__PackName *name, const Tm__PackRow *row)
{
	struct pack_check *c = data;
	char id[2 * PACK_ID_BYTES + 1];

	hex_write(id, name->id.data, PACK_ID_BYTES);
	char *key = g_strconcat(name->store, " ", id, NULL);

	c->rows++;
	c->live_bytes += row->live_bytes;
	if (row->state == TM__PACK_STATE__PACK_DEAD) {
		g_hash_table_add(c->dead, key);
		return OK;
	}
	if (g_hash_table_contains(c->site->dead_packs, key))
		found("the dead pack %s has revived", key);
	g_free(key);
	c->live_packs++;
	c->sparse_packs += 2 * row->live_bytes + PACK_HEADER_BYTES < row->bytes;
	c->draining_packs += object_store_drains(object_stores_find(c->site->objects, name->store));
	return OK;
}

static struct pack_check check_packs(struct site *s)
{
	struct pack_check c = {
		.site = s, .dead = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL)
	};
	struct store_snapshot *snapshot = flushed_snapshot(s);
	struct arena a;

	arena_init(&a);
	if (store_colds(snapshot, PARTITION, NULL, &a, add_location, &c) < 0 ||
	    store_packs(snapshot, PARTITION, NULL, &a, add_pack, &c) < 0)
		found("the rows of packs cannot be read");
	if (c.located_bytes != c.live_bytes)
		found("the live bytes of the packs differ from the sum of the locations");
	g_hash_table_destroy(s->dead_packs);
	s->dead_packs = c.dead;
	arena_free(&a);
	store_snapshot_close(&snapshot);
	return c;
}

bool mail_is_in_store(struct site *s, const char *store)
{
	struct store_snapshot *snapshot = flushed_snapshot(s);
	Tm__PacksAnswer answer;
	bool has_packs = false;
	struct arena a;

	arena_init(&a);
	if (store_pack_totals(snapshot, PARTITION, &a, &answer) < 0)
		found("the rows of packs cannot be read");
	for (size_t i = 0; i < answer.n_totals; i++)
		has_packs |= answer.totals[i]->live_packs > 0 &&
			     strcmp(answer.totals[i]->store, store) == 0;
	arena_free(&a);
	store_snapshot_close(&snapshot);
	return has_packs;
}

void mail_check(struct site *s)
{
	(void)check_packs(s);
	world.is_checking = true;
	for (unsigned i = 0; i < s->mail.count; i++) {
		uint32_t body = s->mail.messages[i].body;
		struct buf expected = { 0 }, got = { 0 };

		put_body(&expected, body);
		int rc = store_body(s->store, PARTITION, id_of(body), 0, expected.bytes, &got);

		if (rc < 0 || !span_eq(buf_span(&expected), buf_span(&got)))
			found("body %u is lost: %s", body, rc < 0 ? err_name(rc) : "wrong bytes");
		buf_free(&expected);
		buf_free(&got);
	}
	world.is_checking = false;
}

static int check_message(void *data, const struct message_info *m)
{
	const struct site *s = data;
	struct store_snapshot *snapshot;

	if (store_snapshot_open(s->store, &snapshot) < 0 ||
	    store_has_local_chunk(snapshot, PARTITION, m) != (s->layout == DRAINS_BOTH))
		found(s->layout == DRAINS_BOTH ? "a body was not recalled"
					       : "a body was not packed");
	store_snapshot_close(&snapshot);
	return OK;
}

void mail_check_settled(struct site *s)
{
	struct pack_check c = check_packs(s);
	struct store_snapshot *snapshot = flushed_snapshot(s);
	const struct leader *l = s->leaders->pdata[s->leaders->len - 1];
	const struct pack_status *status = pack_job_status(l->job);
	struct message_cursor cursor = { 0 };
	unsigned packs = 0, objects = 0;

	(void)store_partition_messages(snapshot, PARTITION, &cursor, check_message, s);
	store_snapshot_close(&snapshot);
	for (unsigned i = 0; i < BUCKETS; i++) {
		packs += bucket_count(&world.buckets[i], PACK_HEADER_BYTES + 1);
		objects += bucket_count(&world.buckets[i], 0);
	}
	if (packs != c.live_packs || c.sparse_packs > 0 || c.draining_packs > 0)
		found("%u packs remain: %u are live, %u sparse, %u in a draining store", packs,
		      c.live_packs, c.sparse_packs, c.draining_packs);
	if (c.live_packs == 0 && objects + c.rows > 0)
		found("%u heartbeats and %u rows remain without a live pack", objects, c.rows);
	if (status->due_bodies + status->missing + status->damaged > 0 ||
	    status->packing_paused[0] != '\0' || status->deletion_paused[0] != '\0')
		found("the status still reports a problem: %s%s", status->packing_paused,
		      status->deletion_paused);
}
