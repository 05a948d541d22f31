"""reading.py: messages of a server that cannot read all of them.

Dovecot ends the connection at a mail whose file it cannot open, or whose size is another than the
file's name says. Such a mail is asked for once more, alone, and then left out. It counts as damaged
only if the server can read another one right afterwards: else nothing is wrong with the mail, and
all that is left may still come.
"""
from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

from tidemark.migrate.mail import Message
from tidemark.imap import Lost, Refused

AT_ONCE = 200
WITNESSES = 3

Read = Callable[[list[int]], Iterator[Message]]


class Reading:
    """`read`: the messages with these UIDs, ascending, by one command. `again`: connects after a
    connection was lost, and may know more of why; or raises Lost. `faults` gets what could not be
    read, and why."""

    def __init__(self, read: Read, again: Callable[[], str], faults: dict[int, str]) -> None:
        self.read, self.again, self.faults = read, again, faults

    def all(self, uids: list[int], others: Iterable[int]) -> Iterator[Message]:
        """`others`: what else is in the mailbox."""
        left, witnesses = uids, list(others)[-WITNESSES:]
        while left:
            # One at a time: a server may mix the answers to several, and UIDs have to ascend.
            some, left = left[:AT_ONCE], left[AT_ONCE:]
            last = 0
            try:
                for message in self.read(some):
                    last = message.uid
                    yield message
            except (Refused, Lost) as e:
                self.go_on(e)
                after = [uid for uid in some if uid > last]
                yield from self.alone(after[:1], witnesses)
                left = after[1:] + left
            if last:
                witnesses = [last, *witnesses][:WITNESSES]

    def go_on(self, why: Refused | Lost) -> str:
        return (self.again() if isinstance(why, Lost) else "") or str(why)

    def alone(self, uids: list[int], witnesses: list[int]) -> Iterator[Message]:
        """One that the others stopped at, if there is one."""
        try:
            yield from self.read(uids) if uids else ()
        except (Refused, Lost) as e:
            why = self.go_on(e)
            if witnesses and not any(self.reads(uid) for uid in witnesses):
                raise Refused("UID %d" % uids[0],
                              "the source server currently cannot read any message: " + why) from e
            self.faults[uids[0]] = why

    def reads(self, uid: int) -> bool:
        try:
            return any(self.read([uid]))
        except (Refused, Lost) as e:
            self.go_on(e)
            return False
