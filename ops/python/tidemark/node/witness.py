"""witness.py: the verbs of ops/node on a witness, a machine that runs only an etcd member.

A witness is no node. Only etcd's member list records it, by the prefix of its name. Instead of
tidemarkd.yaml it has witness.yaml, with its address and those of etcd.
"""
from __future__ import annotations

import os

from tidemark.etcd import at, voters
from tidemark.messages import Trouble, Usage, say
from tidemark.node import leaving, recover
from tidemark.node.etcd_member import (SERVICE, EtcdMember, members_of, refresh_configuration,
                                       remove_member)
from tidemark.node.etcd_upgrade import restart, upgrade_etcd
from tidemark.node.installing import install_units
from tidemark.node.node import Node, Said, show
from tidemark.node.status import member_states
from tidemark.output import REPORTED, print_result
from tidemark.status import WRONG


def own_member(node: Node) -> EtcdMember:
    return EtcdMember(node.services, node.machine.address())


def run_status(node: Node, said: Said) -> int:
    if said.display.watch or said.display.html:
        raise Usage("--watch and --html are not available on a witness")
    members = member_states(node)
    why = ["etcd member %s is %s" % (m["id"], m["state"]) for m in members if m["state"] != "up"]
    if not members:
        why.append("etcd has no quorum, or this witness cannot reach it")
    if members and own_member(node).client not in [m["client"] for m in members]:
        why.append("this witness is not an etcd member; run `ops/node etcd` to add it, or "
                   "`ops/node remove` if it was replaced")
    elif not node.services.runs(SERVICE):
        why.append("etcd is not running on this witness; start it with `ops/node restart`")
    if not said.display.quiet:
        show("This machine is a witness. For the state of the mail, run `ops/status` on a node.")
        show("\n".join(why or ["All %d etcd members are up." % len(members)]))
    print_result({"witness": True, "nodes": [], "etcd": members, "partitions": [], "moving": [],
                  "healthy": not why, "why": why}, REPORTED)
    return WRONG if why and not said.display.quiet else 0


def require_other_members(node: Node) -> None:
    etcd = node.etcd()
    for member in voters(members_of(node.machine)):
        if not member.is_witness and not etcd.answers(member):
            raise Trouble("etcd needs the witness now, because its member at %s is not "
                          "responding; nothing was changed" % member.host)


def run_restart(node: Node, _: Said) -> int:
    member = own_member(node)
    if member.answers():
        require_other_members(node)
    install_units(node.services)
    member.keep()
    say("restarting the etcd member of this witness")
    restart(member)
    refresh_configuration(node.machine)
    upgrade_etcd(member)
    return 0


def run_etcd(node: Node, _: Said) -> int:
    node.need_coordinator()
    member = own_member(node)
    member.grow()
    report_membership(node, member)
    upgrade_etcd(member)
    return 0


def report_membership(node: Node, member: EtcdMember) -> None:
    refresh_configuration(node.machine)
    members = node.etcd().members()
    if at(members, member.peer) is None:
        raise Trouble("etcd has enough members without this witness. Run `ops/node join --witness "
                      "--advertise %s` to replace one, or `ops/node remove`" % member.address)
    say("this machine is a witness, and etcd has %d members" % len(members))


def run_recover(node: Node, said: Said) -> int:
    if said.with_host in ("", node.machine.address()):
        raise Trouble("a witness cannot rebuild etcd. Run `ops/node recover` on a node, then "
                      "`ops/node recover --with HOST` here")
    recover.join_new_etcd(node, recover.client_url(said.with_host))
    report_membership(node, own_member(node))
    return 0


def run_remove(node: Node, said: Said) -> int:
    machine = node.machine
    if said.lost:
        raise Trouble("this machine is a witness; run this command on a node")
    if machine.uuid():  # otherwise, an interrupted run has already left etcd
        refresh_configuration(machine)
        node.need_coordinator()
        require_other_members(node)
        remove_member(machine, machine.address())
    forget_witness(node)
    say("this machine is no longer a witness")
    return 0


def forget_witness(node: Node) -> None:
    machine = node.machine
    data = os.path.join(machine.etcd_data, "data")
    node.services.end(SERVICE)
    leaving.remove(machine.file("cluster"), data, data + ".lost", machine.tls, machine.config.path)


def run_rotate_key(_node: Node, _said: Said) -> int:
    say("a witness has no cluster key; run this command only on the nodes")
    return 0


VERBS = {"status": run_status, "restart": run_restart, "upgrade": run_restart, "etcd": run_etcd,
         "recover": run_recover, "remove": run_remove, "rotate-key": run_rotate_key}


def run(node: Node, said: Said) -> int:
    if said.verb in ("init", "join"):
        raise Trouble("this machine is a witness; to make it a node, first run `ops/node remove`")
    if said.verb not in VERBS:
        raise Trouble("this machine is a witness; run this command on a node")
    member = own_member(node)
    if member.before():
        raise Trouble("a witness cannot change its address; run `ops/node join --witness "
                      "--advertise %s` with a new token" % member.address)
    return VERBS[said.verb](node, said)
