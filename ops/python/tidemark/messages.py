"""messages.py: what a command says to people, and asks them: on stderr, under the name by which it
was called. A script ops/NAME may have been called as `tidemark NAME`: then all messages say so."""
from __future__ import annotations

import getpass
import io
import json
import os
import re
import sys
from collections.abc import Sequence
from contextlib import nullcontext, redirect_stderr
from typing import Any, Callable, ContextManager, NoReturn

from tidemark.terminal import clean, clean_json
from tidemark.text_files import stream_lines


class Trouble(Exception):
    """What the caller has to know, in one line. It ends the command with 1."""


class Usage(Trouble):
    """A wrong call. The line also says where the help is."""

    def __str__(self) -> str:
        return "%s (see %s --help)" % (super().__str__(), me())


def me() -> str:
    """Empty, if another command is to say it."""
    return os.environ.get("ME", "tidemark")


def command_of(script: str) -> str:
    """Another one, to be pasted into a shell. COMMAND is how it would be called if it were NAME."""
    return os.environ.get("COMMAND", "ops/NAME").rpartition("NAME")[0] + script


def with_caller(text: str, name: str) -> str:
    """Replaces "ops/node" by "NAME node", and likewise for the other scripts."""
    script = r"(?<![A-Za-z0-9_./~-])ops/(?!tidemark\b)(?=[a-z])"
    return re.sub(script, lambda _: name + " ", text) if name else text


def as_called(text: str) -> str:
    """ "ops/node" as people here call it. """
    return with_caller(text, os.environ.get("TIDEMARK_CALLED", ""))


def silenced(is_silent: bool) -> ContextManager[object]:
    """Discards a report on stderr, which --json replaces."""
    return redirect_stderr(io.StringIO()) if is_silent else nullcontext()


def say(text: str, priority: str = "") -> None:
    name = me()
    text = clean(as_called(text), keep="\n\t")
    print(priority + (name + ": " if name else "") + text, file=sys.stderr, flush=True)


def counted(count: int, one: str, many: str) -> str:
    return "%d %s" % (count, one if count == 1 else many)


def some(items: Sequence[object], most: int = 10) -> str:
    """Lists the first items, and shows whether there are more."""
    return ", ".join([*map(str, items[:most]), *["..."] * (len(items) > most)])


def print_json(said: dict[str, Any]) -> None:
    """Prints the last line on stdout, on which programs rely. Call it only for --json, and
    otherwise use output.py."""
    print(clean_json(json.dumps(said, separators=(",", ":"), ensure_ascii=False)), flush=True)


def complain(text: str) -> None:
    """In the journal of a service a line may begin with its priority (sd-daemon(3)); 3: error."""
    err = os.fstat(2)
    is_journal = os.environ.get("JOURNAL_STREAM") == "%d:%d" % (err.st_dev, err.st_ino)
    say(text, "<3>" if is_journal else "")


def run(main: Callable[[], int]) -> NoReturn:
    """`main` as the whole program; it returns the exit code."""
    try:
        code = main()
        sys.stdout.flush()
    except Trouble as e:
        complain(str(e))
        code = 1
    except BrokenPipeError:  # the reader has enough
        os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
        code = 1
    except OSError as e:
        complain("%s%s" % ("%s: " % e.filename if e.filename else "", e.strerror or e))
        code = 1
    except KeyboardInterrupt:
        code = 130
    sys.exit(code)


def read_secret_line(what: str) -> str:
    """Returns the next line of stdin that is not empty, without a line end or byte-order mark."""
    try:
        secret = next(filter(None, stream_lines(sys.stdin)), "")
        if b"\0" not in secret.encode():
            return secret
    except UnicodeError:
        pass
    raise Usage("the %s on stdin is not in UTF-8; save the file as UTF-8" % what)


def read_secret(what: str) -> str:
    """A line of stdin, which a terminal does not show."""
    if sys.stdin.isatty():
        secret = getpass.getpass(what + ": ", sys.stderr)
    else:
        secret = read_secret_line(what)
    if not secret:
        raise Usage("no %s was given on stdin" % what)
    return secret


def read_new_password(what: str) -> str:
    """Is like read_secret(), but a terminal asks twice."""
    password = read_secret(what)
    if sys.stdin.isatty() and read_secret("the same password again") != password:
        raise Usage("the two passwords differ")
    return password


def agrees(question: str) -> bool:
    """Asks on the terminal, which stdin must be."""
    print(question + " [yes/no]: ", end="", file=sys.stderr, flush=True)
    return sys.stdin.readline().strip().lower() in ("y", "yes")


def warn_secret_shown(what: str) -> None:
    """The old way still works."""
    say("warning: other users of this machine can see %s on the command line; omit it there, and "
        "enter it at the prompt or pass it on stdin" % what)
