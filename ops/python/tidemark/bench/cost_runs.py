"""cost_runs.py: measures one load on several running systems.

A run gives the systems their load in alternating slices, so that a change in the machine's speed
affects all alike. The run of a system ends when all its nodes have written the changes as rows.
The idle consumption is measured before the first run and after the last, and is subtracted."""
from __future__ import annotations

import concurrent.futures
import contextlib
import math
import re
import statistics
import time
from dataclasses import dataclass
from typing import Any, Callable, TypeVar

from .loads import Generator, Load
from .meter import TOTALS, Amounts, Reading, read_node
from .systems import System
from .tool import Failed

SLICE_SECONDS = 0.2
REST_SLICE_OPERATIONS, REST_SLICE_MAX_SECONDS = 500, 600
POLL_SECONDS = 0.5
ROWS_MAX_SECONDS = 600
BUSY_CORES = 0.1  # a node that uses more is still compacting or freeing
BUSY_MAX_SECONDS = 12

Json = dict[str, Any]
T = TypeVar("T")
R = TypeVar("R")


@dataclass
class Plan:
    runs: int
    seconds: float  # of load, for each system and run
    idle_seconds: float
    mailboxes: int  # at rest
    threads: int  # of a load generator


def for_all(function: Callable[[T], R], items: list[T]) -> list[R]:
    with concurrent.futures.ThreadPoolExecutor(len(items)) as pool:
        return list(pool.map(function, items))


def read_system(system: System) -> list[Reading]:
    return [read_node(node) for node in system.nodes]


def wait_for_rows(system: System) -> list[Reading]:
    """Returns the first readings at which no node has unwritten changes or background work."""
    start, readings = time.monotonic(), read_system(system)
    while True:
        time.sleep(POLL_SECONDS)  # the followers learn of the last commit
        before, readings = readings, read_system(system)
        busy = any(used.amounts["cpu_us"] > BUSY_CORES * used.seconds * 1e6
                   for used in map(Reading.since, readings, before))
        unwritten, waited = any(r.unwritten_bytes for r in readings), time.monotonic() - start
        if unwritten and not system.has_users:
            if waited > ROWS_MAX_SECONDS:
                raise Failed("%s has not written its rows after %d s" % (system.build, waited))
        elif not (busy or unwritten) or waited > BUSY_MAX_SECONDS:
            return readings


def measure_idle(system: System, seconds: float) -> list[Reading]:
    """Polls as wait_for_rows() does, so that the cost of polling is subtracted too."""
    first = last = read_system(system)
    for _ in range(math.ceil(seconds / POLL_SECONDS)):
        time.sleep(POLL_SECONDS)
        last = read_system(system)
    return [b.since(a) for a, b in zip(first, last)]


class Trial:
    """One load on one system. With `by_role`, node 0 leads all accounts and all clients connect to
    node 1; otherwise the leaders and the clients are spread evenly."""

    def __init__(self, system: System, load: Load, by_role: bool, plan: Plan) -> None:
        self.system, self.load, self.by_role = system, load, by_role
        nodes, clients = len(system.nodes), load.clients_on(len(system.nodes))
        count = 1 if load.one_account else plan.mailboxes if load.at_rest else clients
        leading = system.leading_nodes()
        if not leading or (by_role and leading[0] != 0):
            raise Failed("node %d leads no partition; try again later" % system.nodes[0]["id"])
        if load.at_rest and not by_role:
            system.have_accounts(count)
            self.accounts = list(range(1, count + 1))
        else:  # client i connects to node i % nodes, so one in `nodes` is at its leader
            self.accounts = system.accounts(
                [0 if by_role else leading[(i + i // nodes) % len(leading)] for i in range(count)])
        self.arguments = ["--user", system.user, "--clients", clients, *["--tls"] * system.tls,
                          "--mailboxes", plan.mailboxes, "--threads", plan.threads]
        if not load.at_rest or by_role:
            self.arguments += ["--numbers", ",".join(map(str, self.accounts))]
        for node in system.nodes[1:2] if by_role else system.nodes:
            self.arguments += ["--server", node["imap"]]
            self.arguments += ["--lmtp", node["lmtp"]] if "lmtp" in node else []
        self.runs: list[tuple[list[Json], list[Reading]]] = []  # the slices; each node's use
        self.idle: list[list[Reading]] = []  # by interval and node

    def results(self) -> list[Json]:
        return [self.result(slices, used) for slices, used in self.runs]

    def result(self, slices: list[Json], used: list[Reading]) -> Json:
        operations = sum(s["counted"] for s in slices)
        if operations == 0:
            raise Failed("no operation of the load '%s' succeeded" % self.load.name)
        nodes = [{k: v / operations for k, v in reading.without(list(idle)).items()}
                 for reading, idle in zip(used, zip(*self.idle))]
        result = {"operations": operations, "seconds": max(r.seconds for r in used),
                  "per_second": operations * 1e6 / sum(s["us"] for s in slices),
                  "p50_us": statistics.median(s["p50_us"] for s in slices),
                  **{key: sum(node[key] for node in nodes) for key in TOTALS},
                  "threads": by_thread(nodes), "busiest": busiest_thread(nodes)}
        if self.by_role:
            result["roles"] = by_role(nodes, self.system.follower_shares(self.accounts))
        return result


def by_thread(nodes: list[Amounts]) -> dict[str, Amounts]:
    """Sums the threads of one kind, such as loop-0 and loop-1, over all nodes."""
    kinds: dict[str, Amounts] = {}
    for node in nodes:
        for key, amount in node.items():
            if "/" in key:
                what, _, name = key.split("/", 2)
                kind = kinds.setdefault(re.sub(r"[-_:]?\d+$", "", name),
                                        {"cpu_us": 0, "switches": 0})
                kind[what] += amount
    return kinds


def busiest_thread(nodes: list[Amounts]) -> Json:
    """Returns the name and the share of the busiest thread of the busiest node."""
    node = max(nodes, key=lambda n: n["cpu_us"])
    key = max((k for k in node if k.startswith("cpu_us/")), key=lambda k: node[k], default="")
    return {"thread": key.split("/", 2)[2], "share": node[key] / node["cpu_us"]} if key else {}


def by_role(nodes: list[Amounts], follows: list[float]) -> dict[str, Amounts]:
    """Node 0 is the leader and node 1 the front end. The nodes from 2 on only follow, which gives
    the cost of one follower; that cost is subtracted from the front end if it also follows."""
    if not any(follows[2:]):
        raise Failed("--roles requires partitions with three replicas")
    follower = {k: sum(node[k] for node in nodes[2:]) / sum(follows[2:]) for k in TOTALS}
    return {"front end": {k: nodes[1][k] - follows[1] * follower[k] for k in TOTALS},
            "leader": {k: nodes[0][k] for k in TOTALS}, "follower": follower}


def slices_of(load: Load, plan: Plan) -> list[tuple[float, int]]:
    """Returns the limits of each slice of a run: seconds and operations."""
    if load.at_rest:
        return [(REST_SLICE_MAX_SECONDS, min(REST_SLICE_OPERATIONS, plan.mailboxes - done))
                for done in range(0, plan.mailboxes, REST_SLICE_OPERATIONS)]
    count = math.ceil(plan.seconds / SLICE_SECONDS - 1e-9)
    return [(plan.seconds / count, 0)] * count


def measure_load(systems: list[System], load: Load, by_role: bool, plan: Plan) -> list[list[Json]]:
    """Returns the results of each system's runs."""
    trials = for_all(lambda s: Trial(s, load, by_role, plan), systems)
    limits = slices_of(load, plan)
    with contextlib.ExitStack() as stack:
        generators = [stack.enter_context(contextlib.closing(
            Generator(load, t.arguments, t.system.password))) for t in trials]
        for generator in generators:
            generator.wait_ready()
        for generator in generators:  # warm up; each mailbox at rest gets a history
            for limit in limits if load.at_rest else limits[:1]:
                generator.run_slice(*limit)
        for_all(wait_for_rows, systems)
        for_all(lambda t: t.idle.append(measure_idle(t.system, plan.idle_seconds)), trials)
        for run in range(plan.runs):
            before = for_all(read_system, systems)
            slices: list[list[Json]] = [[] for _ in systems]
            for number, limit in enumerate(limits):
                for i in list(range(len(systems)))[::-1 if (run + number) % 2 else 1]:
                    slices[i].append(generators[i].run_slice(*limit))
            after = for_all(wait_for_rows, systems)
            for trial, done, first, last in zip(trials, slices, before, after):
                trial.runs.append((done, [b.since(a) for a, b in zip(first, last)]))
        for_all(lambda t: t.idle.append(measure_idle(t.system, plan.idle_seconds)), trials)
        for_all(Generator.verify, generators)
    return [trial.results() for trial in trials]
