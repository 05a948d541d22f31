"""etcd_keeping.py: this machine and the members of etcd, of which each of the first three machines
has one, and five machines from seven on. A timer on each machine runs it (ops/etcd_members.py).

usage: etcd_members.py keep [--every SECONDS]

Where a member is missing, this machine becomes one by `ops/node etcd`, if no other machine should
do that first. Members are written into cluster.etcd, and a requested cluster.min-insync is applied.
"""
from __future__ import annotations

import argparse
import os
import subprocess
import time
from dataclasses import dataclass

from tidemark import programs
from tidemark.admin import Admin
from tidemark.etcd import Etcd, Member, Silent, at, voters
from tidemark.node import min_insync, recover
from tidemark.node.etcd_member import MEMBERS, known_as
from tidemark.node.node import Node
from tidemark.machine import ETCD_CLIENT_PORT, Machine
from tidemark.messages import Trouble, run, say
from tidemark.node_reports import Json

CALL_SECONDS = 5.0
OTHERS_SECONDS = 45  # that the machine which comes first has


def host_of(node: Json) -> str:
    return str(node["address"]).rpartition(":")[0]


@dataclass
class View:
    """What this machine knows at one moment."""
    said: Json  # by its node
    members: list[Member]
    has_data: bool  # of a member of etcd
    missing_seconds: float = 0.0  # since a member was first missing
    known_as: str = ""  # the peer URL with which etcd was last started here

    def __post_init__(self) -> None:
        self.nodes = [n for n in self.said.get("nodes", []) if n["state"] != "removed"]
        self.mine: Json = next((n for n in self.nodes if n["id"] == self.said["node"]), {})
        self.wanted = int(self.said["coordinator"].get("members_wanted", 0))
        if any(m.is_witness for m in self.members):  # the node counts only machines with nodes
            self.wanted = max(self.wanted, MEMBERS)

    def is_member(self) -> bool:
        return any(m.host == host_of(self.mine) for m in self.members)

    def has_moved(self) -> bool:
        """Etcd knows this machine's member by an address of before."""
        return not self.is_member() and at(self.members, self.known_as) is not None

    def is_reached(self) -> bool:
        """By other nodes, at the address that it has now."""
        return any(n["here"] for n in self.nodes if n != self.mine)

    def is_missing(self) -> bool:
        return len(voters(self.members)) < self.wanted

    def candidates(self) -> list[int]:
        """Nodes whose machines could become a member, those in zones without one first."""
        hosts = {m.host for m in self.members}
        zones = {n["zone"] for n in self.nodes if host_of(n) in hosts}
        free = [n for n in self.nodes if n["state"] == "member" and host_of(n) not in hosts and
                (n["here"] or n["id"] == self.said["node"])]
        return [n["id"] for n in sorted(free, key=lambda n: (n["zone"] in zones, n["id"]))]

    def is_first(self) -> bool:
        return self.candidates()[:1] == [self.said["node"]]

    def lost(self) -> list[Member]:
        """Their machines have been away for so long that the partitions were copied elsewhere."""
        away = {host_of(n) for n in self.nodes if not n["here"] and
                n["silent_ms"] > self.said.get("replace_after_ms", float("inf"))}
        return [m for m in voters(self.members) if m.host in away]

    def why(self) -> str:
        """Why this machine should look after its member now; empty: it need not."""
        if self.mine.get("state") != "member":
            return ""
        if self.is_member():
            return "" if self.has_data else "the etcd member on this machine has lost its data"
        if self.has_moved():
            return "the address of this machine has changed" if self.is_reached() else ""
        if self.has_data:
            return "the etcd member on this machine was removed from etcd"
        if self.is_missing() and (self.is_first() or self.missing_seconds > OTHERS_SECONDS):
            return "etcd has %d of %d members" % (len(voters(self.members)), self.wanted)
        return ""


class Keeper:
    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        self.admin = Admin(os.path.join(machine.run, "tidemarkd/admin.sock"), seconds=CALL_SECONDS)
        self.missing_since = os.path.join(machine.run, "tidemark-etcd-missing")

    # ---- what is here ----

    def is_busy(self) -> bool:
        """Something else is under way here that decides about etcd, or there is no cluster."""
        return not self.machine.has("created") or not self.machine.has("cluster") or \
            self.machine.has("lock-out")

    def seconds_missing(self, missing: bool) -> float:
        """Since when that is so; a file that a reboot takes away remembers it."""
        if not missing:
            if os.path.exists(self.missing_since):
                os.remove(self.missing_since)
            return 0.0
        with open(self.missing_since, "a+", encoding="ascii") as f:
            f.seek(0)
            since = f.read()
            if not since:
                f.write(repr(time.monotonic()))
        return time.monotonic() - float(since) if since else 0.0

    def write_down(self, members: list[Member]) -> None:
        """Where the node looks for etcd when it starts: those of before may all be gone by
        then."""
        urls = sorted(m.client for m in voters(members) if m.client)
        if urls and sorted(self.machine.config.etcd_urls() or urls) != urls:
            self.machine.config.set_etcd_urls(urls)

    # ---- what is done ----

    def keep(self) -> int:
        try:
            said = {} if self.is_busy() else self.admin.get("/cluster")
        except Trouble:
            return 0  # the node does not run
        if said.get("coordinator", {}).get("health") != "well":
            return 0  # without most of its members, etcd takes no new one
        etcd = Etcd(self.machine.config.etcd_urls() or [
            "https://%s:%d" % (host_of(n), ETCD_CLIENT_PORT) for n in said["nodes"] if n["here"]],
            self.machine.tls, CALL_SECONDS)
        history, members = etcd.look()
        if said["coordinator"].get("history") != history:
            return 0  # it is another one than the node's, as while it is recovered
        recover.mark_finished(self.machine)  # the command may have been interrupted
        self.write_down(members)
        view = View(said, members, self.machine.has_etcd_data(), known_as=known_as(self.machine))
        code = self.act(etcd, view)
        min_insync.apply_request(Node(self.machine, self.admin.at), etcd, said["node"])
        return code

    def act(self, etcd: Etcd, view: View) -> int:
        if not view.is_missing() and view.lost() and view.is_first():
            replace(etcd, view)
        view.missing_seconds = self.seconds_missing(view.is_missing())
        why = view.why()
        out = "/tidemark-lock-out/%s/out/%d" % (view.said["cluster"], view.said["node"])
        if not why or etcd.get(out) is not None:
            return 0
        say(why)
        return self.become_member()

    def become_member(self) -> int:
        """In a log it speaks of itself as people here call it."""
        called = {"TIDEMARK_CALLED": "tidemark"} if programs.is_installed() else {}
        return subprocess.run([os.path.join(programs.ROOT, "ops/node"), "etcd", "--admin",
                               self.admin.at], env={**os.environ, **called},
                              stdin=subprocess.DEVNULL, check=False).returncode

    def keep_once(self) -> int:
        try:
            return self.keep()
        except (Silent, Trouble, OSError) as e:
            say("cannot maintain the etcd membership: %s" % e)
            return 1


def replace(etcd: Etcd, view: View) -> None:
    """One that is lost makes room, if all others are there."""
    lost = view.lost()[0]
    if all(etcd.answers(m) for m in voters(view.members) if m != lost):
        say("the etcd member at %s has been unreachable for longer than cluster.replace-after; "
            "replacing it" % lost.host)
        etcd.remove(lost)
        view.members = etcd.members()


def main() -> int:
    args = argparse.ArgumentParser(usage=__doc__)
    args.add_argument("verb", choices=["keep"])
    args.add_argument("--every", type=float)
    every = args.parse_args().every
    keeper = Keeper(Machine())
    while every:
        keeper.keep_once()
        time.sleep(every)
    return keeper.keep_once()


if __name__ == "__main__":
    run(main)
