"""heal_hint.py: composes `tidemark restore` commands that reach the same server as the tool that
prints them."""
from __future__ import annotations

import argparse
import shlex

from tidemark import admin
from tidemark.backup.words import PLACE
from tidemark.cli.common import IMAP_DEFAULT
from tidemark.messages import command_of
from tidemark.migrate.here import split_address


def imap_address(listener: admin.Json | None, admin_at: str) -> str:
    """Returns the value of --server for the node's IMAP listener. Earlier releases report none."""
    if listener is None:
        return IMAP_DEFAULT
    host = listener["address"]
    if host in ("0.0.0.0", "::") and admin_at.startswith("/"):
        host = "::1" if host == "::" else "127.0.0.1"
    elif host in ("0.0.0.0", "::"):
        host = split_address(admin.address_of(admin_at).removeprefix(admin.TLS), 1080)[0]
    return "%s%s:%d" % ("imaps://" * listener["tls"], "[%s]" % host if ":" in host else host,
                        listener["port"])


def restore_command(words: list[str], options: argparse.Namespace, report: admin.Json) -> str:
    """Adds the options that differ from their defaults. `report` is from /scrub or /cold."""
    for option, value, usual in (
            ("--from", options.source, PLACE),
            ("--server", imap_address(report.get("imap"), options.admin), IMAP_DEFAULT),
            ("--admin", options.admin, admin.usual()),
            ("--token", options.token, "")):
        words = words + [option, value] if value != usual else words
    return "%s %s" % (command_of("restore"), shlex.join(words))
