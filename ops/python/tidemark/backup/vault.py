"""vault.py: the directory that holds the backups, and its format.

    DIR/format                    "tidemark-backup 1"
    DIR/NODE/runs/TIME.json       one run: the files of a data directory, and what was in them
    DIR/NODE/audits/TIME.json     what that run lacks (audit.py)
    DIR/NODE/lacking/TIME.json    the partitions of which it has no current replica (coverage.py)
    DIR/NODE/files/ab/abcd..      a file of it, named by the SHA-256 of what is in it, or, if it
                                  grows at its end, of its name: nothing is written twice
    DIR/NODE/files/ab/abcd...bad  this file of it is damaged
    DIR/NODE/lock                 held while a run writes, shared while one is read
    DIR/NODE/uidvalidity          the highest that a restore may have given since
    DIR/NODE/unfinished           a run has begun, and may have left files that no run needs
    DIR/NODE/uses                 the last run that needs each file. Without it all are read again

A run counts when its file has its name, which it gets last: whatever breaks a run off harms no
other, and DIR may be copied away at any time. Everything is for its owner alone.
"""
from __future__ import annotations

import calendar
import fcntl
import hashlib
import json
import os
import re
import secrets
import time
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import BinaryIO

from tidemark.backup.words import time_text
from tidemark.backup.writing import Writing
from tidemark.messages import Trouble, say

FORMAT = "tidemark-backup 1\n"
BLOCK_BYTES = 1 << 20
AHEAD_BYTES = 8 << 20  # of reading
RUN_NAME = "%Y%m%dT%H%M%SZ"
NEW = "new-"
BAD = ".bad"
LANDING_FILE, COMPRESSED_FILE = BODY_FILES = (".bulk", ".zst")  # the suffixes in bulk/

Progress = Callable[[int], None]  # so many more bytes


class Damaged(Trouble):
    """A file of the backup."""


@dataclass
class Content:
    """What a file had."""
    file: str                      # below files/; it may be longer by now
    stamp: list[int]               # which file it was read from
    pieces: list[tuple[str, int]]  # SHA-256 and length; behind each other

    @property
    def size(self) -> int:
        return sum(size for _, size in self.pieces)


@dataclass
class Run:
    """What changed before `begun` is in it, and nothing that changed after `time`."""
    begun: int
    time: int
    node: int
    cluster: str
    partitions: int
    uidvalidity: int  # the highest that was ever given
    after: str        # the run at which its file of changes begins; empty: it has none
    files: dict[str, Content]
    missing: int = 0  # partitions that the node did not have

    @property
    def lineage(self) -> str:
        """Identifies the installation across restores (storage/base/cluster_lineage.h)."""
        return "-".join(self.cluster.split("-")[-2:])

    def dump(self) -> str:
        return json.dumps({**vars(self), "files": {
            name: [c.file, c.stamp, c.pieces] for name, c in self.files.items()}})


def run_of(path: str) -> Run:
    try:
        with open(path, encoding="utf-8") as f:
            values = json.load(f)
        values["files"] = {name: Content(file, stamp, [(str(sha), int(n)) for sha, n in pieces])
                           for name, (file, stamp, pieces) in values["files"].items()}
        return Run(**values)
    except (OSError, ValueError, LookupError, TypeError, AttributeError) as e:
        raise Trouble("%s is damaged or unreadable (%s)" % (path, e)) from e


def take_lock(fd: int, to_write: bool, why_not: str) -> None:
    """Until the file is closed. To write it must be free now."""
    try:
        fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB if to_write else fcntl.LOCK_SH)
    except BlockingIOError:
        raise Trouble(why_not + "; try again when it has finished") from None


# ---- files that a power cut does not take back ----

def sync_directory(path: str) -> None:
    fd = os.open(path, os.O_RDONLY)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)


def write_text(path: str, text: str, is_shared: bool = False) -> None:
    """Leaves all of the text, or what was there before. If the file `is_shared` with other writers,
    each needs its own temporary file, or one could rename what another has only just created."""
    temporary = path + ".new" + ("." + secrets.token_hex(8) if is_shared else "")
    with open(temporary, "w", encoding="utf-8") as f:
        f.write(text)
        f.flush()
        os.fsync(f.fileno())
    os.replace(temporary, path)
    sync_directory(os.path.dirname(path))


def blocks(f: BinaryIO, size: int) -> Iterator[bytes]:
    """From here on. The disk reads ahead while the caller is at work."""
    at, end = f.tell(), f.tell() + size
    asked = at
    while at < end:
        if asked < min(at + AHEAD_BYTES, end):
            os.posix_fadvise(f.fileno(), asked, AHEAD_BYTES, os.POSIX_FADV_WILLNEED)
            asked += AHEAD_BYTES
        data = f.read(min(end - at, BLOCK_BYTES))
        if not data:
            return
        at += len(data)
        yield data


def hash_of(f: BinaryIO, offset: int, size: int) -> str:
    """Returns the SHA-256 of a range, or an empty string if the range is unreadable."""
    sha = hashlib.sha256()
    try:
        f.seek(offset)
        for data in blocks(f, size):
            sha.update(data)
    except OSError:
        return ""
    return sha.hexdigest()


def copy_piece(f: BinaryIO, size: int, out: Writing) -> tuple[str, int]:
    """It is on the disk then."""
    sha, done = hashlib.sha256(), 0
    for data in blocks(f, size):
        sha.update(data)
        out.write(data)
        done += len(data)
    out.end()
    return sha.hexdigest(), done


# ---- one node's part ----

class Share:
    """What one node has put there."""

    def __init__(self, path: str) -> None:
        self.path, self.name = path, os.path.basename(path)
        self.runs, self.audits, self.files, self.given, self.used = (
            os.path.join(path, name) for name in ("runs", "audits", "files", "uidvalidity", "uses"))
        self.lacking, self.unfinished = (os.path.join(path, name)
                                         for name in ("lacking", "unfinished"))
        self.whole: list[int] = []  # times of runs, once they were looked at
        self.read_last: dict[int, Run] = {}
        self.rest: Callable[[], None] = lambda: None  # between pieces that are written (pace.py)

    @contextmanager
    def locked(self, to_write: bool) -> Iterator[None]:
        """Who reads waits for who writes; who writes waits for nobody."""
        try:
            fd = os.open(os.path.join(self.path, "lock"), os.O_RDWR | os.O_CREAT, 0o600)
        except OSError:
            if to_write:
                raise
            fd = os.open(self.path, os.O_RDONLY)  # on a disk where nobody writes
        try:
            take_lock(fd, to_write, "%s is in use by another backup or restore" % self.path)
            yield
        finally:
            os.close(fd)

    # ---- runs ----

    def run_path(self, at: int) -> str:
        return os.path.join(self.runs, time.strftime(RUN_NAME, time.gmtime(at)) + ".json")

    def audit_path(self, at: int) -> str:
        return os.path.join(self.audits, os.path.basename(self.run_path(at)))

    def lacking_path(self, at: int) -> str:
        return os.path.join(self.lacking, os.path.basename(self.run_path(at)))

    def times(self) -> list[int]:
        """Of all runs, ascending."""
        names = os.listdir(self.runs) if os.path.isdir(self.runs) else []
        return sorted(calendar.timegm(time.strptime(name[:-5], RUN_NAME))
                      for name in names if re.fullmatch(r"\d{8}T\d{6}Z\.json", name))

    def is_whole(self, at: int) -> bool:
        """Returns True unless the run lacks a file that the previous run could make up for. A new
        landing file has only new messages, but a new compressed file has older ones."""
        with suppress(Trouble):
            absent = [name for name, content in self.run(at).files.items()
                      if not name.endswith(LANDING_FILE) and not self.is_stored(content)]
            earlier = [other for other in self.times() if other < at]
            return all(name.endswith(COMPRESSED_FILE)
                       and (not earlier or name in self.run(earlier[-1]).files) for name in absent)
        return False

    def whole_times(self) -> list[int]:
        """Without the last ones, if DIR was copied to here while they were made."""
        if not self.whole:
            times = self.whole = self.times()
            while times and not self.is_whole(times[-1]):
                say("the backup from %s is incomplete in this directory" % time_text(times[-1]))
                times = times[:-1]
            self.whole = times or self.whole
        return self.whole

    def run(self, at: int) -> Run:
        """Nobody changes it. To read one takes a second if it has a terabyte, so two are kept."""
        if at not in self.read_last:
            self.read_last = dict([*self.read_last.items()][-1:])
            self.read_last[at] = run_of(self.run_path(at))
        return self.read_last[at]

    def name_of(self, at: int) -> str:
        """What the server is told that it was."""
        return "%s/%d" % (self.name, at)

    def newest(self) -> Run | None:
        """The last one that can be read."""
        for at in reversed(self.times()):
            with suppress(Trouble):
                return self.run(at)
        return None

    def add(self, run: Run) -> None:
        """From now on it is there."""
        for folder in {content.file[:2] for content in run.files.values()}:
            sync_directory(os.path.join(self.files, folder))
        sync_directory(self.files)
        with suppress(Trouble):  # one is damaged: then nothing goes, until somebody removes it
            uses = self.uses()
            uses.update((content.file, run.time) for content in run.files.values())
            write_text(self.used, json.dumps({"of": run.time, "files": uses}))
        write_text(self.run_path(run.time), run.dump())

    def put_before(self, now: int) -> None:
        """Runs that seem to be later than one that is made now were made while the clock was
        wrong: they would be taken for the newest ones, and what they lack would be lost."""
        for at in reversed(self.times()):
            if at < now:
                break
            with suppress(Trouble):
                run = run_of(self.run_path(at))
                while os.path.exists(self.run_path(now - 1)):
                    now -= 1
                run.begun = run.time = now = now - 1
                run.after = ""  # its changes have times of that clock
                for path_of in self.audit_path, self.lacking_path:
                    with suppress(FileNotFoundError):
                        os.replace(path_of(at), path_of(now))
                write_text(self.run_path(now), run.dump())
            os.unlink(self.run_path(at))

    def floor(self) -> int:
        """Clients may have seen UIDVALIDITYs up to this one."""
        given = [0]
        for at in self.times():
            with suppress(Trouble):  # The clock and the margin exceed what a damaged run knew.
                given.append(self.run(at).uidvalidity)
        with suppress(OSError, ValueError), open(self.given, encoding="ascii") as f:
            given.append(int(f.read()))
        return max(given)

    def raise_floor(self, uidvalidity: int) -> None:
        """A restore gives new ones, up to this one, which perhaps no run ever sees."""
        with suppress(OSError):  # a backup on a read-only disk
            write_text(self.given, "%d\n" % uidvalidity)

    # ---- contents ----

    def file_path(self, file: str) -> str:
        return os.path.join(self.files, file[:2], file)

    def is_stored(self, content: Content) -> bool:
        try:
            return os.path.getsize(self.file_path(content.file)) >= content.size
        except OSError:
            return False

    def has(self, content: Content) -> bool:
        return not self.is_distrusted(content) and self.is_stored(content)

    def is_distrusted(self, content: Content) -> bool:
        return os.path.exists(self.file_path(content.file) + BAD)

    def distrust(self, content: Content) -> None:
        """The next run reads it from the server once more, if that still has it."""
        with suppress(OSError):
            write_text(self.file_path(content.file) + BAD, "")

    def trust(self, content: Content) -> None:
        with suppress(FileNotFoundError):
            os.unlink(self.file_path(content.file) + BAD)

    def put(self, f: BinaryIO, size: int, stamp: list[int]) -> Content:
        """A file that never changes."""
        made = os.path.join(self.files, NEW + str(os.getpid()))
        with open(made, "wb") as out:
            piece = copy_piece(f, size, Writing(out.fileno(), 0, self.rest))
        path = self.file_path(piece[0])
        os.makedirs(os.path.dirname(path), exist_ok=True)
        os.replace(made, path)
        return Content(piece[0], stamp, [piece])

    def extend(self, f: BinaryIO, size: int, content: Content) -> None:
        """So much more of a file that grows. What a run that was broken off has written there, is
        the same."""
        path = self.file_path(content.file)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT, 0o600), "wb") as out:
            f.seek(content.size)
            content.pieces.append(copy_piece(f, size, Writing(out.fileno(), content.size,
                                                              self.rest)))

    def repair(self, f: BinaryIO, content: Content) -> bool:
        """Overwrites each damaged piece with the same range of `f`, but only if that range has the
        piece's hash. Returns True if all pieces are intact afterwards."""
        path, offset, intact = self.file_path(content.file), 0, True
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with os.fdopen(os.open(path, os.O_RDWR | os.O_CREAT, 0o600), "r+b", 0) as stored:
            for sha, size in content.pieces:
                if hash_of(stored, offset, size) != sha:
                    if hash_of(f, offset, size) == sha:
                        f.seek(offset)
                        copy_piece(f, size, Writing(stored.fileno(), offset, self.rest))
                    else:
                        intact = False
                offset += size
        return intact

    def read(self, content: Content, what_there_is: bool = False) -> Iterator[bytes]:
        """Trouble, at the latest at the end, if it is not what was written. `what_there_is`:
        each chunk and each block has its own checksum, so the others are good."""
        path = self.file_path(content.file)
        # Only files of bulk/ are not named by their contents.
        lost = "messages" if content.file in dict(content.pieces) else "large messages"
        try:
            with open(path, "rb") as f:
                for piece, size in content.pieces:
                    sha = hashlib.sha256()
                    for data in blocks(f, size):
                        sha.update(data)
                        yield data
                    if sha.hexdigest() == piece:
                        continue
                    if not what_there_is:
                        raise Damaged("%s is damaged" % path)
                    say("warning: the backup file %s is damaged; some %s cannot be restored"
                        % (path, lost))
        except OSError as e:
            if not what_there_is:
                raise Damaged("%s: %s" % (path, e.strerror)) from e
            say("warning: cannot read the backup file %s (%s); the %s in it cannot be restored"
                % (path, e.strerror, lost))

    # ---- what is not needed ----

    def remove_before(self, moment: float, spared: Collection[int] = ()) -> int:
        """Older runs, but never the newest one or those in `spared`, and what only they need. How
        many."""
        times = self.times()
        old = {at for at in times[:-1] if at < moment and at not in spared}
        for at in old:
            os.unlink(self.run_path(at))
        if old:
            sync_directory(self.runs)
            if min(self.times()) < max(old):
                self.forget_uses(old)
            self.sweep()
        return len(old)

    def forget_uses(self, removed: set[int]) -> None:
        """Passes the files of removed runs on to the older runs that remain, if those need them."""
        times = self.times()
        older = {content.file: at for at in times if at < max(removed)
                 for content in self.run(at).files.values()}
        uses = {file: at for file, at in self.uses().items() if at > max(removed)}
        write_text(self.used, json.dumps({"of": times[-1], "files": {**older, **uses}}))

    def uses(self) -> dict[str, int]:
        """By file the last run that needs it. Of a terabyte, to read all runs takes minutes."""
        times = self.times()
        with suppress(OSError, ValueError, LookupError, TypeError), open(self.used) as f:
            known = json.load(f)
            if known["of"] == times[-1]:
                return {file: at for file, at in known["files"].items() if at >= times[0]}
        return {content.file: at for at in times for content in self.run(at).files.values()}

    def sweep(self) -> None:
        needed = self.uses()
        for folder, _, names in os.walk(self.files):
            for name in names:
                if name.removesuffix(BAD) not in needed:
                    os.unlink(os.path.join(folder, name))
        for folder in filter(os.path.isdir, (self.audits, self.lacking)):
            for name in set(os.listdir(folder)) - set(os.listdir(self.runs)):
                os.unlink(os.path.join(folder, name))


# ---- all of it ----

class Vault:
    def __init__(self, path: str) -> None:
        self.path = os.path.abspath(path)

    def make(self) -> None:
        """It is a directory for backups from now on, if it is new or empty."""
        form = os.path.join(self.path, "format")
        try:
            os.makedirs(self.path, exist_ok=True)
            names = set(os.listdir(self.path))
            if "format" not in names:
                if any(name != "lost+found" and not name.startswith("format.new")
                       for name in names):
                    raise Trouble("%s is not a backup directory and is not empty; choose a new or "
                                  "empty directory"
                                  % self.path)
                os.chmod(self.path, 0o700)
                write_text(form, FORMAT, is_shared=True)
        except OSError as e:
            raise Trouble("cannot write to %s: %s" % (self.path, e.strerror)) from e
        self.open()

    def open(self) -> None:
        try:
            with open(os.path.join(self.path, "format"), encoding="utf-8") as f:
                text = f.read()
        except OSError as e:
            raise Trouble("there is no backup in %s (%s)" % (self.path, e.strerror)) from e
        if text != FORMAT:
            raise Trouble("the backups in %s were written by another version of Tidemark; their "
                          "format is %r" % (self.path, text[:40]))

    def share(self, name: str) -> Share:
        return Share(os.path.join(self.path, name))

    def shares(self) -> list[Share]:
        """Of all nodes that have at least one run."""
        found = [self.share(name) for name in sorted(os.listdir(self.path))
                 if os.path.isdir(os.path.join(self.path, name, "runs"))]
        return [share for share in found if share.times()]


class Vaults:
    """Several, as one: each node may have its backups elsewhere."""

    def __init__(self, paths: list[str]) -> None:
        self.all = [Vault(path) for path in paths]
        self.path = ", ".join(vault.path for vault in self.all)

    def open(self) -> None:
        for vault in self.all:
            vault.open()

    def shares(self) -> list[Share]:
        return [share for vault in self.all for share in vault.shares()]
