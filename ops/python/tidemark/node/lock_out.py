"""lock_out.py: ops/node lock-out: a machine was stolen, and with it what every machine has: the
cluster key, and the key of the CA for etcd. The others get new ones, which pass through nothing
that the stolen one can open: from the machine that draws them, by a token that it prints and the
administrator carries.

    /etc/tidemark/lock-out/      until it is over:
        node                     the id and the address of the stolen machine; 0 for a witness
        cluster.key              the line of the new key
        ca.pem, ca.key           the new CA; old.pem is the one before
        first                    on the machine that drew them
        step                     the last step that all have done
"""
from __future__ import annotations

import os
import secrets
import shutil
import time

from tidemark.node.admission import close_door, fetch_files, make_tokens, print_tokens, read_token
from tidemark.certificates import CA_NAME, make_ca
from tidemark.node.cluster_secret import replace_secret
from tidemark.node.etcd_member import refresh_configuration, witness_of
from tidemark.machine import Machine, read, write
from tidemark.messages import Trouble, read_secret, say
from tidemark.node.lock_steps import LockSteps
from tidemark.node.node import Node, Said, show
from tidemark.node.remove import remove_lost_member, remove_witness, required_witness
from tidemark.node.rotate_key import generation_of
from tidemark.waiting import wait_for

DAY = 86400
FILES = ["node", "cluster.key", "ca.pem", "ca.key"]
REMOVED_SECONDS = 120


class Stolen:
    """What is known here of the machine that is locked out."""

    def __init__(self, machine: Machine) -> None:
        self.folder = machine.file("lock-out")

    def file(self, name: str) -> str:
        return os.path.join(self.folder, name)

    def is_known(self) -> bool:
        return os.path.exists(self.file("node"))

    def is_first(self) -> bool:
        return os.path.exists(self.file("first"))

    def id(self) -> int:
        return int(read(self.file("node")).split()[0])

    def address(self) -> str:
        return read(self.file("node")).split()[1]


# ---- where the new ones come from

def keep(machine: Machine, folder: str) -> None:
    """From now on it can be interrupted."""
    shutil.copy(os.path.join(machine.tls, "ca.pem"), os.path.join(folder, "old.pem"))
    os.rename(folder, machine.file("lock-out"))


def draw(node: Node, stolen: int) -> None:
    machine = node.machine
    if stolen == node.id():
        raise Trouble("node %d cannot lock itself out; run this command on a machine that you "
                      "still control" % stolen)
    address = node.address_of(stolen) if stolen else required_witness(node)
    if not address:
        raise Trouble("there is no node %d" % stolen)
    line = read(machine.file("cluster.key"))
    if "\n" in line:
        raise Trouble("a key rotation is in progress and is waiting for node %d. Run `ops/node "
                      "remove --lost %d`, let `ops/node rotate-key` finish, then run this command "
                      "again" % (stolen, stolen))
    folder = machine.file("lock-out.new")
    shutil.rmtree(folder, ignore_errors=True)
    os.mkdir(folder, 0o700)
    for name, text in (("node", "%d %s" % (stolen, address)), ("first", ""),
                       ("cluster.key", "%d %s" % (generation_of(line) + 1,
                                                  secrets.token_hex(32)))):
        write(os.path.join(folder, name), text + "\n" * bool(text), 0o600)
    make_ca(folder, "%s %d" % (CA_NAME, time.time()))
    keep(machine, folder)


def fetch(node: Node, said: Said) -> None:
    token = read_token(read_secret("token"), said.verb)
    keep(node.machine, fetch_files(node.machine, token, FILES, said.verb))


def invite(node: Node, steps: LockSteps, stolen: Stolen) -> None:
    """The others are let in to what is new, and to nothing else."""
    close_door(node.machine)
    nodes = steps.nodes()
    if not nodes:
        raise Trouble("the local node did not return the list of cluster nodes; try again")
    if len(nodes) == 1:
        return
    tokens = make_tokens(node.services, len(nodes) - 1, [stolen.file(name) for name in FILES])
    show("\n".join([
        "Within an hour, run one of these commands on each of the other machines (the commands "
        "wait for each other):",
        *("  ops/node lock-out     # token to enter: " + t for t in tokens)]))
    print_tokens(tokens)


# ---- the end

def is_removed(node: Node, stolen: int) -> bool:
    """The thief may have let it run; without the keys it is silent soon."""
    try:
        if all(n["state"] == "removed" for n in node.page()["nodes"] if n["id"] == stolen):
            return True
        node.wish(stolen, "lost")
        return True
    except Trouble:
        return False


def run(node: Node, said: Said) -> int:
    stolen = Stolen(node.machine)
    if not stolen.is_known():
        if said.stolen or said.witness:
            draw(node, said.stolen)
        else:
            fetch(node, said)
    steps = LockSteps(node, stolen.folder, stolen.id())
    if stolen.is_first():
        steps.forbid()
        remove_lost_member(node, stolen.id(), stolen.address())
        node.need_coordinator()
        if witness_of(node.machine):  # it cannot follow the change of the CA
            remove_witness(node)
    refresh_configuration(node.machine)  # the etcd of the stolen one is asked no more
    if stolen.is_first():
        invite(node, steps, stolen)
    steps.run()
    # Only now can the stolen machine no longer read etcd.
    replace_secret(node.etcd(), node.machine.uuid(), node.machine.data, steps.key)
    if stolen.is_first():
        if not wait_for(REMOVED_SECONDS, lambda: is_removed(node, stolen.id())):
            raise Trouble("the cluster did not remove node %d; try again" % stolen.id())
        node.wait_until("whole", DAY)
    say("%s is locked out: its keys and certificates are no longer valid" %
        ("node %d" % stolen.id() if stolen.id() else "the witness"))
    shutil.rmtree(stolen.folder)
    return 0
