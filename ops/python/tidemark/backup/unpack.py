"""unpack.py: a data directory out of a run, and a private server on it, to read from.

The private server listens on loopback and on a socket of its own, takes no mail and keeps no search
index. Large files are links into the backup, if that is possible: they are never changed there.
The private server reads old message bodies from the object stores, and never writes to those.
"""
from __future__ import annotations

import argparse
import ctypes
import fcntl
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace
from typing import Any

from tidemark.admin import AdminError
from tidemark.backup import cold_stores
from tidemark.backup.session import Server
from tidemark.backup.vault import Content, Progress, Run, Share
from tidemark.backup.words import size_text, time_text
from tidemark.backup.writing import Writing
from tidemark.migrate.admin import Admin
from tidemark import progress as shown
from tidemark.messages import Trouble, say

UNCHANGED = (".sst", ".blob", ".bulk")  # files that a server reads, or removes
CHANGES = "changes"
TEMPORARY = "restore-"
ELSEWHERE = "/var/tmp"
ROOM_BYTES = 256 << 20  # that a server may write
START_SECONDS = 600
STOP_SECONDS = 60
PR_SET_PDEATHSIG = 1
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
    if later is None:
        return None
    found = share.run(later)
    return found if found.after == share.name_of(run.time) else None


def files_at(share: Share, run: Run, moment: float) -> tuple[dict[str, Content], int]:
    """The files that are needed for the moment, and the moment that can be had."""
    own = {name: content for name, content in run.files.items() if name != CHANGES}
    files = dict(own)
    later = later_changes(share, run) if moment > run.time else None
    if later is None:
        return files, run.time
    for name, content in later.files.items():
        if name == CHANGES or name.startswith("bulk/"):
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


def die_with_parent() -> None:
    """Else who was killed and begins again has somebody beside him who writes to the same files."""
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGTERM)


@contextmanager
def configured(data: str) -> Iterator[str]:
    """A configuration that names a data directory, and nothing else."""
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as config:
        json.dump({"data": data}, config)
        config.flush()
        yield config.name


def offline(program: str, data: str, *what: str) -> None:
    """Let the server's program do something to a data directory, and end."""
    with configured(data) as config:
        done = subprocess.run([program, "--config", config, *what], text=True,
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                              preexec_fn=die_with_parent)
    if done.returncode != 0:
        raise Trouble(done.stderr.strip())


# ---- a private server ----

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


def free_port() -> int:
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return int(s.getsockname()[1])


def as_if_alone(data: str, run: Run) -> None:
    """What was a node of a cluster runs without the others."""
    with open(os.path.join(data, "node"), "w", encoding="ascii") as f:
        f.write("format 1\ncluster %s\nnode %d\npartitions %d\n"
                % (run.cluster, run.node, run.partitions))


def cold_section(data: str, run: Run, live: Admin) -> dict[str, Any]:
    """The running server's settings take precedence, because a store may have moved since."""
    cold = cold_stores.stores_of_directory(data)
    cold_stores.warn_if_expired(cold, run)
    cold.stores.update(cold_stores.stores_of_server(live, run.cluster).stores)
    return cold.read_only_section()


def configure(folder: str, data: str, port: int, cold: dict[str, Any]) -> tuple[str, str]:
    """The configuration, and the admin socket that it names."""
    path, admin = (os.path.join(folder, name) for name in ("tidemarkd.yaml", "admin"))
    with open(path, "w", encoding="utf-8") as f:
        json.dump({"data": data, "imap": {"listen": "127.0.0.1:%d" % port}, "loops": 2,
                   "imaps": {"listen": []}, "lmtp": {"listen": []}, "search": {"index": False},
                   "standby": {"listen": []},
                   "admin": {"listen": [], "socket": admin}, "log": {"level": "warn"},
                   "erasure": {"deadline": "0"}, **({"cold": cold} if cold else {})}, f,
                  ensure_ascii=False)
    return path, admin


class DamagedPartitions(Trouble):
    """The private server runs, but refuses to serve some partitions."""


def wait_ready(here: Server, process: subprocess.Popen[bytes], log: str) -> None:
    end = time.monotonic() + START_SECONDS
    status: dict[str, Any] = {}
    while process.poll() is None and time.monotonic() < end and not status.get("stopped"):
        with suppress(Trouble):
            status = here.admin.get("/status")
        if status.get("ready"):
            return
        time.sleep(0.02)
    with open(log, encoding="utf-8", errors="replace") as f:
        lines = f.read().strip().splitlines() or ["its log is empty"]
    if status.get("stopped"):
        raise DamagedPartitions("some partitions are damaged: " + next(
            (line for line in lines if "level=error" in line), lines[-1]))
    raise Trouble("the temporary server that reads the data did not start: %s" % lines[-1])


def admit_logins(here: Server) -> None:
    """The data may be that of a site that a switch has retired. A site without a standby refuses
    the request, and any other failure shows at the first login."""
    with suppress(AdminError):
        here.admin.post("/standby/resume", {"force": True})


@contextmanager
def serving(program: str, data: str, cold: dict[str, Any], *options: str) -> Iterator[Server]:
    """A server on a data directory, for this process alone."""
    with tempfile.TemporaryDirectory(prefix="tidemark-") as folder:  # a socket's path is short
        port = free_port()
        config, admin = configure(folder, data, port, cold)
        here = Server(argparse.Namespace(admin=admin, token=None, insecure=True,
                                         server="127.0.0.1:%d" % port))
        log = os.path.join(folder, "log")
        with open(log, "wb") as f:
            process = subprocess.Popen([program, "--config", config, "--repair-names", *options],
                                       stdin=subprocess.DEVNULL, stdout=f, stderr=f,
                                       start_new_session=True, preexec_fn=die_with_parent)
        try:
            wait_ready(here, process, log)
            admit_logins(here)
            yield here
        finally:
            process.terminate()
            try:
                process.wait(STOP_SECONDS)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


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
        with serving(program, folder, cold_section(folder, wanted.run, live)) as here:
            yield here, reached
