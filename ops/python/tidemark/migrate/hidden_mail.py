"""hidden_mail.py: detects the settings by which Gmail hides messages from IMAP.

Gmail treats a hidden message like a deleted one, and even confirms that it is gone. A message that
has left one folder may be hidden in another, so the import then deletes nothing in the account.
"""
from __future__ import annotations

from dataclasses import dataclass, field

SIZE_LIMITS = (1000, 2000, 5000, 10000)  # the choices of "Folder size limits"
CUT_OFF = ("%s: Gmail shows exactly %d messages, so its setting \"Folder size limits\" (under "
           "Forwarding and POP/IMAP) probably hides the older ones. Nothing is deleted in "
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
    cut_off: set[str] = field(default_factory=set)  # folders

    @property
    def exists(self) -> bool:
        return self.lacks_all_mail or bool(self.cut_off)

    def learn_sizes(self, sizes: list[int]) -> None:
        """The limit applies to all folders, so a larger one rules it out."""
        self.limits = tuple(limit for limit in SIZE_LIMITS if limit >= max(sizes, default=0))

    def check(self, name: str, size: int) -> None:
        if size in self.limits and name not in self.cut_off:
            self.cut_off.add(name)
            self.problems.append(CUT_OFF % (name, size))
