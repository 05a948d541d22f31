"""cold_faults.py: what the running server knows about faults of its object stores, for the backup
that must not delete the last copy of a body, and for the restore that heals it."""
from __future__ import annotations

from dataclasses import dataclass, field

from tidemark import cold
from tidemark.admin import AdminError, Json, Refused
from tidemark.backup.story import uids_of
from tidemark.migrate.admin import Admin, page_of

FORBIDDEN, NOT_FOUND = 403, 404  # earlier releases do not have the route


def node_doubt(node: Json) -> str:
    for store in node["stores"]:
        state = ("is not configured" if not store["configured"] else
                 "has the wrong identity" if store.get("wrong") else
                 "does not work" if store["failure"] else "")
        if state and store["live_packs"]:
            return "the object store %s %s" % (store["name"], state)
    if node["problems"] and not any(store.get("lost_bodies") for store in node["stores"]):
        return "the object store has unreadable packs"
    return ""


def store_doubt(admin: Admin) -> str:
    """Returns why packed messages may be lost although no row records it, or ""."""
    try:
        nodes = admin.get("/cold")["nodes"]
    except AdminError as e:
        return "" if e.status == NOT_FOUND else "the state of the object store is unknown (%s)" % e
    return next(filter(None, map(node_doubt, nodes)), "")


@dataclass
class PackLosses:
    """The messages that the stores cannot deliver. The server's cache may still serve them."""
    affected: list[Json] = field(default_factory=list)  # as in a ColdCheck
    is_complete: bool = True

    def of_account(self, admin: Admin, account: str) -> set[tuple[str, int]]:
        """Returns their folders and UIDs."""
        name = admin.get(page_of(account))["name"] if self.affected else account
        return {(a["mailbox"], uid) for a in self.affected if a["account"] == name
                for uid in uids_of(a["uids"])}


def find_pack_losses(admin: Admin, is_suspected: bool) -> PackLosses:
    """Runs a check of the stores if a loss is known, or if one is suspected and there are packs."""
    try:
        nodes = cold.fetch_settled_report(admin)["nodes"] if any(
            n["stores"] for n in admin.get("/cold")["nodes"]) else []
    except Refused as e:
        if e.status == NOT_FOUND or (e.status == FORBIDDEN and not is_suspected):
            return PackLosses()
        raise
    if not any(n["problems"] or s.get("lost_bodies") or (is_suspected and s["live_packs"])
               for n in nodes for s in n["stores"]):
        return PackLosses()
    report = cold.run_check(admin, False)
    checks = [n["check"] for n in report["nodes"]]
    affected = [a for c in checks for a in c.get("affected", [])]
    unnamed = sum(c.get("affected_count", 0) for c in checks) - sum(a["count"] for a in affected)
    return PackLosses(affected, not unnamed and cold.uncovered_partitions(report) <= 0)
