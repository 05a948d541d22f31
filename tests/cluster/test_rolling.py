"""Nodes are restarted one after the other while mail programs are connected to each of them."""
import signal

import pytest

from lib.clusters import has_live_threads
from lib.server import with_hooks
from lib.visitors import Visitor, longest
from lib.waiting import let_time_pass, wait_until

NEEDLESS_WAIT = 3.0  # seconds; a node that expects no other has left by then
PAUSE_LIMIT = 5.0  # for a busy machine; tests/measure/cluster has the timing


def visitors_of(cluster):
    """At each node one for the mail of each node."""
    return [Visitor(cluster, n, cluster.account(owner=o))
            for n in cluster.ids() for o in cluster.ids()]


def end(visitors):
    for v in visitors:
        v.end()
    return [p for v in visitors for p in v.pauses if p.faults]


@pytest.mark.ci
def test_a_node_stays_until_others_can_do_without_it(make_cluster, monkeypatch):
    """The next node is told to stop while the one before is still away: it waits, and so do those
    who are connected to it, until the others can take them and their changes."""
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    monkeypatch.setenv("TIDEMARK_RESTART_MILLISECONDS", "40000")  # a busy machine starts slowly
    cluster = make_cluster(3)
    first, second, third = cluster.ids()
    visitors, leaving = visitors_of(cluster), cluster.nodes[second]["pid"]
    cluster.ops("stop", "--node", first)
    cluster.signal(second, signal.SIGTERM)
    wait_until(lambda: "transferring leadership" in cluster.log(second))
    let_time_pass(NEEDLESS_WAIT, "the node must stay for as long as the other is away")
    assert "session closed by server" not in cluster.log(second)
    stored = [v.done for v in visitors]
    wait_until(lambda: all(v.done > n + 1 for v, n in zip(visitors, stored)))
    cluster.start(first)
    wait_until(lambda: not has_live_threads(leaving), 60)
    wait_until(lambda: {v.node for v in visitors} == {third})
    assert not end(visitors)
    assert "was not transferred" not in cluster.log(second)


@pytest.mark.slow
def test_a_rolling_restart_is_hardly_noticed(cluster):
    """A client that is told to go is taken at once by the next node."""
    visitors = visitors_of(cluster)
    cluster.ops("restart", "--rolling")
    faults = end(visitors)
    assert not faults, faults
    for moved in (False, True):
        assert longest(visitors, moved).seconds < PAUSE_LIMIT, longest(visitors, moved)
