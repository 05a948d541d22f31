"""recover.py: ops/cluster recover: a new etcd from what the nodes know."""
from __future__ import annotations

import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from tidemark import cluster_state
from tidemark.cluster.cluster import Cluster
from tidemark.cluster.said import Said
from tidemark.machine import write
from tidemark.messages import Trouble, say
from tidemark.output import print_result
from tidemark.recovery import Choice, Reports, damaged_leaders, decide, encoded, restart_advice


def decided(cluster: Cluster, accept_loss: bool) -> tuple[Reports, list[Choice]]:
    """What the new etcd shall hold. The nodes are asked first: when something is missing, nothing
    has changed yet. If etcd answered them, others could take over meanwhile."""
    place = cluster.place
    paused = [m for m in place.members if place.etcds.process(m).state() == "up"]
    for m in paused:
        place.etcds.pause(m)
    try:
        reports = Reports(cluster_state.Cluster(place.processes()))
        return reports, decide(reports, accept_loss, alone=False)
    except BaseException:
        for m in paused:
            place.etcds.resume(m)
        raise


def accept(cluster: Cluster) -> None:
    """All at once: each may take its time. A node that does not answer sees by itself that etcd was
    made again."""
    def tell(node: int) -> bool:
        if cluster.nodes.process(node).state() != "up":
            return False
        with suppress(Trouble):
            cluster.place.admin(node).post("/cluster/accept", {})
            return True
        return False
    nodes = cluster.nodes.ids()
    with ThreadPoolExecutor(len(nodes)) as pool:
        silent = [str(n) for n, heard in zip(nodes, pool.map(tell, nodes)) if not heard]
    if silent:
        say("node %s did not respond; it will rejoin the cluster when it is running again" %
            ",".join(silent))


def recover(cluster: Cluster, said: Said) -> int:
    place = cluster.place
    if not place.made.etcd:
        raise Trouble("the %s command requires a cluster that was created with at least two nodes" %
                      said.verb)
    reports, choices = decided(cluster, "--accept-loss" in said.flags)
    rows = list(encoded(place.made.uuid, reports, choices))
    write(place.file("recovered"), "".join("%s %s\n" % row for row in rows), 0o600)
    say("creating a new etcd")
    for m in place.members:
        if place.etcds.process(m).signal(signal.SIGKILL):
            place.etcds.wait_gone(m)
        place.etcds.put_aside(m)
    cluster.start_etcd()
    place.etcd().put_all(rows)
    accept(cluster)
    if nodes := damaged_leaders(choices):
        raise Trouble("etcd is rebuilt, but %s. In this cluster, stop the node, and run "
                      "`ops/cluster start` for it with TIDEMARK_ARGS=--accept-loss in the "
                      "environment" % restart_advice(nodes))
    cluster.wait(120, "serving")
    print_result(place.processes(states=False), "Rebuilt etcd; the cluster serves mail again.")
    return 0
