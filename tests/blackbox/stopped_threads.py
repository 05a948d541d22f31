"""Stops single threads of a test's server, as a debugger does, while the others keep running."""
import contextlib
import ctypes
import os
import platform
from collections.abc import Iterator

import pytest

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
WAIT_FOR_THREADS = 0x40000000  # __WALL
# The numbers of epoll_wait, epoll_pwait and futex. A thread that sleeps there holds no lock.
IDLE_CALLS = {"x86_64": ("232", "281", "202"), "aarch64": ("22", "98")}


def ptrace(request: int, thread: int) -> bool:
    return bool(ctypes.CDLL(None).ptrace(request, thread, None, None) == 0)


def first_word(pid: int, thread: int, file: str) -> str:
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        with open("/proc/%d/task/%d/%s" % (pid, thread, file)) as f:
            return f.read().split()[0]
    return ""


def stop_when_idle(pid: int, thread: int) -> None:
    while True:
        if platform.machine() not in IDLE_CALLS or not ptrace(PTRACE_SEIZE, thread):
            pytest.skip("threads cannot be stopped on this system")
        assert ptrace(PTRACE_INTERRUPT, thread)
        os.waitpid(thread, WAIT_FOR_THREADS)
        if first_word(pid, thread, "syscall") in IDLE_CALLS[platform.machine()]:
            return
        assert ptrace(PTRACE_DETACH, thread)


@contextlib.contextmanager
def stopped_threads(pid: int, prefix: str) -> Iterator[None]:
    """Stops all threads whose names begin with `prefix`."""
    threads = [int(name) for name in os.listdir("/proc/%d/task" % pid)
               if first_word(pid, int(name), "comm").startswith(prefix)]
    assert threads, "no thread is named " + prefix
    with contextlib.ExitStack() as stack:
        for thread in threads:
            stack.callback(ptrace, PTRACE_DETACH, thread)
            stop_when_idle(pid, thread)
        yield
