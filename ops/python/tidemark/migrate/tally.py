"""tally.py: accounts for every message of an import: how many the source has, how many Tidemark
has, and why the numbers differ.

Tidemark's numbers are read from the server after the run. They are not derived from what the run
believes it has done, so a message that is missing without a reason shows up as "not_copied".
"""
from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import Any

from tidemark.messages import counted

REASONS = {
    "excluded": "in folders left out by --exclude",
    "calendar_or_contacts": "in calendar, contact and task folders",
    "in_other_folders": "in All Mail that another folder has",
    "unlisted": "counted but not listed by the source",
    "unreadable": "unreadable on the source",
    "not_storable": "refused by Tidemark",
    "needs_repair": "to be copied with --repair",
    "deleted_in_tidemark": "deleted or moved in Tidemark",
    "not_copied": "not copied yet",
}


@dataclass
class FolderCount:
    source: int
    missing: Counter[str] = field(default_factory=Counter)  # by a key of REASONS
    left_out: str = ""  # likewise


@dataclass
class Tally:
    """The numbers of one account."""
    folders: dict[str, FolderCount] = field(default_factory=dict)
    is_counted: bool = False  # both sides were counted
    is_whole: bool = False    # the source has reported a count for every folder
    here: int = 0
    missing: Counter[str] = field(default_factory=Counter)

    @property
    def source(self) -> int:
        return sum(count.source for count in self.folders.values())

    def expect(self, name: str, messages: int) -> None:
        """Starts the count of a folder, or starts it again."""
        self.folders[name] = FolderCount(messages)

    def leave_out(self, name: str, messages: int, reason: str) -> None:
        self.folders[name] = FolderCount(messages, left_out=reason)

    def miss(self, name: str, reason: str, messages: int) -> None:
        assert reason in REASONS
        self.folders[name].missing[reason] += messages

    def expunged(self, name: str, messages: int) -> None:
        """Records messages that left the source before they could be copied."""
        self.folders[name].source -= messages

    def close(self, here: dict[str, int]) -> dict[str, int]:
        """Takes the size of each folder in Tidemark. Returns the unexplained deficits."""
        deficits = {}
        self.missing = Counter()
        for name, count in self.folders.items():
            self.missing += count.missing
            deficit = count.source - sum(count.missing.values()) - here.get(name, 0)
            if deficit > 0:
                self.missing[count.left_out or "not_copied"] += deficit
                deficits.update({} if count.left_out else {name: deficit})
        self.here, self.is_counted = sum(here.values()), True
        return deficits


def totals(tallies: list[Tally]) -> dict[str, Any]:
    """Returns the keys of the last line, where source - missing + only_here = here."""
    done = [tally for tally in tallies if tally.is_counted]
    missing = sum((tally.missing for tally in done), Counter[str]())
    source, here = sum(tally.source for tally in done), sum(tally.here for tally in done)
    return {"source": source, "here": here,
            "missing": {reason: missing[reason] for reason in REASONS if missing[reason]},
            "only_here": here - source + sum(missing.values()),
            "uncounted_accounts": sum(not (t.is_counted and t.is_whole) for t in tallies)}


def sentence(total: dict[str, Any]) -> str:
    reasons = ["%d %s" % (count, REASONS[reason]) for reason, count in total["missing"].items()]
    if total["only_here"]:
        reasons.append("%d only in Tidemark" % total["only_here"])
    text = "the source has %s, and Tidemark has %d" % (
        counted(total["source"], "message", "messages"), total["here"])
    if reasons:
        text += ": " + ", ".join(reasons)
    if total["uncounted_accounts"]:
        text += "; %s could not be counted completely" % counted(total["uncounted_accounts"],
                                                                 "account", "accounts")
    return text
