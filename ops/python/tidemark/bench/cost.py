"""cost.py: ops/bench cost: starts the systems, measures each load on them, and reports."""
from __future__ import annotations

import argparse
import contextlib
import json
import math
import os
import re
import shutil
import tempfile
import time
from typing import Callable, Iterator, Sequence

from tidemark import programs
from tidemark.cluster.up import PARTITIONS_MAX
from tidemark.cores import allowed_cores

from .cost_report import Json, report
from .cost_runs import Plan, for_all, measure_load
from .loads import Load, parse_load
from .servers import free_ports
from .systems import LocalSystem, System, TrialSystem
from .tool import Failed, machine, say

LOADS = "own,own:288,shared,claims,rest,append,large"
NODES_MAX, LOOPS_MAX = 100, 64
IDLE_MAX_SECONDS = 10
INDEX_IDLE_MIN_SECONDS = 4  # a run that waits for the index is mostly idle
NICE_MIN, NICE_MAX, WEIGHT_PER_NICE = 2, 19, 1.25
AUTOGROUP_SECONDS = 0.1  # between two changes by an unprivileged user
ROLES_MIN_NODES = 3  # a leader, a front end and a node that only follows


def parse_shape(text: str) -> tuple[int, int]:
    match = re.fullmatch(r"([1-9][0-9]*)(?:x([1-9][0-9]*))?", text)
    if not match or int(match[1]) > NODES_MAX or int(match[2] or 0) > LOOPS_MAX:
        raise Failed("--nodes: '%s' is not NODES or NODESxLOOPS, with at most %d nodes and %d "
                     "loops" % (text, NODES_MAX, LOOPS_MAX))
    return int(match[1]), int(match[2] or 0)


def parse_builds(texts: list[str]) -> dict[str, str]:
    """Returns the programs by name. A text is PROGRAM or NAME=PROGRAM."""
    builds: dict[str, str] = {}
    for text in texts:
        name, program = text.split("=", 1) if "=" in text else (text, text)
        if name in builds:
            raise Failed("the build '%s' is given twice; use NAME=PROGRAM" % name)
        if not os.path.isfile(program) or not os.access(program, os.X_OK):
            raise Failed("%s is not a program" % program)
        builds[name] = os.path.abspath(program)
    return builds or {"tidemarkd": programs.tidemarkd()}


def parse_loads(text: str) -> list[Load]:
    return [parse_load(one) for one in dict.fromkeys(text.split(","))]


def check_common_options(o: argparse.Namespace) -> None:
    """Checks the options that `cost` and `cluster` share."""
    for option, most in (("runs", 1000), ("seconds", 3600), ("mailboxes", 15000)):
        if not 0 < getattr(o, option) <= most:
            raise Failed("--%s must be above 0 and at most %d" % (option, most))
    os.makedirs(o.out, exist_ok=True)


def check_roles(o: argparse.Namespace, sizes: list[int]) -> None:
    if o.roles and max(sizes) < ROLES_MIN_NODES:
        raise Failed("--roles requires at least %d nodes" % ROLES_MIN_NODES)


def measure_all(systems: Sequence[System], loads: list[Load], o: argparse.Namespace) -> list[Json]:
    threads = allowed_cores() if systems[0].has_users else max(allowed_cores() // 4, 1)
    idle_seconds = max(o.runs * o.seconds / 2, INDEX_IDLE_MIN_SECONDS * systems[0].index)
    plan = Plan(o.runs, o.seconds, min(idle_seconds, IDLE_MAX_SECONDS), o.mailboxes, threads)
    clusters = [s for s in systems if o.roles and len(s.nodes) >= ROLES_MIN_NODES]
    clusters = [s for s in clusters if s.shape == clusters[0].shape]
    lines = []
    for load in loads:
        for kind, chosen in (("cost", list(systems)), ("roles", clusters)):
            if not chosen:
                continue
            say("measuring '%s'%s" % (load.name, " by role" * (kind == "roles")))
            lines += [{"run": kind, "load": load.name, "build": s.build, "shape": s.shape,
                       "nodes": len(s.nodes), "loops": s.loops, "index": s.index,
                       "clients": load.clients_on(len(s.nodes)), "runs": runs}
                      for s, runs in zip(chosen, measure_load(chosen, load, kind == "roles", plan))]
    return lines


def publish(lines: list[Json], folder: str, name: str,
            tables: Callable[[list[Json]], str] = report) -> None:
    path = os.path.join(folder, name)
    with open(path, "w", encoding="utf-8") as f:
        f.writelines(json.dumps(line) + "\n" for line in lines)
    print(tables(lines), flush=True)
    say("the results of all runs are in " + path)


@contextlib.contextmanager
def running(systems: Sequence[LocalSystem], parent: str) -> Iterator[Json]:
    """Runs the systems in a temporary directory, and yields the description of this machine. The
    servers and load generators use OpenSSL's defaults, because the groups that a system's policy
    prefers can multiply the cost of a handshake."""
    os.environ["OPENSSL_CONF"] = os.devnull
    data = os.path.abspath(tempfile.mkdtemp(prefix="tidemark-cost-", dir=parent))
    try:
        hardware = machine(data)
        for_all(lambda s: s.start(data), list(systems))
        yield hardware
    finally:
        for_all(LocalSystem.stop, list(systems))
        shutil.rmtree(data, ignore_errors=True)


def confine_to_one_core(systems: Sequence[System]) -> None:
    """The load generators get the other cores. If the machine has other work, all nodes of a system
    together still get less CPU time than its generator. New threads inherit these settings."""
    *others, core = sorted(os.sched_getaffinity(0))
    os.sched_setaffinity(0, others or [core])
    for system in systems:
        lower = NICE_MIN + math.ceil(math.log(max(len(system.nodes), 2), WEIGHT_PER_NICE))
        for node in system.nodes:
            for tid in map(int, os.listdir("/proc/%d/task" % node["pid"])):
                with contextlib.suppress(ProcessLookupError):  # the thread has just ended
                    os.sched_setaffinity(tid, {core})
                    os.setpriority(os.PRIO_PROCESS, tid,
                                   os.getpriority(os.PRIO_PROCESS, tid) + lower)
            # Linux may share the cores among sessions first, and each node has its own.
            with contextlib.suppress(OSError), open("/proc/%d/autogroup" % node["pid"], "w") as f:
                time.sleep(AUTOGROUP_SECONDS)
                f.write(str(min(lower, NICE_MAX)))


def main(o: argparse.Namespace) -> int:
    check_common_options(o)
    if not 0 < o.partitions <= PARTITIONS_MAX:
        raise Failed("--partitions must be above 0 and at most %d" % PARTITIONS_MAX)
    loads = parse_loads(o.loads or LOADS)
    shapes = [parse_shape(text) for text in dict.fromkeys(o.nodes.split(","))]
    check_roles(o, [nodes for nodes, _ in shapes])
    builds = parse_builds(o.builds)
    copies = 2 if any(load.is_idle for load in loads) else 1
    port = free_ports(copies * len(builds) * sum(10 * (nodes + 1) for nodes, _ in shapes))
    systems = []
    for nodes, loops in shapes * copies:
        for name, program in builds.items():
            systems.append(TrialSystem(name, program, nodes, loops, port, o.index))
            systems[-1].server.partitions = o.partitions
            port += 10 * (nodes + 1)
    measured = systems[:len(systems) // copies]
    for system, control in zip(measured, systems[len(measured):]):
        system.control = control
    with running(systems, o.data) as hardware:
        if o.one_core:
            confine_to_one_core(systems)
        lines = [line | {"partitions": o.partitions} for line in measure_all(measured, loads, o)]
        publish([hardware, *lines], o.out, "cost.jsonl")
    return 0
