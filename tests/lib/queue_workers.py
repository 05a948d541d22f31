"""queue_workers.py: docs/queues.md and its example worker, as an object and as a program."""
import contextlib
import os
import re
import runpy
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from lib import history
from tidemark.bench.queue_tidemark import WORKER
from tidemark.machine import read

PAGE = read(os.path.join(history.ROOT, "docs", "queues.md"))
EXAMPLE = runpy.run_path(WORKER)
SKEWED = """import runpy, sys, time
ahead, true_time = float(sys.argv.pop(1)), time.time
time.time = lambda: true_time() + ahead
runpy.run_path(sys.argv.pop(1), run_name="__main__")"""


class Clock:
    """Replaces the module `time` in one copy of the worker."""
    sleep = staticmethod(time.sleep)

    def __init__(self, ahead: float) -> None:
        self.ahead, self.is_frozen, self.start = ahead, False, time.time()

    def time(self) -> float:
        return self.ahead + (self.start if self.is_frozen else time.time())

    monotonic = time


def worker_with_clock(ahead: float, *arguments, **options):
    worker = runpy.run_path(WORKER)["Worker"](*arguments, **options)
    worker.clock = worker.step.__globals__["time"] = Clock(ahead)
    return worker


def released_worker(folder: Path) -> Path:
    try:
        history.extract_tools("3a0a9e2e", str(folder))
    except LookupError as e:
        pytest.skip(str(e))
    return folder / "ops" / "examples" / "queue_worker.py"


def start_worker(addresses: list[str], account, folder: Path, *arguments: str, program=WORKER,
                 ahead: float = 0) -> subprocess.Popen:
    """Runs a worker in the folder, where it appends its output to the file `log`."""
    with open(folder / "log", "ab") as log:
        return subprocess.Popen(
            [sys.executable, "-c", SKEWED, str(ahead), program, "--user", account.name,
             *("--server=imap://" + address for address in addresses), *arguments],
            cwd=folder, env=dict(os.environ, IMAP_PASSWORD=account.password), stdout=log,
            stderr=log, start_new_session=True)


def kill_worker(process: subprocess.Popen) -> None:
    if process.poll() is None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def never(job: bytes) -> None:
    pytest.fail("the worker has processed %r" % job)


def due(when: float) -> str:
    return b" ".join(EXAMPLE["due"](when)).decode()


def reasons(c, mailbox: str) -> dict[int, str]:
    """Returns the first job's reasons by attempt, fetched with the command of the page."""
    c.select(mailbox)
    command = re.search(r"`(FETCH 1:\* \(ANNOTATION.*?)`", PAGE)[1]
    entries = c.okay(command).by_number().get(1, {}).get("ANNOTATION", [])
    return {int(name.rsplit("-")[-1]): value.decode()
            for name, (_, value) in zip(entries[::2], entries[1::2])}
