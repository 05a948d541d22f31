"""etcd in trouble: slow, killed, full, emptied, restored; answers that are late or lost; the watch
cut and compacted; certificates."""
import json
import os
import re
import shutil
import signal
import subprocess
import time

import pytest

import etcds
from lib.waiting import let_time_pass, wait_until
from tidemark import certificates

pytestmark = pytest.mark.ci


@pytest.fixture
def etcd(one_member, fresh):
    return fresh(one_member)


def healthy_again(d, since):
    d.wait("health", since=since, health="well")


def save_mark(etcd, d, partition):
    """Makes the node save the partition's row in its mark, as it does with each new revision."""
    d.ask("read", partition)
    etcd.ctl("put", "/unrelated", "x")
    d.ask("read", partition)


# ---- one member: slow, killed ----

def test_slow(etcd, cluster):
    a = cluster(etcd)
    since = a.here()
    etcd.pause()
    try:
        a.say("swap", 0, 2, 1, "2")
        a.wait("health", since=since, health="silent")
        assert not a.all("swapped", since) and not a.all("lost", since)
        assert a.status()["unsettled"] == a.status()["open"] == 1
    finally:
        etcd.resume()
    assert a.wait("swapped", since=since)["version"] == 2
    healthy_again(a, since)
    assert etcd.value("part/00000")["version"] == 2
    assert a.status()["unsettled"] == 0


def test_killed_and_started_again(make_etcd, cluster):
    etcd = make_etcd()
    a = cluster(etcd)
    since = a.here()
    etcd.kill()
    a.say("swap", 0, 2, 1, "2")
    a.say("read", 1)
    silent = a.wait("health", since=since, health="silent")
    assert etcd.url() in silent["why"]
    assert a.status()["unsettled"] == 1
    assert a.status()["open"] in (0, 1)  # 0: the connection was known to be gone
    etcd.start()
    assert a.wait("swapped", since=since)["version"] == 2
    assert a.wait("read", since=since)["version"] == 1
    healthy_again(a, since)
    # The watch goes on, too.
    etcd.ctl("put", "/tidemark/%s/part/00003" % etcd.cluster,
             '{"version":2,"leader":3,"followers":[1]}')
    a.wait("news", since=since, partition=3, version=2)


def test_known_by_name(etcd, cluster, node):
    """A name without an address holds nobody up, and certificates are the name's."""
    cluster(etcd)
    named = etcd.urls().replace("127.0.0.1", "localhost")
    a = node(etcd, node=2, urls="https://nowhere.invalid:2379," + named)
    assert a.ask("read", 0)["version"] == 1
    a.ask("swap", 0, 2, 1, "2", what="swapped")
    assert a.wait("news", partition=0, version=2)


def test_out_of_space(make_etcd, cluster):
    etcd = make_etcd(1, "--quota-backend-bytes", "2000000")
    a = cluster(etcd)
    with pytest.raises(AssertionError, match="space exceeded"):
        for i in range(10):
            etcd.ctl("put", "/rubbish/%d" % i, said="x" * 1000000)
    since = a.here()
    a.say("swap", 0, 2, 1, "2")
    a.wait("health", since=since, health="full")
    assert a.ask("read", 0)["version"] == 1  # reads go on
    etcd.ctl("del", "--prefix", "/rubbish/")
    etcd.ctl("compact", str(etcd.revision()))
    etcd.ctl("defrag")
    etcd.ctl("alarm", "disarm")
    a.wait("swapped", since=since)
    healthy_again(a, since)


# ---- no going back ----

def restart_empty(etcd, token):
    etcd.stop()
    shutil.rmtree(os.path.join(etcd.folder, "1", "data.before"), ignore_errors=True)
    os.rename(*data_folders(etcd))
    path = os.path.join(etcd.folder, "1", "arguments")
    with open(path) as f:
        text = f.read()
    with open(path, "w") as f:
        f.write(text.replace(etcd.cluster, token))
    etcd.start()
    etcd.ready()


def data_folders(etcd):
    return [os.path.join(etcd.folder, "1", name) for name in ("data", "data.before")]


def restart_as_before(etcd):
    etcd.stop()
    now, before = data_folders(etcd)
    shutil.rmtree(now)
    os.rename(before, now)
    etcd.start()
    etcd.ready()


@pytest.mark.parametrize("another_id", [False, True])
def test_emptied(make_etcd, node, cluster, another_id):
    etcd = make_etcd()
    a = cluster(etcd)
    if another_id:
        a.ask("placer", 1, what="placer-won")
    for version in (2, 3, 4, 5):
        a.ask("swap", 3, version, 1, "2,3", what="swapped")
    since = a.here()
    restart_empty(etcd, "another" if another_id else etcd.cluster)
    # The very revision that our swap compares; it must not be sent there.
    revision = next(e for e in a.told if e["what"] == "written")["revision"]
    while etcd.revision() < revision:
        etcd.ctl("put", "/tidemark/%s/part/00000" % etcd.cluster,
                 '{"version":1001,"leader":3,"followers":[2]}')
    a.say("swap", 0, 2, 1, "2")
    a.say("read", 1)
    stopped = a.wait("health", since=since, health="stopped")
    assert "reset or restored" in stopped["why"]
    if another_id:
        a.wait("placer-lost", since=since)
    assert not a.all("swapped", since) and not a.all("read", since) and not a.all("lost", since)
    assert etcd.value("part/00000")["version"] == 1001
    # Another incarnation knows it, too.
    again = node(etcd, mark=a.mark)
    again.wait("health", health="stopped")
    # ops/cluster recover writes what the replicas report, and says: go on.
    for p in range(1, 4):
        etcd.ctl("put", "/tidemark/%s/part/%05d" % (etcd.cluster, p),
                 '{"version":1001,"leader":1,"followers":[2,3]}')
    a.say("accept")
    assert a.wait("lost", since=since)["version"] == 1001
    assert a.wait("read", since=since)["version"] == 1001
    healthy_again(a, since)
    a.ask("swap", 1, 1002, 1, "2", what="swapped")
    if another_id:
        a.wait("placer-won", since=since)
    again.kill()


@pytest.mark.parametrize("restarted", [False, True])
def test_its_disk_was_not_mounted_for_a_while(make_etcd, node, cluster, restarted):
    """It is used again as soon as it has its data, by whoever was started meanwhile as well."""
    etcd = make_etcd()
    a = cluster(etcd)
    a.ask("swap", 0, 2, 1, "2", what="swapped")
    save_mark(etcd, a, 0)
    since = a.here()
    restart_empty(etcd, etcd.cluster)
    a.wait("health", since=since, health="stopped")
    if restarted:
        a.kill()
        a, since = node(etcd, mark=a.mark), 0
        a.wait("health", health="stopped")
    a.say("swap", 0, 3, 1, "3")
    a.say("read", 1)
    restart_as_before(etcd)
    healthy_again(a, since)
    assert a.wait("swapped", since=since)["version"] == 3
    assert a.wait("read", since=since)["version"] == 1
    assert etcd.value("part/00000")["version"] == 3


@pytest.mark.parametrize("down_meanwhile", [False, True])
def test_restored_from_an_old_snapshot(make_etcd, node, cluster, tmp_path, down_meanwhile):
    etcd = make_etcd()
    a = cluster(etcd)
    snapshot = str(tmp_path / "snapshot")
    etcd.ctl("snapshot", "save", snapshot)
    for version in (2, 3, 4):
        a.ask("swap", 0, version, 1, "2", what="swapped")
    if down_meanwhile:
        a.kill()
    etcd.stop()
    data = os.path.join(etcd.folder, "1", "data")
    shutil.rmtree(data)
    peer = "https://127.0.0.1:%d" % (etcd.base + 1)
    etcds.etcdctl("snapshot", "restore", snapshot, "--name", "etcd1", "--data-dir", data,
                  "--initial-cluster", "etcd1=" + peer, "--initial-cluster-token", etcd.cluster,
                  "--initial-advertise-peer-urls", peer)
    etcd.start()
    etcd.ready()
    assert etcd.value("part/00000")["version"] == 1
    b = node(etcd, mark=a.mark) if down_meanwhile else a
    b.say("swap", 0, 2, 1, "3")
    assert "reset or restored" in b.wait("health", health="stopped")["why"]
    assert etcd.value("part/00000")["version"] == 1
    # Its revision reaches what we knew, and goes on.
    for i in range(6):
        etcd.ctl("put", "/tidemark/%s/part/00001" % etcd.cluster,
                 '{"version":%d,"leader":1,"followers":[2]}' % (i + 2))
    let_time_pass(6, "the node checks etcd again every 5 s")
    assert b.status()["health"] == "stopped" and etcd.value("part/00000")["version"] == 1


def make_elsewhere(make_etcd, etcd, tmp_path):
    """Another etcd, for the same cluster."""
    (tmp_path / "etcd1").mkdir()
    for name in os.listdir(etcd.folder):
        if name.endswith((".pem", ".key")):
            shutil.copy(os.path.join(etcd.folder, name), tmp_path / "etcd1")
    new = make_etcd()
    new.cluster = etcd.cluster
    return new


def recover_in(etcd, meta):
    """As ops/node recover does."""
    for p in range(4):
        etcd.ctl("put", "/tidemark/%s/part/%05d" % (etcd.cluster, p),
                 '{"version":1001,"leader":1,"followers":[2,3]}')
    etcd.ctl("put", "/tidemark/%s/meta" % etcd.cluster, json.dumps({**meta, "recovered": 5}))


@pytest.mark.parametrize("told", [False, True])
def test_what_it_was_before_runs_beside_the_recovered_one(make_etcd, cluster, tmp_path, told):
    """On the machines whose turn has not come yet."""
    etcd = make_etcd()
    new = make_elsewhere(make_etcd, etcd, tmp_path)
    a = cluster(etcd, urls=etcd.url() if told else etcd.url() + "," + new.url())
    meta = etcd.value("meta")
    since = a.here()
    restart_empty(etcd, etcd.cluster)
    a.wait("health", since=since, health="stopped")
    recover_in(new, meta)
    if told:
        a.say("accept", new.url())
    healthy_again(a, since)
    a.ask("swap", 0, 1002, 1, "2", what="swapped")
    new.ctl("put", "/tidemark/%s/part/00003" % new.cluster,
            '{"version":1002,"leader":3,"followers":[1]}')
    a.wait("news", since=since, partition=3, version=1002)  # the watch is there, too
    assert etcd.value("part/00000") is None


def test_recovered_on_another_machine(make_etcd, cluster, tmp_path):
    """Which had no etcd, so no node looks there. The list of places may be full."""
    etcd = make_etcd()
    a = cluster(etcd)
    since = a.here()
    etcd.kill()
    a.wait("health", since=since, health="silent")
    new = make_elsewhere(make_etcd, etcd, tmp_path)
    recover_in(new, {"partitions": 4})
    for port in range(1, 10):
        a.say("accept", "https://127.0.0.1:%d" % port)
    a.say("accept", new.url())
    healthy_again(a, since)
    assert a.ask("read", 0)["version"] == 1001


def test_a_row_of_the_past(etcd, cluster):
    """As after a restore whose revision has grown past what we knew."""
    a = cluster(etcd)
    a.ask("swap", 0, 2, 1, "2", what="swapped")
    a.ask("swap", 0, 3, 1, "2", what="swapped")
    etcd.ctl("put", "/tidemark/%s/part/00000" % etcd.cluster,
             '{"version":2,"leader":2,"followers":[1]}')
    assert "older" in a.wait("health", health="stopped")["why"]


# ---- answers that are late or lost ----

def test_answer_lost_and_repeated_elsewhere(etcd, cluster, proxy):
    """The swap is done; its answer never comes; the repeat finds our own name there."""
    p = proxy(etcd.port())
    a = cluster(etcd, urls=p.url + "," + etcd.url())
    since = a.here()
    p.hold_answers = True
    a.say("swap", 0, 2, 1, "2")
    done = a.wait("swapped", since=since)
    assert done["version"] == 2
    assert a.status()["repeats"] >= 1
    assert not a.all("lost", since)
    p.hold_answers = False
    time.sleep(0.5)
    assert etcd.value("part/00000")["version"] == 2


def test_answers_lost_of_many(etcd, cluster, proxy):
    p = proxy(etcd.port())
    a = cluster(etcd, partitions=120, urls=p.url + "," + etcd.url())
    before, since = etcd.revision(), a.here()
    p.hold_answers = True
    a.say("swap-all", 2, 1, "2")
    a.wait("swapped", since=since, count=120)
    assert not a.all("lost", since)
    assert etcd.revision() - before <= 12  # each was written once


def test_lost_when_somebody_followed_a_lost_answer(etcd, node, cluster, proxy):
    """Done, not answered, and somebody else went on from there: it is over for us."""
    p = proxy(etcd.port())
    a = cluster(etcd, urls=p.url)
    b = node(etcd, node=2)
    b.wait("listed")
    since = a.here()
    p.hold_answers = True
    a.say("swap", 0, 2, 1, "2")
    b.wait("news", partition=0, version=2)
    b.ask("swap", 0, 3, 2, "3", what="swapped")
    p.hold_answers = False
    end = time.monotonic() + etcds.LIMIT
    while not (a.all("lost", since) or a.all("swapped", since)):
        assert time.monotonic() < end
        time.sleep(0.01)
    # Either the late answer was still taken, or the repeat found the higher version.
    lost = a.all("lost", since)
    assert not lost or lost[0]["version"] == 3
    assert a.ask("read", 0)["version"] == 3


def test_swap_applied_later_than_its_repeat(etcd, cluster, proxy):
    """The first attempt reaches etcd seconds late, after a reading of the old version."""
    p = proxy(etcd.port())
    a = cluster(etcd, urls=p.url + "," + etcd.url())
    since = a.here()
    p.hold_requests = True
    a.say("swap", 0, 2, 1, "2")
    a.wait("swapped", since=since)  # by the other way
    a.ask("swap", 0, 3, 1, "2,3", what="swapped")
    applied = etcd.status()[0]["raftAppliedIndex"]
    p.hold_requests = False  # here comes the first one
    wait_until(lambda: etcd.status()[0]["raftAppliedIndex"] > applied, etcds.LIMIT)
    assert etcd.value("part/00000")["version"] == 3
    assert len(a.all("swapped", since)) == 2 and not a.all("lost", since)


def test_the_next_swap_does_not_wait_for_an_answer(etcd, node, cluster, proxy):
    """Its proposer has learnt elsewhere that the first one was done."""
    p = proxy(etcd.port())
    a = cluster(etcd, urls=p.url + "," + etcd.url())
    since = a.here()
    p.hold_answers = True
    a.say("swap", 0, 2, 1, "2")
    time.sleep(0.3)
    a.say("swap", 0, 3, 1, "2,3")
    a.wait("swapped", since=since, version=3)
    # The first one was done; it is told so, or that there is a higher version now.
    end = time.monotonic() + etcds.LIMIT
    while a.status()["unsettled"] > 0:
        assert time.monotonic() < end
        time.sleep(0.05)
    assert [t["version"] for t in a.all("lost", since)] in ([], [3])
    assert etcd.value("part/00000")["version"] == 3


def test_only_the_late_attempt_arrives(etcd, node, cluster, proxy):
    """All ways are closed but for the attempt that is under way: it is found to be done."""
    p = proxy(etcd.port())
    a = cluster(etcd, urls=p.url)
    b = node(etcd, node=2)
    b.wait("listed")
    since = a.here()
    p.hold_requests = True
    a.say("swap", 0, 2, 1, "2")
    time.sleep(0.5)
    assert p.holds.wait(etcds.LIMIT)
    assert b.ask("read", 0)["version"] == 1
    p.refuse = True
    assert p.refused.wait(etcds.LIMIT)  # our attempt has timed out
    assert b.ask("read", 0)["version"] == 1  # which settles nothing (R6)
    p.hold_requests = False
    b.wait("news", partition=0, version=2)
    assert not a.all("swapped", since)
    p.refuse = False
    assert a.wait("swapped", since=since)["version"] == 2
    assert not a.all("lost", since)


def test_a_slow_way_is_no_reason_for_doubles(etcd, cluster, proxy):
    p = proxy(etcd.port())
    a = cluster(etcd, urls=p.url)
    since = a.here()
    p.delay = 0.15
    for version in (2, 3, 4):
        a.ask("swap", 0, version, 1, "2", what="swapped")
    assert not a.all("lost", since)
    assert etcd.value("part/00000")["version"] == 4


def test_requests_to_a_slow_etcd_are_not_repeated(etcd, cluster, proxy):
    p = proxy(etcd.port())
    a = cluster(etcd, urls=p.url)
    repeats = []
    for version, delay in (2, 0.3), (3, 0.6):
        p.delay = delay  # in each direction
        a.ask("swap", 0, version, 1, "2", what="swapped")
        repeats.append(a.status()["repeats"])
    assert repeats[0] == repeats[1]


def test_connecting_may_take_longer_than_a_second(etcd, node, cluster, proxy):
    p = proxy(etcd.port())
    a = cluster(etcd)
    p.delay = 0.55  # in each direction, so the TLS handshake takes over a second
    b = node(etcd, node=2, urls=p.url)
    b.wait("listed")
    a.ask("swap", 0, 2, 1, "2", what="swapped")
    b.wait("news", partition=0, version=2)


# ---- the watch ----

def test_watch_goes_on_where_it_was(etcd, node, cluster, proxy):
    p = proxy(etcd.port())
    a = cluster(etcd)
    b = node(etcd, node=2, urls=p.url)
    b.wait("listed")
    since = b.here()
    p.cut()
    for version in (2, 3, 4):
        a.ask("swap", 0, version, 1, "2", what="swapped")
    assert p.refused.wait(etcds.LIMIT)
    p.refuse = False
    b.wait("news", since=since, partition=0, version=4)
    assert [n["version"] for n in b.all("news", since, partition=0)] == [2, 3, 4]  # no list


def test_compacted_under_the_watch(etcd, node, cluster, proxy):
    p = proxy(etcd.port())
    a = cluster(etcd)
    b = node(etcd, node=2, urls=p.url)
    b.wait("listed")
    since = b.here()
    p.cut()
    for version in (2, 3, 4):
        a.ask("swap", 0, version, 1, "2", what="swapped")
    etcd.ctl("compact", str(etcd.revision()))
    p.refuse = False
    b.wait("listed", since=since)
    assert [n["version"] for n in b.all("news", since, partition=0)] == [4]
    a.ask("swap", 0, 5, 1, "2", what="swapped")
    b.wait("news", since=since, partition=0, version=5)


def test_silence_is_noticed(etcd, node, cluster, proxy):
    """The way swallows everything, without a word: after 6 s the watch takes another."""
    p = proxy(etcd.port())
    a = cluster(etcd)
    b = node(etcd, node=2, urls=p.url + "," + etcd.url())
    b.wait("listed")
    a.ask("swap", 1, 2, 1, "2", what="swapped")
    b.wait("news", partition=1, version=2)  # the watch is established
    p.hold_answers = True
    a.ask("swap", 0, 2, 1, "2", what="swapped")
    b.wait("news", partition=0, version=2)


def test_a_stock_etcd_keeps_its_watch_until_that_misses_a_change(make_etcd, node, cluster, proxy):
    etcd = make_etcd(1, "--experimental-watch-progress-notify-interval", "10m")
    p = proxy(etcd.port())
    a = cluster(etcd)
    b = node(etcd, node=2, urls=p.url + "," + etcd.url())
    b.wait("listed")
    a.ask("swap", 1, 2, 1, "2", what="swapped")
    b.wait("news", partition=1, version=2)

    def watches_opened():
        metrics = subprocess.check_output(
            ["curl", "-sS", "--noproxy", "*", "--cacert", "ca.pem", "--cert", "client.pem", "--key",
             "client.key", etcd.url() + "/metrics"], cwd=etcd.folder, text=True)
        return re.search(r'grpc_server_started_total\{grpc_method="Watch".* (\d+)', metrics)[1]
    before = watches_opened()
    etcd.ctl("put", "/another/user", "of this etcd")
    let_time_pass(8, "the watches are silent for longer than their limit")
    assert watches_opened() == before

    # The check reads only the newest row, and the next list is due after a minute.
    p.hold_answers = True
    for partition in 0, 2:
        a.ask("swap", partition, 2, 1, "2", what="swapped")
    b.wait("news", limit=40, partition=0, version=2)


def test_a_node_that_stood_still(etcd, node, cluster):
    a = cluster(etcd)
    b = node(etcd, node=2)
    b.wait("listed")
    b.signal(signal.SIGSTOP)
    os.waitid(os.P_PID, b.process.pid, os.WSTOPPED)
    for version in (2, 3):
        a.ask("swap", 0, version, 1, "2", what="swapped")
    b.say("swap", 0, 2, 2, "1")  # what it believes
    b.signal(signal.SIGCONT)
    assert b.wait("lost")["version"] == 3


# ---- certificates ----

def sign(folder, name, usage, *options):
    assert certificates.sign(
        folder, name, name, "extendedKeyUsage=%s\nsubjectAltName=IP:127.0.0.1" % usage, "-cert",
        "ca.pem", "-keyfile", "ca.key", *(options or ("-days", "9")))


def test_certificates(etcd, node, cluster, tmp_path):
    cluster(etcd)
    other = str(tmp_path / "other")
    certificates.make_ca(other)
    sign(other, "stranger", "clientAuth")
    for kind in ("pem", "key"):
        shutil.copy("%s/stranger.%s" % (other, kind), etcd.folder)
    shutil.copy(other + "/ca.pem", etcd.folder + "/stranger-ca.pem")
    sign(etcd.folder, "expired", "clientAuth", "-enddate",
         time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() - 3600)))
    sign(etcd.folder, "wrong", "serverAuth")
    bad = [node(etcd, node=2, certificate=c) for c in ("stranger", "expired", "wrong", None,
                                                       "missing")]
    bad.append(node(etcd, node=2, ca="stranger-ca"))
    for d in bad:
        d.say("read", 0)
        d.say("swap", 0, 2, 2, "1")
    for d in bad:
        why = d.wait("health", health="silent")["why"]
        assert etcd.url() in why and len(why) > len(etcd.url()) + 10
        assert {t["what"] for t in d.told} == {"health"}
    assert "issuer certificate" in why or "self-signed certificate" in why  # what is wrong with it
    assert etcd.value("part/00000")["version"] == 1
    # It is replaced while the process runs: the next connection takes the new one.
    for kind in ("pem", "key"):
        shutil.copy("%s/client.%s" % (etcd.folder, kind), "%s/stranger.%s" % (etcd.folder, kind))
    bad[0].wait("swapped")


def test_a_slow_clock_takes_new_certificates(etcd):
    yesterday = int(time.time()) - 20 * 3600
    for name in ("server", "client"):
        subprocess.run(["openssl", "verify", "-attime", str(yesterday), "-CAfile", "ca.pem",
                        name + ".pem"], cwd=etcd.folder, check=True)


# ---- three members ----

@pytest.fixture
def three(three_members, fresh):
    return fresh(three_members)


def settle_swap(d, version):
    t = time.monotonic()
    done = d.ask("swap", 0, version, 1, "2", what="swapped")
    assert done["version"] == version and not d.all("lost")
    return time.monotonic() - t


def test_leader_of_etcd_killed(three, cluster):
    a = cluster(three)
    leader = three.leader()
    three.kill_now(leader)
    took = settle_swap(a, 2)
    print("settled after %.1f s" % took)
    three.gone(leader)
    three.start(leader)
    three.ready()
    assert took < 10  # 1.5 s on a quiet machine
    assert three.value("part/00000")["version"] == 2


def test_leader_of_etcd_paused(three, cluster):
    a = cluster(three)
    leader = three.leader()
    three.pause(leader)
    try:
        settle_swap(a, 2)
    finally:
        three.resume(leader)
    settle_swap(a, 3)
    three.ready()


def test_a_member_without_peers_forces_no_election_when_it_returns(make_etcd):
    etcd = make_etcd(3)
    term = etcd.status()[0]["raftTerm"]
    etcd.kill(2)
    etcd.kill(3)
    let_time_pass(8, "seven election timeouts or more")
    etcd.start(2)
    etcd.start(3)
    etcd.ready()
    # Each timeout would have raised the term, and a higher term deposes any leader.
    assert max(status["raftTerm"] for status in etcd.status()) < term + 6


def test_members_that_were_not_configured(three, cluster):
    a = cluster(three, urls=three.url(1) + ",+")
    wait_until(lambda: a.status()["members"] >= 3)  # as etcd tells them
    three.kill(1)
    settle_swap(a, 2)
    three.start(1)
    three.ready()


def test_any_member_gone(three, cluster):
    a = cluster(three)
    for version, member in ((2, 1), (3, 2), (4, 3)):
        three.kill(member)
        settle_swap(a, version)
        three.start(member)
        three.ready()
    assert three.value("part/00000")["version"] == 4


def test_majority_paused(three, cluster):
    a = cluster(three)
    since = a.here()
    for m in (1, 2):
        three.pause(m)
    try:
        a.say("swap", 0, 2, 1, "2")
        a.say("read", 1)
        a.wait("health", since=since, health="silent")
        assert not a.all("swapped", since) and not a.all("read", since)
    finally:
        for m in (1, 2):
            three.resume(m)
    a.wait("swapped", since=since)
    a.wait("read", since=since)
    healthy_again(a, since)
    three.ready()


def test_all_killed_and_started_again(three, cluster):
    a = cluster(three)
    settle_swap(a, 2)
    since = a.here()
    for m in (1, 2, 3):
        three.kill(m)
    a.say("swap", 0, 3, 1, "2,3")
    a.wait("health", since=since, health="silent")
    for m in (1, 2, 3):
        three.start(m)
    assert a.wait("swapped", since=since)["version"] == 3
    three.ready()
    healthy = [h for h in a.all("health", since)]
    assert all(h["health"] != "stopped" for h in healthy)
