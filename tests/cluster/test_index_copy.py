"""A new replica gets its search index from the leader, and needs no object store for it."""
import os

import pytest

from lib.cold_backups import add_mail, wait_packed
from lib.cold_stores import cold_section, file_store
from lib.search_results import wait_for_index

MAILS = 40  # their index needs several pieces


@pytest.mark.slow
def test_a_new_node_searches_without_the_store(make_cluster, tmp_path, monkeypatch):
    monkeypatch.setenv("MIN_INSYNC", "1")
    store, section = tmp_path / "store", tmp_path / "cold.yaml"
    section.write_text(cold_section({"main": file_store(store)}, cache=0))
    cluster = make_cluster(nodes=2, partitions=1, cold=section)
    a = cluster.account()
    c = cluster.connect(1, a)
    for i in range(MAILS):
        add_mail(c, "word%dx" % i)
    wait_for_index(cluster, MAILS)
    wait_packed(cluster.admin(a.owner), MAILS)
    os.rename(store, tmp_path / "unmounted")
    new = cluster.add()
    assert "snapshot received" in cluster.log(new)
    wait_for_index(cluster, MAILS)
    for old in 1, 2:
        cluster.ops("drain", "--node", old)
    assert cluster.owner(a.name) == new
    assert cluster.connect(new, a, "INBOX").okay("UID SEARCH BODY word7x").search() == [8]
    assert cluster.admin(new).metrics()["tidemark_cold_read_failures_total"] == 0
