"""Clusters of five nodes, in which no node holds every partition."""
import pytest

from lib.bitflips import run_script, scrub
from lib.erasure import append, bodies, fill_account, find, message, run_erase
from lib.imapc import Client
from lib.replicas import assert_identical
from lib.server import Server
from loads import Load


def holders(cluster):
    return [{p["leader"], *p["followers"]} for p in cluster.status()["partitions"]]


@pytest.mark.ci
def test_a_dead_leader_is_replaced(make_cluster, seed):
    cluster = make_cluster(5, partitions=2)
    with Load(cluster, 2, seed) as load:
        load.await_progress()
        leader = cluster.status()["partitions"][0]["leader"]
        cluster.kill(leader)
        load.await_progress()
    cluster.ops("remove", "--node", leader, "--lost")
    cluster.add()
    cluster.wait_healthy()
    assert any(6 in nodes for nodes in holders(cluster))
    assert all(len(nodes - {leader}) == 3 for nodes in holders(cluster))
    load.ledger.check(load.rng)
    load.large.check()


@pytest.mark.slow
def test_two_replicas_of_a_partition_are_replaced_under_load(make_cluster, seed):
    cluster = make_cluster(5, partitions=10, args="--loops 8")
    with Load(cluster, 10, seed) as load:
        for _ in range(2):
            load.await_progress()
            p = cluster.status()["partitions"][0]
            # The first replacement may already lead, and must survive.
            lost = next(node for node in (p["leader"], *p["followers"]) if node != 6)
            cluster.kill(lost)
            cluster.ops("remove", "--node", lost, "--lost")
            cluster.add()
        load.await_progress()
    assert set().union(*holders(cluster)) == set(cluster.ids()) > {6, 7}
    assert_identical(cluster)


@pytest.mark.slow
def test_two_nodes_die_at_the_same_moment(make_cluster, seed):
    cluster = make_cluster(5, partitions=10)
    with Load(cluster, 10, seed) as load:
        for _ in range(3):
            load.await_progress()
            for node in load.rng.sample(sorted(holders(cluster)[0]), 2):
                cluster.kill(node)
            cluster.heal()
        load.await_progress()
    assert_identical(cluster)


@pytest.mark.slow
def test_erasure_scrub_and_backup_cover_all_nodes(make_cluster, tmp_path):
    cluster = make_cluster(5, partitions=5)
    kept = {}
    while len(kept) < 5:
        account, partition = cluster.account_somewhere(kept)
        kept[partition] = account, message(account.name, 100_000)
        append(cluster.connect(1, account), kept[partition][1])
    joe = cluster.account()
    markers = fill_account(cluster.connect(1, joe))
    [outsider, *_] = [n for n in cluster.ids() if not find(cluster.data(n), markers)]
    cluster.admin(outsider).delete(joe.name)
    done = run_erase(cluster.admin(outsider), joe.name)
    assert done.returncode == 0, done.stderr
    assert not any(find(cluster.data(n), markers) for n in cluster.ids())
    assert len(scrub(cluster.admin(outsider), "--now")[1]) == 5

    for n in cluster.ids():
        code, text, _ = run_script("backup", "--admin", cluster.nodes[n]["admin"], "--to",
                                   tmp_path / "backup")
        assert code == 0, text
    server = Server()
    try:
        code, text, _ = run_script("restore", "--from", tmp_path / "backup", "--to", server.data)
        assert code == 0, text
        server.start()
        for account, mail in kept.values():
            with Client(server.host, server.ports["imap"]) as c:
                c.login(account.name, account.password)
                assert bodies(c) == [mail]
    finally:
        server.remove()
