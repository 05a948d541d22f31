"""report.py: what people see: one line that moves while it runs, and a table at the end."""
from __future__ import annotations

import json
import sys
import threading
import time

from tidemark.migrate import names, tally
from tidemark.migrate.mail import Result
from tidemark import progress
from tidemark.messages import counted
from tidemark.output import REPORTED, print_result
from tidemark.stopping import stop
from tidemark.terminal import clean

LINE_SECONDS = 0.5


class Progress:
    """Counts from many threads; one of its own writes. Who counts is ended when all is to stop."""

    def __init__(self, accounts: int) -> None:
        self.accounts, self.done, self.messages = accounts, 0, 0
        self.began = time.monotonic()
        self.shown = progress.Progress("copying accounts", accounts, "{:,.0f}".format)
        self.lock = threading.Lock()
        self.over = threading.Event()
        self.writer = threading.Thread(target=self.write, daemon=True)
        self.writer.start()

    def add(self, messages: int) -> None:
        stop.check()
        with self.lock:
            self.messages += messages

    def account(self) -> None:
        with self.lock:
            self.done += 1

    def speed(self) -> str:
        seconds = max(time.monotonic() - self.began, 0.001)
        return "%s, %d/s" % (counted(self.messages, "message", "messages"), self.messages / seconds)

    def write(self) -> None:
        while not self.over.wait(LINE_SECONDS):
            self.shown.at(self.done, detail=self.speed())

    def end(self) -> None:
        """The last line stays."""
        self.over.set()
        self.writer.join()
        self.shown.end()
        share = self.done / self.accounts
        bar = "#" * int(20 * share) + "." * (20 - int(20 * share))
        print("[%s] %d of %s, %s" % (bar, self.done, counted(self.accounts, "account", "accounts"),
                                     self.speed()),
              file=sys.stderr)


def tell(results: list[Result], has_tally: bool = False) -> None:
    """A line for each problem and remark, and then the totals."""
    for r in results:
        for text in r.remarks + r.problems:
            print(clean("%s: %s" % (r.account, text)), file=sys.stderr)
    for style in sorted({r.names for r in results} - {""}):
        print("%s the source server's folder naming style (%s). Use tidemark "
              "account names to change the style of an account; accounts.names sets the style of "
              "all other accounts"
              % (counted(sum(r.names == style for r in results), "account now uses",
                         "accounts now use"), names.example(style)), file=sys.stderr)
    left = [r.left_out for r in results if r.left_out]
    if left:
        print("%s skipped: %s; fix this problem, then run the same command again"
              % (counted(len(left), "account was", "accounts were"), clean(left[0])),
              file=sys.stderr)
    total = {key: sum(int(getattr(r, key)) for r in results)
             for key in ("folders", "messages", "added", "changed", "removed", "bytes",
                         "scripts")}
    failed = [r.account for r in results if r.problems or r.left_out]
    counts = tally.totals([r.tally for r in results]) if has_tally else {}
    if has_tally:
        print(tally.sentence(counts), file=sys.stderr)
    print_result(json.dumps({"accounts": len(results), **total, "problems": failed, **counts}),
                 REPORTED if has_tally else "Copied %s of %s%s." % (
                     counted(total["added"], "new message", "new messages"),
                     counted(len(results), "account", "accounts"),
                     "; see the problems above" * bool(failed)))
