"""cluster.py: what the verbs of ops/cluster do with nodes: start them, wait, tell them
something."""
from __future__ import annotations

import os
import secrets

from tidemark import cluster_wait, placement, programs
from tidemark.cluster import configuration, console
from tidemark.cluster.cold_trial import cold_section
from tidemark.cluster.place import CONSOLE, Place
from tidemark.machine import read, write
from tidemark.messages import Trouble, say
from tidemark.waiting import wait_for

READY_SECONDS = 120
OLDER_EVERY = 8  # looks: the question takes its time
ETCD_IS_OLDER = ("etcd has lost data (it may have been emptied or restored from an old copy); "
                 "start all nodes, then run `ops/cluster recover`")


def find_binary(made_with: str = "", again: bool = False) -> str:
    """That of the environment, or of the `up`, or the release build, which in a checkout is built
    again for `up` and `again` only, and never if the environment names it."""
    is_kept = made_with and not (again and made_with == programs.release())
    if is_kept and not os.environ.get("TIDEMARKD"):
        return os.path.realpath(programs.existing(made_with))
    return os.path.realpath(programs.tidemarkd())


class Cluster:
    def __init__(self, place: Place, binary: str = "") -> None:
        self.place, self.nodes, self.binary = place, place.nodes, binary

    # ---- its state ----

    def look(self) -> cluster_wait.Look:
        """What does not run now may do so later: each is asked every time."""
        processes = self.place.processes(states=False)
        return lambda: processes

    def why_not(self, question: str, seconds: float = 0) -> str:
        return cluster_wait.why_not(self.look(), seconds, question)

    def wait(self, seconds: float, question: str) -> None:
        cluster_wait.wait(self.look(), seconds, question)

    def announce_moves(self, node: int) -> None:
        placement.announce_moves(self.place.admin(node))

    # ---- nodes ----

    def write(self, node: int) -> None:
        """Its directory."""
        place, made = self.place, self.place.made
        host, ports = place.net.host("node", node), place.ports(node)
        peers = [self.nodes.file(n, "tidemarkd.yaml") for n in self.nodes.ids() if n != node]
        text = configuration.alone(self.nodes.file(node, "mail"), place.folder, host, ports,
                                   configuration.with_push_of(peers, place.jmap_options()))
        if made.etcd:
            urls = [place.etcds.url(m) for m in place.members]
            text += configuration.in_cluster(place.folder, urls, host, ports)
        else:
            text += "partitions: %d\n" % made.partitions
        os.makedirs(self.nodes.folder(node), exist_ok=True)
        with open(self.nodes.file(node, "tidemarkd.yaml"), "w", encoding="utf-8") as f:
            f.write(text + cold_section(place.folder, peers))

    def start(self, node: int) -> None:
        if not self.place.net.name and self.nodes.process(node).is_gone():
            console.configure(self.nodes.file(node, "tidemarkd.yaml"), self.binary,
                              self.place.ports(node)["imap"] + CONSOLE)
        self.nodes.start(node, self.binary)

    def share_console_token(self, node: int) -> None:
        """Unlike a token in the cluster, a file also works while most nodes are down."""
        shared, own = self.place.file("console-token"), self.nodes.file(node, "mail/admin-token")
        if not os.path.exists(shared):
            write(shared, secrets.token_hex(32) + "\n", 0o600)
        if read(own) != read(shared):
            write(own, read(shared) + "\n", 0o600)

    def wait_ready(self, node: int) -> None:
        process, looks = self.nodes.process(node), 0

        def is_ready() -> bool:
            try:
                return self.place.admin(node, seconds=2).get("/status").get("ready") is True
            except Trouble:
                return False

        def is_decided() -> bool:
            nonlocal looks
            looks += 1
            return process.is_gone() or is_ready() or (
                looks % OLDER_EVERY == 0 and self.place.found_etcd_older(node))
        if not wait_for(READY_SECONDS, is_decided) or process.is_gone():
            self.nodes.complain(node)
            raise Trouble("node %d did not become ready; its log is %s" % (
                node, self.nodes.file(node, "log")))
        if self.place.console_at(node):
            self.share_console_token(node)

    def wish(self, node: int, state: str) -> None:
        """What the operator wants of it."""
        self.place.any_admin(rather_not=node).post("/cluster/nodes/%d" % node, {"state": state})

    def restart(self, node: int, patience: float) -> None:
        """`patience`: so long it may take until it can be spared."""
        if self.place.made.etcd:
            if self.nodes.process(node).is_gone():
                raise Trouble("node %d is not running; start it with `ops/cluster start --dir %s "
                              "--node %d`" % (node, self.place.folder, node))
            self.place.need_coordinator()
            why = self.why_not("spare:%d" % node, patience)
            if why:
                raise Trouble("node %d cannot be restarted now: %s" % (node, why))
        say("node %d: transferring leadership and restarting" % node)
        self.nodes.stop(node)
        self.start(node)
        self.wait_ready(node)
        self.wait(300, "whole")

    # ---- etcd ----

    def start_etcd(self) -> None:
        etcds, made = self.place.etcds, self.place.made
        if not all(map(etcds.url, self.place.members)):  # a member's whole directory was lost
            etcds.set_up(made.base, made.etcd, made.uuid)
        for m in self.place.members:
            self.place.etcds.start(m)
        for m in self.place.members:
            self.place.etcds.ready(m)
