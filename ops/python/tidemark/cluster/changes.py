"""changes.py: ops/cluster restart, add, drain and remove: nodes come, go, and are away for a
moment."""
from __future__ import annotations

import fcntl
import os

from tidemark import placement
from tidemark.cluster.cluster import Cluster, find_binary
from tidemark.cluster.said import Said
from tidemark.last_replica import require_intact_survivor
from tidemark.machine import read, write
from tidemark.messages import Trouble, Usage, say
from tidemark.output import REPORTED, print_result
from tidemark.waiting import insist

HOUR = 3600
PATIENCE_SECONDS = 60  # with what a failure disturbs on the way; what is wrong before it has none
NOTICE_SECONDS = 15    # until the others have noticed that a node is gone


def need_etcd(cluster: Cluster, verb: str) -> None:
    if not cluster.place.made.etcd:
        raise Trouble("the %s command requires a cluster that was created with at least two nodes" %
                      verb)
    cluster.place.need_coordinator()


def need_node(cluster: Cluster, said: Said) -> int:
    if not said.node:
        raise Usage("%s: --node is missing" % said.verb)
    if said.node not in cluster.nodes.ids():
        raise Trouble("there is no node %d" % said.node)
    return said.node


def restart(cluster: Cluster, said: Said) -> int:
    cluster.binary = find_binary(cluster.place.made.binary, again=True)
    if "--rolling" in said.flags:
        patience = 0
        for n in cluster.nodes.ids():
            cluster.restart(n, patience)
            patience = PATIENCE_SECONDS
    else:
        cluster.restart(need_node(cluster, said), 0)
    print_result(cluster.place.processes(states=False), "Restarted %s." % (
        "all nodes" if "--rolling" in said.flags else "node %d" % said.node))
    return 0


# ---- one more

def id_to_add(cluster: Cluster) -> int:
    """The next free id, which is the next free folder as well; or that of an `add` that was
    interrupted, which goes on."""
    begun = read(cluster.place.file("adding"))
    if begun and not os.path.exists(cluster.nodes.file(int(begun), "removed")):
        return int(begun)
    return max(cluster.nodes.all_ids()) + 1


def join(cluster: Cluster, node: int) -> None:
    cluster.write(node)
    try:
        cluster.nodes.run_once(node, cluster.binary, "--join", cluster.place.made.uuid)
    except Trouble:
        cluster.nodes.forget(node)
        raise
    with open(cluster.nodes.file(node, "log"), encoding="utf-8", errors="replace") as f:
        log = f.read()
    if '"node":%d,' % node not in log:
        raise Trouble("the cluster did not assign the expected ID %d to the new node: %s" %
                      (node, log.rstrip("\n").rpartition("\n")[2]))


def add_node(cluster: Cluster) -> int:
    """Its id. Two at once would be taken for one that is repeated."""
    adding = cluster.place.file("adding")
    with open(adding + ".lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        node = id_to_add(cluster)
        write(adding, "%d\n" % node, 0o600)
        if not read(cluster.nodes.file(node, "mail/node")):
            join(cluster, node)
        cluster.start(node)
        cluster.wait_ready(node)
        say("node %d is running; rebalancing the partitions" % node)
        cluster.announce_moves(node)
        cluster.wait(HOUR, "balanced:%d" % node)
        os.remove(adding)
    return node


def add(cluster: Cluster, said: Said) -> int:
    need_etcd(cluster, said.verb)
    cluster.binary = find_binary(cluster.place.made.binary)
    node = add_node(cluster)
    print_result({"node": node} if said.json else str(node), "Added node %d." % node)
    return 0


# ---- one less

def drain(cluster: Cluster, said: Said) -> int:
    need_etcd(cluster, said.verb)
    node = need_node(cluster, said)
    if "--undo" in said.flags:
        cluster.wish(node, "member")
        say("the drain of node %d is canceled; partitions will be assigned to the node again" %
            node)
    else:
        why = cluster.why_not("left:%d" % node)
        if why:
            raise Trouble("node %d cannot be drained: %s" % (node, why))
        placement.announce_drain(cluster.place.any_admin(rather_not=node), node)
        cluster.wish(node, "draining")
        say("node %d: moving its partitions to other nodes" % node)
        cluster.wait(HOUR, "off:%d" % node)
    print_result(cluster.place.processes(states=False),
                 REPORTED if "--undo" in said.flags else "Node %d holds no partitions now." % node)
    return 0


def wish_gone(cluster: Cluster, node: int, is_lost: bool) -> None:
    if not is_lost:
        why = cluster.why_not("off:%d" % node)
        if why:
            raise Trouble("node %d still holds partitions; drain it first (%s)" % (node, why))
        cluster.wish(node, "removed")
        return
    if cluster.nodes.process(node).runs():
        raise Trouble("node %d is still running; use --lost only for a node that is permanently "
                      "lost" % node)

    def declare() -> None:
        require_intact_survivor(cluster.place.processes(), node)
        cluster.wish(node, "lost")
    insist(NOTICE_SECONDS, declare)


def remove(cluster: Cluster, said: Said) -> int:
    need_etcd(cluster, said.verb)
    node = need_node(cluster, said)
    wish_gone(cluster, node, "--lost" in said.flags)
    if cluster.nodes.process(node).runs():
        cluster.nodes.stop(node)
    write(cluster.nodes.file(node, "removed"), "", 0o600)
    cluster.wait(HOUR, "off:%d" % node)
    print_result(cluster.place.processes(states=False), "Removed node %d." % node)
    return 0
