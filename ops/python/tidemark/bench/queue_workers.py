"""queue_workers.py: the worker processes of `bench queue`, which are the same for all servers."""
from __future__ import annotations

import abc
import contextlib
import itertools
import multiprocessing
import re
import time
from collections.abc import Callable, Iterator
from multiprocessing.connection import Connection

from . import mail
from .client import Wrong
from .measured import die_with_parent
from .tool import Failed

FILL_BATCH, DRAIN_BATCH = 1000, 100
LEASE_SECONDS = 3600  # no lease expires during a run
NUMBERS_PER_WORKER = 10**9
# Enqueues the given job, completes any job, and returns that one.
Cycle = Callable[[bytes], bytes]


class Queue(abc.ABC):
    """A running server with one queue."""

    def __init__(self) -> None:
        self.first_numbers = itertools.count(NUMBERS_PER_WORKER, NUMBERS_PER_WORKER)
        self.completed: set[int] = set()

    @abc.abstractmethod
    def connect(self) -> Cycle:
        """Runs in the worker's process."""

    @abc.abstractmethod
    def fill(self, batches: Iterator[list[bytes]]) -> None:
        """Enqueues the jobs."""

    @abc.abstractmethod
    def drain(self, settle_seconds: float) -> None:
        """Claims, completes and removes all jobs in batches, without reading them."""

    @abc.abstractmethod
    def length(self) -> int:
        """Returns the number of jobs."""

    def prepare(self) -> None:
        """Does maintenance that is not measured."""

    @abc.abstractmethod
    def settled_cpu_us(self) -> float:
        """Lets the server finish its deferred work, and returns its CPU time since its start."""

    def count(self, numbers: list[int]) -> None:
        expected = len(self.completed) + len(numbers)
        self.completed.update(numbers)
        if len(self.completed) != expected:
            raise Wrong("a job was completed twice")


def backlog(jobs: int) -> Iterator[list[bytes]]:
    return ([mail.small(n) for n in range(at, min(at + FILL_BATCH, jobs))]
            for at in range(0, jobs, FILL_BATCH))


def number_of(job: bytes) -> int:
    found = re.search(rb"Message-ID: <(\d+)@", job)
    if not found or job != mail.small(int(found[1])):
        raise Wrong("a job differs from the enqueued one")
    return int(found[1])


def work(queue: Queue, first_number: int, pipe: Connection) -> None:
    """Answers each deadline with the numbers of at least one completed job, and its CPU time."""
    die_with_parent()
    try:
        cycle, jobs = queue.connect(), map(mail.small, itertools.count(first_number))
        while True:
            deadline, before = pipe.recv(), time.process_time()
            numbers = [number_of(cycle(next(jobs)))]
            while time.monotonic() < deadline:
                numbers.append(number_of(cycle(next(jobs))))
            pipe.send((numbers, time.process_time() - before))
    except (Failed, OSError, RuntimeError) as e:
        pipe.send(e if isinstance(e, Failed) else Failed("a worker has failed: %s" % e))
    except KeyboardInterrupt:
        pass


def run(queue: Queue, pipes: list[Connection], seconds: float) -> dict[str, float]:
    """Returns the "jobs", the "seconds" and the workers' "client_us"."""
    began = time.monotonic()
    try:
        for pipe in pipes:
            with contextlib.suppress(BrokenPipeError):  # its answer has the reason
                pipe.send(began + seconds)
        answers = [pipe.recv() for pipe in pipes]
    except EOFError:
        raise Failed("a worker has ended") from None
    elapsed = time.monotonic() - began
    for answer in answers:
        if isinstance(answer, Failed):
            raise answer
        queue.count(answer[0])
    return {"jobs": sum(len(numbers) for numbers, _ in answers), "seconds": elapsed,
            "client_us": 1e6 * sum(cpu for _, cpu in answers)}


@contextlib.contextmanager
def workers(queue: Queue, count: int) -> Iterator[list[Connection]]:
    """Yields the pipes of connected workers, each of which has completed one job."""
    mail.small(0)  # prepares the generator once, instead of in each process
    forking, pipes = multiprocessing.get_context("fork"), []
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            ours, theirs = forking.Pipe()
            process = forking.Process(target=work, args=(queue, next(queue.first_numbers), theirs))
            process.start()
            theirs.close()
            stack.callback(process.join)
            stack.callback(process.kill)
            pipes.append(stack.enter_context(ours))
        run(queue, pipes, 0)
        yield pipes
