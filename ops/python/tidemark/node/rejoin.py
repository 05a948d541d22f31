"""rejoin.py: ops/node rejoin: a machine whose node was removed in its absence joins as a new node.
It needs no token, because it still has the cluster's keys."""
from __future__ import annotations

import os
import sys

from tidemark.etcd import Silent
from tidemark.machine import make_folder, read, write
from tidemark.messages import Trouble, say
from tidemark.node.etcd_member import node_rows
from tidemark.node.join import follow_copies, wait_joined
from tidemark.node.leaving import put_data_aside
from tidemark.node.node import Node, Said
from tidemark.node.recover import client_url, join_new_etcd
from tidemark.node.rotate_key import generation_of
from tidemark.node.take_over import is_listening, rival_of
from tidemark.node_reports import ask

PROGRESS = "rejoining"  # "OLD-ID ETCD-URL", until the new node is set up
USE_TOKEN = "run `ops/node token` on a node, and `ops/node join --advertise %s` here"


def possible_urls(node: Node) -> list[str]:
    """The configuration lacks a member that joined just before this machine failed. The node then
    keeps waiting for the old etcd, and can name its peers."""
    peers = (ask({"admin": node.admin.at}) or {}).get("nodes", [])
    return sorted({*node.machine.config.etcd_urls(),
                   *(client_url(n["address"].rpartition(":")[0]) for n in peers
                     if n["state"] != "removed")})


def get_consent(node: Node, number: int, host: str) -> None:
    """Records in both etcds that this node gives way to the one at `host`. Both machines write in
    the same order, so the first etcd decides a race. The second keeps the decision if the first is
    the one that the rejoin discards."""
    machine = node.machine
    other, address = max((n, row["address"]) for n, row in node_rows(machine, removed=True).items()
                         if row.get("address", "").rpartition(":")[0] == host)
    if not is_listening(host, int(address.rpartition(":")[2].partition(",")[0])):
        raise Trouble("the node at %s is not running, so it cannot consent; nothing was changed. "
                      "Start it, unless it is rejoining this machine" % host)
    hosts = {number: machine.address(), other: host}
    key = "/tidemark-rejoin/%s/%d-%d" % (machine.uuid(), min(hosts), max(hosts))
    for _, member in sorted(hosts.items()):
        etcd = node.etcd([client_url(member)])
        etcd.create(key, str(number))
        if etcd.get(key) != str(number):
            raise Trouble("%s is already rejoining this machine, which must therefore keep its "
                          "data; nothing was changed. If that command was interrupted, repeat it "
                          "there" % host)


def give_way(node: Node, said: Said, number: int, host: str) -> None:
    if not said.accept_loss:
        raise Trouble("both this machine and %s have taken over, so each may have mail that the "
                      "other lacks. Run `ops/node rejoin --accept-loss` on only one of them, and "
                      'rescue its mail; see the manual: cluster.md, "Without a witness"' % host)
    try:
        get_consent(node, number, host)
    except Silent as e:
        raise Trouble("cannot get the consent of %s (%s); this machine keeps its data. Run this "
                      "command again" % (host, e)) from e


def find_cluster(node: Node, said: Said, number: str) -> str:
    """Returns the URL of an etcd member that knows of the removal."""
    machine = node.machine
    advice = USE_TOKEN % machine.address()
    if not number:
        raise Trouble("the node data on this machine is missing; " + advice)
    has_etcd = node.has_etcd()
    rival = rival_of(node) if has_etcd else ""
    urls = [client_url(rival)] if rival else [
        url for url in possible_urls(node) if node.is_removed_in([url], int(number))]
    if not urls and has_etcd:
        raise Trouble("node %s was not removed from the cluster, and catches up by itself when it "
                      "runs; see `ops/status`" % number)
    if not urls:
        raise Trouble("cannot reach the cluster's etcd. If the cluster is running, " + advice)
    generation = min(map(generation_of, read(machine.file("cluster.key")).split("\n")))
    if node.etcd(urls).below("/tidemark-key/%s/%d/" % (machine.uuid(), generation + 1)):
        raise Trouble("the cluster key has changed; " + advice)
    if rival:
        give_way(node, said, int(number), rival)
    return urls[0]


def run(node: Node, said: Said) -> int:
    machine = node.machine
    os.umask(0o022)
    number = machine.data_says("node")
    # The file may be left from an earlier rejoin, which `restart` completed.
    if not machine.has(PROGRESS) or (number and node.was_removed(int(number))):
        write(machine.file(PROGRESS), "%s %s\n" % (number, find_cluster(node, said, number)))
    number, url = read(machine.file(PROGRESS)).split()
    if machine.data_says("node") == number:
        node.services.end("tidemarkd")
        put_data_aside(machine)
    if not node.has_process():
        make_folder(machine.data, 0o700, "tidemark")
        join_new_etcd(node, url)
        machine.run_once("--join", machine.uuid())
    say("starting the node")
    node.start()
    os.remove(machine.file(PROGRESS))
    wait_joined(node)
    if sys.stderr.isatty():
        follow_copies(node)
    return 0
