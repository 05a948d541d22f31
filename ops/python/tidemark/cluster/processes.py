"""processes.py: what nodes and members of etcd have in common: processes that have a number, and
can be stopped, paused and killed."""
from __future__ import annotations

import signal
from collections.abc import Iterable

from tidemark.messages import Trouble
from tidemark.process import Process
from tidemark.waiting import wait_for

KILL_SECONDS = 10


class Processes:
    """Thread: any."""
    kind = ""         # what people call one
    stop_seconds = 0  # that it may take to end

    def process(self, number: int) -> Process:
        raise NotImplementedError

    def signal(self, number: int, what: int) -> None:
        if not self.process(number).signal(what):
            raise Trouble("%s %d is not running" % (self.kind, number))

    def wait_gone(self, number: int, seconds: int = KILL_SECONDS) -> None:
        if not wait_for(seconds, self.process(number).is_gone):
            raise Trouble("%s %d did not stop within %d s" % (self.kind, number, seconds))

    def kill(self, number: int) -> None:
        self.signal(number, signal.SIGKILL)
        self.wait_gone(number)

    def stop(self, number: int) -> None:
        self.resume(number)
        self.signal(number, signal.SIGTERM)
        self.wait_gone(number, self.stop_seconds)

    def stop_all(self, numbers: Iterable[int]) -> None:
        """At once; some may not run."""
        for n in numbers:
            self.process(n).signal(signal.SIGCONT)
            self.process(n).signal(signal.SIGTERM)
        for n in numbers:
            self.wait_gone(n, self.stop_seconds)

    def pause(self, number: int) -> None:
        self.signal(number, signal.SIGSTOP)

    def resume(self, number: int) -> None:
        self.signal(number, signal.SIGCONT)
