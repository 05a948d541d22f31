"""story.py: what happened to each mail of an account, put together from its history
(GET /accounts/NAME/history).

The history knows messages by folder and UID, which never means another one. A copy has a new UID;
here it is still the same mail. Flags are told apart from the rest, and joined: what one program did
within a minute, or in an hour if it did much, is one event.
"""
from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import asdict, dataclass, field, replace
from itertools import groupby
from typing import Any

Event = dict[str, Any]
Place = tuple[int, int]  # a folder's number, UID

ORDER = {"came": 0, "copied": 1, "expunged": 2}  # of what one entry of the log did


def uids_of(text: str) -> Iterator[int]:
    """1:3,5 -> 1 2 3 5"""
    for part in filter(None, text.split(",")):
        first, _, last = part.partition(":")
        yield from range(int(first), int(last or first) + 1)


@dataclass(frozen=True)
class Step:
    """Something that was done to a mail."""
    when: int
    what: str  # came, copied, moved, deleted, folder-deleted, not-kept, flagged
    folder: str = ""
    to: str = ""
    modseq: int = 0
    who: tuple[tuple[str, Any], ...] = ()
    # Of flags:
    set: tuple[str, ...] = ()
    cleared: tuple[str, ...] = ()
    until: int = 0    # the last change that is told with it, if it was later
    changes: int = 0  # so often, if more than once
    some: bool = False  # of some mails in this folder: perhaps this one was not among them

    def json(self) -> dict[str, Any]:
        values = asdict(self) | {"who": dict(self.who)}
        return {key: value for key, value in values.items() if value}

    def takes_from(self, folder: str) -> bool:
        return self.what in ("moved", "deleted", "folder-deleted") and self.folder == folder

    def brings_into(self, folder: str) -> bool:
        return (self.to or self.folder) == folder and self.what in ("came", "copied", "moved")


@dataclass
class Stay:
    """In a folder. `came` 0: before all that is remembered; `left` 0: it is there."""
    folder: int
    uid: int
    came: int
    left: int = 0


@dataclass
class Mail:
    """`about`: what was known when it came; nothing of what came before the history began."""
    about: dict[str, Any] = field(default_factory=dict)
    steps: list[Step] = field(default_factory=list)
    places: set[Place] = field(default_factory=set)
    stays: list[Stay] = field(default_factory=list)

    def flagged(self, step: Step) -> None:
        """Where it belongs: while the mail was in that folder."""
        came = max((s.when for s in self.steps if s.brings_into(step.folder)), default=0)
        if step.when < came <= max(step.until, step.when):
            step = replace(step, when=came)
        at = next((i for i, s in enumerate(self.steps) if s.when > step.when or
                   (s.when == step.when and s.takes_from(step.folder))), len(self.steps))
        self.steps.insert(at, step)


class Story:
    def __init__(self, history: dict[str, Any]) -> None:
        self.names = {int(f["id"]): str(f["name"]) for f in history["folders"]}
        for e in history["events"]:
            if e["what"] == "folder-deleted":
                self.names[e["folder"]] = e["name"]
        self.mails: list[Mail] = []
        self.at: dict[Place, Mail] = {}
        self.ever: dict[Place, Mail] = {}
        self.began = min((int(e["when"]) for e in history["events"] + history["flags"]), default=0)
        for _, entry in groupby(history["events"], lambda e: int(e["number"])):
            self.take_entry(sorted(entry, key=lambda e: ORDER.get(e["what"], 3)))
        for e in sorted(history["flags"], key=lambda e: int(e["modseq"])):
            self.flagged(e)

    def folder(self, number: int) -> str:
        return self.names.get(number, "a deleted folder")

    def folders(self, mail: Mail) -> list[str]:
        """Where it is now."""
        return sorted({self.folder(folder) for folder, _ in mail.places})

    # ---- events ----

    def take_entry(self, entry: list[Event]) -> None:
        moves = {(e["folder"], e["other_folder"]) for e in entry
                 if e["what"] == "expunged" and "other_folder" in e}
        for e in entry:
            if e["what"] == "came":
                self.came(e)
            elif e["what"] == "copied":
                self.copied(e, "moved" if (e["other_folder"], e["folder"]) in moves else "copied")
            elif e["what"] == "expunged":
                self.expunged(e)
            elif e["what"] == "folder-deleted":
                self.folder_deleted(e)
            elif e["what"] == "not-kept":
                self.new(e["mails"][0]).steps.append(self.step(e, "not-kept"))

    def step(self, e: Event, what: str, folder: int = 0, to: int = 0) -> Step:
        return Step(e["when"], what, self.folder(folder) if folder else "",
                    self.folder(to) if to else "", e.get("modseq", 0),
                    tuple(sorted(e.get("who", {}).items())))

    def new(self, about: dict[str, Any]) -> Mail:
        mail = Mail(about)
        self.mails.append(mail)
        return mail

    def find(self, place: Place) -> Mail:
        """Of what came before the history began nothing else is known."""
        if place not in self.at:
            self.put(self.new({}), place, 0)
        return self.at[place]

    def put(self, mail: Mail, place: Place, when: int) -> None:
        mail.places.add(place)
        mail.stays.append(Stay(*place, when))
        self.at[place] = self.ever[place] = mail

    def take(self, place: Place, when: int) -> None:
        mail = self.at.pop(place)
        mail.places.discard(place)
        next(s for s in mail.stays if (s.folder, s.uid) == place).left = when

    def came(self, e: Event) -> None:
        for uid, about in zip(uids_of(e["uids"]), e["mails"]):
            mail = self.new(about)
            mail.steps.append(self.step(e, "came", e["folder"]))
            self.put(mail, (e["folder"], uid), e["when"])

    def copied(self, e: Event, what: str) -> None:
        for uid, old in zip(uids_of(e["uids"]), uids_of(e["other_uids"])):
            mail = self.find((e["other_folder"], old))
            mail.steps.append(self.step(e, what, e["other_folder"], e["folder"]))
            self.put(mail, (e["folder"], uid), e["when"])

    def expunged(self, e: Event) -> None:
        for uid in uids_of(e["uids"]):
            mail = self.find((e["folder"], uid))
            if "other_folder" not in e:  # else it was moved, and that is told
                mail.steps.append(self.step(e, "deleted", e["folder"]))
            self.take((e["folder"], uid), e["when"])

    def folder_deleted(self, e: Event) -> None:
        for place in [p for p in self.at if p[0] == e["folder"]]:
            self.at[place].steps.append(self.step(e, "folder-deleted", e["folder"]))
            self.take(place, e["when"])

    def flagged(self, e: Event) -> None:
        step = replace(self.step(e, "flagged", e["folder"]), set=tuple(e.get("set", ())),
                       cleared=tuple(e.get("cleared", ())), some="some" in e,
                       until=e["until"] if e["until"] > e["when"] else 0,
                       changes=e["changes"] if e["changes"] > 1 else 0)
        uids = list(uids_of(e["uids"]))
        if len(uids) > 1 and not step.some:
            step = replace(step, changes=0)  # of all together
        for uid in uids:
            place = (e["folder"], uid)
            if place in self.ever:
                self.ever[place].flagged(step)
            elif not step.some:
                self.find(place).flagged(step)


def chosen(story: Story, message_id: str = "", subject: str = "", folder: str = "",
           since: float = 0) -> Iterable[Mail]:
    """The mails that are asked for; empty or 0: whatever it is."""
    for mail in story.mails:
        texts = {text for s in mail.steps for text in (s.folder, s.to)}
        if ((not message_id or mail.about.get("message_id") == message_id.strip(" <>"))
                and subject.casefold() in mail.about.get("subject", "").casefold()
                and (not folder or folder in texts)
                and mail.steps and mail.steps[-1].when >= since):
            yield mail
