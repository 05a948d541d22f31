"""progress.py: how far something is, and how long it will take: one line that is redrawn in a
terminal; elsewhere a line now and then, which begins with "... ".

    with Progress("copying", total=size, figure=size_text) as progress:
        progress.add(len(block))
"""
from __future__ import annotations

import os
import sys
import threading
import time
from types import TracebackType
from typing import Callable, Optional, TextIO

from tidemark.terminal import clean, cut

REDRAW_SECONDS = 0.2
LINE_SECONDS = 5.0    # where there is no terminal; later more seldom:
LINE_SHARE = 0.1      # of the time that it has taken so far
SURE_SECONDS = 3.0    # what is seen before the rest is estimated
SURE_SHARE = 0.01
UNITS = (("day", 86400, 48 * 3600), ("hour", 3600, 2 * 3600), ("minute", 60, 90))


def rest_text(seconds: float) -> str:
    """No more exact than it is known."""
    for unit, length, least in UNITS:
        if seconds >= least:
            return "about %d %ss left" % (round(seconds / length), unit)
    return "about %d seconds left" % (10 * round(seconds / 10)) if seconds >= 15 else \
        "a few seconds left"


class Progress:
    """Thread: any."""

    def __init__(self, what: str, total: float = 0, figure: Optional[Callable[[float], str]] = None,
                 out: Optional[TextIO] = None) -> None:
        """`total`: 0 if it is not known yet. `figure` writes a number for people, as size_text()
        does; without it there are only per cent."""
        self.what, self.total, self.figure = what, total, figure
        self.out = out or sys.stderr
        self.is_terminal = self.out.isatty()
        self.done = 0.0
        self.detail = ""
        self.began = self.shown = time.monotonic()
        self.is_seen = False  # there is a line that end() takes away
        self.lock = threading.Lock()

    def __enter__(self) -> Progress:
        return self

    def __exit__(self, kind: Optional[type[BaseException]], _: Optional[BaseException],
                 __: Optional[TracebackType]) -> None:
        self.end()

    def add(self, more: float = 1) -> None:
        with self.lock:
            self.done += more
            self.show()

    def at(self, done: float, total: Optional[float] = None, detail: Optional[str] = None) -> None:
        """`detail`: what it is at, or waits for; it stands at the end of the line."""
        with self.lock:
            self.done = done
            self.total = self.total if total is None else total
            self.detail = self.detail if detail is None else detail
            self.show()

    def say(self, text: str) -> None:
        """A line that stays."""
        with self.lock:
            self.clear()
            self.out.write(clean(text, keep="\n\t") + "\n")
            self.out.flush()

    def end(self) -> None:
        """What follows stands in place of the line."""
        with self.lock:
            self.clear()

    # ---- the lock is held ----

    def clear(self) -> None:
        if self.is_seen:
            self.out.write("\r\x1b[K")
            self.out.flush()
            self.is_seen = False

    def rest_seconds(self) -> Optional[float]:
        """From the rate so far; None: it is too early to tell."""
        seconds = time.monotonic() - self.began
        if seconds < SURE_SECONDS or self.done <= 0 or self.done < self.total * SURE_SHARE:
            return None
        return seconds * (self.total - self.done) / self.done

    def line(self) -> str:
        parts = []
        if self.total > 0:
            if self.figure:
                parts.append("%s of %s" % (self.figure(self.done), self.figure(self.total)))
            parts.append("%d %%" % (min(self.done / self.total, 1) * 100))
            rest = self.rest_seconds()
            parts += [rest_text(rest)] if rest is not None and rest > 0 else []
        elif self.figure and self.done:
            parts.append(self.figure(self.done))
        parts += [self.detail] if self.detail else []
        return clean(self.what + (": " if parts else "") + ", ".join(parts))

    def pause(self, now: float) -> float:
        if self.is_terminal:
            return REDRAW_SECONDS
        return max(LINE_SECONDS, (now - self.began) * LINE_SHARE)

    def show(self) -> None:
        now = time.monotonic()
        if now - self.shown < self.pause(now):
            return
        self.shown = now
        if self.is_terminal:
            width = os.get_terminal_size(self.out.fileno()).columns or 80
            self.out.write("\r" + cut(self.line(), width - 1) + "\x1b[K")
            self.is_seen = True
        else:
            self.out.write("... " + self.line() + "\n")
        self.out.flush()
