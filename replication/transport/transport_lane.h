/* transport_lane.h: one channel of a lane of the transport: its link, its inbox, a queue for each
 * peer, and a thread or a host. Thread: the owner of the transport, if nothing else is said. */
#ifndef REPLICATION_TRANSPORT_TRANSPORT_LANE_H
#define REPLICATION_TRANSPORT_TRANSPORT_LANE_H

#include "replication/transport/transport.h"

struct transport_lane;

/* As transport_open(), for one channel. `o` is copied; its strings are not retained. On 0 the
 * channel is in channels[channel]. That array has all channels of the lane while they run. */
int transport_lane_open(const struct transport_options *o, enum peer_lane lane, unsigned channel,
			struct transport_lane **channels);
int transport_lane_start(struct transport_lane *l);
/* Ask it to end when what waits is sent, or soon; transport_lane_join() waits for it. */
void transport_lane_stop(struct transport_lane *l);
void transport_lane_join(struct transport_lane *l);
void transport_lane_close(struct transport_lane **l); /* accepts NULL, leaves NULL */
uint16_t transport_lane_port(const struct transport_lane *l);
/* Returns the number of peers in its map. Thread: any. */
unsigned transport_lane_peers(const struct transport_lane *l);

/* What shall change; carried out by the lane, in order with messages of the same sender.
 * Thread: any. */
struct inbox *transport_lane_inbox(struct transport_lane *l);
void transport_lane_set_peer(struct transport_lane *l, node_id peer, const char *address);
void transport_lane_remove_peer(struct transport_lane *l, node_id peer);
void transport_lane_set_keys(struct transport_lane *l, const struct seal_keys *keys);
void transport_lane_redial(struct transport_lane *l, node_id peer);

#endif
