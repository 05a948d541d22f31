"""hoster.py: ops/bench hoster: measures what the users of a hosting provider cost.

All users keep their connections in IDLE, while some of them perform each kind of operation in turn.
Each run delivers one message to each of these, so the index cannot combine a mailbox's messages.
hoster_report.py weights the costs."""
from __future__ import annotations

import argparse
import os
from dataclasses import replace

from tidemark import programs
from tidemark.connection_limit import connections_for
from tidemark.machine import read
from tidemark.sizes import parse_size

from .cost import publish, running
from .cost_runs import Json, Plan, Trial, for_all, idling, measure_load
from .hoster_report import CONNECTIONS, SERVERS, report
from .loads import Load
from .meter import memory_bytes, sum_over_family
from .servers import free_ports
from .systems import DovecotSystem, LocalSystem, TrialSystem
from .tool import Failed, say, script

USERS_MAX, ACTIVE_USERS_MAX, CONCURRENT_USERS = 2000, 200, 8
IDLE_SECONDS = 2
MEAN_BYTES, SPREAD_BYTES, TEXT_BYTES = 75_000, 65_000, 8_000


def in_turn(name: str, mode: str, operations: int, *options: object) -> Load:
    return Load(mode, CONCURRENT_USERS, ("--in-turn", *map(str, options)), tls=True, at_rest=True,
                operations=operations, name=name)


LOADS = (
    in_turn("delivery", "lmtp", 1, "--text", TEXT_BYTES,
            "--size", "%d-%d" % (MEAN_BYTES - SPREAD_BYTES, MEAN_BYTES + SPREAD_BYTES)),
    in_turn("full", "reconnects", 1),
    in_turn("resumed", "reconnects", 1, "--tickets"),
    in_turn("fetch", "fetch", 4, "--messages", 1, "--text", TEXT_BYTES, "--size", MEAN_BYTES),
    in_turn("store", "flags-own", 2, "--messages", 1, "--size", 256))


def assumptions(o: argparse.Namespace) -> Json:
    """Checks the options, and returns those that describe the planned machine and its users."""
    for option, most in (("users", USERS_MAX), ("runs", 100), ("cores", 4096)):
        if not 0 < getattr(o, option) <= most:
            raise Failed("--%s must be above 0 and at most %d" % (option, most))
    assumed = {"run": "assumed", "cores": o.cores}
    for option in ("memory", "disk", "mail"):
        assumed[option] = parse_size(getattr(o, option))
        if not assumed[option]:
            raise Failed("--%s: '%s' is not a size such as 64G" % (option, getattr(o, option)))
    assumed["connections"] = connections_for(assumed["memory"])
    return assumed


def make_systems(names: list[str]) -> list[LocalSystem]:
    for name in names:
        if name not in SERVERS:
            raise Failed("--servers: '%s' is not one of %s" % (name, ", ".join(SERVERS)))
    port = free_ports()
    systems: list[LocalSystem] = [
        TrialSystem(name, programs.tidemarkd(), nodes, 0, port + 50 * nodes, True)
        for name, nodes in (("tidemark", 1), ("tidemark-3", 3)) if name in names]
    if "dovecot" in names:
        script("bench.d/peer", "install")
        systems.append(DovecotSystem(port))
    return systems


def memory_of(system: LocalSystem) -> float:
    return sum(sum_over_family(node["pid"], memory_bytes) for node in system.nodes)


def measure(systems: list[LocalSystem], users: int, runs: int) -> list[Json]:
    """Returns a line for each system. Its costs are sums over all nodes."""
    plan = Plan(runs, 1, IDLE_SECONDS, min(users, ACTIVE_USERS_MAX), 1)
    connections = CONNECTIONS * users
    idle = Load("idling", connections, ("--accounts", str(users)), tls=True, at_rest=True,
                name="idle")
    lines: list[Json] = [{"run": "hoster", "server": s.build, "nodes": len(s.nodes),
                          "connections": connections} for s in systems]
    watchers = int(read("/proc/sys/fs/inotify/max_user_instances") or connections)
    if watchers < connections and any(isinstance(s, DovecotSystem) for s in systems):
        say("warning: fs.inotify.max_user_instances is %d, so Dovecot's other connections poll "
            "their mailboxes" % watchers)
    say("measuring %d connections in IDLE" % connections)
    trials = for_all(lambda s: Trial(s, idle, False, replace(plan, mailboxes=users)), systems)
    unconnected = for_all(memory_of, systems)
    with idling(trials, plan):
        for line, system, trial, before in zip(lines, systems, trials, unconnected):
            line["connection_bytes"] = (memory_of(system) - before) / connections
            line["loads"] = {"idle": trial.results()}
        for load in LOADS:
            say("measuring '%s'" % load.name)
            for line, results in zip(lines, measure_load(list(systems), load, False, plan)):
                line["loads"][load.name] = results
    messages = plan.mailboxes * (runs + 2)  # with the warm-up, and the message to fetch
    for line, files in zip(lines, for_all(lambda s: s.mail_files(), systems)):
        shares = {path: 512 * os.stat(path).st_blocks / (messages * MEAN_BYTES) for path in files}
        line["disk_per_byte"] = sum(shares.values())
        line["state_per_byte"] = sum(share for path, share in shares.items()
                                     if os.path.basename(os.path.dirname(path)) == "state")
    return lines


def main(o: argparse.Namespace) -> int:
    assumed = assumptions(o)
    systems = make_systems(o.servers.split(","))
    os.makedirs(o.out, exist_ok=True)
    with running(systems, o.data) as hardware:
        lines = measure(systems, o.users, o.runs)
    publish([hardware, assumed, *lines], o.out, "hoster.jsonl", report)
    return 0
