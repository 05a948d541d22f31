/* transport.c: the two lanes of the transport as one thing. */
#include "replication/transport/transport.h"

#include "replication/transport/link_socket.h"
#include "replication/transport/transport_lane.h"
#include "replication/transport/transport_wire.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <glib.h>

struct transport {
	node_id self;
	unsigned (*peer_channels)(void *data, node_id peer, enum peer_lane lane);
	enum peer_lane (*choose_lane)(void *data, node_id peer, enum peer_lane lane);
	void *data;
	/* The channels of the control lane, followed by those of the bulk lane. */
	struct transport_lane *channels[2 * TRANSPORT_CHANNELS_MAX];
	unsigned control_count, count;
};

static_assert(TRANSPORT_ENVELOPE_MAX_BYTES >= SEAL_OVERHEAD_BYTES + ENVELOPE_BYTES, "limits.h");

size_t transport_message_max(enum peer_lane lane)
{
	return link_room(lane) - ENVELOPE_BYTES;
}

static struct transport_lane *const *channels_of(const struct transport *t, enum peer_lane lane)
{
	assert(lane == LANE_CONTROL || lane == LANE_BULK);
	return lane == LANE_CONTROL ? t->channels : t->channels + t->control_count;
}

static int open_lane(struct transport *t, const struct transport_options *o, enum peer_lane lane)
{
	struct transport_lane **channels = t->channels + t->count;
	int rc = OK;

	assert(o->channels[lane] <= TRANSPORT_CHANNELS_MAX);
	for (unsigned i = 0; rc == OK && i < MAX(o->channels[lane], 1); i++) {
		rc = transport_lane_open(o, lane, i, channels);
		t->count += rc == OK;
	}
	return rc;
}

int transport_open(const struct transport_options *o, struct transport **ret)
{
	struct transport *t = mem_zalloc(1, sizeof(*t));
	int rc = open_lane(t, o, LANE_CONTROL);

	t->self = o->self;
	t->peer_channels = o->peer_channels;
	t->choose_lane = o->choose_lane;
	t->data = o->data;
	t->control_count = t->count;
	if (rc == OK)
		rc = open_lane(t, o, LANE_BULK);
	if (rc == OK)
		*ret = t;
	else
		transport_close(&t);
	return rc;
}

int transport_start(struct transport *t)
{
	int rc = OK;

	for (unsigned i = 0; rc == OK && i < t->count; i++)
		rc = transport_lane_start(t->channels[i]);
	return rc;
}

void transport_stop(struct transport *t)
{
	for (unsigned i = 0; i < t->count; i++)
		transport_lane_stop(t->channels[i]);
	for (unsigned i = 0; i < t->count; i++)
		transport_lane_join(t->channels[i]);
}

void transport_close(struct transport **t)
{
	if (*t == NULL)
		return;
	for (unsigned i = 0; i < (*t)->count; i++)
		transport_lane_close(&(*t)->channels[i]);
	free(*t);
	*t = NULL;
}

uint16_t transport_port(const struct transport *t, enum peer_lane lane)
{
	return transport_lane_port(channels_of(t, lane)[0]);
}

int transport_set_peer(struct transport *t, node_id peer, const char *control, const char *bulk)
{
	if (!link_address_is_good(control) || !link_address_is_good(bulk) || peer.v == 0)
		return ERR_BAD_INPUT;
	for (unsigned i = 0; i < t->count; i++)
		transport_lane_set_peer(t->channels[i], peer,
					i < t->control_count ? control : bulk);
	return OK;
}

void transport_remove_peer(struct transport *t, node_id peer)
{
	for (unsigned i = 0; i < t->count; i++)
		transport_lane_remove_peer(t->channels[i], peer);
}

void transport_set_keys(struct transport *t, const struct seal_keys *keys)
{
	for (unsigned i = 0; i < t->count; i++)
		transport_lane_set_keys(t->channels[i], keys);
}

void transport_redial(struct transport *t, node_id peer)
{
	for (unsigned i = 0; i < t->count; i++)
		transport_lane_redial(t->channels[i], peer);
}

/* N7. With few peers, the messages to each peer are spread by their loop or partition. Many peers
 * keep all threads busy anyway, and more connections would only make the frames smaller. */
static unsigned choose_channel(const struct transport *t, enum peer_lane lane, node_id peer,
			       uint32_t to)
{
	unsigned own = lane == LANE_CONTROL ? t->control_count : t->count - t->control_count;

	if (own == 1 || t->peer_channels == NULL)
		return 0;
	unsigned theirs = t->peer_channels(t->data, peer, lane);
	unsigned peers = transport_lane_peers(channels_of(t, lane)[0]);
	uint32_t key = peers <= TRANSPORT_SPREAD_PEERS_MAX ? to : t->self.v + peer.v;

	assert(theirs > 0);
	return key % MIN(own, theirs);
}

struct inbox *transport_inbox(struct transport *t, enum peer_lane lane,
			      const struct transport_message *m)
{
	if (t->choose_lane != NULL)
		lane = t->choose_lane(t->data, m->node, lane);
	return transport_lane_inbox(channels_of(t, lane)[choose_channel(t, lane, m->node, m->to)]);
}

unsigned transport_probe(struct transport *t, node_id peer, struct boot_id boot,
			 enum peer_lane lane, unsigned turn, size_t bytes)
{
	struct transport_message *m = transport_message_new(bytes);
	unsigned channel = choose_channel(t, lane, peer, turn);

	memset(m->at, 0, bytes);
	m->node = peer;
	m->boot = boot;
	m->kind = TRANSPORT_PROBE;
	if (!inbox_offer_one(transport_lane_inbox(channels_of(t, lane)[channel]), &m->message))
		transport_message_free(m);
	return channel;
}
