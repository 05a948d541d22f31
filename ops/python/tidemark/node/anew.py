"""anew.py: this machine was a node, and is to be a new one: if its data are gone, or the cluster
has removed it. Nothing of the old one is deleted that could be needed."""
from __future__ import annotations

import socket
from typing import Optional

from tidemark.messages import Trouble, say
from tidemark.node.invitation import Invitation
from tidemark.node.leaving import forget_cluster
from tidemark.node.node import Node, Said


def brings_own_data(node: Node, said: Said) -> bool:
    """They are restored already where they shall be, and belong to no cluster."""
    return said.from_data == node.machine.data and node.machine.data_says("format") == "1"


def is_of_use(node: Node, said: Said) -> bool:
    """One that was removed while it was away may run, and wait for an etcd that does not know
    it."""
    return node.runs() and (said.verb != "join" or node.glance.is_ready())


def check_address(host: str) -> None:
    """This machine, too, is to reach itself by the name that the others are told."""
    try:
        socket.getaddrinfo(host.strip("[]"), None)
    except (OSError, UnicodeError) as e:
        raise Trouble("--advertise: cannot resolve %s on this machine: %s" %
                      (host, getattr(e, "strerror", None) or "invalid host name")) from e


def begin_anew(node: Node, said: Said, invitation: Optional[Invitation] = None) -> None:
    machine = node.machine
    if not machine.is_node():
        return
    if is_of_use(node, said):
        raise Trouble("this machine is already a cluster node; see `ops/node status`")
    own = brings_own_data(node, said)
    number = machine.data_says("node")
    if number and not own and not node.was_removed(int(number)) and \
            not (invitation and invitation.has_no(int(number))):
        if invitation:
            invitation.refuse()
        raise Trouble("this machine is already node %s of a cluster. To start that node, run "
                      "`ops/node restart`. To set up a new node instead, move the old data aside "
                      "with `mv %s %s.old`, then run this command again" %
                      (number, machine.data, machine.data))
    say("this machine was a cluster node before; setting it up as a new node")
    forget_cluster(node.services, keep_configuration=True, keep_data=own)
