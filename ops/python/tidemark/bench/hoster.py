"""hoster.py: ops/bench hoster: measures what the users of a hosting provider cost.

All users keep their connections in IDLE, while some of them perform each kind of operation in turn.
Each run delivers one message to each of these, so the index cannot combine a mailbox's messages.
The compression follows minutes later, so the time of its thread is measured over all mail.
hoster_report.py weights the costs."""
from __future__ import annotations

import argparse
import os
import tempfile
from dataclasses import replace

from tidemark import programs
from tidemark.connection_limit import connections_for
from tidemark.machine import read
from tidemark.sizes import parse_size

from . import mail, upkeep
from .cost import publish, running
from .cost_runs import Json, Plan, Trial, by_thread, connected, for_all, idling, measure_load
from .hoster_disks import measure_disks
from .hoster_report import CONNECTIONS, SERVERS, report
from .loads import Load
from .meter import memory_bytes, sum_over_family
from .servers import free_ports
from .space_report import SWEEPER
from .systems import DovecotSystem, LocalSystem, TrialSystem
from .tool import Failed, say, script

USERS_MAX, ACTIVE_USERS_MAX, CONCURRENT_USERS = 2000, 200, 8
IDLE_SECONDS = 2
STORED_MESSAGES, DIFFERENT_MESSAGES = 32, 1024  # of each active user; in the file of deliveries


def in_turn(name: str, mode: str, operations: int, *options: object) -> Load:
    return Load(mode, CONCURRENT_USERS, ("--in-turn", *map(str, options)), tls=True, at_rest=True,
                operations=operations, name=name)


def loads_of(messages: str) -> dict[str, Load]:
    """`messages` is a file of mail.write_mixed()."""
    return {load.name: load for load in (
        in_turn("delivery", "lmtp", 1, "--from", messages),
        in_turn("full", "reconnects", 1),
        in_turn("resumed", "reconnects", 1, "--tickets"),
        in_turn("fetch", "fetch", 4, "--messages", STORED_MESSAGES, "--from", messages),
        in_turn("store", "flags-own", 2, "--messages", 1, "--size", 256))}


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


def settled_sweeper_us(system: LocalSystem) -> float:
    """Returns the CPU time of the compressing threads so far, once they have no more work."""
    if not isinstance(system, TrialSystem):
        return 0
    upkeep.settle(system.nodes)
    return by_thread([r.amounts for r in system.read()]).get(SWEEPER, {}).get("cpu_us", 0)


def disks_of(system: LocalSystem, mail_bytes: int) -> Json:
    if isinstance(system, TrialSystem):
        return measure_disks(system, mail_bytes)
    assert isinstance(system, DovecotSystem)
    return {"disk_per_byte": sum(upkeep.sizes_of(system.mail_files()).values()) / mail_bytes}


def measure_loads(systems: list[LocalSystem], plan: Plan, lines: list[Json], messages: str) -> int:
    """Adds the results to the lines, and returns the bytes of the mail that it has stored."""
    delivered = plan.mailboxes * (plan.runs + 1)  # with the warm-up
    sizes = mail.write_mixed(messages, min(max(delivered, STORED_MESSAGES), DIFFERENT_MESSAGES))
    mail_bytes = plan.mailboxes * sum(sizes[:STORED_MESSAGES]) + \
        sum(sizes[n % len(sizes)] for n in range(delivered))
    loads, before = loads_of(messages), for_all(settled_sweeper_us, systems)
    say("storing the mail, and waiting for its compression")
    with connected([Trial(s, loads["fetch"], False, plan) for s in systems], plan):
        for_all(settled_sweeper_us, systems)
    for load in loads.values():
        say("measuring '%s'" % load.name)
        for line, results in zip(lines, measure_load(list(systems), load, False, plan)):
            line["loads"][load.name] = results
        if load.name == "delivery":
            for line, first, last in zip(lines, before, for_all(settled_sweeper_us, systems)):
                line["compression_us"] = (last - first) * mail.MEAN_BYTES / mail_bytes
    return mail_bytes


def measure(systems: list[LocalSystem], users: int, runs: int, messages: str) -> list[Json]:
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
        mail_bytes = measure_loads(systems, plan, lines, messages)
    say("measuring the disks, a backup and an object store")
    for line, disks in zip(lines, for_all(lambda s: disks_of(s, mail_bytes), systems)):
        line.update(disks)
    return lines


def main(o: argparse.Namespace) -> int:
    assumed = assumptions(o)
    systems = make_systems(o.servers.split(","))
    os.makedirs(o.out, exist_ok=True)
    with running(systems, o.data) as hardware, \
            tempfile.NamedTemporaryFile(prefix="tidemark-mail-", dir=o.data) as messages:
        lines = measure(systems, o.users, o.runs, messages.name)
    publish([hardware, assumed, *lines], o.out, "hoster.jsonl", report)
    return 0
