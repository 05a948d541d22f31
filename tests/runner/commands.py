"""commands.py: runs the commands of one run, and makes each build and preparation once."""
import collections
import contextlib
import dataclasses
import fcntl
import os
import re
import signal
import subprocess
import threading
from collections.abc import Mapping, Sequence

from runner.tally import Tally, last_line, show_end

PYTHON = "/usr/bin/python3"  # Debian's, which has pytest
CUT_OFF = 124  # the exit code of `timeout`
ALL_TARGETS = ("all",)
interrupted = threading.Event()  # Once it is set, the lanes end.


def programs_of(preset: str) -> tuple[str, ...]:
    """Returns the targets that the tests in Python run."""
    drivers = () if preset == "release" else ("etcd_driver", "objects_driver")
    return "tidemarkd", "bench", *drivers


def shell(script: str) -> list[str]:
    """Returns the command that runs a script with the functions of ops/lib.sh."""
    return ["bash", "-c", "ME=ops/test; . ops/lib.sh; " + script]


def why_it_ended(code: int) -> str:
    return "it was cut off at its time limit" if code == CUT_OFF else "exit code %d" % code


def end_all_commands() -> None:
    """A signal to the process group would miss the processes that `timeout` has started."""
    interrupted.set()
    children = collections.defaultdict(list)
    # In its own session, ps survives a further signal to the process group.
    table = subprocess.check_output(["ps", "-eo", "pid=,ppid="], text=True, start_new_session=True)
    for line in table.splitlines():
        pid, parent = map(int, line.split())
        children[parent].append(pid)
    found = children[os.getpid()]
    for pid in found:
        found += children[pid]
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.kill(pid, signal.SIGTERM)


class NotPrepared(Exception):
    """A build or another preparation has failed, so the tests that need it cannot run."""

    def __init__(self, name: str, log: str) -> None:
        super().__init__(last_line(log))
        self.name, self.log = name, log

    def tally(self) -> Tally:
        tally = Tally()
        tally.add_failure(self.name, str(self))
        show_end(self.log)
        return tally


@dataclasses.dataclass
class Lane:
    """Commands that share a priority. The lanes of a run share the remaining fields."""
    out: str  # the folder for logs
    environment: Mapping[str, str]
    nice: int = 0
    cpu_seconds: float = 0
    prepared: set[object] = dataclasses.field(default_factory=set)

    def log(self, name: str, suffix: str = ".log") -> str:
        return os.path.join(self.out, re.sub(r"\W+", "_", name, flags=re.A)[:100] + suffix)

    def run(self, command: Sequence[str], log: str, seconds: int = 0,
            environment: Mapping[str, str] | None = None) -> int:
        """Returns the exit code. The output goes to a file, because a pipe would stay open while a
        server that a test has left behind is running."""
        if interrupted.is_set():
            raise KeyboardInterrupt
        limit = ["timeout", "--kill-after=60", str(seconds)] if seconds else []
        with open(log, "w") as f:
            process = subprocess.Popen(["nice", "-n", str(self.nice), *limit, *command],
                                       stdout=f, stderr=f,
                                       env={**self.environment, **(environment or {})})
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        self.cpu_seconds += usage.ru_utime + usage.ru_stime
        if interrupted.is_set():
            raise KeyboardInterrupt
        return process.returncode

    def run_locked(self, name: str, script: str) -> None:
        """The lock also makes other runs in this checkout wait."""
        with open(os.path.join("build", os.path.basename(self.log(name, ".lock"))), "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if script not in self.prepared and self.run(shell(script), self.log(name)) != 0:
                raise NotPrepared(name, self.log(name))
            self.prepared.add(script)

    def prepare(self, script: str) -> None:
        if script not in self.prepared:
            self.run_locked(script, script)

    def build(self, preset: str, targets: Sequence[str]) -> None:
        """Does not wait for another lane's build of other targets if these are built already."""
        def script(names: Sequence[str]) -> str:
            return ("discard_stale_build {0}; cmake --preset {0}; cmake --build build/{0} "
                    "--target {1}".format(preset, " ".join(names)))
        if targets and not self.prepared & {script(targets), script(ALL_TARGETS)}:
            self.run_locked("build " + preset, script(targets))
