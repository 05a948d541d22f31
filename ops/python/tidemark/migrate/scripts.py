"""scripts.py: Sieve scripts: those that an account has on the other server, and what it gets here.

A script that does not compile here cannot filter. It comes along as a comment under a name of its
own, so that its owner can mend it, and each run names it as a problem; what filtered here before
goes on.
"""
from __future__ import annotations

import hashlib
import os
from collections.abc import Container
from dataclasses import dataclass, field
from typing import Protocol

from tidemark.migrate.files import files_of, owner_of
from tidemark.migrate.mail import Result
from tidemark.imap import Refused

FLAWED = " (not valid here)"
ONLY = "dovecot"  # what is called so that had no name
MAIL_FOLDERS = ("maildir", "mail", "mdbox", "sdbox", "dbox", "mbox")
NOTHING = b"keep;\r\n"  # what an empty one means, as which it would be refused


@dataclass
class Scripts:
    texts: dict[str, bytes] = field(default_factory=dict)
    active: str = ""
    unconfirmed: set[str] = field(default_factory=set)  # not listed, but not known to be gone


class Source(Protocol):
    def scripts(self) -> Scripts: ...

    def lacks_script(self, name: str) -> bool:
        """Returns whether the server, asked by name, confirms that it has no such script."""


def confirmed_scripts(source: Source, expected: set[str]) -> Scripts:
    """No count shows whether a listing is complete, so it proves no deletion."""
    found = source.scripts()
    found.unconfirmed = {name for name in expected - found.texts.keys()
                         if not source.lacks_script(name)}
    return found


def original_name(name: str) -> str:
    return name.removesuffix(FLAWED)


class Keeper(Protocol):
    """Tidemark's ManageSieve."""

    def scripts(self) -> Scripts: ...
    def put(self, name: str, text: bytes) -> str: ...
    def activate(self, name: str) -> None: ...
    def delete(self, name: str) -> None: ...
    def close(self) -> None: ...


def put_script(target: Keeper, name: str, text: bytes, result: Result) -> None:
    if warning := target.put(name, text):
        result.remarks.append("Sieve script %s: %s" % (name, warning))


# ---- as Dovecot keeps them ----

def home_of(root: str) -> str:
    """Of who has his mail in `root`: that itself, or what is above it (~/Maildir)."""
    above, name = os.path.split(os.path.normpath(root))
    return above if name.lstrip(".").lower() in MAIL_FOLDERS else root


def read(path: str) -> bytes:
    with open(path, "rb") as f:
        return f.read() or NOTHING


def of_home(home: str) -> Scripts:
    """sieve/NAME.sieve, and .dovecot.sieve: a link to the active one, or the only one itself."""
    found = Scripts()
    folder, active = os.path.join(home, "sieve"), os.path.join(home, ".dovecot.sieve")
    with files_of(owner_of(home)):
        for file in sorted(os.listdir(folder)) if os.path.isdir(folder) else []:
            if file.endswith(".sieve"):
                found.texts[file[:-len(".sieve")]] = read(os.path.join(folder, file))
        if os.path.isfile(active):
            target = os.path.basename(os.path.realpath(active))[:-len(".sieve")]
            found.active = target if os.path.islink(active) and target in found.texts else ONLY
            if found.active not in found.texts:
                found.texts[found.active] = read(active)
    return found


def is_gone_from_home(home: str, name: str) -> bool:
    """A directory without the folder sieve may be a copy of the mail only."""
    with files_of(owner_of(home)):
        return (os.path.isdir(os.path.join(home, "sieve"))
                and not os.path.lexists(os.path.join(home, "sieve", file_of(name))))


def write_home(home: str, scripts: Scripts) -> None:
    """By who may write there."""
    folder, active = os.path.join(home, "sieve"), os.path.join(home, ".dovecot.sieve")
    os.makedirs(folder, exist_ok=True)
    for name, text in scripts.texts.items():
        path = os.path.join(folder, file_of(name))
        with open(path + ".new", "wb") as f:
            f.write(text)
        os.rename(path + ".new", path)
    if os.path.lexists(active):
        os.unlink(active)
    if scripts.active:
        os.symlink(os.path.join("sieve", file_of(scripts.active)), active)


def file_of(name: str) -> str:
    return name.replace("/", "_") + ".sieve"


# ---- here ----

def digest(text: bytes) -> str:
    return hashlib.sha256(text).hexdigest()[:16]


def as_comment(text: bytes, why: str) -> bytes:
    lines = [b"This script does not work here:", *why.encode().splitlines(), b"",
             *text.splitlines()]
    return b"".join(b"# " + line + b"\r\n" for line in lines)


class BringingScripts:
    """`copied`: the digests of what earlier runs have brought, by name. What was made or changed
    here since then stays."""

    def __init__(self, there: Scripts, target: Keeper, copied: dict[str, str],
                 result: Result) -> None:
        self.there, self.target, self.copied, self.result = there, target, copied, result
        self.here = target.scripts()
        self.now: dict[str, str] = {}  # as `copied`, after this run

    def problem(self, name: str, text: str) -> None:
        self.result.problems.append("Sieve script %s: %s" % (name, text))

    def is_copy(self, name: str) -> bool:
        return name in self.here.texts and digest(self.here.texts[name]) == self.copied.get(name)

    def is_unconfirmed(self, name: str) -> bool:
        return original_name(name) in self.there.unconfirmed and name not in self.there.texts

    def all(self) -> dict[str, str]:
        """What is copied now."""
        for name, text in self.there.texts.items():
            old = self.here.texts.get(name)
            if old is None or old == text or self.is_copy(name):
                self.bring(name, text, old)
            else:
                self.problem(name, "Tidemark has a different script with this name, which was "
                                   "kept; delete it to import the source server's version")
        self.activate()
        for name in filter(self.is_copy, sorted(self.copied.keys() - self.now.keys())):
            if self.is_unconfirmed(name):
                self.now[name] = self.copied[name]
                self.problem(name, "the source server no longer lists the script, but does not "
                                   "confirm its deletion. It was kept; run the import again, or "
                                   "delete it with tidemark sieve delete")
            elif name != self.here.active:
                self.target.delete(name)
                self.result.removed += 1
        return self.now

    def bring(self, name: str, text: bytes, old: bytes | None) -> None:
        try:
            if old != text:
                put_script(self.target, name, text, self.result)
                self.result.added += old is None
                self.result.changed += old is not None
            self.now[name] = digest(text)
            self.result.scripts += 1
        except Refused as e:
            filters = "the script is active on the source server, but Tidemark rejected it: "
            self.problem(name, (filters if name == self.there.active else "") + e.text)
            if old is not None:
                self.now[name] = digest(old)
            self.keep_flawed(name + FLAWED, as_comment(text, e.text))

    def keep_flawed(self, name: str, text: bytes) -> None:
        if name in self.here.texts and not self.is_copy(name):
            return  # somebody mends it
        self.target.put(name, text)
        self.now[name] = digest(text)

    def activate(self) -> None:
        now, then = self.here.active, self.there.active
        if now == then or (then and self.now.get(then) != digest(self.there.texts[then])):
            return
        if not then and self.is_unconfirmed(now):
            return
        if now and not self.is_copy(now):
            self.problem(now, "this script was created or changed in Tidemark and remains active; "
                              "use tidemark sieve activate to activate another script")
            return
        self.target.activate(then)
        self.here.active = then


def bring_missing(there: Scripts, target: Keeper, deleted: Container[str],
                  result: Result) -> None:
    """What is here stays as it is, also which one filters, and that some were deleted."""
    here = target.scripts()
    for name, text in there.texts.items():
        if name in here.texts or name + FLAWED in here.texts or name in deleted:
            continue
        try:
            put_script(target, name, text, result)
            result.added += 1
        except Refused as e:
            target.put(name + FLAWED, as_comment(text, e.text))
            result.problems.append("Sieve script %s: Tidemark rejected the script: %s"
                                   % (name, e.text))
    result.scripts += len(there.texts)


def compare_scripts(there: Scripts, here: Scripts, result: Result) -> None:
    result.scripts += len(there.texts)
    for name, text in there.texts.items():
        if here.texts.get(name) != text:
            result.problems.append("Sieve script %s: the script %s" % (
                name, "differs in Tidemark; an import without --check updates it, unless it was "
                "changed in Tidemark" if name in here.texts else
                "is missing in Tidemark; use --repair to copy it"))
    if there.active != here.active:
        result.problems.append("Sieve script %s: the script is active on the source server, but "
                               "not in Tidemark; use tidemark sieve activate to change the active "
                               "script" % (there.active or "(none)"))
