"""status.py: ops/node status."""
from __future__ import annotations

import functools

from tidemark import status
from tidemark.admin import Admin, Json
from tidemark.backup.abandoned import find_abandoned, warn_of_abandoned
from tidemark.encryption import local_encryption
from tidemark.etcd import Silent
from tidemark.messages import Trouble, complain
from tidemark.node.etcd_member import MEMBERS
from tidemark.node.node import Node, Said
from tidemark.node.take_over import rival_of
from tidemark.options import Display
from tidemark.standby.main_site import show_status

NO_ANSWER = 1


def member_states(node: Node) -> list[Json]:
    try:
        etcd = node.etcd()
        members = etcd.members()
    except Silent:
        return []
    return [{"id": m.name, "client": m.client, "state": "joining" if m.learner else
             "up" if etcd.answers(m) else "down"} for m in members]


def processes(node: Node) -> Json:
    if node.machine.is_alone():
        return {"nodes": [{"id": 1, "admin": node.admin.at}], "etcd": []}
    members = member_states(node)
    rival = rival_of(node) if 0 < len(members) < MEMBERS else ""
    return {"nodes": [], "etcd": members, **({"rival": rival} if rival else {})}


def why_silent(node: Node) -> Trouble:
    """It does not run."""
    if node.machine.has("rejoining"):
        return Trouble("this machine has not finished rejoining; run `ops/node rejoin` again")
    number = node.machine.data_says("node")
    if not number:
        return Trouble("the node data on this machine is missing. Run `ops/node remove --lost ID` "
                       "on another machine, then run `ops/node join` here to rejoin as a new node")
    if node.was_removed(int(number)):
        return Trouble("node %s was removed from the cluster; run `ops/node rejoin` to join as a "
                       "new node" % number)
    return Trouble("node %s is not running; start it with `ops/node restart`" % number)


def show_server(admin: str, display: Display) -> int:
    """Shows a server that is not this machine's service, as its admin port describes it."""
    if len(Admin(admin).get("/cluster").get("nodes", [])) > 1:
        return status.main(display, status.Source(lambda: {"nodes": [], "etcd": []}, of=admin))
    return status.main(display, status.Source(
        lambda: {"nodes": [{"id": 1, "admin": admin}], "etcd": []}))


def run(node: Node, said: Said) -> int:
    def show(of: str = "") -> int:
        return status.main(said.display, status.Source(
            lambda: processes(node), of=of,
            encryption=functools.cache(lambda: local_encryption(node.machine))))
    if node.machine.is_standby():
        if not said.display.quiet:
            warn_of_abandoned(find_abandoned(node.glance))
        return show_status(node.admin, said.display.quiet)
    if node.machine.is_alone():
        return show()
    try:
        return show(node.admin.at)
    except Trouble as e:
        complain(str(e))
    if node.runs():
        return NO_ANSWER
    raise why_silent(node)
