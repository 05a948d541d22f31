"""putting.py: messages go into a mailbox here, in order.

A mailbox hands out ascending UIDs, so a message that others have overtaken cannot get its own any
more. Only what can never be here is passed over. Any other refusal may end: the disk gets room, the
leader comes back, a limit is raised. It ends the mailbox's turn before the message, and the next
run goes on there.
"""
from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from tidemark.migrate.mail import Entry, Message, Result
from tidemark.migrate.sizes import is_failure_notice
from tidemark.migrate.tidemark import IDENTITY, ORIGIN, Notes, Tidemark
from tidemark.imap import Refused

BATCH_MESSAGES = 200
BATCH_BYTES = 4 << 20
LARGEST_BYTES = 1 << 30  # MESSAGE_MAX_BYTES: no operator can allow more
OF_MESSAGES = ("TOOBIG", "LIMIT", "ANNOTATE")  # codes that speak of some message

WHAT_TO_DO = {
    "UNAVAILABLE": "fix this problem, then run the same command again",
    "TOOBIG": "raise limits.message-size, then run the same command again",
    "OVERQUOTA": "raise the account's quota, then run the same command again",
    "ALREADYEXISTS": "other mail is arriving in this folder in Tidemark; stop those deliveries, "
                     "then run the same command again",
}


def advised(e: Refused) -> str:
    """What was refused, and what to do."""
    return e.text + ("; " + WHAT_TO_DO[e.code] if e.code in WHAT_TO_DO else "")


def batches(messages: Iterator[Message]) -> Iterator[list[Message]]:
    batch: list[Message] = []
    size = 0
    for m in messages:
        if batch and (len(batch) == BATCH_MESSAGES or size + len(m.body) > BATCH_BYTES):
            yield batch
            batch, size = [], 0
        batch.append(m)
        size += len(m.body)
    if batch:
        yield batch


class Putting:
    """Into the mailbox `name`."""

    def __init__(self, target: Tidemark, name: str, result: Result) -> None:
        self.target, self.name, self.result = target, name, result
        self.impossible: set[int] = set()
        self.undated = 0
        self.notices: list[int] = []

    def put(self, batch: list[Message], entries: dict[int, Entry], notes: Notes) -> set[int]:
        """The UIDs of all but those that never can be here, which are found by halves. Refused:
        from one message on they have to wait; what is before it is here."""
        try:
            self.target.append(self.name, batch, entries, notes)
        except Refused as e:
            if not e.bad and e.code not in OF_MESSAGES:
                raise
            if len(batch) == 1:
                return self.put_plain(batch[0], entries[batch[0].uid], notes, e)
            middle = len(batch) // 2
            first = self.put(batch[:middle], entries, notes)
            return first | self.put(batch[middle:], entries, notes)
        self.count(batch)
        return {m.uid for m in batch}

    def put_plain(self, m: Message, entry: Entry, notes: Notes, why: Refused) -> set[int]:
        """Rather without its keywords and POP3 UIDL than not at all."""
        system = frozenset(f for f in entry.flags if f.startswith("\\"))
        origin = {key: value for key, value in notes.get(m.uid, {}).items()
                  if key in (ORIGIN, IDENTITY)}
        what = "%s: message with UID %d, %d bytes" % (self.name, m.uid, len(m.body))
        if why.code != "TOOBIG" and (system != entry.flags or m.uid in notes):
            try:
                self.target.append(self.name, [m], {m.uid: replace(entry, flags=system)},
                                   {m.uid: origin} if origin else {})
                self.count([m])
                self.result.remarks.append("%s: copied without its keywords: %s"
                                           % (what, why.text))
                return {m.uid}
            except Refused as e:
                why = e
        if not why.bad and len(m.body) <= LARGEST_BYTES:
            raise Refused(what, "[%s] the message with UID %d (%d bytes) and all later messages "
                                "were not copied yet: %s"
                          % (why.code, m.uid, len(m.body), why.text))
        self.impossible.add(m.uid)
        self.result.problems.append("%s: Tidemark cannot store this message: %s. The message "
                                    "remains only on the source server"
                                    % (what, why.text))
        return set()

    def count(self, batch: list[Message]) -> None:
        self.result.added += len(batch)
        self.undated += sum(not m.has_date for m in batch)
        self.notices += [m.uid for m in batch if is_failure_notice(m.body)]
        self.result.bytes += sum(len(m.body) for m in batch)
