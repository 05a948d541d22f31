"""many.py: many accounts at a time, and again where a server was gone.

When a server dies, all accounts notice it. They wait together, for PATIENCE_SECONDS, which is more
than a restart takes; then the rest is left for the next run. Each for itself would take hours.
"""
from __future__ import annotations

import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from tidemark.migrate.accounts import Account
from tidemark.migrate.mail import Result
from tidemark.migrate.putting import advised
from tidemark.migrate.report import Progress, tell
from tidemark.migrate.session import GivenUp
from tidemark.migrate.tally import Tally
from tidemark.admin import AdminError
from tidemark.imap import Lost, Refused, Unreachable
from tidemark.stopping import stop

TRIES = 5
PAUSE_MAX_SECONDS = 8
PATIENCE_SECONDS = 120.0
FIRST_SECONDS = 15.0  # for a server that nobody has reached yet: its name may be wrong

Move = Callable[[Account, Result, Callable[[int], None]], None]


class Patience:
    """What one account has waited for in vain, the others do not wait for as well."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.tries = TRIES
        self.reached = False
        self.since = 0.0  # so long a server cannot be reached; 0: it can
        self.over = ""    # why the rest is not looked at

    def again(self, why: Exception, tried: int, reached: bool) -> bool:
        with self.lock:
            self.reached = self.reached or reached
            if isinstance(why, Unreachable):
                self.since = self.since or time.monotonic()
                limit = PATIENCE_SECONDS if self.reached else FIRST_SECONDS
                if time.monotonic() - self.since > limit:
                    self.over = str(why)
                return not self.over
            if tried >= self.tries:
                self.tries = 1
            return tried < self.tries

    def done(self, added: int) -> None:
        with self.lock:
            self.reached, self.since = True, 0.0
            if added:
                self.tries = TRIES


def attempt(move: Move, account: Account, result: Result, progress: Progress) -> Exception | None:
    """What may be better in a moment."""
    result.problems.clear()
    result.remarks.clear()
    result.folders = result.messages = 0
    result.tally = Tally()
    try:
        move(account, result, progress.add)
    except Refused as e:
        result.problems.append("%s: %s" % (e.what, advised(e)))
        return e if e.passes else None
    except (AdminError, GivenUp) as e:
        result.problems.append(str(e))
    except (Lost, OSError) as e:
        result.problems.append(str(e))
        return e
    except (ValueError, LookupError, TypeError) as e:
        result.problems.append("cannot parse a server response: %r" % e)
    return None


def one(move: Move, account: Account, patience: Patience, progress: Progress) -> Result:
    """What is there already is not brought again, so a lost connection costs little."""
    result, tried = Result(account.name, left_out=patience.over), 0
    while not result.left_out:
        stop.sleep(min(2 ** tried // 2, PAUSE_MAX_SECONDS))
        why = attempt(move, account, result, progress)
        tried += 1
        if why is None:
            patience.done(result.added)
            break
        if not patience.again(why, tried, result.folders > 0):
            break
    progress.account()
    return result


def move_all(move: Move, accounts: list[Account], jobs: int,
             report: Callable[[list[Result]], None] = tell) -> int:
    """The exit code."""
    stop.catch()
    progress, patience = Progress(len(accounts)), Patience()
    pool = ThreadPoolExecutor(max(1, jobs))
    try:
        futures = [pool.submit(one, move, a, patience, progress) for a in accounts]
        results = [stop.result_of(future) for future in futures]
    finally:
        pool.shutdown(cancel_futures=True)
        progress.end()
    stop.done()
    report(results)
    return 1 if any(r.problems or r.left_out for r in results) else 0
