"""exporting.py: the program of ops/export."""
from __future__ import annotations

import os
from collections.abc import Callable

from tidemark.cli.parser import Given
from tidemark.migrate.accounts import Account
from tidemark.migrate.dovecot import place_of
from tidemark.migrate.files import files_of, owner_of
from tidemark.migrate.here import accounts_of, main as guarded
from tidemark.migrate.usage import Usage
from tidemark.migrate.mail import Result
from tidemark.migrate.many import move_all
from tidemark.migrate.nodes import Nodes
from tidemark.migrate.scripts import home_of, write_home
from tidemark.migrate.to_maildir import Exporting


def export_scripts(here: Nodes, account: Account, place: str, result: Result) -> None:
    root = place.split(":")[1]
    sieve = here.scripts(account.name)
    try:
        scripts = sieve.scripts()
    finally:
        sieve.close()
    with files_of(owner_of(root)):
        write_home(home_of(root), scripts)
    result.scripts = len(scripts.texts)


def run(options: Given) -> int:
    if not options.to.startswith("maildir:"):
        raise Usage("--to must have the form maildir:/path/%u")
    here = Nodes(options)
    os.umask(0o077)  # it is mail

    def move(account: Account, result: Result, progress: Callable[[int], None]) -> None:
        source = here.account(account.name)
        try:
            Exporting(source, options.to, account.there, result, progress).all()
            if source.has_scripts():
                export_scripts(here, account, place_of(options.to, account.there), result)
        finally:
            source.close()

    return move_all(move, accounts_of(options), options.jobs)


def main(given: Given) -> int:
    return guarded(lambda: run(given))
