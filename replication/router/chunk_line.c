#include "replication/router/chunk_line.h"

#include "replication/partition/sent_chunks.h"
#include "replication/router/router_loop.h"
#include "storage/base/mem.h"

#include <stdlib.h>

struct chunk {
	struct op_call call; /* first */
	Tm__PutChunk put;
	struct chunk_line *line;
	struct chunk *next; /* in use, or free */
	struct buf bytes;
	struct sent_chunk sent;
	uint64_t sent_ms;
};

struct chunk_line {
	struct router *router;
	char *account;
	uint64_t command_ms;
	void (*answered)(void *data);
	void *data;
	struct chunk *spare;
	unsigned count;
	unsigned late; /* of these, how many are no longer waited for */
	size_t bytes;
	size_t memory_bytes; /* the capacity of all buffers */
	Tm__Outcome failed;
	account_id uploader;
	bool is_last;
	bool counts;
	bool dropped; /* only waits for what is outstanding */
};

struct chunk_line *chunk_line_new(struct router *r, const char *account, uint64_t command_ms,
				  void (*answered)(void *data), void *data)
{
	struct chunk_line *l = mem_zalloc(1, sizeof(*l));

	l->router = r;
	l->account = mem_strdup(account);
	l->command_ms = command_ms;
	l->answered = answered;
	l->data = data;
	l->failed = TM__OUTCOME__DONE;
	return l;
}

static struct chunk *chunk_take(struct chunk_line *l)
{
	struct chunk *c = l->spare;

	if (c != NULL) {
		l->spare = c->next;
		l->memory_bytes -= c->bytes.capacity;
		return c;
	}
	return mem_zalloc(1, sizeof(*c));
}

static void free_spares(struct chunk_line *l)
{
	while (l->spare != NULL) {
		struct chunk *c = l->spare;

		l->spare = c->next;
		l->memory_bytes -= c->bytes.capacity;
		buf_free(&c->bytes);
		free(c);
	}
}

static void line_free(struct chunk_line *l)
{
	free_spares(l);
	free(l->account);
	free(l);
}

static Tm__Outcome failure_of(Tm__Outcome o)
{
	return o == TM__OUTCOME__NO_ROOM || o == TM__OUTCOME__WASTE ? o : TM__OUTCOME__UNAVAILABLE;
}

/* Returns the table in which a replica on this node can find the chunk, or NULL. */
static struct sent_chunks *table_of(const struct chunk *c)
{
	return c->put.shape ? NULL : router_sent_chunks(c->line->router);
}

static void chunk_done(struct op_call *call, const Tm__OpResult *result)
{
	struct chunk *c = (struct chunk *)call;
	struct chunk_line *l = c->line;
	bool was_late = call->late;

	if (table_of(c) != NULL)
		sent_chunks_remove(table_of(c), &c->sent);
	router_chunk_answered(l->router, c->sent_ms);
	l->count--;
	l->late -= was_late;
	l->bytes -= c->bytes.bytes;
	c->next = l->spare;
	l->spare = c;
	if (result->outcome == TM__OUTCOME__DONE)
		l->command_ms = 0;
	else if (l->failed == TM__OUTCOME__DONE)
		l->failed = failure_of(result->outcome);
	if (l->count == 0) /* the client may stall */
		free_spares(l);
	if (l->dropped && l->count == 0)
		line_free(l);
	else if (!l->dropped && !was_late)
		l->answered(l->data);
}

/* This node's own disk hangs. The chunk stays in memory, but the line fails. */
static void chunk_is_late(struct op_call *call)
{
	struct chunk_line *l = ((struct chunk *)call)->line;

	l->late++;
	if (l->failed == TM__OUTCOME__DONE)
		l->failed = TM__OUTCOME__UNAVAILABLE;
	if (!l->dropped)
		l->answered(l->data);
}

void chunk_line_counts(struct chunk_line *l)
{
	l->counts = true;
}

void chunk_line_set_uploader(struct chunk_line *l, account_id uploader, bool is_last)
{
	l->uploader = uploader;
	l->is_last = is_last;
}

static void chunk_send(struct chunk_line *l, struct chunk *c, struct chunk_id id, bool shape,
		       bool more)
{
	c->line = l;
	c->sent = (struct sent_chunk){ .id = id, .bytes = buf_span(&c->bytes) };
	c->sent_ms = router_now_ms(l->router);
	tm__op__init(&c->call.op);
	tm__put_chunk__init(&c->put);
	c->call.op.account = l->account;
	c->call.op.what_case = TM__OP__WHAT_PUT_CHUNK;
	c->call.op.put_chunk = &c->put;
	c->call.command_ms = l->command_ms;
	c->call.done = chunk_done;
	c->call.is_late = chunk_is_late;
	c->put.guid = (ProtobufCBinaryData){ sizeof(id.guid.b), c->sent.id.guid.b };
	c->put.shape = shape;
	c->put.n = id.number;
	c->put.more = more && router_knows(l->router, FEATURE_BODY_LANE);
	c->put.counts = l->counts;
	c->put.uploader = l->uploader.v;
	c->put.last = l->is_last;
	c->put.bytes = (ProtobufCBinaryData){ c->bytes.bytes, (uint8_t *)c->bytes.at };
	l->count++;
	l->bytes += c->bytes.bytes;
	l->memory_bytes += c->bytes.capacity;
	if (table_of(c) != NULL)
		sent_chunks_add(table_of(c), &c->sent);
	router_op(l->router, &c->call);
}

void chunk_line_put(struct chunk_line *l, guid g, bool shape, uint32_t n, struct span bytes)
{
	struct chunk *c = chunk_take(l);

	buf_reset(&c->bytes);
	buf_put_span(&c->bytes, bytes);
	chunk_send(l, c, (struct chunk_id){ g, n }, shape, false);
}

void chunk_line_give(struct chunk_line *l, guid g, uint32_t n, struct buf *bytes, bool more)
{
	struct chunk *c = chunk_take(l);
	struct buf empty = c->bytes;

	buf_reset(&empty);
	c->bytes = *bytes;
	*bytes = empty;
	chunk_send(l, c, (struct chunk_id){ g, n }, false, more);
}

unsigned chunk_line_count(const struct chunk_line *l)
{
	return l->count - l->late;
}

size_t chunk_line_bytes(const struct chunk_line *l)
{
	return l->bytes;
}

size_t chunk_line_memory_bytes(const struct chunk_line *l)
{
	return l->memory_bytes;
}

Tm__Outcome chunk_line_outcome(const struct chunk_line *l)
{
	return l->failed;
}

/* Chunks that are under way point into it, and another thread may be reading them: it goes with the
 * last answer. */
void chunk_line_drop(struct chunk_line **ll)
{
	struct chunk_line *l = *ll;

	if (l == NULL)
		return;
	*ll = NULL;
	l->dropped = true;
	if (l->count == 0)
		line_free(l);
}
