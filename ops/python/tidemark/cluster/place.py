"""place.py: the directory of a cluster on this machine.

    cluster         what it was made with: uuid, base port, members of etcd, partitions, nodes,
                    binary
    created         once the rows in etcd and the nodes' identities are there
    jmap            if its nodes serve JMAP; its lines are their new_jmap_options()
    net             see net.py
    key             the cluster key: one or two lines "GENERATION 64-HEX-DIGITS"
    cert.pem        and key.pem, for IMAP
    console-token   the admin-token of all nodes, with which the operator signs in to the console
    etcd/           see etcds.py
    node1/ ...      tidemarkd.yaml, mail/ (the data), log, pid; "removed" if it is one no more
"""
from __future__ import annotations

import os
import re
from dataclasses import astuple, dataclass
from typing import Any

from tidemark.admin import Admin
from tidemark.cluster import console
from tidemark.cluster.etcds import Etcds
from tidemark.cluster.net import net_of
from tidemark.cluster.nodes import Nodes
from tidemark.etcd import Etcd
from tidemark.machine import read, write
from tidemark.messages import Trouble
from tidemark.process import Process
from tidemark.waiting import wait_for

COORDINATOR_SECONDS = 3  # a moment without etcd is an election there
ASK_SECONDS = 3.0

SERVICES = ("imap", "imaps", "lmtp", "admin", "control")
JMAP = {"jmap": 7, "jmaps": 8}  # so far above the port of IMAP
CONSOLE = 9  # likewise

Json = dict[str, Any]


@dataclass
class Made:
    """With what it was made."""
    uuid: str
    base: int
    etcd: int  # members
    partitions: int
    nodes: int
    binary: str

    def write(self, folder: str) -> None:
        write(os.path.join(folder, "cluster"), "".join("%s\n" % v for v in astuple(self)), 0o600)


def made_of(folder: str) -> Made:
    text = read(os.path.join(folder, "cluster"))
    if not text:
        raise Trouble("there is no cluster in %s" % folder)
    lines = text.split("\n")
    if len(lines) != 6 or not all(re.fullmatch("[0-9]{1,6}", line) for line in lines[1:5]):
        raise Trouble("the file %s/cluster is damaged" % folder)
    base, etcd, partitions, nodes = map(int, lines[1:5])
    return Made(lines[0], base, etcd, partitions, nodes, lines[5])


class Place:
    def __init__(self, folder: str, made: Made) -> None:
        self.folder, self.made = folder, made
        self.net = net_of(self.file("net"))
        self.etcds = Etcds(self.file("etcd"), self.net)
        self.nodes = Nodes(folder, self.net)
        self.members = range(1, made.etcd + 1)

    def file(self, name: str) -> str:
        return os.path.join(self.folder, name)

    # ---- addresses ----

    def has_jmap(self) -> bool:
        return os.path.exists(self.file("jmap"))

    def jmap_options(self) -> list[str]:
        return read(self.file("jmap")).splitlines() if self.has_jmap() else []

    def ports(self, node: int) -> dict[str, int]:
        """By service. Bulk and heartbeats have the two behind control."""
        above = {**{s: i for i, s in enumerate(SERVICES)}, **(JMAP if self.has_jmap() else {})}
        return {s: self.made.base + 10 * node + i for s, i in above.items()}

    def at(self, node: int, service: str) -> str:
        return "%s:%d" % (self.net.host("node", node), self.ports(node)[service])

    def console_at(self, node: int) -> str:
        """Returns nothing if the node has no console."""
        return console.address_in(self.nodes.file(node, "tidemarkd.yaml"))

    def token(self, node: int) -> str:
        """A file. In a network of its own a node takes us for a caller from elsewhere."""
        return os.path.join(self.nodes.folder(node), "mail/admin-token") if self.net.name else ""

    def admin(self, node: int, **more: float) -> Admin:
        return Admin(self.at(node, "admin"), self.token(node), **more)

    def any_admin(self, rather_not: int = 0) -> Admin:
        """Of a node that runs."""
        return self.admin(self.any_node(rather_not))

    def any_node(self, rather_not: int = 0) -> int:
        up = [n for n in self.nodes.ids() if self.nodes.process(n).state() == "up"]
        if not up:
            raise Trouble("no node is running")
        return next((n for n in up if n != rather_not), up[0])

    # ---- etcd ----

    def etcd(self) -> Etcd:
        return Etcd([self.etcds.url(m) for m in self.members], self.etcds.folder)

    def need_coordinator(self) -> None:
        """What moves, restarts or admits a node has to be settled in etcd."""
        if self.members and not wait_for(COORDINATOR_SECONDS, lambda: any(
                self.etcds.answers(m) for m in self.members)):
            raise Trouble("etcd is not responding, and this command requires it; nothing was "
                          "changed. Run `ops/cluster start --dir %s --etcd ID` (or `resume`, if "
                          "etcd is paused). If etcd has lost its data, run `ops/cluster recover`" %
                          self.folder)

    def found_etcd_older(self, node: int) -> bool:
        """Etcd was emptied, or restored from an old copy: the node waits for `recover`."""
        try:
            page = self.admin(node, seconds=ASK_SECONDS).get("/cluster")
        except Trouble:
            return False
        return bool(page.get("coordinator", {}).get("health") == "stopped")

    # ---- the whole, for programs ----

    def processes(self, states: bool = True) -> Json:
        nodes = []
        for n in self.nodes.ids():
            more = {s: self.at(n, s) for s in self.ports(n) if s != "control"}
            if self.console_at(n):
                more["console"] = self.console_at(n)
            if self.net.name:
                more["token"] = self.token(n)
            nodes.append(row_of(n, self.nodes.process(n), more, states))
        etcd = [row_of(m, self.etcds.process(m), {"client": self.etcds.url(m)}, states)
                for m in self.members]
        return {"nodes": nodes, "etcd": etcd}


def row_of(number: int, process: Process, more: Json, states: bool) -> Json:
    row: Json = {"id": number, "pid": process.pid() or None, **more}
    return {**row, "state": process.state()} if states else row
