"""Backups are judged by the partitions of which they have a current replica."""
import os
import random
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from lib.bitflips import append_all, random_mail
from lib.clusters import ROOT, Cluster
from lib.cold_stores import cold_section, file_store
from lib.waiting import wait_until
from node_commands import ops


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
        finally:
            adding.terminate()
    restore = "restore", "--to", data, "--from", vault
    assert "1 of 1 partitions (0)" in ops(cluster, 3, *restore, code=1)
    assert not data.exists()
    assert "the restore is incomplete" in ops(cluster, 3, *restore, "--incomplete", code=1)
