"""large_fill.py: the mail of `bench large`, and the directory that keeps it between runs.

Each account has the same number of messages in its INBOX, with the UIDs from 1. No file records the
progress: the fill asks the server for each mailbox, compares samples, and appends what is missing.
The measurements deliver further messages, which follow these."""
from __future__ import annotations

import contextlib
import os
import random
import tempfile
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from tidemark.admin import Refused
from tidemark.imap import Imap
from tidemark.progress import Progress
from tidemark.waiting import take_lock

from . import client, mail
from .cold_node import disk_bytes
from .large_node import LargeNode
from .tool import Failed
from .upkeep import NODE_BYTES, require_space

FOLDER, MARKER = "tidemark-large", "created-by-bench-large"
CLIENTS = 4
SCRATCH_FACTOR = 1.5  # a backup, a standby or a rebuild, relative to the node


@dataclass(frozen=True)
class Kind:
    name: str
    generate: Callable[[int], bytes]
    message_bytes: int
    disk_bytes: int  # of a message, at most
    per_mailbox: int
    per_append: int
    operations: int  # of each measurement


SMALL = Kind("small", mail.small, mail.SMALL_BYTES, 1200, 1000, 1000, 2000)
MIXED = Kind("mixed", mail.mixed, mail.MEAN_BYTES, 80_000, 128, 32, 320)


@dataclass(frozen=True)
class Fill:
    kind: Kind
    mailboxes: int

    @property
    def messages(self) -> int:
        return self.mailboxes * self.kind.per_mailbox

    @property
    def name(self) -> str:
        return "%s-%d" % (self.kind.name, self.messages)

    def message(self, account: int, uid: int) -> bytes:
        return self.kind.generate((account - 1) * self.kind.per_mailbox + uid - 1)

    def compare(self, imap: Imap, account: int, *uids: int) -> None:
        client.compare(imap, {uid: self.message(account, uid) for uid in uids})

    def count_stored(self, imap: Imap, account: int) -> int:
        """Returns how many of its messages the mailbox has. They must have no gap."""
        exists = client.select(imap)
        stored = min(exists, self.kind.per_mailbox)
        if stored:
            if imap.ask("FETCH %d (UID)" % stored) != [b"%d FETCH (UID %d)" % (stored, stored)]:
                raise client.Wrong("%s: messages are missing before UID %d" % (imap.what, stored))
            self.compare(imap, account, 1, random.randint(1, stored), stored)
        return stored

    def complete_mailbox(self, node: LargeNode, account: int) -> int:
        """Returns the number of messages that it has appended."""
        try:
            node.admin.post("/accounts", {"name": node.name_of(account), "password": node.password})
        except Refused as e:
            if e.status != 409:  # it exists
                raise
        with client.session(node.nodes[0], account) as imap:
            missing = range(self.count_stored(imap, account) + 1, self.kind.per_mailbox + 1)
            imap.ask("UNSELECT")
            for at in range(0, len(missing), self.kind.per_append):
                client.append(imap, [self.message(account, uid)
                                     for uid in missing[at:at + self.kind.per_append]])
            if missing and self.count_stored(imap, account) != self.kind.per_mailbox:
                raise client.Wrong("%s: appended messages are missing" % imap.what)
        return len(missing)

    def complete(self, node: LargeNode) -> int:
        """Returns the number of messages that it has appended."""
        self.kind.generate(0)  # prepares the generator once, instead of in each thread
        appended, pool = 0, ThreadPoolExecutor(CLIENTS)
        try:
            with Progress("filling and verifying " + self.name, self.mailboxes) as progress:
                for count in pool.map(lambda account: self.complete_mailbox(node, account),
                                      range(1, self.mailboxes + 1)):
                    appended += count
                    progress.add(1)
        finally:
            pool.shutdown(wait=False, cancel_futures=True)
        return appended


def check_space(parent: str, fills: list[Fill], needs_scratch: bool) -> None:
    """What earlier runs have stored counts as available."""
    sizes = [NODE_BYTES + fill.messages * fill.kind.disk_bytes for fill in fills]
    needed = needs_scratch * SCRATCH_FACTOR * max(sizes) + sum(
        max(size - disk_bytes(os.path.join(parent, FOLDER, fill.name)), 0)
        for fill, size in zip(fills, sizes))
    require_space(parent, needed)


@contextlib.contextmanager
def own_folder(parent: str) -> Iterator[str]:
    """Yields the benchmark's directory, which never exists without its marker, and locks it."""
    folder = os.path.join(parent, FOLDER)
    marker = os.path.join(folder, MARKER)
    if not os.path.lexists(folder):
        new = tempfile.mkdtemp(prefix=FOLDER + "-", dir=parent)
        open(os.path.join(new, MARKER), "x").close()
        os.rename(new, folder)
    if os.lstat(folder).st_uid != os.geteuid() or not os.path.isfile(marker):
        raise Failed("%s was not created by this command and user; choose another --data" % folder)
    with open(marker) as lock:
        if not take_lock(lock, 0):
            raise Failed("another run uses " + folder)
        yield folder
