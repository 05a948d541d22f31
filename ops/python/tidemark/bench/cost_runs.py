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
from .systems import Replicas, System
from .tool import Failed, say

SLICE_SECONDS = 0.2
REST_SLICE_OPERATIONS, REST_SLICE_MAX_SECONDS = 500, 600
POLL_SECONDS = 0.5
ROWS_MAX_SECONDS = 600
BUSY_CORES = 0.1  # a node that uses more is still compacting or freeing
BUSY_MAX_SECONDS = 12
NEGATIVE_LIMIT = -0.1  # per operation; less means that the idle consumption was not steady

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


def choose_roles(replicas: Replicas, nodes: int) -> tuple[int, int, Replicas]:
    """Returns a leader, a front end, and the partitions to use: those of the leader that have three
    replicas, if possible only those that the front end does not follow."""
    whole = {p: holders for p, holders in replicas.items() if len(holders) >= 3}
    if not whole:
        raise Failed("--roles requires partitions with three replicas")
    leader = min(holders[0] for holders in whole.values())
    led = {p: holders for p, holders in whole.items() if holders[0] == leader}
    front = min((n for n in range(nodes) if n != leader),
                key=lambda n: sum(n in holders for holders in led.values()))
    return leader, front, {p: holders for p, holders in led.items() if front not in holders} or led


class Trial:
    """One load on one system. With `by_role`, one node leads all accounts and all clients connect
    to another; otherwise the leaders and the clients are spread evenly."""

    def __init__(self, system: System, load: Load, by_role: bool, plan: Plan) -> None:
        self.system, self.load, self.by_role = system, load, by_role
        nodes, clients = len(system.nodes), load.clients_on(len(system.nodes))
        count = 1 if load.one_account else plan.mailboxes if load.at_rest else clients
        self.replicas = system.replicas()
        if not self.replicas:
            raise Failed("no partition of %s has a leader" % system.build)
        if by_role:
            self.leader, self.front, self.replicas = choose_roles(self.replicas, nodes)
        leading = sorted({holders[0] for holders in self.replicas.values()})
        if load.at_rest and not by_role:
            system.have_accounts(count)
            self.accounts = list(range(1, count + 1))
        else:  # client i connects to node i % nodes, so one in `nodes` is at its leader
            self.accounts = system.accounts(
                [leading[(i + i // nodes) % len(leading)] for i in range(count)], self.replicas)
        self.arguments = ["--user", system.user, "--clients", clients, *["--tls"] * system.tls,
                          "--mailboxes", plan.mailboxes, "--threads", plan.threads]
        if not load.at_rest or by_role:
            self.arguments += ["--numbers", ",".join(map(str, self.accounts))]
        for node in [system.nodes[self.front]] if by_role else system.nodes:
            self.arguments += ["--server", node["imap"]]
            self.arguments += ["--lmtp", node["lmtp"]] if "lmtp" in node else []
        self.runs: list[tuple[list[Json], list[Reading]]] = []  # the slices; each node's use
        self.idle: list[list[Reading]] = []  # by interval and node

    def results(self) -> list[Json]:
        now = self.system.replicas()
        if any(now.get(p, ())[:1] != holders[:1] for p, holders in self.replicas.items()):
            say("warning: leaders of %s (%s nodes) changed during '%s', which distorts the results"
                % (self.system.build, self.system.shape, self.load.name))
        results = [self.result(slices, used) for slices, used in self.runs]
        if any(result[key] < NEGATIVE_LIMIT for result in results for key in TOTALS):
            say("warning: %s (%s nodes) had other work during '%s', which distorts the results; "
                "measure again, or longer" % (self.system.build, self.system.shape, self.load.name))
        return results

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
            result["roles"] = self.roles(nodes)
        return result

    def roles(self, nodes: list[Amounts]) -> dict[str, Amounts]:
        """The nodes that only follow give the cost of a follower. With three nodes the front end
        follows too, and its cost is what it needs in addition."""
        holders = [self.replicas[self.system.partition_of(n)] for n in self.accounts]
        follows = [sum(n in h[1:] for h in holders) / len(holders) for n in range(len(nodes))]
        only = [n for n, share in enumerate(follows) if share > 0 and n != self.front]
        follower = {k: sum(nodes[n][k] for n in only) / sum(follows[n] for n in only)
                    for k in TOTALS}
        front = {k: nodes[self.front][k] - follows[self.front] * follower[k] for k in TOTALS}
        return {"front end": front, "leader": {k: nodes[self.leader][k] for k in TOTALS},
                "follower": follower}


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
