"""queue_lean.py: the servers of `bench queue --lean`, each with its client in C and a backlog that
stays the same. Both get the same guarantees: every enqueue, claim and completion is on the disk
before it is answered, a claim has a lease and counts its attempt, and only its owner completes."""
from __future__ import annotations

import abc
import contextlib
import os
import re
import resource
import subprocess
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from tidemark import programs
from tidemark.admin import Admin

from . import mail, queue_postgresql, upkeep
from .client import Node, Wrong
from .large_node import LargeNode
from .loads import Generator, Load
from .meter import memory_bytes, process_cpu_us, sum_over_family
from .queue_workers import backlog
from .servers import free_ports
from .systems import TrialSystem
from .tool import Failed

SLICE_MAX_SECONDS = 500000
COLLECT_SECONDS = 12  # A removed job waits 5 seconds, and the janitor looks every 5.
ENQUEUE = "INSERT INTO jobs (message) SELECT :job FROM generate_series(1, %d);\n"
# The count makes the completion run before the claim. The other order deadlocks.
FREE = """SELECT id FROM jobs WHERE leased_until < now() AND (SELECT count(*) FROM done) >= 0
ORDER BY id LIMIT %d FOR UPDATE SKIP LOCKED"""
LEASE = queue_postgresql.LEASE.decode()
ONE_JOB = """INSERT INTO jobs (message) VALUES (:job);
WITH done AS (DELETE FROM jobs WHERE id = :id AND attempts = :attempts RETURNING id)
UPDATE jobs SET %s WHERE id = (%s) RETURNING id, attempts, message \\gset
""" % (LEASE, FREE % 1)
MANY_JOBS = ENQUEUE + """
WITH done AS (DELETE FROM jobs WHERE id = ANY (:ids) AND attempts = 1 RETURNING id),
claimed AS (UPDATE jobs SET %s WHERE id = ANY (ARRAY (%s)) RETURNING id, message)
SELECT array_agg(id) AS ids, string_agg(message, '') AS messages FROM claimed \\gset
""" % (LEASE, FREE)
COMPLETE_LAST = b"""DELETE FROM jobs WHERE attempts > 0 AND
    id = ANY (ARRAY (SELECT id FROM jobs ORDER BY id LIMIT %d))"""


@dataclass(frozen=True)
class Shape:
    workers: int
    backlog: int
    batch: int = 1


class LeanQueue(abc.ABC):
    def __init__(self, shape: Shape) -> None:
        self.shape = shape

    @abc.abstractmethod
    def run(self, rounds: int) -> dict[str, float]:
        """Runs so many operations for each worker. Returns the "seconds" and the "client_us"."""

    @abc.abstractmethod
    def settled_cpu_us(self) -> float:
        """Lets the server finish its deferred work, and returns its CPU time since its start."""

    @abc.abstractmethod
    def footprint(self) -> dict[str, float]:
        """Returns the "memory_bytes" and the "disk_bytes" of the whole data directory."""


def disk_bytes(folder: str) -> float:
    return sum(upkeep.sizes_of(os.path.join(parent, name)
                               for parent, _, names in os.walk(folder) for name in names).values())


class Nodes(LeanQueue):
    def __init__(self, shape: Shape, nodes: Sequence[Node], folder: str) -> None:
        super().__init__(shape)
        self.nodes, self.folder = nodes, folder
        Admin(nodes[0]["admin"]).ask("PUT", "/accounts/bench1/queue", {"queue": True})
        self.generator = Generator(Load("jobs", shape.workers, name="jobs"), [
            *(word for node in nodes for word in ("--server", node["imap"])), "--user", "bench1",
            "--clients", shape.workers, "--threads", threads(shape), "--messages", shape.backlog,
            "--batch", shape.batch, "--size", mail.SMALL_BYTES], "bench")

    def run(self, rounds: int) -> dict[str, float]:
        before = process_cpu_us(self.generator.process.pid)
        result = self.generator.run_slice(SLICE_MAX_SECONDS, rounds * self.shape.workers)
        if result["counted"] != rounds * self.shape.workers:
            raise Failed("the load generator has run only %d operations" % result["counted"])
        return {"seconds": result["us"] / 1e6,
                "client_us": process_cpu_us(self.generator.process.pid) - before}

    def settled_cpu_us(self) -> float:
        upkeep.settle(self.nodes, COLLECT_SECONDS, lambda: upkeep.metric_sum(
            self.nodes, "tidemark_queue_freed_jobs_total"))
        return sum(process_cpu_us(node["pid"]) for node in self.nodes)

    def footprint(self) -> dict[str, float]:
        return {"memory_bytes": sum(memory_bytes(node["pid"]) for node in self.nodes),
                "disk_bytes": disk_bytes(self.folder)}


class Pgbench(LeanQueue):
    def __init__(self, shape: Shape, table: queue_postgresql.Table, folder: str) -> None:
        super().__init__(shape)
        self.table, self.folder, self.script = table, folder, os.path.join(folder, "script")
        with open(self.script, "w", encoding="ascii") as f:
            f.write(ONE_JOB if shape.batch == 1 else MANY_JOBS % (shape.batch, shape.batch))
        table.fill(backlog(shape.backlog))
        table.prepare()

    def run(self, rounds: int) -> dict[str, float]:
        """The time omits the connecting and the VACUUM, whose CPU time counts."""
        port, password = self.table.login
        before = children_cpu_us()
        done = subprocess.run(
            [queue_postgresql.programs_folder() + "/pgbench", "--no-vacuum", "--protocol=prepared",
             "--host=127.0.0.1", "--port=%d" % port, "--username=postgres", "--file", self.script,
             "--client=%d" % self.shape.workers, "--jobs=%d" % threads(self.shape),
             "--transactions=%d" % rounds, "-Did=0", "-Dattempts=0", "-Dids={}",
             "-Djob=" + mail.small(0).decode()],
            env={"PGPASSWORD": password, "PGDATABASE": "postgres", "LC_ALL": "C"},
            capture_output=True, text=True)
        client_us = children_cpu_us() - before
        if done.returncode or not (rate := re.search(r"^tps = ([\d.]+)", done.stdout, re.M)):
            raise Failed("pgbench has failed:\n" + done.stderr[-1000:])
        self.table.session.query(COMPLETE_LAST % (10 * self.shape.workers * self.shape.batch))
        self.table.session.query(b"VACUUM (INDEX_CLEANUP ON) jobs")
        return {"seconds": rounds * self.shape.workers / float(rate[1]), "client_us": client_us}

    def settled_cpu_us(self) -> float:
        return self.table.settled_cpu_us()

    def footprint(self) -> dict[str, float]:
        return {"memory_bytes": sum_over_family(self.table.pid, memory_bytes),
                "disk_bytes": disk_bytes(self.folder)}


def threads(shape: Shape) -> int:
    """Both clients leave half of the cores to the server."""
    return max(min(len(os.sched_getaffinity(0)) // 2, shape.workers), 1)


def children_cpu_us() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return 1e6 * (used.ru_utime + used.ru_stime)


@contextlib.contextmanager
def tidemark(folder: str, shape: Shape, nodes: int) -> Iterator[LeanQueue]:
    program = os.path.abspath(programs.tidemarkd())
    with contextlib.ExitStack() as stack:
        system: LargeNode | TrialSystem
        if nodes == 1:
            system = LargeNode(program, folder, {})
            stack.enter_context(system.running())
            system.admin.post("/accounts", {"name": "bench1", "password": "bench"})
        else:
            system = TrialSystem("queue", program, nodes, 0, free_ports(), True)
            stack.callback(system.stop)
            os.mkdir(folder)
            system.start(folder)
            system.have_accounts(1)
        queue = Nodes(shape, system.nodes, folder)
        stack.callback(queue.generator.process.wait)
        stack.callback(queue.generator.process.kill)
        queue.generator.wait_ready()
        yield queue
        try:
            queue.generator.verify()
        except Failed as e:
            raise Wrong(str(e)) from None


@contextlib.contextmanager
def postgresql(folder: str, shape: Shape) -> Iterator[LeanQueue]:
    with queue_postgresql.running(folder) as table:
        yield Pgbench(shape, table, folder)
        if table.length() != shape.backlog:
            raise Wrong("PostgreSQL has %d jobs instead of %d" % (table.length(), shape.backlog))
