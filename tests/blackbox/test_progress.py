"""What people see of something that takes long (ops/python/tidemark/progress.py)."""
import io
import os
import pty

import pytest

from tidemark import progress
from tidemark.terminal import size_text

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def clock(monkeypatch):
    """A time that only moves when it is told to."""
    now = [1000.0]
    monkeypatch.setattr(progress.time, "monotonic", lambda: now[0])
    return now


def test_elsewhere_a_line_now_and_then(clock):
    out = io.StringIO()
    with progress.Progress("copying", 10e9, size_text, out) as p:
        for _ in range(100):
            clock[0] += 10
            p.add(0.1e9)
    lines = out.getvalue().splitlines()
    assert lines[0] == "... copying: 100 MB of 10 GB, 1 %, about 16 minutes left"
    assert "\r" not in out.getvalue() and "\x1b" not in out.getvalue()
    assert 20 < len(lines) < 40  # more seldom, the longer it takes


def test_without_a_rate_nothing_is_said_of_the_rest(clock):
    out = io.StringIO()
    p = progress.Progress("moving", 100, None, out)
    clock[0] += 10
    p.at(10, detail="7 to node 2")
    assert out.getvalue() == "... moving: 10 %, about 2 minutes left, 7 to node 2\n"
    clock[0] += 10
    p.at(0)  # it goes back
    assert "left" not in out.getvalue().splitlines()[-1]


@pytest.mark.parametrize("seconds, text", [
    (3, "a few seconds left"), (42, "about 40 seconds left"), (100, "about 2 minutes left"),
    (3000, "about 50 minutes left"), (3 * 3600 + 100, "about 3 hours left"),
    (3 * 86400, "about 3 days left")])
def test_the_rest_is_no_more_exact_than_it_is_known(seconds, text):
    assert progress.rest_text(seconds) == text


def test_in_a_terminal_one_line_is_redrawn_and_goes(clock):
    ours, theirs = pty.openpty()
    with open(theirs, "w") as out:
        assert out.isatty()
        with progress.Progress("waiting", out=out) as p:
            for text in ("for node 1", "for node 2"):
                clock[0] += 1
                p.at(0, detail=text)
            p.say("node 2 is slow")
        said = ""
        while not said.endswith("\n"):
            said += os.read(ours, 1000).decode()
    os.close(ours)
    assert said == ("\rwaiting: for node 1\x1b[K\rwaiting: for node 2\x1b[K"
                    "\r\x1b[Knode 2 is slow\r\n")
