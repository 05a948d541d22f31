"""locking.py: one verb at a time changes this machine's role or its member of etcd."""
from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator

from tidemark.machine import Machine
from tidemark.messages import Trouble
from tidemark.waiting import take_lock

LOCK_SECONDS = 600


@contextlib.contextmanager
def one_at_a_time(machine: Machine, seconds: float = LOCK_SECONDS) -> Iterator[None]:
    """Processes that stay do not inherit the lock."""
    path = os.path.join(machine.run, "tidemark-node.lock")
    with open(path, "w", encoding="ascii") as lock:
        if not take_lock(lock, seconds):
            raise Trouble("another `ops/node` or `ops/standby` command is running on this "
                          "machine; try again later")
        yield
