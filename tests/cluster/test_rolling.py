"""Nodes are restarted one after the other while mail programs are connected to each of them."""
import threading
import time

import pytest

from visitors import Visitor, longest

AWAY = 6.0  # seconds that a node needs for its restart: longer than one waits for nothing
PAUSE_LIMIT = AWAY - 1  # no client waits for that restart; tests/measure/cluster has the timing


def visitors_of(cluster):
    """At each node one for the mail of each node."""
    return [Visitor(cluster, n, cluster.account(owner=o))
            for n in cluster.ids() for o in cluster.ids()]


def end(visitors):
    for v in visitors:
        v.end()
    return [p for v in visitors for p in v.pauses if p.faults]


def test_a_node_stays_until_others_can_do_without_it(cluster):
    """The next node is told to stop while the one before is still away: it waits, and so do those
    who are connected to it, until the others can take them and their changes."""
    first, second, third = cluster.ids()
    visitors = visitors_of(cluster)
    cluster.ops("stop", "--node", first)
    back = threading.Timer(AWAY, cluster.start, [first])
    back.start()
    cluster.ops("stop", "--node", second)
    back.join()
    time.sleep(1)  # of life afterwards
    faults = end(visitors)
    cluster.start(second)
    assert not faults, faults
    assert {v.node for v in visitors} == {third}
    for moved in (False, True):
        assert longest(visitors, moved).seconds < PAUSE_LIMIT, longest(visitors, moved)


@pytest.mark.slow
def test_a_rolling_restart_is_hardly_noticed(cluster):
    """A client that is told to go is taken at once by the next node."""
    visitors = visitors_of(cluster)
    cluster.ops("restart", "--rolling")
    faults = end(visitors)
    assert not faults, faults
    for moved in (False, True):
        assert longest(visitors, moved).seconds < PAUSE_LIMIT, longest(visitors, moved)
