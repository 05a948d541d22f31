"""keys.py: ops/cluster rotate-key: each step is over when every node says that it uses these
keys."""
from __future__ import annotations

import secrets
import signal

from tidemark.cluster.changes import need_etcd
from tidemark.cluster.cluster import Cluster
from tidemark.cluster.said import Said
from tidemark.machine import read, write
from tidemark.messages import Trouble, say

LOADED_SECONDS = 60


def new_key() -> str:
    return secrets.token_hex(32)


def use_keys(cluster: Cluster, lines: list[str]) -> None:
    """The nodes seal with the first."""
    write(cluster.place.file("key"), "".join(line + "\n" for line in lines), 0o600)
    for n in cluster.nodes.ids():
        cluster.nodes.process(n).signal(signal.SIGHUP)
    cluster.wait(LOADED_SECONDS, "keys:%s,%d" % (lines[0].partition(" ")[0], len(lines)))


def rotate(cluster: Cluster, said: Said) -> int:
    need_etcd(cluster, said.verb)
    for n in cluster.nodes.ids():
        if cluster.nodes.process(n).is_gone():
            raise Trouble("node %d is not running and would miss the new key; start it first" % n)
    old = read(cluster.place.file("key")).partition("\n")[0]
    generation = int(old.partition(" ")[0]) + 1
    new = "%d %s" % (generation, new_key())
    for lines in ([old, new], [new, old], [new]):
        use_keys(cluster, lines)
    say("the cluster key was replaced; the new key has generation %d" % generation)
    return 0
