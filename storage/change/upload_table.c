#include "storage/change/upload_table.h"

#include "storage/base/hash_key.h"
#include "storage/base/ids.h"
#include "storage/base/limits.h"

#include <glib.h>
#include <string.h>

enum { CHUNKS_MAX = MESSAGE_MAX_BYTES / MESSAGE_CHUNK_BYTES, WORD_BITS = 64 };

/* Chunks that are there. Most messages have few, and a copy of many brings 100,000 of these. */
struct chunk_bits {
	uint64_t first;  /* 0 .. WORD_BITS - 1 */
	uint64_t *words; /* the next ones; as many as were needed */
	uint32_t word_count;
	uint32_t count; /* of chunks */
};

struct open_upload {
	guid guid; /* first: the key */
	struct chunk_bits body, shape;
	int64_t when;
	bool is_finished; /* UPLOAD_FINISHED */

	/* On the leader, of what counts. */
	uint64_t account; /* 0: it does not */
	uint64_t counted;
	bool is_mail;
};

struct upload_table {
	GHashTable *by_guid;
	GHashTable *uploaders; /* account's id -> int64_t: when it uploaded last */
	int64_t earliest;      /* no time in either table is before this */
};

static uint64_t *word_of(struct chunk_bits *b, uint32_t chunk)
{
	uint32_t word = chunk / WORD_BITS;

	if (word == 0)
		return &b->first;
	if (word > b->word_count) {
		b->words = g_renew(uint64_t, b->words, word);
		memset(b->words + b->word_count, 0, (word - b->word_count) * sizeof(*b->words));
		b->word_count = word;
	}
	return &b->words[word - 1];
}

static void upload_free(gpointer upload)
{
	struct open_upload *u = upload;

	g_free(u->body.words);
	g_free(u->shape.words);
	g_free(u);
}

struct upload_table *upload_table_new(void)
{
	struct upload_table *t = g_new0(struct upload_table, 1);

	t->by_guid = g_hash_table_new_full(guid_hash, guid_equal, NULL, upload_free);
	t->uploaders = g_hash_table_new_full(g_int64_hash, g_int64_equal, g_free, g_free);
	t->earliest = INT64_MAX;
	return t;
}

void upload_table_free(struct upload_table **t)
{
	if (*t == NULL)
		return;
	g_hash_table_destroy((*t)->by_guid);
	g_hash_table_destroy((*t)->uploaders);
	g_free(*t);
	*t = NULL;
}

static struct open_upload *upload_of(struct upload_table *t, const uint8_t *g)
{
	struct open_upload *u = g_hash_table_lookup(t->by_guid, g);

	if (u == NULL) {
		u = g_new0(struct open_upload, 1);
		memcpy(u->guid.b, g, sizeof(guid));
		g_hash_table_insert(t->by_guid, &u->guid, u);
	}
	return u;
}

void upload_table_stored(struct upload_table *t, const Tm__ChunkStored *c)
{
	if (c->guid.len != sizeof(guid) || c->n >= CHUNKS_MAX)
		return;
	struct open_upload *u = upload_of(t, c->guid.data);
	struct chunk_bits *bits = c->shape ? &u->shape : &u->body;
	uint64_t *word = word_of(bits, c->n);
	uint64_t bit = UINT64_C(1) << (c->n % WORD_BITS);

	if ((*word & bit) == 0)
		bits->count++;
	*word |= bit;
	u->when = c->when;
	t->earliest = MIN(t->earliest, c->when);
}

bool upload_table_complete(const struct upload_table *t, const Tm__AppendMessage *m)
{
	if (m->chunks == 0 && m->shape_chunks == 0)
		return true;
	const struct open_upload *u = g_hash_table_lookup(t->by_guid, m->guid.data);

	/* Numbers run from 0 without a gap, so counting is enough. */
	return u != NULL && u->body.count == m->chunks && u->shape.count == m->shape_chunks;
}

bool upload_table_has_chunks(const struct upload_table *t, ProtobufCBinaryData g, uint32_t count)
{
	struct open_upload *u = g_hash_table_lookup(t->by_guid, g.data);

	if (count > (u == NULL ? 0 : u->body.count))
		return false;
	for (uint32_t n = 0; n < count; n++)
		if ((*word_of(&u->body, n) & UINT64_C(1) << (n % WORD_BITS)) == 0)
			return false;
	return true;
}

bool upload_table_has(const struct upload_table *t, guid g)
{
	return g_hash_table_contains(t->by_guid, &g);
}

void upload_table_used(struct upload_table *t, ProtobufCBinaryData g)
{
	struct open_upload *u =
		g.len == sizeof(guid) ? g_hash_table_lookup(t->by_guid, g.data) : NULL;

	if (u != NULL)
		u->is_finished = true;
}

void upload_table_abandon(struct upload_table *t, account_id a)
{
	GHashTableIter it;
	gpointer value;

	g_hash_table_iter_init(&it, t->by_guid);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		struct open_upload *u = value;

		u->is_finished = u->is_finished || u->account == a.v;
	}
}

enum upload_use upload_table_use(const struct upload_table *t, guid g)
{
	const struct open_upload *u = g_hash_table_lookup(t->by_guid, &g);

	if (u == NULL)
		return UPLOAD_NOT_OPEN;
	if (u->is_finished)
		return UPLOAD_FINISHED;
	return u->account != 0 ? UPLOAD_OF_ACCOUNT : UPLOAD_OF_UNKNOWN;
}

int64_t upload_table_last_stored(const struct upload_table *t, guid g)
{
	const struct open_upload *u = g_hash_table_lookup(t->by_guid, &g);

	return u == NULL ? 0 : u->when;
}

void upload_table_forget(struct upload_table *t, ProtobufCBinaryData g)
{
	if (g.len == sizeof(guid))
		g_hash_table_remove(t->by_guid, g.data);
}

struct aging {
	int64_t limit, lag;
	int64_t earliest; /* of the times that stay */
};

static bool has_expired(struct aging *a, int64_t when)
{
	if (when >= a->limit)
		a->earliest = MIN(a->earliest, when);
	return when < a->limit;
}

static gboolean is_old(gpointer key, gpointer value, gpointer data)
{
	const struct open_upload *u = value;
	struct aging *aging = data;

	(void)key;
	if (!u->is_finished && u->when < aging->limit && u->when >= aging->limit - aging->lag)
		return has_expired(aging, aging->limit); /* It stays until the next scan. */
	return has_expired(aging, u->when);
}

static gboolean is_quiet(gpointer account, gpointer last, gpointer aging)
{
	(void)account;
	return has_expired(aging, *(const int64_t *)last);
}

void upload_table_age(struct upload_table *t, int64_t when, int64_t lag)
{
	struct aging aging = { when, lag, INT64_MAX };

	if (when <= t->earliest)
		return;
	g_hash_table_foreach_remove(t->by_guid, is_old, &aging);
	g_hash_table_foreach_remove(t->uploaders, is_quiet, &aging);
	t->earliest = aging.earliest;
}

static gboolean is_old_and_unknown(gpointer key, gpointer value, gpointer when)
{
	const struct open_upload *u = value;

	(void)key;
	return u->account == 0 && !u->is_finished && u->when < *(const int64_t *)when;
}

void upload_table_age_unknown(struct upload_table *t, int64_t when)
{
	g_hash_table_foreach_remove(t->by_guid, is_old_and_unknown, &when);
}

void upload_table_count(struct upload_table *t, ProtobufCBinaryData g, account_id a, uint64_t bytes,
			int64_t now)
{
	struct open_upload *u = upload_of(t, g.data);
	int64_t *last = g_hash_table_lookup(t->uploaders, &a.v);

	u->account = a.v;
	u->counted += bytes;
	u->when = now;
	t->earliest = MIN(t->earliest, now);
	if (last == NULL) {
		last = g_new(int64_t, 1);
		g_hash_table_insert(t->uploaders, g_memdup2(&a.v, sizeof(a.v)), last);
	}
	*last = now;
}

uint64_t upload_table_is_mail(struct upload_table *t, ProtobufCBinaryData g)
{
	struct open_upload *u = g_hash_table_lookup(t->by_guid, g.data);
	uint64_t counted = u == NULL ? 0 : u->counted;

	if (u != NULL) {
		u->counted = 0;
		u->is_mail = true;
	}
	return counted;
}

struct quiet {
	const struct upload_table *table;
	int64_t mail, upload;
};

static gboolean is_left_behind(gpointer key, gpointer value, gpointer data)
{
	const struct open_upload *u = value;
	const struct quiet *q = data;
	const int64_t *last = g_hash_table_lookup(q->table->uploaders, &u->account);

	(void)key;
	if (u->account == 0)
		return false;
	return u->is_mail ? u->when < q->mail
			  : u->when < q->upload && (last == NULL || *last < q->upload);
}

void upload_table_age_counted(struct upload_table *t, int64_t mail, int64_t quiet)
{
	struct quiet q = { t, mail, quiet };

	g_hash_table_foreach_remove(t->by_guid, is_left_behind, &q);
}
