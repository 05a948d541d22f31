"""cost_runs.py: measures one load on several running systems.

A run gives the systems their load in alternating slices, so that a change in the machine's speed
affects all alike. The run of a system ends when all its nodes have written the changes as rows,
and have indexed them. The idle consumption is measured before the first run and after the last, and
is subtracted. Idle connections cost less than that consumption varies, so a control system shows
how it has drifted."""
from __future__ import annotations

import concurrent.futures
import contextlib
import math
import os
import re
import statistics
import threading
import time
from dataclasses import dataclass
from typing import Any, Callable, Iterator, TypeVar

from .loads import Generator, Load
from .meter import LOOPS, TOTALS, Amounts, Reading, awake_seconds
from .systems import Replicas, System
from .tool import Failed, say

SLICE_SECONDS = 0.2
CLIENTS_PER_SLICE_SECOND = 3000  # each client must have several turns in a slice
REST_SLICE_OPERATIONS, SLICE_MAX_SECONDS = 500, 600
POLL_SECONDS = 0.5
ROWS_MAX_SECONDS = 600
BUSY_CORES = 0.1  # a node that uses more is still compacting or freeing
BUSY_INDEXER_CORES = 0.01  # indexers that use more are merging, at their low priority
BUSY_MAX_SECONDS = 12
BASELINE_PERIODS = 3
WATCH_SECONDS = 10  # the period in which a node renews its watches (W7)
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


@dataclass
class Run:
    slices: list[Json]
    used: list[Reading]  # by node
    drift: float = 1  # see Reading.without()


def for_all(function: Callable[[T], R], items: list[T]) -> list[R]:
    """An interrupt does not wait for the threads, which end when their servers are stopped."""
    pool = concurrent.futures.ThreadPoolExecutor(len(items))
    futures = [pool.submit(function, item) for item in items]
    pool.shutdown(wait=False)
    concurrent.futures.wait(futures)
    return [future.result() for future in futures]


def is_busy(used: Reading) -> bool:
    indexers_us = by_thread([used.amounts]).get("indexer", {}).get("cpu_us", 0)
    return used.amounts["cpu_us"] > BUSY_CORES * used.seconds * 1e6 or \
        indexers_us > BUSY_INDEXER_CORES * used.seconds * 1e6


def wait_for_rows(system: System) -> list[Reading]:
    """Returns the first readings at which no node has unwritten changes, unindexed messages or
    background work."""
    start = caught_up = time.monotonic()
    readings = system.read()
    while True:
        time.sleep(POLL_SECONDS)  # the followers learn of the last commit
        before, readings = readings, system.read()
        # A single reading can miss a message on its way from the flusher to the indexer.
        behind = any(r.unwritten_bytes or r.unindexed_messages
                     for r in readings + before * system.index)
        busy, now = any(map(is_busy, map(Reading.since, readings, before))), time.monotonic()
        if behind and not system.has_users:
            caught_up = now
            if now - start > ROWS_MAX_SECONDS:
                raise Failed("%s has not written its rows or its index after %d s" %
                             (system.build, now - start))
        elif not (busy or behind) or now - caught_up > BUSY_MAX_SECONDS:
            return readings


def measure_idle(system: System, seconds: float) -> list[Reading]:
    """Polls as wait_for_rows() does, so that the cost of polling is subtracted too."""
    first = last = system.read()
    for _ in range(math.ceil(seconds / POLL_SECONDS)):
        time.sleep(POLL_SECONDS)
        last = system.read()
    return [b.since(a) for a, b in zip(first, last)]


@contextlib.contextmanager
def polling(systems: list[System]) -> Iterator[None]:
    """Polls in the background, because the idle consumption that is subtracted includes polling."""
    def poll(system: System) -> None:
        while not done.wait(POLL_SECONDS):
            system.read()
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        poller = pool.submit(lambda: for_all(poll, systems))
        try:
            yield
        finally:
            done.set()
        poller.result()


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
        self.arguments = ["--user", system.user, "--clients", clients,
                          *["--tls"] * (system.tls or load.tls),
                          "--mailboxes", plan.mailboxes, "--threads", plan.threads]
        if not load.at_rest or by_role:
            self.arguments += ["--numbers", ",".join(map(str, self.accounts))]
        for node in [system.nodes[self.front]] if by_role else system.nodes:
            self.arguments += ["--server", node["imaps" if load.tls and not system.tls else "imap"]]
            self.arguments += ["--lmtp", node["lmtp"]] if "lmtp" in node else []
        self.runs: list[Run] = []
        self.idle: list[list[Reading]] = []  # by interval and node

    def results(self) -> list[Json]:
        now = self.system.replicas()
        if any(now.get(p, ())[:1] != holders[:1] for p, holders in self.replicas.items()):
            say("warning: leaders of %s (%s nodes) changed during '%s', which distorts the results"
                % (self.system.build, self.system.shape, self.load.name))
        results = [self.result(run.slices, run.used, run.drift) for run in self.runs]
        keys = ("cpu_us",) if self.load.is_idle else TOTALS
        if any(result[key] < NEGATIVE_LIMIT for result in results for key in keys):
            say("warning: %s (%s nodes) had other work during '%s', which distorts the results; "
                "measure again" % (self.system.build, self.system.shape, self.load.name))
        return results

    def result(self, slices: list[Json], used: list[Reading], drift: float) -> Json:
        operations = sum(s["counted"] for s in slices)
        if operations == 0:
            raise Failed("no operation of the load '%s' succeeded" % self.load.name)
        nodes = [{k: v / operations for k, v in reading.without(list(idle), drift).items()}
                 for reading, idle in zip(used, zip(*self.idle))]
        result = {"operations": operations, "seconds": max(r.seconds for r in used),
                  "per_second": operations * 1e6 / sum(s["us"] for s in slices),
                  "p50_us": statistics.median(s["p50_us"] for s in slices),
                  **{key: sum(node[key] for node in nodes) for key in TOTALS},
                  "threads": by_thread(nodes), "busiest": busiest_thread(nodes)}
        if observed_us := sum(s.get("observed_us", 0) for s in slices):
            result["loops_busy"] = min(sum(s["loops_us"] for s in slices) / observed_us, 1)
            result["generator_busy"] = sum(s["generator_us"] for s in slices) / observed_us
        if "--tickets" in self.load.options:
            result["resumed"] = sum(s["resumed"] for s in slices) / operations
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


def slices_of(load: Load, nodes: int, plan: Plan) -> list[tuple[float, int]]:
    """Returns the limits of each slice of a run: seconds and operations."""
    if load.at_rest:
        total = plan.mailboxes * (load.operations or 1)
        return [(SLICE_MAX_SECONDS, min(REST_SLICE_OPERATIONS, total - done))
                for done in range(0, total, REST_SLICE_OPERATIONS)]
    if load.operations:
        return [(SLICE_MAX_SECONDS, load.operations * load.clients_on(nodes))]
    seconds = max(SLICE_SECONDS, load.clients_on(nodes) / CLIENTS_PER_SLICE_SECOND)
    count = math.ceil(plan.seconds / seconds - 1e-9)
    return [(plan.seconds / count, 0)] * count


@contextlib.contextmanager
def connected(trials: list[Trial], plan: Plan) -> Iterator[list[Generator]]:
    """Yields load generators that have warmed up their systems, and verifies them afterwards."""
    with contextlib.ExitStack() as stack:
        generators = [stack.enter_context(contextlib.closing(
            Generator(t.load, t.arguments, t.system.password))) for t in trials]
        for generator in generators:
            generator.wait_ready()
        for generator in generators:
            if generator.load.at_rest and not generator.load.is_idle:  # each mailbox gets a history
                generator.run_slice(SLICE_MAX_SECONDS, plan.mailboxes)
            else:
                generator.run_slice(min(SLICE_SECONDS, plan.seconds))
        for_all(lambda t: wait_for_rows(t.system), trials)
        yield generators
        for_all(Generator.verify, generators)


def run_slice(system: System, generator: Generator, seconds: float, operations: int) -> Json:
    """If the event loops are visible, adds for how much of "observed_us" they had work, per core
    that they can use, and for how much the generator's busiest thread had work."""
    pids = [node["pid"] for node in system.nodes if "pid" in node]

    def loops() -> list[float]:
        return [s for pid in pids for s in awake_seconds(pid, LOOPS)]
    began, before, own = time.monotonic(), loops(), awake_seconds(generator.process.pid)
    done = generator.run_slice(seconds, operations)
    if after := loops():
        cores = min(len(after), len(os.sched_getaffinity(pids[0])))
        done["loops_us"] = 1e6 * (sum(after) - sum(before)) / cores
        done["generator_us"] = 1e6 * max(
            b - a for a, b in zip(own, awake_seconds(generator.process.pid)))
        done["observed_us"] = 1e6 * (time.monotonic() - began)
    return done


def cores_of(used: list[Reading]) -> float:
    return sum(r.amounts["cpu_us"] / r.seconds for r in used) / 1e6


def measure_period(system: System) -> tuple[list[Reading], float]:
    """Returns each node's consumption during one renewal of all watches, and the cores that the
    control used in the same time, or 1 without a control."""
    systems = [system, system.control] if system.control else [system]
    first = [s.read() for s in systems]
    time.sleep(WATCH_SECONDS)
    used = [list(map(Reading.since, s.read(), before)) for s, before in zip(systems, first)]
    return used[0], cores_of(used[1]) if system.control else 1


def measure_baseline(trial: Trial, plan: Plan) -> float:
    """Records the median period, because one may contain a sweep of all accounts, which can cost
    more than their connections. Returns the control's cores in that period."""
    periods = [measure_period(trial.system) for _ in range(max(plan.runs, BASELINE_PERIODS))]
    used, control = sorted(periods, key=lambda p: cores_of(p[0]) / p[1])[len(periods) // 2]
    trial.idle.append(used)
    return control


@contextlib.contextmanager
def idling(trials: list[Trial], plan: Plan) -> Iterator[None]:
    """Measures the systems without and with the trials' connections, which stay open for the
    caller. An operation is one second of all connections."""
    for trial in trials:
        if trial.system.control:
            trial.system.control.have_accounts(max(trial.accounts))
    time.sleep(WATCH_SECONDS)  # a node that has just started is still scanning its partitions
    for_all(wait_for_rows, [s for t in trials for s in (t.system, t.system.control) if s])
    baselines = for_all(lambda t: measure_baseline(t, plan), trials)
    with connected(trials, plan):
        period = {"counted": WATCH_SECONDS, "us": WATCH_SECONDS * 1e6, "p50_us": 0}
        for _ in range(plan.runs):
            periods = for_all(lambda t: measure_period(t.system), trials)
            for trial, baseline, (used, control) in zip(trials, baselines, periods):
                trial.runs.append(Run([period], used, control / baseline))
        yield


def measure_load(systems: list[System], load: Load, by_role: bool, plan: Plan) -> list[list[Json]]:
    """Returns the results of each system's runs."""
    trials = for_all(lambda s: Trial(s, load, by_role, plan), systems)
    if load.is_idle:
        with idling(trials, plan):
            return [trial.results() for trial in trials]
    limits = [slices_of(load, len(s.nodes), plan) for s in systems]
    with connected(trials, plan) as generators:
        for_all(lambda t: t.idle.append(measure_idle(t.system, plan.idle_seconds)), trials)
        for run in range(plan.runs):
            before = for_all(lambda s: s.read(), systems)
            slices: list[list[Json]] = [[] for _ in systems]
            with polling(systems):
                for number in range(len(limits[0])):
                    for i in list(range(len(systems)))[::-1 if (run + number) % 2 else 1]:
                        slices[i].append(run_slice(systems[i], generators[i], *limits[i][number]))
            after = for_all(wait_for_rows, systems)
            for trial, done, first, last in zip(trials, slices, before, after):
                trial.runs.append(Run(done, [b.since(a) for a, b in zip(first, last)]))
        for_all(lambda t: t.idle.append(measure_idle(t.system, plan.idle_seconds)), trials)
    return [trial.results() for trial in trials]
