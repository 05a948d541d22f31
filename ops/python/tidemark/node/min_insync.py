"""min_insync.py: brings one value of cluster.min-insync to all nodes. No machine can write another
one's configuration, so they meet in etcd:

    /tidemark-min-insync/UUID/new     the value for nodes that join
    /tidemark-min-insync/UUID/NODE    a request, which that node's timer applies and deletes
"""
from __future__ import annotations

import sys
from contextlib import suppress

from tidemark.configuration import MIN_INSYNC
from tidemark.etcd import Etcd, Silent
from tidemark.machine import Machine
from tidemark.messages import Trouble, say
from tidemark.node.etcd_member import etcd_of, node_rows
from tidemark.node.node import Node, show
from tidemark.node.paths import allow_paths
from tidemark.waiting import wait_for

VALUES = ("1", "2", "3")
RESTART_SECONDS = 120
APPLY_SECONDS = 300
CHOICES = """\
cluster.min-insync decides what happens when one of two nodes fails:
  1   The other node accepts changes again within seconds. Until the failed node is back, new mail
      is on a single disk, and is lost if that disk fails too.
  2   The other node becomes read-only, and incoming mail waits in the MTA's queue. Every
      acknowledged change is on two disks.
Changing the value restarts each node once."""


def key_of(machine: Machine, name: object) -> str:
    return "/tidemark-min-insync/%s/%s" % (machine.uuid(), name)


# ---- on a node ----

def publish(machine: Machine) -> None:
    if value := machine.config.value("cluster.min-insync"):
        etcd_of(machine).put(key_of(machine, "new"), value)


def adopt(machine: Machine) -> None:
    """Call it after the node has registered, so that a concurrent change cannot miss it."""
    value = etcd_of(machine).get(key_of(machine, "new")) or ""
    if value in VALUES and int(value) != MIN_INSYNC:
        machine.config.set_min_insync(int(value))
        say("cluster.min-insync is %s, as on the other nodes" % value)


def apply_request(node: Node, etcd: Etcd, number: int) -> None:
    key = key_of(node.machine, number)
    value = etcd.get(key) or ""
    if value not in VALUES:
        return
    node.machine.config.set_min_insync(int(value))
    if node.page()["min_insync"] != int(value):
        if node.machine.config.value("cluster.min-insync") != value:
            raise Trouble("cannot set cluster.min-insync in %s" % node.machine.config.path)
        say("restarting the node with cluster.min-insync: %s" % value)
        allow_paths(node.services)
        node.services.restart("tidemarkd")  # Node.restart() would end this process
        wait_for(RESTART_SECONDS, node.answers)
        with suppress(Trouble):  # the first copy to a new node can take hours
            node.wait_until("whole", RESTART_SECONDS)
    etcd.delete(key)


# ---- on the witness ----

def ask(current: int) -> int:
    while True:
        print("min-insync [%d]: " % current, end="", file=sys.stderr, flush=True)
        answer = sys.stdin.readline().strip()
        if answer in ("", "1", "2"):
            return int(answer or 0)


def request(node: Node, number: int, value: int) -> None:
    etcd, key = node.etcd(), key_of(node.machine, number)

    def is_applied() -> bool:
        with suppress(Silent):
            return etcd.get(key) is None
        return False

    say("waiting for node %d to apply cluster.min-insync: %d" % (number, value))
    etcd.put(key, str(value))
    try:
        if not wait_for(APPLY_SECONDS, is_applied):
            raise Trouble("node %d did not apply the value, so the nodes may now differ. Check "
                          "that it runs this version of Tidemark, and read `journalctl -u "
                          "tidemark-members` there. Then run this command again" % number)
    finally:
        with suppress(Silent):
            etcd.delete(key)  # the node must not restart at an unexpected time


def reachable_first(node: Node) -> list[int]:
    """A failed machine must not keep the value from a read-only survivor."""
    etcd, rows = node.etcd(), node_rows(node.machine)
    down = {m.host for m in etcd.members() if not etcd.answers(m)}
    return sorted(rows, key=lambda n: (rows[n].get("address", "").rpartition(":")[0] in down, n))


def offer(node: Node, value: int) -> None:
    """Explains the choice, and sets `value` on one node at a time. For 0, it asks in a terminal."""
    machine = node.machine
    show(CHOICES)
    current = int(node.etcd().get(key_of(machine, "new")) or MIN_INSYNC)
    if not value and sys.stdin.isatty() and sys.stderr.isatty():
        value = ask(current)
    if not value:
        say("cluster.min-insync is unchanged. To set it, run here: ops/node join --witness "
            "--advertise %s --min-insync %d" % (machine.address(), 2 if current == 1 else 1))
        return
    node.etcd().put(key_of(machine, "new"), str(value))
    for number in reachable_first(node):
        request(node, number, value)
    say("cluster.min-insync is %d on all nodes" % value)
