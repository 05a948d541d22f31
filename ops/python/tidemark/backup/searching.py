"""searching.py: finds deleted mail of which the account's history knows nothing.

What is gone now was there at some moment since. Looking at all moments would take long; UIDs tell
where to look: if all that came between two moments was seen, nothing is hidden between them.
"""
from __future__ import annotations

import sys
from bisect import bisect
from contextlib import suppress
from dataclasses import dataclass, field

from tidemark.backup.choose import reach
from tidemark.backup.present import Moment
from tidemark.backup.reviving import Reviving
from tidemark.backup.vault import Share
from tidemark.backup.words import counted, time_text
from tidemark.migrate.tidemark import Tidemark
from tidemark.imap import Refused
from tidemark.messages import Trouble, say

LOOKS_MAX = 30
BLIND_MAX = 10     # of these, where another account may have made the folder
END_SECONDS = 10   # so exactly the end of a folder is looked for
COPY_SECONDS = 60  # a backup may take so long, and has no moments in between
PROBE = "tidemark undelete"  # a folder that is made in the copy, to see which number it gets


Seen = dict[tuple[str, int], set[int]]  # UIDs, by folder and UIDVALIDITY


@dataclass
class Look:
    """What an account had at a moment: UIDVALIDITY and UIDNEXT of each folder."""
    time: float
    folders: dict[str, tuple[int, int]] = field(default_factory=dict)
    next_folder: int = 0  # the number that the next one gets; 0: not known

    def deleted(self, later: Look) -> list[str]:
        """Folders that are gone by then, or are others. One that was renamed is not."""
        left = {validity for validity, _ in later.folders.values()}
        return [name for name, (validity, _) in self.folders.items() if validity not in left]

    def same(self, later: Look) -> list[str]:
        """Folders that both have."""
        return [name for name, (validity, _) in self.folders.items()
                if later.folders.get(name, (0, 0))[0] == validity]

    def has(self, validity: int) -> bool:
        return any(validity == had for had, _ in self.folders.values())

    def uidnext(self, name: str, validity: int, later: Look) -> int:
        """Of what is this folder later, also if it had another name."""
        if self.folders.get(name, (0, 0))[0] == validity:
            return self.folders[name][1]
        return max((uidnext for old, (same, uidnext) in self.folders.items()
                    if same == validity and old not in later.folders), default=1)


@dataclass
class Given:
    """UIDs that a folder gave between two looks."""
    folder: str
    uidvalidity: int
    begin: int
    end: int

    def unseen(self, seen: Seen, begin: int = 0) -> int:
        """How many of them, from `begin` on, no look has met."""
        begin = min(max(begin, self.begin), self.end)
        met = sum(begin <= uid < self.end for uid in seen.get((self.folder, self.uidvalidity), ()))
        return self.end - begin - met


@dataclass
class Gap:
    """Between two looks."""
    first: Look
    last: Look
    unseen: list[Given]  # with UIDs that no look has met

    @property
    def seconds(self) -> float:
        return self.last.time - self.first.time

    def is_blind(self) -> bool:
        """Nothing says that this account had something there."""
        return not self.unseen and not self.first.deleted(self.last)

    def made_none(self) -> bool:
        """No account of this partition has made a folder."""
        return 0 < self.first.next_folder == self.last.next_folder


class Searching:
    """From what one node has saved after the other: in a cluster each has its own."""
    share: Share

    def __init__(self, reviving: Reviving, recorded: dict[int, set[int]]) -> None:
        """`recorded`: the UIDs, by folder id, that the history accounts for."""
        self.recorded = recorded
        self.reviving, self.account = reviving, reviving.account
        self.folders = reviving.folders
        self.names: set[str] = set()
        self.seen: Seen = {}
        self.copied: dict[str, int] = {}  # below this UID an import chose them, and left some out
        self.times: list[float] = []      # of all looks
        self.undecided: list[Gap] = []    # no moment in them can be had
        self.made: dict[int, int] = {}    # by run: made()
        self.is_sure = True               # that nothing else is gone

    # ---- one moment ----

    def look(self, moment: float) -> Look:
        with self.reviving.account_at(self.share, moment) as (then, reached):
            look = Look(reached)
            self.times.append(reached)
            if then is None:
                return look
            beside = Moment(then, self.reviving.present)
            for name, box in then.mailboxes().items():
                self.names.add(name)
                self.copied[name] = max(self.copied.get(name, 0), box.copied.uidnext)
                if self.reviving.is_wanted(box):
                    here = self.reviving.folder(beside, self.share, box, reached)
                    self.seen.setdefault((name, box.state.uidvalidity), set()).update(
                        (m.uid for m in here), self.recorded.get(box.number, ()))
                    look.folders[name] = box.state.uidvalidity, box.state.uidnext
                elif box.special_use == "\\Drafts" and box.state.messages:
                    self.reviving.drafts = name
            look.next_folder = next_folder(then)
        return look

    # ---- all moments ----

    def gap(self, first: Look, last: Look) -> Gap:
        given = [Given(name, validity, first.uidnext(name, validity, last), uidnext)
                 for name, (validity, uidnext) in last.folders.items()]
        return Gap(first, last, [g for g in given if g.unseen(self.seen) > 0])

    def between(self, gap: Gap) -> float | None:
        """A moment that may have had something that neither end has. None: there is none, or it
        cannot be had."""
        first, last = gap.first, gap.last
        if gap.unseen or (gap.seconds > END_SECONDS and first.deleted(last)):
            return reach(self.share, first.time, last.time)
        return None if gap.made_none() else self.maybe_made(first, last)

    def maybe_made(self, first: Look, last: Look) -> float | None:
        """A folder that was made and deleted leaves no UIDs, but the node has given a UIDVALIDITY:
        the time when it was made."""
        if self.folders and self.folders <= {name.lower() for name in first.same(last)}:
            return None
        for at, validity in self.made.items():
            if first.time < at < last.time:
                return at
            if first.time <= validity < last.time <= at and not last.has(validity):
                return reach(self.share, validity, last.time)
        return None

    def all(self, share: Share, since: float, until: float) -> None:
        """The longest gap is always the next, but first those that are known to hide something."""
        self.share = share
        times = share.whole_times()
        if until < times[0]:
            return
        looks = [self.look(min(until, times[-1]))]
        if since < looks[0].time:
            looks.insert(0, self.look(max(since, times[0])))
        self.made = made(share, looks[0].time)
        gaps, left = [self.gap(*two) for two in zip(looks, looks[1:])], LOOKS_MAX - len(looks)
        blind = BLIND_MAX
        while gaps:
            gap = gaps.pop(gaps.index(max(gaps, key=lambda g: (not g.is_blind(), g.seconds))))
            moment = self.between(gap)
            if moment is None:
                self.undecided.append(gap)
            elif left == 0 or (blind == 0 and gap.is_blind()):
                say("%s: there may be more deleted messages; run the command again for a single "
                    "--folder, or with a shorter --since"
                    % self.account)
                self.is_sure = False
                return
            else:
                blind -= gap.is_blind()
                middle, left = self.look(moment), left - 1
                gaps += [self.gap(gap.first, middle), self.gap(middle, gap.last)]

    # ---- what is not known ----

    def tell_undecided(self) -> None:
        """Once all nodes' backups were looked at: one may have what the others lack."""
        gone: dict[str, list[tuple[int, Gap]]] = {}
        for gap in self.undecided:
            for given in gap.unseen:
                count = given.unseen(self.seen, self.copied[given.folder])
                if count > 0:
                    gone.setdefault(given.folder, []).append((count, gap))
            if gap.seconds > COPY_SECONDS and not any(
                    gap.first.time < at < gap.last.time for at in self.times):
                for name in gap.first.deleted(gap.last):
                    self.not_decided("the folder %s was deleted between %s and %s; messages that "
                                     "arrived in it during that time are not in any "
                                     "backup", name, [gap])
        for name, found in sorted(gone.items()):
            messages = counted(sum(count for count, _ in found), "message", "messages")
            self.not_decided("no backup contains %s that arrived in %%s after %%s and left that "
                             "folder before %%s. Such messages are lost unless they were moved to "
                             "another folder" % messages, name, [gap for _, gap in found])

    def not_decided(self, text: str, name: str, gaps: list[Gap]) -> None:
        self.is_sure = False
        say("%s: possible loss: %s" % (self.account, text % (
            name, time_text(min(gap.first.time for gap in gaps)),
            time_text(max(gap.last.time for gap in gaps)))))


def made(share: Share, since: float) -> dict[int, int]:
    """Runs before which some account has made a mailbox: the last new UIDVALIDITY."""
    times = share.whole_times()
    found, highest = {}, sys.maxsize
    for at in times[max(bisect(times, since) - 1, 0):]:
        with suppress(Trouble):  # a damaged one is missed only if it is needed
            validity = share.run(at).uidvalidity
            if validity > highest:
                found[at] = validity
            highest = validity
    return found


def next_folder(then: Tidemark) -> int:
    """Numbers rise, and none is given again. The account is in a copy that nobody needs."""
    with suppress(Refused):
        then.imap.ask('CREATE "%s"' % PROBE)
    found = then.mailboxes().get(PROBE)
    return found.number if found else 0
