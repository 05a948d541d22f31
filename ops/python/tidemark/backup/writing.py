"""writing.py: writes files as fast as the disk takes them, and no faster than others can bear.

The disk gets each piece at once, and has two at most: it is never idle, what others sync waits for
little, and memory is left for the mail that people read.
"""
from __future__ import annotations

import ctypes
import errno
import os
from collections.abc import Callable

PIECE_BYTES = 4 << 20
BEGIN, END = 2, 1 | 2 | 4  # of sync_file_range(2): write; and wait before and after it

LIBC = ctypes.CDLL(None, use_errno=True)


def sync_range(fd: int, at: int, size: int, how: int) -> None:
    done = LIBC.sync_file_range(fd, ctypes.c_int64(at), ctypes.c_int64(size), ctypes.c_uint(how))
    why = ctypes.get_errno()
    if done < 0 and why in (errno.ENOSYS, errno.EINVAL, errno.ESPIPE):  # an odd file system
        os.fdatasync(fd)
    elif done < 0:
        raise OSError(why, os.strerror(why))


class Writing:
    """Into an open file, from `at` on. `rest` is called now and then: it may take its time."""

    def __init__(self, fd: int, at: int = 0, rest: Callable[[], None] = lambda: None) -> None:
        self.fd, self.at, self.rest = fd, at, rest
        self.begun = self.done = at  # what the disk has got, and what it has written
        os.lseek(fd, at, os.SEEK_SET)

    def write(self, data: bytes) -> None:
        left = memoryview(data)
        while left:
            left = left[os.write(self.fd, left):]
        self.at += len(data)
        if self.at - self.begun >= PIECE_BYTES:
            sync_range(self.fd, self.begun, self.at - self.begun, BEGIN)
            if self.begun > self.done:
                sync_range(self.fd, self.done, self.begun - self.done, END)
                os.posix_fadvise(self.fd, self.done, self.begun - self.done,
                                 os.POSIX_FADV_DONTNEED)
            self.done, self.begun = self.begun, self.at
            self.rest()

    def end(self) -> None:
        """All of it is on the disk then."""
        os.fsync(self.fd)
        os.posix_fadvise(self.fd, 0, 0, os.POSIX_FADV_DONTNEED)
        self.rest()
