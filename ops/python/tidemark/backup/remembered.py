"""remembered.py: what the history of an account (story.py) knows of mail that left its folders.

It says which mail is gone, and when it was where. So a backup is opened only for a moment at which
something was there that is gone, and once for all that was there together.
"""
from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from tidemark.backup.back import MADE
from tidemark.backup.elsewhere import is_in
from tidemark.backup.story import Mail, Stay, Story

ALL = 0  # instead of a UID: the folder with all that was in it


@dataclass(frozen=True)
class Gone:
    """It was there at each moment behind `came`, up to `left`."""
    folder: int
    uid: int
    came: int
    left: int
    entries: tuple[int, int] = (0, 0)  # as in Stay

    def was_there(self, begun: float, at: float) -> bool:
        """What is as of `at` has all that changed before `begun`."""
        return self.came < begun and at <= self.left


class Remembered:
    """Since a moment, in all folders, or in those that are named, in lower case."""

    def __init__(self, history: dict[str, Any], since: float, named: set[str], closed: set[str],
                 drafts: set[str], trash: str) -> None:
        """`closed`: the folders of the account into which only the server puts deleted mail."""
        self.story = Story({**history, "flags": []})
        self.events = history["events"]
        self.since, self.named, self.trash = since, named, trash
        self.there = {int(f["id"]): str(f["name"]) for f in history["folders"]}
        self.kept = {number for number, name in self.there.items() if name in closed}
        self.left_out = {number for number, name in self.there.items() if name in drafts}
        self.called: dict[int, set[str]] = defaultdict(set)  # all names that a folder had
        for number, name in self.story.names.items():
            self.called[number].add(name.lower())
        for e in self.events:
            if e["what"] == "folder-renamed":
                self.called[e["folder"]] |= {e["name"].lower(), e["new_name"].lower()}
        self.back = returned(self.story.mails)
        self.folders = {gone.folder: gone for gone in self.deleted_folders()}

    @property
    def began(self) -> float:
        """From then on it knows everything."""
        return min((int(e["when"]) + 1 for e in self.events), default=float("inf"))

    def arrivals(self) -> dict[int, set[int]]:
        """Returns the UIDs whose arrival the history has recorded, by folder id."""
        found: dict[int, set[int]] = defaultdict(set)
        for mail in self.story.mails:
            for stay in mail.stays:
                if stay.came:
                    found[stay.folder].add(stay.uid)
        return found

    def is_wanted(self, folder: int) -> bool:
        if self.named:
            return bool(self.called[folder] & self.named)
        return folder not in self.left_out and not self.story.folder(folder).startswith(MADE)

    # ---- what was deleted ----

    def deleted_folders(self) -> Iterator[Gone]:
        """Also those that were thrown into the trash before: they were deleted then."""
        changed: dict[int, tuple[int, int]] = {}  # the time and the log entry of the last change
        thrown: dict[int, Gone] = {}
        for e in self.events:
            folder, when = e.get("folder", 0), int(e["when"])
            came, entry = changed.get(folder, (0, 0))
            whole = Gone(folder, ALL, came, when, (entry, e["number"]))
            if e["what"] == "folder-renamed":
                if is_in(e["new_name"], self.trash) and not is_in(e["name"], self.trash):
                    thrown[folder] = whole
                else:
                    thrown.pop(folder, None)
            elif e["what"] == "folder-deleted":
                gone = thrown.get(folder) or whole
                if when >= self.since and self.is_wanted(folder):
                    yield gone
            changed[folder] = when, e["number"]

    def last_stay(self, mail: Mail) -> Stay | None:
        """In the folder from which it was deleted, if that was lately."""
        return next((s for s in reversed(mail.stays) if s.folder not in self.kept
                     and s.left >= self.since and self.is_wanted(s.folder)), None)

    def went_with_folder(self, stay: Stay) -> bool:
        """Within a second, the log entries tell the order."""
        whole = self.folders.get(stay.folder)
        return whole is not None and (stay.left, stay.entries[1]) >= (whole.left, whole.entries[1])

    def deleted(self) -> Iterator[tuple[Gone, int]]:
        """And the UID that a mail has where deleted mail is kept, or 0."""
        for i, mail in enumerate(self.story.mails):
            stay = self.last_stay(mail)
            if (stay is None or i in self.back
                    or {folder for folder, _ in mail.places} - self.kept):
                continue
            kept = next((uid for _, uid in mail.places), 0)
            if kept or not self.went_with_folder(stay):
                yield Gone(stay.folder, stay.uid, stay.came, stay.left, stay.entries), kept

    def needs_backup(self, folder: int) -> bool:
        """Returns False if the server kept a deleted folder's messages, and all still exist."""
        mails = {i: mail for i, mail in enumerate(self.story.mails)
                 if any(s.folder == folder and self.went_with_folder(s) for s in mail.stays)}
        return not (any(s.folder in self.kept for mail in mails.values() for s in mail.stays)
                    and all(mail.places or i in self.back for i, mail in mails.items()))

    # ---- what was moved ----

    def was_moved(self, stay: Stay, names: set[str]) -> bool:
        """Away from a folder, lately; `names`: where the mail is now."""
        name = self.story.folder(stay.folder)
        return (stay.left >= self.since and stay.left > stay.came and stay.folder not in self.kept
                and name not in names and self.is_wanted(stay.folder)
                and (bool(self.named) or not is_in(name, self.trash)))

    def moved(self) -> Iterator[tuple[Gone, int, int]]:
        """From where, and to which folder and UID."""
        for mail in self.story.mails:
            there = [place for place in mail.places if place[0] not in self.kept]
            names = {self.there[folder] for folder, _ in there}
            for s in mail.stays if there else ():
                if self.was_moved(s, names):
                    yield from ((Gone(s.folder, s.uid, s.came, s.left), *at) for at in there)

    def came_after(self, folder: int, when: int) -> list[int]:
        """UIDs of mail that is in this folder, and was nowhere before."""
        return sorted(s.uid for mail in self.story.mails for s in mail.stays[:1]
                      if s.folder == folder and s.came >= when and s.left == 0)


def returned(mails: list[Mail]) -> set[int]:
    """Which of them came back since: each later one of the same Message-ID, subject and size stands
    for one that was deleted before. Within a second, the log entries tell the order."""
    alike: dict[Any, list[int]] = defaultdict(list)
    for i, mail in enumerate(mails):
        if mail.about.get("message_id"):
            alike[tuple(map(mail.about.get, ("message_id", "subject", "size")))].append(i)
    found = set()
    for same in alike.values():
        later = iter(same[1:])
        for i in same[:-1]:
            left = max(((s.left, s.entries[1]) for s in mails[i].stays), default=(0, 0))
            if not mails[i].places and any((s.came, s.entries[0]) >= left for j in later if j > i
                                           for s in mails[j].stays[:1]):
                found.add(i)
    return found
