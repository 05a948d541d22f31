"""client.py: stores mail in the accounts bench1, bench2 and so on, and checks what comes back."""
from __future__ import annotations

import contextlib
import smtplib
from collections.abc import Iterator, Sequence
from typing import Any

from tidemark.imap import Imap, SocketStream, fetched

from .tool import Failed

Node = dict[str, Any]  # "imap", "lmtp", "admin" and "pid"
ANSWER_SECONDS = 600


class Wrong(Failed):
    """The server has returned something else than what was stored."""


@contextlib.contextmanager
def session(node: Node, account: int) -> Iterator[Imap]:
    host, port = node["imap"].split(":")
    imap = Imap(SocketStream(host, int(port), None, ANSWER_SECONDS), "bench%d" % account)
    with contextlib.closing(imap):
        imap.ask("LOGIN bench%d bench" % account)
        yield imap


def append(imap: Imap, messages: Sequence[bytes]) -> None:
    """Stores all or none of them in INBOX."""
    literals = b"".join(b" {%d+}\r\n%b" % (len(message), message) for message in messages)
    imap.send(b"fill APPEND INBOX%b\r\n" % literals)
    imap.end("fill")


def select(imap: Imap) -> int:
    """Returns the number of messages in INBOX."""
    return next(int(line.split()[0]) for line in imap.ask("SELECT INBOX")
                if line.endswith(b" EXISTS"))


def bodies(imap: Imap, uids: object) -> dict[int, bytes]:
    return {items["UID"]: items["BODY[]"]
            for items in fetched(imap.ask("UID FETCH %s BODY.PEEK[]" % uids))}


def compare(imap: Imap, expected: dict[int, bytes]) -> None:
    """Fetches the messages with these UIDs."""
    found = bodies(imap, ",".join(map(str, expected))) if expected else {}
    for uid, message in expected.items():
        if found.get(uid) != message:
            raise Wrong("%s: UID %d %s" % (imap.what, uid, "differs from the stored message"
                                           if uid in found else "is missing"))


def deliver(node: Node, messages: Sequence[tuple[int, bytes]]) -> None:
    """Delivers each message to its account by LMTP."""
    host, port = node["lmtp"].split(":")
    with smtplib.LMTP(host, int(port), "localhost", timeout=ANSWER_SECONDS) as lmtp:
        for account, message in messages:
            lmtp.sendmail("sender@example.org", "bench%d@localhost" % account, message)
