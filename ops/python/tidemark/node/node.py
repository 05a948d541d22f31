"""node.py: the node of this machine, while verbs of ops/node look at it and change it."""
from __future__ import annotations

import json
import sys
from dataclasses import dataclass, field
from typing import Optional

from tidemark import cluster_wait
from tidemark.admin import DEFAULT, Admin, Json
from tidemark.etcd import Etcd, Silent
from tidemark.machine import Machine
from tidemark.messages import Trouble, as_called
from tidemark.node.paths import allow_paths
from tidemark.node.services import Services
from tidemark.node_reports import ask
from tidemark.options import Display
from tidemark.waiting import wait_for

START_SECONDS = 600  # a start replays the log
GLANCE_SECONDS = 3.0
ETCD_SECONDS = 3     # a moment without etcd is an election there


@dataclass
class Said:
    """What was said to ops/node."""
    verb: str
    admin: str = DEFAULT
    advertise: str = ""
    zone: str = ""
    domains: list[str] = field(default_factory=list)
    jmap: str = ""  # one of jmap.WAYS; empty: it was not said
    jmap_port: int = 0
    jmap_lines: str = ""  # for the configuration
    partitions: int = 256
    token: str = ""
    token_file: str = ""  # for the admin API
    node: int = 0
    etcd: str = ""
    etcd_tls: str = ""
    lost: int = 0
    stolen: int = 0
    from_data: str = ""
    is_backup: bool = False
    with_host: str = ""
    reports: list[str] = field(default_factory=list)
    accept_loss: bool = False
    witness: bool = False
    min_insync: str = ""
    other_is_off: bool = False
    undo: bool = False
    basis: str = ""  # size or count
    dry_run: bool = False
    weight: str = ""
    standby: bool = False
    display: Display = Display()


def show(text: str) -> None:
    """For people, with the names of commands as they are called here."""
    print(as_called(text), file=sys.stderr, flush=True)


class ApiNode:
    """A node on any machine, as far as its admin API reaches."""

    def __init__(self, admin: str) -> None:
        self.admin = Admin(admin)
        self.glance = Admin(admin, seconds=GLANCE_SECONDS)

    # ---- what it says ----

    def page(self) -> Json:
        return self.admin.get("/cluster")

    def id(self) -> int:
        return int(self.page()["node"])

    def address_of(self, node: int) -> str:
        """Its host; empty: there is no such node."""
        return next((n["address"].rpartition(":")[0] for n in self.page().get("nodes", [])
                     if n["id"] == node), "")

    def chosen(self, node: int) -> int:
        """Returns the ID that the user gave, or this node's for 0."""
        if node and not self.address_of(node):
            raise Trouble("there is no node %d" % node)
        return node or self.id()

    def wish(self, node: int, state: str) -> None:
        """The cluster shall see to it that it is so."""
        self.admin.post("/cluster/nodes/%d" % node, {"state": state})

    # ---- its cluster: questions of cluster_state.py ----

    def why_not(self, question: str) -> str:
        """Empty: it is so."""
        return cluster_wait.why_not(cluster_wait.nodes_of(self.admin.at), 0, question)

    def wait_until(self, question: str, seconds: float) -> None:
        cluster_wait.wait(cluster_wait.nodes_of(self.admin.at), seconds, question)

    def need_coordinator(self) -> None:
        if not wait_for(ETCD_SECONDS, lambda: self.page()["coordinator"]["health"] == "well"):
            raise Trouble("the node cannot use etcd, and this command requires it; nothing was "
                          "changed. The last error was: %s" % self.page()["coordinator"]["why"])


class Node(ApiNode):
    def __init__(self, machine: Machine, admin: str = DEFAULT) -> None:
        super().__init__(admin)
        self.machine, self.services = machine, Services(machine)

    # ---- its service ----

    def runs(self) -> bool:
        return self.services.runs("tidemarkd")

    def has_process(self) -> bool:
        """Also true while it waits for etcd, which systemd does not count as running."""
        return self.runs() or ask({"admin": self.admin.at}) is not None

    def answers(self) -> bool:
        """It has started; /readyz may say no for what other machines lack."""
        try:
            return self.glance.get("/status").get("ready") is True
        except Trouble:
            return False

    def stop_retries(self) -> None:
        """systemd restarts a server that refuses its empty directory, and so would start it on
        files that are still arriving."""
        if not self.runs():
            self.services.stop("tidemarkd")

    def start(self) -> None:
        allow_paths(self.services)
        self.services.start("tidemarkd")
        self.wait_ready()

    def restart(self) -> None:
        """If it does not run, or is only just starting, it is started."""
        if not self.runs():
            self.start()
            return
        allow_paths(self.services)
        self.services.restart("tidemarkd")
        self.wait_ready()

    def wait_ready(self) -> None:
        if not self.services.has_systemd and self.machine.is_node():
            self.services.restart("tidemark-members")  # with systemd a timer comes with the node
        wait_for(START_SECONDS, lambda: self.answers() or not self.runs())
        if not self.answers():
            self.services.complain("tidemarkd")

    # ---- etcd ----

    def etcd(self, urls: Optional[list[str]] = None) -> Etcd:
        return Etcd(urls or self.machine.config.etcd_urls(), self.machine.tls, GLANCE_SECONDS)

    def has_etcd(self, urls: Optional[list[str]] = None) -> bool:
        try:
            return self.etcd(urls).is_there()
        except Silent:  # there are no certificates for it
            return False

    def waits_for_etcd(self) -> bool:
        """It answers, perhaps after a moment."""
        return wait_for(ETCD_SECONDS, self.has_etcd)

    def need_coordinator(self) -> None:
        """What moves, restarts or admits a node has to be settled in etcd."""
        if not self.waits_for_etcd():
            raise Trouble("etcd is not responding, and this command requires it; nothing was "
                          "changed. Run `systemctl start tidemark-etcd` on the etcd members (a "
                          "majority must be running). If etcd has lost its data, run `ops/node "
                          "recover`" + self.etcd_error())

    def etcd_error(self) -> str:
        """Returns a sentence with the error of one more request, such as a rejected certificate."""
        try:
            self.etcd().members()
            return ""
        except Silent as e:
            return ". The last error was: %s" % e

    def was_removed(self, node: int) -> bool:
        """Etcd says so. Some URLs may be of an etcd that is no more."""
        return any(self.is_removed_in([url], node) for url in self.machine.config.etcd_urls())

    def is_removed_in(self, urls: list[str], node: int) -> bool:
        try:
            row = self.etcd(urls).get("/tidemark/%s/node/%d" % (self.machine.uuid(), node))
            return row is not None and json.loads(row).get("state") == "removed"
        except (Silent, ValueError):
            return False
