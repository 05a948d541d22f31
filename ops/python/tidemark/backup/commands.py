"""commands.py: what ops/backup, ops/restore and ops/undelete have in common: options, and how they
end."""
from __future__ import annotations

import argparse
import json
import os
import sys
from collections.abc import Callable

from tidemark.migrate.here import Usage
from tidemark.migrate.mail import Result
from tidemark import admin
from tidemark.imap import Lost, Refused
from tidemark.messages import Trouble, complain, say

IMAP_DEFAULT = "127.0.0.1:143"


def admin_options() -> argparse.ArgumentParser:
    p = argparse.ArgumentParser(prog=os.environ["ME"], add_help=False)
    p.add_argument("--admin", default=admin.usual())
    return p


def server_options() -> argparse.ArgumentParser:
    """Of the server that runs, and the program that reads a backup."""
    p = admin_options()
    p.add_argument("--program", required=True)
    p.add_argument("--server", default=IMAP_DEFAULT)
    p.add_argument("--token")
    p.add_argument("--insecure", action="store_true")
    return p


def words_of(words: list[str]) -> list[str]:
    """Of the command line. A folder may be called "-rf", which argparse takes for an option."""
    found: list[str] = []
    for i, word in enumerate(words):
        if word == "--":
            return found + words[i:]
        if found and found[-1] == "--folder" and not word.startswith("--"):
            found[-1] += "=" + word
        else:
            found.append(word)
    return found


def tell(results: list[Result], more: dict[str, object] | None = None) -> int:
    """`more`: for the last line."""
    for r in results:
        for problem in r.problems:
            say("%s: %s" % (r.account, problem))
    total = {key: sum(int(getattr(r, key)) for r in results)
             for key in ("folders", "added", "changed", "bytes")}
    failed = [r.account for r in results if r.problems]
    print(json.dumps({"accounts": len(results), **total, "problems": failed,
                      **(more or {})}))
    return 1 if failed else 0


def main(run: Callable[[], int], stopped: str) -> int:
    try:
        return run()
    except Usage as e:
        complain("%s (see %s --help)" % (e, os.environ["ME"]))
        return 2
    except (Trouble, Lost, Refused) as e:
        complain(str(e))
    except OSError as e:
        complain("%s%s" % (e.filename + ": " if e.filename else "", e.strerror or e))
    except KeyboardInterrupt:
        print(file=sys.stderr)
        say("interrupted; " + stopped)
        return 130
    return 1
