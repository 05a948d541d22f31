"""Damages the data of a node, and checks that the cluster has repaired it."""
import contextlib
import glob
import os

from lib.bitflips import (KINDS, append_all, assert_consistent, bodies, files, random_mail, scrub,
                          write_to_files)
from lib.mails import simple_mail
from lib.waiting import wait_until
from loads import append

MAILS = 100
COPIES = 40  # of all of them; more than one block of rows
STOPPED = "partition stopped on this node"


def fill(c):
    for i in range(MAILS):
        append(c, simple_mail(subject="tally %d" % i))


def spoil_state(data):
    """Some rows in the middle of its larger files. RocksDB finds out when it reads them."""
    for path in glob.glob(os.path.join(data, "state", "*.sst")):
        if os.path.getsize(path) > 32 << 10:
            with open(path, "r+b") as f:
                f.seek(os.path.getsize(path) // 2)
                f.write(b"\xff" * 16)


def fill_state(c):
    """Enough for spoil_state(). The subjects."""
    fill(c)
    for _ in range(COPIES):
        c.okay("COPY 1:%d INBOX" % MAILS)
    return sorted(list(range(MAILS)) * (1 + COPIES))


def start_as_leader(cluster, account, node):
    cluster.start(node)
    while (owner := cluster.owner(account.name)) != node:
        cluster.wait_healthy()
        cluster.ops("stop", "--node", owner)
        cluster.start(owner)


def reports(cluster, node=1):
    return cluster.admin(node).checked("GET", "/scrub")["nodes"]


def stored(cluster, rng, sizes):
    """Returns a new account and its messages, which are in the files of all nodes."""
    account, mails = cluster.account(), [random_mail(rng, size) for size in sizes]
    append_all(cluster.connect(1, account), mails)
    wait_until(lambda: not any(any((p["lag"] or {}).values())
                               for p in cluster.status()["partitions"]))
    for n in cluster.ids():
        def has_last_mail():
            write_to_files(cluster.admin(n))
            with contextlib.suppress(FileNotFoundError):  # a compaction has replaced it
                return any(mails[-1][-60:-30] in open(path, "rb").read() for kind in KINDS[1:]
                           for path in files(cluster.data(n), kind))
        wait_until(has_last_mail)
    return account, mails


def assert_repaired(cluster, expected):
    """`expected`: pairs of an account and its messages."""
    _, nodes = scrub(cluster.admin(1), "--now")
    assert len(nodes) == 3
    _, again = scrub(cluster.admin(2), "--now")
    assert [n["found"] for n in again] == [n["found"] for n in nodes]
    cluster.wait_healthy()
    for account, mails in expected:
        assert bodies(cluster.connect(1, account)) == mails
    cluster.close_clients()
    for n in cluster.ids():
        cluster.kill(n)
    for n in cluster.ids():
        assert_consistent(cluster.data(n))
    return nodes
