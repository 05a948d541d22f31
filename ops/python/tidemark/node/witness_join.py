"""witness_join.py: ops/node join --witness.

The witness stores neither the cluster key nor the key of etcd's CA. It therefore cannot renew its
certificates, which are valid for as long as the CA.
"""
from __future__ import annotations

import os
import shutil
from collections import Counter
from typing import Optional

from tidemark import certificates
from tidemark.etcd import Member, voters
from tidemark.machine import Machine, read, write
from tidemark.messages import Trouble, Usage, say
from tidemark.node import min_insync
from tidemark.node.admission import fetch_files, read_token
from tidemark.node.etcd_member import MEMBERS, SERVICE, node_rows, remove_member
from tidemark.node.installing import install_witness
from tidemark.node.invitation import Invitation
from tidemark.node.machine_certificates import FILES, MachineCertificates
from tidemark.node.node import Node, Said
from tidemark.node.witness import forget_witness, own_member, report_membership
from tidemark.waiting import wait_for

SILENT_SECONDS = 3  # after which the previous witness counts as lost


def run(node: Node, said: Said) -> int:
    machine = node.machine
    if said.zone or said.domains or said.jmap or said.jmap_port:
        raise Usage("a witness serves no mail, so it takes no --zone, --domain or --jmap")
    if not machine.is_witness() and (machine.is_node() or machine.config.exists()):
        raise Trouble("this machine is a mail server, so it cannot be a witness. If it is a "
                      "cluster node, first run `ops/node drain` and `ops/node remove`. Otherwise "
                      "stop the server and move %s aside" % machine.config.path)
    os.umask(0o022)
    if not (machine.uuid() and machine.config.advertise() == said.advertise and
            not own_member(node).before() and node.waits_for_etcd()):
        redeem_token(node, said)
    try:
        make_room(node)
    except Trouble:
        if not machine.has_etcd_data():
            forget_witness(node)
        raise
    become_member(node)
    min_insync.offer(node, int(said.min_insync or 0))
    return 0


def redeem_token(node: Node, said: Said) -> None:
    """The CA's key is used in /run, so that it reaches no disk."""
    machine = node.machine
    Invitation(machine, said).read()
    token = read_token(said.token, said.verb)
    say("installing etcd")
    install_witness(node.services)
    folder = fetch_files(machine, token, ["cluster", "etcd-urls", "ca.pem", "ca.key"], said.verb,
                         machine.run)
    try:
        uuid = read(os.path.join(folder, "cluster"))
        if machine.is_witness() and machine.uuid() not in ("", uuid):
            raise Trouble("this machine is the witness of another cluster; first run `ops/node "
                          "remove`")
        node.services.end(SERVICE)
        shutil.rmtree(os.path.join(machine.etcd_data, "data"), ignore_errors=True)
        install_certificates(machine, folder, said.advertise)
        machine.become_witness(said.advertise, read(os.path.join(folder, "etcd-urls")).split(","))
        write(machine.file("cluster"), uuid + "\n")
    finally:
        shutil.rmtree(folder)


def install_certificates(machine: Machine, folder: str, address: str) -> None:
    own = MachineCertificates(machine, address)
    for name in certificates.USAGES:
        certificates.make_certificate(folder, name, own.hosts(), "-days", str(certificates.CA_DAYS))
    for name in "ca.pem", *FILES:
        write(os.path.join(machine.tls, name), read(os.path.join(folder, name)) + "\n", 0o600)
    own.make()  # only sets the permissions


def zones_by_host(node: Node) -> dict[str, str]:
    return {row.get("address", "").rpartition(":")[0]: row.get("zone", "")
            for row in node_rows(node.machine).values()}


def other_voters(node: Node) -> list[Member]:
    return [m for m in voters(node.etcd().members()) if m.host != node.machine.address()]


def displaced_member(node: Node) -> Optional[Member]:
    """Returns the member whose place the witness takes, or None if there is a vacancy."""
    members, zones = other_voters(node), zones_by_host(node)
    if len(members) < MEMBERS or len(members) % 2 == 0:
        return None
    zone, count = Counter(zones.get(m.host, "") for m in members).most_common(1)[0]
    if 2 * count < len(members) or len(set(zones.values())) < 2:
        raise Trouble("this cluster needs no witness, because etcd already has %d members on its "
                      "nodes" % len(members))
    return next(m for m in members if zones.get(m.host, "") == zone)


def make_room(node: Node) -> None:
    """Removes a lost witness, and fails if the cluster has no use for this one."""
    node.need_coordinator()
    if node.machine.address() in zones_by_host(node):
        raise Trouble("--advertise: %s is the address of a node" % node.machine.address())
    for previous in [m for m in other_voters(node) if m.is_witness]:
        if wait_for(SILENT_SECONDS, lambda: node.etcd().answers(previous)):
            raise Trouble("the cluster already has a witness at %s; first run `ops/node remove` "
                          "there" % previous.host)
        say("replacing the witness at %s, which is not responding" % previous.host)
        remove_member(node.machine, previous.host)
    displaced_member(node)


def become_member(node: Node) -> None:
    """Joins before it displaces a member, whose machine would otherwise fill the vacancy."""
    member = own_member(node)
    member.grow(max(len(other_voters(node)) + 1, MEMBERS))
    if displaced := displaced_member(node):
        say("removing the etcd member at %s, so that no zone has a majority" % displaced.host)
        remove_member(node.machine, displaced.host)
    report_membership(node, member)
