"""A body that all replicas have lost is healed on each of them, also if the leader dies midway."""
import random
from concurrent.futures import ThreadPoolExecutor

from bitflips import LARGE, SMALL, flip_in_mail, scrub
from test_backup_of_one import ops
from test_scrub import assert_repaired, stored
from waiting import wait_until


def heals(cluster, node):
    return cluster.admin(node).metrics()['tidemark_ops_total{op="HealChunk"}']


def test_healing_reaches_all_replicas_and_survives_the_leader(make_cluster, tmp_path):
    cluster = make_cluster(partitions=2)
    account, mails = stored(cluster, random.Random(1), [20 * LARGE, SMALL])
    ops(cluster, 1, "backup", "--to", tmp_path / "vault")
    cluster.close_clients()
    for n in cluster.ids():
        flip_in_mail(cluster.data(n), "bulk/*.bulk", mails[0])
        flip_in_mail(cluster.data(n), "state/*.blob", mails[1])
    scrub(cluster.admin(1), "--now", code=3)
    assert account.name + ": folder INBOX, UID 1:2" in ops(
        cluster, 1, "backup", "--to", tmp_path / "vault", code=1)
    leader = cluster.owner(account.name)
    other = cluster.others(leader)[0]
    with ThreadPoolExecutor() as pool:
        restore = pool.submit(ops, cluster, other, "restore", account.name, "--heal", "--from",
                              tmp_path / "vault", "--server", cluster.nodes[other]["imap"])
        wait_until(lambda: restore.done() or heals(cluster, leader) > 0, 120, step=0.01)
        cluster.kill(leader)
        assert restore.result()["healed"] == 2
    cluster.start(leader)
    cluster.wait_healthy()
    assert_repaired(cluster, [(account, mails)])
