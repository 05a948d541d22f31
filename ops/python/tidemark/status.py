"""status.py: how a cluster is, for ops/status, ops/node status and ops/cluster status, whose heads
explain the options. Each adds its own:

  --kind KIND, --place DIR   how the nodes were started: see troubles.commands_of()
  --of HOST:PORT             the nodes are those that this one knows
  --always-0                 the exit code does not say what the JSON says
"""
from __future__ import annotations

import argparse
import functools
import io
import json
import os
import sys
import time
from typing import Any, Callable

from tidemark import cluster_state, messages
from tidemark.encryption import LocalEncryption
from tidemark.figures import Figures, figures_of_all
from tidemark.node_reports import Json, ask_all, health_of, known_to, sharing_with_anyone
from tidemark.page import page, read_sources, watched
from tidemark.screen import local_encryption_line, screen, shared_line
from tidemark.terminal import Terminal
from tidemark.troubles import (DAMAGE_CHECKS, Trouble, backup_of, commands_of, damage_of,
                               encryption_of, reported_problems, soon_of, trouble_of, troubles_of,
                               upgrade_of)

WATCH_SECONDS = 2
PROBES_SECONDS = 3
WRONG = 3  # the exit code, if something is

Processes = Callable[[], dict[str, Any]]  # as cluster_state.py takes them


class Look:
    """All that is known at one moment."""

    def __init__(self, given: argparse.Namespace) -> None:
        processes = given.processes()
        if given.of:
            processes["nodes"] = known_to(given.of, ask_others=True)
        self.status, self.cluster = cluster_state.status(processes)
        self.admins = {n["id"]: n["admin"] for n in self.status["nodes"]
                       if "admin" in n and n.get("state", "up") not in ("down", "paused")}

    @functools.cached_property
    def healths(self) -> dict[int, Json]:
        """The diagnosis of each node that gives one."""
        nodes = {n["id"]: n for n in self.status["nodes"] if n["id"] in self.cluster.said}
        return {node: health for node, health in ask_all(health_of, nodes).items() if health}

    def add_figures(self, given: argparse.Namespace) -> tuple[list[Trouble], dict[int, Figures]]:
        """For people: troubles, and metrics of the nodes that can be asked."""
        commands = commands_of(given.kind, os.environ.get("ME", "ops/node"), given.place)
        figures = figures_of_all(self.admins)
        found = [t for node, f in figures.items()
                 for t in (backup_of if node in self.healths else soon_of)(node, f, commands)]
        found += map(trouble_of, reported_problems(self.healths, self.cluster))
        return [*troubles_of(self.cluster, commands), *upgrade_of(self.cluster, commands),
                *{t.what: t for t in found}.values(), *encryption_of(given.encryption())], figures

    def add_damage(self) -> None:
        """Known damage makes the JSON report unhealthy too."""
        others = {node: at for node, at in self.admins.items() if node not in self.healths}
        found = [t.what for node, f in figures_of_all(others).items() for t in damage_of(node, f)]
        found += [p["what"] for p in reported_problems(self.healths, self.cluster)
                  if p["check"] in DAMAGE_CHECKS and p["what"] not in found]
        self.status.update(healthy=self.status["healthy"] and not found,
                           why=self.status["why"] + found)


def measured_look(given: argparse.Namespace) -> Look:
    """Waits briefly for the first probes of a node that has just started."""
    end = time.monotonic() + PROBES_SECONDS
    while True:
        look = Look(given)
        if not any(look.cluster.measured()) or time.monotonic() > end:
            return look
        time.sleep(PROBES_SECONDS / 10)


def remember(troubles: list[Trouble], seen: dict[str, float]) -> None:
    """Who watches knows since when, where nobody else does."""
    now = time.time()
    for t in troubles:
        begun = seen.setdefault(t.what, now)
        if not t.since and now - begun >= 1:
            t.since = begun
    for gone in set(seen) - {t.what for t in troubles}:
        del seen[gone]


def watch(given: argparse.Namespace, terminal: Terminal) -> int:
    seen: dict[str, float] = {}
    terminal.out.write("\x1b[2J")
    try:
        while True:
            look = Look(given)
            troubles, figures = look.add_figures(given)
            remember(troubles, seen)
            terminal.redraw(screen(terminal, look.status, look.cluster, troubles, figures))
            time.sleep(given.watch)
    except KeyboardInterrupt:
        print()
        return 0


def show(given: argparse.Namespace, terminal: Terminal, look: Look) -> bool:
    """Returns whether it has shown a problem."""
    troubles, figures = look.add_figures(given)
    asked = [n for n in look.status["nodes"] if n["id"] in look.admins]
    names = sharing_with_anyone(asked[0]) if asked else []
    terminal.show(screen(terminal, look.status, look.cluster, troubles, figures)
                  + local_encryption_line(terminal, given.encryption()) + shared_line(names))
    return any(not t.soon for t in troubles)


def write_page(given: argparse.Namespace, look: Look) -> None:
    sources = read_sources()
    if not given.quiet:
        messages.say("collecting metrics from the nodes for %g seconds" % given.seconds)
    samples = watched(look.admins, given.seconds)
    troubles, figures = look.add_figures(given)
    plain = Terminal(io.StringIO())
    with open(given.html, "w", encoding="utf-8") as f:
        f.write(page(sources, screen(plain, look.status, look.cluster, troubles, figures), samples))


def options() -> argparse.ArgumentParser:
    p = argparse.ArgumentParser(prog=os.environ.get("ME"), usage=__doc__, add_help=False)
    p.add_argument("--quiet", "--json", action="store_true")
    p.add_argument("--watch", type=float, nargs="?", const=WATCH_SECONDS)
    p.add_argument("--html")
    p.add_argument("--seconds", type=float, default=30)
    p.add_argument("--of")
    p.add_argument("--kind", default="node")
    p.add_argument("--place", default="")
    p.add_argument("--always-0", action="store_true")
    return p


def main(arguments: list[str], processes: Processes,
         encryption: Callable[[], LocalEncryption] = LocalEncryption) -> int:
    """With --watch, `processes` are asked again and again."""
    given = options().parse_args(arguments)
    given.processes = processes
    given.encryption = functools.cache(encryption)
    in_terminal = sys.stdout.isatty() and not given.quiet
    if given.watch:
        if not in_terminal:
            raise messages.Trouble("--watch needs a terminal")
        return watch(given, Terminal(sys.stdout))
    look = measured_look(given)
    if given.html:
        write_page(given, look)
    if not in_terminal:
        look.add_damage()
    has_problem = not look.status["healthy"]
    if not given.quiet:
        has_problem |= show(given, Terminal(sys.stdout if in_terminal else sys.stderr), look)
    if not in_terminal:
        print(json.dumps(look.status, separators=(",", ":")))
    return WRONG if has_problem and not given.quiet and not given.always_0 else 0
