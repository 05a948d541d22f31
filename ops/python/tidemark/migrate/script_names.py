"""script_names.py: mailboxes in a Sieve script, which another server may call otherwise:
`fileinto "INBOX.Lists.Old"` is "Lists/Old" here."""
from __future__ import annotations

import re
from collections.abc import Callable

from tidemark.migrate.names import exchanged, from_levels

TOKEN = re.compile(rb'#[^\r\n]*|/\*.*?\*/|"(?:\\.|[^"\\])*"|:?[a-z_][a-z0-9_]*:?|[;{}]',
                   re.S | re.I)
# What follows `text:`. A line may end in CR, LF or both.
TEXT = re.compile(rb"[ \t]*(?:#[^\r\n]*)?(?=[\r\n]).*?[\r\n]\.(?![^\r\n])", re.S)


def mailbox_strings(script: bytes) -> list[tuple[int, int]]:
    """Where the names of mailboxes stand, without their quotes: the last string of a `fileinto`,
    those of a `mailboxexists`, and that of `:fcc`."""
    found: list[tuple[int, int]] = []
    strings: list[tuple[int, int]] = []  # of this command or test
    word = tag = b""
    at = 0
    while (m := TOKEN.search(script, at)) is not None:
        token, at = m.group().lower(), m.end()
        if token.startswith((b"#", b"/*")):
            continue
        if token == b"text:":
            text = TEXT.match(script, at)
            at = text.end() if text else at
        elif token.startswith(b'"'):
            (found if tag == b":fcc" else strings).append((m.start() + 1, at - 1))
            tag = b""
        elif token.startswith(b":"):
            tag = token
        else:
            if word in (b"fileinto", b"mailboxexists"):
                found += strings[-1:] if word == b"fileinto" else strings
            word, tag, strings = token, b"", []
    return found


def name_here(name: str, delimiter: str, prefix: str) -> str:
    if prefix and name.startswith(prefix):
        name = name[len(prefix):]
    outside_variables = r"(?![^{}]*\})"  # "Lists.${env.name}"
    levels = re.split(re.escape(delimiter) + outside_variables, name)
    return from_levels(exchanged(level, delimiter) for level in levels)


def converted(script: bytes, convert: Callable[[str], str]) -> bytes:
    parts, at = [], 0
    for begin, end in sorted(mailbox_strings(script)):
        name = script[begin:end].decode("utf-8", "surrogateescape")
        parts += [script[at:begin], convert(name).encode("utf-8", "surrogateescape")]
        at = end
    return b"".join(parts) + script[at:]


def as_here(script: bytes, delimiter: str, prefix: str) -> bytes:
    """`delimiter` and `prefix` are the other server's."""
    if delimiter in ("", "\\") or (delimiter == "/" and not prefix):
        return script
    return converted(script, lambda name: name_here(name, delimiter, prefix))


def with_renames(script: bytes, rename: Callable[[str], str], delimiter: str, prefix: str) -> bytes:
    """Applies --rename to a script whose names have this delimiter and prefix."""
    def convert(name: str) -> str:
        old = name_here(name, delimiter, prefix)
        if rename(old) == old:
            return name
        levels = [level.replace(".", "/") if delimiter == "." else level
                  for level in rename(old).split("/")]
        return re.sub(r'(["\\])', r"\\\1", prefix + delimiter.join(levels))
    return converted(script, convert)
