"""contents.py: compares the contents of messages with those of their copies."""
from __future__ import annotations

import hashlib
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from tidemark.migrate.copy_here import Copy
from tidemark.migrate.mail import Mailbox, Message, timestamp
from tidemark.migrate.sizes import is_failure_notice

Key = tuple[bytes, int]  # digest and date


def digest(body: bytes) -> bytes:
    return hashlib.sha256(body).digest()


def key(m: Message) -> Key:
    return digest(m.body), timestamp(m.date) if m.has_date else 0


@dataclass
class Difference:
    original: Key
    is_date_only: bool
    is_contained: bool  # the copy has nothing that the original lacks


class Fingerprint(NamedTuple):
    key: Key
    length: int
    is_notice: bool  # of a failure, instead of the message


def fingerprints(copy: Copy, uids: list[int]) -> dict[int, Fingerprint]:
    """Reads the copies, which must be in the open folder in Tidemark. All UIDs are the source's."""
    origins = {copy.moved.get(uid, uid): uid for uid in uids}
    return {origins[m.uid]: Fingerprint(key(m), len(m.body), is_failure_notice(m.body))
            for m in copy.box.messages(sorted(origins))}


def verdicts(there: Mailbox, copies: dict[int, Fingerprint],
             uids: list[int]) -> Iterator[tuple[int, Difference | None]]:
    """Downloads the originals, and yields those that it could compare. None means equal."""
    for m in there.messages(uids):
        if m.uid not in copies:
            continue
        (sha, date), length, is_worthless = copies[m.uid]
        original = key(m)
        if is_failure_notice(m.body) and not is_worthless:  # the copy is better than the original
            continue
        is_equal = original == (sha, date if m.has_date else 0)
        yield m.uid, None if is_equal else Difference(
            original, original[0] == sha, is_worthless or digest(m.body[:length]) == sha)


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
