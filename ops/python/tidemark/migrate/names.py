"""names.py: mailbox names: modified UTF-7 (RFC 3501 5.1.3), and other servers' ways to write them.

A name here is what Tidemark calls a mailbox: text in NFC, levels separated by "/", INBOX in
capitals.
"""
from __future__ import annotations

import base64
import re
import unicodedata
from collections.abc import Iterable

# How mail programs may see names here, by the delimiter and the prefix that other servers have.
STYLES = {("/", ""): "/", (".", ""): ".", ("/", "INBOX/"): "INBOX/", (".", "INBOX."): "INBOX."}

FORBIDDEN = re.compile("[\x00-\x1f\x7f-\x9f\u2028\u2029\ufdd0-\ufdef\ufffe\uffff\ud800-\udfff]")


def example(style: str) -> str:
    """Of STYLES."""
    return (style if len(style) > 1 else "") + "Lists" + style[-1] + "Old"


def decode_utf7(raw: str) -> str:
    """What is no modified UTF-7 stays as it is: some servers send UTF-8 instead."""
    def part(m: re.Match[str]) -> str:
        if m.group(1) == "":
            return "&"
        data = m.group(1).replace(",", "/")
        try:
            return base64.b64decode(data + "=" * (-len(data) % 4)).decode("utf-16-be")
        except ValueError:
            return m.group(0)
    return re.sub(r"&([A-Za-z0-9+,]*)-", part, raw)


def encode_utf7(name: str) -> str:
    def part(m: re.Match[str]) -> str:
        data = base64.b64encode(m.group(0).encode("utf-16-be")).decode().rstrip("=")
        return "&" + data.replace("/", ",") + "-"
    return re.sub(r"[^\x20-\x7e]+", part, name.replace("&", "&-"))


def level(text: str) -> str:
    """One level of a name. Another server may have a slash in it, nothing, or what no mailbox may
    be called here."""
    return FORBIDDEN.sub("_", unicodedata.normalize("NFC", text).replace("/", "\u2215")) or "_"


def from_levels(levels: Iterable[str]) -> str:
    first, *rest = levels
    return "/".join(["INBOX" if first.upper() == "INBOX" else level(first), *map(level, rest)])


def exchanged(level: str, delimiter: str | None) -> str:
    """Where dots separate levels, a slash is a letter: it becomes a dot, and who sees dots between
    levels here sees it as a slash again."""
    return level.replace("/", ".") if delimiter == "." else level


def levels_of(raw: str, delimiter: str | None, prefix: str) -> tuple[str, ...]:
    """Of a name from an IMAP server whose own mailboxes begin with `prefix` ("INBOX.")."""
    if prefix and raw.upper() != "INBOX" and raw.startswith(prefix):
        raw = raw[len(prefix):]
    text = decode_utf7(raw)
    levels = text.split(delimiter) if delimiter else [text]
    return tuple(exchanged(level, delimiter) for level in levels)


def from_wire(raw: str, delimiter: str | None, prefix: str) -> str:
    return from_levels(levels_of(raw, delimiter, prefix))


def to_wire(name: str, delimiter: str, prefix: str) -> str:
    """Reverses from_wire(), as far as that has lost nothing."""
    levels = [level.replace(".", "/") if delimiter == "." else level.replace("\u2215", "/")
              for level in name.split("/")]
    return name if name == "INBOX" else prefix + encode_utf7(delimiter.join(levels))


class Naming:
    """Mailboxes whose names differ on another server have different names here as well. Dovecot
    tells "\u00fc" in one character from "u" with two dots behind it, which look the same and are
    the same here: the second one is called "NAME (2)", with all that is below it."""

    def __init__(self, there: dict[str, tuple[str, ...]]) -> None:
        """`there`: their levels, by their names as they come."""
        self.levels: dict[tuple[str, ...], str] = {(): ""}
        self.taken: set[str] = set()
        self.names: dict[str, str] = {}
        self.instead: dict[str, str] = {}  # what had to be called otherwise: its name would be
        done: set[str] = set()
        # Who is called as here keeps the name, whatever the order is in which they come.
        for raw in sorted(there, key=lambda r: (from_levels(there[r]) != "/".join(there[r]),
                                                r.upper() != "INBOX", there[r], r)):
            name = self.place(there[raw])
            if name in done:  # "INBOX" and "INBOX.INBOX"
                name = self.free(name)
            done.add(name)
            self.names[raw] = name

    def free(self, wanted: str) -> str:
        name, number = wanted, 1
        while name in self.taken:
            number += 1
            name = "%s (%d)" % (wanted, number)
        self.taken.add(name)
        if name != wanted:
            self.instead[name] = wanted
        return name

    def place(self, levels: tuple[str, ...]) -> str:
        if levels and levels[0].upper() == "INBOX":
            levels = ("INBOX", *levels[1:])
        if levels not in self.levels:
            above = self.place(levels[:-1])
            self.levels[levels] = self.free((above and above + "/") + level(levels[-1]))
        return self.levels[levels]
