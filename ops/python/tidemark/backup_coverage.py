"""backup_coverage.py: which nodes back up which partitions, as the page /cluster/health reports it
(server/admin/reports/health_backups.h)."""
from __future__ import annotations

from contextlib import suppress

from tidemark.admin import Admin, Json
from tidemark.messages import Trouble


def cluster_health(admin: Admin) -> Json:
    """Returns {} if the node is too old, or the token does not permit the request."""
    with suppress(Trouble):
        return admin.get("/cluster/health")
    return {}


def is_cluster_covered(admin: Admin) -> bool:
    """Returns True if the cluster is known to have a recent backup of every partition."""
    backups = cluster_health(admin).get("backups")
    return backups is not None and not backups["lacking"]


def backup_node_of(health: Json, partition: int) -> Json | None:
    """Returns the node whose backups have the partition, preferably the one that was asked. If none
    is known to have it, that is the node with the last backup, and None if no node has any."""
    def last_backup(node: Json) -> float:
        return float((node.get("metrics") or {}).get("tidemark_backup_time_seconds", {}).get("", 0))

    recent = {node["id"] for node in health.get("backups", {}).get("nodes", [])
              if partition in node["partitions"]}
    nodes: list[Json] = [node for node in health.get("nodes", []) if last_backup(node) > 0]
    nodes.sort(key=lambda node: (node["id"] in recent, node["id"] in recent & {health["node"]},
                                 last_backup(node)))
    return nodes[-1] if nodes else None
