"""imap_response.py: one response, read strictly: for tools that check a server. What is not IMAP
raises NoImap. (imap.py understands what servers really write, as tools that move mail must.)"""
from __future__ import annotations

import re
from typing import Optional

from tidemark.imap import ITEM, VALUE, Lost, Value, value_of

STATUSES = ("OK", "NO", "BAD", "BYE", "PREAUTH")
SYSTEM_FLAGS = {"\\answered", "\\flagged", "\\deleted", "\\seen", "\\draft", "\\recent"}
SHOWN = 300
PLAIN = rb'[^\x00-\x20\x7f-\xff(){"'
TOKEN = re.compile(VALUE % (ITEM + b"|" + PLAIN + b"]+"), re.S)
CODE_TOKEN = re.compile(VALUE % (PLAIN + rb"\]]+"), re.S)  # in a response code "]" ends an atom
TAG, NAME = rb'\*|[^\x00-\x20\x7f-\xff(){%"\\*+]+', rb'[A-Za-z][^\x00-\x20(){%*"\]]*'
HEAD = re.compile(b"(" + TAG + b") (?:([0-9]+) )?(" + NAME + b")")
NO_STRING = re.compile(rb"[\x00\r\n\x80-\xff]|\\[^\\\"]")


class NoImap(Lost):
    """The server said something that is not IMAP."""


class Scanner:
    """Values of a response, without its CRLF."""

    def __init__(self, data: bytes, at: int) -> None:
        self.data, self.at = data, at

    def fail(self, why: str) -> NoImap:
        return NoImap("%s at byte %d of the response %r" % (why, self.at, self.data[:SHOWN]))

    def values(self, in_code: bool = False) -> list[Value]:
        """All up to the end, or to the "]" of a response code."""
        top: list[Value] = []
        open_lists, is_first = [top], True
        while self.at < len(self.data) and not (
                in_code and len(open_lists) == 1 and self.data[self.at:self.at + 1] == b"]"):
            m = (CODE_TOKEN if in_code else TOKEN).match(self.data, self.at)
            if m is None:
                raise self.fail("expected a value")
            blanks, start, end, quoted, literal, atom = m.groups()
            # Lists of addresses and parts stand without blanks.
            if len(blanks) != (0 if is_first or end else 1) and not (start and not blanks):
                raise self.fail("missing or extra space")
            self.at, is_first = m.end(), bool(start)
            if start:
                inner: list[Value] = []
                open_lists[-1].append(inner)
                open_lists.append(inner)
            elif end:
                if len(open_lists) == 1:
                    raise self.fail("unmatched closing parenthesis")
                open_lists.pop()
            else:
                open_lists[-1].append(self.value(quoted, literal, atom))
        if len(open_lists) > 1:
            raise self.fail("missing closing parenthesis")
        return top

    def value(self, quoted: Optional[bytes], literal: Optional[bytes], atom: bytes) -> Value:
        if quoted is not None:
            if NO_STRING.search(quoted):
                raise self.fail("invalid character or escape in a quoted string")
            return re.sub(rb"\\(.)", rb"\1", quoted)
        if literal is None:
            return value_of(atom)
        start, self.at = self.at, self.at + int(literal)
        return self.data[start:self.at]


class Response:
    """`kind` is the tag, "*" or "+"; `name` its word in capitals. A status has a code, its
    arguments and a text; FETCH has a number and items; all else has values."""

    def __init__(self, data: bytes) -> None:
        self.data = data
        self.number: Optional[int] = None
        self.values: list[Value] = []
        self.items: dict[str, Value] = {}
        self.code, self.text = "", ""
        self.code_args: list[Value] = []
        if data.startswith(b"+"):
            self.kind = self.name = "+"
            self.text = self.rest(data[1:].removeprefix(b" "))
            return
        head = HEAD.match(data)
        if head is None:
            raise NoImap("malformed response line: %r" % data[:SHOWN])
        self.kind, self.name = head.group(1).decode(), head.group(3).decode().upper()
        self.number = int(head.group(2)) if head.group(2) else None
        if self.kind != "*" and self.name not in STATUSES:
            raise NoImap("tagged response is not a status response: %r" % data[:SHOWN])
        self.take(Scanner(data, head.end()))

    def take(self, scanner: Scanner) -> None:
        """What stands behind its name."""
        more = scanner.data[scanner.at:scanner.at + 1]
        if more not in (b"", b" "):
            raise scanner.fail("expected a space")
        scanner.at += len(more)
        if self.name in STATUSES:
            self.take_status(scanner)
        elif self.name == "FETCH":
            self.take_items(scanner)
        elif self.name == "THREAD":
            self.text = self.rest(scanner.data[scanner.at:])
        else:
            self.values = scanner.values()
            if self.name == "FLAGS":
                check_flags(scanner, self.values[0] if self.values else None)

    def take_status(self, scanner: Scanner) -> None:
        if scanner.data[scanner.at:scanner.at + 1] == b"[":
            scanner.at += 1
            name, *self.code_args = scanner.values(in_code=True) or [None]
            if not isinstance(name, str) or scanner.data[scanner.at:scanner.at + 1] != b"]":
                raise scanner.fail("malformed response code")
            self.code = name.upper()
            scanner.at += 1
            if self.code == "PERMANENTFLAGS":
                check_flags(scanner, [f for f in self.code_args[0] if f != "\\*"])
        self.text = self.rest(scanner.data[scanner.at:].removeprefix(b" "))

    def take_items(self, scanner: Scanner) -> None:
        values = scanner.values()
        if len(values) != 1 or not isinstance(values[0], list) or len(values[0]) % 2:
            raise scanner.fail("malformed list of FETCH items")
        for name, value in zip(values[0][::2], values[0][1::2]):
            if not isinstance(name, str) or name.upper() in self.items:
                raise scanner.fail("invalid or duplicate FETCH item %r" % name)
            self.items[name.upper()] = value
        if "FLAGS" in self.items:
            check_flags(scanner, self.items["FLAGS"])

    def rest(self, text: bytes) -> str:
        if re.search(rb"[\r\n\x00]", text):
            raise NoImap("response text contains CR, LF or NUL: %r" % self.data[:SHOWN])
        return text.decode("utf-8", "replace")

    def __repr__(self) -> str:
        return repr(self.data[:SHOWN])


def check_flags(scanner: Scanner, flags: Value) -> None:
    """No flag twice, and none with a backslash that no RFC knows (RFC 3501, 9: flag-extension)."""
    if not isinstance(flags, list):
        raise scanner.fail("expected a list of flags")
    lower = [str(f).lower() for f in flags]
    if len(set(lower)) != len(lower):
        raise scanner.fail("duplicate flag")
    if any(f.startswith("\\") and f not in SYSTEM_FLAGS for f in lower):
        raise scanner.fail("unknown system flag")


class Result:
    """What one command brought: the tagged response, and all untagged before it."""

    def __init__(self, tagged: Response, untagged: list[Response]) -> None:
        self.tagged, self.untagged = tagged, untagged
        self.status, self.text = tagged.name, tagged.text
        self.code, self.code_args = tagged.code, tagged.code_args
        self.ok = self.status == "OK"

    def all(self, name: str) -> list[Response]:
        return [r for r in self.untagged if r.name == name]

    def codes(self) -> dict[str, list[Value]]:
        """Every response code, untagged and tagged, with its arguments."""
        return {r.code: r.code_args for r in [*self.untagged, self.tagged] if r.code}

    def search(self) -> list[int]:
        """Numbers of all SEARCH responses, without MODSEQ."""
        return [v for r in self.all("SEARCH") for v in r.values if isinstance(v, int)]

    def by_uid(self) -> dict[int, dict[str, Value]]:
        """UID -> items; those of one message are joined, what came without UID is left out."""
        out: dict[int, dict[str, Value]] = {}
        for r in self.all("FETCH"):
            if "UID" in r.items:
                out.setdefault(r.items["UID"], {}).update(r.items)
        return out
