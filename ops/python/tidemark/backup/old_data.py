"""old_data.py: a private server on a copy of a data directory that no node uses any longer."""
from __future__ import annotations

import fcntl
import os
import re
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress

from tidemark.backup.cold_stores import stores_of_directory
from tidemark.backup.private_server import cold_section, offline, serving
from tidemark.backup.session import Server
from tidemark.backup.unpack import ROOM_BYTES, UNCHANGED, claimed, remove_unclaimed
from tidemark.backup.words import size_text
from tidemark.machine import data_says
from tidemark.messages import Trouble, say
from tidemark.migrate.admin import Admin
from tidemark.progress import Progress

TEMPORARY = "tidemark-rescue-"
ITEM = re.compile(r"\d+-(discarded|replaced)(-p\d+)?")  # see storage/kv/aside.h
# The entries that hold no mail of the directory itself, or that give it a role.
OMITTED = ("aside", "copy", "lock", "lost+found", "reserve", "standby", "words", TEMPORARY)


def items_in(aside: str) -> list[str]:
    return [os.path.join(aside, name) for name in sorted(os.listdir(aside)) if ITEM.fullmatch(name)]


def data_of(item: str) -> str:
    """Returns the item's data directory. That of a single partition is one level down."""
    return os.path.join(item, "data") if os.path.isdir(os.path.join(item, "data")) else item


def data_directories(path: str) -> list[str]:
    """Returns the data directories at `path`, including those that a node has set aside there."""
    data = data_of(path)
    if os.path.isfile(os.path.join(data, "node")):
        aside = os.path.join(data, "aside")
        return [data, *map(data_of, items_in(aside) if os.path.isdir(aside) else [])]
    if ITEM.fullmatch(os.path.basename(path)):  # A store that was replaced has no identity.
        return [data]
    if items := items_in(path):
        return list(map(data_of, items))
    raise Trouble("%s is no data directory, because it lacks the file `node`, and it has no items "
                  "that were set aside" % path)


@contextmanager
def locked(data: str) -> Iterator[None]:
    """Keeps servers from starting on the directory."""
    with ExitStack() as stack:
        try:
            lock = stack.enter_context(open(os.path.join(data, "lock"), "rb"))
            fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except FileNotFoundError:
            pass  # No server has run in this copy.
        except BlockingIOError:
            raise Trouble("a server is using it. Stop that server, or pass only its directory "
                          "aside/") from None
        yield


def link_files(data: str, to: str, names: list[str]) -> Iterator[tuple[str, str]]:
    """Links the files that a server never changes, and yields both paths of each other file."""
    for name in names:
        source, target = os.path.join(data, name), os.path.join(to, name)
        if os.path.isdir(source):
            os.mkdir(target)
            yield from link_files(source, target, os.listdir(source))
        elif os.path.isfile(source):
            with suppress(OSError):  # It is in another file system.
                if name.endswith(UNCHANGED):
                    os.link(source, target)
                    continue
            yield source, target


def copy_data(data: str, to: str) -> None:
    names = [name for name in os.listdir(data) if not name.startswith(OMITTED)]
    pairs = list(link_files(data, to, names))
    if "node" not in names:  # A store that was rebuilt has only its own files in aside/.
        pairs.append((os.path.normpath(os.path.join(data, "../../node")), os.path.join(to, "node")))
    size = sum(os.path.getsize(source) for source, _ in pairs)
    if shutil.disk_usage(to).free < size + ROOM_BYTES:
        raise Trouble("its temporary copy needs %s in %s; choose another place with --work"
                      % (size_text(size + ROOM_BYTES), os.path.dirname(to)))
    with Progress("copying", size, size_text) as progress:
        for source, target in pairs:
            shutil.copyfile(source, target)
            progress.add(os.path.getsize(target))


@contextmanager
def opened(program: str, data: str, work: str, live: Admin, *options: str) -> Iterator[Server]:
    """Yields a server with the mail of `data`, whose copy is in `work`. `live` is the running
    server, which knows where the object stores are now. `options` are those of tidemarkd."""
    remove_unclaimed(work, TEMPORARY)
    with locked(data), claimed(tempfile.mkdtemp(prefix=TEMPORARY, dir=work)) as copy:
        say("its temporary copy is in %s; if this command is killed, delete that" % copy)
        copy_data(data, copy)
        cold = cold_section(stores_of_directory(copy), data_says(copy, "cluster"), live)
        offline(program, copy, "--restored", "--whole")
        with serving(program, copy, cold, *options) as server:
            yield server
