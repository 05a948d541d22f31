"""recalling.py: brings back what the history of an account knows to be gone (remembered.py)."""
from __future__ import annotations

import sys
from bisect import bisect
from collections import Counter, defaultdict
from dataclasses import dataclass
from functools import cache

from tidemark.backup.back import known
from tidemark.backup.backups import Backups
from tidemark.backup.coverage import listed_as_lacking
from tidemark.backup.present import Moment
from tidemark.backup.remembered import ALL, Gone, Remembered
from tidemark.backup.reviving import Reviving
from tidemark.backup.unpack import files_at, later_changes
from tidemark.backup.vault import Share
from tidemark.backup.words import counted, time_text
from tidemark.migrate.tidemark import wire_name
from tidemark.imap import set_text
from tidemark.messages import say

LOOKS_MAX = 30


@dataclass
class Visit:
    """A moment at which these were there: all that had come before `begun`."""
    at: float
    begun: float
    some: list[Gone]
    entry: int = 0  # if not 0, the log is replayed up to this entry, from the last run before `at`


class Visits:
    """To what one node has saved: as few as can be, also of a queue that lost a million mails."""

    def __init__(self, share: Share, times: list[int]) -> None:
        self.share, self.times = share, times
        self.known: dict[int, tuple[int, int]] = {}  # by run: see reach()
        self.has_changes = cache(lambda at: later_changes(share, share.run(at)) is not None)
        self.runs: list[Visit] = []
        self.between: list[Visit] = []  # some changes have to be replayed first
        self.never: list[Gone] = []     # these are not there at any whole second

    def reach(self, at: int) -> tuple[int, int]:
        """When a run was begun, and the last moment to which changes lead from it."""
        if at not in self.known:
            run = self.share.run(at)
            self.known[at] = run.begun, files_at(self.share, run, sys.maxsize)[1]
        return self.known[at]

    def add(self, gone: Gone) -> None:
        """In the order in which they were deleted: so the last visit is before that."""
        before = bisect(self.times, gone.left)
        if before == 0:
            self.never.append(gone)
            return
        begun, last = self.reach(self.times[before - 1])
        if gone.came < begun:
            self.visit(self.runs, gone, self.times[before - 1], begun)
        elif gone.came < min(last, gone.left):
            self.visit(self.between, gone, *[min(last, gone.left)] * 2)
        else:
            self.never.append(gone)

    @staticmethod
    def visit(visits: list[Visit], gone: Gone, at: float, begun: float) -> None:
        if not visits or gone.came >= visits[-1].begun:
            visits.append(Visit(at, begun, []))
        visits[-1].some.append(gone)

    def by_times(self, gone: list[Gone]) -> tuple[list[Visit], list[Gone]]:
        """Returns visits at whole seconds, and the messages that existed at none of them."""
        for g in sorted(gone, key=lambda g: g.left):
            self.add(g)
        return self.runs + self.between, self.never

    def base_of(self, gone: Gone, during: bool) -> int:
        """Returns the run from which the log leads to the arrival of a message, or 0. That is the
        last run before the arrival, or, with `during`, the run that was in progress."""
        at = bisect(self.times, gone.came) - (not during)
        if gone.entries[0] == 0 or not 0 <= at < len(self.times):
            return 0
        if during:
            return self.times[at] if self.reach(self.times[at])[0] <= gone.came else 0
        return self.times[at] if self.has_changes(self.times[at]) else 0

    def by_entries(self, gone: list[Gone], during: bool) -> tuple[list[Visit], list[Gone]]:
        """Like by_times(), for messages that arrived and were deleted within one second. A visit
        is at the log entry in which the last of its messages arrived."""
        visits: list[Visit] = []
        rest = []
        for g in sorted(gone, key=lambda g: g.entries[1]):
            base = self.base_of(g, during)
            if base == 0:
                rest.append(g)
                continue
            if (not visits or visits[-1].at != base
                    or g.entries[0] >= visits[-1].some[0].entries[1]):
                visits.append(Visit(base, base, []))
            visits[-1].some.append(g)
            visits[-1].entry = max(visits[-1].entry, g.entries[0])
        return visits, rest


class Recalling:
    def __init__(self, reviving: Reviving, remembered: Remembered, backups: Backups) -> None:
        self.reviving, self.remembered, self.backups = reviving, remembered, backups
        self.account = reviving.account
        self.at_once: dict[str, list[int]] = defaultdict(list)  # kept mails by their folders
        self.waiting: dict[str, list[int]] = defaultdict(list)  # likewise, if these are gone
        self.looks_left = LOOKS_MAX
        self.is_complete = True  # no visit was skipped
        self.lost: list[Gone] = []

    # ---- what the server still has ----

    def from_kept(self) -> list[Gone]:
        """Deleted mail that is kept in a folder comes out of it at once, unless its own folder is
        gone: that may come back from a backup, with all that it was. All others."""
        r, others = self.reviving, list(self.remembered.folders.values())
        for gone, uid in self.remembered.deleted():
            name = r.names.get(gone.folder, "")
            if uid == 0:
                others.append(gone)
            elif name:
                self.at_once[name].append(uid)
            else:
                self.waiting[self.remembered.story.folder(gone.folder)].append(uid)
        for name, uids in self.at_once.items():
            r.take_out(uids, name)
        if self.waiting:
            some = sorted(uid for uids in self.waiting.values() for uid in uids)
            r.kept = {m.emailid: m.uid
                      for m in known(r.now.open(next(iter(r.now.closed))), set_text(some))}
        return others if self.backups.there() else [g for g in others if g.uid != ALL]

    def rest_of_kept(self) -> None:
        """Of folders that no backup had."""
        r, left = self.reviving, set(self.reviving.kept.values())
        for name, uids in self.waiting.items():
            if some := left.intersection(uids):
                if name not in r.now.mailboxes():
                    r.now.imap.ask(b"CREATE " + wire_name(name))
                    r.now.subscribe(name, True)
                r.take_out(list(some), name)

    @property
    def kept(self) -> str:
        return next(self.remembered.there[number] for number in self.remembered.kept)

    # ---- what backups have ----

    def look(self, share: Share, visit: Visit) -> list[Gone]:
        """Those that were not there after all."""
        r, missed = self.reviving, []
        with r.account_at(share, visit.at, visit.entry) as (then, reached):
            if then is None:
                return visit.some
            moment = Moment(then, r.present)
            boxes = {box.number: box for box in then.mailboxes().values()}
            folders: dict[int, list[Gone]] = defaultdict(list)
            for gone in visit.some:
                folders[gone.folder].append(gone)
            for number, some in folders.items():
                box = boxes.get(number)
                if box is None:
                    missed += some
                elif r.folders or r.is_wanted(box):
                    uids = {g.uid for g in some}
                    here = r.folder(moment, share, box, reached,
                                    "1:*" if ALL in uids else set_text(sorted(uids)))
                    there = {m.uid for m in here} | {ALL}
                    missed += [g for g in some if g.uid not in there]
        return missed

    def shares_for(self, gone: list[Gone]) -> list[Share]:
        """Trouble: there is no backup, and nothing came back without one."""
        if not gone or (self.reviving.result.added and not self.backups.there()):
            return []
        return self.backups.shares_with(max(g.came for g in gone))

    def look_at(self, share: Share, visits: list[Visit], missing: list[Gone]) -> list[Gone]:
        """Makes the visits with the most messages, the latest first. Returns `missing` and the
        messages that were not found."""
        chosen = sorted(visits, key=lambda v: -len(v.some))[:self.looks_left]
        self.is_complete = self.is_complete and len(chosen) == len(visits)
        self.looks_left -= len(chosen)
        return missing + [g for visit in sorted(chosen, key=lambda v: (-v.at, -v.entry))
                          for g in self.look(share, visit)]

    def from_runs(self, share: Share, times: list[int], gone: list[Gone]) -> list[Gone]:
        """Returns the messages that were not found."""
        visits = Visits(share, times)
        gone = self.look_at(share, *visits.by_times(gone))
        for during in False, True:
            gone = self.look_at(share, *visits.by_entries(gone, during))
        return gone

    def current_times(self, share: Share) -> list[int]:
        """Leaves out the runs that are known to lack the account's partition."""
        times = share.whole_times()
        partition = self.reviving.here.admin.partition(self.account,
                                                       share.run(times[-1]).partitions)
        return [at for at in times if partition not in listed_as_lacking(share, at)]

    def from_backups(self, gone: list[Gone]) -> None:
        for share in self.shares_for(gone):
            gone = self.from_runs(share, share.whole_times(), gone)
            if gone and (current := self.current_times(share)) != share.whole_times():
                gone = self.from_runs(share, current, gone)
        self.lost = [g for g in gone if g.uid != ALL or self.remembered.needs_backup(g.folder)]

    @property
    def is_sure(self) -> bool:
        """Whether all deleted messages that the history knows of are back."""
        return self.is_complete and not self.lost

    def tell_lost(self) -> None:
        """Reports the messages that are not back. Call it after all recovery has been reported."""
        if not self.is_complete:
            say("%s: there may be more deleted messages; run the command again to continue the "
                "search" % self.account)
        folders: dict[str, list[Gone]] = defaultdict(list)
        for g in self.lost:
            folders[self.remembered.story.folder(g.folder)].append(g)
        for name, some in sorted(folders.items()):
            mails = sum(g.uid != ALL for g in some)
            first, last = (time_text(end(g.left for g in some)) for end in (min, max))
            when = "at " + first if first == last else "between %s and %s" % (first, last)
            what = (counted(mails, "message", "messages") + " from" if mails
                    else "the other messages of the folder" if name in self.waiting
                    else "the whole folder")
            say("%s: cannot recover %s %s (deleted %s): not found in any backup" % (
                self.account, what, name, when))

    # ---- what was moved ----

    def tell_moved(self) -> None:
        """A copy that came back from a backup stands for one that is alike."""
        r, there = self.reviving, self.remembered.there
        groups: dict[tuple[int, int], dict[int, Gone]] = defaultdict(dict)
        for gone, folder, uid in self.remembered.moved():
            groups[gone.folder, folder][uid] = gone
        copies: dict[str, Counter[tuple[int, int]]] = {}
        for (source, folder), some in groups.items():
            name = self.remembered.story.folder(source)
            if name not in copies:
                copies[name] = self.copies(name, min(g.left for g in some.values()))
            for m in known(r.now.open(there[folder]), set_text(sorted(some))):
                if copies[name][m.size, m.date] > 0:
                    copies[name][m.size, m.date] -= 1
                else:
                    r.elsewhere.remember(name, m, there[folder], some[m.uid].came + 1,
                                         some[m.uid].left)

    def copies(self, name: str, since: int) -> Counter[tuple[int, int]]:
        """Of the mails that came into this folder, by size and date."""
        box = self.reviving.present.boxes.get(name)
        uids = self.remembered.came_after(box.number, since) if box else []
        return Counter((m.size, m.date) for m in known(self.reviving.now.open(name),
                                                       set_text(uids))) if uids else Counter()

    def all(self) -> None:
        self.from_backups(self.from_kept())
        self.rest_of_kept()
        self.tell_moved()
