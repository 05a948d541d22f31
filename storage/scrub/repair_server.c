#include "storage/scrub/repair_server.h"

#include "storage/base/arena.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/scrub/spare_copy.h"
#include "storage/state/flusher_replace.h"

#include <pthread.h>

enum { SESSIONS_MAX = 4, SESSION_IDLE_MILLISECONDS = 30 * 60 * 1000 };
enum { RESPONSE_ROWS = 4096, RESPONSE_BYTES = 256 * 1024 };

/* A snapshot of one partition, from which another node reads rows. */
struct row_session {
	uint32_t node;
	uint64_t id;
	struct kv_snapshot *snapshot; /* NULL: the slot is free */
	struct pgen p;
	uint64_t used_ms;
};

struct repair_server {
	struct db *db;
	const struct repair_peers *peers;
	struct scrubber *scrubber;

	pthread_mutex_t lock; /* held while a session is used */
	struct row_session sessions[SESSIONS_MAX];
};

struct repair_answer {
	Tm__RepairResponse response;
	struct arena arena;
	size_t bytes;
};

static ProtobufCBinaryData answer_copy(struct repair_answer *a, struct span bytes)
{
	uint8_t *copy = arena_alloc(&a->arena, bytes.bytes + 1);

	if (bytes.bytes > 0)
		memcpy(copy, bytes.at, bytes.bytes);
	a->bytes += bytes.bytes;
	return (ProtobufCBinaryData){ bytes.bytes, copy };
}

/* Builds the local key in `key` from the key in a request. */
static void local_key(struct pgen p, ProtobufCBinaryData rest, struct buf *key)
{
	struct key prefix;

	buf_put_span(key, key_generation(&prefix, p));
	buf_put(key, rest.data, rest.len);
}

static int serve_chunk(struct repair_server *s, partition_id p, const Tm__RepairRequest *r,
		       struct repair_answer *a)
{
	struct buf key = { 0 }, value = { 0 };
	struct key_parts parts;
	int rc = ERR_BAD_INPUT;

	local_key(store_pgen(s->db->store, p), r->key, &key);
	if (key_get(buf_span(&key), &parts) && table_family(parts.table) == KV_BODY)
		rc = young_chunk(s->db->young, p, parts.guid, parts.table == TABLE_SHAPE,
				 parts.chunk, 0, MESSAGE_CHUNK_BYTES, &value)
			     ? OK
			     : kv_get(s->db->state_kv, NULL, KV_BODY, buf_span(&key), &value);
	if (rc == OK)
		a->response.value = answer_copy(a, buf_span(&value));
	buf_free(&key);
	buf_free(&value);
	return rc;
}

/* Returns the node's session, or else the one that has been unused for the longest time. */
static struct row_session *session_slot(struct repair_server *s, uint32_t node)
{
	struct row_session *oldest = &s->sessions[0];

	for (struct row_session *at = s->sessions; at < s->sessions + SESSIONS_MAX; at++) {
		if (at->node == node)
			return at;
		if (at->used_ms < oldest->used_ms)
			oldest = at;
	}
	return oldest;
}

static int serve_open(struct repair_server *s, struct row_session opened, struct repair_answer *a)
{
	struct db *db = s->db;
	log_seq seq = { 0 };

	(void)flusher_flush_now(db->flusher, false); /* an older snapshot is still of use */
	int rc = flusher_snapshot(db->flusher, opened.p, &opened.snapshot, &seq);
	if (rc == OK && store_pgen(db->store, opened.p.partition).generation != opened.p.generation)
		rc = ERR_BUSY; /* the snapshot may already lack these rows */
	if (rc < 0) {
		kv_release(db->state_kv, &opened.snapshot);
		return rc;
	}
	pthread_mutex_lock(&s->lock);
	struct row_session *slot = session_slot(s, opened.node);

	kv_release(db->state_kv, &slot->snapshot);
	*slot = opened;
	pthread_mutex_unlock(&s->lock);
	a->response.seq = seq.v;
	return OK;
}

static void begin_rows(struct repair_answer *a)
{
	a->response.keys = arena_alloc(&a->arena, RESPONSE_ROWS * sizeof(ProtobufCBinaryData));
	a->response.values = arena_alloc(&a->arena, RESPONSE_ROWS * sizeof(ProtobufCBinaryData));
	a->response.end = true;
}

static int answer_row(void *data, struct span key, struct span value)
{
	struct repair_answer *a = data;
	Tm__RepairResponse *r = &a->response;

	r->keys[r->n_keys++] = answer_copy(
		a, span_of(key.at + KEY_GENERATION_BYTES, key.bytes - KEY_GENERATION_BYTES));
	r->values[r->n_values++] = answer_copy(a, value);
	r->end = r->n_keys < RESPONSE_ROWS && a->bytes < RESPONSE_BYTES;
	return !r->end;
}

static int serve_rows(struct repair_server *s, const struct row_session *session,
		      const Tm__RepairRequest *r, struct repair_answer *a)
{
	struct buf from = { 0 };
	struct key end;

	if (r->family >= KV_FAMILIES)
		return ERR_BAD_INPUT;
	begin_rows(a);
	local_key(session->p, r->key, &from);
	struct kv_range range = { buf_span(&from),
				  key_after(&end, key_generation(&end, session->p)) };
	int rc = kv_iterate(s->db->state_kv, session->snapshot, (enum kv_family)r->family, range,
			    answer_row, a);

	a->response.end = a->response.end && rc == OK;
	buf_free(&from);
	return rc;
}

static int serve_lacking(struct repair_server *s, uint32_t from, struct pgen p,
			 const Tm__RepairRequest *r, struct repair_answer *a)
{
	struct buf key = { 0 }, next = { 0 };

	if (s->scrubber == NULL)
		return ERR_UNSUPPORTED;
	begin_rows(a);
	local_key(p, r->key, &key);
	int rc = spare_copy_list_lacking(s->scrubber, from, p, buf_span(&key),
					 (struct lacking_sink){ answer_row, a }, &next);

	a->response.end = rc == OK && next.bytes == 0;
	if (rc == OK && next.bytes > 0)
		a->response.value = answer_copy(a, span_of(next.at + KEY_GENERATION_BYTES,
							   next.bytes - KEY_GENERATION_BYTES));
	buf_free(&next);
	buf_free(&key);
	return rc;
}

static int serve_in_session(struct repair_server *s, uint32_t from, const Tm__RepairRequest *r,
			    struct repair_answer *a)
{
	int rc = ERR_NOT_FOUND;

	pthread_mutex_lock(&s->lock);
	struct row_session *session = session_slot(s, from);

	if (session->node == from && session->id == r->session && session->snapshot != NULL) {
		session->used_ms = clock_boot_ms();
		if (r->kind == TM__REPAIR_REQUEST__KIND__ROWS)
			rc = serve_rows(s, session, r, a);
		else
			kv_release(s->db->state_kv, &session->snapshot);
	}
	pthread_mutex_unlock(&s->lock);
	return rc;
}

/* Takes over `text`, which is NULL after a failure. */
static int answer_with_text(struct repair_answer *a, char *text)
{
	if (text == NULL)
		return ERR_NO_MEMORY;
	a->response.value = answer_copy(a, span_str(text));
	free(text);
	return OK;
}

static int serve_for_scrubber(struct scrubber *scrubber, const Tm__RepairRequest *r,
			      struct repair_answer *a)
{
	if (scrubber == NULL)
		return ERR_UNSUPPORTED;
	if (r->kind == TM__REPAIR_REQUEST__KIND__TURN)
		return scrubber_is_rebuilding(scrubber) ? ERR_BUSY : OK;
	if (r->kind == TM__REPAIR_REQUEST__KIND__SCRUB) {
		scrubber_run_now(scrubber);
		return OK;
	}
	json_t *report = scrubber_report(scrubber);
	char *text = json_dumps(report, JSON_COMPACT);

	json_decref(report);
	return answer_with_text(a, text);
}

static int serve_repair(struct repair_server *s, uint32_t from, const Tm__RepairRequest *r,
			struct repair_answer *a)
{
	partition_id p = { (uint16_t)r->partition };

	if (r->partition >= s->db->identity.partitions || r->key.len > KEY_MAX_BYTES)
		return ERR_BAD_INPUT;
	switch (r->kind) {
	case TM__REPAIR_REQUEST__KIND__CHUNK: return serve_chunk(s, p, r, a);
	case TM__REPAIR_REQUEST__KIND__OPEN:
		return serve_open(s,
				  (struct row_session){ .node = from,
							.id = r->session,
							.p = store_pgen(s->db->store, p),
							.used_ms = clock_boot_ms() },
				  a);
	case TM__REPAIR_REQUEST__KIND__ROWS:
	case TM__REPAIR_REQUEST__KIND__CLOSE: return serve_in_session(s, from, r, a);
	case TM__REPAIR_REQUEST__KIND__LACKING:
		return serve_lacking(s, from, store_pgen(s->db->store, p), r, a);
	case TM__REPAIR_REQUEST__KIND__PAUSE: s->peers->pause(s->peers->data, p); return OK;
	case TM__REPAIR_REQUEST__KIND__TURN:
	case TM__REPAIR_REQUEST__KIND__SCRUB:
	case TM__REPAIR_REQUEST__KIND__REPORT: return serve_for_scrubber(s->scrubber, r, a);
	case TM__REPAIR_REQUEST__KIND__COLD_REPORT:
	case TM__REPAIR_REQUEST__KIND__COLD_CHECK:
	case TM__REPAIR_REQUEST__KIND__COLD_READ:
		if (s->peers->answer_cold == NULL)
			break;
		return answer_with_text(a, s->peers->answer_cold(s->peers->data, (int)r->kind));
	case TM__REPAIR_REQUEST__KIND__UNKNOWN:
	case _TM__REPAIR_REQUEST__KIND_IS_INT_SIZE: break;
	}
	return ERR_UNSUPPORTED;
}

void repair_server_answer(struct repair_server *s, uint32_t from, struct span request,
			  struct buf *ret)
{
	Tm__RepairRequest *r =
		tm__repair_request__unpack(NULL, request.bytes, (const uint8_t *)request.at);
	struct repair_answer a = { .response = TM__REPAIR_RESPONSE__INIT };

	arena_init(&a.arena);
	a.response.failed = r == NULL || serve_repair(s, from, r, &a) < 0;
	buf_reset(ret);
	buf_reserve(ret, tm__repair_response__get_packed_size(&a.response) + 1);
	ret->bytes = tm__repair_response__pack(&a.response, (uint8_t *)ret->at);
	arena_free(&a.arena);
	if (r != NULL)
		tm__repair_request__free_unpacked(r, NULL);
}

void repair_server_expire(struct repair_server *s)
{
	if (pthread_mutex_trylock(&s->lock) != 0)
		return;
	for (unsigned i = 0; i < SESSIONS_MAX; i++)
		if (clock_boot_ms() > s->sessions[i].used_ms + SESSION_IDLE_MILLISECONDS)
			kv_release(s->db->state_kv, &s->sessions[i].snapshot);
	pthread_mutex_unlock(&s->lock);
}

struct repair_server *repair_server_new(struct db *db, const struct repair_peers *peers,
					struct scrubber *scrubber)
{
	struct repair_server *s = mem_zalloc(1, sizeof(*s));

	s->db = db;
	s->peers = peers;
	s->scrubber = scrubber;
	pthread_mutex_init(&s->lock, NULL);
	return s;
}

void repair_server_free(struct repair_server **ss)
{
	struct repair_server *s = *ss;

	if (s == NULL)
		return;
	for (unsigned i = 0; i < SESSIONS_MAX; i++)
		kv_release(s->db->state_kv, &s->sessions[i].snapshot);
	pthread_mutex_destroy(&s->lock);
	free(s);
	*ss = NULL;
}
