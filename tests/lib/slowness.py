"""slowness.py: makes running nodes slow, by their disks or for lack of CPU time."""
import atexit
import contextlib
import functools
import os
import shutil
import signal
import subprocess
import tempfile
import threading

from lib.server import ROOT


@functools.cache
def folder():
    """Has the library, and a file for each process whose disk is slow."""
    path = tempfile.mkdtemp(prefix="tidemark-slow-")
    atexit.register(shutil.rmtree, path, ignore_errors=True)
    subprocess.run(["cc", "-shared", "-fPIC", "-o", path + "/slow_disk.so",
                    ROOT + "/tests/lib/slow_disk.c"], check=True)
    return path


def environment():
    """Returns the variables for a cluster whose disks can become slow."""
    return {"SLOW_DISKS": folder(), "LD_PRELOAD": folder() + "/slow_disk.so",
            "ASAN_OPTIONS": "verify_asan_link_order=0:detect_leaks=0:abort_on_error=0:exitcode=99"}


@contextlib.contextmanager
def slow_disk(pid, seconds):
    """Each sync of the process takes that much longer."""
    path = os.path.join(folder(), str(pid))
    with open(path, "w") as f:
        f.write("%d" % (seconds * 1e6))
    try:
        yield
    finally:
        os.remove(path)


@contextlib.contextmanager
def traced_slow_disk(pid, seconds):
    """The same for etcd, which calls the kernel directly."""
    tracer = subprocess.Popen(
        ["strace", "-f", "-qq", "-o", os.devnull, "-p", str(pid), "-e", "trace=fsync,fdatasync",
         "-e", "inject=fsync,fdatasync:delay_enter=%d" % (seconds * 1e6)])
    try:
        yield
        assert tracer.poll() is None, "strace has ended"
    finally:
        tracer.terminate()
        tracer.wait()


@contextlib.contextmanager
def starved(pid, period):
    """The process runs for 5 % of each period, which is in seconds."""
    def throttle():
        with contextlib.suppress(ProcessLookupError):
            while not ending.wait(0.05 * period):
                os.kill(pid, signal.SIGSTOP)
                ending.wait(0.95 * period)
                os.kill(pid, signal.SIGCONT)
    ending, thread = threading.Event(), threading.Thread(target=throttle, daemon=True)
    thread.start()
    try:
        yield
    finally:
        ending.set()
        thread.join()
