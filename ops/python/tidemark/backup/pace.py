"""pace.py: how fast a backup goes beside people who work.

While it writes, their changes wait longer for the disk. So it looks how many the server makes while
it writes, and while it rests, and rests so long that they lose at most a tenth. Where the disk has
little to do, it is the backup's.
"""
from __future__ import annotations

import re
import time
from collections.abc import Callable
from dataclasses import dataclass

from tidemark.migrate.admin import Admin
from tidemark.messages import Trouble

LOSS_MAX = 0.06  # the rest of the tenth is for finding it out, and for a disk whose speed varies
WORK_SECONDS = 0.4
REST_SECONDS = 0.1     # so long it takes to see how it is without a backup
REST_MAX_SECONDS = 8.0
BUSY = 0.2             # of the time in syncs; with less, changes wait for people, not for the disk
KEPT = 0.7             # of what was seen before, each time
LOG = re.compile(r"^tidemark_log_(?:entries_total|fsync_seconds_sum) (\S+)$", re.M)


@dataclass
class Done:
    """By the server since its start."""
    changes: float = 0
    syncing: float = 0  # seconds


@dataclass
class Seen:
    """The newest moments of one kind: with a backup, or without."""
    changes: float = 0
    syncing: float = 0
    seconds: float = 0

    def add(self, before: Done, after: Done, seconds: float) -> None:
        self.changes = self.changes * KEPT + after.changes - before.changes
        self.syncing = self.syncing * KEPT + after.syncing - before.syncing
        self.seconds = self.seconds * KEPT + seconds

    @property
    def rate(self) -> float:
        return self.changes / self.seconds if self.seconds else 0


def done_by(admin: Admin) -> Done:
    try:
        found = LOG.findall(admin.text("GET", "/metrics"))
        return Done(*map(float, found)) if len(found) == 2 else Done()
    except Trouble:  # the copy is there, whatever the server does now
        return Done()


class Pace:
    def __init__(self, done: Callable[[], Done], clock: Callable[[], float] = time.monotonic,
                 sleep: Callable[[float], None] = time.sleep) -> None:
        self.done, self.clock, self.sleep = done, clock, sleep
        self.working, self.resting = Seen(), Seen()
        self.known, self.began = done(), clock()

    def look(self, seen: Seen) -> None:
        before, began = self.known, self.began
        self.known, self.began = self.done(), self.clock()
        if self.known.changes >= before.changes:  # else the server was restarted
            seen.add(before, self.known, self.began - began)

    def share(self) -> float:
        """Of the time that may be used."""
        if self.resting.rate == 0:
            return LOSS_MAX
        loss = 1 - self.working.rate / self.resting.rate
        return min(LOSS_MAX / loss, 1) if loss > 0 else 1

    def rest(self) -> None:
        worked = self.clock() - self.began
        if worked < WORK_SECONDS:
            return
        self.look(self.working)
        if self.working.syncing > BUSY * self.working.seconds:
            self.sleep(min(max(worked * (1 / self.share() - 1), REST_SECONDS), REST_MAX_SECONDS))
            self.look(self.resting)
