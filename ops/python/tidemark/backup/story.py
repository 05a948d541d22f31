"""story.py: in which folders each mail of an account was, and when, put together from its history
(GET /accounts/NAME/history). `undelete` chooses backups with it.

The history knows messages by folder and UID, which never means another one. A copy has a new UID;
here it is still the same mail.
"""
from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import groupby
from typing import Any

from tidemark.trace.traced import Step, TracedMail

Event = dict[str, Any]
Place = tuple[int, int]  # a folder's number, UID

ORDER = {"came": 0, "copied": 1, "expunged": 2}  # of what one entry of the log did


def uids_of(text: str) -> Iterator[int]:
    """1:3,5 -> 1 2 3 5"""
    for part in filter(None, text.split(",")):
        first, _, last = part.partition(":")
        yield from range(int(first), int(last or first) + 1)


@dataclass
class Stay:
    """In a folder. `came` 0: before all that is remembered; `left` 0: it is there."""
    folder: int
    uid: int
    came: int
    left: int = 0
    entries: tuple[int, int] = (0, 0)  # the numbers of the log entries of `came` and `left`


@dataclass
class Mail(TracedMail):
    """`about`: what was known when it came; nothing of what came before the history began.
    `steps` has only its expunges."""
    places: set[Place] = field(default_factory=set)
    stays: list[Stay] = field(default_factory=list)


class Story:
    def __init__(self, history: dict[str, Any]) -> None:
        self.names = {int(f["id"]): str(f["name"]) for f in history["folders"]}
        self.names |= {e["folder"]: e["name"] for e in history["events"]
                       if e["what"] == "folder-deleted"}
        self.recovery = {int(f["id"]) for f in history["folders"] if f.get("deleted_mail")}
        self.mails: list[Mail] = []
        self.inside: dict[int, dict[int, Mail]] = defaultdict(dict)  # by folder and UID
        for _, entry in groupby(history["events"], lambda e: int(e["number"])):
            self.take_entry(sorted(entry, key=lambda e: ORDER.get(e["what"], 3)))

    def folder(self, number: int) -> str:
        return self.names.get(number, "a deleted folder")

    # ---- events ----

    def take_entry(self, entry: list[Event]) -> None:
        for e in entry:
            if e["what"] == "came":
                for uid, about in zip(uids_of(e["uids"]), e["mails"]):
                    self.put(self.new(about), (e["folder"], uid), e)
            elif e["what"] == "copied":
                for uid, old in zip(uids_of(e["uids"]), uids_of(e["other_uids"])):
                    self.put(self.find((e["other_folder"], old)), (e["folder"], uid), e)
            elif e["what"] == "expunged":
                self.expunged(e)
            elif e["what"] == "folder-deleted":
                for uid in list(self.inside[e["folder"]]):
                    self.take((e["folder"], uid), e)

    def new(self, about: dict[str, Any]) -> Mail:
        mail = Mail(about)
        self.mails.append(mail)
        return mail

    def find(self, place: Place) -> Mail:
        """Of what came before the history began nothing else is known."""
        folder, uid = place
        if uid not in self.inside[folder]:
            self.put(self.new({}), place, {"when": 0, "number": 0})
        return self.inside[folder][uid]

    def put(self, mail: Mail, place: Place, e: Event) -> None:
        mail.places.add(place)
        mail.stays.append(Stay(*place, e["when"], entries=(e["number"], 0)))
        self.inside[place[0]][place[1]] = mail

    def take(self, place: Place, e: Event) -> None:
        mail = self.inside[place[0]].pop(place[1])
        mail.places.discard(place)
        stay = next(s for s in mail.stays if (s.folder, s.uid) == place)
        stay.left, stay.entries = e["when"], (stay.entries[0], e["number"])

    def expunged(self, e: Event) -> None:
        """A move is a copy and an expunge of the same message in one log entry."""
        for uid in uids_of(e["uids"]):
            mail = self.find((e["folder"], uid))
            self.take((e["folder"], uid), e)
            last = mail.stays[-1]
            is_move = last.entries == (e["number"], 0) and last.folder not in self.recovery
            what = "moved" if is_move else "deleted" if "cause" in e or "who" in e else "removed"
            mail.steps.append(Step(e["when"], what, self.folder(e["folder"])))
