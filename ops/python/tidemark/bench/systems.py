"""systems.py: the systems whose cost is measured: trial clusters, real ones and Dovecot."""
from __future__ import annotations

import abc
import concurrent.futures
import contextlib
import glob
import itertools
import os
import secrets
from typing import Any, Callable, Iterator, TypeVar

from tidemark import certificates, cluster_wait
from tidemark.admin import Admin, Refused, path_part

from .meter import Reading, read_family, read_node
from .servers import Peer, Tidemark
from .tool import Failed, script

# The lowest number of iterations makes thousands of logins cheap. No load measures the hashing.
OPTIONS = "search: {index: %s}\nauth: {plaintext_on_loopback: true, iterations: 4096}"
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
    index = False  # a run includes the indexing of its messages
    has_users = False  # other clients may keep the nodes busy
    control: System | None = None  # an identical system that gets no clients
    admin: Admin
    # "id", "imap", "admin" (where the metrics are), and maybe "imaps", "lmtp" and "pid".
    nodes: list[dict[str, Any]]

    def __init__(self) -> None:
        self.partitions: list[int] = []  # of the accounts 1, 2 and so on

    @abc.abstractmethod
    def have_accounts(self, highest: int) -> None:
        """Creates the accounts up to this number that do not exist yet."""

    def read(self) -> list[Reading]:
        return [read_node(node) for node in self.nodes]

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


class LocalSystem(System):
    """A system that is started on this machine for the measurement."""
    server: Peer | Tidemark

    @abc.abstractmethod
    def start(self, data: str) -> None:
        """Starts the system in a new directory below `data`."""

    def stop(self) -> None:
        with contextlib.suppress(Failed, AttributeError):  # it may never have started
            self.server.stop()


class DovecotSystem(LocalSystem):
    """Dovecot with mail_fsync=always and zstd, as one node with one partition."""
    build, shape = "dovecot", "1"
    server: Peer

    def __init__(self, port: int) -> None:
        super().__init__()
        self.server = Peer("dovecot", "", "", "dovecot", port, "always")

    def start(self, data: str) -> None:
        os.chmod(data, 0o711)  # for Dovecot's own users
        certificates.make_for_localhost(data)
        self.server.start(data, "--tls", data, "--compress")
        self.nodes = [{service: "127.0.0.1:%d" % (self.server.port + i)
                       for i, service in enumerate(("imap", "lmtp", "imaps"))}]
        self.nodes[0]["pid"] = int(str(self.server.pid))

    def mail_files(self) -> list[str]:
        return glob.glob(glob.escape(self.server.dir) + "/mail/*/mailboxes/*/dbox-Mails/u.*")

    def have_accounts(self, highest: int) -> None:
        """Dovecot accepts every name."""

    def read(self) -> list[Reading]:
        return [read_family(self.nodes[0]["pid"])]

    def replicas(self) -> Replicas:
        return {0: (0,)}

    def partition_of(self, number: int) -> int:
        return 0


class TrialSystem(LocalSystem):
    """A cluster of one build on this machine."""
    server: Tidemark

    def __init__(self, build: str, program: str, nodes: int, loops: int, port: int,
                 index: bool) -> None:
        """`loops` 0 divides the machine's cores among the nodes."""
        super().__init__()
        self.build, self.loops, self.index = build, loops, index
        self.shape = "%dx%d" % (nodes, loops) if loops else str(nodes)
        self.server = Tidemark(str(port), build, "", nodes, port, 0, program)
        self.server.environment.update(NODE_OPTIONS=OPTIONS % str(index).lower(),
                                       TIDEMARK_ARGS="--loops %d" % loops if loops else "")

    def start(self, data: str) -> None:
        self.server.start(data)
        self.wait_whole()

    def wait_whole(self) -> None:
        cluster_wait.wait(lambda: dict(self.server.processes), START_SECONDS, "whole")
        self.nodes = self.server.processes["nodes"]
        self.admin = Admin(self.nodes[0]["admin"])

    def resume(self) -> None:
        """Starts the nodes that are not running."""
        self.server.run()
        self.wait_whole()

    @contextlib.contextmanager
    def stopped(self) -> Iterator[None]:
        """A stop writes RocksDB's memory to its files."""
        script("cluster", "down", "--dir", self.server.dir)
        yield
        self.resume()

    def data_folders(self) -> list[str]:
        return [os.path.join(self.server.dir, "node%d" % node["id"], "mail") for node in self.nodes]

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
