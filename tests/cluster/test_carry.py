"""MOVE to another account, while the leader of the source, that of the target, or the client's own
node dies: nothing is lost, and nothing is there twice."""
import threading

import pytest

from lib.imapc import Closed
from loads import fill

COUNT = 1500


def messages(cluster, node, account, mailbox):
    status = cluster.connect(node, account).okay("STATUS %s (MESSAGES)" % mailbox)
    return status.one("STATUS").values[1][1]


def one_move(cluster, victim, delay):
    """(was it answered OK?, messages left at the source, messages at the target)"""
    owner, guest = cluster.account(owner=2), cluster.account(owner=3)
    host = cluster.connect(2, owner)
    host.okay("CREATE Box")
    fill(host, COUNT, "Box")
    host.okay("SETACL Box %s lrte" % guest.name)
    c = cluster.connect(1, guest)
    c.okay('SELECT "Other Users/%s/Box"' % owner.name)
    killer = threading.Timer(delay, cluster.kill, (victim,))
    killer.start()
    try:
        r = c.cmd("MOVE 1:* INBOX")
        answered = r.ok
        assert r.ok, r
    except Closed:
        assert victim == 1
        answered = False
    killer.join()
    alive = 2 if victim == 3 else 3

    def places():
        return messages(cluster, alive, owner, "Box"), messages(cluster, alive, guest, "INBOX")

    cluster.wait_until(lambda _: places() in ((0, COUNT), (COUNT, 0)), what="in one place")
    if answered:
        assert places() == (0, COUNT)
    cluster.start(victim)
    cluster.wait_healthy()
    # What has stayed can be changed: nobody keeps it.
    host = cluster.connect(2, owner, select="Box")
    host.okay("UID STORE 1:* +FLAGS (free)")
    assert places() in ((0, COUNT), (COUNT, 0))


def test_the_leader_of_the_source_dies(cluster):
    one_move(cluster, victim=2, delay=0.3)


@pytest.mark.slow
@pytest.mark.parametrize("victim", [1, 2, 3])
@pytest.mark.parametrize("delay", [0.05, 0.2, 0.5, 1.0])
def test_whoever_dies(cluster, victim, delay):
    one_move(cluster, victim, delay)
