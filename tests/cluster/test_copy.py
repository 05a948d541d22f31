"""A COPY of many messages takes several log entries, and happens as a whole or not at all, whoever dies
meanwhile."""
import threading
import time

import pytest

from loads import fill

COUNT = 20000


@pytest.fixture
def big(make_cluster):
    """(cluster, an account that node 2 leads, a client of node 1 with a mailbox of COUNT messages)"""
    cluster = make_cluster()
    account = cluster.account(owner=2)
    c = cluster.connect(1, account)
    c.okay("CREATE big")
    fill(c, 500, "big")
    c.select("big")
    have = 500
    while have < COUNT:
        c.okay("COPY 1:%d big" % min(have, COUNT - have))
        have = min(2 * have, COUNT)
    return cluster, account, c


def copied(cluster, node, account, mailbox):
    status = cluster.connect(node, account).okay("STATUS %s (MESSAGES)" % mailbox)
    return status.one("STATUS").values[1][1]


@pytest.mark.slow
def test_the_owner_dies_in_the_middle(big):
    cluster, account, c = big
    for round_, delay in enumerate((0.02, 0.05, 0.1, 0.2)):
        name = "copy%d" % round_
        c.okay("CREATE " + name)
        owner = cluster.owner(account.name)
        if owner == 1:
            break  # the next owner is the client's own node
        killer = threading.Timer(delay, cluster.kill, (owner,))
        killer.start()
        r = c.okay("COPY 1:* " + name)
        killer.join()
        assert r.code == "COPYUID" and r.code_args[1:] == ["1:%d" % COUNT] * 2, r
        up = [n for n in (1, 2, 3) if n != owner]
        assert [copied(cluster, n, account, name) for n in up] == [COUNT] * 2
        cluster.start(owner)
        cluster.wait_healthy()
    assert copied(cluster, 1, account, "copy0") == COUNT


@pytest.mark.slow
def test_the_clients_node_dies_in_the_middle(big):
    """Nobody knows then whether it happened; half of it did not."""
    cluster, account, c = big
    for round_, delay in enumerate((0.02, 0.08, 0.3)):
        name = "copy%d" % round_
        other = cluster.connect(1, account, select="big")
        other.okay("CREATE " + name)
        other.send("COPY 1:* " + name)
        time.sleep(delay)  # the moment of the death, not a time to wait for something
        cluster.kill(1)
        assert copied(cluster, 3, account, name) in (0, COUNT)
        cluster.start(1)
        cluster.wait_healthy()
