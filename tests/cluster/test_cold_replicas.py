"""The rows of packed bodies hold the only keys. They survive damage, a snapshot and a restore."""
import os
import random

import pytest

from lib import imapc
from lib.bitflips import (LARGE, SMALL, append_all, bodies, files, flip, random_mail, scrub,
                          write_to_files)
from lib.cold_stores import cold_section, file_store
from lib.replicas import assert_identical
from lib.server import Server
from lib.waiting import wait_until
from node_commands import ops


def damage_preview(cluster, node, mail):
    """Flips a bit in the message's `cold` row. Returns false if that is in no file yet."""
    write_to_files(cluster.admin(node))
    text = mail.partition(b"\r\n\r\n")[2][20:44]  # larger bodies are not in SST files
    for path in files(cluster.data(node), "state/*.sst"):
        with open(path, "rb") as f:
            at = f.read().find(text)
        if at >= 0:
            flip(path, at)
            return True
    return False


@pytest.mark.slow
def test_keys_survive(make_cluster, tmp_path, monkeypatch):
    stores = {"main": file_store(tmp_path / "store")}
    monkeypatch.setenv("NODE_OPTIONS", cold_section(stores, cache=0))
    cluster, rng = make_cluster(partitions=2), random.Random(1)
    account, mails = cluster.account(), [random_mail(rng, size) for size in (SMALL, LARGE) * 3]
    append_all(cluster.connect(1, account), mails)
    leader = cluster.owner(account.name)
    for node in leader, cluster.others(leader)[0]:
        def is_rebuilt():  # a compaction may delete the damaged file before anything has read it
            if damage_preview(cluster, node, mails[-1]):
                scrub(cluster.admin(1), "--now")
            return "message store rebuilt" in cluster.log(node)
        wait_until(is_rebuilt, step=0.5)
    cluster.wait_healthy()
    assert bodies(cluster.connect(1, account)) == mails

    ops(cluster, leader, "backup", "--to", tmp_path / "backup")
    restored = Server(extra=cold_section(stores, cache=0, **{"read-only": True}))
    try:
        ops(cluster, leader, "restore", "--to", restored.data, "--from", tmp_path / "backup")
        for data in restored.data, *map(cluster.data, cluster.ids()):
            with open(os.path.join(data, "node")) as f:
                assert "\nprotocol 8\n" in f.read()
        restored.start()
        with imapc.Client(restored.host, restored.ports["imap"]) as c:
            c.login(account.name, account.password)
            assert bodies(c) == mails
        assert restored.stop() == 0
    finally:
        restored.remove()

    added = cluster.add()
    cluster.ops("drain", "--node", leader)
    assert bodies(cluster.connect(added, account)) == mails
    assert_identical(cluster)
