"""reading.py: messages of a server that cannot read all of them.

Dovecot ends the connection at a mail whose file it cannot open, or whose size is another than the
file's name says. Such a mail is asked for once more, alone, and then left out. It counts as damaged
only if the server can read another one right afterwards: else nothing is wrong with the mail, and
all that is left may still come.

A server may also leave messages out, answer the others, and then refuse the command. Tidemark does
that with messages whose object store is unavailable.
"""
from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

from tidemark.migrate.mail import Message
from tidemark.imap import Lost, Refused
from tidemark.messages import counted

AT_ONCE = 200
WITNESSES = 3

Read = Callable[[list[int]], Iterator[Message]]


def describe_faults(faults: dict[int, str]) -> str:
    """Returns a phrase that counts the unreadable messages and names the first, with its reason."""
    uid = min(faults)
    return "cannot read %s, first UID %d: %s" % (
        counted(len(faults), "message", "messages"), uid, faults[uid])


class Reading:
    """`read`: the messages with these UIDs, ascending, by one command. `again`: connects after a
    connection was lost, and may know more of why; or raises Lost. `faults` gets what could not be
    read, and why. `is_tidemark`: before an UNAVAILABLE, the server has sent all that it can."""

    def __init__(self, read: Read, again: Callable[[], str], faults: dict[int, str],
                 is_tidemark: bool = False) -> None:
        self.read, self.again, self.faults = read, again, faults
        self.is_tidemark = is_tidemark

    def all(self, uids: list[int], others: Iterable[int]) -> Iterator[Message]:
        """`others`: what else is in the mailbox."""
        left, witnesses = uids, list(others)[-WITNESSES:]
        while left:
            # One at a time: a server may mix the answers to several, and UIDs have to ascend.
            some, left = left[:AT_ONCE], left[AT_ONCE:]
            last, missing = 0, set(some)
            try:
                for message in self.read(some):
                    last = message.uid
                    missing.discard(last)
                    self.faults.pop(last, None)
                    yield message
            except (Refused, Lost) as e:
                why = self.go_on(e)
                is_final = self.is_tidemark and isinstance(e, Refused) and e.code == "UNAVAILABLE"
                after = [uid for uid in some if uid > last and not is_final]
                for uid in sorted(missing.difference(after)) if isinstance(e, Refused) else ():
                    self.faults.setdefault(uid, why)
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
