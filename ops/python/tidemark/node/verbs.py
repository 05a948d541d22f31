"""verbs.py: what precedes every verb of ops/node."""
from __future__ import annotations

import os
from contextlib import nullcontext
from typing import Callable

from tidemark.admin import TLS, use_token
from tidemark.cli.parser import Given
from tidemark.etcd import Silent
from tidemark.machine import Machine
from tidemark.messages import Trouble, Usage, say
from tidemark.node import remote, witness
from tidemark.node.leaving import forget_cluster
from tidemark.node.locking import one_at_a_time
from tidemark.node.node import Node, Said
from tidemark.node.services import Services
from tidemark.node_reports import ask
from tidemark.options import display_of
from tidemark.standby.machine import join as join_as_standby

Verb = Callable[[Node, Said], int]


def check_machine(machine: Machine, verb: str) -> None:
    """Is it what the verb is for?"""
    if machine.is_standby() and verb not in ("status", "restart", "upgrade"):
        raise Trouble("this machine is a standby; see `ops/standby --help`")
    if verb in ("init", "join"):
        return
    if machine.is_alone() and verb not in ("status", "restart", "upgrade"):
        raise Trouble("this command requires a cluster, but this machine is a standalone server; "
                      "to create a cluster, run `ops/node init --advertise ADDRESS`")
    if not machine.is_node() and not machine.is_alone():
        raise Trouble("this machine is not a node yet; run `ops/node init` or `ops/node join` "
                      "first")


def run(verb: Verb, said: Said, machine: Machine) -> int:
    changes_etcd = said.verb in ("join", "remove", "etcd", "recover", "take-over",
                                 "rejoin") and not said.lost
    with one_at_a_time(machine) if changes_etcd else nullcontext():
        if machine.is_witness() and not (said.verb == "join" and said.witness):
            return witness.run(Node(machine, said.admin), said)
        if machine.is_half_forgotten():
            forget_cluster(Services(machine), keep_configuration=said.verb in ("init", "join"))
            if said.verb == "remove":
                say("this machine was removed from the cluster")
                return 0
        if said.standby:
            return join_as_standby(Node(machine, said.admin), said)
        check_machine(machine, said.verb)
        return verb(Node(machine, said.admin), said)


def said_of(given: Given) -> Said:
    return given.fill(Said(given.verb, display=display_of(given)))


def uses_api_alone(said: Said, machine: Machine, names_admin: bool) -> bool:
    if said.verb != "status" and said.verb not in remote.CLUSTER_VERBS:
        return False
    if said.admin.startswith(TLS) or said.token_file or said.node or said.etcd:
        return True
    is_set_up = machine.is_node() or machine.is_alone() or machine.is_half_forgotten()
    if names_admin and not is_set_up:
        return True
    return not machine.is_node() and is_orchestrated(said.admin)


def is_orchestrated(admin: str) -> bool:
    """Returns true if a node answers there that ops/node does not start, as in a container."""
    return bool((ask({"admin": admin}) or {}).get("orchestrated"))


def call(verb: Verb, given: Given) -> int:
    said = said_of(given)
    machine = Machine()
    if said.node and said.lost:
        raise Usage("--node and --lost cannot be combined")
    if said.witness and (said.node or said.lost or said.stolen):
        raise Usage("--witness cannot be combined with the ID of a node")
    if said.token_file:
        use_token(said.admin, said.token_file)
    if uses_api_alone(said, machine, bool(given.admin)):
        if said.witness:
            raise Usage("--witness does not work through the admin API; run the command on a node")
        return remote.run(said)
    if os.geteuid() != 0:
        if is_orchestrated(said.admin):
            raise Trouble("this command does not apply to a node in a container; see " +
                          machine.page("docs/containers.md"))
        raise Trouble("this command must be run as root")
    try:
        return run(verb, said, machine)
    except Silent as e:
        raise Trouble("the request to etcd failed: %s" % e) from e
