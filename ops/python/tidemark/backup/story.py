"""story.py: what happened to each mail of an account, put together from its history
(GET /accounts/NAME/history).

The history knows messages by folder and UID, which never means another one. A copy has a new UID;
here it is still the same mail. Flags are told apart from the rest, and joined: what one program did
within a minute, or in an hour if it did much, is one event.
"""
from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field, replace
from itertools import groupby
from typing import Any

Event = dict[str, Any]
Place = tuple[int, int]  # a folder's number, UID

ORDER = {"came": 0, "copied": 1, "expunged": 2}  # of what one entry of the log did
NOT_STORED = ("not-kept", "deferred", "submitted")  # events that changed no folder


def uids_of(text: str) -> Iterator[int]:
    """1:3,5 -> 1 2 3 5"""
    for part in filter(None, text.split(",")):
        first, _, last = part.partition(":")
        yield from range(int(first), int(last or first) + 1)


@dataclass(frozen=True)
class Step:
    """Something that was done to a mail."""
    when: int
    # One of NOT_STORED, or came, copied, moved, deleted, removed (moved or deleted), flagged,
    # folder-deleted, folder-renamed.
    what: str
    folder: str = ""  # its name at that time, as is `to`
    to: str = ""
    modseq: int = 0
    who: tuple[tuple[str, Any], ...] = ()
    folders: tuple[int, int] = (0, 0)  # the ids of `folder` and `to`
    cause: str = ""     # as in the history, except "requested"
    account: str = ""   # the other account of a copy or a move
    decision: str = ""  # of a filter, the server or the relay
    flags: tuple[str, ...] = ()  # with which the message arrived
    # Of flags, and `until` and `changes` also of repeated deferrals:
    set: tuple[str, ...] = ()
    cleared: tuple[str, ...] = ()
    until: int = 0    # the last change that is told with it, if it was later
    changes: int = 0  # so often, if more than once
    some: bool = False  # of some mails in this folder: perhaps this one was not among them

    def json(self) -> dict[str, Any]:
        values = asdict(self) | {"who": dict(self.who), "folders": None}
        return {key: value for key, value in values.items() if value}

    def takes_from(self, folder: int) -> bool:
        return (self.what in ("moved", "deleted", "removed", "folder-deleted")
                and self.folders[0] == folder)

    def brings_into(self, folder: int) -> bool:
        return self.folders[0 if self.what == "came" else 1] == folder


@dataclass
class Stay:
    """In a folder. `came` 0: before all that is remembered; `left` 0: it is there."""
    folder: int
    uid: int
    came: int
    left: int = 0
    entries: tuple[int, int] = (0, 0)  # the numbers of the log entries of `came` and `left`


@dataclass
class Mail:
    """`about`: what was known when it came; nothing of what came before the history began."""
    about: dict[str, Any] = field(default_factory=dict)
    steps: list[Step] = field(default_factory=list)
    places: set[Place] = field(default_factory=set)
    stays: list[Stay] = field(default_factory=list)
    source: tuple[str, Place] | None = None  # in the account from which it was copied or moved

    def flagged(self, step: Step) -> None:
        """Where it belongs: while the mail was in that folder."""
        came = max((s.when for s in self.steps if s.brings_into(step.folders[0])), default=0)
        if step.when < came <= max(step.until, step.when):
            step = replace(step, when=came)
        at = next((i for i, s in enumerate(self.steps) if s.when > step.when or
                   (s.when == step.when and s.takes_from(step.folders[0]))), len(self.steps))
        self.steps.insert(at, step)


class Story:
    def __init__(self, history: dict[str, Any]) -> None:
        self.names = {int(f["id"]): str(f["name"]) for f in history["folders"]}
        self.recovery = {int(f["id"]) for f in history["folders"] if f.get("deleted_mail")}
        self.renames: dict[int, list[Event]] = defaultdict(list)
        for e in history["events"]:
            if e["what"] == "folder-deleted":
                self.names[e["folder"]] = e["name"]
            elif e["what"] == "folder-renamed":
                self.renames[e["folder"]].append(e)
        self.mails: list[Mail] = []
        self.folder_steps: list[Step] = []  # deletions and renames
        self.inside: dict[int, dict[int, Mail]] = defaultdict(dict)  # by folder and UID
        self.ever: dict[Place, Mail] = {}
        self.began = min((int(e["when"]) for e in history["events"] + history["flags"]), default=0)
        for _, entry in groupby(history["events"], lambda e: int(e["number"])):
            self.take_entry(sorted(entry, key=lambda e: ORDER.get(e["what"], 3)))
        for e in sorted(history["flags"], key=lambda e: int(e["modseq"])):
            self.flagged(e)

    def folder(self, number: int) -> str:
        return self.names.get(number, "a deleted folder")

    def folder_at(self, number: int, e: Event) -> str:
        """Returns the folder's name at the time of an event. Flag changes have no log entry."""
        key = "number" if "number" in e else "when"
        return next((str(rename["name"]) for rename in self.renames.get(number, ())
                     if rename[key] >= e[key]), self.folder(number))

    def called(self, name: str) -> set[int]:
        """Returns the folders that have or had this name."""
        name = "INBOX" if name.upper() == "INBOX" else name
        return {number for number in {*self.names, *self.renames} if name == self.folder(number)
                or any(name == rename["name"] for rename in self.renames.get(number, ()))}

    def folders(self, mail: Mail) -> list[str]:
        """Where it is now."""
        return sorted({self.folder(folder) for folder, _ in mail.places})

    # ---- events ----

    def take_entry(self, entry: list[Event]) -> None:
        """A move is a copy and an expunge of the same message in one log entry. The `other_folder`
        of the expunge is not reliable in the events of releases before 0.11.0."""
        copies: dict[Place, list[Event]] = defaultdict(list)
        for e in entry:
            if e["what"] == "came":
                self.came(e)
            elif e["what"] == "copied":
                self.copied(e, copies)
            elif e["what"] == "expunged":
                self.expunged(e, copies)
            elif e["what"] == "folder-deleted":
                self.folder_deleted(e, copies)
            elif e["what"] == "folder-renamed":
                self.folder_renamed(e)
            elif e["what"] in NOT_STORED:
                about = e["mails"][0]
                self.new(about).steps.append(
                    replace(self.step(e, e["what"]), decision=about.get("decision", "")))

    def step(self, e: Event, what: str, folder: int = 0, to: int = 0) -> Step:
        cause = e.get("cause", {})
        return Step(e["when"], what, self.folder_at(folder, e) if folder else "",
                    self.folder_at(to, e) if to else "", e.get("modseq", 0),
                    tuple(sorted(e.get("who", {}).items())), (folder, to),
                    "" if cause.get("what") == "requested" else cause.get("what", ""),
                    cause.get("account", ""))

    def copy_step(self, e: Event, what: str = "copied") -> Step:
        return self.step(e, what, e["other_folder"], e["folder"])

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
        self.inside[place[0]][place[1]] = self.ever[place] = mail

    def take(self, place: Place, e: Event) -> None:
        mail = self.inside[place[0]].pop(place[1])
        mail.places.discard(place)
        stay = next(s for s in mail.stays if (s.folder, s.uid) == place)
        stay.left, stay.entries = e["when"], (stay.entries[0], e["number"])

    def came(self, e: Event) -> None:
        step, cause = self.step(e, "came", e["folder"]), e.get("cause", {})
        sources = uids_of(cause.get("uids", ""))
        for uid, about in zip(uids_of(e["uids"]), e["mails"]):
            mail = self.new(about)
            mail.steps.append(replace(step, decision=about.get("decision", ""),
                                      flags=tuple(about.get("flags", ()))))
            if source := next(sources, 0):
                mail.source = cause["account"], (cause["folder"], source)
            self.put(mail, (e["folder"], uid), e)

    def copied(self, e: Event, copies: dict[Place, list[Event]]) -> None:
        step = self.copy_step(e)
        for uid, old in zip(uids_of(e["uids"]), uids_of(e["other_uids"])):
            mail = self.find((e["other_folder"], old))
            mail.steps.append(step)
            copies[e["other_folder"], old].append(e)
            self.put(mail, (e["folder"], uid), e)

    def leave(self, place: Place, e: Event, step: Step, copies: list[Event]) -> None:
        """Adds the step with which a message left its folder. The step includes the copies that the
        same change made: one to the recovery folder, and one to the target of a move."""
        mail = self.find(place)
        own = [c for c in copies if c.get("who") == e.get("who")]
        moves = [c for c in own
                 if c["folder"] not in self.recovery and step.what != "folder-deleted"]
        if own:
            copy = (moves or own)[-1]
            mail.steps.remove(self.copy_step(copy))
            if moves:
                step = self.copy_step(copy, "moved")
            elif step.what == "moved":  # to another account
                mail.steps.append(self.copy_step(copy))
            else:
                step = replace(step, to=self.folder(copy["folder"]),
                               folders=(place[0], copy["folder"]))
        mail.steps.append(step)
        self.take(place, e)

    def expunged(self, e: Event, copies: dict[Place, list[Event]]) -> None:
        step = self.step(e, "deleted", e["folder"])
        if step.cause == "moved-out":
            step = replace(step, what="moved", to=e["cause"].get("name", ""))
        elif step.cause == "folder-full" or (
                e["folder"] in self.recovery and dict(step.who).get("service", "rule") != "rule"):
            # No client can expunge there. The event names the one that made the folder overflow.
            step = replace(step, who=(), cause="folder-full")
        elif "cause" not in e and "who" not in e:
            step = replace(step, what="removed")
        for uid in uids_of(e["uids"]):
            self.leave((e["folder"], uid), e, step, copies.get((e["folder"], uid), []))

    def folder_deleted(self, e: Event, copies: dict[Place, list[Event]]) -> None:
        step = self.step(e, "folder-deleted", e["folder"])
        self.folder_steps.append(step)
        for uid in list(self.inside[e["folder"]]):
            self.leave((e["folder"], uid), e, step, copies.get((e["folder"], uid), []))

    def folder_renamed(self, e: Event) -> None:
        step = replace(self.step(e, "folder-renamed", e["folder"]), folder=e["name"],
                       to=e["new_name"])
        self.folder_steps.append(step)
        for mail in self.inside[e["folder"]].values():
            mail.steps.append(step)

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
                self.flagged_only(place, step)

    def flagged_only(self, place: Place, step: Step) -> None:
        """Adds an old message of which the history has only flag changes."""
        mail = self.find(place)
        mail.steps += [s for s in self.folder_steps if s.folders[0] == place[0]]
        if any(s.what == "folder-deleted" for s in mail.steps):
            mail.places.clear()
        mail.flagged(step)
