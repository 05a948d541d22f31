"""Etcd loses everything, and `ops/cluster recover` makes it anew from what the nodes know: nothing
that was answered is lost, whoever was restarted or stood still meanwhile."""
import json
import os
import shutil
import signal
import subprocess
import unittest.mock

import pytest

from accidents import empty_etcd, without
from lib import imapc
from lib.clusters import OpsError
from lib.imapc import Lit
from lib.mails import simple_mail
from lib.server import Server
from tidemark import recovery
from tidemark.cluster_state import Cluster
from tidemark.messages import Trouble

pytestmark = pytest.mark.ci


def accounts(cluster, count=8):
    """On several partitions, each with one message."""
    made = [cluster.account() for _ in range(count)]
    for a in made:
        deliver(cluster, a, 1)
    return made


def deliver(cluster, account, node):
    cluster.connect(node, account).okay("APPEND INBOX ", Lit(simple_mail(), plus=True))


def seen(cluster, account, node):
    """UIDVALIDITY, HIGHESTMODSEQ and UIDNEXT, and how many messages there are."""
    r = cluster.connect(node, account).okay("SELECT INBOX (CONDSTORE)")
    codes = r.codes()
    return tuple(int(codes[c][0]) for c in ("UIDVALIDITY", "HIGHESTMODSEQ", "UIDNEXT")) + (
        r.one("EXISTS").number,)


def stop(cluster, node, number):
    cluster.signal(node, number)
    cluster.wait_gone(cluster.nodes[node]["pid"], 30)


def stale_node(cluster, number):
    """Node 3 stands still while mail comes, and is the only one that was not restarted when etcd
    has lost everything."""
    made = accounts(cluster)
    cluster.pause(3)
    cluster.wait_until(without(3), what="without node 3")
    for a in made:
        deliver(cluster, a, 1)
    before = [seen(cluster, a, 2) for a in made]
    empty_etcd(cluster)
    for n in (1, 2):
        stop(cluster, n, number)
        cluster.start(n)
    cluster.resume(3)
    cluster.ops("recover")
    cluster.wait_healthy()
    assert [seen(cluster, a, 3) for a in made] == before
    for a in made:
        deliver(cluster, a, 3)


@pytest.mark.slow
def test_the_newest_configuration_counts_though_its_nodes_were_killed(make_cluster):
    stale_node(make_cluster(), signal.SIGKILL)


@pytest.mark.slow
def test_the_newest_configuration_counts_though_its_nodes_were_stopped(make_cluster):
    stale_node(make_cluster(), signal.SIGTERM)


def test_a_cluster_that_was_stopped_comes_back_without_its_etcd(make_cluster):
    cluster = make_cluster()
    made = accounts(cluster)
    before = [seen(cluster, a, 2) for a in made]
    cluster.ops("down")
    shutil.rmtree(os.path.join(cluster.dir, "etcd", "1"))
    with pytest.raises(OpsError, match="ops/cluster recover"):
        cluster.ops("up", "--nodes", 3)
    assert b"etcd has lost data" in cluster.admin(1).request("GET", "/readyz")[1]
    cluster.ops("recover")
    assert [seen(cluster, a, 3) for a in made] == before
    cluster.wait_healthy()


def old_copy(cluster, node, running):
    """All nodes die together, just after mail has come, and the disk of this one comes back as it
    was some time before."""
    made = accounts(cluster, 24)
    copy = cluster.data(node) + ".copy"
    cluster.pause(node) if running else cluster.ops("down")
    shutil.copytree(cluster.data(node), copy)
    cluster.resume(node) if running else cluster.ops("up")
    for a in made:
        deliver(cluster, a, 2)
    before = [seen(cluster, a, 2) for a in made]
    for n in cluster.ids():
        cluster.signal(n, signal.SIGKILL)
    for n in cluster.ids():
        cluster.wait_gone(cluster.nodes[n]["pid"])
    shutil.rmtree(cluster.data(node))
    os.rename(copy, cluster.data(node))
    return made, before


def test_who_comes_back_with_an_old_copy_leads_nothing_that_it_lacks(make_cluster):
    """Etcd lives, and knows of no later run of this node."""
    cluster = make_cluster()
    made, before = old_copy(cluster, 1, running=True)
    cluster.ops("up")
    cluster.wait_healthy()
    assert [seen(cluster, a, 1) for a in made] == before
    for a in made:
        deliver(cluster, a, 1)
    assert [seen(cluster, a, 2)[3] for a in made] == [old[3] + 1 for old in before]


@pytest.mark.slow
@pytest.mark.parametrize("running", [
    False,
    True,  # a snapshot, of the very run that died
])
def test_an_old_copy_of_a_disk_has_not_everything(make_cluster, running):
    cluster = make_cluster()
    made, before = old_copy(cluster, 1, running)
    empty_etcd(cluster)
    with pytest.raises(OpsError, match="ops/cluster recover"):
        cluster.ops("up")
    copy, other = (cluster.admin(n).checked("GET", "/cluster") for n in (1, 2))
    last_run = [row["boot"] for row in other["nodes"] if row["id"] == 1][0]
    assert (last_run in copy["boots"]) == running
    cluster.ops("recover")
    assert [seen(cluster, a, 2) for a in made] == before
    for a in made:
        deliver(cluster, a, 2)
    cluster.wait_healthy()
    for a, old in zip(made, before):
        validity, _, uidnext, count = seen(cluster, a, 1)
        assert (validity, uidnext, count) == (old[0], old[2] + 1, old[3] + 1)


@pytest.mark.slow
@pytest.mark.parametrize("leave,come_back", [("kill", "start"), ("pause", "resume")])
def test_who_was_away_during_a_recovery_needs_no_other(make_cluster, leave, come_back):
    """Its changes may be missing, which is refused at first. It has none that matter, but nobody
    can know that: so UIDVALIDITYs are new."""
    cluster = make_cluster()
    made = accounts(cluster)
    before = [seen(cluster, a, 1) for a in made]
    empty_etcd(cluster)
    getattr(cluster, leave)(2)
    with pytest.raises(OpsError, match="no report from node 2"):
        cluster.ops("recover")
    cluster.ops("recover", "--accept-loss")
    for a in made:
        deliver(cluster, a, 1)
    getattr(cluster, come_back)(2)
    cluster.wait_healthy()
    for a, old in zip(made, before):
        validity, modseq, uidnext, count = seen(cluster, a, 2)
        assert validity > old[0] and modseq > old[1]
        assert (uidnext, count) == (old[2] + 1, old[3] + 1)


@pytest.mark.slow
def test_the_last_member_is_lost(make_cluster):
    """The others had been left out before, and have all changes: alone it could answer none. But it
    could be read, so UIDVALIDITYs are new."""
    cluster = make_cluster()
    made = accounts(cluster)
    for n in (1, 2):
        cluster.kill(n)
    cluster.wait_until(lambda s: all([p["leader"], p["followers"]] == [3, []]
                                     for p in s["partitions"]), 90, "only on node 3")
    before = [seen(cluster, a, 3) for a in made]
    cluster.kill(3)
    for n in (1, 2):
        cluster.start(n)
    with pytest.raises(OpsError, match="last replica of a partition"):
        cluster.ops("remove", "--node", 3, "--lost")
    with pytest.raises(OpsError, match="no report from node 3"):
        cluster.ops("recover")
    cluster.ops("recover", "--accept-loss")
    cluster.ops("remove", "--node", 3, "--lost")
    cluster.wait_healthy()
    after = [seen(cluster, a, 1) for a in made]
    assert all(new[0] > old[0] and new[3] == old[3] for new, old in zip(after, before))
    for a in made:
        deliver(cluster, a, 2)


@pytest.mark.slow
def test_what_only_a_lost_member_showed_has_an_old_uidvalidity(make_cluster):
    """The others die before they receive a mail, and never hear that node 3 went on alone."""
    cluster = make_cluster(partitions=3)
    a = cluster.account(owner=3)
    deliver(cluster, a, 3)
    c = cluster.connect(3, a)
    for n in (1, 2):
        cluster.pause(n)
    c.send("APPEND INBOX ", Lit(simple_mail(), plus=True))
    for n in (1, 2):
        cluster.kill(n)
    cluster.wait_until(lambda s: all([p["leader"], p["followers"]] == [3, []]
                                     for p in s["partitions"]), 90, "only on node 3")
    shown = seen(cluster, a, 3)
    assert shown[2:] == (3, 2)
    cluster.kill(3)
    empty_etcd(cluster)
    for n in (1, 2):
        cluster.start(n)
    cluster.ops("recover", "--accept-loss")
    deliver(cluster, a, 1)
    now = seen(cluster, a, 2)
    assert now[0] > shown[0] and now[2:] == (3, 2)


@pytest.mark.slow
def test_a_copy_of_a_clusters_node_goes_on_alone(make_cluster):
    cluster = make_cluster()
    made = accounts(cluster)
    before = [seen(cluster, a, 2) for a in made]
    cluster.ops("down")
    alone = Server()
    try:
        alone.write_config()
        shutil.rmtree(alone.data)
        shutil.copytree(cluster.data(1), alone.data)
        subprocess.run(alone.command() + ["--restored"], check=True, stdout=subprocess.DEVNULL)
        alone.start()
        for a, old in zip(made, before):
            with imapc.Client(alone.host, alone.ports["imap"]) as c:
                c.login(a.name, a.password)
                r = c.select()
                assert r.one("EXISTS").number == old[3]
                assert int(r.codes()["UIDVALIDITY"][0]) > old[0]
        alone.stop()
    finally:
        alone.remove()


def test_whoever_leads_after_a_loss_gives_new_uidvalidities(make_cluster):
    """The recovery has named another one, and that never came to it."""
    cluster = make_cluster(partitions=2)
    made = accounts(cluster, 4)
    before = [seen(cluster, a, 2) for a in made]
    cluster.kill(1)
    cluster.wait_until(without(1), what="without node 1")
    for key, row in cluster.etcd().below("/tidemark/").items():
        if "/part/" in key:
            value = {"version": json.loads(row)["version"] + 1000, "leader": 1,
                     "followers": [2, 3], "lossy": True, "swap": "0:%032x:0" % 0}
            cluster.etcd().put(key, json.dumps(value))
    cluster.wait_until(lambda s: all(p["version"] > 1000 and p["leader"] != 1
                                     for p in s["partitions"]), what="taken over")
    renewed = [seen(cluster, a, 2) for a in made]
    assert all(new[0] > old[0] and new[3] == old[3] for new, old in zip(renewed, before))
    cluster.start(1)
    cluster.wait_healthy()
    cluster.kill(2)  # once is enough, whoever leads later
    cluster.wait_until(without(2), what="without node 2")
    assert [seen(cluster, a, 3)[0] for a in made] == [r[0] for r in renewed]


# ---- what is chosen, without a cluster


def said(version, leader, *followers, **more):
    return dict({"version": version, "adopted": version, "leader": leader, "last": 9,
                 "last_version": 1, "followers": list(followers)}, **more)


ONLY_VERSION = {"version": 0, "leader": 0, "followers": []}  # a release that kept no more


@pytest.mark.parametrize("reports,chosen,missing,loses", [
    # everybody knows the newest; one who is away is no member of it
    ({1: said(7, 1, 2), 2: said(7, 1, 2), 3: said(4, 3, 1, 2)}, [1, 2], [], False),
    ({1: said(7, 1, 2), 2: said(7, 1, 2)}, [1, 2], [], False),
    # a member is away: it may have gone on alone, and people have read what it could not answer
    ({1: said(7, 1, 2, 3), 2: said(7, 1, 2, 3)}, [1, 2], [3], True),
    ({2: said(7, 1, 2, 3)}, [2], [1, 3], True),
    # its log lost its end, and perhaps a version; or it has only stopped
    ({1: said(7, 1, 2), 2: said(7, 1, 2, damaged=True), 3: said(7, 1, 2)}, [1], [2], True),
    ({1: said(7, 1, 2), 2: said(7, 1, 2, damaged=True, state="stopped")}, [1], [], False),
    # only versions are known: the logs are the same, or they are not
    ({n: dict(ONLY_VERSION, adopted=7, last=9, last_version=6) for n in (1, 2, 3)}, [1, 2, 3], [],
     False),
    ({n: dict(ONLY_VERSION, adopted=7, last=n, last_version=6) for n in (1, 2, 3)}, [3], [1, 2],
     True),
])
def test_what_is_chosen(reports, chosen, missing, loses):
    c = recovery.Partition(0, reports, [1, 2, 3], least=2).choose()
    assert (c.members, c.missing, c.loses) == (chosen, missing, loses)
    assert c.version == 7


@pytest.mark.parametrize("others,chosen,damaged", [
    ({}, [3], True),
    ({4: said(7, 2, 1, 3, last=0, last_version=0)}, [3], True),  # It never had the partition.
    ({4: said(7, 2, 1, 3, last=6)}, [4], False),                 # A former member has as much.
    ({1: said(7, 2, 1, 3, damaged=True, state="stopped")}, [3], True),
    ({n: said(7, 2, 1, 3, damaged=True, state="stopped") for n in (1, 3)}, [], False),
    ({4: said(7, 2, 1, 3, last=0, last_version=0),
      **{n: said(7, 2, 1, 3, damaged=True, state="stopped") for n in (1, 3)}}, [], False),
])
def test_the_longest_damaged_log_is_the_last_resort(others, chosen, damaged):
    reports = {1: said(7, 2, 1, 3, last=5, damaged=True), 3: said(7, 2, 1, 3, last=6, damaged=True)}
    c = recovery.Partition(0, {**reports, **others}, [1, 2, 3], 2).choose()
    assert (c.members, c.damaged, c.loses) == (chosen, damaged, True)


@pytest.mark.parametrize("least,growing,missing", [(1, False, [2]), (3, True, [2]), (2, False, [])])
def test_a_learner_that_is_away_may_have_answered_alone_since(least, growing, missing):
    reports = {1: said(7, 1, learner=2, growing=growing), 3: said(4, 1)}
    c = recovery.Partition(0, reports, [1, 2, 3], least).choose()
    assert (c.members, c.missing, c.loses) == ([1], missing, bool(missing))


@pytest.mark.parametrize("copies,growing,chosen,missing,loses", [
    ([1], False, [2, 3], [], False),       # what was answered is on another disk, too
    ([1], True, [2, 3], [1], True),        # ... or it was on this one only
    ([1, 2], False, [3], [1, 2], True),
    ([1, 2, 3], False, [2, 3], [1, 2, 3], True),  # the newest copies are what there is
])
def test_an_old_copy_has_not_everything(copies, growing, chosen, missing, loses):
    reports = {1: said(7, 1, 2, 3, last=8, growing=growing), 2: said(7, 1, 2, 3, growing=growing),
               3: said(7, 1, 2, 3, growing=growing)}
    c = recovery.Partition(0, reports, [1, 2, 3], 2, copies).choose()
    assert (c.members, c.missing, c.loses) == (chosen, missing, loses)


@pytest.mark.parametrize("of_1,old", [
    ({}, False),
    ({"adopted": 6}, False),                     # it died before it heard of the newest one
    ({"adopted": 5, "last_version": 5}, True),   # 2 has an entry for which it must have
    ({"last": 8}, False),                        # nor was it sent the last entry
    ({"last": 6}, True),                         # this one was committed
    ({"last": 6, "state": "following"}, False),  # it was, a moment later
    ({"last": 6, "damaged": True}, False),       # which is known already
])
def test_whoever_lacks_what_a_member_had_is_an_old_copy(of_1, old):
    reports = {1: said(7, 1, 2, **{"last_version": 6, **of_1}),
               2: said(7, 1, 2, last_version=6, committed=7),
               3: said(4, 3, last=2)}  # no member, so it may lack anything
    assert recovery.behind(reports) == ({1} if old else set())


def test_the_longest_log_leads():
    """A disk that was restored may lack what nobody can tell any more."""
    reports = {1: said(7, 1, 2, 3, last=8), 2: said(7, 1, 2, 3), 3: said(7, 1, 2, 3)}
    assert recovery.Partition(0, reports, [1, 2, 3], 2).choose().members == [2, 1, 3]
    reports[1]["state"] = "leading"  # the others were asked a moment later
    assert recovery.Partition(0, reports, [1, 2, 3], 2).choose().members == [1, 2, 3]


def cluster_of(*reports):
    """What is asked of nodes 1, 2, ...; each knows runs "a" of all."""
    nodes = []
    for n, report in enumerate(reports, 1):
        rows = [{"id": i, "boot": "a"} for i in range(1, len(reports) + 1)]
        whole = {"node": n, "boot": "b", "boots": ["a", "b"], "nodes": rows, "coordinator": {}}
        nodes.append({"id": n, "report": dict(whole, **report)})
    return recovery.Reports(Cluster({"nodes": nodes}))


def test_a_disk_that_knows_nothing_of_a_run_is_an_old_copy():
    assert cluster_of({}, {}).copies == set()
    assert cluster_of({"boots": ["b"]}, {}).copies == {1}
    # Who has heard least of etcd may know an older run than this disk remembers.
    rows = [{"id": 1, "boot": "0"}, {"id": 2, "boot": "a"}]
    old = {"nodes": rows, "coordinator": {"revision": 900, "recovered": 1}}
    new = {"coordinator": {"revision": 5, "recovered": 2}}
    assert cluster_of(new, old).copies == set()


@pytest.mark.parametrize("nodes", [[1, 2, 3], [1, 2]])  # it may have been removed
@pytest.mark.parametrize("last,chosen", [(9, [1, 2]), (8, [2])])
def test_the_only_member_is_gone(nodes, last, chosen):
    """Alone it could answer no change, so the others have them all; but it could be read."""
    reports = {1: said(4, 1, 2, last=last), 2: said(9, 3)}
    c = recovery.Partition(0, reports, nodes, 2).choose()
    assert (c.members, c.missing, c.loses) == (chosen, [3], True)


def test_each_recovery_is_later_than_the_last():
    """A node that was away takes no other etcd; and the clock was ahead before."""
    reports = cluster_of({}, {"coordinator": {"recovered": 1000}})
    assert dict(reports.values([], 5))["meta"]["recovered"] == 1001
    assert dict(reports.values([], 5000))["meta"]["recovered"] == 5000
    choice = recovery.Choice(0, 3000, [1], [])
    assert dict(reports.values([choice], 5))["meta"]["recovered"] >= 3000


def test_who_is_left_out_is_named():
    """Whoever leads knows whom to take back first; and of a loss, until all is renewed."""
    c = recovery.Partition(0, {1: said(7, 1, 2, loss=3), 3: said(4, 3, 1)}, [1, 2, 3], 2).choose()
    assert (c.members, c.former, c.loss) == ([1], [[2, 7], [3, 1]], 3)


@pytest.mark.parametrize("speak,told,protocol", [
    ((6, 6, 6), (5, 5, 5), 5),           # upgraded, and not finalized
    ((6, 6, 6), (6, 6, 6), 6),
    ((6, 6, 6), (0, 6, 5), 6),           # who was away when it was
    ((6, 1, 6), (1, None, 1), 1),        # in the middle of the upgrade
    ((1, 1, 1), (None, None, None), 1),  # a release that doesn't say it
    ((6, 6, 6), (0, 0, 0), 1),           # ... to which etcd was lost before the next one heard it
])
def test_a_recovery_finalizes_nothing(speak, told, protocol):
    nodes = []
    for n, (speaks, heard) in enumerate(zip(speak, told), 1):
        coordinator = {} if heard is None else {"protocol": heard}
        rows = [{"id": i} for i in range(1, len(speak) + 1)]
        report = {"node": n, "boot": "%032x" % n, "protocol": speaks, "coordinator": coordinator,
                  "nodes": rows}
        nodes.append({"id": n, "report": report})
    reports = recovery.Reports(Cluster({"nodes": nodes}))
    assert dict(reports.values([], 1))["meta"]["protocol"] == protocol


def test_a_report_of_better_times_is_refused(tmp_path):
    """More may have changed since."""
    report = tmp_path / "2.json"
    now = {"node": 1, "nodes": [{"id": n, "state": "member", "address": "10.0.0.%d:1" % n,
                                 "here": True} for n in (1, 2)]}
    for health, why in (("well", "created the report %s while it could still reach etcd" % report),
                        ("silent", None)):
        report.write_text(json.dumps({"node": 2, "coordinator": {"health": health}}))
        with unittest.mock.patch("tidemark.node_reports.ask", return_value=now):
            if why:
                with pytest.raises(Trouble, match=why):
                    recovery.reported("127.0.0.1:1", [str(report)])
            else:
                assert "report" in recovery.reported("127.0.0.1:1", [str(report)])["nodes"][1]
