"""Runs commands on a pseudo-terminal, and returns what it shows and their exit codes."""
import contextlib
import os
import pty
import signal
import sys
import time
import traceback
from typing import Callable

from lib.server import binary
from tidemark import messages
from tidemark.cli.__main__ import execute
from tidemark.cli.table import function_of, load

LIMIT_SECONDS = 300
END_OF_INPUT = "\x04"


def shown_by(child: Callable[[], object], typed: str = "") -> tuple[str, int]:
    """Calls the function in a child process. Its input ends after the typed lines."""
    pid, fd = pty.fork()
    if pid == 0:
        code = 99
        try:
            sys.stdin, sys.stdout, sys.stderr = (
                open(n, mode, 1, "utf-8", closefd=False) for n, mode in enumerate("rww"))
            signal.alarm(LIMIT_SECONDS)
            os.environ.update(TIDEMARKD=binary(), TERM="xterm", COLUMNS="100", LINES="50")
            time.tzset()
            child()
        except SystemExit as e:
            code = int(e.code or 0)
        except BaseException:
            traceback.print_exc()
        finally:
            os._exit(code)
    os.write(fd, (typed + END_OF_INPUT).encode())
    shown = b""
    with contextlib.suppress(OSError):  # Linux reports the end of the output as an error.
        while more := os.read(fd, 65536):
            shown += more
    code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    os.close(fd)
    return shown.decode().replace("\r\n", "\n"), code


def in_terminal(*command: str) -> tuple[str, int]:
    return shown_by(lambda: os.execvp(command[0], command))


def tidemark_in_terminal(name: str, *arguments: object, typed: str = "", stdin: str = "",
                         stdout: str = "") -> tuple[str, int]:
    """Runs `tidemark NAME` without colors, and saves the cost of starting Python. `stdin` and
    `stdout` are files that replace the terminal."""
    command = load(name)
    for verb in command.verbs:
        function_of(verb.run)  # imported once for all children

    def child() -> None:
        os.environ.update(TIDEMARK_CALLED="tidemark", ME="tidemark " + name,
                          COMMAND="tidemark NAME", NO_COLOR="1")
        sys.stdin = open(stdin) if stdin else sys.stdin
        sys.stdout = open(stdout, "w") if stdout else sys.stdout
        messages.run(lambda: execute(command, list(map(str, arguments))))
    return shown_by(child, typed)
