"""queue_parts.py: the parts of `bench queue --lean`, and their table."""
from __future__ import annotations

import contextlib
import math
import os
import shutil
from collections.abc import Iterator
from dataclasses import asdict, dataclass, replace

from . import queue_lean
from .cost_report import Json, number, table
from .queue_lean import LeanQueue, Shape
from .tool import Failed, say

PARTS = ("compare", "batches", "cluster", "turnover", "endurance")
SHORT_BACKLOG, BACKLOG, BATCH_BACKLOG, BATCH = 1000, 10000, 50000, 100
SLICE_MAX_OPERATIONS = 20000  # PostgreSQL slows down unless a VACUUM follows this soon.
FOOTPRINT = ("memory_bytes", "disk_bytes")


def parse_parts(text: str) -> list[str]:
    parts = list(PARTS if text == "all" else dict.fromkeys(text.split(",")))
    if not set(parts) <= set(PARTS):
        raise Failed("--lean: '%s' is not all, or a list of %s" % (text, ", ".join(PARTS)))
    return parts


@dataclass(frozen=True)
class Entrant:
    server: str
    shape: Shape
    nodes: int = 1


def entrants_of(part: str, servers: list[str], workers: int, jobs: int) -> list[Entrant]:
    if part == "cluster":
        return [Entrant(name, Shape(workers, BACKLOG), 3) for name in servers if name == "tidemark"]
    short = Shape(workers, SHORT_BACKLOG)
    shapes = {"compare": [Shape(workers, BACKLOG)],
              "batches": [Shape(workers, BATCH_BACKLOG, BATCH)],
              "turnover": [short, replace(short, backlog=max(jobs, SHORT_BACKLOG))],
              "endurance": [short]}[part]
    return [Entrant(name, shape) for name in servers for shape in shapes]


@contextlib.contextmanager
def started(entrants: list[Entrant], folder: str) -> Iterator[list[LeanQueue]]:
    with contextlib.ExitStack() as stack:
        queues = []
        for i, e in enumerate(entrants):
            path = os.path.join(folder, "%s-%d" % (e.server, i))
            stack.callback(shutil.rmtree, path, ignore_errors=True)
            queues.append(stack.enter_context(
                queue_lean.tidemark(path, e.shape, e.nodes) if e.server == "tidemark"
                else queue_lean.postgresql(path, e.shape)))
        yield queues


def take_turns(queues: list[LeanQueue], jobs: int, runs: int) -> list[Json]:
    """Passes at least `jobs` jobs through each queue. The queues take turns, so that they share the
    machine's changes of speed. Memory and disk are means, because both rise and fall."""
    totals: list[Json] = [{} for _ in queues]
    workers, batch = queues[0].shape.workers, queues[0].shape.batch
    runs = max(runs, math.ceil(jobs / SLICE_MAX_OPERATIONS))
    rounds = math.ceil(jobs / runs / workers / batch)
    for _ in range(runs):
        for queue, total in zip(queues, totals):
            amounts: Json = {"jobs": rounds * workers * batch, **queue.run(rounds)}
            amounts.update((key, value / runs) for key, value in queue.footprint().items())
            total.update({key: total.get(key, 0) + value for key, value in amounts.items()})
    return totals


def measure(queues: list[LeanQueue], jobs: int, runs: int) -> list[Json]:
    before = [queue.settled_cpu_us() for queue in queues]
    return [{**total, "cpu_us": queue.settled_cpu_us() - cpu_us}
            for queue, cpu_us, total in zip(queues, before, take_turns(queues, jobs, runs))]


def run_part(part: str, entrants: list[Entrant], folder: str, jobs: int, runs: int) -> list[Json]:
    """A stretch is the number of jobs that have passed before it, and of those that it measures."""
    stretches = ([(jobs, jobs // 2), (5 * jobs, jobs // 2)] if part == "endurance" else
                 [(0, jobs // 5 if part in ("compare", "cluster") else jobs)])
    lines: list[Json] = []
    passed = 0
    with started(entrants, folder) as queues:
        for after, count in stretches:
            say("%s: measuring %d jobs after %d" % (part, count, after))
            passed += take_turns(queues, max(after - passed, 1), 1)[0]["jobs"]
            results = measure(queues, max(count, 1), runs)
            lines += [{"run": "lean-queue", "part": part, "server": e.server, "nodes": e.nodes,
                       **asdict(e.shape), "after": after, **result}
                      for e, result in zip(entrants, results)]
            passed += results[0]["jobs"]
    return lines


def report(lines: list[Json]) -> str:
    """Compares each line with the first of its server, or else of its part."""
    lines = [line for line in lines if line["run"] == "lean-queue"]

    def row(line: Json) -> list[str]:
        part = [other for other in lines if other["part"] == line["part"]]
        own = [other for other in part if other["server"] == line["server"]]
        base = own[0] if len(own) > 1 else part[0]

        def cell(key: str, unit: str | int) -> str:
            value, first = (x[key] / x.get(str(unit), unit) for x in (line, base))
            return number(value) + ("" if line is base else " (%.2f)" % (value / first))
        return [line["part"], line["server"], format(line["backlog"], ","),
                format(line["after"], ","), cell("jobs", "seconds"), cell("cpu_us", "jobs"),
                number(line["client_us"] / line["jobs"]), *(cell(k, 10**6) for k in FOOTPRINT)]
    return "CPU times are per job. Ratios to an earlier row are in parentheses.\n\n" + table(
        ("part", "server", "backlog", "after jobs", "jobs/s", "server CPU µs", "client CPU µs",
         "memory MB", "disk MB"), [row(line) for line in lines])
