"""The program of ops/cold."""
from __future__ import annotations

import argparse
import collections
import time
from collections.abc import Iterable

from tidemark.admin import Admin, Json, Refused
from tidemark.backup.commands import guarded
from tidemark.backup.words import size_text, time_text
from tidemark.cli.parser import Given
from tidemark.cold_losses import show_affected
from tidemark.cold_safety import show_safety
from tidemark.messages import Trouble, counted, say, silenced
from tidemark.output import REPORTED, print_result
from tidemark.terminal import clean

POLL_SECONDS = 0.2
PROGRESS_SECONDS = 10
SILENCE_SECONDS = 30  # how long a node that has stopped answering is waited for
SETTLE_SECONDS = 20
PROBLEMS_SHOWN = 50
NOT_ALL_READABLE = 3
NODE_SUMS = "partitions", "due_bodies", "due_bytes", "missing", "damaged", "unknown"
STORE_SUMS = "packs", "live_packs", "live_bytes", "unused_bytes", "dead_bytes", "expired_bytes"


def fetch_report(admin: Admin) -> Json:
    try:
        return admin.get("/cold")
    except Refused as e:
        if e.status == 404:
            raise Trouble("this node runs a release without object stores; upgrade it first") from e
        raise


def uncovered_partitions(report: Json) -> int:
    """The nodes answer at different moments, so two may report the same partition. A node of 0.12.0
    gives only a count. So do all nodes while the protocol is too old for packs, because they then
    read no rows."""
    nodes = report["nodes"]
    read = {partition for n in nodes for partition in n.get("read", [])}
    unnamed = sum(n["partitions"] - n.get("unread", 0) for n in nodes
                  if "read" not in n or not read)
    return int(report["partitions"] - len(read) - unnamed)


def fetch_settled_report(admin: Admin) -> Json:
    """Waits a little for leaders that have just started."""
    report, end = fetch_report(admin), time.monotonic() + SETTLE_SECONDS
    while uncovered_partitions(report) > 0 and not report["silent"] and time.monotonic() < end:
        time.sleep(POLL_SECONDS)
        report = fetch_report(admin)
    return report


def total_of(nodes: list[Json]) -> Json:
    stores: dict[str, Json] = {}
    for node in nodes:
        for store in node["stores"]:
            sums = stores.setdefault(store["name"], dict.fromkeys(STORE_SUMS, 0))
            for key in STORE_SUMS:
                sums[key] += store[key]
    return {key: sum(n[key] for n in nodes) for key in NODE_SUMS} | {"stores": stores}


def show_reasons(what: str, lists: Iterable[list[Json]]) -> None:
    partitions: collections.Counter[str] = collections.Counter()
    for reasons in lists:
        partitions.update({r["reason"]: r["partitions"] for r in reasons})
    for reason, count in partitions.most_common():
        say("%s in %s: %s" % (what, counted(count, "partition", "partitions"), clean(reason)))


def show_store(name: str, sums: Json, nodes: list[Json]) -> None:
    entries = {n["node"]: s for n in nodes for s in n["stores"] if s["name"] == name}
    role = " (draining)" if any(s["drain"] for s in entries.values()) else \
        " (receives new packs)" if any(n["write"] == name and not n["read_only"]
                                       for n in nodes) else ""
    say("store %s%s: %s of mail in %s, %s unused, %s in dead packs" % (
        clean(name), role, size_text(sums["live_bytes"]),
        counted(sums["live_packs"], "pack", "packs"), size_text(sums["unused_bytes"]),
        size_text(sums["dead_bytes"])))
    if lost := sum(s.get("lost_bodies", 0) for s in entries.values()):
        say("  %s LOST, and not counted above; `cold check` names them"
            % counted(lost, "message is", "messages are"))
    heartbeats = [s["heartbeat"] for s in entries.values() if s["heartbeat"] is not None]
    if heartbeats:
        say("  oldest heartbeat: " + (time_text(min(heartbeats)) if min(heartbeats) else "none"))
    if sums["expired_bytes"]:
        say("  %s of expired packs could not be deleted" % size_text(sums["expired_bytes"]))
    for n in nodes:
        if not entries.get(n["node"], {}).get("configured"):
            say("  not in the configuration of node %d" % n["node"])
        elif entries[n["node"]]["failure"]:
            say("  the last request of node %d has failed: %s" % (
                n["node"], clean(entries[n["node"]]["failure"])))


def show_problems(problems: Iterable[Json], count: int) -> None:
    """`count` includes the packs that the nodes have not named."""
    lines = sorted({"%s: store %s, object %s" % (p["state"].upper(), p["store"], p["object"])
                    for p in problems})
    for line in lines[:PROBLEMS_SHOWN]:
        say(clean(line))
    more = max(count, len(lines)) - len(lines[:PROBLEMS_SHOWN])
    if more:
        say("... and %d more" % more)
    if lines:
        say("the mail in these packs is unavailable; copy each object back from an earlier version "
            "or a mirror, or restore it if it is archived")


def show_status(report: Json, admin: Admin) -> bool:
    """Returns True if all partitions are covered and no pack is known to be unreadable."""
    nodes, total = report["nodes"], report["total"]
    if not total["stores"]:
        say("no object store is configured (cold.stores)")
        return True
    for name, sums in total["stores"].items():
        show_store(name, sums, nodes)
    say("backlog: %s, %s" % (counted(total["due_bodies"], "message", "messages"),
                             size_text(total["due_bytes"])))
    show_reasons("packing is paused", (n["packing_paused"] for n in nodes))
    show_reasons("deletion is paused", (n["deletion_paused"] for n in nodes))
    show_reasons("the last listing failed", (n["failures"] for n in nodes))
    show_problems((p for n in nodes for p in n["problems"]), total["missing"] + total["damaged"])
    is_safe = show_safety(report, admin, [])
    absent = uncovered_partitions(report)
    if absent > 0:
        say("these numbers omit " + counted(absent, "partition", "partitions"))
    has_lost = any(s.get("lost_bodies") for n in nodes for s in n["stores"])
    return is_safe and absent <= 0 and not has_lost and not any(n["problems"] for n in nodes)


def run_check(admin: Admin, reads: bool) -> Json:
    """Starts the check, and returns the report after its end. A node that has not taken part in
    this check counts as silent."""
    if not any(n["stores"] for n in fetch_settled_report(admin)["nodes"]):
        raise Trouble("no object store is configured (cold.stores)")
    started = {n["node"] for n in admin.post("/cold/check", {"read": reads})["nodes"]}
    shown = busy = time.monotonic()
    while True:
        report, now = fetch_report(admin), time.monotonic()
        report["silent"] += [n["node"] for n in report["nodes"] if n["node"] not in started]
        report["nodes"] = [n for n in report["nodes"] if n["node"] in started]
        if any(n["check"]["running"] for n in report["nodes"]):
            busy = now
        elif not started & set(report["silent"]) or now >= busy + SILENCE_SECONDS:
            return report
        if now > shown + PROGRESS_SECONDS:
            shown = now
            say("checked %d of %d partitions, read %s" % (
                sum(len(n["check"]["partitions"]) for n in report["nodes"]), report["partitions"],
                size_text(sum(n["check"]["read_bytes"] for n in report["nodes"]))))
        time.sleep(POLL_SECONDS)


def show_check(report: Json, admin: Admin, options: argparse.Namespace) -> bool:
    """Returns True if all partitions were checked and all packs are readable."""
    nodes, total = report["nodes"], report["total"]
    checks = [n["check"] for n in nodes]
    checked = len({p for c in checks for p in c["partitions"]})
    problems = [p for n in nodes for p in n["problems"] + n["check"]["problems"]]
    is_safe = show_safety(report, admin, [w for c in checks for w in c["warnings"]])
    if total["unknown"]:
        say("warning: %s that this cluster did not write; a restored copy may be using the store"
            % counted(total["unknown"], "unknown object", "unknown objects"))
    show_reasons("the check failed", (c["failures"] for c in checks))
    show_problems(problems, total["missing"] + total["damaged"])
    has_affected = show_affected(report, options)
    if options.read:
        unreadable = sum(c["unreadable_bodies"] for c in checks)
        say("read %s; %s" % (size_text(sum(c["read_bytes"] for c in checks)),
                             counted(unreadable, "message is", "messages are") + " unreadable"
                             if unreadable else
                             counted(sum(c["intact_bodies"] for c in checks), "message", "messages")
                             + " verified"))
    if checked < report["partitions"]:
        say("the check is INCOMPLETE: it covered %d of %d partitions"
            % (checked, report["partitions"]))
        return False
    is_archived = any(s.get("rules") == "archive" for n in nodes for s in n["stores"])
    say("checked %s: %s" % (
        counted(sum(s["live_packs"] + s.get("lost_packs", 0) for n in nodes for s in n["stores"]),
                "pack", "packs"),
        "SOME MESSAGES ARE UNREADABLE" if problems or has_affected else
        "THE STORE IS NOT SAFE" if not is_safe else
        "see the warnings" if is_archived else "no problems found"))
    return is_safe and not problems and not has_affected


@guarded("a check that has started continues")
def run(options: Given) -> int:
    admin = Admin(options.admin, options.token)
    report = (run_check(admin, options.read) if options.verb == "check"
              else fetch_settled_report(admin))
    report["nodes"].sort(key=lambda n: n["node"])
    report["total"] = total_of(report["nodes"])
    for node in sorted(report["silent"]):
        say("node %d: no answer. It is unreachable, or an upgrade is not finalized" % node)
    with silenced(options.json):
        is_fine = (show_check(report, admin, options) if options.verb == "check"
                   else show_status(report, admin))
    print_result(report, REPORTED)
    return 0 if is_fine else NOT_ALL_READABLE
