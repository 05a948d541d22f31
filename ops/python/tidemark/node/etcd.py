"""etcd.py: ops/node etcd: one more member of etcd, here, if one is missing; and the current
version of etcd."""
from __future__ import annotations

from tidemark.node.etcd_member import MEMBERS, EtcdMember, members_of, refresh_configuration
from tidemark.node.etcd_upgrade import upgrade_etcd
from tidemark.messages import Trouble, say
from tidemark.node.node import Node, Said


def wanted(node: Node) -> int:
    """As the cluster's size asks for."""
    try:
        return max(int(node.page()["coordinator"].get("members_wanted", 0)), MEMBERS)
    except Trouble:
        return MEMBERS


def run(node: Node, _: Said) -> int:
    member = EtcdMember(node.services, node.machine.address())
    member.grow(wanted(node))
    refresh_configuration(node.machine)
    upgrade_etcd(member)
    say("etcd has %d members" % len(members_of(node.machine)))
    return 0
