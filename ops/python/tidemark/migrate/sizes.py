"""sizes.py: decides whether a downloaded message is whole, by its RFC822.SIZE and its structure.

The size alone does not decide it: Exchange estimates sizes, and other servers count line ends
differently. A message that is shorter than its size is therefore whole if it ends with its closing
MIME boundary, or if it ends with a complete line and the server's sizes are unreliable.

In the second case nothing proves that no lines are missing. The message is accepted once two
downloads have had the same length, which rules out a transfer that was cut short, and it is
reported. The same goes for one that is longer than its size, which is not reported.
"""
from __future__ import annotations

import re
from email.parser import BytesHeaderParser

from tidemark.messages import counted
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
        # Of the messages that do not fit their sizes: the greatest length, and how often it came.
        self.lengths: dict[Key, tuple[int, int]] = {}
        self.unproven: set[Key] = set()  # accepted, although shorter than their sizes

    def learn(self, key: Key, body: bytes, size: int | None) -> None:
        if size and not fits(body, size) and not is_closed(body):
            longest, times = self.lengths.get(key, (0, 0))
            if len(body) >= longest:
                self.lengths[key] = len(body), times + 1 if len(body) == longest else 1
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
        if self.are_ignored or not size or fits(body, size) or (closed := is_closed(body)):
            return True
        longest, times = self.lengths[key]
        if len(body) < longest or times < 2:
            return False
        if len(body) > size:
            return True
        if closed is None and self.may_be_estimate(key, body):
            self.unproven.add(key)
            return True
        return False

    def may_be_estimate(self, key: Key, body: bytes) -> bool:
        header_end = HEADER_END.search(body)
        if header_end is None or not body.endswith(b"\n"):
            return False
        others = self.others(key)
        return self.are_estimates or (header_end.end() < len(body)
                                      and others.count(False) > others.count(True))

    def remarks(self) -> list[str]:
        if not self.unproven:
            return []
        return ["the source server only estimates sizes, so it cannot be proven that no lines are "
                "missing at the end of %s, first %s, UID %d"
                % (counted(len(self.unproven), "message", "messages"), *min(self.unproven))]


def shortness_text(length: int, size: int | None) -> str:
    if not length:
        return "the server returns an empty message"
    if size is not None and length > size:
        return "the server returns another length each time; --keep-truncated accepts that"
    return ("the server returns only %d of its %s bytes; if that is the whole message, add "
            "--keep-truncated" % (length, size))
