"""sizes.py: decides whether a downloaded message is whole, by its RFC822.SIZE and its structure.

The size alone does not decide it: Exchange estimates sizes, and other servers count line ends
differently. A message that is shorter than its size is therefore whole if it ends with its closing
MIME boundary, or if it ends with a complete line and the server's sizes are unreliable.
"""
from __future__ import annotations

import re
from email.parser import BytesHeaderParser

from tidemark.migrate.values import HEADER_MAX_BYTES

SAMPLES_MIN = 3
SAMPLES_MAX = 50
HEADER_END = re.compile(rb"(?:\A|\n)\r?\n")
FAILURE_NOTICE = re.compile(rb"^Subject: Retrieval using the IMAP4 protocol failed", re.M)

Key = tuple[str, int]  # folder and UID


def is_failure_notice(body: bytes) -> bool:
    """Returns whether this is Exchange's notice that it cannot convert a message."""
    return FAILURE_NOTICE.search(body[:4096].partition(b"\r\n\r\n")[0]) is not None


def fits(body: bytes, size: int) -> bool:
    """Returns whether at most the line ends, including a final one, explain the difference."""
    if len(body) == size:
        return True
    lines = body.count(b"\n")
    return any(size - len(body) - extra in (0, 2) for extra in (0, lines - body.count(b"\r\n")))


def is_closed(body: bytes) -> bool | None:
    """Returns whether a multipart has its closing boundary, or None for any other message."""
    boundary = BytesHeaderParser().parsebytes(body[:HEADER_MAX_BYTES]).get_boundary()
    if not boundary:
        return None
    return body.rfind(b"\n--%s--" % boundary.encode("utf-8", "replace")) >= 0


class Sizes:
    """What is known about the sizes that one server reports."""

    def __init__(self) -> None:
        self.are_ignored = False    # by the operator
        self.are_estimates = False  # as is known of the provider
        self.samples: dict[Key, bool] = {}  # whether the size was exact

    def learn(self, key: Key, body: bytes, size: int | None) -> None:
        if size and len(self.samples) < SAMPLES_MAX:
            if fits(body, size):
                self.samples[key] = True
            elif len(body) > size or body.endswith(b"\n"):
                self.samples[key] = False

    def others(self, key: Key) -> list[bool]:
        return [is_exact for other, is_exact in self.samples.items() if other != key]

    def is_whole(self, key: Key, body: bytes, size: int | None) -> bool:
        """`size` is None if the server has reported none."""
        if not body:
            return size == 0
        if self.are_ignored or not size or len(body) > size or fits(body, size):
            return True
        if (closed := is_closed(body)) is not None:
            return closed
        header_end = HEADER_END.search(body)
        if header_end is None or not body.endswith(b"\n"):
            return False
        others = self.others(key)
        return self.are_estimates or (header_end.end() < len(body)
                                      and others.count(False) > others.count(True))


def shortness_text(length: int, size: int | None) -> str:
    if not length:
        return "the server returns an empty message"
    return ("the server returns only %d of its %s bytes; if that is the whole message, add "
            "--keep-truncated" % (length, size))
