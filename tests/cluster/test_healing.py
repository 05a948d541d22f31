"""A body that all replicas have lost is healed on each of them, also if the leader dies midway."""
import random
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.bitflips import LARGE, flip_in_mail
from lib.waiting import wait_until
from node_commands import ops
from repairs import assert_repaired, reports, stored


def heals(cluster, node):
    return cluster.admin(node).metrics()['tidemark_ops_total{op="HealChunk"}']


@pytest.mark.ci
def test_healing_reaches_all_replicas_and_survives_the_leader(make_cluster, tmp_path, monkeypatch):
    monkeypatch.setenv("TIDEMARK_BULK_FILE_BYTES", "8000000")  # the sweep leaves the file alone
    monkeypatch.setenv("TIDEMARK_COMPRESS_SECONDS", "86400")
    cluster, vault = make_cluster(partitions=2), tmp_path / "vault"
    account, mails = stored(cluster, random.Random(1), [20 * LARGE])
    ops(cluster, 1, "backup", "--to", vault)
    for n in cluster.ids():
        flip_in_mail(cluster.data(n), "bulk/*.bulk", mails[0])
    said = ops(cluster, 2, "backup", "--to", vault, code=1)
    assert account.name + ": folder INBOX, UID 1" in said
    leader = cluster.owner(account.name)
    other = cluster.others(leader)[0]
    with ThreadPoolExecutor() as pool:
        restore = pool.submit(ops, cluster, other, "restore", account.name, "--heal", "--from",
                              vault, "--server", cluster.nodes[other]["imap"])
        wait_until(lambda: restore.done() or heals(cluster, leader) > 0)
        cluster.kill(leader)
        assert restore.result()["healed"] == 1
    cluster.start(leader)
    wait_until(lambda: len(reports(cluster, other)) == 3, step=0.5)
    assert_repaired(cluster, [(account, mails)])
