"""What an operator does to a cluster, while it is in use."""
import os
import random
import shutil
import signal
import subprocess
import threading
import time

import pytest

from accidents import ETCD_RESET, wait_for_etcd_health
from lib.bitflips import append_all, random_mail
from lib.clusters import ROOT, Cluster, OpsError
from lib.imapc import Lit
from lib.mails import simple_mail
from lib.returning_client import ReturningClient
from lib.server import with_hooks
from lib.waiting import let_time_pass, wait_until
from loads import Tally, subjects
from tidemark import cluster_wait

HAND_OVER_LIMIT = 15.0  # seconds; on a busy machine. The target of an idle one is 0.1


def test_a_node_restarts_and_a_session_elsewhere_hardly_notices(cluster):
    a = cluster.account()
    x, y = cluster.others(a.owner)
    t = Tally(cluster.connect(x, a))
    cluster.restart(a.owner)
    t.end()
    assert t.longest < HAND_OVER_LIMIT, t.longest
    assert cluster.wait_healthy()["healthy"]
    for n in cluster.ids():
        assert subjects(cluster.connect(n, a, select="INBOX")) == t.done


def test_a_restart_that_would_leave_too_few_is_refused(cluster):
    cluster.kill(3)
    cluster.wait_until(lambda s: all(len(p["followers"]) == 1 for p in s["partitions"]))
    with pytest.raises(OpsError, match="cannot be restarted now"):
        cluster.ops("restart", "--node", 1)


@pytest.mark.slow
def test_without_etcd_nothing_is_begun(cluster):
    """Each verb says at once what to do, and nobody notices anything."""
    a = cluster.account()
    t = Tally(cluster.connect(cluster.others(a.owner)[0], a))
    pids = {i: n["pid"] for i, n in cluster.nodes.items()}
    cluster.ops("kill", "--etcd", 1)
    for verb in (["restart", "--node", a.owner], ["restart", "--rolling"], ["add"],
                 ["drain", "--node", 2], ["rotate-key"], ["finalize"]):
        with pytest.raises(OpsError, match="etcd is not responding.*ops/cluster start"):
            cluster.ops(*verb, limit=30)
    cluster.ops("start", "--etcd", 1)
    t.end()
    assert t.longest < HAND_OVER_LIMIT, t.longest
    cluster.wait_healthy()
    assert {i: n["pid"] for i, n in cluster.nodes.items()} == pids


@pytest.mark.ci
def test_the_key_is_changed_while_a_node_stands_still(cluster):
    """It is asked again when it goes on."""
    cluster.pause(3)
    resume = threading.Timer(2, cluster.resume, [3])
    resume.start()
    cluster.ops("rotate-key")
    resume.join()
    cluster.wait_healthy()


def test_tls_tickets_work_on_every_node_until_the_key_is_changed(cluster: Cluster) -> None:
    client = ReturningClient()
    ports = [cluster.port(n, "imaps") for n in (1, 2, 3)]
    assert [client.resumes(port) for port in ports] == [False, True, True]
    cluster.ops("rotate-key")
    assert [client.resumes(port) for port in ports] == [False, True, True]


def test_the_key_is_changed_under_load(cluster):
    a = cluster.account()
    t = Tally(cluster.connect(cluster.others(a.owner)[0], a))
    before = cluster.admin(1).checked("GET", "/cluster")["key"]
    cluster.ops("rotate-key")
    t.end()
    assert t.longest < HAND_OVER_LIMIT
    for n in cluster.ids():
        said = cluster.admin(n).checked("GET", "/cluster")
        assert (said["key"], said["keys"]) == (before + 1, 1)
    cluster.wait_healthy()


@pytest.mark.slow
def test_more_log_is_retained_only_while_a_replica_is_absent(make_cluster):
    def retained_bytes() -> float:
        return cluster.admin(1).metrics()["tidemark_log_retained_bytes"]
    cluster = make_cluster(partitions=32, env={  # A partition usually retains 8 MiB.
        "TIDEMARK_UNFLUSHED_SECONDS": "1", "TIDEMARK_BULK_FILE_BYTES": "1000000"})
    a = cluster.account(owner=1)
    cluster.ops("stop", "--node", 3)
    append_all(cluster.connect(1, a), [random_mail(random, 1000000) for _ in range(24)])
    for node in 1, 2:
        wait_until(lambda: cluster.admin(node).metrics()["tidemark_log_unflushed_bytes"] < 10000)
    let_time_pass(2, "a partition truncates its log several times a second")
    assert retained_bytes() > 20000000
    cluster.start(3)
    cluster.wait_healthy()
    assert "snapshot received" not in cluster.log(3)
    wait_until(lambda: retained_bytes() < 12000000, step=0.2)


@pytest.mark.slow
def test_a_restarted_follower_retains_the_log_for_an_absent_replica(make_cluster):
    """The machine has been up for longer than the log is retained."""
    seconds = max(int(time.clock_gettime(time.CLOCK_BOOTTIME)), 300)
    cluster = make_cluster(partitions=32, env={
        "TIDEMARK_UNFLUSHED_SECONDS": "1", "TIDEMARK_BULK_FILE_BYTES": "1000000",
        "TIDEMARK_ABSENT_REPLICA_SECONDS": str(seconds)})
    a = cluster.account(owner=1)
    cluster.ops("stop", "--node", 3)
    append_all(cluster.connect(1, a), [random_mail(random, 1000)])
    cluster.kill(2)
    cluster.start(2)
    append_all(cluster.connect(1, a), [random_mail(random, 1000000) for _ in range(24)])
    wait_until(lambda: cluster.admin(2).metrics()["tidemark_log_unflushed_bytes"] < 10000)
    let_time_pass(2, "a partition truncates its log several times a second")
    assert cluster.admin(2).metrics()["tidemark_log_retained_bytes"] > 20000000


@pytest.mark.slow
def test_a_node_warns_once_when_the_log_for_an_absent_one_is_dropped(make_cluster):
    if not with_hooks():
        pytest.skip("the binary has no adjustable bounds")
    warning = "retained-log is exceeded; an absent node"
    cluster = make_cluster(partitions=1, env={"TIDEMARK_RETAINED_LOG_BYTES": "300000",
                                              "TIDEMARK_UNFLUSHED_SECONDS": "1"})
    a = cluster.account()
    c = cluster.connect(a.owner, a)

    def exceed_budget():
        append_all(c, [random_mail(random, 25000) for _ in range(20)])
        admin = cluster.admin(a.owner)
        wait_until(lambda: admin.metrics()["tidemark_log_retained_bytes"] < 400000, step=0.2)
    exceed_budget()
    assert warning not in cluster.log(a.owner)
    cluster.ops("stop", "--node", cluster.others(a.owner)[0])
    exceed_budget()
    cluster.wait_for_log(a.owner, lambda log: warning in log)
    exceed_budget()
    assert cluster.log(a.owner).count(warning) == 1


@pytest.mark.ci
def test_down_and_up_again(cluster):
    a = cluster.account()
    c = cluster.connect(1, a)
    c.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
    cluster.ops("stop", "--node", 3)
    c.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
    before = cluster.status()["partitions"]
    logs = {n: len(cluster.log(n)) for n in cluster.ids()}
    cluster.ops("down")
    assert all(p["state"] == "down" for p in cluster.status()["nodes"])
    cluster.ops("up", "--nodes", 3)
    # They all stopped at once, and did not hand everything to each other in circles meanwhile.
    for p, now in zip(before, cluster.status()["partitions"]):
        assert now["version"] < p["version"] + 20, (p, now)
    # What the first one missed is still in the logs of the others: no need for a copy of all.
    cluster.wait_healthy()
    assert not [n for n in cluster.ids() if "sending snapshot" in cluster.log(n)[logs[n]:]]
    assert cluster.connect(3, a).okay("SELECT INBOX").one("EXISTS").number == 2


@pytest.mark.slow
def test_after_a_stop_of_all_any_two_can_go_on(make_cluster, monkeypatch):
    """Though one is enough: none was left out while all were stopping."""
    monkeypatch.setenv("MIN_INSYNC", "1")
    cluster = make_cluster()
    for _ in range(3):
        cluster.ops("down")
        cluster.ops("start", "--etcd", 1)
        starting = [threading.Thread(target=cluster.start, args=[n]) for n in (2, 3)]
        for t in starting:
            t.start()
        for t in starting:
            t.join()
        cluster.wait_until(lambda s: all(p["leader"] in (2, 3) for p in s["partitions"]),
                           what="led without node 1")
        cluster.start(1)
        cluster.wait_healthy()


@pytest.mark.slow
def test_nodes_come_and_go_under_load(make_cluster):
    cluster = make_cluster()
    a = cluster.account(owner=2)
    t = Tally(cluster.connect(1, a))
    assert cluster.ops("add") == "4"
    leads = [sum(p["leader"] == n for p in cluster.status()["partitions"]) for n in cluster.ids()]
    assert max(leads) - min(leads) <= 1, leads
    cluster.ops("drain", "--node", 2)
    cluster.ops("remove", "--node", 2)
    t.end()
    assert t.longest < HAND_OVER_LIMIT, t.longest
    assert cluster.ids() == [1, 3, 4]
    for n in cluster.ids():
        assert subjects(cluster.connect(n, a, select="INBOX")) == t.done
    cluster.kill(4)
    cluster.ops("remove", "--node", 4, "--lost")
    assert cluster.ids() == [1, 3] and cluster.wait_healthy()["healthy"]


@pytest.mark.slow
@pytest.mark.parametrize("sign", ["node4/tidemarkd.yaml", "node4/mail/node", "node4/pid"])
def test_an_add_that_is_killed_and_repeated_adds_one_node(make_cluster, sign):
    """However far it had come."""
    cluster = make_cluster()
    adding = subprocess.Popen([os.path.join(ROOT, "ops", "cluster"), "add", "--dir", cluster.dir],
                              env=cluster.env, start_new_session=True, stdin=subprocess.DEVNULL,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    while not os.path.exists(os.path.join(cluster.dir, sign)):
        assert adding.poll() is None
        time.sleep(0.005)
    os.killpg(adding.pid, signal.SIGKILL)
    adding.wait()
    assert cluster.add() == 4 and cluster.ids() == [1, 2, 3, 4]
    cluster.wait_healthy()
    assert cluster.add() == 5  # now it is another one


@pytest.mark.slow
def test_etcd_loses_everything(make_cluster):
    cluster = make_cluster()
    a = cluster.account(owner=1)
    t = Tally(cluster.connect(2, a))
    cluster.etcd_signal(1, signal.SIGKILL)
    cluster.wait_until(lambda s: s["etcd"][0]["state"] == "down", what="killed")
    shutil.rmtree(os.path.join(cluster.dir, "etcd", "1", "data"))
    cluster.ops("start", "--etcd", 1)
    wait_for_etcd_health(cluster, ETCD_RESET)
    cluster.ops("recover")
    t.end()
    assert t.longest < HAND_OVER_LIMIT, t.longest
    s = cluster.wait_healthy()
    assert all(p["version"] > 1000 for p in s["partitions"])
    cluster.ops("finalize")  # what is known of the new rows is written, too
    cluster.kill(1)
    c = cluster.connect(3, a, select="INBOX")
    assert subjects(c) == t.done
    cluster.ops("remove", "--node", 1, "--lost")


def test_the_owner_is_lost_and_removed_at_once(make_cluster):
    """Before anybody has missed it: what it led is taken over all the same."""
    cluster = make_cluster()
    a = cluster.account()
    t = Tally(cluster.connect(cluster.others(a.owner)[0], a))
    cluster.kill(a.owner)
    cluster.ops("remove", "--node", a.owner, "--lost")
    cluster.wait_until(lambda s: all(p["state"] == "leading" for p in s["partitions"]),
                       what="led by who is left")
    t.end()
    for n in cluster.ids():
        assert subjects(cluster.connect(n, a, select="INBOX")) == t.done


def test_a_leader_that_is_just_taking_over_does_not_prevent_a_restart(says):
    def look():
        partition = {"id": 0, "leader": 1, "followers": [2], "role": "leader",
                     "state": states.pop()}
        return {"nodes": [{"id": 1, "admin": says({"node": 1, "partitions": [partition]})}]}
    states = ["leading", "claiming"]
    assert cluster_wait.why_not(look, 0, "spare:2") == "" and not states
