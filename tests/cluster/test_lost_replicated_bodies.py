"""A body that all replicas have lost blocks no snapshot, erasure or repair, and a missing file of
bulk/ is repaired from the other replicas."""
import os
import random
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.bitflips import (KINDS, LARGE, SMALL, append_all, files, flip_in_mail, random_mail,
                          write_to_files)
from lib.erasure import find, marker, message, run_erase
from lib.lost_bodies import (LIMIT_SECONDS, SMALL_FILES, assert_served, erase, named, reports,
                             scrub_now)
from lib.server import with_hooks
from lib.waiting import wait_until

pytestmark = pytest.mark.ci


@pytest.fixture
def stored(make_cluster, monkeypatch):
    """Returns a function that makes a cluster with one partition and truncated logs. The account
    joe has a body in a blob file, two in bulk/, and one more in the blob file."""
    def make(**options):
        for name, value in SMALL_FILES.items():
            monkeypatch.setenv(name, value)
        cluster = make_cluster(partitions=1, **options)
        cluster.joe, cluster.ann = cluster.account(), cluster.account()
        cluster.mails = [random_mail(random.Random(i), size)
                         for i, size in enumerate((SMALL, LARGE, LARGE, SMALL))]
        cluster.markers = {"ann": marker()}
        append_all(cluster.connect(1, cluster.joe), cluster.mails)
        append_all(cluster.connect(1, cluster.ann), [message(cluster.markers["ann"], LARGE)])
        erase(cluster.admin(1), cluster.account().name)
        return cluster
    return make


def stop(cluster, nodes):
    cluster.close_clients()
    for n in nodes:
        cluster.ops("stop", "--node", n)


def remove_follower(cluster):
    """Returns the remaining nodes."""
    gone = cluster.others(cluster.owner(cluster.joe.name))[0]
    kept = cluster.others(gone)
    cluster.kill(gone)
    cluster.ops("remove", "--node", gone, "--lost")
    return kept


def append_one(cluster, node):
    cluster.mails.append(random_mail(random.Random(len(cluster.mails)), LARGE))
    append_all(cluster.connect(node, cluster.joe), cluster.mails[-1:])


def erase_ann(cluster, nodes):
    erase(cluster.admin(nodes[0]), cluster.ann.name)
    assert [find(cluster.data(n), cluster.markers) for n in nodes] == [{}] * len(nodes)


def await_named(cluster, node, uids):
    expected = [[(cluster.joe.name, "INBOX", uid) for uid in uids]] * 3
    wait_until(lambda: [named(r) for r in reports(cluster.admin(node))] == expected, LIMIT_SECONDS)
    assert_served(cluster.connect(node, cluster.joe), cluster.mails, uids)


def await_members(cluster, count, without):
    cluster.wait_until(lambda s: any(
        len(members := {p["leader"], *p["followers"]}) == count and without not in members
        for p in s["partitions"]))


def test_bodies_that_all_replicas_have_lost_stop_nothing_else(stored):
    cluster = stored()
    leader = cluster.owner(cluster.joe.name)
    [path] = files(cluster.data(leader), "bulk/*")
    with open(path, "rb") as f:
        intact = f.read()
    for n in cluster.ids():
        flip_in_mail(cluster.data(n), "state/*.blob", cluster.mails[0])
        flip_in_mail(cluster.data(n), "bulk/*", cluster.mails[1])
    flip_in_mail(cluster.data(leader), "bulk/*", cluster.mails[2])
    flip_in_mail(cluster.data(leader), "state/*.blob", cluster.mails[3])
    nodes = remove_follower(cluster) + [cluster.add()]
    cluster.wait_until(lambda s: len(s["partitions"][0]["followers"]) == 2)
    append_one(cluster, leader)
    erase_ann(cluster, nodes)
    found = scrub_now(cluster.admin(leader), 3)
    assert [[d["directory"] for d in r["damage"]] for r in found] == [["bulk"] * 2] * 3
    await_named(cluster, leader, [1, 2])
    assert not any("partition stopped" in cluster.log(n) for n in nodes)
    with open(path, "wb") as f:
        f.write(intact)
    await_named(cluster, leader, [1])


def test_a_former_replica_hands_over_the_only_copy_before_it_drops_it(stored):
    """The other replicas know that they have lost UID 2, but have not noticed the rest."""
    cluster = stored(nodes=4, options=["replace-after: 5s"], args="--collect-after 1")
    for _ in range(2):  # so that the leader needs several steps to read the partition
        append_all(cluster.connect(1, cluster.ann), [message(marker(), 15 * LARGE)])
    [p] = cluster.wait_healthy()["partitions"]
    leader, (former, follower) = p["leader"], p["followers"]
    dropped = cluster.log(former).count("surplus replica deleted")
    for n in leader, follower:
        flip_in_mail(cluster.data(n), "bulk/*", cluster.mails[1])
    cluster.kill(former)
    await_members(cluster, 3, without=former)
    assert_served(cluster.connect(leader, cluster.joe), cluster.mails, [2])
    stop(cluster, [follower])  # The next configuration no longer names the former replica.
    await_members(cluster, 2, without=follower)
    cluster.start(follower)
    await_members(cluster, 3, without=former)
    for n in cluster.others(former):
        write_to_files(cluster.admin(n))
        flip_in_mail(cluster.data(n), "bulk/*", cluster.mails[2])
    cluster.start(former)
    cluster.wait_for_log(former, lambda log: log.count("surplus replica deleted") > dropped,
                         LIMIT_SECONDS, "dropped")
    assert_served(cluster.connect(leader, cluster.joe), cluster.mails)


def test_a_chunk_that_all_logs_have_lost_costs_only_its_message(make_cluster):
    cluster = make_cluster(partitions=1)
    cluster.joe, cluster.mails = cluster.account(), []
    for _ in range(3):
        append_one(cluster, 1)
    for n in cluster.ids():
        cluster.pause(n)
    for n in cluster.ids():
        cluster.kill(n)
        flip_in_mail(cluster.data(n), "bulk/*", cluster.mails[0])
    for n in cluster.ids():
        cluster.start(n)
    cluster.wait_healthy()
    append_one(cluster, 1)
    await_named(cluster, 1, [1])


def test_a_missing_file_is_repaired_without_touching_newer_mail(stored):
    cluster = stored()
    stop(cluster, [2])
    [path] = files(cluster.data(2), "bulk/*")
    os.remove(path)
    append_one(cluster, 1)
    cluster.start(2)
    cluster.wait_healthy()
    wait_until(lambda: (r := reports(cluster.admin(2))[0])["repaired"] and not r["damage"])
    found = [r["found"] for r in scrub_now(cluster.admin(2), 3)]
    assert [r["found"] for r in scrub_now(cluster.admin(2), 3)] == found
    erase_ann(cluster, cluster.ids())
    write_to_files(cluster.admin(2))
    for mail in cluster.mails:
        assert any(mail[-60:-30] in open(name, "rb").read() for kind in KINDS[1:]
                   for name in files(cluster.data(2), "copy/" + kind))


@pytest.mark.slow
def test_a_returning_replica_brings_the_only_copy_back(stored):
    cluster = stored()
    stop(cluster, [3])
    for n in 1, 2:
        flip_in_mail(cluster.data(n), "bulk/*", cluster.mails[1])
    append_one(cluster, 1)
    cluster.admin(1).delete(cluster.ann.name)
    run_erase(cluster.admin(1), cluster.ann.name)  # so that node 3 needs a snapshot
    wait_until(lambda: cluster.admin(1).request("POST", "/scrub", {})[0] < 300)
    assert [r["affected_count"] for r in scrub_now(cluster.admin(1))] == [1, 1]
    cluster.start(3)
    cluster.wait_healthy()
    await_named(cluster, 1, [])
    assert "snapshot received" in cluster.log(3)


@pytest.mark.slow
def test_before_finalize_a_lost_body_delays_only_the_snapshot(stored, monkeypatch):
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    monkeypatch.setenv("TIDEMARK_PROTOCOL", "8")
    cluster = stored()
    del cluster.env["TIDEMARK_PROTOCOL"]
    for n in cluster.ids():
        stop(cluster, [n])
        flip_in_mail(cluster.data(n), "bulk/*", cluster.mails[1])
        cluster.start(n)
        cluster.wait_healthy()
    nodes = remove_follower(cluster)
    with ThreadPoolExecutor() as pool:
        adding = pool.submit(cluster.add)
        wait_until(lambda: any("before the upgrade is finalized" in cluster.log(n) for n in nodes),
                   LIMIT_SECONDS)
        append_one(cluster, nodes[0])
        assert not any("partition stopped" in cluster.log(n) for n in nodes)
        cluster.admin(nodes[0]).checked("POST", "/cluster/finalize")
        adding.result()
    cluster.wait_until(lambda s: len(s["partitions"][0]["followers"]) == 2)
    await_named(cluster, nodes[0], [2])
