"""A store without an identity is protected by its packs, and gets its identity after `finalize`."""
import random

import pytest

from lib.bitflips import SMALL, append_all, bodies, random_mail
from lib.cold_commands import node_reports, wait_packed
from lib.cold_stores import S3Mock, cold_section, identities
from lib.packing import ROUNDS, reasons, set_section, total
from lib.replicas import assert_identical
from lib.waiting import wait_until


@pytest.mark.ci
def test_a_store_gets_its_identity_only_where_its_packs_are(make_cluster, monkeypatch, tmp_path):
    def section(prefix):
        return cold_section({"main": mock.store | {"url": mock.url + prefix}}, test=ROUNDS, cache=0)

    def is_wrong_on(count):
        return count == sum(s["wrong"] for n in node_reports(admin) for s in n["stores"])

    with S3Mock(tmp_path) as mock:
        monkeypatch.setenv("TIDEMARK_PROTOCOL", "8")
        cluster = make_cluster(partitions=3)
        cluster.wait_spread()
        accounts = [cluster.account(owner=n) for n in (1, 2)]
        admin, mail = cluster.admin(3), random_mail(random, SMALL)
        append_all(cluster.connect(1, accounts[0]), [mail])
        for node in cluster.ids():
            set_section(cluster, node, section("/mail"))
        wait_packed(admin, [mail])
        assert not identities(mock)

        for node in cluster.ids():
            set_section(cluster, node, section("/mial"))
        append_all(cluster.connect(2, accounts[1]), [mail])  # Its partition has no pack yet.
        wait_until(lambda: is_wrong_on(2))
        del cluster.env["TIDEMARK_PROTOCOL"]
        for node in cluster.ids():
            cluster.restart(node)
            cluster.wait_healthy()
        cluster.ops("finalize")
        admin, lists = cluster.admin(3), mock.requests["LIST"]
        wait_until(lambda: mock.requests["LIST"] > lists + 9 and
                   "wrong identity" in reasons(admin, "packing_paused"))
        assert not identities(mock) and all(name.startswith("mail/") for name in mock.objects)

        for node in cluster.ids():
            set_section(cluster, node, section("/mail"))
        wait_packed(admin, [mail] * 2)
        wait_until(lambda: is_wrong_on(0) and any(
            s["identities"] for n in node_reports(admin) for s in n["stores"]))
        assert len(identities(mock)) == 1 and total(admin, "unknown") == 0
        assert [bodies(cluster.connect(3, account)) for account in accounts] == [[mail]] * 2
        assert_identical(cluster)
