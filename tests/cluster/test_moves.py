"""Partitions move: a node comes, one is emptied and goes. A session notices nothing but short
pauses, and nothing is lost."""
import os
import re
import time

import pytest

from lib.clusters import held, spread
from lib.lost_bodies import erase
from lib.waiting import let_time_pass, wait_until
from loads import STALL_LIMIT, Tally, fill, subjects

pytestmark = pytest.mark.ci

PARTITIONS = 16
DELETED = re.compile(r'surplus replica deleted" partition=(\d+)')


def assert_all_accounts_on_each(c, a):
    """Though none has all partitions."""
    names = sorted([a.name, "demo"] + [c.account().name for _ in range(12)])
    for n in c.ids():
        assert [x["name"] for x in c.admin(n).list()] == names, n


def test_a_node_comes_and_another_is_drained_and_removed(make_cluster):
    c = make_cluster(3, partitions=PARTITIONS, args="--collect-after 3")
    a = c.account()
    x = c.others(a.owner)[0]
    fill(c.connect(x, a), 300)
    t = Tally(c.connect(x, a))
    filled = {str(p["id"]) for p in c.status()["partitions"] if p["committed"] > 0}

    c.ops("add")
    c.ops("status")
    c.wait_until(lambda s: spread(s, [1, 2, 3, 4]), 90, "spread over four nodes")
    assert_all_accounts_on_each(c, a)
    # The owner goes, unless the session is connected to it.
    gone = next(n for n in [c.owner(a.name), a.owner] if n != x)
    if gone == 4:  # It has never had the other partitions.
        filled &= {str(p["id"]) for p in c.status()["partitions"]
                   if gone in [p["leader"], *p["followers"]]}
    c.ops("drain", "--node", gone)
    s = c.status()
    assert held(s)[gone] == [0, 0], held(s)
    left = [n for n in c.ids() if n != gone]
    c.wait_until(lambda s: spread(s, left), 90, "spread over three nodes")

    t.end()
    assert t.done and t.longest < STALL_LIMIT, t.longest
    for n in left:
        assert subjects(c.connect(n, a, select="INBOX")) == t.done
    # What it held is deleted there: a disk does not fill with what others have.
    assert filled
    c.wait_for_log(gone, lambda log: filled <= set(DELETED.findall(log)),
                   what="that all its copies are deleted")
    # A removal that its command has not seen ends the node too, and the command can be repeated.
    logged = len(c.log(gone))
    c.admin(gone).checked("POST", "/cluster/nodes/%d" % gone, {"state": "removed"})
    c.wait_until(lambda _: c.process_state("nodes", {"id": gone}) == "down", what="stopped")
    assert "requested the removal of node %d" % gone in str(c.admin(x).checked("GET", "/audit"))
    with open(os.path.join(c.data(x), "nodes")) as f:  # Backups and `recover` rely on it.
        assert '"state":"removed"' in f.read()
    assert 'level=info msg="stopping: this node was removed from the cluster' in c.log(gone)
    assert c.log(gone)[logged:].count("peer unreachable") < len(left)  # One may have stalled.
    c.ops("remove", "--node", gone)
    c.ops("status")
    assert c.ids() == left
    print("longest stall %.2f s" % t.longest)


def test_a_node_that_has_missed_a_new_password_ends_no_session_when_it_leads_again(make_cluster):
    c = make_cluster(3, partitions=3, options=["copies: 2"], args="--collect-after 3")
    a = c.account()
    x = c.others(a.owner)[0]
    partition = c.admin(x).checked("GET", "/cluster/owner/" + a.name)["partition"]
    c.admin(x).passwd(a.name, "the-first-change")
    c.ops("drain", "--node", a.owner)
    c.wait_for_log(a.owner, lambda log: str(partition) in DELETED.findall(log), what="deleted")
    a.password = "the-second-change"
    c.admin(x).passwd(a.name, a.password)
    erase(c.admin(x), c.account().name)  # This truncates the logs, so the node needs a snapshot.
    session = c.connect(a.owner, a)
    c.ops("drain", "--node", a.owner, "--undo")
    c.ops("drain", "--node", x)
    c.wait_healthy()
    c.ops("stop", "--node", x)
    c.ops("stop", "--node", c.others(a.owner, x)[0])
    wait_until(lambda: c.owner(a.name) == a.owner)
    assert 'snapshot installed" partition=%d ' % partition in c.log(a.owner)
    let_time_pass(2, "a leader repeats its sign-outs every second")
    session.okay("NOOP")


def places(c, node):
    return "this node now decides on the placement" in c.log(node)


def without_placer(c):
    """A placer that is no node of it was elected, and does nothing."""
    c.wait_until(lambda s: any(places(c, n) for n in c.ids()), what="placed by a node")
    with open(os.path.join(c.dir, "cluster")) as f:
        key = "/tidemark/%s/placer" % f.readline().strip()
    c.etcd().put(key, "{}")
    was = next(n for n in c.ids() if places(c, n))
    c.kill(was)
    c.wait_until(lambda s: all(len(p["followers"]) == 1 and p["leader"] != was
                               for p in s["partitions"]), what="without it")
    c.start(was)
    return was


def test_a_former_member_comes_back_when_it_is_needed(make_cluster):
    """Two of three are left, and the third has come back, but its placer is gone. When one of the two
    dies, changes wait for the former member, not for a placer."""
    c = make_cluster(3, partitions=PARTITIONS)
    back = without_placer(c)
    a = c.account()
    assert a.owner != back
    x = next(n for n in c.others(a.owner) if n != back)
    t = Tally(c.connect(x, a))
    c.kill(a.owner)
    before = len(t.done)
    while len(t.done) < before + 20 and t.thread.is_alive():
        time.sleep(0.05)
    t.end()
    for n in (x, back):
        assert subjects(c.connect(n, a, select="INBOX")) == t.done


def test_a_stopping_node_divides_its_leaderships(make_cluster):
    """G11. Each node leads 32 partitions at first."""
    c = make_cluster(partitions=96)
    c.wait_spread()
    c.ops("stop", "--node", 3)
    counts = held(c.wait_until(lambda s: held(s)[3][1] == 0, what="handed over"))
    assert min(counts[1][1], counts[2][1]) >= 32 + 4, counts
