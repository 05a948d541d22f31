#include "replication/standby/chunk_requests.h"

enum { REQUESTS_MAX = 16, EXPIRY_MILLISECONDS = 5000 };

struct chunk_request {
	struct arena arena;
	Tm__StandbyChunk *chunk;
	bool is_answered;
	uint64_t expires_ms;
};

static struct chunk_request *find_request(const struct chunk_requests *r, uint64_t id)
{
	for (const GList *at = r->waiting.head; at != NULL; at = at->next)
		if (((struct chunk_request *)at->data)->chunk->id == id)
			return at->data;
	return NULL;
}

static void delete_request(struct chunk_requests *r, struct chunk_request *q)
{
	(void)g_queue_remove(&r->waiting, q);
	arena_free(&q->arena);
	g_free(q);
}

bool chunk_requests_poll(struct chunk_requests *r, const Tm__StandbyChunk *wanted, uint64_t now_ms,
			 struct arena *a, ProtobufCBinaryData *ret)
{
	struct chunk_request *q = find_request(r, wanted->id);

	if (q == NULL && r->waiting.length == REQUESTS_MAX)
		return false;
	if (q == NULL) {
		q = g_new0(struct chunk_request, 1);
		arena_init(&q->arena);
		q->chunk = arena_copy_message(&q->arena, &wanted->base);
		g_queue_push_tail(&r->waiting, q);
	}
	q->expires_ms = now_ms + EXPIRY_MILLISECONDS;
	if (!q->is_answered)
		return false;
	*ret = ((Tm__StandbyChunk *)arena_copy_message(a, &q->chunk->base))->value;
	delete_request(r, q);
	return true;
}

Tm__StandbyChunk *chunk_requests_next(const struct chunk_requests *r)
{
	for (const GList *at = r->waiting.head; at != NULL; at = at->next) {
		const struct chunk_request *q = at->data;

		if (!q->is_answered)
			return q->chunk;
	}
	return NULL;
}

void chunk_requests_answer(struct chunk_requests *r, const Tm__StandbyChunk *answer)
{
	struct chunk_request *q = find_request(r, answer->id);

	if (q == NULL || q->is_answered)
		return;
	q->chunk = arena_copy_message(&q->arena, &answer->base);
	q->is_answered = true;
}

void chunk_requests_expire(struct chunk_requests *r, uint64_t now_ms)
{
	for (const GList *at = r->waiting.head; at != NULL;) {
		struct chunk_request *q = at->data;

		at = at->next;
		if (q->expires_ms <= now_ms)
			delete_request(r, q);
	}
}
