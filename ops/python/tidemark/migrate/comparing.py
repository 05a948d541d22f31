"""comparing.py: compares the contents of an account's messages with few downloads, because Gmail
allows only 2,500 MB a day.

A message in Gmail never changes, and has one identity under all its labels. So its first comparison
decides for all equal copies. Each folder in Tidemark records which copies were found equal, and the
next run resumes there, until a check has succeeded. Other sources are always compared in full.
"""
from __future__ import annotations

import hashlib
from bisect import bisect_left, bisect_right
from contextlib import suppress
from itertools import groupby

from tidemark.imap import Lost, Refused
from tidemark.messages import counted
from tidemark.migrate.contents import Difference, Fingerprint, Key, fingerprints, verdicts
from tidemark.migrate.copy_here import Copy
from tidemark.migrate.mail import Entry, Mailbox, Result
from tidemark.migrate.tidemark import MARK, Tidemark

CHECKED = MARK + "/checked"  # on a mailbox: Checkpoint.scope, and ranges of UIDs in Tidemark
RANGES_MAX = 100  # All annotations of an account share one limit.
SAVE_EVERY = 200  # messages


class Checkpoint:
    """The copies in one folder that equal their originals. A range may span unused UIDs, because
    those are never assigned later."""

    def __init__(self, target: Tidemark, copy: Copy, source: str) -> None:
        self.target, self.name, self.uids = target, copy.name, copy.box.uids
        self.scope = hashlib.sha256(ascii((source, copy.box.state.uidvalidity)).encode()
                                    ).hexdigest()[:16]
        scope, *ranges = target.entry(CHECKED, self.name).split(" ")
        self.equal: set[int] = set()
        for first, last in (map(int, text.split(":")) for text in ranges if scope == self.scope):
            self.equal.update(self.uids[bisect_left(self.uids, first):
                                        bisect_right(self.uids, last)])
        self.saved = len(self.equal)

    def add(self, uid: int) -> None:
        self.equal.add(uid)
        if len(self.equal) - self.saved >= SAVE_EVERY:
            self.save()

    def save(self) -> None:
        """A refusal, as on a full disk, only costs downloads in the next run."""
        if len(self.equal) == self.saved:
            return
        runs = [list(run) for is_equal, run in groupby(self.uids, self.equal.__contains__)
                if is_equal]
        longest = sorted(runs, key=len, reverse=True)[:RANGES_MAX]
        self.saved = len(self.equal)
        with suppress(Refused):
            self.target.annotate(CHECKED, " ".join(
                [self.scope, *("%d:%d" % (run[0], run[-1]) for run in longest)]), self.name)


class Comparing:
    """`source` names the server and the login."""

    def __init__(self, target: Tidemark, source: str) -> None:
        self.target, self.source = target, source
        self.known: dict[tuple[int, Key], Difference | None] = {}  # by identity and copy
        self.folders: list[str] = []  # that have a checkpoint
        self.resumed = 0  # copies that an earlier run has compared

    def differences(self, there: Mailbox, entries: dict[int, Entry], copy: Copy,
                    both: list[int]) -> tuple[dict[int, Difference], set[int]]:
        """Returns the messages that differ and those that were not compared, by their source UIDs.
        The copy must be the open folder in Tidemark."""
        copies = fingerprints(copy, both)
        keys = {uid: (entries[uid].identity, copies[uid].key) for uid in copies
                if entries[uid].identity}
        if keys:
            done = self.resume(there, copy, copies, keys, both)
        else:
            done = dict(verdicts(there, copies, both))
        return ({uid: found for uid, found in sorted(done.items()) if found is not None},
                set(both) - done.keys())

    def resume(self, there: Mailbox, copy: Copy, copies: dict[int, Fingerprint],
               keys: dict[int, tuple[int, Key]], both: list[int]) -> dict[int, Difference | None]:
        checkpoint = Checkpoint(self.target, copy, "%s %d" % (self.source, there.state.uidvalidity))
        self.folders.append(copy.name)
        earlier = [key for uid, key in keys.items() if copy.moved.get(uid, uid) in checkpoint.equal]
        self.known.update(dict.fromkeys(earlier))
        self.resumed += len(earlier)
        done = {uid: self.known[key] for uid, key in keys.items() if key in self.known}
        checkpoint.equal.update(copy.here(uid for uid in done if done[uid] is None))
        try:
            for uid, found in verdicts(there, copies, [uid for uid in both if uid not in done]):
                done[uid] = found
                if uid in keys:
                    self.known[keys[uid]] = found
                if uid in keys and found is None:
                    checkpoint.add(copy.moved.get(uid, uid))
        finally:
            with suppress(Lost, OSError):
                checkpoint.save()
        return done

    def report(self, result: Result) -> None:
        if self.resumed:
            result.remarks.append("%s not downloaded again, because an earlier run found no "
                                  "difference" % counted(self.resumed, "message was",
                                                         "messages were"))

    def forget(self) -> None:
        """Lets the next check compare everything."""
        for name in self.folders:
            with suppress(Refused):
                self.target.annotate(CHECKED, "", name)
