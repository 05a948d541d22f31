"""unfinished.py: builds a data directory in its subdirectory `unfinished`. No server starts while
that exists (server/main/installation.h), and an interrupted restore can always be repeated."""
from __future__ import annotations

import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager

from tidemark.backup.vault import sync_directory, take_lock, write_text
from tidemark.machine import read
from tidemark.messages import Trouble

UNFINISHED = "unfinished"
MOVING = "moving"  # in it: the names that are being moved up, of which `node` is the last


def clear(work: str) -> None:
    for entry in list(os.scandir(work)):
        if entry.is_dir(follow_symlinks=False):
            shutil.rmtree(entry.path)
        else:
            os.unlink(entry.path)


def move_up(work: str, path: str) -> None:
    names = sorted(os.listdir(work), key=lambda name: name == "node")
    write_text(os.path.join(work, MOVING), "\n".join(names))
    os.sync()
    for name in names:
        os.rename(os.path.join(work, name), os.path.join(path, name))
    sync_directory(path)


def undo_move(work: str, path: str) -> None:
    """Does nothing once the directory has an identity, because a server may have used it."""
    present = set(os.listdir(path))
    if "node" not in present:
        for name in present.intersection(read(os.path.join(work, MOVING)).split("\n")):
            os.rename(os.path.join(path, name), os.path.join(work, name))


def not_empty(path: str) -> Trouble:
    return Trouble("%s exists and is not empty; rename it first, for example to %s.old"
                   % (path, path.rstrip("/")))


@contextmanager
def exclusive(path: str) -> Iterator[None]:
    if os.path.exists(path) and not os.path.isdir(path):
        raise not_empty(path)
    os.makedirs(path, exist_ok=True)
    fd = os.open(path, os.O_RDONLY)
    try:
        take_lock(fd, True, "another restore into %s is running" % path)
        yield
    finally:
        os.close(fd)


@contextmanager
def whole_or_nothing(path: str) -> Iterator[str]:
    """Yields the directory whose files are moved to `path` when all are on the disk. After a
    failure it stays, empty, so that no server mistakes `path` for a new installation."""
    work = os.path.join(path, UNFINISHED)
    with exclusive(path):
        if os.path.islink(work):
            raise not_empty(path)
        undo_move(work, path)
        if set(os.listdir(path)) - {UNFINISHED, "lost+found"}:
            raise not_empty(path)
        os.makedirs(work, exist_ok=True)
        sync_directory(path)
        clear(work)
        try:
            yield work
        except BaseException:
            clear(work)
            raise
        move_up(work, path)
        shutil.rmtree(work)
        sync_directory(path)
