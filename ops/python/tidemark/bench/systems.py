"""systems.py: the systems whose cost is compared: a build, a number of nodes and of loops."""
from __future__ import annotations

import collections
import concurrent.futures
import contextlib
import itertools
from typing import Any, Iterator

from tidemark import cluster_wait
from tidemark.admin import Admin

from .servers import Tidemark
from .tool import Failed

# The lowest number of iterations makes thousands of logins cheap. No load measures a login.
OPTIONS = "search: {index: false}\nauth: {plaintext_on_loopback: true, iterations: 4096}"
START_SECONDS = 120
LOOKUP_THREADS, LOOKUP_BATCH, LOOKUPS_MAX = 4, 64, 100000


class System:
    """A trial cluster with the accounts bench1, bench2 and so on. Nodes are numbered from 0."""

    def __init__(self, build: str, program: str, nodes: int, loops: int, port: int) -> None:
        """`loops`: of each node; 0 divides the machine's cores among the nodes."""
        self.build, self.count, self.loops = build, nodes, loops
        self.shape = "%dx%d" % (nodes, loops) if loops else str(nodes)
        self.server = Tidemark(str(port), build, "", nodes, port, 0, program)
        self.server.environment.update(NODE_OPTIONS=OPTIONS,
                                       TIDEMARK_ARGS="--loops %d" % loops if loops else "")
        self.led: dict[int, list[int]] = collections.defaultdict(list)  # account numbers by node
        self.partition_of: dict[int, int] = {}

    def start(self, data: str) -> None:
        self.server.start(data)
        cluster_wait.wait(lambda: self.server.processes, START_SECONDS, "whole")

    def stop(self) -> None:
        with contextlib.suppress(Failed, AttributeError):  # it may never have started
            self.server.stop()

    def flush(self) -> None:
        """Makes every node write its rows now: a leader does so before it reads a history."""
        for node, account in enumerate(self.accounts(list(range(self.count)))):
            self.admin(node).get("/accounts/bench%d/history" % account)

    @property
    def nodes(self) -> list[dict[str, Any]]:
        """Returns each node's id, pid and addresses."""
        return list(self.server.processes["nodes"])

    def admin(self, node: int) -> Admin:
        return Admin(self.nodes[node]["admin"])

    def look_up_more(self) -> None:
        first, ids = len(self.partition_of) + 1, [node["id"] for node in self.nodes]
        if first > LOOKUPS_MAX:
            raise Failed("a node of %s leads no partition" % self.build)
        numbers = range(first, first + LOOKUP_BATCH)
        with concurrent.futures.ThreadPoolExecutor(LOOKUP_THREADS) as pool:
            owners = pool.map(lambda n: self.admin(0).get("/cluster/owner/bench%d" % n), numbers)
        for number, owner in zip(numbers, owners):
            self.partition_of[number] = owner["partition"]
            self.led[ids.index(owner["leader"]) if self.count > 1 else 0].append(number)

    def led_by(self, node: int) -> Iterator[int]:
        for i in itertools.count():
            while i >= len(self.led[node]):
                self.look_up_more()
            yield self.led[node][i]

    def accounts(self, leaders: list[int]) -> list[int]:
        """Returns the numbers of different accounts, one for each of the given leaders."""
        supply = {node: self.led_by(node) for node in set(leaders)}
        numbers = [next(supply[node]) for node in leaders]
        self.have_accounts(max(numbers))
        return numbers

    def have_accounts(self, highest: int) -> None:
        if highest > self.server.accounts:
            self.server.have_accounts(highest)

    def follower_shares(self, accounts: list[int]) -> list[float]:
        """Returns the fraction of the accounts that each node follows. Node 0 leads them all."""
        followers = {p["id"]: p["followers"] for p in self.admin(0).get("/cluster")["partitions"]}
        return [sum(node["id"] in followers[self.partition_of[n]] for n in accounts) / len(accounts)
                for node in self.nodes]
