"""heal_hint.py: composes `tidemark restore` commands that reach the same server as the tool that
prints them."""
from __future__ import annotations

import argparse
import shlex

from tidemark import admin
from tidemark.backup.words import PLACE
from tidemark.cli.common import IMAP_DEFAULT
from tidemark.messages import command_of
from tidemark.migrate.here import imap_address


def restore_command(words: list[str], options: argparse.Namespace, report: admin.Json) -> str:
    """Adds the options that differ from their defaults. `report` is from /scrub or /cold."""
    for option, value, usual in (
            ("--from", options.source, PLACE),
            ("--server", imap_address(report.get("imap"), options.admin), IMAP_DEFAULT),
            ("--admin", options.admin, admin.usual()),
            ("--token", options.token, "")):
        words = words + [option, value] if value != usual else words
    return "%s %s" % (command_of("restore"), shlex.join(words))
