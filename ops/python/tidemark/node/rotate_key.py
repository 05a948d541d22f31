"""rotate_key.py: ops/node rotate-key: a new cluster key for all machines, none of which can write
on another: each runs the same command, and they meet in etcd.

    /tidemark-key/UUID/GENERATION             the new key, sealed with the old one
    /tidemark-key/UUID/GENERATION/STEP/NODE   that node has done this step
    /tidemark-key/UUID/GENERATION/last/NODE   that node is in the last step

In three steps, so that every node is understood: all open the new key, all seal with it, all
forget the old one. No node begins a step before all have done the last. What is in the key file
says how far this machine is, so that it can go on after an interruption; only in the last step it
looks as if nothing had begun, and etcd knows better.
"""
from __future__ import annotations

import os
import secrets
import subprocess

from tidemark.node.admission import withdraw_tokens
from tidemark.etcd import Silent
from tidemark.machine import read, write
from tidemark.messages import Trouble, say
from tidemark.node.node import Node, Said
from tidemark.waiting import wait_for

WAIT_SECONDS = 3600  # for the other machines
LOADED_SECONDS = 60


def generation_of(line: str) -> int:
    """A line of the key file is GENERATION KEY."""
    return int(line.partition(" ")[0])


def seal(way: str, text: str, key: str) -> str:
    """`way`: -e or -d."""
    reader, writer = os.pipe()
    os.write(writer, key.encode() + b"\n")
    os.close(writer)
    try:
        done = subprocess.run(["openssl", "enc", way, "-aes-256-cbc", "-pbkdf2", "-a", "-A",
                               "-pass", "fd:%d" % reader], input=text, stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, text=True, pass_fds=[reader], check=False)
    finally:
        os.close(reader)
    if done.returncode != 0:
        raise Trouble("cannot decrypt the new key: this machine's cluster key differs from the key "
                      "on the machine that started the rotation")
    return done.stdout


def use_keys(node: Node, lines: list[str]) -> None:
    """This node uses these from now on; it seals with the first."""
    write(node.machine.file("cluster.key"), "".join(line + "\n" for line in lines),
          group="tidemark")
    node.services.reload("tidemarkd")
    node.wait_until("keys:%d,%d" % (generation_of(lines[0]), len(lines)), LOADED_SECONDS)


class Rotation:
    def __init__(self, node: Node) -> None:
        self.node, self.etcd, self.id = node, node.etcd(), node.id()

    def place(self, generation: int) -> str:
        return "/tidemark-key/%s/%d" % (self.node.machine.uuid(), generation)

    def tell(self, generation: int, step: str) -> None:
        """This node has done it, or is in it."""
        self.etcd.put("%s/%s/%d" % (self.place(generation), step, self.id), "1")

    def is_ending(self, generation: int) -> bool:
        """This node has begun the last step of this generation, and not seen its end."""
        return self.etcd.get("%s/last/%d" % (self.place(generation), self.id)) is not None

    def agree(self, old: str) -> str:
        """The line of the new key: the first machine draws it."""
        generation = generation_of(old) + 1
        place = self.place(generation)
        self.etcd.create(place, seal("-e", "%d %s" % (generation, secrets.token_hex(32)), old))
        return seal("-d", self.etcd.get(place) or "", old)

    def is_done(self, generation: int, step: int) -> bool:
        """By all nodes."""
        prefix = "%s/%d/" % (self.place(generation), step)
        try:
            told = {key.removeprefix(prefix) for key in self.etcd.below(prefix)}
            nodes = self.node.page()["nodes"]
        except (Silent, Trouble):  # it is asked again
            return False
        return all(str(n["id"]) in told for n in nodes if n["state"] != "removed")

    def step(self, generation: int, step: int, lines: list[str]) -> None:
        use_keys(self.node, lines)
        self.tell(generation, str(step))
        say("step %d of 3 is done here; waiting for the other machines to finish it" % step)
        if not wait_for(WAIT_SECONDS, lambda: self.is_done(generation, step)):
            raise Trouble("not all machines have finished this step; run `ops/node rotate-key` on "
                          "each of the other machines, then run it here again")

    def run(self) -> int:
        """The generation that there is afterwards."""
        lines = sorted(read(self.node.machine.file("cluster.key")).split("\n"), key=generation_of)
        old = lines[0]
        if len(lines) == 1 and self.is_ending(generation_of(old)):
            new = old  # first this: the others may still wait for it
        else:
            new = lines[1] if len(lines) > 1 else self.agree(old)
            self.change(old, new)
        generation = generation_of(new)
        self.step(generation, 3, [new])
        self.etcd.delete(self.place(generation))
        self.etcd.delete("%s/last/%d" % (self.place(generation), self.id))
        return generation

    def change(self, old: str, new: str) -> None:
        """The two steps with both keys."""
        generation = generation_of(new)
        if read(self.node.machine.file("cluster.key")).partition("\n")[0] == old:
            self.step(generation, 1, [old, new])
        self.step(generation, 2, [new, old])
        self.tell(generation, "last")


def run(node: Node, _: Said) -> int:
    node.need_coordinator()
    withdraw_tokens(node.machine)  # they would give a key that is on its way out
    say("the cluster key was replaced; the new key has generation %d" % Rotation(node).run())
    return 0
