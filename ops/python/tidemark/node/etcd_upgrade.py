"""etcd_upgrade.py: replaces this machine's etcd with the system's current one, during a restart of
the node. Nodes are restarted one at a time, so etcd is upgraded member by member."""
from __future__ import annotations

import os
from contextlib import suppress

from tidemark.etcd import Silent, voters
from tidemark.machine import install_program
from tidemark.messages import Trouble, say
from tidemark.node.etcd_member import SERVICE, EtcdMember
from tidemark.node.etcd_program import dotted, version_of, why_incompatible


def why_not_now(member: EtcdMember, offered: str) -> str:
    """Returns why the member must keep running as it is, or an empty string."""
    etcd = member.etcd()
    try:
        down = [m.host for m in voters(etcd.members())
                if m.peer != member.peer and not etcd.answers(m)]
        if down:
            return "the etcd member at %s is not responding" % down[0]
        return why_incompatible(version_of(offered), member.cluster_version())
    except Silent as e:
        return "etcd is not responding: %s" % e


def restart(member: EtcdMember) -> None:
    member.services.restart(SERVICE)
    member.wait_ready()


def upgrade_etcd(member: EtcdMember) -> None:
    """The previous program is kept until the new one answers. If it is still there, an upgrade was
    interrupted and the running member may be the old one."""
    program = member.program
    previous = program.path + ".previous"
    if not member.has_begun():
        program.install_current()
        return
    offered = program.update()
    if not offered and not os.path.exists(previous):
        return
    if why := why_not_now(member, offered or program.path):
        say("warning: etcd was not upgraded on this machine: %s. To try again, run `ops/node "
            "etcd`" % why)
        return
    if offered:
        if not os.path.exists(previous):
            install_program(program.path, previous)
        program.install(offered)
    say("restarting this machine's etcd member with etcd %s" % dotted(program.version()))
    try:
        restart(member)
    except Trouble as e:
        os.replace(previous, program.path)
        with suppress(Trouble):
            restart(member)
        raise Trouble("the new etcd did not start, so etcd %s was restored; see the log lines above"
                      % dotted(program.version())) from e
    os.remove(previous)
