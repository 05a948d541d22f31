"""keeping.py: the verbs of ops/sieve."""
from __future__ import annotations

import sys
from typing import Callable

from tidemark.cli.parser import Given
from tidemark.migrate.here import Here, main
from tidemark.migrate.managesieve import ManageSieve
from tidemark.messages import print_json, say
from tidemark.output import print_sentence
from tidemark.terminal import clean


def print_script(script: bytes) -> None:
    """Writes the exact bytes to a file or a pipe, and a sanitized copy to a terminal."""
    if sys.stdout.isatty():
        text = script.decode(errors="replace").replace("\r\n", "\n")
        sys.stdout.write(clean(text, keep="\n\t"))
    else:
        sys.stdout.buffer.write(script)


def list_scripts(sieve: ManageSieve, given: Given) -> None:
    scripts = sieve.scripts()
    if given.json:
        print_json({"scripts": [{"name": name, "active": name == scripts.active}
                                for name in scripts.texts]})
    else:
        for name in scripts.texts:
            print(clean(name) + (" *" if name == scripts.active else ""))
        if not scripts.texts:
            print_sentence("%s has no scripts." % given.account)


def get(sieve: ManageSieve, given: Given) -> None:
    script = sieve.get(given.script)
    if given.json:
        print_json({"name": given.script, "script": script.decode(errors="replace")})
    else:
        print_script(script)


def put(sieve: ManageSieve, given: Given) -> None:
    if warning := sieve.put(given.script, sys.stdin.buffer.read()):
        say("warning: " + warning)
    print_sentence("Stored the script %s." % given.script)


def activate(sieve: ManageSieve, given: Given) -> None:
    sieve.activate(given.script)
    print_sentence("Activated the script %s." % given.script if given.script else
                   "%s now has no active script." % given.account)


def delete(sieve: ManageSieve, given: Given) -> None:
    sieve.delete(given.script)
    print_sentence("Deleted the script %s." % given.script)


def call(verb: Callable[[ManageSieve, Given], None], given: Given) -> int:
    def run() -> int:
        verb(Here(given).scripts(given.account), given)
        return 0
    return main(run)
