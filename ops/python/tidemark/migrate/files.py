"""files.py: files of an account, which are touched as their owner."""
from __future__ import annotations

import ctypes
import os
from collections.abc import Iterator
from contextlib import contextmanager


def owner_of(path: str) -> os.stat_result:
    """Of the nearest folder, at or above it, that is not root's: Dovecot reads no mail as root."""
    path = os.path.abspath(path)
    while path != "/" and (not os.path.isdir(path) or os.stat(path).st_uid == 0):
        path = os.path.dirname(path)
    return os.stat(path)


@contextmanager
def files_of(owner: os.stat_result) -> Iterator[None]:
    """What this thread opens and makes meanwhile, it does as that user. Root would follow whatever
    links he has put there."""
    if os.getuid() != 0:
        yield
        return
    libc = ctypes.CDLL(None)
    libc.setfsgid(owner.st_gid)
    libc.setfsuid(owner.st_uid)
    try:
        yield
    finally:
        libc.setfsuid(0)
        libc.setfsgid(0)
