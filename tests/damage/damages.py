"""The ways to damage a file or a directory, and functions that copy and compare directories.

A damage takes the path, the path of its older copy (or None), and the stored messages."""
import hashlib
import os
import shutil
import struct

from lib import compressed
from lib.bitflips import flip

HEAD_BYTES = 4096  # `reserve` is large and holds no data, so only this much of it is read.


def content(path):
    with open(path, "rb") as f:
        return f.read(HEAD_BYTES if os.path.basename(path) == "reserve" else -1)


def files_below(path):
    if os.path.isfile(path):
        return [path]
    return sorted(os.path.join(folder, name) for folder, _, names in os.walk(path)
                  for name in names)


def contents(path):
    """Returns the bytes of a file, or of all files of a directory. Those of a compressed file are
    its intact chunks."""
    return b"".join(compressed.plain(content(file)) if file.endswith(".zst") else content(file)
                    for file in files_below(path))


def fingerprint(folder):
    """Returns {relative path: (size, hash)}."""
    return {os.path.relpath(path, folder):
            (os.path.getsize(path), hashlib.sha1(content(path)).hexdigest())
            for path in files_below(folder)}


def changes(before, after):
    return sorted(name for name in before.keys() | after.keys()
                  if before.get(name) != after.get(name))


def delete(path):
    if os.path.isdir(path):
        shutil.rmtree(path)
    elif os.path.exists(path):
        os.remove(path)


def copy_file(source, target):
    """Leaves a hole for the zeros at the end, which are most of `reserve` and of etcd's log."""
    is_preallocated = source.endswith((".tmp", "/reserve"))
    with open(target, "wb") as f:
        f.write(b"" if is_preallocated else content(source).rstrip(b"\0"))
        f.truncate(os.path.getsize(source))
    shutil.copystat(source, target)


def replace(target, source):
    """Makes `target` a copy of the file or directory `source`."""
    delete(target)
    if os.path.isdir(source):
        shutil.copytree(source, target, copy_function=copy_file)
    else:
        copy_file(source, target)


def used_bytes(path):
    return len(content(path).rstrip(b"\0")) or os.path.getsize(path)


def removed(path, older, messages):
    delete(path)


def truncated(path, older, messages):
    """A file loses the second half of its data. A directory becomes an empty mount point."""
    if os.path.isdir(path):
        shutil.rmtree(path)
        os.mkdir(path, 0o700)
    else:
        os.truncate(path, used_bytes(path) // 2)


def each_file_truncated(path, older, messages):
    for file in files_below(path):
        truncated(file, None, messages)


def flipped(path, older, messages):
    """Flips a bit in the middle of a file, or of each file of a directory."""
    for file in files_below(path):
        flip(file, used_bytes(file) // 2)


def older_copy(path, older, messages):
    """Removes a file that did not exist at that time."""
    delete(path)
    if older:
        replace(path, older)


def flipped_in_bodies(path, older, messages):
    """Flips a bit in one message of each account, so that each partition has damage."""
    data, text = content(path), contents(path)
    pieces = {m.account: found for m in messages if (found := m.pieces_in(text))}
    assert pieces, "%s holds no message" % path
    for found in pieces.values():
        flip(path, compressed.offset_of(data, found[len(found) // 2]))


def flipped_in_header(path, older, messages):
    flip(path, 3)


def flipped_in_footer(path, older, messages):
    flip(path, os.path.getsize(path) - 1)


def flipped_in_partitions(path, older, messages):
    flip(path, content(path).index(b"partitions ") + len("partitions "))


def manifest_records(path):
    """Returns the offsets of the records. Each has a checksum (4), a length (2) and a type (1)."""
    data, offsets = content(path), [0]
    while (at := offsets[-1]) < len(data):
        offsets.append(at + 7 + struct.unpack_from("<H", data, at + 4)[0])
    assert offsets.pop() == len(data) < 1 << 14
    return offsets


def flipped_in_length(path, older, messages):
    """A record in the middle then seems to continue past the end, like a torn write."""
    records = manifest_records(path)
    flip(path, records[len(records) * 2 // 3] + 5, 6)


def truncated_at_record(path, older, messages):
    """Leaves a well-formed manifest that lacks its last records."""
    os.truncate(path, manifest_records(path)[-3])


DAMAGES = {"removed": removed, "truncated": truncated, "flipped": flipped, "older": older_copy}
