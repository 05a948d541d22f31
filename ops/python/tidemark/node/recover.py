"""recover.py: ops/node recover: a new etcd, after it has lost its data or most of its members."""
from __future__ import annotations

import os
import time
from contextlib import suppress

from tidemark.etcd import Etcd, Silent
from tidemark.node.etcd_member import EtcdMember, refresh_configuration, remove_member
from tidemark.machine import ETCD_CLIENT_PORT, Machine, read, write
from tidemark.messages import Trouble, say
from tidemark.node.node import Node, Said
from tidemark.output import print_sentence
from tidemark.recovery import reported, rows_of

CALL_SECONDS = 20.0  # for many rows
# What the new etcd shall hold, until the node uses it: lines "KEY VALUE", of which `meta` is last.
ROWS = "recovering"


def run(node: Node, said: Said) -> int:
    address = node.machine.address()
    if said.with_host == address:
        raise Trouble("--with must name the other machine on which `ops/node recover` created the "
                      "new etcd, not this machine")
    if said.with_host:
        join_new_etcd(node, client_url(said.with_host))
        accept(node, client_url(said.with_host))
        print_sentence("This machine is connected to the new etcd.")
        return 0
    member = EtcdMember(node.services, address)
    if not is_recovered(node, member):
        recover(node, said, member)
    finish(node, member)
    say("the new etcd is running; now run this command on each of the other machines: ops/node "
        "recover --with " + address)
    return 0


def client_url(host: str) -> str:
    return "https://%s:%d" % (host, ETCD_CLIENT_PORT)


def meta_in(node: Node, urls: list[str]) -> str:
    """The row that is written last; empty: that etcd does not have it."""
    try:
        return node.etcd(urls).get("/tidemark/%s/meta" % node.machine.uuid()) or ""
    except Silent:
        return ""


# ---- the first machine

def is_recovered(node: Node, member: EtcdMember) -> bool:
    """An interrupted recovery has come so far."""
    last = read(node.machine.file(ROWS)).rpartition("\n")[2]
    return last != "" and last.partition(" ")[2] == meta_in(node, [member.client])


def is_used(node: Node) -> bool:
    """It answers, has our cluster, and has not gone back."""
    return meta_in(node, []) != "" and node.page()["coordinator"].get("health") != "stopped"


def recover(node: Node, said: Said, member: EtcdMember) -> None:
    machine = node.machine
    if is_used(node):
        raise Trouble("etcd is still working, so the nodes' reports could change during the "
                      "recovery. To recover a partition anyway, first run `systemctl stop "
                      "tidemark-etcd` on every machine")
    # What is missing is said before anything has changed.
    rows = list(rows_of(machine.uuid(), reported(node.admin.at, said.reports), said.accept_loss))
    create_etcd(node, member, rows)


def create_etcd(node: Node, member: EtcdMember, rows: list[tuple[str, str]]) -> None:
    machine = node.machine
    write(machine.file(ROWS), "".join("%s %s\n" % row for row in rows))
    say("creating a new etcd")
    member.forget()
    # Members of the old one must not take it for theirs.
    member.begin("%s-%d" % (machine.uuid(), time.time()))
    machine.config.set_etcd_urls([member.client])
    try:
        Etcd([member.client], machine.tls, CALL_SECONDS).put_all(rows)
    except Silent as e:
        raise Trouble("cannot write the recovered cluster state to etcd at %s: %s" %
                      (member.client, e)) from e


def finish(node: Node, member: EtcdMember) -> None:
    accept(node, member.client)
    mark_finished(node.machine)


def mark_finished(machine: Machine) -> None:
    with suppress(FileNotFoundError):
        os.remove(machine.file(ROWS))


# ---- the others

def join_new_etcd(node: Node, url: str) -> None:
    machine, address = node.machine, node.machine.address()
    if not node.has_etcd([url]):
        raise Trouble("the new etcd is not responding at " + url)
    machine.config.set_etcd_urls([url])
    # It may have come in before an interruption, and cannot come back empty.
    remove_member(machine, address)
    member = EtcdMember(node.services, address)
    member.forget()
    member.grow()
    refresh_configuration(machine)


def accept(node: Node, url: str) -> None:
    """The node knows where the old one was. If it does not run, it reads that when it starts."""
    if node.has_process():
        node.admin.post("/cluster/accept", {"etcd": url})
    else:
        say("the node is not running; start it with `ops/node restart`")
