"""verbs.py: the simple verbs of ops/cluster, and what precedes every verb."""
from __future__ import annotations

import os
from typing import Callable

from tidemark import status
from tidemark.admin import path_part
from tidemark.cli.parser import Given
from tidemark.cluster import changes
from tidemark.cluster.cluster import ETCD_IS_OLDER, Cluster, find_binary
from tidemark.cluster.place import Place, made_of
from tidemark.cluster.said import Said, said_of
from tidemark.etcd import Silent
from tidemark.messages import Trouble, Usage, say
from tidemark.output import REPORTED, print_result, print_sentence

SIGNALED = {"kill": "Killed", "stop": "Stopped", "start": "Started", "pause": "Paused",
            "resume": "Resumed"}


def show_status(cluster: Cluster, said: Said) -> int:
    status.main(said.display, status.Source(cluster.place.processes, "cluster",
                                            cluster.place.folder))
    return 0


def owner(cluster: Cluster, said: Said) -> int:
    found = cluster.place.any_admin().get("/cluster/owner/" + path_part(said.account))
    if not found.get("leader"):
        raise Trouble("the partition of %s has no leader" % said.account)
    leader = found["leader"]
    print_result({"account": said.account, "node": leader} if said.json else str(leader),
                 "Node %d leads the partition of %s." % (leader, said.account))
    return 0


def signal_one(cluster: Cluster, said: Said) -> int:
    """kill, stop, start, pause and resume, of a node or a member of etcd."""
    place, verb = cluster.place, said.verb
    if said.node and said.etcd:
        raise Usage("%s: specify either --node or --etcd, not both" % verb)
    if said.etcd and said.etcd not in place.members:
        raise Trouble("there is no etcd member %d" % said.etcd)
    if verb == "start":
        start_one(cluster, said)
    elif said.etcd:
        getattr(place.etcds, verb)(said.etcd)
    else:
        getattr(cluster.nodes, verb)(changes.need_node(cluster, said))
    print_sentence("%s %s %d." % (SIGNALED[verb], "etcd member" if said.etcd else "node",
                                  said.etcd or said.node))
    return 0


def start_one(cluster: Cluster, said: Said) -> None:
    cluster.binary = find_binary(cluster.place.made.binary)
    if said.etcd:
        cluster.place.etcds.start(said.etcd)
        cluster.place.etcds.ready(said.etcd)
    else:
        node = changes.need_node(cluster, said)
        cluster.start(node)
        cluster.wait_ready(node)
        if cluster.place.found_etcd_older(node):
            say("node %d is running, but %s" % (node, ETCD_IS_OLDER))
    print_result(cluster.place.processes(states=False), REPORTED)


def finalize(cluster: Cluster, said: Said) -> int:
    changes.need_etcd(cluster, said.verb)
    why = cluster.why_not("upgraded")
    if why:
        raise Trouble("cannot finalize the upgrade yet: " + why)
    print_result(cluster.place.any_admin().text("POST", "/cluster/finalize", {}),
                 "Finalized the upgrade.")
    return 0


def down(cluster: Cluster, _: Said) -> int:
    """Of etcd all members at once: the last one alone would look for the others."""
    cluster.nodes.stop_all(cluster.nodes.ids())
    cluster.place.etcds.stop_all(cluster.place.members)
    say("the cluster is stopped")
    return 0


def call(verb: Callable[..., int], given: Given) -> int:
    said = said_of(given)
    os.umask(0o077)
    try:
        if said.verb == "up":
            return verb(said)
        if not os.path.isdir(said.dir):
            raise Trouble("there is no directory %s" % said.dir)
        folder = os.path.realpath(said.dir)
        return verb(Cluster(Place(folder, made_of(folder))), said)
    except Silent as e:
        raise Trouble("the request to etcd failed: %s" % e) from e
