"""traced.py: reads what the server has traced (GET /accounts/NAME/trace)."""
from __future__ import annotations

import urllib.parse
from dataclasses import asdict, dataclass, field, fields
from typing import Any

from tidemark.admin import Admin, Json
from tidemark.migrate.admin import page_of

NOT_ABOUT = ("count", "steps", "notes", "folders", "restore", "undelete")  # keys of a TracedMail


@dataclass(frozen=True)
class Step:
    """Something that was done to a mail."""
    when: int
    # One of not-kept, deferred, submitted, came, copied, moved, deleted, removed (moved or
    # deleted), flagged, folder-deleted, folder-renamed.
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


@dataclass
class TracedMail:
    """`about` is empty if the message arrived before the history begins."""
    about: Json = field(default_factory=dict)
    steps: list[Step] = field(default_factory=list)
    folders: list[str] = field(default_factory=list)  # where it is now


def step_of(given: Json) -> Step:
    values: Json = {f.name: tuple(value) if isinstance(value, list) else value
                    for f in fields(Step) if (value := given.get(f.name)) is not None}
    values["who"] = tuple(sorted(given.get("who", {}).items()))
    values["folders"] = given.get("folder_id", 0), given.get("to_id", 0)
    return Step(**values)


def about_of(mail: Json) -> Json:
    return {key: value for key, value in mail.items() if key not in NOT_ABOUT}


def read_trace(admin: Admin, account: str, **query: Any) -> Json:
    """Leaves out the parameters that are empty."""
    text = urllib.parse.urlencode({key: value for key, value in query.items() if value},
                                  errors="surrogateescape", quote_via=urllib.parse.quote)
    return admin.get(page_of(account, "/trace?" + text))


class Trace:
    """A complete trace. The OpenAPI description explains its fields."""

    def __init__(self, page: Json) -> None:
        self.began: int = page["since"]
        self.matching: int = page["matching"]
        self.nameless: int = page["nameless"]
        self.at_limit: int = page["at_limit"]
        self.actions = {(a["what"], a["detail"]): a["times"] for a in page["actions"]}
        self.recovery: set[int] = {f["id"] for f in page["folders"] if f["deleted_mail"]}
        self.sent_folders: set[int] = {f["id"] for f in page["folders"] if f["sent_mail"]}
        self.folder_steps = [step_of(s) for s in page["folder_steps"]]
        self.mails: list[TracedMail] = []
        self.is_truncated = False
        self.add(page)

    def add(self, page: Json) -> None:
        self.is_truncated |= page["truncated"]
        for m in page["mails"]:
            self.mails += m["count"] * [TracedMail(about_of(m), [step_of(s) for s in m["steps"]],
                                                   sorted(set(m["folders"])))]

    @staticmethod
    def read(admin: Admin, account: str, **query: Any) -> Trace | None:
        """Reads all pages. Returns None if the node's release cannot make a complete trace."""
        page = read_trace(admin, account, complete="true", **query)
        if "truncated" not in page:
            return None
        trace = Trace(page)
        while "next" in page:
            page = read_trace(admin, account, complete="true", offset=page["next"], **query)
            trace.add(page)
        return trace
