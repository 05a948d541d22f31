"""join.py: ops/node join: one more machine of a cluster."""
from __future__ import annotations

import os
import sys

from tidemark import placement
from tidemark.node.etcd_member import EtcdMember, members_of, refresh_configuration
from tidemark.node.installing import install_all
from tidemark.machine import Machine, read, write
from tidemark.node.machine_certificates import MachineCertificates
from tidemark.messages import Trouble, Usage, complain, say
from tidemark.node import jmap, min_insync, witness_join
from tidemark.node.anew import begin_anew, check_address
from tidemark.node.equal_options import adopt_options
from tidemark.node.shared_sections import SECTIONS_FILE, adopt_sections
from tidemark.node.init import explain_jmap, write_cluster_configuration
from tidemark.node.invitation import Invitation
from tidemark.node.node import Node, Said

JOINED_SECONDS = 60
DAY = 86400


def refuse_own_data(machine: Machine) -> None:
    if not machine.uuid() and machine.data_says("node"):
        raise Trouble("this machine cannot join a cluster, because it has its own accounts and "
                      "mail in %s. To keep them, run `ops/node init --advertise ADDRESS` here and "
                      "let the other machines join. To delete them, run: systemctl stop tidemarkd; "
                      "rm -r %s" % (machine.data, machine.data))


def run(node: Node, said: Said) -> int:
    if not said.advertise:
        raise Usage("join: --advertise is missing")
    check_address(said.advertise)
    if said.witness:
        return witness_join.run(node, said)
    if said.min_insync:
        raise Usage("--min-insync needs --witness; a node adopts the value of its cluster")
    machine = node.machine
    invitation = Invitation(machine, said)
    begin_anew(node, said, invitation)
    refuse_own_data(machine)
    jmap.choose(machine.config, said)
    is_known = bool(machine.uuid())  # the token was used before an interruption
    if not is_known and not invitation.folder:
        invitation.read()
    os.umask(0o022)
    say("installing the service")
    install_all(node.services)
    if not is_known:
        invitation.take()
    become_node(node, said)
    say("starting the node")
    node.start()
    placement.announce_moves(node.admin)
    wait_joined(node)
    explain_jmap(machine, said)
    if sys.stderr.isatty():
        follow_copies(node)
    return 0


def become_node(node: Node, said: Said) -> None:
    machine = node.machine
    MachineCertificates(machine, said.advertise).make()
    write_cluster_configuration(machine, said, read(machine.file("etcd-urls")).split(","))
    adopt_sections(machine)
    member = EtcdMember(node.services, said.advertise)
    member.check_version()  # before the cluster counts on this machine
    machine.run_once("--join", machine.uuid())
    member.grow()
    min_insync.adopt(machine)
    adopt_options(machine.config, read(machine.file(SECTIONS_FILE)))
    refresh_configuration(machine)
    write(machine.file("created"), "")


def follow_copies(node: Node) -> None:
    """For people; a program goes on at once."""
    say("waiting for the partitions to be copied; if you press Ctrl-C, the copy continues in the "
        "background")
    try:
        node.wait_until("balanced:%d" % node.id(), DAY)
        say("this node now has all its replicas")
    except KeyboardInterrupt:
        print(file=sys.stderr)


def wait_joined(node: Node) -> None:
    """The second of three makes the mailboxes writable: programs that go on at once rely on it."""
    try:
        node.wait_until("joined", JOINED_SECONDS)
    except Trouble as e:
        complain(str(e))
        say("mail in these partitions is read-only until they have been copied to this node")
    say("this machine is now node %d; partitions are being copied to it (see `ops/node status`)" %
        node.id())
    if len(members_of(node.machine)) == 2:
        say("both machines are needed until a third machine joins: if either one fails, mail soon "
            "becomes unavailable. A small one that stores no mail is enough: `ops/node join "
            "--witness`")
