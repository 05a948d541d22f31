"""stopping.py: Ctrl-C and SIGTERM while many threads work.

Python answers Ctrl-C with an exception wherever the main thread happens to be, which may leave a
lock taken that everybody waits for. Here the first signal says so, sets a flag and wakes who waits
for an answer; each thread ends by itself where it looks next. The second one, or END_SECONDS, ends
the process at once, which costs nothing: the next run takes up what is missing.
"""
from __future__ import annotations

import os
import signal
import threading
import weakref
from concurrent.futures import Future, wait
from contextlib import suppress
from types import FrameType
from typing import Protocol, TypeVar

END_SECONDS = 10
ASKED_BY = (signal.SIGINT, signal.SIGTERM)
POLL_SECONDS = 0.5

T = TypeVar("T")


class Stopped(Exception):
    """Ctrl-C was pressed, or SIGTERM came."""


class Waiting(Protocol):
    def wake(self) -> None:
        """Its reader gets an end or an error. Thread: any; takes no lock."""


class Stop:
    def __init__(self) -> None:
        self.signal = 0  # the first one
        self.came = threading.Event()  # the main thread, which sets it, never waits for it
        self.waiting: set[weakref.ref[Waiting]] = set()

    # ---- main thread ----

    def catch(self) -> None:
        for number in ASKED_BY:
            if signal.getsignal(number) != signal.SIG_IGN:  # as under nohup
                signal.signal(number, self.on_signal)
        signal.signal(signal.SIGALRM, self.on_signal)

    def result_of(self, future: Future[T]) -> T:
        """Python runs a handler only in this thread. A signal that another thread receives, or
        that comes just before a wait, does not end the wait."""
        while not wait([future], POLL_SECONDS).done:
            pass
        return future.result()

    def done(self) -> None:
        """All threads have ended. From now on a signal ends the process."""
        signal.alarm(0)
        for number in ASKED_BY:
            if signal.getsignal(number) == self.on_signal:
                signal.signal(number, signal.SIG_DFL)
        self.check()

    def on_signal(self, number: int, _: FrameType | None) -> None:
        if self.signal:
            os._exit(self.exit_code())
        self.signal = number
        signal.alarm(END_SECONDS)
        with suppress(OSError):  # stderr may be closed
            os.write(2, b"\n%s: stopping; run the same command again to resume. Press Ctrl-C "
                        b"again to exit immediately\n" % os.environb[b"ME"])
        self.came.set()
        for known in list(self.waiting):
            one = known()
            if one is not None:
                with suppress(OSError):  # it may have ended
                    one.wake()

    def exit_code(self) -> int:
        return 128 + self.signal

    # ---- any thread ----

    def check(self) -> None:
        if self.signal:
            raise Stopped

    def sleep(self, seconds: float) -> None:
        self.came.wait(seconds)
        self.check()

    def wakes(self, one: Waiting) -> None:
        """As long as there is such an object."""
        self.waiting.add(weakref.ref(one, self.waiting.discard))
        self.check()  # a signal may have come just before


stop = Stop()  # signals are the whole process's
