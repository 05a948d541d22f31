"""One member that is well: swaps, reads, hints, rows, registration, the placer."""
import json
import socket
import time

import etcds
import pytest

from lib.waiting import let_time_pass


@pytest.fixture
def etcd(one_member, fresh):
    return fresh(one_member)


def test_swap_reads_and_hints(etcd, node, cluster):
    a = cluster(etcd)
    b = node(etcd, node=2)
    b.wait("news", partition=3, version=1)
    assert a.ask("read", 0)["version"] == 1
    done = a.ask("swap", 0, 2, 1, "2", 3, what="swapped")
    assert (done["partition"], done["version"], done["learner"]) == (0, 2, 3)
    hint = b.wait("news", partition=0, version=2)
    assert hint["followers"] == [2]
    assert b.ask("read", 0) == dict(b.all("read")[-1], version=2, followers=[2], learner=3)
    row = etcd.value("part/00000")
    assert row == {"version": 2, "leader": 1, "followers": [2], "learner": 3,
                   "swap": "1:%s:%s" % (a.boot, row["swap"].rpartition(":")[2])}


def test_of_two_one_wins(etcd, node, cluster):
    a = cluster(etcd)
    b = node(etcd, node=2)
    b.wait("news", partition=3, version=1)
    for version in range(2, 12):
        at_a, at_b = a.here(), b.here()
        a.say("swap", 0, version, 1, "2,3")
        b.say("swap", 0, version, 2, "1,3")
        ends = []
        for d, since in ((a, at_a), (b, at_b)):
            end = time.monotonic() + 20
            while not (d.all("swapped", since) or d.all("lost", since)):
                assert time.monotonic() < end
                time.sleep(0.005)
            ends.append((d.all("swapped", since) + d.all("lost", since))[0])
        assert sorted(e["what"] for e in ends) == ["lost", "swapped"]
        assert ends[0]["version"] == ends[1]["version"] == version
        assert ends[0]["leader"] == ends[1]["leader"]


def test_a_late_swap_is_lost_to_what_came_meanwhile(etcd, node, cluster):
    a = cluster(etcd)
    b = node(etcd, node=2)
    b.wait("listed")
    for version in (2, 3, 4):
        b.ask("swap", 1, version, 2, "3", what="swapped")
    lost = a.ask("swap", 1, 2, 1, "3", what="lost")
    assert (lost["version"], lost["leader"]) == (4, 2)
    assert etcd.value("part/00001")["version"] == 4


def test_swaps_of_one_turn_go_together(etcd, cluster):
    """Another thread submits them, so the number of turns depends on the scheduler. One good round
    of several is enough."""
    a, transactions = cluster(etcd, partitions=256), []
    while len(transactions) < 20 and min(transactions, default=256) > 12:
        before, since = etcd.revision(), a.here()
        a.say("swap-all", 2 + len(transactions), 1, "2")
        a.wait("swapped", since=since, count=256)
        transactions.append(etcd.revision() - before)
    assert min(transactions) <= 12, transactions  # each holds up to 50 swaps
    assert a.status()["unsettled"] == 0


def test_an_absent_configuration_is_an_alarm_and_no_version(etcd, node, cluster):
    a = cluster(etcd, partitions=2)
    b = node(etcd, node=2, partitions=4)
    b.wait("bad-row", count=2)
    b.say("read", 3)
    assert b.ask("read", 1)["version"] == 1
    assert not b.all("read", partition=3)
    assert len(b.all("bad-row")) == 2
    since = a.here()
    etcd.ctl("del", "/tidemark/%s/part/00001" % etcd.cluster)
    bad = a.wait("bad-row", since=since)
    assert bad["config"]["partition"] == 1
    etcd.ctl("put", "/tidemark/%s/part/00000" % etcd.cluster, "{\"version\":2}")
    assert a.wait("bad-row", since=since + 1)["config"]["partition"] == 0


def test_rows_are_compared_and_swapped(etcd, node, cluster):
    a = cluster(etcd)
    b = node(etcd, node=2)
    meta = b.wait("row", row="meta")
    assert (meta["partitions"], meta["protocol"], meta["keys"]) == (4, 1, 1)
    done = a.ask("meta", meta["revision"], 4, 1, 2, what="written")
    assert done["keys"] == 2 and done["revision"] > meta["revision"]
    assert b.wait("row", row="meta", keys=2)["revision"] == done["revision"]
    late = b.ask("meta", meta["revision"], 4, 1, 3, what="not-written")
    assert late["keys"] == 2 and late["revision"] == done["revision"]
    # A row that is there is not made again, and says what it is.
    assert a.ask("node", 0, 3, 1, what="not-written", node=3)["state"] == "member"


def test_registration_and_a_clone(etcd, node, cluster):
    a = cluster(etcd)
    a.ask("register", what="registered")
    assert etcd.value("node/1")["boot"] == a.boot
    copy = node(etcd)
    copy.ask("register", what="registered")
    assert a.wait("cloned")["node"] == 1
    assert not copy.all("cloned")
    again = node(etcd, mark=copy.mark)  # a restart is no clone
    again.ask("register", what="registered")
    time.sleep(0.3)
    assert not again.all("cloned")


def test_no_swap_of_a_copy_takes_effect(etcd, node, cluster):
    """It may lack what the node acknowledged after the copy was made."""
    a = cluster(etcd)
    a.ask("register", what="registered")
    with socket.create_server(("127.0.0.1", 0)) as running:  # stands in for the node's port
        row = etcd.value("node/1") | {"address": "%s:%d" % running.getsockname()}
        etcd.ctl("put", "/tidemark/%s/node/1" % etcd.cluster, json.dumps(row))
        copy = node(etcd, ran_as="0" * 32)
        copy.wait("listed")
        copy.say("swap", 0, 2, 1, "2,3")
        copy.ask("register", what="cloned")
    assert copy.ask("read", 0)["version"] == 1
    assert copy.status()["open"] == 0 and etcd.value("part/00000")["version"] == 1
    again = node(etcd, ran_as=a.boot)
    again.wait("listed")
    again.say("swap", 0, 2, 1, "2,3")
    again.ask("register", what="registered")
    again.wait("swapped", partition=0, version=2)


def test_two_copies_start_at_once(etcd, node, cluster):
    cluster(etcd)
    copies = [node(etcd) for _ in range(4)]
    for c in copies:
        c.wait("listed")
    for c in copies:
        c.say("register")

    def one_is_left():
        return [c.boot for c in copies if not c.all("cloned")] == [etcd.value("node/1").get("boot")]
    end = time.monotonic() + etcds.LIMIT
    while not one_is_left():
        assert time.monotonic() < end
        time.sleep(0.05)


def test_an_earlier_run_that_registers_late_is_no_clone(etcd, node, cluster, proxy):
    """Its write was on the way when it was killed; it comes when its successor has read the row."""
    cluster(etcd)
    before, slow = node(etcd), proxy(etcd.port())
    after = node(etcd, urls=slow.url, ran_as=before.boot)
    before.wait("listed")
    after.wait("listed")
    slow.hold_answers = True
    after.say("register")
    assert slow.holds.wait(etcds.LIMIT)
    before.ask("register", what="registered")
    slow.hold_answers = False
    after.wait("registered")
    assert not after.all("cloned")
    assert etcd.value("node/1")["boot"] == after.boot


def test_a_node_that_is_not_there_is_not_registered(etcd, node, cluster):
    a = cluster(etcd)
    row = a.wait("row", row="node", node=3)
    a.ask("node", row["revision"], 3, 2, what="written")
    assert node(etcd, node=3).ask("register", what="unregistered")["node"] == 3
    assert node(etcd, node=9).ask("register", what="unregistered")["node"] == 9


def test_what_the_operator_wants_survives_the_registration(etcd, node, cluster):
    a = cluster(etcd)
    row = a.wait("row", row="node", node=2)
    a.ask("node", row["revision"], 2, 1, what="written")
    b = node(etcd, node=2)
    assert b.ask("register", what="registered")["state"] == "draining"
    assert etcd.value("node/2")["state"] == "draining"


def test_one_placer(etcd, node, cluster):
    a = cluster(etcd)
    b = node(etcd, node=2)
    a.ask("placer", 1, what="placer-won")
    b.say("placer", 1)
    let_time_pass(4, "one node renews its lease, and the other tries again, every 3 s")
    assert not b.all("placer-won") and not a.all("placer-lost")
    a.ask("placer", 0, what="placer-lost")
    b.wait("placer-won")
    b.kill()
    a.say("placer", 1)
    a.wait("placer-won", limit=40, count=2)  # the lease of the dead one ran out


def test_history_is_durable(etcd, node, cluster):
    a = cluster(etcd)
    a.ask("swap", 0, 2, 1, "2,3", what="swapped")
    revision = a.status()["revision"]
    a.kill()
    with open(a.mark, "rb") as f:
        slots = f.read()
    newest = max((slots[at:at + 64] for at in (0, 512)), key=lambda s: s[8:16])
    assert int.from_bytes(newest[24:32], "big") == revision
