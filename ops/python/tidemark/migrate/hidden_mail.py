"""hidden_mail.py: detects the settings by which Gmail hides messages from IMAP.

Gmail treats a hidden message like a deleted one, and even confirms that it is gone. A message that
has left one folder may be hidden in another, so the import then deletes nothing in the account.

A folder that is cut off can show fewer messages than the limit, after a deletion. So it stays cut
off until a larger folder or the operator rules the limit out.
"""
from __future__ import annotations

from collections.abc import Callable, Set
from dataclasses import dataclass, field

SIZE_LIMITS = (1000, 2000, 5000, 10000)  # the choices of "Folder size limits"
CUT_OFF = ("%s: Gmail's setting \"Folder size limits\" (under Forwarding and POP/IMAP) probably "
           "hides all but the newest %d messages. Nothing is deleted in "
           "Tidemark. Turn the limit off, and then run the import with --repair; if it is off, "
           "pass --no-size-limit")
NO_ALL_MAIL = ("Gmail does not show \"All Mail\", so archived messages without a label cannot be "
               "imported, and nothing is deleted in Tidemark")
SHOW_ALL_MAIL = (". Enable \"Show in IMAP\" for All Mail in Gmail's settings (under Labels), or "
                 "pass --without-all-mail")


@dataclass
class HiddenMail:
    """What the source hides of one account. It adds to the account's `problems`."""
    problems: list[str]
    limits: tuple[int, ...] = ()  # the folder sizes that may result from a limit
    lacks_all_mail: bool = False
    cut_off: dict[str, int] = field(default_factory=dict)  # the limit, by folder
    save: Callable[[dict[str, int]], None] = lambda cut_off: None  # for later runs

    @property
    def exists(self) -> bool:
        return self.lacks_all_mail or bool(self.cut_off)

    def learn_sizes(self, sizes: list[int]) -> None:
        """The limit applies to all folders, so a larger one rules it out."""
        self.limits = tuple(limit for limit in SIZE_LIMITS if limit >= max(sizes, default=0))

    def check(self, name: str, size: int) -> None:
        if size in self.limits and name not in self.cut_off:
            self.cut_off[name] = size
            self.problems.append(CUT_OFF % (name, size))
            self.save(self.cut_off)

    def check_gone(self, name: str, shown: Set[int], gone: Set[int]) -> None:
        """Detects a limit at which no run has seen the folder: the oldest messages are gone, and
        with them the folder reaches it."""
        if shown and gone and self.limits and min(gone) < min(shown) and (
                len(shown) + len(gone) >= self.limits[0]):
            self.check(name, self.limits[0])
