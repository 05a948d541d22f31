"""Helpers for the tests of lost bodies, on one node and in a cluster."""
from collections.abc import Collection
from typing import Any

from lib.compressed import NEVER
from lib.erasure import run_erase
from lib.waiting import wait_until

# The landing files stay as they are, unless they have much garbage.
SMALL_FILES = {"TIDEMARK_BULK_FILE_BYTES": str(1 << 20), **NEVER}
LIMIT_SECONDS = 120


def reports(admin: Any) -> list[dict[str, Any]]:
    return list(admin.checked("GET", "/scrub")["nodes"])


def scrub_now(admin: Any, nodes: int = 1) -> list[dict[str, Any]]:
    """Returns the reports of at least so many nodes. A node that stalls is omitted for a moment."""
    found: list[dict[str, Any]] = []

    def is_done() -> bool:
        found[:] = reports(admin)
        return len(found) >= nodes and not any(n["requested"] for n in found)
    wait_until(lambda: len(reports(admin)) >= nodes, LIMIT_SECONDS)
    admin.checked("POST", "/scrub", {})
    wait_until(is_done, LIMIT_SECONDS)
    return found


def named(report: dict[str, Any]) -> list[tuple[str, str, int]]:
    return [(a["account"], a["mailbox"], a["uid"]) for a in report["affected"]]


def erase(admin: Any, name: str) -> None:
    """Deletes and erases an account, which also truncates all logs."""
    admin.delete(name)
    done = run_erase(admin, name)
    assert done.returncode == 0, done.stderr


def assert_served(c: Any, mails: list[bytes], lost: Collection[int] = ()) -> None:
    """Checks that INBOX lists all messages, and that one FETCH returns those that are not lost."""
    c.okay("EXAMINE INBOX")
    sizes = c.okay("UID FETCH 1:* RFC822.SIZE").by_uid()
    assert [sizes[uid]["RFC822.SIZE"] for uid in sorted(sizes)] == [len(m) for m in mails]
    answer = c.cmd("UID FETCH 1:* BODY.PEEK[]")
    assert answer.code == "UNAVAILABLE" if lost else answer.ok
    got = {uid: items["BODY[]"] for uid, items in answer.by_uid().items()}
    assert sorted(got) == [uid for uid in sorted(sizes) if uid not in lost]
    assert all(body == mails[uid - 1] for uid, body in got.items())
