"""survey.py: which accounts of the Dovecot on this machine have no news.

Dovecot's programs take 0.2 s of a core to open one account, and little more to look at a hundred
in one go. What they say is compared with what was kept with the account when a run had brought all
of it. If both sides are as they were then, there is nothing to do.

Each look comes before its accounts are brought: what changes in between is news for the next run.
"""
from __future__ import annotations

import hashlib
import json
import os
import subprocess
import tempfile
import threading
from dataclasses import dataclass, field
from typing import Any

from tidemark.migrate.mail import Result
from tidemark.migrate.tidemark import MARK, SCRIPTS, Tidemark

AT_ONCE = 100  # accounts
BROUGHT = MARK + "/brought"  # both looks, and folders, messages and scripts there were
NUMBERS = "messages uidvalidity uidnext highestmodseq guid"


@dataclass
class Look:
    """What an account has there: in short, and how many folders that is about."""
    digest: str
    folders: int


@dataclass
class Group:
    """Accounts that are looked at together, when the first of them is wanted."""
    users: list[str]
    lock: threading.Lock = field(default_factory=threading.Lock)
    looks: dict[str, Look] | None = None


class Survey:
    """`doveadm`: the program, with its options."""

    def __init__(self, doveadm: list[str], users: list[str]) -> None:
        self.doveadm = doveadm
        self.groups = {}
        for i in range(0, len(users), AT_ONCE):
            group = Group(users[i:i + AT_ONCE])
            self.groups.update(dict.fromkeys(group.users, group))

    def look(self, user: str) -> Look | None:
        """None: Dovecot does not say all of it."""
        group = self.groups[user]
        with group.lock:
            if group.looks is None:
                try:
                    group.looks = self.look_at(group.users)
                except (ValueError, LookupError):  # another version may write it otherwise
                    group.looks = {}
            return group.looks.get(user)

    def look_at(self, users: list[str]) -> dict[str, Look]:
        with tempfile.NamedTemporaryFile("w", encoding="utf-8") as f:
            f.write("".join(user + "\n" for user in users))
            f.flush()
            boxes = self.rows(["mailbox", "status"], f.name, NUMBERS, "INBOX", "*")
            facts = {user: [row for row in boxes if row["username"] == user] for user in users}
            folders = {user: len(rows) for user, rows in facts.items()}
            scripts = self.rows(["sieve", "list"], f.name)
            more = scripts + self.rows(["mailbox", "list"], f.name, "-s")
            for name in sorted({row["script"] for row in scripts}):
                more += [{**row, "script": name}
                         for row in self.rows(["sieve", "get"], f.name, "--", name)]
        for row in more:
            facts[row["username"]].append(row)
        homes = self.homes(users)
        return {user: Look(digest_of([facts[user], files_of(homes[user])]), folders[user])
                for user in users if folders[user] > 0 and user in homes}

    def rows(self, command: list[str], users: str, *more: str) -> list[dict[str, str]]:
        """Of accounts that it cannot open there are none; nor if it does not know the command."""
        out = self.ask("-f", "json", *command, "-F", users, *more)
        return list(json.loads(out or "[]"))

    def ask(self, *command: str) -> str:
        return subprocess.run([*self.doveadm, *command], check=False, stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL).stdout.decode("utf-8", "surrogateescape")

    def homes(self, users: list[str]) -> dict[str, str]:
        """It names them without their users, and leaves out those that it does not know."""
        found = [line for line in self.ask("user", "-f", "home", "--", *users).splitlines() if line]
        if len(found) == len(users):
            return dict(zip(users, found))
        if len(users) == 1:
            return {}
        half = len(users) // 2
        return {**self.homes(users[:half]), **self.homes(users[half:])}


def files_of(home: str) -> list[tuple[str, int, int]]:
    """Sieve scripts that no program manages."""
    folder = os.path.join(home, "sieve")
    names = [os.path.join(home, ".dovecot.sieve")]
    if os.path.isdir(folder):
        names += [os.path.join(folder, name) for name in sorted(os.listdir(folder))]
    stats = [(name, os.stat(name)) for name in names if os.path.isfile(name)]
    return [(name, s.st_mtime_ns, s.st_size) for name, s in stats]


def digest_of(facts: Any) -> str:
    facts = [sorted(json.dumps(fact, sort_keys=True) for fact in some) for some in facts]
    return hashlib.sha256(json.dumps(facts).encode()).hexdigest()[:32]


# ---- what is kept with the account here ----

def look_here(target: Tidemark, style: str) -> str:
    """`style`: how programs see its folders, and its scripts name them."""
    boxes = [repr(box) for box in target.mailboxes().values()]
    return digest_of([boxes, target.subscriptions(), [target.entry(SCRIPTS), style]])


def is_as_before(there: Look, target: Tidemark, style: str, result: Result) -> bool:
    """If so, `result` has what is there."""
    kept = target.entry(BROUGHT).split()
    if len(kept) != 5 or kept[0] != there.digest or kept[1] != look_here(target, style):
        return False
    result.folders, result.messages, result.scripts = map(int, kept[2:])
    result.tally.expect("", result.messages)
    result.tally.is_whole = True
    result.tally.close({"": sum(box.state.messages for box in target.mailboxes().values())})
    return True


def keep(there: Look, target: Tidemark, style: str, result: Result) -> None:
    """After a run that has `result`. What it could not bring, or has to say each time, is news."""
    if result.problems or result.remarks or there.folders != result.folders:
        return
    target.annotate(BROUGHT, "%s %s %d %d %d" % (there.digest, look_here(target, style),
                                                 result.folders, result.messages, result.scripts))
