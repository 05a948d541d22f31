"""unpack.py: makes a data directory from a run.

Large files are links into the backup, if that is possible: they are never changed there.
"""
from __future__ import annotations

import fcntl
import os
import shutil
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace

from tidemark.backup import cold_stores
from tidemark.backup.private_server import cold_section, offline, serving
from tidemark.backup.session import Server
from tidemark.backup.vault import BODY_FILES, Content, Progress, Run, Share
from tidemark.backup.words import size_text, time_text
from tidemark.backup.writing import Writing
from tidemark.migrate.admin import Admin
from tidemark import progress as shown
from tidemark.messages import Trouble, say

UNCHANGED = (".sst", ".blob", *BODY_FILES)  # files that a server reads, or removes
CHANGES = "changes"
TEMPORARY = "restore-"
ELSEWHERE = "/var/tmp"
ROOM_BYTES = 256 << 20  # that a server may write
UNTIL_MAX = 2**32 - 1


def write(wanted: Wanted, content: Content, path: str, progress: Progress) -> None:
    with open(path, "wb") as f:
        out = Writing(f.fileno())
        for data in wanted.share.read(content, path.endswith(wanted.salvages)):
            out.write(data)
            progress(len(data))


def place(wanted: Wanted, content: Content, path: str, links: bool, progress: Progress) -> None:
    """With `links`, what a server never changes is not copied, if that is possible."""
    os.makedirs(os.path.dirname(path), exist_ok=True)
    if links and path.endswith(UNCHANGED):
        with suppress(OSError):  # another disk
            os.link(wanted.share.file_path(content.file), path)
            progress(content.size)
            return
    write(wanted, content, path, progress)


def later_changes(share: Share, run: Run) -> Run | None:
    """The next run, if it knows all that has changed in between."""
    later = next((at for at in share.whole_times() if at > run.time), None)
    with suppress(Trouble):  # A damaged one leaves a gap.
        if later is not None and share.run(later).after == share.name_of(run.time):
            return share.run(later)
    return None


def files_at(share: Share, run: Run, moment: float) -> tuple[dict[str, Content], int]:
    """The files that are needed for the moment, and the moment that can be had."""
    own = {name: content for name, content in run.files.items() if name != CHANGES}
    files = dict(own)
    later = later_changes(share, run) if moment > run.time else None
    if later is None:
        return files, run.time
    for name, content in later.files.items():
        if name == CHANGES or name.endswith(".bulk"):  # the log refers to no compressed file
            if name in files and files[name].stamp != content.stamp:
                return own, run.time  # a name that came again: both are needed
            if name in files and files[name].file != content.file and (
                    content.size < files[name].size or share.is_distrusted(content)):
                return own, run.time  # the server's file was damaged in between
            files[name] = content
    if cold_stores.FILE in later.files:  # the changes may refer to the first store
        files.setdefault(cold_stores.FILE, later.files[cold_stores.FILE])
    return files, int(min(moment, later.begun))


@dataclass
class Wanted:
    """A node as it was at a moment, or as near to it as this run leads."""
    share: Share
    run: Run
    moment: float
    partition: int | None = None  # the others may be as they were when the run was made
    entry: int = 0  # the last log entry of `partition` that is wanted, instead of `moment`
    salvages: tuple[str, ...] = UNCHANGED  # of these files, a damaged copy is better than none


def unpack(wanted: Wanted, to: str, links: bool, program: str, progress: Progress) -> int:
    """A data directory of the last moment that is not later; which one that is."""
    run = wanted.run
    files, reached = files_at(wanted.share, run, sys.maxsize if wanted.entry else wanted.moment)
    damaged = [name for name, content in files.items() if wanted.share.is_distrusted(content)]
    if damaged:
        say("warning: the backup of %s has damaged files (%s); if data is missing, use an earlier "
            "backup" % (time_text(run.time), ", ".join(sorted(damaged))))
    changes = files.pop(CHANGES, None)
    try:
        for name, content in files.items():
            place(wanted, content, os.path.join(to, name), links, progress)
        if changes is None or not (wanted.entry or reached > run.time):
            return run.time
        try:
            place(wanted, changes, os.path.join(to, CHANGES), links, progress)
            return replay(wanted, to, program, reached)
        except Trouble as e:
            if wanted.entry:
                raise
            say("warning: using the state of %s, because the later changes are damaged: %s"
                % (time_text(run.time), e))
        for entry in list(os.scandir(to)):
            if entry.is_dir():
                shutil.rmtree(entry.path)
            else:
                os.unlink(entry.path)
    except OSError as e:
        raise Trouble("cannot copy the backup to %s: %s" % (to, e.strerror)) from e
    return unpack(replace(wanted, moment=run.time), to, links, program, progress)


def replay(wanted: Wanted, to: str, program: str, reached: int) -> int:
    """Applies and deletes the file of changes, and returns the time that the data has then."""
    changes = os.path.join(to, CHANGES)
    if wanted.entry:
        offline(program, to, "--replay", changes, "--until", str(UNTIL_MAX),
                "--only", str(wanted.partition), "--last-entry", str(wanted.entry))
        reached = int(wanted.moment)
    else:
        only = [] if wanted.partition is None else ["--only", str(wanted.partition)]
        offline(program, to, "--replay", changes, "--until", str(reached - 1), *only)
    os.unlink(changes)
    return max(reached, wanted.run.time)


# ---- temporary directories ----

def temporary_in(share: Share, elsewhere: str) -> str:
    """Beside the backup, where links work, if there is room."""
    if shutil.disk_usage(share.path).free > ROOM_BYTES:
        with suppress(OSError):  # it is read-only
            return tempfile.mkdtemp(prefix=TEMPORARY, dir=share.path)
    return tempfile.mkdtemp(prefix="tidemark-" + TEMPORARY, dir=elsewhere)


@contextmanager
def claimed(folder: str) -> Iterator[str]:
    """Protects a temporary directory from remove_unclaimed(), and deletes it at the end."""
    fd = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(fd, fcntl.LOCK_EX)
        yield folder
    finally:
        shutil.rmtree(folder, ignore_errors=True)
        os.close(fd)


def remove_unclaimed(parent: str, prefix: str = TEMPORARY) -> None:
    """Deletes the temporary directories of commands that were killed."""
    for name in os.listdir(parent):
        if name.startswith(prefix):
            with suppress(OSError), ExitStack() as stack:
                fd = os.open(os.path.join(parent, name), os.O_RDONLY | os.O_DIRECTORY)
                stack.callback(os.close, fd)
                fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
                shutil.rmtree(os.path.join(parent, name), ignore_errors=True)


def as_if_alone(data: str, run: Run) -> None:
    """What was a node of a cluster runs without the others."""
    with open(os.path.join(data, "node"), "w", encoding="ascii") as f:
        f.write("format 1\ncluster %s\nnode %d\npartitions %d\n"
                % (run.cluster, run.node, run.partitions))


@contextmanager
def unpacked(program: str, wanted: Wanted, progress: Progress,
             elsewhere: str = ELSEWHERE) -> Iterator[tuple[str, int]]:
    """A data directory for a while, and of when it is. `elsewhere`: where it is, if it cannot be
    beside the backup."""
    with claimed(temporary_in(wanted.share, elsewhere)) as folder:
        with wanted.share.locked(False):
            reached = unpack(wanted, folder, True, program, progress)
        yield folder, reached


@contextmanager
def past(program: str, wanted: Wanted, live: Admin) -> Iterator[tuple[Server, int]]:
    """The server as it was, and when that was. `live` is the running server."""
    size = sum(content.size for content in wanted.run.files.values())
    progress = shown.Progress("reading the backup", size, size_text)
    with unpacked(program, wanted, progress.add) as (folder, reached):
        progress.end()
        as_if_alone(folder, wanted.run)
        cold = cold_stores.stores_of_directory(folder)
        cold_stores.warn_if_expired(cold, wanted.run)
        with serving(program, folder, cold_section(cold, wanted.run.cluster, live)) as here:
            yield here, reached
