"""repair.py: brings what is missing here and replaces copies that differ from their originals. It
changes nothing else, so it can run while users already work here.

What people have deleted here, or moved elsewhere, stays so: each run notes what has not come, and
all else has been here. What came with a release that noted nothing counts as never here.

A message gets the UID that it has there, if that is above all that were given here. Else it gets a
new one and notes where it is from (copy_here.py), so that later runs know it. A mail program may
know all UIDs that the other server has given, and those that it gives until the switch: none of
these may mean another mail here. So new ones begin far above, and mail that came here in another
way under such a UID gets a new one, too.
"""
from __future__ import annotations

from dataclasses import replace

from tidemark.migrate.adding import Copies, Progress, Seen, other_uidls
from tidemark.migrate.bring import Bringing, others, validity_for
from tidemark.migrate.comparing import Comparing
from tidemark.migrate.contents import Difference, key
from tidemark.migrate.copy_here import Copy
from tidemark.migrate.mail import Folder, Mailbox, Result, State, Store
from tidemark.migrate.tidemark import Tidemark
from tidemark.imap import Refused
from tidemark.messages import counted

ROOM = 100_000  # for mail that still comes to a mailbox of the other server
REPLACED = "Replaced by repair"  # the folder for copies that have something their originals lack


class Repairing(Bringing):
    again = 20  # people may get mail here meanwhile
    with_deleted = False

    def __init__(self, store: Store, target: Tidemark, result: Result, progress: Progress,
                 source: str = "") -> None:
        super().__init__(store, target, result, progress)
        self.comparing = Comparing(target, source)

    def all(self) -> None:
        self.look()
        self.each(self.mend)
        self.comparing.report(self.result)
        if self.waits is not None:
            raise self.waits

    def mend(self, folder: Folder) -> None:
        name, here = folder.name, self.here.get(folder.name)
        if here is None and not self.with_deleted and self.target.is_deleted(
                name, validity_for(folder, self.states[name].uidvalidity)):
            self.tally.miss(name, "deleted_in_tidemark", self.states[name].messages)
            self.stays_deleted(name, "the folder was deleted in Tidemark and was not copied again")
            return
        if here is None or (here.copied.uidvalidity == 0 and here.state.uidnext <= 1):
            self.folder(folder)
            return
        box = self.store.open(folder)
        seen = self.see(folder, box)
        there = seen.state
        is_copy = here.copied.uidvalidity == there.uidvalidity
        if here.copied.uidvalidity != 0 and not is_copy:
            raise Refused(name, "this name now belongs to a different folder on the source server; "
                                "run the import without --repair first")
        copy = Copy(self.target, name, there.uidvalidity, seen.entries.keys())
        strange = others(box, copy, seen.entries.keys(), here.copied.uidnext if is_copy else 0)
        copy.leave_out(strange)
        different = self.different(name, box, seen, copy)
        missing = self.never_here(name, self.wanted(folder, seen, copy))
        left: set[int] = set()
        self.progress(len(seen.entries) - len(missing))
        if not is_copy:
            self.target.mark(name, State(there.uidvalidity, 0, 0))
        if here.state.uidvalidity == there.uidvalidity:  # else programs know no UID from there
            free = [uid for uid in missing if uid >= copy.box.state.uidnext]
            copies = Copies(self.target, name, copy.box.state.uidnext,
                            not (strange or copy.covered))
            left = self.add(copies, folder, box, free, seen, there.uidvalidity)
            missing = missing[:len(missing) - len(free)]
            self.make_way(name, there, strange | copy.covered, bool(missing))
        left |= self.add_as_new(folder, box, seen, missing)
        self.note_missing(name, seen, left)
        if name == "INBOX":
            self.name_as_there(box, copy)
        if different:
            self.replace_copies(folder, box, seen, copy, different)

    def different(self, name: str, box: Mailbox, seen: Seen, copy: Copy) -> dict[int, Difference]:
        """Returns the copies that differ from an original that reads the same twice."""
        found, uncompared = self.comparing.differences(
            box, seen.entries, copy, sorted(seen.entries.keys() & copy.entries))
        stable = {m.uid: found[m.uid] for m in box.messages(sorted(found))
                  if key(m) == found[m.uid].original}
        if len(stable) < len(found):
            self.problem("%s: the source server returns UID %d differently each time, so its copy "
                         "was not replaced" % (name, min(found.keys() - stable.keys())))
        if uncompared:
            self.result.remarks.append("%s: %s could not be compared; see --check" % (
                name, counted(len(uncompared), "message", "messages")))
        return stable

    def replace_copies(self, folder: Folder, box: Mailbox, seen: Seen, copy: Copy,
                       different: dict[int, Difference]) -> None:
        """The new copies get the flags of the old ones, which stay until the new ones are here."""
        name, validity = folder.name, seen.state.uidvalidity
        if copy.box.state.uidvalidity == validity:
            self.make_way(name, seen.state, set(), True)
        for uid in different:
            seen.entries[uid] = replace(seen.entries[uid], flags=copy.entries[uid].flags)
        self.labels.can_copy = False  # the copies in other folders may be just as wrong
        self.add_as_new(folder, box, seen, sorted(different))
        now = Copy(self.target, name, validity, seen.entries.keys())
        done = [uid for uid in different if now.moved.get(uid) not in (None, copy.moved.get(uid))]
        if contained := copy.here(uid for uid in done if different[uid].is_contained):
            self.target.select(name)
            self.target.expunge(contained)
            self.result.removed += len(contained)
        if rest := copy.here(uid for uid in done if not different[uid].is_contained):
            if REPLACED not in self.target.mailboxes():
                self.target.create(REPLACED)
            self.target.move(name, rest, REPLACED)
            self.result.remarks.append('%s: moved %s with other content to the folder "%s"' % (
                name, counted(len(rest), "earlier copy", "earlier copies"), REPLACED))

    def stays_deleted(self, name: str, text: str) -> None:
        self.result.remarks.append("%s: %s; add --deleted to copy deleted mail too" % (name, text))

    def never_here(self, name: str, missing: set[int]) -> list[int]:
        deleted = set() if self.with_deleted else self.target.deleted(name, missing)
        if deleted:
            self.tally.miss(name, "deleted_in_tidemark", len(deleted))
            self.stays_deleted(name, counted(
                len(deleted), "message was deleted or moved in Tidemark and was not copied again",
                "messages were deleted or moved in Tidemark and were not copied again"))
        return sorted(missing - deleted)

    def name_as_there(self, box: Mailbox, copy: Copy) -> None:
        """For POP3 programs, which know messages by their UIDLs."""
        uidls = other_uidls(box, self.target, copy)
        self.target.set_uidls(copy.name, uidls)
        self.result.changed += len(uidls)

    def make_way(self, name: str, there: State, strange: set[int], more: bool) -> None:
        """What follows gets UIDs that mean nothing to programs, if there is `more`."""
        covering = sorted(uid for uid in strange if uid < there.uidnext)
        above = there.uidnext + (ROOM if covering or more else 0)
        if above > self.target.open(name).state.uidnext:
            self.target.settle(name, there.uidvalidity, State(0, above, 0))
        if covering:
            self.target.move_up(name, covering)
            self.result.changed += len(covering)
            self.result.remarks.append("%s: %s" % (name, counted(
                len(covering), "message that did not come from the import got a new UID, because "
                "the source server uses its UID for another message",
                "messages that did not come from the import got new UIDs, because the source "
                "server uses their UIDs for other messages")))
