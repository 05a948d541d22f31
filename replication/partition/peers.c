/* peers.c: transport and heartbeats, opened and closed together, and the addresses of the others.
 * Frames go by peers_send.c; what comes is for peers_dispatch.c. */
#include "replication/partition/peers.h"

#include "replication/partition/body_lane.h"
#include "replication/partition/disk_probe.h"
#include "replication/partition/peer_pieces.h"
#include "replication/partition/peers_private.h"
#include "replication/partition/shared.h"
#include "replication/transport/heartbeat.h"
#include "replication/transport/lane_health.h"
#include "replication/transport/transport.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/kv/room.h"

#include <assert.h>
#include <glib.h>
#include <stdio.h>

/* Thread: a lane's. */
static struct link_proof *proof(void *data, node_id peer, enum peer_lane lane)
{
	return heartbeat_proof(((const struct peers *)data)->heartbeat, peer, lane);
}

/* N7: returns how many channels the lane has on this node. Each loop hosts one of the control lane,
 * and those of the bulk lane are threads. */
static unsigned count_channels(const struct node *n, enum peer_lane lane)
{
	unsigned count = lane == LANE_CONTROL ? n->loop_count : n->loop_count / 2;

	return CLAMP(count, 1, TRANSPORT_CHANNELS_MAX);
}

/* Thread: any, as are the next two. */
static bool is_compact(void *data)
{
	return node_knows(((const struct peers *)data)->node, FEATURE_BODY_LANE);
}

static unsigned announced_channels(void *data, enum peer_lane lane)
{
	const struct node *n = ((const struct peers *)data)->node;

	return node_knows(n, FEATURE_BODY_LANE) ? count_channels(n, lane) : 1;
}

static unsigned peer_channels(void *data, node_id peer, enum peer_lane lane)
{
	return heartbeat_channels(((const struct peers *)data)->heartbeat, peer, lane);
}

static enum peer_lane choose_lane(void *data, node_id peer, enum peer_lane lane)
{
	return lane_health_route(((const struct peers *)data)->heartbeat, peer, lane);
}

static bool may_probe(void *data)
{
	return node_knows(((const struct peers *)data)->node, FEATURE_LANE_PROBES);
}

static bool may_judge_links(void *data)
{
	return node_knows(((const struct peers *)data)->node, FEATURE_BAD_LINKS);
}

static unsigned send_probe(void *data, node_id peer, enum peer_lane lane, unsigned turn,
			   bool is_large)
{
	const struct peers *p = data;
	struct boot_id boot;
	bool is_met = heartbeat_peer_boot(p->heartbeat, peer, &boot);

	assert(is_met); /* only a peer that is heard gets probes */
	return transport_probe(p->transport, peer, boot, lane, turn,
			       is_large ? LINK_LARGE_FRAME_BYTES : 0);
}

/* Thread: the heartbeats'. */
static void peer_back(void *data, node_id peer)
{
	const struct peers *p = data;

	transport_redial(p->transport, peer);
}

static uint64_t disk_busy_since_ms(void *data)
{
	const struct peers *p = data;
	uint64_t log_ms = log_busy_since_ms(p->node->db->log);
	uint64_t probe_ms = disk_probe_broken_since_ms(p->node->disk_probe);

	return log_ms == 0 || (probe_ms != 0 && probe_ms < log_ms) ? probe_ms : log_ms;
}

/* The probe measures the disk while no client writes. */
static void count_syncs(void *data, uint64_t *ret_count, uint64_t *ret_us)
{
	const struct peers *p = data;
	struct log_figures log;

	log_figures(p->node->db->log, &log);
	*ret_count = log.batches;
	*ret_us = log.sync_us;
	disk_probe_count_syncs(p->node->disk_probe, ret_count, ret_us);
}

static bool disk_is_full(void *data)
{
	const struct peers *p = data;

	return db_is_short(p->node->db);
}

static bool disk_is_scarce(void *data)
{
	const struct peers *p = data;

	return room_is_scarce(p->node->db->room);
}

/* ---- life ---- */

static int open_transport(struct peers *p, const struct peers_options *o, struct boot_id boot)
{
	struct transport_options t = {
		.cluster = p->node->db->identity.cluster,
		.self = { p->node->db->identity.node },
		.boot = boot,
		.keys = o->keys,
		.bind_host = o->bind_host,
		.control_port = o->control_port,
		.bulk_port = o->bulk_port,
		.channels = { [LANE_CONTROL] = count_channels(p->node, LANE_CONTROL),
			      [LANE_BULK] = count_channels(p->node, LANE_BULK) },
		.control_hosts = p->node->loops,
		.route = peers_route,
		.copy_large = body_lane_copy,
		.deliver = peers_deliver,
		.peer_channels = peer_channels,
		.choose_lane = choose_lane,
		.is_compact = is_compact,
		.proof = proof,
		.data = p,
		.metrics = o->metrics,
	};

	return transport_open(&t, &p->transport);
}

static int open_heartbeat(struct peers *p, const struct peers_options *o, struct boot_id boot)
{
	struct heartbeat_options h = {
		.link = { .cluster = p->node->db->identity.cluster,
			  .self = { p->node->db->identity.node },
			  .boot = boot,
			  .keys = o->keys,
			  .bind_host = o->bind_host,
			  .bind_port = o->heartbeat_port,
			  .metrics = o->metrics },
		.partitions = p->node->partition_count,
		.loops = p->node->loops,
		.loop_count = p->node->loop_count,
		.disk_busy_since_ms = disk_busy_since_ms,
		.count_syncs = count_syncs,
		.disk_is_full = disk_is_full,
		.disk_is_scarce = disk_is_scarce,
		.peer_back = peer_back,
		.channels = announced_channels,
		.may_probe = may_probe,
		.may_judge_links = may_judge_links,
		.send_probe = send_probe,
		.round_answered = peers_round_answered,
		.data = p,
	};

	return heartbeat_open(&h, &p->heartbeat);
}

static const char *why_not(int rc)
{
	return rc == ERR_EXISTS      ? "one of them is in use by another process"
	       : rc == ERR_BAD_INPUT ? "not an address of this machine"
				     : err_name(rc);
}

int peers_open(struct node *n, const struct peers_options *o, struct peers **ret, struct buf *why)
{
	struct peers *p = mem_zalloc(1, sizeof(*p));
	struct boot_id boot = { { 0 } };
	bool good = boot_id_parse(n->db->identity.boot, &boot);

	assert(good);
	p->node = n;
	p->desks = mem_zalloc(n->loop_count, sizeof(*p->desks));
	for (unsigned i = 0; i < n->loop_count; i++)
		p->desks[i] = peer_desk_new(n, i);
	int rc = open_transport(p, o, boot);

	if (rc == OK)
		rc = open_heartbeat(p, o, boot);
	if (rc != OK) {
		buf_printf(why, "cannot listen on the cluster ports (%u, %u, %u) of %s: %s",
			   o->control_port, o->bulk_port, o->heartbeat_port, o->bind_host,
			   why_not(rc));
		peers_close(&p);
		return rc;
	}
	*ret = p;
	return OK;
}

int peers_start(struct peers *p)
{
	int rc = transport_start(p->transport);

	p->started = rc == OK;
	return rc == OK ? heartbeat_start(p->heartbeat) : rc;
}

void peers_stop(struct peers *p)
{
	if (!p->started)
		return;
	p->started = false;
	heartbeat_stop(p->heartbeat);
	transport_stop(p->transport);
}

void peers_close(struct peers **pp)
{
	struct peers *p = *pp;

	if (p == NULL)
		return;
	for (unsigned i = 0; i < p->node->loop_count; i++)
		peer_desk_free(&p->desks[i]);
	heartbeat_close(&p->heartbeat);
	transport_close(&p->transport);
	free(p->desks);
	free(p);
	*pp = NULL;
}

/* ---- the map ---- */

/* "HOST:PORT" of one lane. */
static void put_address(char ret[static PEER_ADDRESS_MAX_BYTES + 1], int host_bytes,
			const char *host, unsigned port)
{
	(void)snprintf(ret, PEER_ADDRESS_MAX_BYTES + 1, "%.*s:%u", host_bytes, host, port);
}

int peers_set(struct peers *p, node_id node, const char *address)
{
	char control[PEER_ADDRESS_MAX_BYTES + 1], bulk[PEER_ADDRESS_MAX_BYTES + 1];
	char beats[PEER_ADDRESS_MAX_BYTES + 1];
	const char *colon = strrchr(address, ':');
	unsigned port[3];
	int end = 0;

	if (colon == NULL || (size_t)(colon - address) + sizeof(":65535") > sizeof(control))
		return ERR_BAD_INPUT;
	/* NOLINTNEXTLINE(cert-err34-c): the widths bound the numbers */
	if (sscanf(colon, ":%5u,%5u,%5u%n", &port[0], &port[1], &port[2], &end) != 3 ||
	    colon[end] != '\0')
		return ERR_BAD_INPUT;
	put_address(control, (int)(colon - address), address, port[0]);
	put_address(bulk, (int)(colon - address), address, port[1]);
	put_address(beats, (int)(colon - address), address, port[2]);
	int rc = transport_set_peer(p->transport, node, control, bulk);

	return rc == OK ? heartbeat_set_peer(p->heartbeat, node, beats) : rc;
}

void peers_remove(struct peers *p, node_id node)
{
	transport_remove_peer(p->transport, node);
	heartbeat_remove_peer(p->heartbeat, node);
}

void peers_set_keys(struct peers *p, const struct seal_keys *keys)
{
	transport_set_keys(p->transport, keys);
	heartbeat_set_keys(p->heartbeat, keys);
}

struct transport *peers_transport(const struct peers *p)
{
	return p->transport;
}

struct heartbeat *peers_heartbeat(const struct peers *p)
{
	return p->heartbeat;
}
