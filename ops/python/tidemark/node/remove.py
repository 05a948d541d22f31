"""remove.py: ops/node remove: this machine leaves its cluster, or a lost one does."""
from __future__ import annotations

from tidemark.node.etcd_member import (EtcdMember, members_of, refresh_configuration,
                                       remove_member, witness_of)
from tidemark.last_replica import require_intact_survivor
from tidemark.messages import Trouble, say
from tidemark.node.leaving import forget_cluster
from tidemark.node.node import ApiNode, Node, Said
from tidemark.node_reports import known_to
from tidemark.waiting import insist

DAY = 86400
NOTICE_SECONDS = 15  # until the others have noticed that it is gone


def run(node: Node, said: Said) -> int:
    if said.witness:
        remove_witness(node)
    elif said.lost:
        remove_lost(node, said.lost)
    else:
        remove_this(node)
    return 0


# ---- another one ----

def declare_lost(node: ApiNode, lost: int) -> str:
    """Returns the host of the lost node."""
    node.need_coordinator()
    address = node.address_of(lost)
    if not address:
        raise Trouble("there is no node %d" % lost)
    waiting = [p for p in node.page().get("partitions", []) if p.get("awaited") == [lost]]

    def declare() -> None:
        require_intact_survivor({"nodes": known_to(node.admin.at, ask_others=True)}, lost)
        node.wish(lost, "lost")
    insist(NOTICE_SECONDS, declare)
    if waiting:
        say("the partitions that waited for node %d continue without it. Their mailboxes get a new "
            "UIDVALIDITY, because that node may have had newer changes" % lost)
    return address


def remove_lost(node: Node, lost: int) -> None:
    remove_lost_member(node, lost, declare_lost(node, lost))
    refresh_configuration(node.machine)
    node.wait_until("whole", DAY)


def required_witness(node: Node) -> str:
    """Returns the host of the witness."""
    node.need_coordinator()
    host = witness_of(node.machine)
    if not host:
        raise Trouble("this cluster has no witness")
    return host


def remove_witness(node: Node) -> None:
    host = required_witness(node)
    remove_member(node.machine, host)
    refresh_configuration(node.machine)
    say("the witness at %s was removed; to add one, use `ops/node join --witness`" % host)


def remove_lost_member(node: Node, lost: int, address: str) -> None:
    """Its member of etcd, unless that is the one of a new machine with its address."""
    if not any(n["address"].rpartition(":")[0] == address for n in node.page()["nodes"]
               if n["state"] != "removed" and n["id"] != lost):
        remove_member(node.machine, address)


# ---- this one ----

def remove_this(node: Node) -> None:
    """What has been done already, before an interruption, is found done."""
    machine = node.machine
    number = machine.data_says("node")
    if not number:
        raise Trouble("the node data on this machine is missing. Run `ops/node remove --lost ID` "
                      "on another machine, then run `ops/node join` here to rejoin as a new node")
    address = machine.address()
    refresh_configuration(machine)  # soon its own member of etcd does not answer any more
    node.need_coordinator()
    if not node.was_removed(int(number)):
        leave(node, int(number), EtcdMember(node.services, address).peer)
    remove_member(machine, address)
    forget_cluster(node.services)
    say("node %s was removed from the cluster" % number)


def require_drained(node: ApiNode, number: int) -> None:
    why = node.why_not("off:%d" % number)
    if why:
        raise Trouble("this node still holds partitions; drain it first (%s)" % why)


def leave(node: Node, number: int, peer: str) -> None:
    if not node.runs():
        raise Trouble("this node must be running to be removed; start it with `ops/node restart`")
    require_drained(node, number)
    if [m.peer for m in members_of(node.machine)] == [peer]:
        raise Trouble("this machine is the only etcd member; run `ops/node etcd` on another "
                      "machine first")
    node.wish(number, "removed")
