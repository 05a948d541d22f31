"""process.py: processes that stay when the command ends that has started them. Another one finds
them by the pid in a file and an argument: the pid may be older than a reboot, and another process's
now."""
from __future__ import annotations

import os
import socket
import subprocess
import sys
import time
from contextlib import suppress
from typing import IO, Optional

BEGIN_TRIES = 25  # one that is just going over to another program has no arguments for a moment
BEGIN_PAUSE = 0.02
# Waits for the end of its input, and then runs its arguments if the file "$0" holds its pid.
RUN_IF_RECORDED = 'read -r _; read -r pid <"$0" && [ "$pid" = $$ ] && exec "$@" </dev/null'


def letter_of(pid: int) -> str:
    """Its state in /proc; empty: it is gone."""
    try:
        with open("/proc/%d/stat" % pid, encoding="ascii", errors="replace") as f:
            return f.read().rpartition(")")[2].split()[0]
    except OSError:
        return ""


def is_alive(pid: int) -> bool:
    """Not gone, and not waiting to be buried."""
    return letter_of(pid) not in ("", "Z", "X")


def has_argument(pid: int, argument: str) -> bool:
    for _ in range(BEGIN_TRIES):
        if not is_alive(pid):
            return False
        try:
            with open("/proc/%d/cmdline" % pid, "rb") as f:
                words = f.read().split(b"\0")
        except OSError:
            return False
        if words != [b""]:
            return os.fsencode(argument) in words
        time.sleep(BEGIN_PAUSE)
    return False


def is_used(port: int) -> bool:
    """By a server on this machine."""
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) == 0


def start(command: list[str], log: IO[bytes]) -> subprocess.Popen[bytes]:
    """On its own: no signal of a terminal reaches it."""
    return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                            start_new_session=True)


def start_recorded(command: list[str], pid_file: str, log: IO[bytes],
                   env: Optional[dict[str, str]] = None) -> subprocess.Popen[bytes]:
    """Like start(), but the command runs only once its pid is in the file. If the caller is killed
    or cannot write the file, no process remains that later commands would not find."""
    started = subprocess.Popen(["/bin/sh", "-c", RUN_IF_RECORDED, pid_file, *command], env=env,
                               stdin=subprocess.PIPE, stdout=log, stderr=log,
                               start_new_session=True)
    assert started.stdin is not None
    with started.stdin, open(pid_file, "w", encoding="ascii") as f:
        f.write("%d\n" % started.pid)
    started.stdin = None
    return started


def show_end(log: str, lines: int = 5) -> None:
    """What a process said last, to people."""
    subprocess.run(["tail", "-%d" % lines, log], stdout=sys.stderr, check=False)


class Process:
    def __init__(self, pid_file: str, argument: str) -> None:
        self.pid_file, self.argument = pid_file, argument

    def pid(self) -> int:
        """0: it does not run."""
        try:
            with open(self.pid_file, encoding="ascii") as f:
                pid = int(f.readline())
        except (OSError, ValueError):
            return 0
        return pid if has_argument(pid, self.argument) else 0

    def runs(self) -> bool:
        return self.pid() > 0

    def is_gone(self) -> bool:
        return not self.runs()

    def state(self) -> str:
        """up, down or paused."""
        pid = self.pid()
        if not pid:
            return "down"
        return "paused" if letter_of(pid) == "T" else "up"

    def start(self, command: list[str], log: IO[bytes],
              env: Optional[dict[str, str]] = None) -> subprocess.Popen[bytes]:
        return start_recorded(command, self.pid_file, log, env)

    def forget(self) -> None:
        """It has ended."""
        with suppress(FileNotFoundError):
            os.remove(self.pid_file)

    def signal(self, number: int) -> bool:
        """False: it does not run."""
        pid = self.pid()
        try:
            if pid:
                os.kill(pid, number)
            return pid > 0
        except ProcessLookupError:
            return False
