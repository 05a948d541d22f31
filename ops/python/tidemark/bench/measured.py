"""measured.py: runs a command, and reports what it and its children have consumed.

A child inherits the peak memory of its parent, so a small process has to start the command. This
file is that process too: `python3 measured.py COMMAND...` adds a line of JSON to the output."""
from __future__ import annotations

import ctypes
import json
import resource
import signal
import subprocess
import sys
import time

PR_SET_PDEATHSIG = 1


def die_with_parent() -> None:
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


def read_bytes(pid: int | str) -> int:
    """Returns `rchar`, which includes the page cache and the children that have ended."""
    with open("/proc/%s/io" % pid) as f:
        return int(f.readline().removeprefix("rchar:"))


def run_measured(*command: str) -> tuple[subprocess.CompletedProcess[str], dict[str, float]]:
    """Returns "seconds", "cpu_us", "rchar", and the "peak_bytes" of the largest process."""
    done = subprocess.run([sys.executable, "-I", "-S", __file__, *command], text=True,
                          stdin=subprocess.DEVNULL, capture_output=True, preexec_fn=die_with_parent)
    output, _, used = done.stdout.rpartition("\0")
    done.stdout = output
    return done, json.loads(used or "{}")


def main() -> int:
    began, before = time.monotonic(), read_bytes("self")
    code = subprocess.call(sys.argv[1:], preexec_fn=die_with_parent)
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    print("\0" + json.dumps({
        "seconds": time.monotonic() - began, "cpu_us": 1e6 * (used.ru_utime + used.ru_stime),
        "rchar": read_bytes("self") - before, "peak_bytes": 1024 * used.ru_maxrss}))
    return code


if __name__ == "__main__":
    sys.exit(main())
