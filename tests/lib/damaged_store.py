"""damaged_store.py: damages the manifest of a stopped node, and compares a directory's files."""
from __future__ import annotations

import hashlib
import os
import struct

BLOCK, HEADER = 32768, 7


def contents(folder: str) -> dict[str, str]:
    """Returns a hash for each file, and an empty text for each directory."""
    found = {}
    for where, folders, names in os.walk(folder):
        for name in folders + names:
            path = os.path.join(where, name)
            digest = ""
            if name == "reserve":  # large, and without data
                digest = "%d %d" % (os.path.getsize(path), os.stat(path).st_mtime_ns)
            elif name in names:
                with open(path, "rb") as f:
                    digest = hashlib.sha1(f.read()).hexdigest()
            found[os.path.relpath(path, folder)] = digest
    return found


def manifest(data: str) -> str:
    with open(os.path.join(data, "state", "CURRENT"), encoding="ascii") as f:
        return os.path.join(data, "state", f.read().strip())


def record_offsets(path: str) -> list[int]:
    with open(path, "rb") as f:
        data = f.read()
    assert len(data) < BLOCK
    offsets, at = [], 0
    while at + HEADER <= len(data):
        offsets.append(at)
        at += HEADER + struct.unpack_from("<H", data, at + 4)[0]
    return offsets


def flip_record_length(path: str) -> None:
    """A record of one of the last flushes then seems to be a torn write."""
    at = record_offsets(path)[-6] + 5
    with open(path, "r+b") as f:
        os.pwrite(f.fileno(), bytes([os.pread(f.fileno(), 1, at)[0] ^ 0x40]), at)
