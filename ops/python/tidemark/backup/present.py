"""present.py: which messages of an earlier moment an account has no more.

A message is there if its EMAILID is. One that came back from a backup has a new EMAILID: it stands
for one that had the same size, date and text, but was not there beside it. So of ten mails that
are alike as many come back as are missing.
"""
from __future__ import annotations

from collections import defaultdict

from tidemark.backup.back import SIZES_MAX, Known, alike, known, known_of, pairs_by, read_texts
from tidemark.migrate.tidemark import Tidemark


class Present:
    """Messages that the account has now, in whatever folder: those of some sizes, or all."""

    def __init__(self, now: Tidemark) -> None:
        self.now = now
        self.boxes = now.mailboxes()
        self.sizes: set[int] = set()
        self.has_all = False
        self.emailids: set[str] = set()
        self.folders: dict[str, list[Known]] = {name: [] for name in self.boxes}
        self.where: dict[str, list[str]] = defaultdict(list)  # folders, by EMAILID
        self.like: dict[tuple[int, int], list[tuple[str, Known]]] = defaultdict(list)
        self.texts: dict[str, bytes] = {}  # by EMAILID, of messages then and now

    def learn_all(self) -> None:
        """Before anything comes back."""
        self.has_all = True
        for name in self.boxes:
            self.learn(name, known(self.now.open(name)))

    def learn_sizes(self, sizes: set[int]) -> None:
        """What has another size is no copy, and stands for nothing."""
        new = sizes - self.sizes
        if self.has_all or not new:
            return
        self.sizes |= new
        for name, box in self.boxes.items():
            if box.state.messages:
                self.learn(name, known_of(self.now.open(name), new))

    def learn(self, name: str, some: list[Known]) -> None:
        self.folders[name] += some
        for m in some:
            self.where[m.emailid].append(name)
        self.add(some, name)

    def add(self, some: list[Known], name: str = "") -> None:
        """Without a name: they have come back, and count by the EMAILIDs that they had."""
        for m in some:
            if m.emailid not in self.emailids:
                self.emailids.add(m.emailid)
                self.like[m.size, m.date].append((name, m))

    def others(self, some: list[Known], then: set[str]) -> list[Known]:
        """Those that look like one of `some`, and were not there `then`. Their texts are known."""
        found = [(name, m) for key in sorted({(m.size, m.date) for m in some})
                 for name, m in self.like[key] if m.emailid not in then]
        folders = defaultdict(list)
        for name, m in found:
            if name:
                folders[name].append(m)
        for name, unread in folders.items():
            read_texts(self.now.open(name), unread, self.texts)
        return [m for _, m in found]


class Moment:
    """The account as it was, beside what it has now."""

    def __init__(self, then: Tidemark, present: Present) -> None:
        self.then, self.present = then, present
        self.there: set[str] = set()  # EMAILIDs of all folders, as far as they were needed:
        self.sizes: set[int] | None = set()  # those of these sizes; None: all
        self.back: set[str] = set()  # EMAILIDs of pairs: what was there, and what stands for it

    def emailids(self, sizes: set[int]) -> set[str]:
        """At least those of these sizes."""
        if self.sizes is None or sizes <= self.sizes:
            return self.there
        few = not self.sizes and len(sizes) <= SIZES_MAX  # a second question has more behind it
        for name in self.then.mailboxes():
            box = self.then.open(name)
            self.there |= {m.emailid for m in (known_of(box, sizes) if few else known(box))}
        self.sizes = sizes if few else None
        return self.there

    def lost(self, name: str, some: list[Known]) -> list[Known]:
        """Those of this folder's messages that are nowhere now."""
        lost = [m for m in some
                if m.emailid not in self.present.emailids and m.emailid not in self.back]
        like = [m for m in lost if (m.size, m.date) in self.present.like]
        others = self.present.others(like, self.emailids({m.size for m in like}))
        others = [m for m in others if m.emailid not in self.back]
        if others:
            read_texts(self.then.open(name), like, self.present.texts)
            for pair in pairs_by(like, others, alike(self.present.texts)):
                self.back |= {m.emailid for m in pair}
        return [m for m in lost if m.emailid not in self.back]
