"""cold_losses.py: names the messages that a check of the object stores has found unreadable."""
from __future__ import annotations

import argparse

from tidemark.admin import Json
from tidemark.backup.heal_hint import restore_command
from tidemark.messages import counted, say
from tidemark.terminal import clean


def show_affected(report: Json, options: argparse.Namespace) -> bool:
    """Returns True if any message is unreadable. Nodes of earlier releases name none."""
    checks = [n["check"] for n in report["nodes"]]
    affected = sorted((a for c in checks for a in c.get("affected", [])),
                      key=lambda a: (a["account"], a["mailbox"], not a["lost"]))
    for a in affected:
        say(clean("%s: %s: folder %s, UID %s" % ("LOST" if a["lost"] else "UNAVAILABLE",
                                                 a["account"], a["mailbox"], a["uids"])))
    more = sum(c.get("affected_count", 0) for c in checks) - sum(a["count"] for a in affected)
    if more:
        say("... and %s; heal those above, and repeat the check"
            % counted(more, "more message", "more messages"))
    for account in sorted({a["account"] for a in affected if a["lost"]}):
        folders = [a["mailbox"] for a in affected if a["account"] == account and a["lost"]]
        words = [account, *(word for name in folders for word in ("--folder", name)), "--heal"]
        say(clean("to heal from a backup: " + restore_command(words, options, report)))
    return bool(affected or more)
