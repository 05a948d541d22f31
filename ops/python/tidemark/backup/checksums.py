"""Verifies a backup by the checksums that the server computed when it wrote the data, and against
its rows.

The SHA-256 hashes in vault.py show that a backup has not changed since it was made. The server's
checksums also show that the data was intact when it was copied, and only the rows can show that
nothing was left out (storage/backup/copy_verify.h).
"""
from __future__ import annotations

import json
import os
import subprocess
import tempfile
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

from tidemark import programs
from tidemark.admin import Json
from tidemark.backup.vault import Content, Share
from tidemark.messages import Trouble

INTACT, DAMAGED, ABSENT, PACKED, UNVERIFIED = "intact", "damaged", "absent", "packed", "unverified"
OVERLAP_BYTES = 128 << 20  # twice the log entries that may wait to become rows

Body = tuple[int, str]  # a partition and an EMAILID
OnRead = Callable[[int], None]


@dataclass
class Findings:
    files: dict[str, str] = field(default_factory=dict)  # the verdict of each verified file
    absent: list[str] = field(default_factory=list)      # files that the rows need
    # By file of bulk/, the offsets and lengths of the unreadable parts that messages need.
    gaps: dict[str, list[tuple[int, int]]] = field(default_factory=dict)
    missing: list[Json] = field(default_factory=list)    # as in storage/scrub/body_survey.h
    bodies: dict[Body, str] = field(default_factory=dict)  # INTACT, "packed PACK" and so on
    is_audited: bool = False  # `missing` accounts for all rows


@contextmanager
def linked(share: Share, files: dict[str, Content]) -> Iterator[str]:
    """Yields a directory of symbolic links to the files of one backup."""
    with tempfile.TemporaryDirectory(prefix="tidemark-verify-") as folder:
        for name, content in files.items():
            os.makedirs(os.path.dirname(os.path.join(folder, name)), exist_ok=True)
            os.symlink(share.file_path(content.file), os.path.join(folder, name))
        yield folder


def overlap_of(files: dict[str, Content]) -> dict[str, int]:
    """Returns the offsets of the newest part of a backup's bulk/. Chunks there may have had no row
    yet, so the next backup has to verify that part again."""
    offsets, left = {}, OVERLAP_BYTES
    for name in sorted((name for name in files if name.endswith(".bulk")), reverse=True):
        if left > 0:
            offsets[name] = max(files[name].size - left, 0)
            left -= files[name].size
    return offsets


def verify(share: Share, files: dict[str, Content], offsets: dict[str, int], on_read: OnRead,
           reads_all: bool = False) -> Findings:
    """Verifies the files in `offsets` from there on, and takes all other data to be intact, unless
    `reads_all` is set.

    `files` are all files of one backup. The verification waits while `on_read` runs, which gets the
    number of bytes since its last call.
    """
    requests = ["%d %s" % (at, name) for name, at in offsets.items()]
    with linked(share, files) as folder:
        return run_verifier(programs.tidemarkd(), folder, requests + ["all"] * reads_all, on_read)


def read_all(program: str, data: str, on_read: OnRead) -> Findings:
    """Verifies the tables of a data directory that no server uses, and reads each message."""
    tables = [name for name in os.listdir(os.path.join(data, "state")) if name.endswith(".sst")]
    return run_verifier(program, data, ["0 state/" + name for name in tables] + ["all"], on_read)


def find_bodies(share: Share, at: int, bodies: Iterable[Body]) -> dict[Body, str]:
    """Reads the bodies in one backup, and returns the verdict of each."""
    verdicts = dict.fromkeys(bodies, UNVERIFIED)
    try:
        with linked(share, share.run(at).files) as folder:
            verdicts.update(run_verifier(programs.tidemarkd(), folder,
                                         ["find %d %s" % body for body in verdicts],
                                         lambda _: share.rest()).bodies)
    except Trouble:
        pass
    return verdicts


def run_verifier(program: str, folder: str, requests: list[str], on_read: OnRead) -> Findings:
    """Speaks the protocol that server/main/verify_copy.h describes."""
    found = Findings()
    with subprocess.Popen([program, "--verify-copy", folder], encoding="utf-8", bufsize=1,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as verifier:
        assert verifier.stdin is not None and verifier.stdout is not None
        verifier.stdin.write("".join(request + "\n" for request in requests) + "\n")
        for line in verifier.stdout:
            word, _, value = line.rstrip("\n").partition(" ")
            if word == "read":
                on_read(int(value))
                verifier.stdin.write("\n")
            elif word == "missing":
                found.missing.append(json.loads(value))
            elif word == "body":
                partition, emailid, verdict = value.split(" ", 2)
                found.bodies[int(partition), emailid] = verdict
            elif word == "gap":
                at, size, name = value.split(" ", 2)
                found.gaps.setdefault(name, []).append((int(at), int(size)))
            elif word == ABSENT:
                found.absent.append(value)
            elif word == "audited":
                found.is_audited = True
            else:
                found.files[value] = word
    if verifier.returncode != 0:
        raise Trouble("the backup could not be verified, because `tidemarkd --verify-copy` failed")
    return found
