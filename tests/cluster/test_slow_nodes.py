"""One node is slow or set aside, and the others continue without waiting for it (N12, N13, R24).

With -s, each test prints its measurements."""
import contextlib
import itertools
import shutil
import statistics
import subprocess
import time

import pytest

from accidents import cut_cluster, without
from diagnoses import console_problems, problems_from_one_machine, screen
from lib import slowness
from lib.clusters import ROOT
from lib.imapc import Lit
from lib.waiting import let_time_pass, wait_until
from node_commands import ops
from observed import CONFIGURATIONS_MAX, DURATION, LEADERS_MAX, LIMIT, SERVED_SECONDS, Observed
from tidemark.backup.vault import Vault

DISK = "node 1 is slow: its disk takes long to sync"
STARVED = "node 1 is slow: it is starved of CPU time"
FLAGS = itertools.cycle("+-")


def pid(cluster, node):
    cluster.status()
    return cluster.nodes[node]["pid"]


def disk(seconds, node=1):
    return lambda cluster: slowness.slow_disk(pid(cluster, node), seconds)


def starvation(period):
    return lambda cluster: slowness.starved(pid(cluster, 1), period)


def is_learner(node):
    return lambda s: all(p["learner"] == node for p in s["partitions"])


def serving(cluster, node):
    return cluster.admin(node).request("GET", "/serving")[0]


def causes(problems):
    """A node that is silent for seconds is not even a learner."""
    return [problem for problem in problems if "under-replicated" not in problem]


def store_seconds(cluster, account, node):
    """Returns the median time of a STORE."""
    c, times = cluster.connect(node, account, select="INBOX", timeout=LIMIT), []
    for _ in range(20):
        began = time.monotonic()
        c.okay("STORE 1 %sFLAGS (timed)" % next(FLAGS))
        times.append(time.monotonic() - began)
    return statistics.median(times)


def account_with_message(cluster, owner):
    account = cluster.account(owner)
    cluster.connect(owner, account).okay("APPEND INBOX ", Lit(b"Subject: timed\r\n\r\n"))
    return account


def node_command(cluster, via, *words):
    return subprocess.run([ROOT + "/ops/node", *map(str, words), "--admin",
                           cluster.nodes[via]["admin"]], capture_output=True, text=True,
                          timeout=2 * LIMIT)


@pytest.mark.parametrize("fault, problem, nodes, partitions", [
    pytest.param(*case, id=name, marks=pytest.mark.slow) for name, *case in [
        ("syncs of 0.5 s", disk(0.5), DISK, 3, 6),
        ("syncs of 0.5 s, five nodes", disk(0.5), DISK, 5, 10),
        ("syncs of 0.5 s, 256 partitions", disk(0.5), DISK, 3, 256),
        ("syncs of 4 s", disk(4), DISK, 3, 6),
        ("starved in periods of 0.5 s", starvation(0.5), STARVED, 3, 6),
        ("starved in periods of 1 s, five nodes", starvation(1), STARVED, 5, 10),
        ("starved in periods of 1 s, 256 partitions", starvation(1), STARVED, 3, 256),
        ("starved in periods of 2 s", starvation(2), STARVED, 3, 6)]])
def test_the_others_continue_at_full_speed(make_cluster, fault, problem, nodes, partitions):
    cluster = make_cluster(nodes, partitions=partitions, env=slowness.environment(),
                           options=["replace-after: 20s"])
    cluster.wait_spread()
    account = account_with_message(cluster, 1)
    with Observed(cluster, nodes=cluster.others(1)) as observed:
        wait_until(lambda: all(n["known_ms"] > 10_000 for n in
                               cluster.admin(2).checked("GET", "/cluster")["nodes"]))
        before = store_seconds(cluster, account, 2)
        with fault(cluster):
            began = time.monotonic()
            wait_until(lambda: without(1)({"partitions": observed.last.values()}), LIMIT)
            observed.wait_served()
            served = time.monotonic()
            after = store_seconds(cluster, account, 2)
            wait_until(lambda: causes(console_problems(cluster, 2)) == [problem], LIMIT)
            wait_until(lambda: causes(problems_from_one_machine(cluster, 2)) == [problem], LIMIT)
            wait_until(lambda: serving(cluster, 1) == (503 if problem == STARVED else 200), LIMIT)
            let_time_pass(max(0, began + DURATION - time.monotonic()), "the fault lasts")
            leaders = max(observed.leader_changes.values())
            versions = observed.most_configurations()
            print("served after %.1f s; then rounds of at most %.1f s; a STORE takes %.1f ms "
                  "instead of %.1f; at most %d leaders and %d configurations" % (
                      served - began, observed.longest_round(served), after * 1000, before * 1000,
                      leaders, versions))
            assert served - began <= SERVED_SECONDS and after < 0.25
            assert leaders <= LEADERS_MAX and versions <= CONFIGURATIONS_MAX
            assert {p["learner"] for p in observed.last.values()} <= {0, 1}  # It is not replaced.
        cluster.wait_healthy(LIMIT)
    cluster.wait_spread()


@pytest.mark.ci
def test_a_slow_node_is_named_and_returns_when_another_fails(make_cluster):
    cluster = make_cluster(partitions=3, env=slowness.environment())
    account = account_with_message(cluster, 1)
    with disk(0.5)(cluster):
        cluster.wait_until(lambda s: is_learner(1)(s) and s["why"] == [DISK] and not s["moving"],
                           LIMIT, "aside")
        assert store_seconds(cluster, account, 2) < 0.25
        for node in cluster.ids():
            wait_until(lambda: console_problems(cluster, node) == [DISK], LIMIT)
            assert cluster.admin(node).metrics()['tidemark_slow_node_state{slow_node="1"}'] == 2
            assert serving(cluster, node) == 200
        assert "a sync takes" in screen(cluster) and "check its disk" in screen(cluster)

        c = cluster.connect(2, account, select="INBOX", timeout=LIMIT)
        cluster.kill(3)
        c.okay("STORE 1 +FLAGS (survives)")
        cluster.wait_until(lambda s: all((p["leader"], p["followers"]) == (2, [1])
                                         for p in s["partitions"]), LIMIT, "back")


@pytest.mark.slow
def test_nothing_moves_if_all_disks_are_slow(make_cluster):
    cluster = make_cluster(partitions=6, env=slowness.environment())
    cluster.wait_spread()
    with Observed(cluster) as observed, contextlib.ExitStack() as stack:
        for node in cluster.ids():
            stack.enter_context(disk(0.3, node)(cluster))
        let_time_pass(30, "a verdict would take less")
        assert observed.most_configurations() == 0 and cluster.status()["healthy"]


@pytest.mark.slow
def test_one_of_two_slow_nodes_steps_aside_and_neither_leads(make_cluster):
    cluster = make_cluster(5, partitions=10, env=slowness.environment())
    cluster.wait_spread()
    with Observed(cluster) as observed, disk(0.4, 1)(cluster), disk(0.4, 2)(cluster):
        cluster.wait_until(lambda s: len(s["why"]) == 2 and (without(1)(s) or without(2)(s))
                           and not s["moving"], LIMIT, "aside")
        let_time_pass(10, "the other would follow")
        s = cluster.status()
        assert len({p["learner"] for p in s["partitions"]} - {0}) == 1
        assert all(p["leader"] > 2 for p in s["partitions"] if max(p["followers"]) > 2)
        assert observed.most_configurations() <= CONFIGURATIONS_MAX


@pytest.mark.slow
@pytest.mark.parametrize("seconds", [0.5, 4])
def test_a_slow_disk_under_the_leader_of_etcd(make_cluster, seconds):
    """The machine's node and its member of etcd share the disk."""
    if not shutil.which("strace"):
        pytest.skip("strace is not installed")
    cluster = make_cluster(etcd=3, partitions=256, env=slowness.environment())
    cluster.wait_spread()
    node = cluster.etcd_leader()
    member = next(e for e in cluster.status()["etcd"] if e["id"] == node)
    with Observed(cluster, nodes=cluster.others(node)) as observed:
        wait_until(lambda: all(n["known_ms"] > 10_000 for n in
                               cluster.admin(node).checked("GET", "/cluster")["nodes"]))
        with disk(seconds, node)(cluster), slowness.traced_slow_disk(member["pid"], seconds):
            began = time.monotonic()
            wait_until(lambda: without(node)({"partitions": observed.last.values()}), LIMIT)
            observed.wait_served()
            served = time.monotonic()
            let_time_pass(20, "the fault lasts")
            print("served after %.1f s; then rounds of at most %.1f s; at most %d configurations"
                  % (served - began, observed.longest_round(served),
                     observed.most_configurations()))
            assert served - began <= SERVED_SECONDS
            assert observed.most_configurations() <= CONFIGURATIONS_MAX


@pytest.mark.thorough
def test_the_operator_sets_a_node_aside(make_cluster, tmp_path):
    cluster = make_cluster(partitions=3)
    account = account_with_message(cluster, 1)
    ops(cluster, 1, "backup", "--to", tmp_path / "backup")
    done = node_command(cluster, 2, "set-aside", "--node", 1)
    assert done.returncode == 0 and "warning" not in done.stderr, done
    s = cluster.wait_until(is_learner(1), what="a learner")
    assert s["healthy"] and "node 1 is set aside by the operator" in screen(cluster)
    assert not any(n["arriving"] for n in cluster.admin(2).checked("GET", "/cluster/plan")["nodes"])
    assert cluster.admin(2).checked("GET", "/cluster/health")["nodes"][0]["holds"] == 3
    for words, why in ((["set-aside", "--node", 2], "node 1 is set aside"),
                       (["set-aside", "--undo"], "node 1 is set aside"),
                       (["set-aside", "--node", 9], "there is no node 9"),
                       (["drain", "--node", 2], "node 1 is slow or set aside")):
        done = node_command(cluster, 2, *words)
        assert done.returncode != 0 and why in done.stderr, done

    ops(cluster, 1, "backup", "--to", tmp_path / "backup", "--keep", "1s")
    assert [len(share.times()) for share in Vault(str(tmp_path / "backup")).shares()] == [2]

    versions = [p["version"] for p in s["partitions"]]
    cluster.pause(1)
    store_seconds(cluster, account, 2)
    cluster.resume(1)
    cluster.restart(1)
    store_seconds(cluster, account, 1)
    assert [p["version"] for p in cluster.wait_healthy()["partitions"]] == versions

    cluster.ops("stop", "--node", 2)
    store_seconds(cluster, account, 3)
    assert "changes still wait for node 1" in node_command(cluster, 1, "set-aside").stderr
    cluster.start(2)
    cluster.wait_until(lambda s: is_learner(1)(s) and s["healthy"], what="a learner again")
    assert node_command(cluster, 1, "set-aside", "--undo").returncode == 0
    cluster.wait_until(lambda s: all(len(p["followers"]) == 2 for p in s["partitions"]))


@pytest.mark.slow
def test_a_node_that_is_set_aside_returns_while_another_is_slow(make_cluster):
    cluster = make_cluster(partitions=3, env=slowness.environment())
    account = account_with_message(cluster, 3)
    assert node_command(cluster, 2, "set-aside").returncode == 0
    with disk(4)(cluster):
        s = cluster.wait_until(lambda s: is_learner(1)(s) and s["why"] == [DISK], LIMIT, "aside")
        assert store_seconds(cluster, account, 3) < 0.25
        let_time_pass(20, "the slow node would be promoted and removed again")
        assert [p["version"] for p in cluster.status()["partitions"]] == \
            [p["version"] for p in s["partitions"]]
    cluster.wait_until(is_learner(2), LIMIT, "set aside again")


@pytest.mark.slow
def test_a_node_that_is_set_aside_leads_around_a_bad_link():
    with cut_cluster(partitions=6) as cluster:
        cluster.admin(3).checked("POST", "/cluster/nodes/3", {"state": "aside"})
        cluster.wait_until(is_learner(3), what="aside")
        with Observed(cluster) as observed:
            cluster.net.cut(["node1"], ["node2"])
            cluster.wait_until(lambda s: all(p["leader"] == 3 for p in s["partitions"]),
                               SERVED_SECONDS, "led by node 3")
            observed.wait_served(SERVED_SECONDS)


@pytest.mark.slow
def test_a_node_that_lacks_partitions_fails_serving_while_a_peer_has_all():
    """Without etcd, the leader at the far end of a cut link cannot hand over."""
    with cut_cluster(5, partitions=10) as cluster:
        cluster.wait_spread()
        cluster.net.cut(["node%d" % node for node in cluster.ids()], ["etcd1"])
        cluster.net.cut(["node1"], ["node2"])
        began = time.monotonic()
        wait_until(lambda: b"some accounts are unavailable here" in
                   cluster.admin(1).request("GET", "/serving")[1], LIMIT, 0.5)
        assert time.monotonic() - began >= 30
        assert [serving(cluster, node) for node in (4, 5)] == [200, 200]
        cluster.net.mend()
        wait_until(lambda: serving(cluster, 1) == 200, LIMIT)
