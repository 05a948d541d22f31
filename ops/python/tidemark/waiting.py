"""waiting.py: until something is so."""
from __future__ import annotations

import fcntl
import time
from typing import IO, Any, Callable

from tidemark.messages import Trouble

FIRST_TRIES, FIRST_PAUSE, PAUSE = 10, 0.05, 0.2  # what is waited for needs the processor, too


def wait_for(seconds: float, is_so: Callable[[], object]) -> bool:
    """False when the time is over. It is looked at least once."""
    end, tries = time.monotonic() + seconds, 0
    while not is_so():
        if time.monotonic() >= end:
            return False
        tries += 1
        time.sleep(FIRST_PAUSE if tries < FIRST_TRIES else PAUSE)
    return True


def take_lock(file: int | IO[Any], seconds: float) -> bool:
    """No other process has it until the file is closed. False when the time is over."""
    def is_ours() -> bool:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            return True
        except BlockingIOError:
            return False
    return wait_for(seconds, is_ours)


def insist(seconds: float, step: Callable[[], object]) -> None:
    """Until `step` raises no Trouble. When the time is over, its last one says why not."""
    def is_done() -> bool:
        try:
            step()
            return True
        except Trouble:
            return False
    if not wait_for(seconds, is_done):
        step()
