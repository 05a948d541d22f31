"""elsewhere.py: mail that a folder had, and that is in another one of the account now.

It was moved, not deleted, so undeleting leaves it where it is: the owner learns where.
"""
from __future__ import annotations

from bisect import bisect, bisect_left
from collections import Counter, defaultdict
from collections.abc import Callable
from dataclasses import dataclass

from tidemark.backup.back import Known
from tidemark.backup.present import Present
from tidemark.backup.words import counted, time_text
from tidemark.messages import say

FOLDERS_MAX = 6  # that are told, those with the most mails; the last line on stdout has all
SOURCES_MAX = 3


@dataclass
class Moved:
    """A mail that left this folder: when it was first and last seen there."""
    source: str
    first: float
    last: float


Places = dict[str, dict[str, list[Moved]]]  # by folder now and EMAILID


class Elsewhere:
    def __init__(self, present: Present) -> None:
        self.now, self.where = present.folders, present.where
        self.moved: dict[tuple[str, str], Moved] = {}  # by EMAILID and folder then

    def add(self, name: str, some: list[Known], at: float) -> None:
        """What a folder had at a moment. A copy that came back from a backup has another EMAILID,
        and stands for one that is alike."""
        then = {m.emailid for m in some}
        copies = Counter((m.size, m.date) for m in self.now.get(name, ()) if m.emailid not in then)
        for m in some:
            folders = self.where.get(m.emailid)
            if not folders or name in folders:
                continue
            if copies[m.size, m.date] > 0:
                copies[m.size, m.date] -= 1
                continue
            moved = self.moved.setdefault((m.emailid, name), Moved(name, at, at))
            moved.first, moved.last = min(moved.first, at), max(moved.last, at)

    def remember(self, name: str, mail: Known, folder: str, first: float, last: float) -> None:
        """It was there from `first` to `last`, and is in this folder now."""
        if folder not in self.where[mail.emailid]:
            self.where[mail.emailid].append(folder)
        self.moved[mail.emailid, name] = Moved(name, first, last)

    def forget(self, name: str, some: list[Known]) -> None:
        """The folder has them again."""
        for m in some:
            self.moved.pop((m.emailid, name), None)

    def places(self, trash: str) -> Places:
        """Trash first, then the folders with the most mails."""
        found: Places = defaultdict(lambda: defaultdict(list))
        for (emailid, _), moved in self.moved.items():
            for name in self.where[emailid]:
                found[name][emailid].append(moved)
        return dict(sorted(found.items(), key=lambda f: (
            not is_in(f[0], trash), -len(f[1]), f[0])))


def is_in(name: str, parent: str) -> bool:
    """Is it this folder, or below it?"""
    return parent != "" and (name + "/").startswith(parent + "/")


def sources_of(mails: dict[str, list[Moved]]) -> list[str]:
    """Where they were, the folder with the most first."""
    count = Counter(moved.source for some in mails.values() for moved in some)
    return sorted(count, key=lambda name: (-count[name], name))


def best_moment(mails: dict[str, list[Moved]], source: str) -> float:
    """When the folder had the most of them; the last one, if there are several."""
    some = [moved for found in mails.values() for moved in found if moved.source == source]
    firsts, lasts = sorted(m.first for m in some), sorted(m.last for m in some)
    return max(lasts, key=lambda at: (bisect(firsts, at) - bisect_left(lasts, at), at))


def tell(account: str, found: Places, restore: Callable[[str, float], str]) -> None:
    """Where the mails are, and how they get back: `restore` is the command for a folder and a
    moment."""
    for name, mails in list(found.items())[:FOLDERS_MAX]:
        sources = sources_of(mails)
        more = " and other folders" if len(sources) > SOURCES_MAX else ""
        say("%s: %s moved to %s from %s%s" % (
            account, counted(len(mails), "message was", "messages were"), name,
            ", ".join(sources[:SOURCES_MAX]), more))
    if len(found) > FOLDERS_MAX:
        say("%s: other messages were moved to %s" % (
            account, counted(len(found) - FOLDERS_MAX, "more folder", "more folders")))
    if found:
        mails = next(iter(found.values()))
        source = sources_of(mails)[0]
        at = best_moment(mails, source)
        say("%s: move these messages back with a mail client, or restore copies of all messages "
            "that %s contained at %s and no longer contains: %s"
            % (account, source, time_text(at), restore(source, at)))
