"""node_reports.py: what nodes say of themselves, and of each other (GET /cluster of their admin
ports). A node is a JSON object: its "id" and, as far as it is known, "state" and "admin"
(HOST:PORT)."""
from __future__ import annotations

import concurrent.futures
from typing import Any, Callable, Optional, TypeVar

from tidemark.admin import Admin
from tidemark.messages import Trouble

Json = dict[str, Any]
Target = TypeVar("Target")
Answer = TypeVar("Answer")

ASK_SECONDS = 3.0
HEALTH_SECONDS = 6.0  # the node waits for the others


def ask(node: Json, page: str = "/cluster", seconds: float = ASK_SECONDS) -> Optional[Json]:
    """None: it says nothing. With a "report" it was asked before, on its own machine; with a
    "token", a file, it is not on this machine, or seems so."""
    if "report" in node:
        report: Json = node["report"]
        return report
    if node.get("state") in ("down", "paused") or "admin" not in node:
        return None
    try:
        return Admin(node["admin"], node.get("token", ""), seconds).get(page)
    except Trouble:
        return None


def ask_all(request: Callable[[Target], Answer], nodes: dict[int, Target]) -> dict[int, Answer]:
    """Queries the nodes concurrently, and returns the answers by node id."""
    with concurrent.futures.ThreadPoolExecutor(max(len(nodes), 1)) as pool:
        return dict(zip(nodes, pool.map(request, nodes.values())))


def health_of(node: Json) -> Json:
    """Returns the node's diagnosis of the cluster, or {} if it gives none."""
    health = ask(node, "/cluster/health", HEALTH_SECONDS) or {}
    return health if "problems" in health else {}


def silent_to_others(admin: str) -> dict[int, set[int]]:
    """Who does not answer each of the nodes that this one reaches. A release before can't tell."""
    said = ask({"admin": admin}, "/cluster/reach") or {}
    return {n["node"]: set(n["silent"]) for n in said.get("nodes", [])}


def relayed_health(admin: str) -> dict[int, Json]:
    """Returns the "probes" and the "problems" that this node has collected from each node."""
    health = health_of({"admin": admin})
    return {n["id"]: {"probes": n.get("probes"),
                      "problems": [p for p in health["problems"] if p["severity"] == "problem"
                                   and p["what"].startswith("node %d: " % n["id"])]}
            for n in health.get("nodes", [])}


def known_to(admin: str, ask_others: bool = False) -> list[Json]:
    """The nodes that one of them knows. Only that one has an "admin": the port of another machine
    cannot be reached. The others are asked whom they hear if it misses one, or if that is
    wanted."""
    said = ask({"admin": admin})
    if said is None:
        raise Trouble("no answer from the admin port %s: is tidemarkd running on this machine?" %
                      admin)
    rows = [row for row in said.get("nodes", []) if row["state"] != "removed"]
    missing = not all(row["here"] for row in rows)
    silent = silent_to_others(admin) if missing or ask_others else {}
    health = relayed_health(admin) if ask_others else {}
    nodes = []
    for row in rows:
        here = row["here"] or any(row["id"] not in s for n, s in silent.items() if n != row["id"])
        node = {"id": row["id"], "host": row["address"].rpartition(":")[0],
                "state": "up" if here else "down"}
        if row["id"] == said["node"]:
            node["admin"] = admin
        elif row["id"] in health:
            node["relayed"] = health[row["id"]]
        if row["id"] in silent:
            node["silent"] = sorted(silent[row["id"]])
        nodes.append(node)
    return nodes


def sharing_with_anyone(node: Json) -> list[str]:
    """Accounts that still do, though only those in sharing.accounts may begin to."""
    return [str(name) for name in (ask(node, "/sharing") or {}).get("anyone", [])]
