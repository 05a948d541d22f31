"""deleted_mail.py: fills the "Deleted mail" folder of a recreated account.

No client can add messages to that folder, so they are stored in another one and expunged there.
"""
from __future__ import annotations

import math
import re
from collections.abc import Iterator

from tidemark.backup.back import MADE, Back, Known, known, same
from tidemark.backup.words import counted
from tidemark.imap import Refused, set_text
from tidemark.messages import say
from tidemark.migrate.tidemark import Tidemark

STAGING = MADE + "deleted mail (temporary)"
BATCH_MESSAGES = 500


def recovery_folder(account: Tidemark) -> str | None:
    return next((name for name in account.closed if not name.startswith(account.others)), None)


def missing(back: Back, source: str, target: str) -> list[Known]:
    then, now = back.then.open(source), back.now.open(target)
    old = known(then)
    present = {m.uid for m, _ in same(then, now, old, known(now))}
    return [m for m in old if m.uid not in present]


def portions(now: Tidemark, messages: list[Known]) -> Iterator[list[Known]]:
    """Staged messages count toward the quota, so each portion fits into what is left of it."""
    free = {what: int(limit) - int(used) for answer in now.imap.ask("GETQUOTAROOT INBOX")
            for what, used, limit in re.findall(rb"(STORAGE|MESSAGE) (\d+) (\d+)", answer)}
    first = size = 0
    for i, message in enumerate(messages):
        size += message.size
        if i > first and (size > free.get(b"STORAGE", math.inf) * 1024
                          or i - first >= free.get(b"MESSAGE", math.inf)):
            yield messages[first:i]
            first, size = i, message.size
    yield messages[first:]


def expunge_staged(now: Tidemark) -> None:
    uids = sorted(m.uid for m in known(now.open(STAGING)))
    now.select(STAGING)
    for i in range(0, len(uids), BATCH_MESSAGES):
        now.imap.ask("UID STORE %s +FLAGS.SILENT (\\Deleted)"
                     % set_text(uids[i:i + BATCH_MESSAGES]))
        now.imap.ask("EXPUNGE")
    now.imap.ask("UNSELECT")


def restore_deleted_mail(back: Back) -> None:
    source, target = recovery_folder(back.then), recovery_folder(back.now)
    if source is None:
        return
    if target is None:
        say("%s: warning: cannot restore %s, because the account has no such folder now"
            % (back.result.account, source))
        return
    try:
        if STAGING in back.here:  # from an interrupted run
            expunge_staged(back.now)
            back.now.delete(STAGING)
        if messages := missing(back, source, target):
            back.now.create(STAGING)
            for portion in portions(back.now, messages):
                back.messages(back.then.open(source), portion, STAGING)
                expunge_staged(back.now)
            back.now.delete(STAGING)
            if left := missing(back, source, target):
                back.result.problems.append("%s: cannot restore %s" % (
                    target, counted(len(left), "message", "messages")))
    except Refused as e:
        back.result.problems.append("%s: cannot restore the folder: %s" % (target, e.text))
