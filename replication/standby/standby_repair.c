#include "replication/standby/standby_repair.h"

#include "storage/base/decode.h"
#include "storage/base/encode.h"
#include "storage/base/err.h"

#include <assert.h>

enum { MAIN_SITE_NODE = 2 }; /* any id but the standby's own */

static bool is_enabled(void *data)
{
	(void)data;
	return true;
}

static unsigned list_replicas(void *data, partition_id p, uint32_t ret[static REPAIR_REPLICAS_MAX])
{
	(void)data;
	(void)p;
	ret[0] = MAIN_SITE_NODE;
	return 1;
}

/* The standby need not take turns with any node. */
static unsigned list_nodes(void *data, uint32_t ret[static REPAIR_NODES_MAX])
{
	(void)data;
	ret[0] = 0;
	return 0;
}

/* The standby changes nothing itself. */
static void pause_changes(void *data, partition_id p)
{
	(void)data;
	(void)p;
}

static int fetch_chunk(struct standby_repair *r, const Tm__RepairRequest *wanted, struct arena *a,
		       Tm__RepairResponse *ret)
{
	Tm__StandbyRequest request = TM__STANDBY_REQUEST__INIT;
	Tm__ReadStandby read = TM__READ_STANDBY__INIT, *reads = &read;

	read.kind = TM__READ_STANDBY__KIND__CHUNK;
	read.partition = wanted->partition;
	read.key = wanted->key;
	request.kind = TM__STANDBY_REQUEST__KIND__READ;
	request.reads = &reads;
	request.n_reads = 1;
	pthread_mutex_lock(&r->lock);
	const Tm__StandbyResponse *response = standby_link_call(&r->link, &request, a);

	pthread_mutex_unlock(&r->lock);
	if (response == NULL || response->n_answers != 1)
		return ERR_TIMED_OUT;
	if (response->answers[0]->in_flight) /* a node of the main site has not responded */
		return ERR_TIMED_OUT;
	ret->failed = response->answers[0]->verdict != TM__STANDBY_ANSWER__VERDICT__FOUND;
	ret->value = response->answers[0]->bytes;
	return OK;
}

static int call(void *data, uint32_t node, struct span encoded, unsigned timeout_ms,
		struct buf *ret)
{
	Tm__RepairResponse response = TM__REPAIR_RESPONSE__INIT;
	struct arena a;
	int rc = OK;

	(void)node;
	(void)timeout_ms; /* it is meant for a local network */
	arena_init(&a);
	const Tm__RepairRequest *request =
		decode_arena(&tm__repair_request__descriptor, &a, encoded);

	assert(request != NULL);
	response.failed = true;
	if (request->kind == TM__REPAIR_REQUEST__KIND__CHUNK)
		rc = fetch_chunk(data, request, &a, &response);
	buf_reset(ret);
	encode_buf(ret, &response.base);
	arena_free(&a);
	return rc;
}

void standby_repair_init(struct standby_repair *r)
{
	pthread_mutex_init(&r->lock, NULL);
	r->peers = (struct repair_peers){ .data = r,
					  .is_enabled = is_enabled,
					  .replicas = list_replicas,
					  .nodes = list_nodes,
					  .call = call,
					  .pause = pause_changes };
}
