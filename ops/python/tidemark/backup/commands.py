"""commands.py: how ops/backup, ops/restore and the related commands end."""
from __future__ import annotations

import json
import os
import sys
from collections.abc import Callable

from tidemark.cli.parser import Given
from tidemark.migrate.usage import Usage
from tidemark.migrate.mail import Result
from tidemark.imap import Lost, Refused
from tidemark.messages import Trouble, complain, say
from tidemark.output import REPORTED, print_result

Run = Callable[[Given], int]


def tell(results: list[Result], more: dict[str, object] | None = None) -> int:
    """`more`: for the last line."""
    for r in results:
        for problem in r.problems:
            say("%s: %s" % (r.account, problem))
    total = {key: sum(int(getattr(r, key)) for r in results)
             for key in ("folders", "added", "changed", "bytes")}
    failed = [r.account for r in results if r.problems]
    print_result(json.dumps({"accounts": len(results), **total, "problems": failed,
                             **(more or {})}), REPORTED)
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


def guarded(stopped: str) -> Callable[[Run], Run]:
    """Makes a function end as main() does. `stopped` is the advice after an interruption."""
    return lambda run: lambda given: main(lambda: run(given), stopped)
