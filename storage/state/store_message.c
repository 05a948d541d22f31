/* store_message.c: what never changes, messages and bodies: young first, then the newest state/
 * (rule S3). */
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/state/store_body.h"
#include "storage/state/store_private.h"

#include <assert.h>
#include <glib.h>

enum { SLICE = 256, COPIES_OF_COPIES_MAX = 100000 };
/* So many messages, and not half of the UIDs between them missing, are walked over. */
enum { NEAR_MESSAGES = 16 };
enum { SHAPES = 1024 }; /* at a time */

static int message_stored(struct store *s, struct pgen p, mailbox_id m, msg_uid uid,
			  struct message_info *ret)
{
	struct key k;
	struct buf b = { 0 };
	int rc = kv_get_tier(s->state, s->tier, KV_MESSAGE, key_message(&k, p, m, uid), &b);

	if (rc == OK)
		rc = message_info_decode(buf_span(&b), ret);
	buf_free(&b);
	return rc;
}

struct message_name {
	mailbox_id mailbox;
	msg_uid uid;
};

/* `chain` has a pending copy, its source, that one's source, and so on. Returns the row of any of
 * them. The flusher can delete a source while its copy is still young, but never before it stores
 * the copy. So a search from the oldest source to the newest copy cannot miss them all. */
static int stored_in_chain(struct store *s, struct pgen p, const GArray *chain,
			   struct message_info *ret)
{
	int rc = ERR_NOT_FOUND;

	for (guint i = chain->len; rc == ERR_NOT_FOUND && i > 0; i--) {
		const struct message_name *m = &g_array_index(chain, struct message_name, i - 1);

		rc = message_stored(s, p, m->mailbox, m->uid, ret);
	}
	return rc;
}

/* Finds the message from which the pending copy `m` descends. `y` is its young entry. */
static int original_of(struct store *s, partition_id p, struct message_name m,
		       struct young_message y, struct message_info *ret)
{
	GArray *chain = g_array_new(FALSE, FALSE, sizeof(m));
	bool is_young = true;
	int rc = OK;

	g_array_append_val(chain, m);
	while (is_young && y.copy_of.v != 0 && chain->len <= COPIES_OF_COPIES_MAX) {
		m = (struct message_name){ y.source, y.copy_of };
		g_array_append_val(chain, m);
		is_young = young_message(s->young, p, m.mailbox, m.uid, &y);
	}
	if (!is_young)
		rc = stored_in_chain(s, store_pgen(s, p), chain, ret);
	else if (y.copy_of.v == 0)
		*ret = y.info;
	else
		rc = ERR_CORRUPT; /* copies of each other */
	g_array_free(chain, TRUE);
	return rc;
}

int store_message(struct store *s, partition_id p, mailbox_id m, msg_uid uid,
		  struct message_info *ret)
{
	struct young_message y;

	if (s->young == NULL || !young_message(s->young, p, m, uid, &y))
		return message_stored(s, store_pgen(s, p), m, uid, ret);
	if (y.copy_of.v == 0) {
		*ret = y.info;
		return OK;
	}
	int rc = original_of(s, p, (struct message_name){ m, uid }, y, ret);

	if (rc == OK) { /* A copy differs from its source only in how it arrived. */
		ret->savedate = y.savedate;
		ret->came = y.came;
	}
	return rc;
}

/* A few uids: the young ones one by one, the others in one lookup. */
struct many {
	struct message_info infos[SLICE];
	bool found[SLICE];
	size_t index[SLICE];
};

static int many_found(void *data, size_t i, struct span value)
{
	struct many *m = data;

	m->found[m->index[i]] = true;
	return message_info_decode(value, &m->infos[m->index[i]]);
}

struct short_key { /* without room for names */
	uint8_t at[32];
};

static int many_read(struct store *s, partition_id p, mailbox_id m, const msg_uid *uids,
		     size_t count, struct many *to)
{
	struct short_key memory[SLICE];
	struct span keys[SLICE];
	size_t n = 0;
	struct key k;

	for (size_t i = 0; i < count; i++) {
		struct young_message y;

		to->found[i] = false;
		if (s->young != NULL && young_message(s->young, p, m, uids[i], &y)) {
			int rc = store_message(s, p, m, uids[i], &to->infos[i]);

			if (rc < 0 && rc != ERR_NOT_FOUND)
				return rc;
			to->found[i] = rc == OK;
			continue;
		}
		struct span key = key_message(&k, store_pgen(s, p), m, uids[i]);
		memcpy(memory[n].at, key.at, key.bytes);
		to->index[n] = i;
		keys[n] = span_of(memory[n].at, key.bytes);
		n++;
	}
	if (s->tier == KV_ALL && n >= NEAR_MESSAGES && uids[count - 1].v - uids[0].v < 2 * count)
		return kv_get_near(s->state, KV_MESSAGE, keys, n, many_found, to);
	return kv_get_many(s->state, s->tier, KV_MESSAGE, keys, n, many_found, to);
}

int store_messages(struct store *s, partition_id p, mailbox_id m, const msg_uid *uids, size_t count,
		   int (*fn)(void *data, msg_uid uid, const struct message_info *info), void *data)
{
	struct many many;

	for (size_t done = 0; done < count; done += SLICE) {
		size_t n = count - done < SLICE ? count - done : SLICE;
		int rc = many_read(s, p, m, uids + done, n, &many);

		for (size_t i = 0; rc == OK && i < n; i++)
			if (many.found[i])
				rc = fn(data, uids[done + i], &many.infos[i]);
		if (rc < 0)
			return rc;
	}
	return OK;
}

static bool may_fall_back(const struct store *s, int rc)
{
	return s->fallback != NULL && (rc == ERR_CORRUPT || rc == ERR_IO);
}

/* Append bytes [offset, offset + length) of one chunk, cut at its end. */
static int chunk_read(struct store *s, partition_id p, guid g, bool shape, uint32_t n,
		      uint64_t offset, size_t length, struct buf *out)
{
	struct key k;
	struct buf b = { 0 };

	if (s->young != NULL && young_chunk(s->young, p, g, shape, n, offset, length, out))
		return OK;
	struct span key = key_body(&k, store_pgen(s, p), g, shape, n);
	/* Only the first chunk of a body has a prefix that is cheaper than the whole. */
	int rc = n == 0 && !shape && length > 0
			 ? kv_get_prefix(s->state, s->tier, key, offset + length, &b)
			 : kv_get_tier(s->state, s->tier, KV_BODY, key, &b);

	if (may_fall_back(s, rc)) {
		int fetched = s->fallback(s->fallback_data, key, &b);

		rc = fetched == ERR_UNSUPPORTED ? rc : fetched;
	}
	if (rc == OK && offset < b.bytes)
		buf_put(out, b.at + offset,
			length < b.bytes - offset ? length : b.bytes - (size_t)offset);
	buf_free(&b);
	return rc;
}

enum body_reach { REACH_LOCAL, REACH_CACHE, REACH_OBJECT_STORE };

struct body_range {
	uint64_t offset;
	size_t length;
};

static inline int read_body_range(struct store *s, partition_id p, guid g, struct body_range range,
				  enum body_reach reach, struct buf *out)
{
	size_t end = out->bytes + range.length;
	uint64_t offset = range.offset;

	if (TEST_BOUND("TIDEMARK_AWAIT_PACKING_MILLISECONDS", 0) > 0 &&
	    store_await_packing(s, p, g) != OK)
		return ERR_WOULD_WAIT;
	while (out->bytes < end) {
		uint64_t at = offset % MESSAGE_CHUNK_BYTES;
		size_t left = end - out->bytes;
		size_t n =
			left < MESSAGE_CHUNK_BYTES - at ? left : MESSAGE_CHUNK_BYTES - (size_t)at;
		size_t before = out->bytes;
		uint32_t chunk = (uint32_t)(offset / MESSAGE_CHUNK_BYTES);
		int rc = chunk_read(s, p, g, false, chunk, at, n, out);

		if (rc == ERR_MISSING && store_body_is_cold(s, p, g) == 1)
			rc = ERR_NOT_FOUND; /* the pack has it */
		if (rc == ERR_NOT_FOUND && reach != REACH_LOCAL) {
			const struct chunk_slice c = { p,  g, chunk,
						       at, n, reach == REACH_OBJECT_STORE };

			rc = store_read_cold(s, &c, out);
		}
		if (rc < 0)
			return rc;
		if (out->bytes - before != n)
			return ERR_CORRUPT; /* a chunk that is too short */
		offset += n;
	}
	return OK;
}

int store_body(struct store *s, partition_id p, guid g, uint64_t offset, size_t length,
	       struct buf *out)
{
	return read_body_range(s, p, g, (struct body_range){ offset, length }, REACH_OBJECT_STORE,
			       out);
}

int store_body_try(struct store *view, partition_id p, guid g, uint64_t offset, size_t length,
		   struct buf *out)
{
	return read_body_range(view, p, g, (struct body_range){ offset, length }, REACH_CACHE, out);
}

int store_body_local(struct store *s, partition_id p, guid g, uint64_t offset, size_t length,
		     struct buf *out)
{
	return read_body_range(s, p, g, (struct body_range){ offset, length }, REACH_LOCAL, out);
}

int store_shape_chunk(struct store *s, partition_id p, guid g, uint32_t n, struct buf *out)
{
	return chunk_read(s, p, g, true, n, 0, MESSAGE_CHUNK_BYTES, out);
}

int store_shape(struct store *s, partition_id p, const struct message_info *m, struct buf *out)
{
	uint32_t count = m->shape_chunks == 0 ? 1 : m->shape_chunks;
	int rc = OK;

	for (uint32_t n = 0; rc == OK && n < count; n++)
		rc = store_shape_chunk(s, p, m->guid, n, out);
	return rc;
}

/* Shapes by their bodies' ids: the young ones and the few that are long one by one. */
struct shapes {
	size_t index[SHAPES];
	bool found[SHAPES];
	bool refused; /* fn has returned an error */
	int (*fn)(void *data, size_t i, struct span shape);
	void *data;
};

static int shape_found(void *data, size_t i, struct span value)
{
	struct shapes *to = data;
	int rc = to->fn(to->data, to->index[i], value);

	to->found[i] = true;
	to->refused = rc < 0;
	return rc;
}

static bool stands_apart(struct store *s, partition_id p, const struct shape_name *name)
{
	struct buf none = { 0 };

	return name->chunks > 1 ||
	       (s->young != NULL && young_chunk(s->young, p, name->body, true, 0, 0, 0, &none));
}

/* The callback receives an empty span for a lost shape. */
static int shape_apart(struct store *s, partition_id p, const struct shape_name *name, size_t i,
		       const struct shapes *to)
{
	const struct message_info m = { .guid = name->body, .shape_chunks = name->chunks };
	struct buf b = { 0 };
	int rc = store_shape(s, p, &m, &b);

	if (rc == OK || rc == ERR_MISSING)
		rc = to->fn(to->data, i, rc == OK ? buf_span(&b) : span_of("", 0));
	buf_free(&b);
	return rc == ERR_NOT_FOUND ? OK : rc;
}

/* After a read error, the remaining shapes are read one by one, which can use the fallback. */
static int shapes_together(struct store *s, partition_id p, const struct shape_name *names,
			   const struct span *keys, size_t count, struct shapes *to)
{
	memset(to->found, 0, count * sizeof(to->found[0]));
	int rc = kv_get_near(s->state, KV_BODY, keys, count, shape_found, to);

	if (to->refused || !may_fall_back(s, rc))
		return rc;
	rc = OK;
	for (size_t i = 0; rc == OK && i < count; i++)
		if (!to->found[i])
			rc = shape_apart(s, p, &names[to->index[i]], to->index[i], to);
	return rc;
}

int store_shapes(struct store *s, partition_id p, const struct shape_name *names, size_t count,
		 int (*fn)(void *data, size_t i, struct span shape), void *data)
{
	struct shapes to = { .fn = fn, .data = data };
	struct short_key memory[SHAPES];
	struct span keys[SHAPES];
	int rc = OK;

	for (size_t i = 0, n = 0; rc == OK && i < count; i++) {
		struct key k;

		if (stands_apart(s, p, &names[i])) {
			rc = shape_apart(s, p, &names[i], i, &to);
		} else {
			keys[n] = key_body(&k, store_pgen(s, p), names[i].body, true, 0);
			memcpy(memory[n].at, keys[n].at, keys[n].bytes);
			keys[n].at = (const char *)memory[n].at;
			to.index[n++] = i;
		}
		if (rc == OK && (n == SHAPES || i + 1 == count)) {
			rc = shapes_together(s, p, names, keys, n, &to);
			n = 0;
		}
	}
	return rc;
}

int store_chunks(struct store *s, partition_id p, guid g, bool shape, uint32_t count, bool *present)
{
	struct buf b = { 0 };
	int rc = OK;

	for (uint32_t n = 0; rc == OK && n < count; n++) {
		rc = chunk_read(s, p, g, shape, n, 0, 0, &b);
		present[n] = rc == OK;
		rc = rc == ERR_NOT_FOUND ? OK : rc;
	}
	buf_free(&b);
	return rc;
}
