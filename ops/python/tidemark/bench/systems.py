"""systems.py: the systems whose cost is measured: trial clusters and real ones."""
from __future__ import annotations

import abc
import concurrent.futures
import contextlib
import itertools
import secrets
from typing import Any, Callable, Iterator, TypeVar

from tidemark import cluster_wait
from tidemark.admin import Admin, Refused, path_part

from .servers import Tidemark
from .tool import Failed

# The lowest number of iterations makes thousands of logins cheap. No load measures a login.
OPTIONS = "search: {index: false}\nauth: {plaintext_on_loopback: true, iterations: 4096}"
START_SECONDS = 120
REQUEST_THREADS, LOOKUP_BATCH = 4, 64

Replicas = dict[int, tuple[int, ...]]  # by partition: the leader, and then the followers
T = TypeVar("T")


def for_numbers(request: Callable[[int], T], numbers: range) -> list[T]:
    with concurrent.futures.ThreadPoolExecutor(REQUEST_THREADS) as pool:
        return list(pool.map(request, numbers))


class System(abc.ABC):
    """A cluster with numbered accounts. Its nodes are numbered from 0."""
    build: str
    shape: str
    loops = 0  # of each node, if known
    user, password = "bench%u", "bench"
    tls = False
    has_users = False  # other clients may keep the nodes busy
    admin: Admin
    # "id", "imap", "admin" (where the metrics are), and maybe "lmtp" and "pid".
    nodes: list[dict[str, Any]]

    def __init__(self) -> None:
        self.partitions: list[int] = []  # of the accounts 1, 2 and so on

    @abc.abstractmethod
    def have_accounts(self, highest: int) -> None:
        """Creates the accounts up to this number that do not exist yet."""

    def name_of(self, number: int) -> str:
        return self.user.replace("%u", str(number), 1)

    def replicas(self) -> Replicas:
        page = self.admin.get("/cluster")
        index = {node["id"]: i for i, node in enumerate(self.nodes)}
        return {p["id"]: tuple(index[n] for n in (p["leader"], *p["followers"]) if n in index)
                for p in page["partitions"] + page["elsewhere"] if p["leader"] in index}

    def partition_of(self, number: int) -> int:
        while number > len(self.partitions):
            first = len(self.partitions) + 1
            self.partitions += for_numbers(
                lambda n: int(self.admin.get("/cluster/owner/" + path_part(self.name_of(n)))[
                    "partition"]), range(first, first + LOOKUP_BATCH))
        return self.partitions[number - 1]

    def accounts(self, leaders: list[int], replicas: Replicas) -> list[int]:
        """Returns the numbers of different accounts, one for each of the given leaders, in the
        partitions of `replicas`. Each of the leaders must lead one of those partitions."""
        def led_by(node: int) -> Iterator[int]:
            return (n for n in itertools.count(1)
                    if replicas.get(self.partition_of(n), ())[:1] == (node,))
        supply = {node: led_by(node) for node in set(leaders)}
        numbers = [next(supply[node]) for node in leaders]
        self.have_accounts(max(numbers))
        return numbers


class TrialSystem(System):
    """A cluster of one build on this machine."""

    def __init__(self, build: str, program: str, nodes: int, loops: int, port: int) -> None:
        """`loops` 0 divides the machine's cores among the nodes."""
        super().__init__()
        self.build, self.loops = build, loops
        self.shape = "%dx%d" % (nodes, loops) if loops else str(nodes)
        self.server = Tidemark(str(port), build, "", nodes, port, 0, program)
        self.server.environment.update(NODE_OPTIONS=OPTIONS,
                                       TIDEMARK_ARGS="--loops %d" % loops if loops else "")

    def start(self, data: str) -> None:
        self.server.start(data)
        cluster_wait.wait(lambda: dict(self.server.processes), START_SECONDS, "whole")
        self.nodes = self.server.processes["nodes"]
        self.admin = Admin(self.nodes[0]["admin"])

    def stop(self) -> None:
        with contextlib.suppress(Failed, AttributeError):  # it may never have started
            self.server.stop()

    def have_accounts(self, highest: int) -> None:
        if highest > self.server.accounts:
            self.server.have_accounts(highest)


class RealSystem(System):
    """A running cluster. The accounts get random names, so no existing account is touched."""
    has_users = True

    def __init__(self, admin: Admin, nodes: list[dict[str, Any]], tls: bool, domain: str) -> None:
        super().__init__()
        self.admin, self.nodes, self.tls = admin, nodes, tls
        self.build, self.shape = "running", str(len(nodes))
        self.user = "bench-%s-%%u%s" % (secrets.token_hex(4), "@" + domain if domain else "")
        self.password = secrets.token_hex(16)
        self.created = 0
        for node in nodes:
            node["id"] = Admin(node["admin"]).get("/status")["node"]
        if len({node["id"] for node in nodes}) < len(nodes):
            raise Failed("two of the --metrics addresses belong to the same node")

    def have_accounts(self, highest: int) -> None:
        numbers, self.created = range(self.created + 1, highest + 1), max(self.created, highest)
        try:
            for_numbers(lambda n: self.admin.post("/accounts", {
                "name": self.name_of(n), "password": self.password}), numbers)
        except Refused as e:
            if e.status in (401, 403):  # this token has created none of them
                self.created = numbers.start - 1
            raise

    def delete_accounts(self) -> None:
        def delete(number: int) -> None:
            try:
                self.admin.ask("DELETE", "/accounts/" + path_part(self.name_of(number)))
            except Refused as e:
                if e.status != 404:  # its creation may have failed
                    raise
        for_numbers(delete, range(1, self.created + 1))
