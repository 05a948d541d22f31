"""lock_steps.py: how all machines but a stolen one change their keys and certificates, while the
service goes on:

    1  open the old and the new key, trust both CAs
    2  show certificates of the new CA
    3  trust the new CA alone
    4  seal with the new key
    5  forget the old one

The stolen machine may still run as a node. It hears no other from the fourth step on, and would
take over whatever it holds if it could still write to etcd.

No machine begins a step before all have done the last. That stands in etcd, where the stolen one
can write until the third step; so it is proved with the new key:

    /tidemark-lock-out/UUID/GENERATION/STEP/NODE    SHA-256 of "KEY-LINE STEP NODE"
"""
from __future__ import annotations

import hashlib
import os
import shutil
import time
from typing import Optional

from tidemark.certificates import is_signed_by
from tidemark.etcd import Silent
from tidemark.node.etcd_member import SERVICE, EtcdMember, members_of
from tidemark.machine import read, write
from tidemark.node.machine_certificates import MachineCertificates
from tidemark.messages import Trouble, say
from tidemark.node.node import Node
from tidemark.node.rotate_key import WAIT_SECONDS, generation_of, use_keys
from tidemark.progress import Progress
from tidemark.waiting import wait_for

STEPS = 5
ANSWER_SECONDS = 60
LOOK_SECONDS = 0.5  # it may take the administrator a while to go from machine to machine


class LockSteps:
    def __init__(self, node: Node, folder: str, stolen: int) -> None:
        """`folder`: with the new key and CA (lock_out.py)."""
        self.node, self.machine, self.folder, self.stolen = node, node.machine, folder, stolen
        self.key = read(os.path.join(folder, "cluster.key"))
        self.etcd_prefix = "/tidemark-lock-out/%s" % self.machine.uuid()
        self.progress = Progress("locking out")

    def file(self, name: str) -> str:
        return os.path.join(self.folder, name)

    # ---- who has done what ----

    def nodes(self) -> list[int]:
        """Those that take part; empty: the node does not answer."""
        try:
            return [n["id"] for n in self.node.page()["nodes"]
                    if n["state"] != "removed" and n["id"] != self.stolen]
        except Trouble:
            return []

    def forbid(self) -> None:
        """Whatever runs there as before must not make it a member of etcd again."""
        self.node.etcd().put("%s/out/%d" % (self.etcd_prefix, self.stolen), "1")

    def place(self, step: int, node: int) -> str:
        return "%s/%d/%d/%d" % (self.etcd_prefix, generation_of(self.key), step, node)

    def proof(self, step: int, node: int) -> str:
        return hashlib.sha256(("%s %d %d" % (self.key, step, node)).encode()).hexdigest()

    def tell(self, step: int) -> bool:
        try:
            node = self.node.id()
            self.node.etcd().put(self.place(step, node), self.proof(step, node))
            return True
        except (Silent, Trouble):
            return False

    def is_done(self, step: int, below: Optional[int] = None) -> bool:
        """By all, or by those with a lower id than `below`."""
        try:
            nodes, etcd = self.nodes(), self.node.etcd()
            missing = [n for n in nodes if (below is None or n < below) and
                       etcd.get(self.place(step, n)) != self.proof(step, n)]
            if nodes and not missing:
                return True
            self.progress.at(step * len(nodes) - len(missing), STEPS * len(nodes),
                             "step %d of %d, waiting for node %s" % (
                                 step, STEPS, ", ".join(map(str, missing)) or "?"))
        except Silent:  # it is being restarted somewhere
            pass
        time.sleep(LOOK_SECONDS)
        return False

    def wait_done(self, step: int, below: Optional[int] = None) -> bool:
        """False when the time is over."""
        with self.progress:
            return wait_for(WAIT_SECONDS, lambda: self.is_done(step, below))

    # ---- the steps ----

    def trust(self, *files: str) -> None:
        """Which CAs it trusts etcd reads only when it starts. One at a time, so that the others
        answer."""
        write(os.path.join(self.machine.tls, "ca.pem"), "".join(read(f) + "\n" for f in files))
        if not self.node.services.runs(SERVICE):
            return
        if not wait_for(ANSWER_SECONDS, self.all_members_answer):
            say("some etcd members are not responding; continuing anyway")
        self.node.services.restart(SERVICE)
        EtcdMember(self.node.services, self.machine.address()).wait_ready()

    def all_members_answer(self) -> bool:
        etcd, members = self.node.etcd(), members_of(self.machine)
        return members != [] and all(etcd.answers(m) for m in members)

    def show_certificates(self) -> None:
        """Of the new CA."""
        if not is_signed_by(self.file("ca.pem"), os.path.join(self.machine.tls, "client.pem")):
            shutil.copy(self.file("ca.key"), os.path.join(self.machine.tls, "ca.key"))
            MachineCertificates(self.machine, self.machine.address()).replace(self.folder)

    def step(self, step: int, keys: list[str]) -> None:
        use_keys(self.node, keys)
        if not wait_for(ANSWER_SECONDS, lambda: self.tell(step)):
            raise Trouble("cannot record the progress of the lock-out, because etcd is not "
                          "responding")
        say("step %d of %d is done here; waiting for the other machines to finish it" %
            (step, STEPS))
        if not self.wait_done(step):
            raise Trouble("not all machines have finished this step; run `ops/node lock-out` on "
                          "each of the other machines, then run it here again")
        write(self.file("step"), "%d\n" % step)

    def run(self) -> None:
        over = int(read(self.file("step")) or 0)
        lines = read(self.machine.file("cluster.key")).split("\n")
        old = next((line for line in lines if line != self.key), "")
        if over < 1:
            self.trust(self.file("ca.pem"), self.file("old.pem"))
            self.step(1, [old, self.key])
        if over < 2:
            self.show_certificates()
            self.step(2, [old, self.key])
        if over < 3:
            if not self.wait_done(3, below=self.node.id()):
                raise Trouble("timed out waiting for a node with a lower ID to finish step 3; "
                              "check that `ops/node lock-out` is running on every machine, then "
                              "run it here again")
            self.trust(self.file("ca.pem"))
            self.step(3, [old, self.key])
        if over < 4:
            self.step(4, [self.key, old])
        self.step(5, [self.key])
