"""session.py: the connection to a source server, which outlasts throttling and disconnects.

The import only reads from the source, so every command can be repeated. A response that names
throttling is waited out for the operator's --patience. One that only sounds temporary may also be
about a single damaged message or folder, so it gets a few seconds.
"""
from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from itertools import count
from typing import TypeVar

from tidemark.imap import Imap, Lost, Refused, Unreachable
from tidemark.messages import say
from tidemark.migrate.sizes import Sizes
from tidemark.stopping import stop

T = TypeVar("T")

BRIEF_SECONDS = 15
PAUSE_MAX_SECONDS = 60
THROTTLED = re.compile(r"throttl|back-?off|rate.?limit|bandwidth|slow down|too many "
                       r"(simultaneous|concurrent|connections|requests|commands)", re.I)
TEMPORARY = re.compile(r"unavailable|temporar|try (again|later)|busy|not connected|expired", re.I)
ABSENT = re.compile(r"NONEXISTENT|n.t exist|no such|unknown mailbox|not (be )?found"
                    r"|n.t (a )?selectable", re.I)
SUGGESTED = re.compile(r"back-?off time: *([0-9]{1,9}) *millisec", re.I)
MESSAGELIMIT = re.compile(r"MESSAGELIMIT[= ]([1-9][0-9]{0,9})", re.I)  # RFC 9738


class GivenUp(Exception):
    """The source cannot be used for this account any more. The next run resumes."""


def is_throttling(why: Refused | Lost) -> bool:
    if isinstance(why, Lost):
        return THROTTLED.search(str(why)) is not None
    return why.code in ("THROTTLED", "OVERQUOTA") or bool(
        THROTTLED.search(why.text) and not ABSENT.search(why.response))


def is_temporary(why: Refused | Lost) -> bool:
    return isinstance(why, Lost) or why.passes or why.code == "LIMIT" or bool(
        TEMPORARY.search(why.response) and not ABSENT.search(why.response))


def confirms_absence(why: Refused, name: str) -> bool:
    """Returns whether the refusal states that there is no such folder. The text may repeat the
    folder's name, which must not be taken for a reason."""
    text = re.sub(r"(?<!\w)%s(?!\w)" % re.escape(name), "", why.text, count=1)
    if why.bad or TEMPORARY.search(text) or THROTTLED.search(text):
        return False
    return why.code in ("NONEXISTENT", "TRYCREATE") or (
        why.code in ("", "CANNOT", "NOTPOSSIBLE") and ABSENT.search(text) is not None)


def is_unexplained(why: Refused | Lost) -> bool:
    return isinstance(why, Refused) and not why.code and not ABSENT.search(why.text)


class Session:
    """`log_in` returns a new connection that knows its capabilities. `patience` is how many seconds
    of throttling without progress are waited out; it is None for a local program, which is never
    waited for."""

    def __init__(self, log_in: Callable[[], Imap], patience: int | None = None,
                 account: str = "") -> None:
        self.log_in, self.patience, self.account = log_in, patience, account
        self.connection: Imap | None = None
        self.had_connection = False
        self.reopen: Callable[[], None] | None = None  # selects the open folder again
        self.limit = 1 << 32  # messages in one command
        self.waited = 0.0     # seconds of throttling since the last progress
        self.sizes = Sizes()

    @property
    def is_remote(self) -> bool:
        return self.patience is not None

    @property
    def imap(self) -> Imap:
        """The connection. It is established again if it was dropped."""
        if self.connection is None:
            self.connection = self.connect()
            self.had_connection = True
            self.learn_limit(" ".join(self.connection.capabilities))
            try:
                if self.reopen is not None:
                    self.reopen()
            except (Refused, Lost):
                self.drop()
                raise
        return self.connection

    def connect(self) -> Imap:
        failures = count()
        while True:
            try:
                return self.log_in()
            except Unreachable:
                raise  # many.py waits for all accounts together
            except (Refused, Lost) as e:
                if not self.is_remote:
                    raise
                if is_throttling(e):
                    self.wait_out(e)
                elif not (is_temporary(e) and self.pause(next(failures))):
                    if self.had_connection:
                        raise GivenUp("cannot log in to the source server again: %s" % e) from e
                    raise

    def drop(self) -> None:
        if self.connection is not None:
            self.connection.close()
        self.connection = None

    def learn_limit(self, text: str) -> None:
        if (found := MESSAGELIMIT.search(text)) is not None:
            self.limit = min(self.limit, int(found[1]))

    # ---- commands ----

    def answers(self, command: bytes | str) -> Iterator[bytes]:
        """Runs the command once, and yields its untagged responses."""
        imap = self.imap
        try:
            for answer in imap.answers(imap.say(command)):
                if answer[:3].upper() == b"NO ":
                    self.learn_limit(answer.decode("ascii", "replace"))
                yield answer
        except Refused as e:
            self.learn_limit(e.response)
            raise
        except Lost:
            self.drop()
            raise
        self.learn_limit(imap.completion)

    def retry(self, action: Callable[[], T], must_work: bool = False) -> T:
        """Repeats the action until it succeeds, or until its failure counts as permanent. If it
        `must_work`, a refusal without a known reason counts as temporary."""
        failures = count()
        while True:
            try:
                result = action()
                self.progressed()
                return result
            except Unreachable:
                raise
            except (Refused, Lost) as e:
                if self.is_remote and is_throttling(e):
                    self.wait_out(e)
                elif not ((is_temporary(e) or (must_work and is_unexplained(e)))
                          and self.pause(next(failures))):
                    raise

    def ask(self, command: bytes | str, must_work: bool = False) -> list[bytes]:
        return self.retry(lambda: list(self.answers(command)), must_work)

    # ---- waiting ----

    def progressed(self) -> None:
        self.waited = 0.0

    def pause(self, earlier: int) -> bool:
        """Waits after a failure that may be temporary, and that follows so many `earlier` ones.
        Returns False if the failures have lasted too long."""
        if self.patience is None or 2 ** earlier - 1 >= min(BRIEF_SECONDS, self.patience):
            return False
        if earlier:  # a server may keep refusing on the old connection
            self.drop()
        stop.sleep(2 ** earlier)
        return True

    def wait_out(self, why: Refused | Lost) -> None:
        assert self.patience is not None
        if self.waited >= self.patience:
            raise GivenUp("the source server has throttled the import for %d seconds (%s); run the "
                          "same command again later, with fewer --jobs or more --patience"
                          % (self.waited, why))
        if not self.waited:
            say("%s: waiting, because the source server throttles the import: %s"
                % (self.account, why))
        suggested = SUGGESTED.search(str(why))
        seconds = max(min(self.waited + 1, PAUSE_MAX_SECONDS),
                      int(suggested[1]) / 1000 if suggested else 0)
        seconds = min(seconds, self.patience - self.waited)
        if self.waited:
            self.drop()
        stop.sleep(seconds)
        self.waited += seconds
