"""last_replica.py: keeps `remove --lost` from removing a partition's last intact replica. The
server checks only that another member is running, and cannot see whether it is damaged (R11)."""
from __future__ import annotations

from typing import Optional

from tidemark.cluster_state import Cluster
from tidemark.messages import Trouble, counted, me, some
from tidemark.node_reports import Json


def is_intact(cluster: Cluster, node: int, partition: Json) -> Optional[bool]:
    """Returns whether this member's replica is intact, or None if that is unknown.

    A node on another machine reports only whether any of its replicas is damaged. But a damaged
    leader hands over, and an intact follower takes over from a lost one within seconds, so the
    leadership shows which of them are intact."""
    if node in cluster.said:
        return next((not p.get("damaged") for p in cluster.said[node].get("partitions", [])
                     if p["id"] == partition["id"]), None)
    if node not in cluster.far:
        return None
    if node == partition["leader"]:
        return True
    relayed = cluster.relayed.get(node, {})
    if any(p["check"] == "undamaged" for p in relayed.get("problems", [])):
        return False
    return True if relayed.get("probes") else None


def require_intact_survivor(processes: Json, lost: int) -> None:
    """Raises Trouble if a partition of the lost node has a damaged member, and no other that is
    known to be intact. A takeover can change that, so callers retry."""
    cluster = Cluster(processes)
    if cluster.rows.get(lost, {}).get("state") == "removed":
        return  # An interrupted removal is being repeated.
    at_risk, damaged = [], set()
    for p in cluster.partitions:
        intact = {n: is_intact(cluster, n, p) for n in cluster.holders(p) if n != lost}
        if lost in cluster.holders(p) and False in intact.values() and not any(intact.values()):
            at_risk.append(p["id"])
            damaged |= {n for n in intact if intact[n] is False}
    if at_risk:
        raise Trouble(
            "node %d may hold the last replica of %s (%s), because node %s reports damaged "
            "replicas; nothing was changed. Start node %d or another node with an intact replica. "
            "If their disks are lost, first run `%s recover --accept-loss`; see the manual: "
            'troubleshooting.md, "The last copy"' % (
                lost, counted(len(at_risk), "partition", "partitions"), some(at_risk),
                some(sorted(damaged)), lost, me()))
