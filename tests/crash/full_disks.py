"""Fills the disk of a server."""
import contextlib
import os

from lib.waiting import wait_until

SIZE = 300 * 1024 * 1024
LEFT = 1024 * 1024
RESUME_LIMIT = 120.0  # it takes some seconds; the rest is for a slow machine
FULL_LIMIT = 240.0


def fill(where):
    """A file that leaves LEFT bytes."""
    path = os.path.join(where, "ballast")
    with open(path, "wb") as f:
        while os.fstat(f.fileno()).st_size == 0:
            st = os.statvfs(where)
            try:
                os.posix_fallocate(f.fileno(), 0, st.f_bavail * st.f_frsize - LEFT)
            except OSError:  # the server was faster
                os.ftruncate(f.fileno(), 0)
    return path


def is_full(server):
    return server.admin.metrics()["tidemark_log_full"] == 1


def fill_until_full(server, where):
    """Also takes the space that the server frees before it notices, such as preallocated blocks."""
    path = fill(where)

    def top_up():
        st = os.statvfs(where)
        freed = st.f_bavail * st.f_frsize - LEFT
        if is_full(server):
            return True
        if freed > 0:
            with open(path, "r+b") as f, contextlib.suppress(OSError):
                os.posix_fallocate(f.fileno(), os.path.getsize(path), freed)
        return False
    wait_until(top_up, limit=FULL_LIMIT)
    return path
