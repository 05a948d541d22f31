"""cluster_wait.py: waits until a cluster is as it should be (QUESTIONS in cluster_state.py), and
shows how far it is. It ends sooner if an operator has to act."""
from __future__ import annotations

import time
from typing import Callable, Optional

from tidemark.cluster_state import Cluster, Reason, lines
from tidemark.figures import figures_of_all, value
from tidemark.messages import Trouble
from tidemark.node_reports import Json, known_to
from tidemark.progress import Progress
from tidemark.terminal import size_text

POLL_SECONDS = 0.2
STUCK_SECONDS = 60  # that a stopped copy may hinder; alone, another node leads after half of it
HAND_OVER_SECONDS = 5  # A partition has no leader for a moment whenever the cluster balances them.
REASONS_MAX = 3
BYTES_SECONDS = 2.0  # between two looks at what was copied
COPYING = ("copies", "moves", "not moved yet")  # reasons that pass by themselves

Look = Callable[[], Json]  # the processes, as they are now and cluster_state.py takes them


def nodes_of(admin: str) -> Look:
    """Those that this node knows."""
    return lambda: {"nodes": known_to(admin)}


def awake(processes: Json) -> Json:
    """A node that is paused or down as the wait begins may be back before it ends: all are
    asked."""
    return dict(processes, nodes=[dict(n, state="up") if "admin" in n else n
                                  for n in processes["nodes"]])


class Shown:
    """How far it is, by the partitions of which something is still to be done."""

    def __init__(self) -> None:
        self.progress = Progress("waiting")
        self.most = 0.0
        self.bytes = 0.0    # that nodes have received for copies, when it began
        self.copied = 0.0   # ... since then
        self.asked = 0.0    # when that was

    def show(self, cluster: Cluster, reasons: list[Reason]) -> None:
        moving = {m["partition"]: m for m in cluster.moving}
        waiting = {p["id"] for _, p, _ in reasons if p}
        left = len(waiting) - sum(moving[i]["percent"] for i in waiting & set(moving)) / 100
        self.most = max(self.most, left)
        copies = {p["id"] for kind, p, _ in reasons if p and kind in COPYING}
        self.progress.what = "copying" if copies else "waiting"
        text = [self.copies_text(cluster, len(copies))] if copies else []
        troubles = [r for r in reasons if not copies or (r[1] and r[0] not in COPYING)]
        self.progress.at(self.most - left, self.most, ", ".join(text + lines(troubles)[:1]))

    def copies_text(self, cluster: Cluster, left: int) -> str:
        self.count_bytes(cluster)
        text = "%d partition%s left" % (left, "s" * (left > 1))
        return text + (", %s copied" % size_text(self.copied) if self.copied else "")

    def count_bytes(self, cluster: Cluster) -> None:
        """Of the nodes whose metrics can be asked."""
        now = time.monotonic()
        if now < self.asked + BYTES_SECONDS:
            return
        admins = {n["id"]: n["admin"] for n in cluster.processes["nodes"] if "admin" in n}
        total = sum(value(f, "tidemark_peer_%s_bytes_total" % way, lane="bulk")
                    for f in figures_of_all(admins).values()
                    for way in (("received",) if len(admins) > 1 else ("received", "sent")))
        if not self.asked or total < self.bytes:  # a node was restarted
            self.bytes = total - self.copied
        self.asked, self.copied = now, total - self.bytes


def why_not(look: Look, seconds: float, question: str, shown: Optional[Shown] = None) -> str:
    """Empty as soon as it is so; after `seconds`, or when nothing more will come, what is
    missing."""
    began = free_at = time.monotonic()
    while True:
        cluster = Cluster(awake(look()))
        reasons = list(cluster.question(question))
        if not reasons:
            return ""
        now = time.monotonic()
        hindered = lines([*cluster.hindered(reasons), *cluster.given_up(question)])
        if not hindered:
            free_at = now
        lacks_only_leaders = all(kind == "serves" for kind, _, _ in reasons)
        end = began + max(seconds, HAND_OVER_SECONDS if lacks_only_leaders else 0)
        if now > end or now > free_at + STUCK_SECONDS:
            return "; ".join((hindered + lines(reasons))[:REASONS_MAX])
        if shown:
            shown.show(cluster, reasons)
        time.sleep(POLL_SECONDS)


def wait(look: Look, seconds: float, question: str) -> None:
    """Trouble, if it does not become so."""
    shown = Shown()
    with shown.progress:
        why = why_not(look, seconds, question, shown)
    if why:
        raise Trouble(why)
