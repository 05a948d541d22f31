"""adding.py: messages of one mailbox come here: those that can under the UIDs that they have there
(add), others under new ones (add_as_new)."""
from __future__ import annotations

from collections.abc import Callable, Set
from dataclasses import replace
from itertools import groupby

from tidemark.migrate.copy_here import Copy
from tidemark.migrate.fetching import pages
from tidemark.migrate.labels import Labels, with_identities
from tidemark.migrate.mail import Entry, Folder, Mailbox, Message, Result, State, Store
from tidemark.migrate.putting import BATCH_MESSAGES, Putting, batches
from tidemark.migrate.tidemark import ORIGIN, UIDL, Notes, Tidemark
from tidemark.messages import counted

FAULTS_TOLD = 5

Progress = Callable[[int], None]  # so many more messages are here
# Stores a batch, by COPY if the flag is set, and returns the source UIDs that have arrived.
Put = Callable[[list[Message], bool], set[int]]


class Copies:
    """Below `first` all messages here are copies. This is written down after each batch, when no
    other mail can get a UID below it any more: so it holds wherever the run is broken off."""

    def __init__(self, target: Tidemark, name: str, first: int, alone: bool) -> None:
        self.target, self.name, self.first = target, name, first
        self.alone = alone  # no other mail is here

    def reach(self, state: State, brought: Set[int]) -> None:
        """The next message to come here gets state.uidnext or more; `brought` are new."""
        if self.alone:
            found = self.target.since(self.name, self.first)
            self.alone = all(uid in brought or uid >= state.uidnext for uid in found)
        if self.alone:
            self.target.mark(self.name, state)
            self.first = max(self.first, state.uidnext)


class Seen:
    """A mailbox of the other server, as it was read once. `before`: what was said of it before it
    was opened. A server may count mail that it does not show yet, so UIDNEXT is that of before, or
    what follows from the messages."""

    def __init__(self, before: State, box: Mailbox) -> None:
        self.entries = box.entries()
        self.unlisted = box.unlisted
        now = box.state
        is_known = before.uidvalidity == now.uidvalidity and not self.unlisted
        uidnext = max(before.uidnext if is_known else 1, max(self.entries, default=0) + 1)
        self.state = State(now.uidvalidity, uidnext, now.highestmodseq, len(self.entries))
        self.quiet = before == self.state and not self.unlisted  # nothing has changed meanwhile

    def mark(self) -> State:
        """With HIGHESTMODSEQ the next run looks at it only if it has changed."""
        s = self.state
        return s if self.quiet else State(s.uidvalidity, s.uidnext, 0)


def uidls_of(box: Mailbox, validity: int) -> Notes:
    """POP3 UIDLs that are not those which messages have here by their UIDs and this UIDVALIDITY."""
    found = box.uidls()
    if validity != box.state.uidvalidity:
        found = {uid: "%08x%08x" % (uid, box.state.uidvalidity) for uid in box.uids} | found
    return {uid: {UIDL: uidl} for uid, uidl in found.items()}


def other_uidls(box: Mailbox, target: Tidemark, copy: Copy) -> dict[int, str]:
    """POP3 UIDLs that messages had there and have not here, by their UIDs here: programs would load
    them again."""
    validity = copy.box.state.uidvalidity
    wanted = {copy.moved.get(uid, uid): notes[UIDL]
              for uid, notes in uidls_of(box, validity).items() if uid in copy.entries}
    here = target.uidls(copy.name)
    return {uid: uidl for uid, uidl in wanted.items()
            if here.get(uid, "%08x%08x" % (uid, validity)) != uidl}


def unlisted_text(count: int) -> str:
    return ("the source server counts %s that it does not list; run the import again, and check "
            "the folder on that server if this persists" % counted(count, "message", "messages"))


class Adding:
    def __init__(self, store: Store, target: Tidemark, result: Result, progress: Progress) -> None:
        self.store, self.target, self.result, self.progress = store, target, result, progress
        self.tally, self.labels = result.tally, Labels(target, result)

    def problem(self, text: str) -> None:
        self.result.problems.append(text)

    def transfer(self, box: Mailbox, seen: Seen, uids: list[int], put: Put) -> set[int]:
        """Downloads the messages that no other folder here has. Returns those that are left."""
        left = set(uids)
        for is_here, group in groupby(uids, lambda uid: self.labels.has(seen.entries[uid])):
            stretch = list(group)
            for page in pages(stretch if is_here else [], BATCH_MESSAGES):
                copied = put([Message(uid, b"", "") for uid in page], True)
                left -= copied
                self.progress(len(copied))
                if len(copied) < len(page):
                    break
            for batch in batches(box.messages([uid for uid in stretch if uid in left])):
                left -= put(batch, False)
                self.progress(len(batch))
        return left

    def store_batch(self, putting: Putting, validity: int, batch: list[Message], by_copy: bool,
                    entries: dict[int, Entry], notes: Notes) -> set[int]:
        """All UIDs are those in Tidemark."""
        entries = {m.uid: entries[m.uid] for m in batch}
        if any(entry.identity for entry in entries.values()):
            self.labels.load()
        brought = (self.labels.copy(putting.name, validity, entries, notes) if by_copy
                   else putting.put(batch, entries, with_identities(entries, notes)))
        for uid in brought:
            self.labels.add(putting.name, uid, entries[uid].identity)
        return brought

    def add(self, copies: Copies, folder: Folder, box: Mailbox, new: list[int], seen: Seen,
            validity: int) -> set[int]:
        """Those that are still there, and not here now."""
        uidls = uidls_of(box, validity) if copies.name == "INBOX" and new else {}
        putting = Putting(self.target, copies.name, self.result)

        def put(batch: list[Message], by_copy: bool) -> set[int]:
            brought = self.store_batch(putting, validity, batch, by_copy, seen.entries, uidls)
            if brought:
                copies.reach(State(seen.state.uidvalidity, max(brought) + 1, 0), brought)
            return brought
        left = self.transfer(box, seen, new, put)
        return self.account_for(folder, box, putting, left - putting.impossible) | (
            putting.impossible)

    def account_for(self, folder: Folder, box: Mailbox, putting: Putting,
                    unread: set[int]) -> set[int]:
        """Reports what was not copied as it is. Returns the `unread` that the source still has."""
        gone = box.gone(sorted(unread)) if unread else set()
        left = unread - gone
        self.tally.expunged(folder.name, len(gone))
        self.tally.miss(folder.name, "unreadable", len(left))
        self.tally.miss(folder.name, "not_storable", len(putting.impossible))
        for uid in sorted(left)[:FAULTS_TOLD]:
            self.problem("%s: the source server cannot read the message with UID %d. Fix the "
                         "message on the source server, then copy it with --repair. %s"
                         % (folder.name, uid, box.faults.get(uid, "")))
        if len(left) > FAULTS_TOLD:
            self.problem("%s: the source server cannot read %s" % (folder.name, counted(
                len(left) - FAULTS_TOLD, "more message", "more messages")))
        if putting.notices:
            self.problem("%s: Exchange has returned only a notice instead of %s, first UID %d in "
                         "Tidemark. The notices were imported; save the originals with Outlook" % (
                             folder.name, counted(len(putting.notices), "message", "messages"),
                             putting.notices[0]))
        if putting.undated:
            self.result.remarks.append(
                "%s: the source server reports no valid date for %s, so the date in the header or "
                "the current time was used" % (folder.name,
                                               counted(putting.undated, "message", "messages")))
        return left

    def add_as_new(self, folder: Folder, box: Mailbox, seen: Seen, uids: list[int]) -> set[int]:
        """Likewise, above all UIDs that were given here."""
        name = folder.name
        uidls = uidls_of(box, 0) if name == "INBOX" and uids else {}
        putting, impossible = Putting(self.target, name, self.result), set[int]()

        def put(batch: list[Message], by_copy: bool) -> set[int]:
            state = self.target.open(name).state
            new = {state.uidnext + i: m for i, m in enumerate(batch)}
            notes = {uid: {ORIGIN: "%d %d" % (seen.state.uidvalidity, m.uid),
                           **uidls.get(m.uid, {})} for uid, m in new.items()}
            # Without a mod-sequence of its own each gets a new one, and programs are told.
            entries = {uid: replace(seen.entries[m.uid], modseq=0) for uid, m in new.items()}
            putting.impossible = set()
            brought = self.store_batch(putting, state.uidvalidity,
                                       [replace(m, uid=uid) for uid, m in new.items()], by_copy,
                                       entries, notes)
            impossible.update(new[uid].uid for uid in putting.impossible)
            return {new[uid].uid for uid in brought}
        left = self.transfer(box, seen, uids, put)
        putting.impossible = impossible
        if len(uids) > len(left) and not folder.is_rest:
            self.result.remarks.append("%s: %s" % (name, counted(
                len(uids) - len(left),
                "message got a new UID because its original UID was no longer available; "
                "clients will download it again",
                "messages got new UIDs because their original UIDs were no longer available; "
                "clients will download them again")))
        return self.account_for(folder, box, putting, left - impossible) | impossible
