"""A cluster with a real S3 server, and `tidemark cold` across nodes."""
import random

import pytest

from lib.bitflips import append_all, bodies, random_mail
from lib.cold_commands import cold, live_bytes, node_reports, wait_packed
from lib.cold_stores import cold_section
from lib.jmapc import CORE, MAIL, Jmap, Node
from lib.radosgw import Radosgw
from lib.waiting import wait_until


def test_each_node_reports_on_the_partitions_that_it_leads(cluster):
    def is_complete():
        report = cluster.admin(1).checked("GET", "/cold")
        return sorted(n["node"] for n in report["nodes"]) == sorted(cluster.ids()) and \
            sum(n["partitions"] for n in report["nodes"]) == report["partitions"]
    wait_until(is_complete)


def downloads(cluster, node, account):
    c = Jmap(Node(cluster, node), account.name, account.password)
    session = c.session()
    mine = {"accountId": session["primaryAccounts"][MAIL]}
    ids = c.call(["Email/query", mine], using=(CORE, MAIL))[0][1]["ids"]
    emails = c.call(["Email/get", mine | {"ids": ids, "properties": ["blobId"]}],
                    using=(CORE, MAIL))[0][1]["list"]
    path = session["downloadUrl"][session["downloadUrl"].index("/jmap/"):]
    return [c.request("GET", path.format(**mine, blobId=e["blobId"], name="m", type="a/b"))[2]
            for e in emails]


@pytest.mark.slow
def test_mail_is_packed_while_leaders_are_killed_and_the_store_is_stopped(make_cluster, tmp_path):
    rng = random.Random(1)
    with Radosgw() as store:
        (tmp_path / "cold.yaml").write_text(
            cold_section({"main": store.store}, keep="3d", cache=0, bandwidth="2M"))
        cluster = make_cluster(partitions=4, jmap=True, cold=tmp_path / "cold.yaml",
                               args="--collect-after 1")
        cluster.wait_spread()
        mails = {cluster.account(owner=n): [] for n in cluster.ids()}
        first = next(iter(mails))

        def add_mail(node):
            for account, sent in mails.items():
                sent += [random_mail(rng, size) for size in (5000, 75_000, 300_000) * 4]
                append_all(cluster.connect(node, account), sent[-12:])

        def kill_leader_while_packing():
            leader, before = cluster.owner(first.name), set(store.sizes())
            add_mail(cluster.others(leader)[0])
            wait_until(lambda: any(size > 1000 and name not in before
                                   for name, size in store.sizes().items()))
            cluster.kill(leader)
            return leader

        def all_mails():
            return [m for sent in mails.values() for m in sent]

        add_mail(1)
        wait_packed(cluster.admin(1), all_mails())
        killed = kill_leader_while_packing()
        store.stop()
        add_mail(cluster.others(killed)[0])
        c = cluster.connect(cluster.others(killed)[0], first, select="INBOX")
        assert "UNAVAILABLE" in str(c.cmd("FETCH 3 (BODY.PEEK[])").code)
        c.okay("STORE 1:* +FLAGS (\\Flagged)")
        cluster.start(killed)
        store.start()
        cluster.wait_healthy()
        cluster.start(kill_leader_while_packing())
        added = cluster.add()
        cluster.wait_spread()
        wait_packed(cluster.admin(added), all_mails())

        for account, sent in mails.items():
            assert bodies(cluster.connect(added, account)) == sent
            assert sorted(downloads(cluster, 2, account)) == sorted(sent)
        admin = cluster.admin(1)
        assert "no problems found" in cold(admin, "check", "--read")[0]
        assert len(node_reports(admin)) == 4
        text = mails[first][1][-60:-30]
        assert not any(text in store.request("GET", "/mail/" + name)[1] for name in store.sizes())

        cluster.close_clients()
        for account in mails:
            admin.delete(account.name)
        wait_until(lambda: live_bytes(admin) == 0 and
                   all("/identity/" in name for name in store.sizes()), step=0.5)
