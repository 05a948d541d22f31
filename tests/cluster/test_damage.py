"""Damaged files. A log that lost its end: its other members have what is missing, and give it back.
A state that cannot be read: its node says so, and is repaired or replaced."""
import os
import re

import pytest

from lib.clusters import OPS_LIMIT, OpsError
from lib.erasure import run_erase
from lib.logfiles import newest, used
from lib.replicas import assert_identical
from lib.server import with_hooks
from loads import subjects
from repairs import MAILS, STOPPED, fill, fill_state, spoil_state, start_as_leader

NOT_HELD = "log is missing acknowledged entries"
GOES_ON = "serving the partition without the entries that its log is missing"


def lose_the_end(cluster, node):
    """Half of what it wrote last."""
    path = newest(cluster.data(node))
    os.truncate(path, used(path) // 2)


def marks(c):
    """UIDVALIDITY and HIGHESTMODSEQ of INBOX."""
    raw = c.okay("STATUS INBOX (UIDVALIDITY HIGHESTMODSEQ)").one("STATUS").raw
    return [int(x) for x in re.findall(rb"(?:UIDVALIDITY|HIGHESTMODSEQ) (\d+)", raw)]


@pytest.fixture
def accepting(make_cluster):
    """Whose nodes are started with --accept-loss from now on, when they start anew."""
    cluster = make_cluster()
    cluster.env["TIDEMARK_ARGS"] += " --accept-loss"
    return cluster


@pytest.mark.ci
def test_nothing_is_given_up_that_others_have(accepting):
    cluster, a = accepting, accepting.account(owner=2)
    c = cluster.connect(1, a, select="INBOX")
    fill(c)
    before = marks(c)
    for n in cluster.ids():
        cluster.kill(n)
    lose_the_end(cluster, 2)
    for n in (2, 1, 3):
        cluster.start(n)
    cluster.wait_healthy(OPS_LIMIT)
    assert NOT_HELD in cluster.log(2) and GOES_ON not in cluster.log(2)
    for n in cluster.ids():
        c = cluster.connect(n, a, select="INBOX")
        assert subjects(c) == list(range(MAILS))
        assert marks(c) == before


@pytest.mark.slow
def test_who_is_left_alone_goes_on_with_what_it_has(accepting):
    """The others came after it was alone, so they have nothing."""
    cluster, a = accepting, accepting.account(owner=2)
    c = cluster.connect(2, a, select="INBOX")
    fill(c)
    before = marks(c)
    cluster.kill(1)
    cluster.kill(3)
    cluster.wait_until(lambda s: all(p["leader"] == 2 and not p["followers"]
                                     for p in s["partitions"]), what="alone")
    cluster.kill(2)
    lose_the_end(cluster, 2)
    cluster.start(2)
    cluster.wait_for_log(2, lambda log: GOES_ON in log, what="that it goes on")
    cluster.start(1)
    cluster.start(3)
    cluster.wait_healthy(OPS_LIMIT)
    left = subjects(cluster.connect(2, a, select="INBOX"))
    assert left == list(range(len(left))) and 0 < len(left) <= MAILS
    for n in cluster.ids():
        c = cluster.connect(n, a, select="INBOX")
        assert subjects(c) == left
        assert marks(c)[0] > before[0]  # nobody takes it for what there was


@pytest.mark.ci
def test_a_damaged_learner_keeps_its_snapshot(make_cluster):
    """Its configuration is unchanged, so it writes nothing to its log before the snapshot."""
    cluster = make_cluster(partitions=1)
    a = cluster.account()
    cluster.admin(1).checked("POST", "/cluster/nodes/2", {"state": "aside"})
    cluster.wait_until(lambda s: s["partitions"][0]["learner"] == 2, what="aside")
    c = cluster.connect(1, a, select="INBOX")
    fill(c)
    cluster.wait_healthy()
    cluster.ops("stop", "--node", 2)
    lose_the_end(cluster, 2)
    os.remove(os.path.join(cluster.data(2), "marks"))
    erased = cluster.account().name
    cluster.admin(1).delete(erased)
    run_erase(cluster.admin(1), erased)  # This truncates the logs, so the node needs a snapshot.
    cluster.start(2)
    cluster.wait_for_log(2, lambda log: "snapshot installed" in log, what="a snapshot")
    cluster.admin(1).checked("POST", "/cluster/nodes/2", {"state": "not-aside"})
    cluster.wait_until(lambda s: len(s["partitions"][0]["followers"]) == 2, what="in sync")
    fill(c)
    assert_identical(cluster)
    assert cluster.log(2).count("snapshot installed") == 1


def lead_with_spoilt_state(cluster, account, node):
    cluster.ops("stop", "--node", node)
    spoil_state(cluster.data(node))
    start_as_leader(cluster, account, node)


@pytest.mark.slow
def test_a_node_that_cannot_read_its_state_rebuilds_it(make_cluster):
    """Another node answers meanwhile, even in the middle of a FETCH."""
    cluster = make_cluster()
    a = cluster.account(owner=2)
    there = fill_state(cluster.connect(1, a, select="INBOX"))
    lead_with_spoilt_state(cluster, a, 2)
    assert subjects(cluster.connect(1, a, select="INBOX")) == there
    cluster.wait_for_log(2, lambda log: "message store rebuilt" in log, what="that it is repaired")
    cluster.wait_healthy()
    while (owner := cluster.owner(a.name)) != 2:
        cluster.restart(owner)
    assert subjects(cluster.connect(1, a, select="INBOX")) == there


@pytest.mark.slow
def test_a_node_that_cannot_repair_its_state_is_replaced(make_cluster, monkeypatch):
    """The cluster is not finalized for repairs."""
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    monkeypatch.setenv("TIDEMARK_PROTOCOL", "6")
    cluster = make_cluster()
    a = cluster.account(owner=2)
    there = fill_state(cluster.connect(1, a, select="INBOX"))
    lead_with_spoilt_state(cluster, a, 2)
    assert subjects(cluster.connect(1, a, select="INBOX")) == there
    assert STOPPED in cluster.log(2)
    with pytest.raises(OpsError, match="until node 2 is replaced"):
        cluster.ops("drain", "--node", 1)
    cluster.kill(2)
    cluster.ops("remove", "--node", 2, "--lost")
    cluster.ops("add")
    cluster.ops("drain", "--node", 1)
    assert subjects(cluster.connect(4, a, select="INBOX")) == there
