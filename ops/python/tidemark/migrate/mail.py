"""mail.py: what a mailbox and a message are to this program, wherever they come from or go to."""
from __future__ import annotations

import re
from calendar import timegm
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime
from typing import Protocol

from tidemark.migrate.hidden_mail import HiddenMail
from tidemark.migrate.tally import Tally


DATE = "%d-%b-%Y %H:%M:%S %z"
MONTHS = ("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec")


PARTS = re.compile(r" ?(\d\d?)-(%s)-(\d{4}) (\d\d):(\d\d):(\d\d) ([+-])(\d\d)(\d\d)"
                   % "|".join(MONTHS))


def timestamp(date: str) -> int:
    """Seconds, of a date as IMAP writes it. There may be one for each of a million messages."""
    m = PARTS.fullmatch(date)
    if m is None:  # some servers do not keep to it
        return int(datetime.strptime(date.strip(), DATE).timestamp())
    day, month, year, hour, minute, second, sign, east, more = m.groups()
    zone = (int(east) * 60 + int(more)) * (-60 if sign == "+" else 60)
    return timegm((int(year), MONTHS.index(month) + 1, int(day), int(hour), int(minute),
                   int(second))) + zone


datetime.strptime("01-Jan-1970 00:00:00 +0000", DATE)  # loads what it needs, while files are root's


@dataclass
class Folder:
    name: str                    # names.py
    raw: str = ""                # as the server writes it
    special_use: str = ""        # "\\Sent"
    is_rest: bool = False        # it contributes only the messages that no other folder has


@dataclass
class State:
    """What IMAP says of a mailbox. A mod-sequence of 0: the server does not have any."""
    uidvalidity: int
    uidnext: int
    highestmodseq: int
    messages: int = 0


@dataclass
class Entry:
    """A message without its text."""
    flags: frozenset[str]        # without \\Recent; case of keywords as there
    modseq: int
    identity: int = 0            # the same in all its folders (labels.py); 0 if unknown
    has_flags: bool = True       # False if the server did not report them


@dataclass
class Message:
    uid: int
    body: bytes
    date: str                    # as IMAP writes it: "17-Jul-1996 02:44:25 -0700"
    savedate: str = ""
    has_date: bool = True        # False if `date` replaces a missing or invalid one


class Mailbox(Protocol):
    """An open folder."""
    state: State
    uids: list[int]              # as entries() has found them
    unlisted: int                # how many more the server counts
    faults: dict[int, str]       # messages that messages() could not read, and why

    def entries(self) -> dict[int, Entry]: ...

    def gone(self, uids: list[int]) -> set[int]:
        """Returns those of the UIDs that the server confirms not to exist."""

    def searched(self) -> set[int] | None:
        """Returns all UIDs, found without entries(), or None if the server cannot search."""

    def dates(self, first: int) -> dict[int, int]:
        """Of the messages from this UID on, as timestamp()."""

    def messages(self, uids: list[int]) -> Iterator[Message]:
        """Ascending; what is gone meanwhile is left out, and what cannot be read."""

    def uidls(self) -> dict[int, str]:
        """POP3 UIDLs that are not %08Xu%08Xv of UID and UIDVALIDITY."""


class Store(Protocol):
    """One account on the server that is left."""
    instead: dict[str, str]      # folders that another one keeps from the name behind them
    kept: set[str]               # folders in Tidemark that are left out, and must not be touched
    hidden: HiddenMail

    def folders(self) -> list[Folder]: ...
    def subscriptions(self) -> set[str]: ...
    def states(self, folders: list[Folder]) -> dict[str, State]: ...
    def open(self, folder: Folder) -> Mailbox: ...
    def close(self) -> None: ...


@dataclass
class Result:
    """What was done for one account."""
    account: str
    folders: int = 0
    messages: int = 0            # that are there now
    added: int = 0
    changed: int = 0
    removed: int = 0
    bytes: int = 0
    scripts: int = 0             # of Sieve, that are there now
    left_out: str = ""           # why it was not looked at
    names: str = ""              # how programs see its mailboxes from now on
    matched: set[str] = field(default_factory=set)  # options that have applied to a folder
    tally: Tally = field(default_factory=Tally)
    problems: list[str] = field(default_factory=list)
    remarks: list[str] = field(default_factory=list)  # that people want to know; all is well
