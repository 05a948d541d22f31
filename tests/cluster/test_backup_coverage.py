"""Backups are judged by the partitions of which they have a current replica."""
import dataclasses
import os
import random
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from lib import imapc
from lib.backups import next_second
from lib.bitflips import append_all, random_mail
from lib.clusters import ROOT, Account, Cluster
from lib.cold_stores import cold_section, file_store
from lib.mails import simple_mail
from lib.server import Server
from lib.waiting import wait_until
from node_commands import ops, run_on
from tidemark.backup.coverage import save_lacking
from tidemark.backup.vault import Vault

pytestmark = pytest.mark.ci

INSTALLED = {"RUNTIME_DIRECTORY": "/nonexistent"}  # A trial server does not check its backups.


def backups_seen(cluster: Cluster, node: int) -> Any:
    return cluster.admin(node).checked("GET", "/cluster/health")["backups"]


def expunge_all(c: imapc.Client) -> None:
    c.select()
    c.okay("STORE 1:* +FLAGS (\\Deleted)")
    c.okay("EXPUNGE")


def messages_after_full_restore(cluster: Cluster, vault: Path, account: Account) -> int:
    alone = Server()
    try:
        assert ops(cluster, 1, "restore", "--to", alone.data, "--from", vault)["nodes"] == 1
        alone.start()
        with imapc.Client(alone.host, alone.ports["imap"]) as c:
            c.login(account.name, account.password)
            return int(c.select().one("EXISTS").number)
    finally:
        alone.remove()


@pytest.mark.slow
def test_the_backup_of_a_learner_does_not_restore_the_cluster(
        make_cluster: Callable[..., Cluster], tmp_path: Path) -> None:
    vault, data = tmp_path / "backup", tmp_path / "data"
    # With an object store, an empty learner always gets a snapshot.
    (tmp_path / "cold.yaml").write_text(
        cold_section({"main": file_store(tmp_path / "store")}, after="30d"))
    cluster = make_cluster(nodes=2, partitions=1, options=["snapshot-bandwidth: 64K"],
                           cold=tmp_path / "cold.yaml")
    mail = random_mail(random.Random(1), 12 << 20)  # two minutes to copy
    append_all(cluster.connect(1, cluster.account()), [mail])
    with subprocess.Popen([os.path.join(ROOT, "ops", "cluster"), "add", "--dir", cluster.dir],
                          env=cluster.env) as adding:
        try:
            wait_until(lambda: cluster.status()["partitions"][0]["learner"] == 3)
            cluster.ops("status")  # for the ports of the new node
            ops(cluster, 3, "backup", "--to", vault)
            assert cluster.status()["partitions"][0]["learner"] == 3
            assert backups_seen(cluster, 3)["lacking"] == [0]
        finally:
            adding.terminate()
    restore = "restore", "--to", data, "--from", vault
    assert "1 of 1 partitions (0)" in ops(cluster, 3, *restore, code=1)
    assert not data.exists()
    assert "the restore is incomplete" in ops(cluster, 3, *restore, "--incomplete", code=1)


def test_status_names_the_partitions_without_a_backup(make_cluster: Callable[..., Cluster],
                                                      tmp_path: Path) -> None:
    def warnings(node: int) -> list[str]:
        return [line.strip() for line in run_on(cluster, node, "status").stderr.splitlines()
                if "warning" in line and "backup" in line]

    cluster = make_cluster(partitions=6, options=["copies: 2"], env=INSTALLED)
    cluster.wait_spread()
    warning, = warnings(2)
    assert "6 of 6 partitions have no recent backup (0-5)" in warning
    vault = tmp_path / "backup"
    ops(cluster, 1, "backup", "--to", vault)
    elsewhere = [p["id"] for p in cluster.admin(1).checked("GET", "/cluster")["elsewhere"]]
    wait_until(lambda: backups_seen(cluster, 2)["lacking"] == elsewhere)
    warning, = warnings(3)
    assert "2 of 6 partitions have no recent backup (%d" % elsewhere[0] in warning
    ops(cluster, backups_seen(cluster, 2)["node"], "backup", "--to", vault)
    wait_until(lambda: not warnings(3))
    assert not ops(cluster, 1, "restore", "--to", tmp_path / "data", "--from", vault)["problems"]


@pytest.mark.slow
def test_only_a_recent_backup_of_a_connected_node_counts(make_cluster: Callable[..., Cluster],
                                                         tmp_path: Path) -> None:
    def times() -> list[float]:
        return [at for name, at in cluster.admin(1).metrics().items()
                if name.startswith("tidemark_backup_partition_time_seconds")]

    def restart(change: Callable[[], object]) -> None:
        cluster.kill(1)
        change()
        cluster.start(1)
        cluster.wait_healthy()

    cluster = make_cluster(partitions=2)
    cluster.wait_spread()
    record = Path(cluster.data(1), "covered")
    ops(cluster, 1, "backup", "--to", tmp_path)
    first = times()
    assert len(first) == 2 and all(first)
    restart(record.unlink)  # as after an upgrade
    assert all(times())
    wait_until(lambda: backups_seen(cluster, 2)["lacking"] == [])
    restart(lambda: record.write_text("%d\n%d\n" % (first[0], first[0] - 4 * 3600)))
    wait_until(lambda: backups_seen(cluster, 2)["lacking"] == [1])
    before = times()
    for node in 2, 3:
        cluster.kill(node)
    wait_until(lambda: cluster.admin(1).metrics()["tidemark_partitions_unavailable"] == 2)
    run_on(cluster, 1, "backup", "--to", tmp_path)
    assert cluster.admin(1).metrics()["tidemark_backup_time_seconds"] > first[0]
    assert times() == before


def test_the_backups_of_one_follower_suffice(make_cluster: Callable[..., Cluster],
                                             tmp_path: Path) -> None:
    cluster = make_cluster(partitions=2)
    cluster.wait_spread()
    vault, a = tmp_path / "backup", cluster.account()
    node, other = cluster.others(a.owner)
    c = cluster.connect(other, a)

    def recover(script: str, on: int, *options: object) -> Any:
        return run_on(cluster, on, script, a.name, "--server", cluster.nodes[on]["imap"], *options)

    append_all(c, [simple_mail(subject="before")])
    ops(cluster, node, "backup", "--to", vault)
    next_second()
    append_all(c, [simple_mail(subject="after")])
    expunge_all(c)
    wait_until(lambda: backups_seen(cluster, other)["lacking"] == [])
    advice = "run the command on node %d " % node
    done = recover("undelete", other, "--from", tmp_path / "none")
    assert done.returncode == 1 and advice in done.stderr and not (tmp_path / "none").exists()
    done = recover("undelete", other, "--from", vault)
    assert done.returncode == 1 and advice in done.stderr
    assert len(Vault(str(vault)).shares()) == 1 and c.select().one("EXISTS").number == 1
    assert advice not in recover("undelete", node, "--from", vault).stderr
    assert c.select().one("EXISTS").number == 2
    ops(cluster, node, "backup", "--to", vault)
    cluster.admin(other).delete(a.name)
    assert recover("restore", other, "--into", "--from", vault).returncode == 0
    assert cluster.connect(other, a).select().one("EXISTS").number == 2
    assert messages_after_full_restore(cluster, vault, a) == 2


@pytest.mark.slow
def test_an_earlier_backup_stands_in_for_that_of_a_learner(cluster: Cluster,
                                                           tmp_path: Path) -> None:
    """The node's newest backup has an old state of the account's partition."""
    vault, a = tmp_path / "backup", cluster.account()
    partition = cluster.admin(1).checked("GET", "/cluster/owner/" + a.name)["partition"]
    node, other = a.owner, cluster.others(a.owner)[0]
    old = ops(cluster, node, "backup", "--to", vault)["time"]
    c = cluster.connect(node, a)
    append_all(c, [simple_mail()])
    next_second()
    at = ops(cluster, node, "backup", "--to", vault)["time"] + 1
    share, = Vault(str(vault)).shares()
    save_lacking(share, at, [partition])
    share.add(dataclasses.replace(share.run(old), begun=at, time=at, missing=1))
    assert messages_after_full_restore(cluster, vault, a) == 1
    options = a.name, "--from", vault, "--server", cluster.nodes[other]["imap"]
    wait_until(lambda: time.time() > at + 1)
    expunge_all(c)
    assert ops(cluster, other, "undelete", *options)["added"] == 1
    assert ops(cluster, other, "restore", *options)["added"] == 1
