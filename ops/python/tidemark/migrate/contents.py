"""contents.py: compares the contents of messages with those of their copies."""
from __future__ import annotations

import hashlib
from dataclasses import dataclass

from tidemark.migrate.copy_here import Copy
from tidemark.migrate.mail import Mailbox, Message, timestamp
from tidemark.migrate.sizes import is_failure_notice


def digest(body: bytes) -> bytes:
    return hashlib.sha256(body).digest()


def key(m: Message) -> tuple[bytes, int]:
    return digest(m.body), timestamp(m.date) if m.has_date else 0


@dataclass
class Difference:
    original: tuple[bytes, int]  # its key()
    is_date_only: bool
    is_contained: bool           # the copy has nothing that the original lacks


def differences(there: Mailbox, copy: Copy,
                both: list[int]) -> tuple[dict[int, Difference], set[int]]:
    """Returns the messages that differ and those that were not compared, by their source UIDs. The
    copy must be the open folder in Tidemark."""
    found, uncompared = {}, set(both)
    copies = {m.uid: (key(m), len(m.body), is_failure_notice(m.body))
              for m in copy.box.messages(copy.here(both))}
    for m in there.messages(both):
        if (known := copies.get(copy.moved.get(m.uid, m.uid))) is None:
            continue
        uncompared.discard(m.uid)
        (sha, date), length, is_worthless = known
        original = key(m)
        if is_failure_notice(m.body) and not is_worthless:  # the copy is better than the original
            uncompared.add(m.uid)
        elif original != (sha, date if m.has_date else 0):
            found[m.uid] = Difference(original, original[0] == sha,
                                      is_worthless or digest(m.body[:length]) == sha)
    return found, uncompared


def doubt_about_successor(there: Mailbox, here: Mailbox, copies: list[int]) -> str:
    """Returns why a folder with a new UIDVALIDITY cannot replace the copies, or "".

    The source cannot be asked for their UIDs any more, and a new UIDVALIDITY also results from
    lost storage, or from importing the wrong account. Only the contents show that it is the same
    folder, and that it can be downloaded again."""
    uids = sorted(there.entries())
    offered = {digest(m.body) for m in there.messages(uids)}
    if there.unlisted or there.faults:
        return "the source does not return %d of its messages" % (there.unlisted
                                                                  + len(there.faults))
    absent = len(copies) - sum(digest(m.body) in offered for m in here.messages(copies))
    if 2 * absent > len(copies):
        return "it lacks %d of the %d messages that were imported" % (absent, len(copies))
    return ""
