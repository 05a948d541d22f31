"""cost.py: ops/bench cost: starts the systems, measures each load on them, and reports."""
from __future__ import annotations

import argparse
import json
import os
import re
import shutil
import tempfile

from tidemark import programs

from .cost_report import Json, report
from .cost_runs import Plan, for_all, measure_load
from .loads import Load, parse_load
from .servers import free_ports
from .systems import System
from .tool import ME, OUT, Failed, machine, say

LOADS = "own,own:288,shared,claims,rest,append,large"
NODES_MAX, LOOPS_MAX = 100, 64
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


def parse_arguments(argv: list[str]) -> argparse.Namespace:
    p = argparse.ArgumentParser(prog=ME + " cost", add_help=False, allow_abbrev=False)
    p.add_argument("builds", nargs="*")
    p.add_argument("--nodes", default="3")
    p.add_argument("--loads", default=LOADS)
    p.add_argument("--roles", action="store_true")
    p.add_argument("--flush", action="store_true")
    p.add_argument("--runs", type=int, default=5)
    p.add_argument("--seconds", type=float, default=1.0)
    p.add_argument("--mailboxes", type=int, default=2000)
    p.add_argument("--data", default="/var/tmp")
    p.add_argument("--out", default=OUT)
    o = p.parse_intermixed_args(argv)
    for option, most in (("runs", 1000), ("seconds", 3600), ("mailboxes", 15000)):
        if not 0 < getattr(o, option) <= most:
            raise Failed("--%s must be above 0 and at most %d" % (option, most))
    return o


def measure_all(systems: list[System], loads: list[Load], o: argparse.Namespace) -> list[Json]:
    plan = Plan(o.runs, o.seconds, o.runs * o.seconds / 2, o.mailboxes, o.flush)
    clusters = [s for s in systems if o.roles and s.count >= ROLES_MIN_NODES]
    lines = []
    for load in loads:
        for kind, chosen in (("cost", systems), ("roles", clusters)):
            if not chosen:
                continue
            say("measuring '%s'%s" % (load.name, " by role" * (kind == "roles")))
            lines += [{"run": kind, "load": load.name, "build": s.build, "shape": s.shape,
                       "nodes": s.count, "loops": s.loops, "clients": load.clients_on(s.count),
                       "runs": runs}
                      for s, runs in zip(chosen, measure_load(chosen, load, kind == "roles", plan))]
    return lines


def main(argv: list[str]) -> int:
    o = parse_arguments(argv)
    loads = [parse_load(text) for text in dict.fromkeys(o.loads.split(","))]
    shapes = [parse_shape(text) for text in dict.fromkeys(o.nodes.split(","))]
    if o.roles and all(nodes < ROLES_MIN_NODES for nodes, _ in shapes):
        raise Failed("--roles requires at least %d nodes" % ROLES_MIN_NODES)
    builds = parse_builds(o.builds)
    port = free_ports(len(builds) * sum(10 * (nodes + 1) for nodes, _ in shapes))
    systems = []
    for nodes, loops in shapes:
        for name, program in builds.items():
            systems.append(System(name, program, nodes, loops, port))
            port += 10 * (nodes + 1)
    os.makedirs(o.out, exist_ok=True)
    data = tempfile.mkdtemp(prefix="tidemark-cost-", dir=o.data)
    try:
        lines = [machine(data)]
        for_all(lambda s: s.start(data), systems)
        lines += measure_all(systems, loads, o)
    finally:
        for_all(System.stop, systems)
        shutil.rmtree(data, ignore_errors=True)
    path = os.path.join(o.out, "cost.jsonl")
    with open(path, "w", encoding="utf-8") as f:
        f.writelines(json.dumps(line) + "\n" for line in lines)
    print(report(lines))
    say("the results of all runs are in " + path)
    return 0
