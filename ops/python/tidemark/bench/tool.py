"""tool.py: running the load generator and the scripts of ops/, and keeping what they say."""
import json
import os
import subprocess
import sys
import time

from tidemark.output import print_result
from tidemark.programs import ROOT

from .result_text import result_lines

BENCH = os.environ.get("BENCH", os.path.join(ROOT, "build", "release", "bench"))
OUT = os.environ.get("BENCH_OUT", os.path.join(ROOT, "build", "bench"))  # of ops/bench, as the next
ME = os.environ.get("ME", "ops/bench")
LOOK = 0.25            # seconds
QUIET_WAIT_MAX = 15.0  # seconds
USERS = ["--user", "bench%u", "--password", "bench"]


class Failed(Exception):
    """Something could not be run; the text says what."""


def say(text):
    print("%s: %s" % (ME, text), file=sys.stderr, flush=True)


def script(name, *args, **environment):
    """Run ops/NAME; its last line on stdout."""
    done = subprocess.run([os.path.join(ROOT, "ops", name)] + [str(a) for a in args],
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          text=True, env={**os.environ, **environment})
    if done.returncode != 0:
        raise Failed("\n".join(done.stderr.strip().splitlines()[-3:]) or "%s failed" % name)
    return (done.stdout.strip().splitlines() or [""])[-1]


def measure(mode, args, limit=3600, stderr=None):
    """One run of the load generator: its JSON, in which "ok" tells whether all was right. What it
    says on stderr goes there, or to `stderr`."""
    command = [BENCH, mode] + [str(a) for a in args]
    try:
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=stderr, text=True,
                              timeout=limit)
    except subprocess.TimeoutExpired:
        raise Failed("%s took longer than %d s" % (mode, limit)) from None
    if done.returncode not in (0, 1) or not done.stdout.strip():
        raise Failed("%s could not be run" % mode)
    return json.loads(done.stdout)


class Results:
    """Lines of JSON in a file and on stdout. A terminal gets them as text."""

    def __init__(self, path):
        os.makedirs(os.path.dirname(os.path.abspath(path)), exist_ok=True)
        self.path = path
        self.failed = 0
        open(path, "w").close()

    def add(self, line):
        text = json.dumps(line)
        with open(self.path, "a") as f:
            f.write(text + "\n")
        print_result(text, result_lines)
        if not line.get("ok", True):
            self.failed += 1


def read_results(paths):
    lines = []
    for path in paths:
        with open(path) as f:
            lines += [json.loads(line) for line in f if line.strip()]
    return lines


def machine(directory):
    """What the machine itself can do: the bound of everything else."""
    os.makedirs(directory, exist_ok=True)
    path = os.path.join(directory, "disk-speed")
    with open(path, "wb") as f:
        times = [timed_write(f, b"x" * 4096) for _ in range(200)]
        large = timed_write(f, os.urandom(1 << 20) * 128)
    os.remove(path)
    with open("/proc/cpuinfo") as f:
        models = [line.split(":", 1)[1].strip() for line in f if line.startswith("model name")]
    return {"run": "machine", "cores": os.cpu_count(), "cpu": (models or ["?"])[0],
            "kernel": os.uname().release, "date": time.strftime("%Y-%m-%d"),
            "fsync_p50_us": round(sorted(times)[100] * 1e6),
            "fsync_p95_us": round(sorted(times)[190] * 1e6),
            "write_mb_per_second": round(128 / large)}


def busy_and_all():
    with open("/proc/stat") as f:
        ticks = [int(x) for x in f.readline().split()[1:8]]  # not what the host takes
    return sum(ticks) - ticks[3], sum(ticks)


def wait_quiet():
    """Until nine tenths of the processors are idle, and wait for no disk: what one server was left
    with shall not burden the next. Who has other work running waits only for so long."""
    before = busy_and_all()
    for _ in range(int(QUIET_WAIT_MAX / LOOK)):
        time.sleep(LOOK)
        now = busy_and_all()
        if now[0] - before[0] < (now[1] - before[1]) / 10:
            return
        before = now


def timed_write(f, data):
    start = time.monotonic()
    f.write(data)
    f.flush()
    os.fdatasync(f.fileno())
    return time.monotonic() - start
