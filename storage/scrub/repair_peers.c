#include "storage/scrub/repair_peers.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/kv/keys.h"

#include <stdatomic.h>

enum { CALL_MILLISECONDS = 5000, CALL_ATTEMPTS = 2 };
/* The admin thread waits for these, and answers nothing else meanwhile. */
enum { ADMIN_CALL_MILLISECONDS = 1000 };

Tm__RepairResponse *repair_call(const struct repair_peers *peers, uint32_t node,
				const Tm__RepairRequest *request)
{
	bool for_admin = request->kind == TM__REPAIR_REQUEST__KIND__SCRUB ||
			 request->kind == TM__REPAIR_REQUEST__KIND__REPORT ||
			 request->kind == TM__REPAIR_REQUEST__KIND__COLD_REPORT ||
			 request->kind == TM__REPAIR_REQUEST__KIND__COLD_CHECK ||
			 request->kind == TM__REPAIR_REQUEST__KIND__COLD_READ;
	uint8_t *encoded = mem_alloc(tm__repair_request__get_packed_size(request));
	struct span bytes = span_of(encoded, tm__repair_request__pack(request, encoded));
	Tm__RepairResponse *response = NULL;
	struct buf answer = { 0 };
	int rc = peers->is_enabled(peers->data) ? ERR_TIMED_OUT : ERR_UNSUPPORTED;

	for (unsigned i = 0; rc == ERR_TIMED_OUT && i < CALL_ATTEMPTS; i++)
		rc = peers->call(peers->data, node, bytes,
				 for_admin ? ADMIN_CALL_MILLISECONDS : CALL_MILLISECONDS, &answer);
	if (rc == OK)
		response = tm__repair_response__unpack(NULL, answer.bytes, (uint8_t *)answer.at);
	if (response != NULL && response->n_keys != response->n_values)
		repair_response_free(&response);
	buf_free(&answer);
	free(encoded);
	return response;
}

void repair_response_free(Tm__RepairResponse **r)
{
	if (*r != NULL)
		tm__repair_response__free_unpacked(*r, NULL);
	*r = NULL;
}

bool repair_ask(const struct repair_peers *peers, uint32_t node, const Tm__RepairRequest *request)
{
	Tm__RepairResponse *response = repair_call(peers, node, request);
	bool done = response != NULL && !response->failed;

	repair_response_free(&response);
	return done;
}

static void move_to_end(uint32_t *nodes, unsigned count, uint32_t node)
{
	for (unsigned i = 0; i + 1 < count; i++) {
		if (nodes[i] == node) {
			nodes[i] = nodes[i + 1];
			nodes[i + 1] = node;
		}
	}
}

int repair_fetch_chunk_from(const struct repair_peers *peers, uint32_t node, struct span key,
			    struct buf *ret)
{
	Tm__RepairRequest request = TM__REPAIR_REQUEST__INIT;
	struct key_parts parts;

	if (!key_get(key, &parts))
		return ERR_MISSING;
	request.kind = TM__REPAIR_REQUEST__KIND__CHUNK;
	request.partition = parts.p.partition.v;
	request.key.len = key.bytes - KEY_GENERATION_BYTES;
	request.key.data = (uint8_t *)(uintptr_t)key.at + KEY_GENERATION_BYTES;
	Tm__RepairResponse *response = repair_call(peers, node, &request);
	int rc = response == NULL ? ERR_TIMED_OUT : response->failed ? ERR_MISSING : OK;

	if (rc == OK) {
		buf_reset(ret);
		buf_put(ret, response->value.data, response->value.len);
	}
	repair_response_free(&response);
	return rc;
}

int repair_fetch_chunk(const struct repair_peers *peers, _Atomic uint32_t *silent_node,
		       struct span key, struct buf *ret)
{
	uint32_t nodes[REPAIR_REPLICAS_MAX];
	struct key_parts parts;

	if (peers == NULL || !peers->is_enabled(peers->data) || !key_get(key, &parts))
		return ERR_UNSUPPORTED;
	unsigned count = peers->replicas(peers->data, parts.p.partition, nodes);

	move_to_end(nodes, count, atomic_load(silent_node));
	for (unsigned i = 0; i < count; i++) {
		int rc = repair_fetch_chunk_from(peers, nodes[i], key, ret);

		if (rc == OK)
			return OK;
		if (rc == ERR_TIMED_OUT)
			atomic_store(silent_node, nodes[i]);
	}
	return ERR_MISSING;
}

int repair_search_chunk(const struct repair_peers *peers, struct span key, struct buf *ret,
			bool *ret_asked_all)
{
	_Atomic uint32_t silent_node = 0;
	struct key_parts parts;
	bool reaches_all = peers != NULL && peers->reaches_all != NULL && key_get(key, &parts) &&
			   peers->reaches_all(peers->data, parts.p.partition);
	int rc = repair_fetch_chunk(peers, &silent_node, key, ret);

	*ret_asked_all = rc == ERR_MISSING && reaches_all && silent_node == 0;
	return rc;
}
