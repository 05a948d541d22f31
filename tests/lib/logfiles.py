"""The files of a node's log, for tests that damage them (storage/kv/journal_files.h)."""
import glob
import os
import struct


def used(path):
    """A file of the log is longer than what it holds: behind that are zeros."""
    with open(path, "rb") as f:
        return len(f.read().rstrip(b"\0"))


def newest(data):
    """The file of the log in the data directory that was written last."""
    def number(path):
        with open(path, "rb") as f:
            return struct.unpack_from(">I", f.read(16), 12)[0]
    return max(glob.glob(os.path.join(data, "log", "*.log")), key=number)
