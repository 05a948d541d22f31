"""reading.py: downloads messages in ascending order from a server that may send them in any order,
omit some, or fail.

A message that a later one has overtaken in Tidemark cannot get its UID any more, so none is passed
over lightly. It is requested again, alone, and counts as damaged only if the server can read
another message meanwhile. Otherwise the fault is the server's, and the rest of the folder waits.

Dovecot ends the connection at a message whose file it cannot open. Tidemark omits the messages
whose object store is unavailable, sends the others, and then refuses the command.
"""
from __future__ import annotations

import tempfile
from collections import deque
from collections.abc import Iterator
from dataclasses import replace
from itertools import count, islice
from typing import IO, Protocol

from tidemark.imap import Lost, Refused, Unreachable
from tidemark.messages import counted
from tidemark.migrate.fetching import pages
from tidemark.migrate.mail import Message
from tidemark.migrate.session import Session, is_throttling

AT_ONCE = 200
WITNESSES = 3
HELD_IN_MEMORY_BYTES = 64 << 20
NO_CONTENT = "the server returns no content for it"


def describe_faults(faults: dict[int, str]) -> str:
    """Returns a phrase that counts the unreadable messages and names the first, with its reason."""
    uid = min(faults)
    return "cannot read %s, first UID %d: %s" % (
        counted(len(faults), "message", "messages"), uid, faults[uid])


class Readable(Protocol):
    session: Session
    is_tidemark: bool
    uids: list[int]
    faults: dict[int, str]
    truncated: dict[int, str]

    def read(self, uids: list[int]) -> Iterator[Message]:
        """Yields what one command returns, each message once."""

    def gone(self, uids: list[int]) -> set[int]: ...

    def explain(self, why: Refused | Lost) -> str: ...


class Queue:
    """Puts messages in order. Those that arrive early wait in `spool`."""

    def __init__(self, uids: list[int], spool: IO[bytes]) -> None:
        self.order, self.spool = deque(uids), spool
        self.outstanding = set(uids)
        self.held: dict[int, tuple[Message, int, int]] = {}  # with offset and size of the body

    def put(self, message: Message) -> Iterator[Message]:
        if message.uid == self.order[0]:
            yield message
        else:
            self.held[message.uid] = (replace(message, body=b""), self.spool.seek(0, 2),
                                      self.spool.write(message.body))
        yield from self.settle({message.uid})

    def settle(self, uids: set[int]) -> Iterator[Message]:
        """Stops waiting for these UIDs, and yields the messages whose turn it then is."""
        self.outstanding -= uids
        while self.order and self.order[0] not in self.outstanding:
            if (held := self.held.pop(self.order.popleft(), None)) is not None:
                self.spool.seek(held[1])
                yield replace(held[0], body=self.spool.read(held[2]))


class Reading:
    def __init__(self, box: Readable, uids: list[int]) -> None:
        self.box, self.session, self.uids = box, box.session, uids
        wanted = set(uids)
        self.witnesses = list(islice((uid for uid in reversed(box.uids) if uid not in wanted),
                                     WITNESSES))
        if self.session.is_remote:
            self.witnesses += sorted({*uids[len(uids) // 2:][:1], *uids[-1:]})
        self.readable = 0  # the last message that has arrived

    def all(self) -> Iterator[Message]:
        for uid in self.uids:
            self.box.faults.pop(uid, None)
        for group in pages(self.uids, AT_ONCE):
            with tempfile.SpooledTemporaryFile(HELD_IN_MEMORY_BYTES) as spool:
                queue = Queue(group, spool)
                while queue.outstanding:
                    yield from self.request(queue)

    def request(self, queue: Queue) -> Iterator[Message]:
        """Sends one command for the outstanding messages, and deals with what it omits."""
        asked = sorted(queue.outstanding)[:self.session.limit]
        failure: Refused | Lost | None = None
        try:
            for message in self.box.read(asked):
                self.readable = message.uid
                self.session.progressed()
                yield from queue.put(message)
        except Unreachable:
            raise
        except (Refused, Lost) as e:
            if self.box.is_tidemark and isinstance(e, Lost):
                raise  # it cannot reconnect; the whole account is tried again
            failure = e
        yield from queue.settle({uid for uid in asked if uid in self.box.faults})
        missing = [uid for uid in asked if uid in queue.outstanding]
        if not missing or (failure is None and len(missing) < len(asked)):
            return
        if failure is None:
            gone = (self.box.gone(missing) if self.session.is_remote
                    else set(missing) - self.box.truncated.keys())
            yield from queue.settle(gone)
            missing = [uid for uid in missing if uid not in gone]
        elif self.session.is_remote and is_throttling(failure):
            self.session.wait_out(failure)
            return
        elif (self.box.is_tidemark and isinstance(failure, Refused)
              and failure.code == "UNAVAILABLE"):
            self.box.faults.update(dict.fromkeys(missing, str(failure)))
            yield from queue.settle(set(missing))
            return
        for uid in missing[:1]:
            single = self.insist(uid)
            yield from queue.settle({uid}) if single is None else queue.put(single)

    def attempt(self, uid: int) -> Message | str:
        """Returns the message, or the reason why it did not arrive."""
        while True:
            try:
                found = list(self.box.read([uid]))
                return found[0] if found else self.box.truncated.get(uid, NO_CONTENT)
            except Unreachable:
                raise
            except (Refused, Lost) as e:
                if self.box.is_tidemark and isinstance(e, Lost):
                    raise
                if not (self.session.is_remote and is_throttling(e)):
                    return self.box.explain(e)
                self.session.wait_out(e)

    def insist(self, uid: int) -> Message | None:
        """Returns None if the message is damaged or gone."""
        witnesses = [other for other in [self.readable, *self.witnesses] if other not in (0, uid)]
        has_failed_alone, failures = False, count()
        while isinstance(found := self.attempt(uid), str):
            if uid in self.box.faults or (found == NO_CONTENT and not self.session.is_remote):
                return None
            if self.session.is_remote and self.box.gone([uid]):
                return None
            is_truncated = uid in self.box.truncated
            others_work = any(isinstance(self.attempt(other), Message) for other in witnesses)
            # The server may have recovered between the two requests, so one failure is no proof.
            if (others_work and has_failed_alone) or not self.session.pause(next(failures)):
                if witnesses and not others_work and not is_truncated:
                    code = "[UNAVAILABLE] " if self.session.is_remote else ""  # many.py retries
                    raise Refused("UID %d" % uid, code + "the source server currently cannot read "
                                                         "any message: " + found)
                self.box.faults[uid] = found
                return None
            has_failed_alone = others_work
        self.session.progressed()
        return found
