"""net.py: the network of a cluster on this machine: loopback, or one of its own, which a test has
made (tests/lib/nets.py) and told in the file `net`: its name, and the first three numbers of
its addresses. Node ID is in the namespace NAME-nodeID at PREFIX.ID, etcd ID in NAME-etcdID at
PREFIX.(200 + ID)."""
from __future__ import annotations

from dataclasses import dataclass

from tidemark.machine import read

FIRST = {"node": 0, "etcd": 200}


@dataclass(frozen=True)
class Net:
    name: str = ""
    prefix: str = ""

    def host(self, kind: str, number: int) -> str:
        """`kind`: node or etcd."""
        return "%s.%d" % (self.prefix, FIRST[kind] + number) if self.prefix else "127.0.0.1"

    def inside(self, place: str) -> list[str]:
        """How a command begins that runs there, such as "node1"."""
        return ["nsenter", "--net=/run/netns/%s-%s" % (self.name, place), "--"] if self.name else []


LOOPBACK = Net()


def net_of(path: str) -> Net:
    return Net(*read(path).split()[:2])
