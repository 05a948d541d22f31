"""listing.py: lists the messages of an open folder, and reconciles the result with EXISTS.

A tagged OK does not mean that a listing is complete: a server may cut it off at a limit (RFC 9738),
or omit messages without a word. Every sequence number up to EXISTS must be accounted for.
"""
from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress

from tidemark.imap import Refused, set_text
from tidemark.migrate.fetching import Items, by_uid, events, pages, searched
from tidemark.migrate.mail import Entry
from tidemark.migrate.session import Session, is_temporary
from tidemark.migrate.values import flags_of, modseq_of, number_of

PAGE = 500  # numbers in one command, which then stays below 8 KB (RFC 7162, 4)
FRUITLESS_PAGES_MAX = 3  # in a row; each may have cost a pause


class Listing:
    """`exists` is the number of messages when the folder was opened, and `items` names what to
    fetch in addition to UID and FLAGS."""

    def __init__(self, session: Session, exists: int, items: list[str]) -> None:
        self.session, self.items = session, ["UID", "FLAGS", *items]
        self.entries: dict[int, Entry] = {}
        self.refusal: Refused | None = None  # the last one
        self.restart(exists)

    def restart(self, exists: int) -> None:
        """Forgets everything, because the sequence numbers have changed."""
        self.entries.clear()
        self.uids = [0] * exists  # by sequence number; 0 while unknown
        self.due = exists         # how many of them must be listed; later ones have just arrived

    def unlisted(self) -> int:
        return max(0, self.due - len(self.entries))

    def take(self, answers: Iterable[bytes]) -> None:
        for kind, number, items in events(answers, set(self.items)):
            is_valid = 0 < number <= len(self.uids)
            if kind == "EXISTS":
                self.uids += [0] * (number - len(self.uids))
            elif kind == "EXPUNGE" and is_valid:
                self.entries.pop(self.uids.pop(number - 1), None)
                self.due -= number <= self.due
            elif uid := number_of(items.get("UID")):
                self.add(uid, items)
                if is_valid:
                    self.uids[number - 1] = uid
                    self.due = max(self.due, number)

    def add(self, uid: int, items: Items) -> None:
        known = self.entries.get(uid)
        if "FLAGS" in items or known is None:
            identity = number_of(items.get("X-GM-MSGID")) or (known.identity if known else 0)
            self.entries[uid] = Entry(flags_of(items.get("FLAGS")), modseq_of(items.get("MODSEQ")),
                                      identity, has_flags="FLAGS" in items)

    def run(self, command: str) -> None:
        """Takes whatever the command returns, even if it then fails."""
        try:
            self.session.retry(lambda: self.take(self.session.answers(command)))
        except Refused as e:
            self.refusal = e

    def fetch(self, command: str, numbers: str) -> None:
        self.run("%s %s (%s)" % (command, numbers, " ".join(self.items)))

    def fetch_pages(self, command: str, numbers: list[int]) -> None:
        fruitless = 0
        for page in pages(numbers, min(PAGE, self.session.limit)):
            before, refusal = len(self.entries), self.refusal
            self.fetch(command, set_text(page))
            has_failed = self.refusal is not refusal and len(self.entries) == before
            fruitless = fruitless + 1 if has_failed else 0
            if fruitless == FRUITLESS_PAGES_MAX:
                return

    def list_all(self) -> None:
        if 0 < self.due <= self.session.limit:
            self.fetch("UID FETCH", "1:*")

    def gaps(self) -> list[int]:
        return [number for number, uid in enumerate(self.uids[:self.due], 1)
                if uid not in self.entries or not self.entries[uid].has_flags]

    def fill_gaps(self) -> None:
        """Fetches by sequence number, which a server cannot change meanwhile (RFC 3501, 7.4.1)."""
        left = self.gaps()
        while left:
            limit = self.session.limit
            self.fetch_pages("FETCH", left)
            before, left = len(left), self.gaps()
            if len(left) >= before and self.session.limit == limit:
                break

    def complete(self) -> None:
        """Tries all ways to find the messages that list_all() has omitted."""
        self.fill_gaps()
        if self.unlisted():
            self.run("NOOP")  # reports the expunges
        if self.unlisted():
            hidden = sorted((search_all(self.session, len(self.uids)) or set()) - set(self.entries))
            self.fetch_pages("UID FETCH", hidden)
            for uid in hidden:
                self.add(uid, {})


def search_all(session: Session, exists: int) -> set[int] | None:
    """Returns all UIDs according to SEARCH, or None if the server refuses it."""
    found: set[int] = set()
    limit = session.limit
    keys = ["ALL"] if exists <= limit else [
        "%d:%d" % (first, min(first + limit - 1, exists)) for first in range(1, exists + 1, limit)]
    with suppress(Refused):
        for key in keys:
            found |= searched(session.ask("UID SEARCH " + key))
        if session.limit == limit:
            return found
    return None if session.limit == limit else search_all(session, exists)


def confirm_gone(session: Session, uids: list[int], present: list[int]) -> set[int]:
    """Returns the UIDs that neither FETCH nor SEARCH finds when asked for them. An answer counts
    only if it has one of the messages that are known to be `present`."""
    controls = sorted({present[0], present[len(present) // 2], present[-1]}) if present else []
    gone: set[int] = set()
    for page in pages(uids, max(1, min(PAGE, session.limit - len(controls)))):
        asked, results = set_text(sorted({*page, *controls})), []
        for command in ("UID FETCH %s (UID)", "UID SEARCH UID %s"):
            try:
                answers = session.ask(command % asked)
            except Refused as e:
                if is_temporary(e) and not controls:  # the other command's silence proves nothing
                    return gone
                continue
            results.append(searched(answers) | {uid for uid, _ in by_uid(answers, set())})
        if any(not controls or found.intersection(controls) for found in results):
            gone |= set(page).difference(*results)
    return gone
