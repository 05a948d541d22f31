"""hand_over.py: how far a node is that is being restarted: first it hands over what it leads, then
it reads its log."""
from __future__ import annotations

import threading
from types import TracebackType
from typing import Optional

from tidemark.figures import parse, value
from tidemark.messages import Trouble
from tidemark.node.node import Node
from tidemark.progress import Progress

LOOK_SECONDS = 0.5


class HandOver:
    """While something else waits for the service. Thread: one of its own, which only looks."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.total = self.led() or 0
        self.progress = Progress("transferring leadership", self.total)
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.watch, daemon=True)

    def __enter__(self) -> HandOver:
        self.thread.start()
        return self

    def __exit__(self, kind: Optional[type[BaseException]], _: Optional[BaseException],
                 __: Optional[TracebackType]) -> None:
        self.is_over.set()
        self.thread.join()
        self.progress.end()

    def led(self) -> Optional[int]:
        """Partitions; None: it does not answer."""
        try:
            return int(value(parse(self.node.glance.text("GET", "/metrics")),
                             "tidemark_partitions_led"))
        except Trouble:
            return None

    def watch(self) -> None:
        has_ended = False
        while not self.is_over.wait(LOOK_SECONDS):
            left = None if has_ended else self.led()
            if left is None:
                has_ended = True
                self.progress.at(0, 0, "done; the node is starting")
            else:
                self.progress.at(self.total - left, detail="%d of %d partitions left" % (
                    left, self.total))
