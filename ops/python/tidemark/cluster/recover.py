"""recover.py: ops/cluster recover: a new etcd from what the nodes know."""
from __future__ import annotations

import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from tidemark.cluster.cluster import Cluster
from tidemark.cluster.said import Said
from tidemark.machine import write
from tidemark.messages import Trouble, say
from tidemark.output import print_result
from tidemark.recovery import rows_of


def known_rows(cluster: Cluster, accept_loss: bool) -> list[tuple[str, str]]:
    """What the new etcd shall hold. The nodes are asked first: when something is missing, nothing
    has changed yet. If etcd answered them, others could take over meanwhile."""
    place = cluster.place
    paused = [m for m in place.members if place.etcds.process(m).state() == "up"]
    for m in paused:
        place.etcds.pause(m)
    try:
        return list(rows_of(place.made.uuid, place.processes(), accept_loss, alone=False))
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
    rows = known_rows(cluster, "--accept-loss" in said.flags)
    write(place.file("recovered"), "".join("%s %s\n" % row for row in rows), 0o600)
    say("creating a new etcd")
    for m in place.members:
        if place.etcds.process(m).signal(signal.SIGKILL):
            place.etcds.wait_gone(m)
        place.etcds.put_aside(m)
    cluster.start_etcd()
    place.etcd().put_all(rows)
    accept(cluster)
    cluster.wait(120, "serving")
    print_result(place.processes(states=False), "Rebuilt etcd; the cluster serves mail again.")
    return 0
