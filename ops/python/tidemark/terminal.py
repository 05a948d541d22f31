"""terminal.py: text for people: colours, tables, times and sizes. Where there is no terminal it is
plain."""
from __future__ import annotations

import json
import os
import re
import shutil
import textwrap
import time
import unicodedata
from typing import Callable, TextIO

COLOURS = {"red": "1;31", "yellow": "33", "green": "32", "bold": "1", "dim": "2"}
PAINT = re.compile(r"\x1b\[[0-9;]*m")
# Controls, format characters such as bidi overrides, line separators and lone surrogates.
UNSAFE_CATEGORIES = {"Cc", "Cf", "Zl", "Zp", "Cs"}


def clean(text: object, replace: Callable[[str], str] = lambda _: "?", keep: str = "") -> str:
    """Replaces each character that could control a terminal or reorder its text, except for the
    characters in `keep`. All text from users and remote servers must pass through this function."""
    return "".join(replace(c) if c not in keep and unicodedata.category(c) in UNSAFE_CATEGORIES
                   else c for c in str(text))


def clean_json(text: str) -> str:
    """Escapes the unsafe characters in JSON text, without changing its value."""
    return clean(text, lambda c: json.dumps(c)[1:-1], keep="\n")


def width_of(text: str) -> int:
    return len(PAINT.sub("", text))


def cut(text: str, width: int) -> str:
    """Of a line that may have colours, what fits."""
    if width_of(text) <= width:
        return text
    out, seen = "", 0
    for part in re.split(r"(\x1b\[[0-9;]*m)", text):
        if PAINT.fullmatch(part):
            out += part
        else:
            out += part[:max(width - seen, 0)]
            seen += len(part)
    return out


class Terminal:
    """What can be shown on `out`."""

    def __init__(self, out: TextIO) -> None:
        self.out = out
        self.is_one = out.isatty()
        self.colours = self.is_one and "NO_COLOR" not in os.environ
        size = shutil.get_terminal_size((100, 50))
        self.width, self.height = (size.columns, size.lines) if self.is_one else (1000, 1000)

    def paint(self, text: str, colour: str) -> str:
        return "\x1b[%sm%s\x1b[0m" % (COLOURS[colour], text) if self.colours and text else text

    def show(self, lines: list[str]) -> None:
        print("\n".join(lines), file=self.out, flush=True)

    def redraw(self, lines: list[str]) -> None:
        """In place of what was there."""
        fitting = [cut(line, self.width) + "\x1b[K" for line in lines[:self.height - 1]]
        self.out.write("\x1b[H" + "\n".join(fitting) + "\x1b[J")
        self.out.flush()

    def folded(self, before: str, text: str) -> list[str]:
        """On more lines, if it is too long; those stand below the text."""
        return textwrap.wrap(text, max(self.width, 60), initial_indent=before,
                             subsequent_indent=" " * len(before), break_on_hyphens=False)

    def table(self, head: list[str], rows: list[list[str]]) -> list[str]:
        """Columns of numbers stand right; those that are empty everywhere are left out."""
        kept = [i for i in range(len(head)) if any(row[i] for row in rows)]
        right = {i for i in kept if all(re.match(r"[\d-]|$", PAINT.sub("", r[i])) for r in rows)}
        widths = {i: max(width_of(row[i]) for row in [head, *rows]) for i in kept}

        def line(row: list[str]) -> str:
            cells = []
            for i in kept:
                blanks = " " * (widths[i] - width_of(row[i]))
                cells.append(blanks + row[i] if i in right else row[i] + blanks)
            return ("  " + "  ".join(cells)).rstrip()
        return [self.paint(line(head), "dim"), *map(line, rows)]


# ---- values ----

def size_text(size: float, base: int = 1000) -> str:
    for unit in ("B", "KB", "MB", "GB"):
        if size < base:
            break
        size /= base
    else:
        unit = "TB"
    return "%.*f %s" % (0 if size >= 10 or unit == "B" else 1, size, unit)


def mail_size(size: float) -> str:
    """Formats an account's usage or limit in powers of 1024, as limits are specified."""
    return size_text(size, 1024)


def duration_text(seconds: float) -> str:
    for unit, length in (("day", 86400), ("hour", 3600), ("minute", 60)):
        if seconds >= 2 * length or (unit == "minute" and seconds >= length):
            count = int(seconds / length)
            return "%d %s%s" % (count, unit, "s" * (count > 1))
    return "%d second%s" % (seconds, "s" * (int(seconds) != 1))


def time_text(at: float) -> str:
    """A time of today without its date."""
    then = time.localtime(at)
    today = then[:3] == time.localtime()[:3]
    return time.strftime("%H:%M" if today else "%Y-%m-%d %H:%M", then)


def since_text(at: float) -> str:
    return "since %s (%s)" % (time_text(at), duration_text(max(time.time() - at, 0)))
