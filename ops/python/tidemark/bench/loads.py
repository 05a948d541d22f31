"""loads.py: the loads whose cost is measured, and a load generator that runs them in slices."""
from __future__ import annotations

import contextlib
import json
import os
import re
import subprocess
from dataclasses import dataclass, replace
from typing import Any, Sequence

from .tool import BENCH, Failed


@dataclass(frozen=True)
class Load:
    mode: str  # of the load generator
    clients: int
    options: tuple[str, ...] = ()
    tls: bool = False
    one_account: bool = False
    at_rest: bool = False  # a run changes each of many mailboxes once
    per_node: bool = False  # `clients` is multiplied by the number of nodes
    operations: int = 0  # of each client in a run; 0: a run is limited by time
    name: str = ""

    @property
    def is_idle(self) -> bool:
        return self.mode == "idling"

    def clients_on(self, nodes: int) -> int:
        return self.clients * nodes if self.per_node else self.clients


LOADS = {
    "own": Load("flags-own", 32, ("--messages", "100")),
    "shared": Load("flags-shared", 32, one_account=True),
    "claims": Load("claims", 32, one_account=True),
    "rest": Load("flags-rest", 32, ("--messages", "4"), at_rest=True),
    "append": Load("append", 32),
    "lmtp": Load("lmtp", 32),
    "large": Load("append", 3, ("--size", "10000000")),
    "login": Load("logins", 32, tls=True),
    "resume": Load("logins", 32, ("--tickets",), tls=True),
    "idle": Load("idling", 1000),
}
# Filling thousands of mailboxes with 100 messages each would take minutes.
MANY_CLIENTS, SMALL_MAILBOXES = 300, ("--messages", "4", "--size", "256")


def parse_load(text: str) -> Load:
    count = "([1-9][0-9]{0,3})"
    match = re.fullmatch("([a-z]+)(?::%s(/node)?(?::%s)?)?" % (count, count), text)
    if not match or match[1] not in LOADS:
        raise Failed("--loads: '%s' is not NAME[:CLIENTS[/node][:OPERATIONS]] with numbers from 1 "
                     "to 9999; the names are %s" % (text, ", ".join(LOADS)))
    load = LOADS[match[1]]
    load = replace(load, name=text, clients=int(match[2] or load.clients), per_node=bool(match[3]),
                   operations=int(match[4] or 0))
    if load.is_idle and load.operations:
        raise Failed("--loads: idle takes no number of operations")
    if match[1] == "own" and (load.clients > MANY_CLIENTS or load.operations):
        return replace(load, options=SMALL_MAILBOXES)
    return load


class Generator:
    """A load generator whose clients stay connected and work only during run_slice()."""

    def __init__(self, load: Load, arguments: Sequence[object], password: str) -> None:
        self.load = load
        self.process = subprocess.Popen(
            [BENCH, load.mode, "--paced", *load.options, *map(str, arguments)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            env={**os.environ, "IMAP_PASSWORD": password})

    def next_line(self) -> dict[str, Any]:
        assert self.process.stdout is not None
        line = self.process.stdout.readline()
        if not line:
            raise Failed("the load '%s' could not be run" % self.load.name)
        return dict(json.loads(line))

    def wait_ready(self) -> None:
        self.next_line()

    def run_slice(self, seconds: float, operations: int = 0) -> dict[str, Any]:
        """Returns "counted", "resumed", "us" and "p50_us" after the last reply. The slice ends
        after `seconds`, or earlier after `operations` if that is not 0."""
        with contextlib.suppress(BrokenPipeError):  # next_line() reports it
            print("%f %d" % (seconds, operations), file=self.process.stdin, flush=True)
        return self.next_line()

    def verify(self) -> None:
        assert self.process.stdin is not None
        self.process.stdin.close()
        if not self.next_line()["ok"]:
            raise Failed("the server returned wrong results under the load '%s'" % self.load.name)

    def close(self) -> None:
        self.process.kill()
        with contextlib.suppress(BrokenPipeError):
            self.process.__exit__(None, None, None)
