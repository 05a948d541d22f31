"""placement.py: what a cluster will move and how much more it can take, in words. The facts are the
schema Placement of the admin API, which nodes before 0.16.0 lack."""
from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Optional

from tidemark.admin import Admin, Json, Refused
from tidemark.messages import Trouble, counted, say, some
from tidemark.terminal import size_text
from tidemark.waiting import wait_for

COMPLETE_SECONDS = 15
NODES_SHOWN = 8


def fetch_plan(admin: Admin, query: str = "") -> Optional[Json]:
    """Waits until the node knows all disks. Returns None if it is too old, or still does not."""
    plan: Json = {}

    def is_decided() -> bool:
        nonlocal plan
        try:
            plan = admin.get("/cluster/plan" + query)
        except Refused as e:
            if e.status not in (404, 503):
                raise
            return e.status == 404
        return bool(plan["complete"])
    wait_for(COMPLETE_SECONDS, is_decided)
    return plan if plan.get("complete") else None


def moves_text(plan: Json) -> str:
    targets = [n for n in plan["nodes"] if n["arriving"]]
    if not targets:
        return "no replica has to be copied"
    return "%s of about %s in total will be copied: %s" % (
        counted(sum(n["arriving"] for n in targets), "replica", "replicas"),
        size_text(plan["moving_bytes"]),
        some(["%d to node %d" % (n["arriving"], n["id"]) for n in targets], NODES_SHOWN))


def shortfalls(plan: Json) -> list[str]:
    return ["node %d gets only %d of its share of %d replicas, for lack of space" % (
        n["id"], n["planned"], n["share"]) for n in plan["nodes"] if n["lacks_space"]]


def say_moves(plan: Optional[Json]) -> None:
    for line in [moves_text(plan), *shortfalls(plan)[:NODES_SHOWN]] if plan else []:
        say(line)


def announce_moves(admin: Admin) -> None:
    """This is only information, so a node that does not answer fails no command."""
    with suppress(Trouble):
        say_moves(fetch_plan(admin))


def announce_drain(admin: Admin, node: int) -> None:
    """Says what the drain will move, or refuses it."""
    plan = fetch_plan(admin, "?drain=%d" % node)
    stuck = sum(n["planned"] for n in plan["nodes"] if n["id"] == node) if plan else 0
    if plan and stuck:
        raise Trouble("node %d cannot be drained: no other disk has space for %s of about %s in "
                      "total; add a node or enlarge a disk first" % (
                          node, counted(stuck, "partition", "partitions"),
                          size_text(plan["unplaced_bytes"])))
    say_moves(plan)


def missing_copies(plan: Json) -> Iterator[str]:
    """Has the words of server/admin/reports/health_space.c."""
    if plan.get("missing"):
        yield "no disk has space for the missing replicas of " + counted(
            plan["missing"], "partition", "partitions")


def node_without_space(plan: Json) -> int:
    lacking = [n["id"] for n in plan["nodes"] if n["lacks_space"]]
    return int(lacking[0] if lacking else plan.get("capacity", {}).get("node", 0))


def capacity_text(capacity: Json) -> str:
    return "about %s %s (limited by the disk of node %d)" % (
        size_text(abs(capacity["bytes"])), "more" if capacity["bytes"] >= 0 else "too little",
        capacity["node"])


def capacity_lines(plan: Json) -> list[str]:
    if not plan.get("capacity"):
        return []
    lines = ["space for mail: " + capacity_text(plan["capacity"])]
    if loss := plan.get("after_loss"):
        lines.append("if node %d is lost: %s" % (loss["lost"], capacity_text(loss)))
        if loss["copies"] < plan["capacity"]["copies"]:
            lines[-1] += ", with only " + counted(loss["copies"], "copy", "copies")
    return lines + shortfalls(plan)[:NODES_SHOWN]
