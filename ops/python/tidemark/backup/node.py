"""node.py: the copy that a running node makes of its data directory
(storage/backup/data_copy.h)."""
from __future__ import annotations

import math
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from tidemark.backup.vault import take_lock
from tidemark.migrate.admin import Admin
from tidemark.admin import AdminError
from tidemark.messages import Trouble

LOOK_SECONDS = 0.05
MAKING_SECONDS = 600


@dataclass
class File:
    name: str              # below the copy's path
    size: int              # how much of it counts
    stamp: list[int]       # another file has another one
    grows: bool = False    # and what it had before, stays


@dataclass
class State:
    lacking: list[int]  # partitions that are not here, or not known to be current
    trouble: str  # or nothing
    damaged: list[int]  # partitions whose replica here lacks acknowledged changes, or has stopped


@dataclass
class Copy:
    admin: Admin
    path: str
    begun: int        # what changed before is in it,
    time: int         # and nothing that changed later
    uidvalidity: int
    after: str        # the run at which its file of changes begins
    state: State

    def taken(self, name: str, oldest: int, is_complete: bool) -> None:
        """It is safe under this name: the next one's changes begin here. `oldest`: of the runs.
        Earlier releases would count an incomplete backup as a good one, so they do not learn of it.
        """
        try:
            self.admin.ask("PUT", "/copy", {"taken": name, "oldest": oldest,
                                            **({} if is_complete else {"complete": False})})
        except AdminError as e:
            if e.status != 400:
                raise
            if is_complete:
                self.admin.ask("PUT", "/copy", {"taken": name})  # a release before

    def identity(self) -> dict[str, str]:
        """The lines of the file `node`."""
        with open(os.path.join(self.path, "node"), encoding="ascii") as f:
            return dict(line.split(None, 1) for line in f.read().splitlines())

    def files(self) -> Iterator[File]:
        with open(os.path.join(self.path, "bulk", "sizes"), encoding="ascii") as f:
            bulk = {name: (int(size), int(made)) for name, size, made in map(str.split, f)}
        for folder, _, names in os.walk(self.path):
            for name in sorted(names):
                st = os.stat(os.path.join(folder, name))
                found = File(os.path.relpath(os.path.join(folder, name), self.path), st.st_size,
                             [st.st_ino, st.st_mtime_ns])
                if os.path.basename(folder) == "bulk":
                    if name not in bulk:
                        continue
                    size, made = bulk[name]
                    found.size = min(size, st.st_size)  # the audit finds what a truncation took
                    if made:
                        found.stamp, found.grows = [st.st_ino, made], True
                yield found


@contextmanager
def alone(directory: str) -> Iterator[None]:
    """One backup of a node at a time: a second one would take the copy away."""
    try:
        fd = os.open(os.path.join(directory, "node"), os.O_RDONLY)
    except OSError as e:
        raise Trouble("cannot read the data directory %s (%s); run the command on the server's "
                      "machine, as root or as the server's user" % (directory, e.strerror)) from e
    try:
        take_lock(fd, True, "another backup of this node is running")
        yield
    finally:
        os.close(fd)


def wait_for_copy(admin: Admin) -> dict[str, object]:
    end = time.monotonic() + MAKING_SECONDS
    while (facts := admin.ask("GET", "/copy"))["state"] == "in-work":
        if time.monotonic() > end:
            raise Trouble("the server did not finish its snapshot of the data directory within %d s"
                          % MAKING_SECONDS)
        time.sleep(LOOK_SECONDS)
    if facts["state"] == "none":
        raise Trouble("the server has restarted or removed its snapshot of the data directory; "
                      "run the backup again")
    if facts["state"] != "ready":
        raise Trouble("the server could not create a snapshot of its data directory: %s" % (
            "its disk is full, or its message store is damaged" if facts["error"] == "no-space"
            else facts["error"]))
    return dict(facts)


def state_of(admin: Admin) -> State:
    """As soon as it has recovered: before, its data is older than what it has answered."""
    end = time.monotonic() + MAKING_SECONDS
    while (said := admin.ask("GET", "/cluster"))["why"] in ("recovering", "starting"):
        if time.monotonic() > end:
            raise Trouble("the server did not finish its startup recovery within %d s"
                          % MAKING_SECONDS)
        time.sleep(LOOK_SECONDS)
    damaged = [p["id"] for p in said["partitions"]
               if p.get("damaged") and p["learner"] != said["node"]]
    # These may have been rolled back (R20), so a restore must compare the other nodes' backups.
    waiting = [p for p in said["partitions"] if p.get("awaited")]
    learning = [p for p in said["partitions"] if p["learner"] == said["node"]]
    # A node stays aside for any time, in which its last useful backup must not expire.
    is_aside = any(n["id"] == said["node"] and n.get("aside") for n in said.get("nodes", []))
    troubles = [said["why"], *(p["why"] for p in waiting), "it is slow or set aside" * is_aside]
    return State(sorted(p["id"] for p in said["elsewhere"] + learning + waiting),
                 next(filter(None, troubles), ""), damaged)


@contextmanager
def copy_of(admin: Admin) -> Iterator[Copy]:
    """While it lasts, the data is there once more."""
    try:
        path = str(admin.ask("GET", "/copy")["directory"])
    except AdminError as e:
        if e.status == 404 and "is a standby" not in str(e):
            raise Trouble("the running server is an older version that does not support backups; "
                          "restart the server to run the installed version") from e
        if e.status == 0:
            raise Trouble("the server does not respond, and a backup needs a running server: %s"
                          % e) from e
        raise
    with alone(os.path.dirname(path)):
        state = state_of(admin)
        begun = int(time.time())
        admin.post("/copy", {})
        try:
            facts = wait_for_copy(admin)
            yield Copy(admin, path, begun, math.ceil(time.time()), int(str(facts["uidvalidity"])),
                       str(facts["after"]), state)
        finally:
            with suppress(AdminError):  # else the next run removes it
                admin.ask("DELETE", "/copy")
