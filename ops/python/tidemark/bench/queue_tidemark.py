"""queue_tidemark.py: a mailbox on one node as the queue of `bench queue`."""
from __future__ import annotations

import contextlib
import os
import runpy
from collections.abc import Iterator

from tidemark import programs
from tidemark.imap import Imap, fetched

from . import client, upkeep
from .large_node import LargeNode
from .meter import process_cpu_us
from .queue_workers import DRAIN_BATCH, LEASE_SECONDS, Cycle, Queue

WORKER = os.path.join(programs.ROOT, "ops", "examples", "queue_worker.py")
SEARCHED = 200  # more than INDEX_WANTED_MESSAGES
STATES = ("try-1 worker-0", "\\Deleted job-done worker-0")


class Mailbox(Queue):
    def __init__(self, node: client.Node) -> None:
        super().__init__()
        self.node, self.worker_class = node, runpy.run_path(WORKER)["Worker"]

    def connect(self) -> Cycle:
        worker = self.worker_class(["imap://" + self.node["imap"]], "bench1", "bench",
                                   lease=LEASE_SECONDS)

        def cycle(job: bytes) -> bytes:
            worker.command(b"APPEND INBOX {%d+}\r\n%b" % (len(job), job))
            processed: list[bytes] = []
            while not processed:
                worker.step(processed.append)
            return processed[0]
        return cycle

    def fill(self, batches: Iterator[list[bytes]]) -> None:
        with client.session(self.node, 1) as imap:
            for jobs in batches:
                client.append(imap, jobs)

    @contextlib.contextmanager
    def selected(self) -> Iterator[tuple[Imap, int]]:
        with client.session(self.node, 1) as imap:
            imap.ask("ENABLE IMAP4rev2 QRESYNC")
            yield imap, client.select(imap)

    def drain(self, settle_seconds: float) -> None:
        with self.selected() as (imap, exists):
            for left in range(exists, 0, -DRAIN_BATCH):
                batch = min(left, DRAIN_BATCH)
                for flags in STATES:
                    imap.ask("STORE 1:%d FLAGS.SILENT (%s)" % (batch, flags))
                last, = fetched(imap.ask("FETCH %d UID" % batch))
                imap.ask("UID EXPUNGE 1:%d" % last["UID"])
        upkeep.settle([self.node], settle_seconds)

    def length(self) -> int:
        with self.selected() as (_, exists):
            return exists

    def prepare(self) -> None:
        with self.selected() as (imap, exists):
            if exists > SEARCHED:  # On a busy machine, the indexer hurries only after a search.
                imap.ask("SEARCH %d:* TEXT absent" % (exists - SEARCHED))
        upkeep.settle([self.node])

    def settled_cpu_us(self) -> float:
        upkeep.settle([self.node])
        return process_cpu_us(self.node["pid"])


@contextlib.contextmanager
def running(folder: str, index: bool) -> Iterator[Queue]:
    node = LargeNode(os.path.abspath(programs.tidemarkd()), folder, {"search.index": index})
    with node.running() as addresses:
        node.admin.post("/accounts", {"name": "bench1", "password": "bench"})
        yield Mailbox(addresses)
