"""Packing in a cluster: through failovers, with a replica that cannot reach the store, and
during an upgrade."""
import os
import random
from concurrent.futures import ThreadPoolExecutor

import pytest

from accidents import mounted
from lib.bitflips import LARGE, SMALL, append_all, bodies, random_mail, run_script, write_to_files
from lib.cold_commands import health_problems, wait_packed
from lib.cold_stores import S3Mock, cold_section, file_store, pack_objects
from lib.packing import HEARTBEAT_BYTES, ROUNDS, packs, reasons, set_section, total
from lib.replicas import assert_identical
from lib.waiting import wait_until


@pytest.mark.slow
def test_repacking_and_recalling_survive_failovers(make_cluster, tmp_path):
    with S3Mock(tmp_path) as mock:
        def section(**store):
            return cold_section({"main": mock.store | store}, test=ROUNDS, cache=0, keep="2d",
                                timeout="1m")

        def kill_leader_during(method):
            leader = cluster.owner(account.name)
            mock.fail("stall", [method])
            wait_until(lambda: mock.in_flight)
            cluster.kill(leader)
            append_all(cluster.connect(cluster.others(leader)[0], account), mails[:1])
            mails.append(mails[0])
            mock.fail(None)
            cluster.start(leader)
            cluster.wait_healthy()

        cluster = make_cluster(partitions=1, args="--collect-after 1")
        account, deleted = cluster.account(), cluster.account()
        mails = [random_mail(random, size) for size in (SMALL, LARGE, 3 * LARGE) * 3]
        append_all(cluster.connect(1, account), mails)
        append_all(cluster.connect(1, deleted), mails * 2)
        for node in cluster.ids():
            set_section(cluster, node, section())
        wait_packed(cluster.admin(1), mails * 3)
        first = packs(mock)
        cluster.admin(1).delete(deleted.name)
        kill_leader_during("PUT")
        wait_until(lambda: not first & packs(mock))
        assert bodies(cluster.connect(1, account)) == mails

        mock.latency = 0.2
        for node in cluster.ids():
            set_section(cluster, node, section(drain=True))
        kill_leader_during("GET")
        mock.latency = 0
        wait_until(lambda: not pack_objects(mock))
        assert bodies(cluster.connect(2, account)) == mails
        assert_identical(cluster)


@pytest.mark.slow
def test_nothing_is_packed_until_every_replica_can_read(make_cluster, tmp_path):
    cluster = make_cluster(partitions=1)
    account, mails = cluster.account(), [random_mail(random, size) for size in (SMALL, LARGE)]
    append_all(cluster.connect(1, account), mails)
    leader = cluster.owner(account.name)
    admin, odd = cluster.admin(leader), cluster.others(leader)[0]
    shared, private = (cold_section({"main": file_store(tmp_path / name)}, test=ROUNDS)
                       for name in ("shared", "private"))
    for node in cluster.others(odd):
        set_section(cluster, node, shared)
    for section, reason in ("", "the store is not in its configuration"), (private, ""):
        set_section(cluster, odd, section)
        wait_until(lambda: "node %d cannot read store main: %s" % (odd, reason) in
                   (paused := reasons(admin, "packing_paused")) and
                   bool(reason) == ("configuration" in paused))
        assert total(admin, "due_bodies") == 2
        assert all(path.stat().st_size == HEARTBEAT_BYTES
                   for path in tmp_path.glob("shared/*/*/" + "?" * 32))
    set_section(cluster, odd, shared)
    wait_packed(admin, mails)
    assert bodies(cluster.connect(odd, account)) == mails
    assert_identical(cluster)


@pytest.mark.slow
def test_nothing_is_packed_until_the_learner_can_read(make_cluster, monkeypatch, tmp_path):
    def learner():
        return cluster.status()["partitions"][0]["learner"]

    def set_members(**options):
        for node in 1, 2:
            set_section(cluster, node, cold_section({"main": shared}, test=ROUNDS, **options))

    monkeypatch.setenv("MIN_INSYNC", "1")
    cluster = make_cluster(nodes=2, partitions=1, options=["snapshot-bandwidth: 64K"])
    shared, private = (file_store(tmp_path / name) for name in ("shared", "private"))
    account, mails = cluster.account(), [random_mail(random, 12 << 20)]  # three minutes to copy
    append_all(cluster.connect(1, account), mails)
    admin = cluster.admin(cluster.owner(account.name))
    write_to_files(admin)
    set_members(**{"read-only": True})
    cluster.env["NODE_OPTIONS"] = cold_section({"main": private}, test=ROUNDS)
    with ThreadPoolExecutor() as pool:
        adding = pool.submit(cluster.ops, "add")
        wait_until(lambda: learner() == 3)
        set_members()
        wait_until(lambda: total(admin, "live_packs") or
                   "node 3 cannot read store main" in reasons(admin, "packing_paused"))
        assert (learner(), total(admin, "live_packs"), total(admin, "due_bodies")) == (3, 0, 1)
        cluster.ops("status")  # for the process id of the new node
        set_section(cluster, 3, cold_section({"main": shared}, test=ROUNDS))
        wait_packed(admin, mails)
        assert learner() == 3
        del cluster.env["NODE_OPTIONS"]
        cluster.kill(3)
        cluster.start(3)  # The next snapshot is small.
        adding.result()
    assert bodies(cluster.connect(3, account)) == mails
    assert_identical(cluster)


@pytest.mark.slow
def test_packing_waits_for_a_replica_that_may_only_be_restarting(make_cluster, tmp_path):
    cluster = make_cluster(partitions=1)
    account, mails = cluster.account(), [random_mail(random, SMALL)]
    leader = cluster.owner(account.name)
    admin, absent = cluster.admin(leader), cluster.others(leader)[0]
    section = cold_section({"main": file_store(tmp_path)}, test=ROUNDS | {"min-age": "5s"})
    append_all(cluster.connect(leader, account), mails)
    for node in cluster.others(absent):
        set_section(cluster, node, section)
    wait_until(lambda: "not in its configuration" in reasons(admin, "packing_paused"))
    cluster.kill(absent)
    wait_until(lambda: "the node is absent" in reasons(admin, "packing_paused"))
    wait_packed(admin, mails)


@pytest.mark.slow
def test_nothing_is_packed_before_the_upgrade_is_finalized(make_cluster, monkeypatch, tmp_path):
    with S3Mock(tmp_path) as mock:
        monkeypatch.setenv("NODE_OPTIONS", cold_section({"main": mock.store}, test=ROUNDS))
        monkeypatch.setenv("TIDEMARK_PROTOCOL", "7")
        cluster = make_cluster(partitions=1)
        account, mails = cluster.account(), [random_mail(random, SMALL)]
        append_all(cluster.connect(1, account), mails)
        del cluster.env["TIDEMARK_PROTOCOL"]
        for node in cluster.ids():
            cluster.restart(node)
            cluster.wait_healthy()
            wait_until(lambda: "not finalized" in reasons(
                cluster.admin(cluster.owner(account.name)), "packing_paused"))
            assert not mock.requests["PUT"]
        cluster.ops("finalize")
        wait_packed(cluster.admin(1), mails)
        assert packs(mock) and bodies(cluster.connect(2, account)) == mails


@pytest.mark.slow
def test_a_new_node_inherits_the_store_and_one_without_it_is_reported(make_cluster, tmp_path):
    cluster = make_cluster(partitions=1)
    account, mails = cluster.account(), [random_mail(random, SMALL)]
    append_all(cluster.connect(1, account), mails)
    for node in cluster.ids():
        set_section(cluster, node, cold_section({"main": file_store(tmp_path)}, test=ROUNDS))
    wait_packed(cluster.admin(1), mails)
    added = cluster.add()
    assert cluster.admin(added).metrics()['tidemark_cold_store_failing{store="main"}'] == 0

    odd = cluster.others(cluster.owner(account.name))[0]
    set_section(cluster, odd, "")
    problem = "node %d: object store main is not configured" % odd
    wait_until(lambda: problem in health_problems(cluster.admin(added)))
    assert problem in run_script("cluster", "status", "--dir", cluster.dir)[1]


@pytest.mark.slow
def test_draining_waits_for_disk_space(make_cluster, tmp_path):
    cluster = mounted(make_cluster, partitions=1, small_disks=(1, 2, 3), disk_bytes=1 << 30)
    store = file_store(tmp_path / "store")
    account, mails = cluster.account(), [random_mail(random, 3 << 20) for _ in range(4)]
    append_all(cluster.connect(1, account), mails)
    for node in cluster.ids():
        set_section(cluster, node, cold_section({"main": store}, test=ROUNDS, cache=0))
    wait_packed(cluster.admin(1), mails)

    def keep_full():  # the nodes keep freeing the space of the packed bodies
        for disk in cluster.disks.values():
            disk.narrow(1 << 20)
        return "nearly full" in reasons(cluster.admin(1), "packing_paused")
    keep_full()
    for node in cluster.ids():
        set_section(cluster, node,
                    cold_section({"main": store | {"drain": True}}, test=ROUNDS, cache=0))
    wait_until(keep_full)
    assert bodies(cluster.connect(2, account)) == mails
    for disk in cluster.disks.values():
        disk.widen()
    cluster.wait_healthy()
    wait_until(lambda: total(cluster.admin(1), "partitions") == 1 and
               total(cluster.admin(1), "dead_bytes") > sum(map(len, mails)) // 2 and
               total(cluster.admin(1), "live_bytes") == 0)
    os.rename(tmp_path / "store", tmp_path / "removed")
    assert bodies(cluster.connect(3, account)) == mails
    assert_identical(cluster)
