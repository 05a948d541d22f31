/* snapshot_bandwidth.h: samples a node's delays for snapshot_pace.h, and applies its result, unless
 * the operator has configured a bandwidth.
 *
 * Thread: the owner's loop. */
#ifndef REPLICATION_PARTITION_SNAPSHOT_BANDWIDTH_H
#define REPLICATION_PARTITION_SNAPSHOT_BANDWIDTH_H

struct owner;

/* Every loop of a cluster node calls it every REPLICA_TICK_MILLISECONDS. */
void snapshot_bandwidth_tick(struct owner *o);

#endif
