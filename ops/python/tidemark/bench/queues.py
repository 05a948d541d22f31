"""queues.py: ops/bench queue: measures the cycle of a job in Tidemark and in PostgreSQL."""
from __future__ import annotations

import argparse
import contextlib
import os
import tempfile
from collections import Counter

from . import queue_parts, queue_postgresql, queue_tidemark
from .client import Wrong
from .cost import publish
from .cost_report import Json, number, table
from .queue_workers import Queue, backlog, run, workers
from .tool import Failed, machine, say
from .upkeep import NODE_BYTES, require_space

SERVERS = ("tidemark", "postgresql")
STATES = {"backlog": "backlog of {:,}", "used": "after {:,} jobs"}
WORKERS_MAX = 256
JOB_DISK_BYTES = 3000  # in each server, at most


def parse_options(o: argparse.Namespace) -> tuple[list[str], list[int]]:
    """Returns the servers and the numbers of workers."""
    for option, most in (("jobs", 10**8), ("runs", 1000), ("seconds", 3600), ("settle", 3600)):
        if not 0 < getattr(o, option) <= most:
            raise Failed("--%s must be above 0 and at most %d" % (option, most))
    names, counts = list(dict.fromkeys(o.servers.split(","))), o.workers.split(",")
    if not set(names) <= set(SERVERS):
        raise Failed("--servers: '%s' is not a list of %s" % (o.servers, ", ".join(SERVERS)))
    if not set(counts) <= {str(n + 1) for n in range(WORKERS_MAX)}:
        raise Failed("--workers: '%s' is not a list of numbers from 1 to %d" %
                     (o.workers, WORKERS_MAX))
    if "postgresql" in names:
        queue_postgresql.programs_folder()
    return names, list(map(int, counts))


def measure(queues: list[Queue], count: int, o: argparse.Namespace) -> dict[Queue, Json]:
    """The queues take turns, so that they share the machine's changes of speed. The workers' first
    jobs follow the maintenance, during which a server evicts the unused queue."""
    totals = {queue: Counter[str]() for queue in queues}
    lengths = [queue.length() for queue in queues]
    for queue in queues:
        queue.prepare()
    with contextlib.ExitStack() as stack:
        pipes = {queue: stack.enter_context(workers(queue, count)) for queue in queues}
        before = {queue: queue.settled_cpu_us() for queue in queues}
        for _ in range(o.runs):
            for queue in queues:
                totals[queue].update(run(queue, pipes[queue], o.seconds))
        results = {queue: {**totals[queue], "cpu_us": queue.settled_cpu_us() - before[queue]}
                   for queue in queues}
    if [queue.length() for queue in queues] != lengths:
        raise Wrong("a job was lost, or was not removed")
    return results


def measure_states(names: list[str], counts: list[int], folder: str,
                   o: argparse.Namespace) -> list[Json]:
    def start(stack: contextlib.ExitStack, role: str) -> dict[str, Queue]:
        path = os.path.join(folder, role)
        servers = {"tidemark": queue_tidemark.running(path + "-tidemark", not o.no_index),
                   "postgresql": queue_postgresql.running(path + "-postgresql")}
        return {name: stack.enter_context(servers[name]) for name in names}
    lines: list[Json] = []
    with contextlib.ExitStack() as stack:
        loaded = start(stack, "loaded")
        for state in STATES:
            for name, queue in loaded.items():
                say("%s: %s the backlog" % (name, "storing" if state == "backlog" else "removing"))
                if state == "backlog":
                    queue.fill(backlog(o.jobs))
                else:
                    queue.drain(o.settle)
                if queue.length() != o.jobs * (state == "backlog"):
                    raise Wrong("%s has %d jobs" % (name, queue.length()))
            for count in counts:
                say("measuring with %d workers" % count)
                with contextlib.ExitStack() as controls:
                    empty = start(controls, "%s-%d" % (state, len(lines)))
                    results = measure([*loaded.values(), *empty.values()], count, o)
                lines += [{"run": "queue", "state": state, "size": o.jobs, "workers": count,
                           "server": name, "index": not o.no_index, "empty": results[empty[name]],
                           "loaded": results[loaded[name]]} for name in names]
    return lines


def report(lines: list[Json]) -> str:
    def row(line: Json) -> list[str]:
        pair = line["loaded"], line["empty"]
        cpu_us = [r["cpu_us"] / r["jobs"] for r in pair]
        cells = ([r["jobs"] / r["seconds"] for r in pair], cpu_us,
                 [r["client_us"] / r["jobs"] for r in pair])
        return [STATES[line["state"]].format(line["size"]), str(line["workers"]), line["server"],
                *("%s (%s)" % tuple(map(number, cell)) for cell in cells),
                "%.2f" % (cpu_us[0] / cpu_us[1])]
    return "The values of an empty queue are in parentheses. CPU times are per job.\n\n" + table(
        ("queue", "workers", "server", "jobs/s", "server CPU µs", "worker CPU µs",
         "server CPU : empty"), [row(line) for line in lines if line["run"] == "queue"])


def measure_parts(names: list[str], counts: list[int], folder: str,
                  o: argparse.Namespace) -> list[Json]:
    return [line for part in queue_parts.parse_parts(o.lean)
            if (entrants := queue_parts.entrants_of(part, names, max(counts), o.jobs))
            for line in queue_parts.run_part(part, entrants, folder, o.jobs, o.runs)]


def main(o: argparse.Namespace) -> int:
    names, counts = parse_options(o)
    measure_all = measure_parts if o.lean else measure_states
    require_space(o.data, len(names) * (2 * NODE_BYTES + o.jobs * JOB_DISK_BYTES))
    os.makedirs(o.out, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="tidemark-queue-", dir=o.data) as folder:
        os.chmod(folder, 0o711)  # for PostgreSQL's user
        try:
            lines = [machine(folder), *measure_all(names, counts, os.path.abspath(folder), o)]
        except Wrong as e:
            say("wrong result: %s" % e)
            return 1
    publish(lines, o.out, "queue.jsonl", queue_parts.report if o.lean else report)
    return 0
