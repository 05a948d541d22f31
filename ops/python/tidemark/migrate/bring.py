"""bring.py: makes an account of Tidemark a copy of one on another server.

Both sides are compared and the differences made up for, so it can be broken off and repeated at any
time, and each run takes what has changed since the last one: new, expunged and changed messages,
renamed and deleted mailboxes. A mailbox that has not changed costs one line.

A copy is removed only if the source confirms that its original is gone, and only after all folders
have got their new messages, because the original may have been moved. A folder with a new
UIDVALIDITY replaces its copy only after its contents have shown that it is the same folder. Nothing
is removed while the source hides mail (hidden_mail.py).

What has come to Tidemark in another way is never removed: it is a problem that the report names.
Copies are the messages below a UID that is kept with the mailbox (Copies); of later ones the date
tells, and what has no message with its UID there is none.

Mail comes to the other server all the time. UIDNEXT here is never above a message there that was
not seen, or that could not come yet: it could not get its UID any more.
"""
from __future__ import annotations

from collections.abc import Callable, Set
from dataclasses import replace

from tidemark.migrate.adding import Adding, Copies, Progress, Seen, unlisted_text
from tidemark.migrate.contents import doubt_about_successor
from tidemark.migrate.copy_here import Copy
from tidemark.migrate.mail import Entry, Folder, Mailbox, Result, State, Store
from tidemark.migrate.putting import advised
from tidemark.migrate.tidemark import Target, Tidemark
from tidemark.imap import Refused
from tidemark.messages import counted

NEW_INBOX = ("the source server has a new INBOX, and %s; check that its mail storage is mounted, "
             "and that this is the right account. Nothing was changed. If the source is right, "
             "delete the account in Tidemark and import it again")


def lower(flags: frozenset[str]) -> frozenset[str]:
    return frozenset(f.lower() for f in flags)


def others(box: Mailbox, copy: Copy, there: Set[int], copied: int) -> set[int]:
    """Messages here that are no copies, though there may be some with their UIDs there."""
    later = {uid for uid in copy.entries if uid >= copied and uid not in copy.moved}
    if not later:
        return set()
    old, new = box.dates(max(copied, 1)), copy.box.dates(max(copied, 1))
    return {uid for uid in later if uid in new
            and (uid not in there or old.get(uid, new[uid]) != new[uid])}


def changes(there: dict[int, Entry], copy: Copy) -> list[tuple[Entry, list[int]]]:
    """UIDs by the flags that they are to get, those with the lowest mod-sequences first."""
    groups: dict[tuple[int, frozenset[str]], list[int]] = {}
    for uid in sorted(there.keys() & copy.entries.keys()):
        here, modseq = copy.entries[uid], 0 if uid in copy.moved else there[uid].modseq
        if there[uid].has_flags and (lower(there[uid].flags) != lower(here.flags)
                                     or modseq not in (0, here.modseq)):
            groups.setdefault((modseq, there[uid].flags), []).append(uid)
    return [(Entry(flags, modseq), uids)
            for (modseq, flags), uids in sorted(groups.items(), key=lambda g: g[0][0])]


def stale_subscriptions(only_here: set[str], here: dict[str, Target]) -> set[str]:
    """A folder that was created in Tidemark, as by accounts.folders, keeps its subscription."""
    return {name for name in only_here if name not in here or here[name].copied.uidvalidity != 0}


def validity_for(folder: Folder, uidvalidity: int) -> int:
    """A folder that lacks most messages of its original must not match a client's cache."""
    return uidvalidity + folder.is_rest


def expect(result: Result, folders: list[Folder], states: dict[str, State]) -> None:
    for name, state in states.items():
        result.tally.expect(name, state.messages)
    result.tally.is_whole = len(states) == len(folders)


class Bringing(Adding):
    again = 3  # so often a mailbox is compared, if mail comes here meanwhile

    def __init__(self, store: Store, target: Tidemark, result: Result, progress: Progress) -> None:
        super().__init__(store, target, result, progress)
        self.folders = store.folders()
        self.states = store.states(self.folders)
        self.closed = {f.name for f in self.folders} - self.states.keys()  # their copies stay
        self.untouched = self.closed | store.kept
        self.here = target.mailboxes()
        self.leaving: dict[str, set[int]] = {}  # UIDs here whose originals are gone
        expect(result, self.folders, self.states)
        self.waits: Refused | None = None  # what may work in a moment
        self.is_complete = not self.closed  # all messages of the source have arrived
        self.hidden = store.hidden

    def all(self) -> None:
        self.look()
        self.check_inbox()
        self.rename()
        self.make_room()
        self.labels.vanished = set() if self.hidden.exists else set(self.vanished())
        self.each(self.folder)
        if self.waits is not None:
            raise self.waits
        self.expunge()
        self.delete_vanished()
        self.special_uses()
        self.subscriptions()

    def look(self) -> None:
        if "INBOX" not in self.states:  # it is always there: the rest would be wrong, too
            raise Refused("INBOX", "the source server cannot open this folder")
        if self.is_empty_disk():
            raise Refused("INBOX", NEW_INBOX % "most imported folders are missing or empty")
        for name in self.closed:
            self.problem("%s: the source server cannot open this folder; check that server's log, "
                         "then run the import again%s" % (name, (name in self.here) * (
                             ". If it was deleted there, delete it in Tidemark too")))
        for name, wanted in self.store.instead.items():
            self.result.remarks.append("%s: the folder was given this name because two folders on "
                                       "the source server would both be named \"%s\""
                                       % (name, wanted))
        self.folders = [f for f in self.folders if f.name in self.states]

    def is_empty_disk(self) -> bool:
        """Dovecot makes a new INBOX where it finds none."""
        sizes = {name: box.state.messages for name, box in self.here.items()
                 if box.copied.uidvalidity and name not in self.untouched}
        absent = sum(size for name, size in sizes.items()
                     if name not in self.states or not self.states[name].messages)
        return "INBOX" in sizes and not self.is_copy("INBOX") and 2 * absent > sum(sizes.values())

    def check_inbox(self) -> None:
        if "INBOX" in self.orphans() and (doubt := self.doubt("INBOX")):
            raise Refused("INBOX", NEW_INBOX % doubt)

    def each(self, bring: Callable[[Folder], None]) -> None:
        """One that is refused keeps none of the others away."""
        for folder in self.folders:
            self.result.folders += 1
            self.result.messages += self.states[folder.name].messages
            try:
                self.settled(bring, folder)
            except Refused as e:
                self.is_complete = False
                if e.passes:  # the account is tried again; most likely others say the same
                    self.waits = self.waits or e
                else:
                    self.problem("%s: %s" % (folder.name, advised(e)))

    def settled(self, bring: Callable[[Folder], None], folder: Folder) -> None:
        """Mail that comes here meanwhile takes UIDs: then the rest is looked at again."""
        for left in reversed(range(self.again)):
            try:
                bring(folder)
                return
            except Refused as e:
                if e.code != "ALREADYEXISTS" or left == 0:
                    raise
            self.here = self.target.mailboxes()

    # ---- names ----

    def is_copy(self, name: str) -> bool:
        """Is the mailbox here a copy of the one there that has its name now?"""
        there, here = self.states.get(name), self.here.get(name)
        return (there is not None and here is not None
                and here.copied.uidvalidity == there.uidvalidity)

    def rename(self) -> None:
        """A copy without its original, and an original without a copy, with one UIDVALIDITY."""
        gone = self.target.gone()
        for folder in sorted(self.folders, key=lambda f: f.name.count("/")):
            validity = self.states[folder.name].uidvalidity
            twins = [f for f in self.states if self.states[f].uidvalidity == validity]
            old = [name for name, box in self.here.items()
                   if box.copied.uidvalidity == validity and not self.is_copy(name)
                   and name not in self.untouched]
            if (folder.name in self.here or len(twins) != 1 or len(old) != 1 or old[0] == "INBOX"
                    or gone.get(folder.name, 0) >= validity):  # it comes anew, as it is there
                continue
            self.target.goes(self.here[old[0]])
            self.target.rename(old[0], folder.name)
            self.result.changed += 1
            self.here = self.target.mailboxes()

    def orphans(self) -> list[str]:
        """Returns the copies whose originals no longer have their names."""
        return [name for name, box in self.here.items() if box.copied.uidvalidity
                and not self.is_copy(name) and name not in self.untouched]

    def vanished(self) -> list[str]:
        """Returns the copies that the source, asked by name, has confirmed not to have."""
        return [name for name in self.orphans() if name not in self.states]

    def doubt(self, name: str) -> str:
        """Returns why the source's folder must not replace the copy that has its name, or ""."""
        box, old = self.store.open(next(f for f in self.folders if f.name == name)), self.here[name]
        validity = box.state.uidvalidity  # that of STATUS may have been wrong
        self.states[name] = replace(self.states[name], uidvalidity=validity)
        if self.is_copy(name) or not old.state.messages:
            return ""
        if self.hidden.exists:
            return "Gmail hides some of the account's mail"
        is_renamed = any(self.here[other].copied.uidvalidity == validity
                         for other in self.orphans())
        others = self.came_otherwise(old)
        here = self.target.open(name)
        copies = [] if is_renamed and name != "INBOX" else sorted(here.entries().keys() - others)
        return doubt_about_successor(box, here, copies)

    def make_room(self) -> None:
        """Deletes the copies whose names have passed to a folder with another UIDVALIDITY."""
        doubts = {}
        for name in (set(self.orphans()) & self.states.keys()) - {"INBOX"}:
            try:
                doubts[name] = self.doubt(name)
            except Refused as e:
                if e.passes:
                    raise
                doubts[name] = "it cannot be read (%s)" % e.text
        for name, doubt in sorted(doubts.items()):
            if doubt:
                self.problem("%s: the folder has a new UIDVALIDITY on the source server, and %s. "
                             "The copy was kept; if the source is right, delete the folder in "
                             "Tidemark and run the import again" % (name, doubt))
                self.folders = [f for f in self.folders if f.name != name]
                self.is_complete = False
            elif not self.is_copy(name):
                self.delete(name)

    def delete_vanished(self) -> None:
        self.here = self.target.mailboxes()
        for name in self.vanished():
            if self.hidden.exists:
                self.result.remarks.append("%s: Gmail no longer shows this folder; it was kept"
                                           % name)
            elif self.is_complete:
                self.delete(name)
            else:
                self.problem("%s: the source server no longer has this folder. It was kept, "
                             "because its messages may be among those that have not arrived" % name)

    def delete(self, name: str) -> None:
        box = self.here[name]
        if self.came_otherwise(box):
            self.problem("%s: the folder was deleted on the source server, but has received new "
                         "mail in Tidemark; it was kept, so delete it yourself if it is not needed"
                         % name)
            return
        self.target.goes(box)
        self.target.delete(name)
        self.result.removed += box.state.messages
        del self.here[name]

    def came_otherwise(self, box: Target) -> set[int]:
        """Messages in a copy that are none."""
        later = self.target.since(box.name, box.copied.uidnext)
        return set(later) - self.target.origins(box.copied.uidvalidity, later).keys()

    def special_uses(self) -> None:
        """Here one mailbox has each. Dovecot lets several be "Sent": the one that has it here stays
        it, else it is the one with most mail."""
        self.here = self.target.mailboxes()
        wanted: dict[str, list[Folder]] = {}
        for folder in self.folders:
            if folder.special_use and folder.name in self.here:
                wanted.setdefault(folder.special_use, []).append(folder)
        for use, folders in wanted.items():
            if any(self.here[f.name].special_use == use for f in folders):
                continue
            best = max(folders, key=lambda f: self.states[f.name].messages)
            for other in list(self.here.values()):
                if other.special_use == use:
                    self.replace(other)
            self.target.use(best.name, use)
            self.here[best.name].special_use = use

    def replace(self, box: Target) -> None:
        """Another mailbox has its special use there. The account was made with this one, so it goes
        if nobody has used it: who has "Papierkorb" wants no "Trash" beside it."""
        if box.copied.uidvalidity == 0 and box.state.uidnext <= 1 and box.name not in self.states:
            self.target.delete(box.name)
            del self.here[box.name]
        else:
            self.target.use(box.name, "")
            box.special_use = ""

    def subscriptions(self) -> None:
        there, here = self.store.subscriptions(), self.target.subscriptions()
        for name in sorted(there - here):
            self.target.subscribe(name, True)
        for name in sorted(stale_subscriptions(here - there - self.untouched, self.here)):
            self.target.subscribe(name, False)

    # ---- one mailbox ----

    def folder(self, folder: Folder) -> None:
        there, here = self.states[folder.name], self.here.get(folder.name)
        if (here is not None and there.highestmodseq > 0 and here.copied == there
                and here.state.messages == there.messages and folder.name not in self.hidden.cut_off
                and here.state.uidnext <= max(there.uidnext, 1)):  # else other mail has come
            self.target.note_raw_name(folder.name, folder.raw)
            self.progress(there.messages)
            return
        box = self.store.open(folder)
        validity = self.begin(folder, box.state.uidvalidity, here)
        self.target.note_raw_name(folder.name, folder.raw)
        same = here is not None and here.copied.uidvalidity == box.state.uidvalidity
        seen = self.see(folder, box)
        copied = here.copied.uidnext if here and same else 0
        copies, missing = self.compare(folder, box, seen, validity, copied)
        self.target.settle(folder.name, validity, seen.state)
        self.note_missing(folder.name, seen, missing)
        if copies is not None:
            # Copies remain copies, even if the source now reports a lower UIDNEXT.
            copies.reach(replace(seen.mark(), uidnext=max(seen.state.uidnext, copied)), set())

    def see(self, folder: Folder, box: Mailbox) -> Seen:
        seen = Seen(self.states[folder.name], box)
        self.tally.expect(folder.name, len(seen.entries) + seen.unlisted)
        self.hidden.check(folder.name, len(seen.entries) + seen.unlisted)
        if seen.unlisted:
            self.problem("%s: %s" % (folder.name, unlisted_text(seen.unlisted)))
        return seen

    def note_missing(self, name: str, seen: Seen, missing: set[int]) -> None:
        """After an incomplete listing, any UID may belong to a message that was never here."""
        self.is_complete &= not (missing or seen.unlisted)
        is_partial = seen.unlisted or name in self.hidden.cut_off
        self.target.note_missing(name, 0 if is_partial else seen.state.uidnext, missing)

    def wanted(self, folder: Folder, seen: Seen, copy: Copy) -> set[int]:
        """Returns the listed messages that belong in the copy and are not in it."""
        missing = seen.entries.keys() - copy.entries.keys()
        have = len(copy.entries.keys() - seen.entries.keys())  # from a more complete listing
        self.tally.miss(folder.name, "unlisted", max(0, seen.unlisted - have))
        if folder.is_rest and missing:
            elsewhere = self.labels.elsewhere(folder.name, seen.entries, missing,
                                              {} if self.hidden.exists else self.leaving)
            self.tally.miss(folder.name, "in_other_folders", len(elsewhere))
            missing -= elsewhere
        return missing

    def begin(self, folder: Folder, uidvalidity: int, here: Target | None) -> int:
        """Make it, if it is not there; its UIDVALIDITY here."""
        name = folder.name
        if here is not None and here.copied.uidvalidity == uidvalidity:
            return here.state.uidvalidity
        if (here is not None and here.copied.uidvalidity != 0
                and uidvalidity != self.states[name].uidvalidity):  # doubt() has not seen it
            raise Refused(name, "[UNAVAILABLE] the source server reports two different UIDVALIDITY "
                                "values for this folder")
        if here is not None and name == "INBOX" and here.copied.uidvalidity != 0:
            self.begin_inbox(here)
            self.target.mark(name, State(uidvalidity, 0, 0))
            return here.state.uidvalidity
        if here is not None and here.copied.uidvalidity != 0:  # delete() has left it
            raise Refused(name, "an older folder with this name has received new mail in Tidemark; "
                                "rename that folder, then run the import again")
        if here is not None and self.target.open(name).state.uidnext > 1:
            raise Refused(name, "this folder in Tidemark contains, or once contained, messages "
                                "that were not imported; use --repair to add the source server's "
                                "messages to it")
        if here is not None and name != "INBOX":
            self.target.goes(here)  # a program has made it, and nobody has used it
            self.target.delete(name)
        validity = self.target.make(name, validity_for(folder, uidvalidity))
        if validity != validity_for(folder, uidvalidity):
            self.result.remarks.append("%s: the folder got a new UIDVALIDITY, because it was "
                                       "deleted in Tidemark earlier or its original UIDVALIDITY is "
                                       "too high; clients will download it again" % name)
        self.target.mark(name, State(uidvalidity, 0, 0))
        return validity

    def begin_inbox(self, here: Target) -> None:
        """The other server has begun it anew, with other UIDs. Here it cannot go: its copies do,
        and what is there now gets new UIDs (compare)."""
        others = self.came_otherwise(here)
        copies = sorted(self.target.open(here.name).entries().keys() - others)
        if copies:
            self.target.select(here.name)
            self.target.expunge(copies)
            self.result.removed += len(copies)

    def compare(self, folder: Folder, box: Mailbox, seen: Seen, validity: int,
                copied: int) -> tuple[Copies | None, set[int]]:
        """`copied`: below this UID all are copies. None: something is missing here, or did not come
        from there, which each run says. And what is missing."""
        name, there = folder.name, seen.entries
        copy = Copy(self.target, name, seen.state.uidvalidity, there.keys())
        strange = others(box, copy, there.keys(), copied)
        if strange or copy.covered:
            self.problem("%s: %s" % (name, counted(
                len(strange) + len(copy.covered),
                "message in Tidemark did not come from the import; it was kept, and no action is "
                "needed if you expect it",
                "messages in Tidemark did not come from the import; they were kept, and no action "
                "is needed if you expect them")))
            self.target.mark(name, State(seen.state.uidvalidity, min(strange | copy.covered), 0))
            copy.leave_out(strange)
        self.follow(name, box, seen, copy)
        missing = sorted(self.wanted(folder, seen, copy))
        new = [uid for uid in missing if uid >= copy.box.state.uidnext]
        lost = len(missing) - len(new)
        self.progress(len(there) - len(missing))
        if lost > 0 and validity != seen.state.uidvalidity:  # no program knows UIDs from there
            return None, self.add_as_new(folder, box, seen, missing)
        if lost > 0:
            self.tally.miss(name, "needs_repair", lost)
            self.problem("%s: %s" % (name, counted(
                lost, "message is missing in Tidemark, and its UID is no longer available; use "
                "--repair to copy it with a new UID",
                "messages are missing in Tidemark, and their UIDs are no longer available; use "
                "--repair to copy them with new UIDs")))
        alone = not (strange or copy.covered)
        copies = Copies(self.target, name, copy.box.state.uidnext, alone)
        left = self.add(copies, folder, box, new, seen, validity) | (set(missing) - set(new))
        return copies if alone and not left else None, left

    def absent(self, name: str, seen: Seen, copy: Copy) -> list[int]:
        """Returns the copies that the source may have expunged. It cannot have done that with a UID
        that it has yet to assign."""
        found = copy.entries.keys() - seen.entries.keys()
        uidnext = max(self.states[name].uidnext, seen.state.uidnext)
        beyond = {uid for uid in found if uid >= uidnext and self.states[name].uidnext}
        if beyond and not seen.unlisted:
            seen.quiet = False
            self.problem("%s: the folder's UIDNEXT has decreased on the source server, as after a "
                         "restore from a backup. Tidemark keeps %s from UID %d on; if the source "
                         "is right, delete that mail in Tidemark"
                         % (name, counted(len(beyond), "message", "messages"), min(beyond)))
        return sorted(found - beyond)

    def follow(self, name: str, box: Mailbox, seen: Seen, copy: Copy) -> None:
        """Updates the flags, and finds the copies whose originals are gone."""
        absent = self.absent(name, seen, copy)
        gone = box.gone(absent) if absent and not seen.unlisted else set()
        self.leaving[name] = set(copy.here(gone))
        self.hidden.check_gone(name, seen.entries.keys(), gone)
        if len(gone) < len(absent) and not seen.unlisted:
            seen.quiet = False
            self.problem("%s: the source server no longer lists %s, but does not confirm the "
                         "deletion; nothing of it was deleted in Tidemark, so run the import again"
                         % (name, counted(len(absent) - len(gone), "message", "messages")))
        changed = changes(seen.entries, copy)
        if changed:
            self.target.select(name)
        for entry, uids in changed:
            self.target.set_flags(copy.here(uids), entry)
            self.result.changed += len(uids)

    def expunge(self) -> None:
        for name, uids in self.leaving.items():
            if uids and self.hidden.exists:
                self.result.remarks.append("%s: kept %s that Gmail no longer shows"
                                           % (name, counted(len(uids), "message", "messages")))
            elif uids:
                self.target.select(name)
                self.target.expunge(sorted(uids))
                self.result.removed += len(uids)
