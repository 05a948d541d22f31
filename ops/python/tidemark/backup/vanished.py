"""vanished.py: folders that were deleted, though each of their mails has a copy in another one.

No mail is missing, but the folder is: it comes back with the mails that it had when it was last
seen. Those that were in no other folder then were moved since, and stay where they are now.
"""
from __future__ import annotations

from dataclasses import dataclass

from tidemark.backup.back import Known, known
from tidemark.backup.elsewhere import is_in
from tidemark.backup.vault import Share
from tidemark.migrate.tidemark import Target, Tidemark


@dataclass
class Last:
    """A folder that is gone, when it was last seen."""
    name: str
    time: float
    share: Share
    messages: int
    copies: int  # of these messages, those that have not come back: they are elsewhere


class Vanished:
    def __init__(self, now: dict[str, Target], trash: str) -> None:
        self.now, self.trash = now, trash
        self.validities = {box.state.uidvalidity for box in now.values()}  # also if it was renamed
        self.last: dict[int, Last] = {}  # by UIDVALIDITY
        self.came: set[tuple[str, str]] = set()  # back: folder and the EMAILID that it had

    def add(self, uidvalidity: int, last: Last) -> None:
        """What was thrown into Trash as a folder was deleted before, under another name."""
        if (last.name in self.now or uidvalidity in self.validities or is_in(last.name, self.trash)
                or (uidvalidity in self.last and last.time < self.last[uidvalidity].time)):
            return
        self.last[uidvalidity] = last

    def folders(self) -> list[Last]:
        """Of several that had the same name, the last one that was not empty."""
        found: dict[str, Last] = {}
        for last in sorted(self.last.values(), key=lambda last: -last.time):
            if last.messages:
                found.setdefault(last.name, last)
        return [last for last in found.values() if last.copies]

    def came_back(self, name: str, some: list[Known]) -> None:
        self.came |= {(name, m.emailid) for m in some}

    def missing(self, name: str, some: list[Known]) -> list[Known]:
        return [m for m in some if (name, m.emailid) not in self.came]


def copied(then: Tidemark, name: str) -> list[Known]:
    """Messages of the folder that others had as well. One that is marked as deleted was moved, as
    old programs do it."""
    others = {m.emailid for other in then.mailboxes() if other != name
              for m in known(then.open(other))}
    return [m for m in known(then.open(name))
            if m.emailid in others and "\\deleted" not in {f.lower() for f in m.flags}]
