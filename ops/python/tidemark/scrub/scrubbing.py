"""The program of ops/scrub."""
from __future__ import annotations

import argparse
import time

from tidemark import cold, cold_losses
from tidemark.admin import Json, Refused
from tidemark.backup.audit import place_text
from tidemark.backup.commands import guarded
from tidemark.backup.heal_hint import restore_command
from tidemark.backup.vault import Vault
from tidemark.backup.words import counted, size_text, time_text
from tidemark.cli.parser import Given
from tidemark.messages import Trouble, say, silenced
from tidemark.migrate.admin import Admin
from tidemark.output import REPORTED, print_result
from tidemark.scrub.intact import find_backups

POLL_SECONDS = 0.2
PROGRESS_SECONDS = 10
SILENCE_SECONDS = 30  # how long a node that has stopped answering is waited for
RESTART_SECONDS = 30  # how long partitions may take to start again after a repair
MESSAGES_SHOWN = 50
DAMAGE_REMAINS = 3


def fetch_report(admin: Admin, node: int | None) -> Json:
    try:
        report = admin.get("/scrub")
    except Refused as e:
        if e.status == 404:
            raise Trouble("this node runs a release that has no scrubber; upgrade it first") from e
        raise
    report["nodes"] = sorted((n for n in report["nodes"] if node in (None, n["node"])),
                             key=lambda n: int(n["node"]))
    report["silent"] = sorted(n for n in report["silent"] if node in (None, n))
    if not report["nodes"] and not report["silent"]:
        raise Trouble("there is no node %s" % node)
    return report


def progress_text(n: Json) -> str:
    if n["state"] == "rebuilding":
        return "rebuilding its message store"
    if n["state"] == "verifying":
        return "verifying: %s of about %s" % (size_text(n["verified"]),
                                              size_text(max(n["total"], n["verified"])))
    if n["finished"]:
        return "verified %s, finished %s" % (size_text(n["verified"]), time_text(n["finished"]))
    return "the first pass has not started yet"


def scrub_now(admin: Admin, node: int | None) -> Json:
    """Starts the scrub, and returns the report after its end."""
    report = fetch_report(admin, node)
    admin.post("/scrub", {} if node is None else {"node": node})
    asked = {n["node"] for n in report["nodes"]}
    shown = busy = time.monotonic()
    while True:
        report, now = fetch_report(admin, node), time.monotonic()
        if returned := {n["node"] for n in report["nodes"]} - asked:  # They missed the request.
            for number in sorted(returned):
                admin.post("/scrub", {"node": number})
            asked |= returned
            continue
        running = [n for n in report["nodes"] if n["requested"]]
        restarting = any(n["stopped"] and n["repaired"] and not n["damage"]
                         for n in report["nodes"])
        if running:
            busy = now
        elif now >= busy + max(SILENCE_SECONDS * bool(asked & set(report["silent"])),
                               RESTART_SECONDS * restarting):
            return report
        if now > shown + PROGRESS_SECONDS:
            shown = now
            for n in running:
                say("node %d: %s" % (n["node"], progress_text(n)))
        time.sleep(POLL_SECONDS)


def show_damage(n: Json) -> None:
    groups: dict[tuple[str, str, str], list[int]] = {}
    for d in n["damage"]:
        key = d["directory"], d["file"], d.get("obstacle", "")
        groups.setdefault(key, []).append(d["since"])
    for (directory, file, obstacle), times in groups.items():
        say("node %d: %s/%s is damaged (found %s); %s" % (
            n["node"], directory, file, time_text(min(times)),
            "not repaired, because " + obstacle if obstacle else "the repair is in progress"))
    if n["stopped"]:
        say("node %d: %s stopped on this node" % (
            n["node"], counted(n["stopped"], "partition is", "partitions are")))


def restore_words(a: Json) -> list[str]:
    """Returns the arguments that heal a message, or else restore its folder or its account."""
    at = ["--at", time_text(a["backup"])] if a["backup"] else []
    if "id" in a:
        return [a["account"], "--folder", a["mailbox"], *at, "--heal"]
    folder = ["--folder", a["backup_mailbox"]] if "backup_mailbox" in a else []
    return [a["account"], *folder, *at]


def show_affected(n: Json, options: argparse.Namespace, report: Json) -> None:
    """Names what is unreadable, and the commands that heal or restore it."""
    for a in n["affected"][:MESSAGES_SHOWN]:
        say("unreadable on node %d: %s%s; %s" % (
            n["node"], place_text(a), ", UID %d" % a["uid"] if "uid" in a else "",
            "intact in the backup of " + time_text(a["backup"]) if a["backup"] else
            "no backup in %s is known to have it" % options.source))
    if n["affected_count"] > MESSAGES_SHOWN:
        say("... and %d more" % (n["affected_count"] - MESSAGES_SHOWN))
    commands = {restore_command(restore_words(a), options, report): "id" in a
                for a in n["affected"] if "id" in a or (a["backup"] and "account" in a)}
    for command in commands:
        say("to restore: " + command)
    if not all(commands.values()):
        if len(report["nodes"]) > 1 or options.node is not None:
            say("other replicas may still serve these messages; restore only those that clients "
                "cannot read")
        say("then move the restored messages to their folders, and expunge the unreadable ones")


def verdict_text(n: Json) -> str:
    if n["damage"] or n["affected_count"]:
        return "DAMAGE REMAINS"
    if n.get("complete", True):
        return "no known damage"
    return "damage unknown: " + ("the last pass could not account for all data" if n["finished"]
                                 else "not verified yet")


def scrub_packs(admin: Admin, options: argparse.Namespace) -> Json | None:
    """Shows the missing and damaged packs, after a new listing with --now. Returns None if no
    object store is configured."""
    try:
        report = admin.get("/cold")
    except Refused as e:
        if e.status == 404:  # an earlier release
            return None
        raise
    if not any(n["stores"] for n in report["nodes"]):
        return None
    report = cold.run_check(admin, False) if options.now else report
    nodes = [n for n in report["nodes"] if options.node in (None, n["node"])]
    total = cold.total_of(nodes)
    packs = {"live": sum(s["live_packs"] for s in total["stores"].values()),
             "missing": total["missing"], "damaged": total["damaged"],
             "problems": [p for n in nodes for p in n["problems"]],
             "failures": [f for n in nodes for f in n["failures"]]}
    say("object stores: %s; %d missing, %d known to be damaged" % (
        counted(packs["live"], "pack", "packs"), packs["missing"], packs["damaged"]))
    cold.show_reasons("the listing failed", [packs["failures"]])
    cold.show_problems(packs["problems"], packs["missing"] + packs["damaged"])
    if options.now:
        cold_losses.show_affected(report | {"nodes": nodes}, options)
    return packs


def show_report(admin: Admin, report: Json, options: Given) -> int:
    """Adds the backups and the packs to the report, and returns the exit code."""
    for n in report["nodes"]:
        say("node %d: %s; %s%s" % (
            n["node"], progress_text(n), verdict_text(n),
            "; %s since its start" % counted(n["repaired"], "repair", "repairs")
            if n["repaired"] else ""))
        show_damage(n)
        find_backups(options.program, Vault(options.source), admin, n["affected"])
        show_affected(n, options, report)
    if any(n["affected"] for n in report["nodes"]):
        try:
            Vault(options.source).open()
        except Trouble as e:
            say("warning: %s; if the backups are elsewhere, pass --from DIR" % e)
    for node in report["silent"]:
        say("node %d: no answer. It is unreachable, or an upgrade is not finalized; in that case, "
            "run this command on each node" % node)
    remains = any(n["damage"] or n["stopped"] or n["affected_count"]
                  or (options.now and not n.get("complete", True)) for n in report["nodes"])
    packs = scrub_packs(admin, options)
    if packs is not None:
        report["packs"] = packs
        remains = remains or bool(packs["problems"] or packs["failures"])
    return DAMAGE_REMAINS if remains or report["silent"] else 0


@guarded("the nodes continue to scrub")
def run(options: Given) -> int:
    admin = Admin(options.admin, options.token)
    report = (scrub_now if options.now else fetch_report)(admin, options.node)
    with silenced(options.json):
        code = show_report(admin, report, options)
    print_result(report, REPORTED)
    return code
