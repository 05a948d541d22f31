"""Reads a server's CPU time, to the nanosecond."""
from contextlib import suppress
from pathlib import Path

from lib.server import Server


def cpu_seconds(server: Server, thread: str = "") -> float:
    """Returns the time of the threads with this name, or of all that are still running."""
    total = 0
    for task in Path("/proc/%d/task" % server.process.pid).iterdir():
        with suppress(OSError):
            if thread in ("", (task / "comm").read_text().strip()):
                total += int((task / "schedstat").read_text().split()[0])
    return total / 1e9
