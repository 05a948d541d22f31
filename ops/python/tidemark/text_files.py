"""text_files.py: reads the text files that operators supply, however their editors saved them: in
UTF-8, UTF-16 or UTF-32, with or without a byte order mark, and with any kind of line end."""
from __future__ import annotations

import codecs
from collections.abc import Iterator
from typing import TextIO

MARK = "\ufeff"


def wide_encoding(data: bytes) -> str:
    """Returns "" unless the data is in UTF-16 or UTF-32."""
    if data.startswith((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE)):
        return "utf-32"
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return "utf-16"
    return {0: "utf-16-be", 1: "utf-16-le"}.get(data.find(b"\0"), "")


def raw_lines(data: bytes, errors: str = "strict") -> list[bytes]:
    """Returns the lines, which are in UTF-8 unless the file has a legacy encoding. Only CR and LF
    end a line, because a password may contain anything. Concatenated files have several marks."""
    if encoding := wide_encoding(data):
        data = data.decode(encoding, errors).encode()
    lines = data.splitlines()
    for at in range(len(lines)):
        while lines[at].startswith(codecs.BOM_UTF8):
            lines[at] = lines[at][len(codecs.BOM_UTF8):]
    return lines


def read_text(path: str, errors: str = "strict", max_bytes: int = -1) -> str:
    """Returns the text with LF line ends. Raises OSError or UnicodeError."""
    with open(path, "rb") as f:
        return b"\n".join(raw_lines(f.read(max_bytes), errors)).decode(errors=errors)


def stream_lines(stream: TextIO) -> Iterator[str]:
    """Reads only as many lines as the caller takes, so that the stream can supply more later."""
    return (line.lstrip(MARK).rstrip("\r\n") for line in iter(stream.readline, ""))
