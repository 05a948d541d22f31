"""One link between two nodes is bad, and every node keeps serving every account (N10, G12).

With -s, each test prints its measurements."""
import contextlib
import time

import pytest

from accidents import cut_cluster, without
from diagnoses import console_problems, problems_from_one_machine, screen
from lib.waiting import let_time_pass, wait_until
from observed import (CONFIGURATIONS_MAX, DURATION, LEADERS_MAX, LIMIT, SERVED_SECONDS, Observed,
                      Repeating)
from tidemark.cluster_state import Cluster, lines

START_SECONDS = 10  # LINK_START_MILLISECONDS
LOST = "the link between node 1 and node 2 is bad: heartbeats are lost, although another node " \
    "reaches both"
SEVERED = "the link between node 1 and node 2 is bad: heartbeats pass, but large packets are lost"


@contextlib.contextmanager
def cut(net):
    net.cut(["node1"], ["node2"])
    yield LOST


@contextlib.contextmanager
def large_packets_dropped(net):
    net.drop_large("node1", "node2")
    yield SEVERED


def flapping(down, up):
    @contextlib.contextmanager
    def fault(net):
        def flap():
            net.cut(["node1"], ["node2"])
            let_time_pass(down, "the link is down")
            net.mend()
            let_time_pass(up, "the link is up")
        flapper = Repeating(flap, 0)
        try:
            yield LOST
        finally:
            flapper.end()
    return fault


def link_states(cluster, node):
    return {name: value for name, value in cluster.admin(node).metrics().items()
            if name.startswith("tidemark_link_state")}


def is_led_around_the_link(s):
    return all(p["state"] == "leading" and p["leader"] not in (1, 2) and len(p["followers"]) == 2
               for p in s["partitions"])


def replicas(s):
    return [sorted([p["leader"], *p["followers"]]) for p in s["partitions"]]


def why_not(cluster, question):
    return "; ".join(lines(Cluster(cluster.status()).question(question)))


def check_diagnosis(cluster, problem):
    """`status`, the console and the metric name the link on every node, and nothing else."""
    cluster.wait_until(lambda s: s["why"] == [problem], LIMIT, problem)
    for node in cluster.ids():
        wait_until(lambda: console_problems(cluster, node) == [problem], LIMIT)
        wait_until(lambda: problems_from_one_machine(cluster, node) == [problem], LIMIT)
        assert list(link_states(cluster, node)) == ['tidemark_link_state{link="1-2"}'] * (node < 3)
    assert "repair the network between the two nodes" in screen(cluster)


@pytest.mark.parametrize("fault, nodes, partitions", [
    pytest.param(cut, 3, 6, id="cut", marks=pytest.mark.ci),
    *(pytest.param(*case, id=name, marks=pytest.mark.slow) for name, *case in [
        ("cut, five nodes", cut, 5, 10),
        ("large packets", large_packets_dropped, 3, 6),
        ("large packets, five nodes", large_packets_dropped, 5, 10),
        ("flaps of 7 s", flapping(7, 3), 3, 6),
        ("flaps of 3 s, 256 partitions", flapping(3, 3), 3, 256)])])
def test_all_nodes_serve_all_accounts_over_a_bad_link(fault, nodes, partitions):
    with cut_cluster(nodes, partitions=partitions, options=["replace-after: 20s"]) as cluster:
        cluster.wait_spread()
        before = replicas(cluster.status())
        with Observed(cluster) as observed, fault(cluster.net) as problem:
            began = time.monotonic()
            cluster.wait_until(lambda s: all(p["leader"] not in (1, 2) for p in s["partitions"]),
                               SERVED_SECONDS, "led by other nodes")
            observed.wait_served(SERVED_SECONDS)
            served = time.monotonic()
            cluster.wait_until(is_led_around_the_link, LIMIT, "replicated again")
            check_diagnosis(cluster, problem)
            let_time_pass(max(0, began + DURATION - time.monotonic()), "the fault lasts")
            observed.wait_served()
            leaders = max(observed.leader_changes.values())
            versions = observed.most_configurations()
            print("served after %.1f s; then rounds of at most %.1f s; at most %d leaders and %d "
                  "configurations" % (served - began, observed.longest_round(served), leaders,
                                      versions))
            assert served - began <= SERVED_SECONDS
            assert leaders <= LEADERS_MAX and versions <= CONFIGURATIONS_MAX
            s = cluster.status()
            assert is_led_around_the_link(s) and replicas(s) == before and problem in s["why"]
        cluster.wait_healthy(LIMIT)
        cluster.wait_spread()


@pytest.mark.slow
def test_the_others_continue_without_a_node_that_loses_packets():
    with cut_cluster(partitions=6) as cluster:
        cluster.wait_spread()
        let_time_pass(START_SECONDS, "the nodes become settled")
        with Observed(cluster, nodes=[2, 3]) as observed:
            for other in "node2", "node3":
                cluster.net.spoil("node1", other, loss=0.3)
                cluster.net.spoil(other, "node1", loss=0.3)
            began = time.monotonic()
            wait_until(lambda: cluster.admin(1).request("GET", "/serving")[0] == 503, LIMIT, 0.2)
            noticed = time.monotonic()
            cluster.wait_until(lambda s: without(1)(s) and not s["moving"], LIMIT, "removed")
            observed.wait_served()
            served = time.monotonic()
            let_time_pass(DURATION, "the fault lasts")
            print("503 after %.1f s, removed after %.1f s; then rounds of at most %.1f s; at most "
                  "%d configurations" % (noticed - began, served - began,
                                         observed.longest_round(served),
                                         observed.most_configurations()))
            assert served - began <= SERVED_SECONDS
            assert observed.most_configurations() <= CONFIGURATIONS_MAX
            why = cluster.status()["why"]
            assert {"node 1: the links to most of the other nodes are bad",
                    "node 1: cut off from most of the other nodes"} & set(why)  # at moments, it is
            for other in 2, 3:
                assert any("between node 1 and node %d is bad" % other in w for w in why), why
        cluster.wait_healthy(LIMIT)


@pytest.mark.slow
def test_a_drain_waits_for_bad_links_and_names_them():
    """Only node 5 reaches all others."""
    held = "cannot move yet: node 5 must lead while the links 1-2, 3-4 are bad or on probation"
    with cut_cluster(5, partitions=5) as cluster:
        cluster.wait_spread()
        let_time_pass(START_SECONDS, "the nodes become settled")
        cluster.net.drop_large("node1", "node2")
        cluster.net.drop_large("node3", "node4")
        wait_until(lambda: all(link_states(cluster, node) for node in (1, 2, 3, 4)), LIMIT)
        cluster.wait_until(lambda s: all(p["leader"] == 5 or 5 not in p["followers"]
                                         for p in s["partitions"]), LIMIT, "led by node 5")
        cluster.admin(1).checked("POST", "/cluster/nodes/5", {"state": "draining"})
        wait_until(lambda: held in why_not(cluster, "off:5"), LIMIT, 0.5)
        cluster.net.mend()
        wait_until(lambda: not why_not(cluster, "off:5"), 2 * LIMIT, 0.5)


@pytest.mark.slow
def test_kills_pauses_and_restarts_cause_no_verdict():
    with cut_cluster(partitions=6) as cluster:
        for node in cluster.ids():
            cluster.wait_healthy()
            cluster.kill(node)
            let_time_pass(3, "the node is down")
            cluster.start(node)
            cluster.wait_healthy()
            cluster.pause(node)
            let_time_pass(3, "the node is paused")
            cluster.resume(node)
            cluster.wait_healthy()
            cluster.net.cut(["node%d" % node], ["node%d" % n for n in cluster.others(node)])
            let_time_pass(3, "the node is cut off")
            cluster.net.mend()
        for node in cluster.ids():
            cluster.wait_healthy()
            cluster.restart(node)
        cluster.wait_healthy()
        assert [node for node in cluster.ids() if "link" in cluster.log(node)] == []
