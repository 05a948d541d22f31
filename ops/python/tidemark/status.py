"""status.py: shows the health of a cluster, for ops/status, ops/node status and ops/cluster
status."""
from __future__ import annotations

import functools
import io
import json
import os
import sys
import time
from dataclasses import dataclass
from typing import Any, Callable

from tidemark import cluster_state, messages
from tidemark.admin import Admin
from tidemark.backup import abandoned
from tidemark.encryption import LocalEncryption
from tidemark.figures import Figures, figures_of_all
from tidemark.health_advice import Commands
from tidemark.node_reports import Json, ask_all, health_of, known_to, sharing_with_anyone
from tidemark.options import Display
from tidemark.output import REPORTED, print_result, wants_text
from tidemark.page import page, read_sources, watched
from tidemark.screen import local_encryption_line, screen, shared_line
from tidemark.standby.report import combined, is_site_retired
from tidemark.terminal import Terminal
from tidemark.troubles import (Trouble, abandoned_of, backups_of, encryption_of, reported_problems,
                               soon_of, trouble_of, troubles_of, undiagnosed, upgrade_of)

WATCH_SECONDS = 2
PROBES_SECONDS = 3
WRONG = 3  # the exit code, if something is


@dataclass(frozen=True)
class Source:
    """The server or cluster to check."""
    processes: Callable[[], dict[str, Any]]  # as cluster_state.py takes them
    kind: str = "node"  # with `place`, how the nodes were started: see Commands
    place: str = ""
    of: str = ""  # an admin port; if set, the nodes are those that this one knows
    encryption: Callable[[], LocalEncryption] = LocalEncryption


class Look:
    """All that is known at one moment."""

    def __init__(self, source: Source) -> None:
        self.source = source
        processes = source.processes()
        if source.of:
            processes["nodes"] = known_to(source.of, ask_others=True)
        self.status, self.cluster = cluster_state.status(processes)
        is_orchestrated = any(said.get("orchestrated") for said in self.cluster.said.values())
        self.commands = Commands("orchestrated" if is_orchestrated else source.kind,
                                 os.environ.get("ME", "ops/node"), source.place)
        standbys = [page["standby"] for page in self.cluster.said.values() if "standby" in page]
        if standbys:
            self.status["standby"] = combined(standbys)
        self.admins = {n["id"]: n["admin"] for n in self.status["nodes"]
                       if "admin" in n and n.get("state", "up") not in ("down", "paused")}

    @functools.cached_property
    def healths(self) -> dict[int, Json]:
        """The diagnosis of each node that gives one."""
        nodes = {n["id"]: n for n in self.status["nodes"] if n["id"] in self.cluster.said}
        return {node: health for node, health in ask_all(health_of, nodes).items() if health}

    def diagnosed(self, figures: dict[int, Figures]) -> list[Trouble]:
        """Returns what the nodes diagnose, and for those that do not, what their metrics show."""
        found = [t for node, f in figures.items() if node not in self.healths
                 for t in soon_of(node, f, self.commands)]
        problems = reported_problems(self.healths, self.cluster)
        if is_site_retired(self.status):  # Its backups could be mistaken for the new site's.
            problems = [p for p in problems if p["check"] != "backup"]
        else:
            found += backups_of(self.healths, figures, self.commands)
        found += map(trouble_of, problems)
        found += undiagnosed(self.healths, self.cluster, self.commands)
        return list({t.what: t for t in found}.values())

    @functools.cached_property
    def abandoned_backups(self) -> list[Trouble]:
        """No node can diagnose these, because only root reads the backup directory."""
        found = {share.path: share for node, at in self.admins.items() if node in self.cluster.said
                 for share in abandoned.find_abandoned(Admin(at, seconds=PROBES_SECONDS)) or []}
        return [abandoned_of(share) for share in found.values()]

    def add_figures(self) -> tuple[list[Trouble], dict[int, Figures]]:
        """For people: troubles, and metrics of the nodes that can be asked."""
        figures = figures_of_all(self.admins)
        return [*troubles_of(self.cluster, self.commands), *upgrade_of(self.cluster, self.commands),
                *self.diagnosed(figures), *self.abandoned_backups,
                *encryption_of(self.source.encryption())], figures

    def add_diagnoses(self) -> None:
        """Makes the JSON report unhealthy for each problem that the text shows."""
        others = {node: at for node, at in self.admins.items() if node not in self.healths}
        found = [t.what for t in self.diagnosed(figures_of_all(others)) if not t.soon]
        self.status.update(healthy=self.status["healthy"] and not found,
                           why=self.status["why"] + found)


def measured_look(source: Source) -> Look:
    """Waits briefly for the first probes of a node that has just started."""
    end = time.monotonic() + PROBES_SECONDS
    while True:
        look = Look(source)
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


def watch(source: Source, terminal: Terminal) -> int:
    seen: dict[str, float] = {}
    terminal.out.write("\x1b[2J")
    try:
        while True:
            look = Look(source)
            troubles, figures = look.add_figures()
            remember(troubles, seen)
            terminal.redraw(screen(terminal, look.status, look.cluster, troubles, figures))
            time.sleep(WATCH_SECONDS)
    except KeyboardInterrupt:
        print()
        return 0


def show(terminal: Terminal, look: Look) -> bool:
    """Returns whether it has shown a problem."""
    troubles, figures = look.add_figures()
    asked = [n for n in look.status["nodes"] if n["id"] in look.admins]
    names = sharing_with_anyone(asked[0]) if asked else []
    terminal.show(screen(terminal, look.status, look.cluster, troubles, figures)
                  + local_encryption_line(terminal, look.source.encryption()) + shared_line(names))
    return any(not t.soon for t in troubles)


def write_page(display: Display, look: Look) -> None:
    sources = read_sources()
    if not display.quiet:
        messages.say("collecting metrics from the nodes for %g seconds" % display.seconds)
    samples = watched(look.admins, display.seconds)
    troubles, figures = look.add_figures()
    plain = Terminal(io.StringIO())
    with open(display.html, "w", encoding="utf-8") as f:
        f.write(page(sources, screen(plain, look.status, look.cluster, troubles, figures), samples))


def main(display: Display, source: Source) -> int:
    in_terminal = wants_text()
    if display.watch:
        if not in_terminal:
            raise messages.Trouble("--watch needs a terminal")
        return watch(source, Terminal(sys.stdout))
    look = measured_look(source)
    if display.html:
        write_page(display, look)
    if not in_terminal:
        look.add_diagnoses()
    has_problem = not look.status["healthy"]
    if not display.quiet:
        has_problem |= show(Terminal(sys.stdout if in_terminal else sys.stderr), look)
    print_result(json.dumps(look.status, separators=(",", ":")), REPORTED)
    return WRONG if has_problem and not display.quiet else 0
