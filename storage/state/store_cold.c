#include "storage/state/store_cold.h"

#include "storage/base/err.h"
#include "storage/state/store_private.h"

#include <string.h>

/* ---- locations ---- */

static int decode_cold(struct span value, struct arena *a, Tm__ColdRow **ret)
{
	Tm__ColdRow *row = row_cold(value, a);

	if (row == NULL)
		return ERR_CORRUPT;
	*ret = row;
	return OK;
}

int store_cold(struct store_snapshot *s, partition_id p, guid body, struct arena *a,
	       Tm__ColdRow **ret)
{
	struct key k;
	int rc = store_lookup(s, TABLE_COLD, key_cold(&k, store_pgen(s->store, p), body));

	return rc < 0 ? rc : decode_cold(buf_span(&s->value), a, ret);
}

int store_cold_newest(struct store *s, partition_id p, guid body, struct arena *a,
		      Tm__ColdRow **ret)
{
	struct key k;
	struct buf value = { 0 };
	int rc = kv_get_tier(s->state, s->tier, table_family(TABLE_COLD),
			     key_cold(&k, store_pgen(s, p), body), &value);

	if (rc == OK)
		rc = decode_cold(buf_span(&value), a, ret);
	buf_free(&value);
	return rc;
}

/* Walks over a table, after the key `after` unless that is empty. */
static int walk_after(struct store_snapshot *s, partition_id p, enum table t, struct span after,
		      kv_row_fn fn, void *data)
{
	struct store_range r;
	struct buf from = { 0 };

	store_walk_init(&r, s, &(struct key_parts){ .p = store_pgen(s->store, p), .table = t }, 0);
	if (after.bytes > 0) {
		kv_key_above(&from, after);
		r.range.lo = buf_span(&from);
	}
	int rc = store_walk_run(&r, t, fn, data);

	buf_free(&from);
	return rc;
}

struct cold_walk {
	struct arena *arena;
	int (*fn)(void *data, guid body, const Tm__ColdRow *row);
	void *data;
};

static int visit_cold(void *data, struct span key, struct span value)
{
	const struct cold_walk *w = data;
	struct key_parts k;

	arena_reset(w->arena);
	const Tm__ColdRow *row = row_cold(value, w->arena);

	return row == NULL || !key_get(key, &k) ? ERR_CORRUPT : w->fn(w->data, k.guid, row);
}

int store_colds(struct store_snapshot *s, partition_id p, const guid *after, struct arena *a,
		int (*fn)(void *data, guid body, const Tm__ColdRow *row), void *data)
{
	struct cold_walk w = { a, fn, data };
	struct key k;
	struct span key =
		after == NULL ? span_of("", 0) : key_cold(&k, store_pgen(s->store, p), *after);

	return walk_after(s, p, TABLE_COLD, key, visit_cold, &w);
}

/* ---- packs ---- */

int store_pack(struct store_snapshot *s, partition_id p, const Tm__PackName *name, struct arena *a,
	       Tm__PackRow **ret)
{
	struct key k;
	int rc = store_lookup(s, TABLE_PACK, pack_key(&k, store_pgen(s->store, p), name));

	if (rc < 0)
		return rc;
	Tm__PackRow *row = row_pack(buf_span(&s->value), a);

	if (row == NULL)
		return ERR_CORRUPT;
	*ret = row;
	return OK;
}

int store_pack_newest(struct store *s, partition_id p, const Tm__PackName *name, struct arena *a,
		      Tm__PackRow **ret)
{
	struct key k;
	struct buf value = { 0 };
	int rc = kv_get(s->state, NULL, table_family(TABLE_PACK),
			pack_key(&k, store_pgen(s, p), name), &value);
	Tm__PackRow *row = rc == OK ? row_pack(buf_span(&value), a) : NULL;

	buf_free(&value);
	if (row == NULL)
		return rc < 0 ? rc : ERR_CORRUPT;
	*ret = row;
	return OK;
}

struct pack_walk {
	struct arena *arena;
	int (*fn)(void *data, const Tm__PackName *name, const Tm__PackRow *row);
	void *data;
};

static int visit_pack(void *data, struct span key, struct span value)
{
	const struct pack_walk *w = data;
	struct key_parts k;

	arena_reset(w->arena);
	const Tm__PackRow *row = row_pack(value, w->arena);

	if (row == NULL || !key_get(key, &k))
		return ERR_CORRUPT;
	const Tm__PackName *name = pack_name_of_key(&k, w->arena);

	return pack_name_is_valid(name) ? w->fn(w->data, name, row) : ERR_CORRUPT;
}

int store_packs(struct store_snapshot *s, partition_id p, const Tm__PackName *after,
		struct arena *a,
		int (*fn)(void *data, const Tm__PackName *name, const Tm__PackRow *row), void *data)
{
	struct pack_walk w = { a, fn, data };
	struct key k;
	struct span key =
		after == NULL ? span_of("", 0) : pack_key(&k, store_pgen(s->store, p), after);

	return walk_after(s, p, TABLE_PACK, key, visit_pack, &w);
}

struct store_totals {
	Tm__PackTotals totals; /* first */
	int64_t identity_rank;
};

struct totals_walk {
	struct arena *arena;
	Tm__PacksAnswer answer;
};

static Tm__PackTotals *totals_of_store(struct totals_walk *w, const char *store)
{
	Tm__PacksAnswer *to = &w->answer;

	for (size_t i = 0; i < to->n_totals; i++)
		if (strcmp(to->totals[i]->store, store) == 0)
			return to->totals[i];
	Tm__PackTotals *t = arena_zalloc(w->arena, sizeof(struct store_totals));

	tm__pack_totals__init(t);
	t->store = arena_strdup(w->arena, span_str(store));
	t->heartbeat_id.data = arena_alloc(w->arena, COLD_PACK_ID_BYTES);
	t->live_id.data = arena_alloc(w->arena, COLD_PACK_ID_BYTES);
	to->totals = arena_more(w->arena, to->totals, to->n_totals, sizeof(Tm__PackTotals *));
	to->totals[to->n_totals++] = t;
	return t;
}

static void add_live_pack(Tm__PackTotals *t, const Tm__PackRow *row)
{
	const Tm__PackLoss *loss = row->loss;
	uint64_t lost = loss == NULL ? 0 : loss->missing ? row->live_bodies : loss->n_bodies;
	uint64_t bytes = row->live_bytes;

	t->lost_bodies += lost;
	if (loss != NULL && lost >= row->live_bodies) {
		t->lost_packs++;
		return;
	}
	for (size_t i = 0; i < lost; i++)
		bytes -= loss->bodies[i]->bytes;
	t->live_packs++;
	t->live_bodies += row->live_bodies - lost;
	t->live_bytes += bytes;
	t->unused_bytes += row->bytes - bytes;
}

/* Live packs of an earlier release have no identity, so a heartbeat supplies it. */
static void note_identity(struct store_totals *t, const Tm__PackRow *row)
{
	int64_t rank = row->state == TM__PACK_STATE__PACK_LIVE ? INT64_MAX : row->created;

	if (row->identity != 0 && rank >= t->identity_rank) {
		t->totals.identity = row->identity;
		t->identity_rank = rank;
	}
}

static int add_to_totals(void *data, const Tm__PackName *name, const Tm__PackRow *row)
{
	Tm__PackTotals *t = totals_of_store(data, name->store);

	if (row->state == TM__PACK_STATE__PACK_OPEN) {
		t->open_packs++;
	} else if (row->state == TM__PACK_STATE__PACK_LIVE) {
		add_live_pack(t, row);
		t->live_id.len = COLD_PACK_ID_BYTES;
		memcpy(t->live_id.data, name->id.data, COLD_PACK_ID_BYTES);
	} else {
		t->dead_packs++;
		t->dead_bytes += row->bytes;
		t->unknown_packs += row->unknown != 0;
	}
	note_identity((struct store_totals *)t, row);
	if (row->heartbeat && row->verified && row->created >= t->heartbeat) {
		t->heartbeat = row->created;
		t->heartbeat_id.len = COLD_PACK_ID_BYTES;
		memcpy(t->heartbeat_id.data, name->id.data, COLD_PACK_ID_BYTES);
	}
	return OK;
}

int store_pack_totals(struct store_snapshot *s, partition_id p, struct arena *a,
		      Tm__PacksAnswer *ret)
{
	struct totals_walk w = { a, TM__PACKS_ANSWER__INIT };
	Tm__PartitionRow partition;
	struct arena scratch;
	int rc = store_partition(s, p, &partition);

	if (rc < 0)
		return rc;
	w.answer.round = partition.cold_round;
	w.answer.round_time = partition.cold_round_time;
	w.answer.unknown_round = partition.cold_unknown_round;
	arena_init(&scratch);
	rc = store_packs(s, p, NULL, &scratch, add_to_totals, &w);
	arena_free(&scratch);
	if (rc == OK)
		*ret = w.answer;
	return rc;
}

/* ---- bodies that may be due ---- */

struct message_walk {
	struct message_cursor *cursor;
	int (*fn)(void *data, const struct message_info *info);
	void *data;
};

static int visit_message(void *data, struct span key, struct span value)
{
	const struct message_walk *w = data;
	struct message_info info;
	struct key_parts k;

	if (!key_get(key, &k) || message_info_decode(value, &info) < 0)
		return ERR_CORRUPT;
	*w->cursor = (struct message_cursor){ k.mailbox, k.uid };
	return w->fn(w->data, &info);
}

int store_partition_messages(struct store_snapshot *s, partition_id p,
			     struct message_cursor *cursor,
			     int (*fn)(void *data, const struct message_info *info), void *data)
{
	struct message_walk w = { cursor, fn, data };
	struct key k;

	return walk_after(s, p, TABLE_MESSAGE,
			  key_message(&k, store_pgen(s->store, p), cursor->mailbox, cursor->uid),
			  visit_message, &w);
}

int store_is_chunk_local(struct store_snapshot *s, partition_id p, guid body, uint32_t n)
{
	struct key k;

	return kv_has(s->store->state, s->kv, KV_BODY,
		      key_body(&k, store_pgen(s->store, p), body, false, n));
}

int store_has_local_chunk(struct store_snapshot *s, partition_id p, const struct message_info *m)
{
	int rc = 0;

	for (uint32_t n = 0; rc == 0 && (n == 0 || n < m->chunks); n++)
		rc = store_is_chunk_local(s, p, m->guid, n);
	return rc;
}

int store_is_all_local(struct store_snapshot *s, partition_id p, guid body,
		       const Tm__ColdRow *location)
{
	int rc = 1;

	for (uint32_t n = 0; rc == 1 && n < location->n_chunk_bytes; n++)
		rc = store_is_chunk_local(s, p, body, n);
	return rc;
}

/* ---- lost bodies ---- */

struct loss_walk {
	struct store_snapshot *snapshot;
	partition_id partition;
	struct arena arena;
	bool has_loss;
	void (*fn)(void *data, guid body);
	void *data;
};

static int stop_at_loss(void *data, const Tm__PackName *name, const Tm__PackRow *row)
{
	struct loss_walk *w = data;

	(void)name;
	w->has_loss = row->loss != NULL;
	return w->has_loss;
}

static int visit_if_lost(void *data, guid body, const Tm__ColdRow *location)
{
	struct loss_walk *w = data;
	Tm__PackRow *pack = NULL;
	int rc = store_pack(w->snapshot, w->partition, location->pack, &w->arena, &pack);

	if (rc < 0 || !pack_has_lost(pack, body))
		return rc;
	rc = store_is_all_local(w->snapshot, w->partition, body, location);
	if (rc == 0)
		w->fn(w->data, body);
	return rc < 0 ? rc : OK;
}

int store_lost_bodies(struct store_snapshot *s, partition_id p, void (*fn)(void *data, guid body),
		      void *data)
{
	struct loss_walk w = { .snapshot = s, .partition = p, .fn = fn, .data = data };

	arena_init(&w.arena);
	int rc = store_packs(s, p, NULL, &w.arena, stop_at_loss, &w);

	if (rc == OK && w.has_loss)
		rc = store_colds(s, p, NULL, &w.arena, visit_if_lost, &w);
	arena_wipe(&w.arena); /* it holds keys */
	return rc;
}
