"""adding.py: messages of one mailbox come here: those that can under the UIDs that they have there
(add), others under new ones (add_as_new)."""
from __future__ import annotations

from collections.abc import Callable, Set
from dataclasses import replace

from tidemark.migrate.copy_here import Copy
from tidemark.migrate.mail import Entry, Folder, Mailbox, Result, State, Store
from tidemark.migrate.putting import Putting, batches
from tidemark.migrate.tidemark import ORIGIN, UIDL, Notes, Tidemark
from tidemark.messages import counted

FAULTS_TOLD = 5

Progress = Callable[[int], None]  # so many more messages are here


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
        now = box.state
        known = before.uidnext if before.uidvalidity == now.uidvalidity else 1
        self.state = State(now.uidvalidity, max(known, max(self.entries, default=0) + 1),
                           now.highestmodseq, len(self.entries))
        self.quiet = before == self.state  # nothing has changed meanwhile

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


class Adding:
    def __init__(self, store: Store, target: Tidemark, result: Result, progress: Progress) -> None:
        self.store, self.target, self.result, self.progress = store, target, result, progress

    def problem(self, text: str) -> None:
        self.result.problems.append(text)

    def add(self, copies: Copies, folder: Folder, box: Mailbox, new: list[int], seen: Seen,
            validity: int) -> set[int]:
        """Those that are still there, and not here now."""
        uidls = uidls_of(box, validity) if copies.name == "INBOX" and new else {}
        putting, left = Putting(self.target, copies.name, self.result), set(new)
        for batch in batches(box.messages(new)):
            brought = putting.put(batch, seen.entries, uidls)
            if brought:
                copies.reach(State(seen.state.uidvalidity, max(brought) + 1, 0), brought)
            left -= brought
            self.progress(len(batch))
        return self.unread(folder, box, left - putting.impossible) | putting.impossible

    def unread(self, folder: Folder, box: Mailbox, left: set[int]) -> set[int]:
        """Those that did not come and are still there: most likely they were expunged meanwhile."""
        if left - box.faults.keys():
            left = left & self.store.open(folder).entries().keys()
        for uid in sorted(left)[:FAULTS_TOLD]:
            self.problem("%s: the source server cannot read the message with UID %d. Fix the "
                         "message on the source server, then copy it with --repair. %s"
                         % (folder.name, uid, box.faults.get(uid, "")))
        if len(left) > FAULTS_TOLD:
            self.problem("%s: the source server cannot read %s" % (folder.name, counted(
                len(left) - FAULTS_TOLD, "more message", "more messages")))
        return left

    def add_as_new(self, folder: Folder, box: Mailbox, seen: Seen, uids: list[int]) -> set[int]:
        """Likewise, above all UIDs that were given here."""
        name, left = folder.name, set(uids)
        uidls = uidls_of(box, 0) if name == "INBOX" and uids else {}
        putting = Putting(self.target, name, self.result)
        for batch in batches(box.messages(uids)):
            first = self.target.open(name).state.uidnext
            new = {first + i: m for i, m in enumerate(batch)}
            notes = {uid: {ORIGIN: "%d %d" % (seen.state.uidvalidity, m.uid),
                           **uidls.get(m.uid, {})} for uid, m in new.items()}
            # Without a mod-sequence of its own each gets a new one, and programs are told.
            entries = {uid: Entry(seen.entries[m.uid].flags, 0) for uid, m in new.items()}
            brought = putting.put([replace(m, uid=uid) for uid, m in new.items()], entries, notes)
            left -= {new[uid].uid for uid in brought | putting.impossible}
            self.progress(len(batch))
        came = len(uids) - len(left) - len(putting.impossible)
        if came:
            self.result.remarks.append("%s: %s" % (name, counted(
                came, "message got a new UID because its original UID was no longer available; "
                "clients will download it again",
                "messages got new UIDs because their original UIDs were no longer available; "
                "clients will download them again")))
        return self.unread(folder, box, left) | putting.impossible
