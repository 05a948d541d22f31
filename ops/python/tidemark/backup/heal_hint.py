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


def same_server_words(options: argparse.Namespace, imap: str) -> list[str]:
    """Returns the options that differ from their defaults."""
    return [word for option, value, usual in (("--from", options.source, PLACE),
                                              ("--server", imap, IMAP_DEFAULT),
                                              ("--admin", options.admin, admin.usual()),
                                              ("--token", options.token or "", ""))
            if value != usual for word in (option, value)]


def restore_command(words: list[str], options: argparse.Namespace, report: admin.Json) -> str:
    """`report` is from /scrub or /cold."""
    more = same_server_words(options, imap_address(report.get("imap"), options.admin))
    return "%s %s" % (command_of("restore"), shlex.join(words + more))
