/* remote_ops.c: ops that came in frames. Each is answered once for each time that it was asked for,
 * and done once. */
#include "replication/partition/owner.h"
#include "replication/partition/partition.h"
#include "replication/partition/read.h"
#include "replication/partition/remote_private.h"
#include "replication/partition/shared.h"
#include "storage/base/clock.h"
#include "storage/base/decode.h"
#include "storage/base/encode.h"
#include "storage/base/hash_key.h"
#include "storage/base/limits.h"
#include "storage/base/loop.h"
#include "storage/change/job.h"

#include <string.h>

/* What is known of the ops of one client id: the last of them is under way or was answered. A
 * repeated op finds its answer here, also one that made no record and stands in no dedup row. */
struct remote_client {
	client_id client; /* first: the key */
	uint64_t number;
	bool withdraw;
	bool answered;
	struct buf result;
	uint64_t used_ms;
};

/* An op from elsewhere. */
struct remote_op {
	struct op_job job; /* first */
	struct remote_key key;
	struct node *node;
	unsigned owner; /* loop */
	enum op_header_state header;
	struct arena arena; /* of the decoded op */
};

struct remote_ops {
	GHashTable *jobs; /* struct remote_key -> struct remote_op, from its frame to its answer */
	GHashTable *clients; /* client id -> struct remote_client */
	struct arena answer; /* of the result that is being sent */
};

static void remote_op_free(gpointer data)
{
	struct remote_op *r = data;

	arena_free(&r->arena);
	g_free(r);
}

static void remote_client_free(gpointer data)
{
	struct remote_client *c = data;

	buf_free(&c->result);
	g_free(c);
}

struct remote_ops *remote_ops_new(void)
{
	struct remote_ops *o = g_new0(struct remote_ops, 1);

	o->jobs = g_hash_table_new_full(remote_key_hash, remote_key_equal, NULL, remote_op_free);
	o->clients =
		g_hash_table_new_full(client_id_hash, client_id_equal, NULL, remote_client_free);
	arena_init_large(&o->answer);
	return o;
}

void remote_ops_free(struct remote_ops **o)
{
	if (*o == NULL)
		return;
	g_hash_table_destroy((*o)->jobs); /* late copies, whose askers were answered */
	g_hash_table_destroy((*o)->clients);
	arena_free(&(*o)->answer);
	g_free(*o);
	*o = NULL;
}

static struct remote_ops *ops_of(const struct node *n, unsigned loop)
{
	return remote_table_of(n, loop)->ops;
}

/* W9. Empty: the caller has to ask. */
static ProtobufCBinaryData next_frame_of(const struct remote_op *r, struct arena *a)
{
	const Tm__Op *op = r->job.op;
	Tm__Read *read = decode_arena(&tm__read__descriptor, a,
				      span_of(op->next_read.data, op->next_read.len));
	struct remote_feeds *feeds = remote_table_of(r->node, r->owner)->feeds;
	struct partition *p = remote_partition(r->node, r->owner, op->partition);
	struct span bytes = { 0 };
	Tm__ReadFrame frame;
	uint64_t view;

	if (read != NULL && *read->account == '\0') {
		read->account = op->account;
		read->asker = op->asker;
	}
	if (read != NULL && (remote_feed_answer(feeds, p, r->key.front, read, a, &frame) ||
			     read_changes_now(p, read, a, &frame, &view)))
		bytes = encode_arena(a, &frame.base);
	if (bytes.bytes > PEER_SHORT_ANSWER_MAX_BYTES)
		bytes.bytes = 0;
	return (ProtobufCBinaryData){ bytes.bytes, (uint8_t *)(uintptr_t)bytes.at };
}

/* `noted` holds the encoded result, or is NULL. */
static void send_op_result(struct remote_op *r, const Tm__OpResult *result,
			   const struct remote_client *noted)
{
	struct arena *a = &ops_of(r->node, r->owner)->answer;
	Tm__OpResult sent = *result;
	struct peer_frame *f;

	if (result->outcome == TM__OUTCOME__DONE && r->job.op->next_read.len > 0)
		sent.next_frame = next_frame_of(r, a);
	if (noted != NULL && noted->result.bytes > 0 && sent.next_frame.len == 0)
		f = peer_frame_again(r->node, r->owner, r->key.front, 0, buf_span(&noted->result));
	else
		f = peer_frame_new(r->node, PEER_OP_RESULT, r->owner, r->key.front, &sent.base);
	arena_reset(a);
	f->request = r->key.request;
	f->number = r->header;
	peer_frame_force(f);
}

static struct remote_client *client_of_op(const struct remote_ops *o, const Tm__Op *op)
{
	if (op->client.len != sizeof(client_id))
		return NULL;
	return g_hash_table_lookup(o->clients, op->client.data);
}

/* A refusal says nothing of the op: when it is repeated, it is tried again. Of one that lasts that
 * is so of every refusal, until it is withdrawn. */
static bool is_refusal(const Tm__Op *op, const Tm__OpResult *result)
{
	return result->outcome == TM__OUTCOME__UNAVAILABLE ||
	       result->outcome == TM__OUTCOME__NOT_LEADER ||
	       (op_is_lasting(op) && result->outcome != TM__OUTCOME__DONE &&
		result->outcome != TM__OUTCOME__WITHDRAWN);
}

/* Returns the client if the result was saved for retries, and otherwise NULL. */
static const struct remote_client *note_op_result(const struct remote_op *r,
						  const Tm__OpResult *result)
{
	const Tm__Op *op = r->job.op;
	struct remote_ops *o = ops_of(r->node, r->owner);
	struct remote_client *c = op == NULL ? NULL : client_of_op(o, op);

	if (c == NULL || c->number != op->number)
		return NULL;
	if (result == NULL || is_refusal(op, result)) {
		g_hash_table_remove(o->clients, &c->client);
		return NULL;
	}
	buf_reset(&c->result);
	encode_buf(&c->result, &result->base);
	c->answered = true;
	return c;
}

static void end_remote_op(const struct remote_op *r)
{
	g_hash_table_remove(ops_of(r->node, r->owner)->jobs, &r->key);
}

static void reply_remote_op(struct op_job *j, const Tm__OpResult *result)
{
	struct remote_op *r = (struct remote_op *)j;
	const struct remote_client *noted = note_op_result(r, result);

	if (result != NULL)
		send_op_result(r, result, noted);
	end_remote_op(r);
}

static void refuse_remote_op(struct remote_op *r, Tm__Outcome outcome)
{
	Tm__OpResult result = TM__OP_RESULT__INIT;

	result.outcome = outcome;
	reply_remote_op(&r->job, &result);
}

/* The same op is here already, or was answered: the answer is sent again if somebody may still
 * wait for it. False: it is new, and known from now on. */
static bool is_repeated_op(const struct remote_op *r, const Tm__Op *op)
{
	struct remote_ops *o = ops_of(r->node, r->owner);
	bool withdraw = op->what_case == TM__OP__WHAT_WITHDRAW;
	struct remote_client *c = client_of_op(o, op);

	if (op->client.len != sizeof(client_id))
		return false; /* a chunk: doing it twice does it once */
	if (c == NULL) {
		c = g_new0(struct remote_client, 1);
		memcpy(c->client.b, op->client.data, sizeof(c->client.b));
		g_hash_table_add(o->clients, c);
	} else if (op->number < c->number || (op->number == c->number && withdraw < c->withdraw)) {
		return true;
	} else if (op->number == c->number && withdraw == c->withdraw) {
		if (c->answered)
			peer_frame_force(peer_frame_again(r->node, r->owner, r->key.front,
							  r->key.request, buf_span(&c->result)));
		return true;
	}
	c->number = op->number;
	c->withdraw = withdraw;
	c->answered = false;
	c->used_ms = loop_now_ms(r->node->loops[r->owner]);
	return false;
}

void remote_op_take(struct node *n, const struct peer_frame *f)
{
	struct remote_key key = { f->request, f->peer };
	struct remote_ops *o = ops_of(n, f->loop);

	if (g_hash_table_contains(o->jobs, &key))
		return; /* it is under way, however often it is asked for */
	struct remote_op *r = g_new0(struct remote_op, 1);

	*r = (struct remote_op){ .key = key, .node = n, .owner = f->loop };
	arena_init(&r->arena);
	g_hash_table_insert(o->jobs, &r->key, r);
	Tm__Op *op = decode_arena(&tm__op__descriptor, &r->arena, span_of(f->at, f->bytes));

	if (op != NULL)
		r->header = remote_header_resolve(remote_table_of(n, f->loop)->headers, f, op,
						  &r->arena, loop_now_ms(n->loops[f->loop]));
	if (r->header == OP_HEADER_MISSING) {
		refuse_remote_op(r, TM__OUTCOME__UNAVAILABLE);
		return;
	}
	struct partition *p = op == NULL ? NULL : remote_partition(n, f->loop, op->partition);
	if (p == NULL) {
		refuse_remote_op(r, TM__OUTCOME__CANNOT);
		return;
	}
	if (is_repeated_op(r, op)) {
		end_remote_op(r);
		return;
	}
	r->job.op = op;
	r->job.origin = f->peer.node.v;
	r->job.reply = reply_remote_op;
	r->job.expires_ms = remote_expires_ms();
	if (partition_offer_op(p, &r->job) != OK)
		refuse_remote_op(r, TM__OUTCOME__UNAVAILABLE);
}

static gboolean remote_client_is_old(gpointer key, gpointer value, gpointer data)
{
	const struct remote_client *c = value;
	const uint64_t *now_ms = data;

	(void)key;
	return c->used_ms + REMOTE_RESULT_SECONDS * 1000 < *now_ms;
}

void remote_ops_tick(struct remote_ops *o, uint64_t now_ms)
{
	g_hash_table_foreach_remove(o->clients, remote_client_is_old, &now_ms);
}
