"""Nodes die, hang and come back; sessions on the other nodes go on, and nothing is lost."""
import contextlib
import os
import re
import signal
import subprocess
import threading
import time

import pytest

from accidents import ETCD_UNREACHABLE, wait_for_etcd_health
from lib.imapc import Closed, Lit
from lib.mails import simple_mail
from lib.server import ROOT
from lib.waiting import let_time_pass, wait_until
from loads import STALL_LIMIT, Tally, append, fill, subjects, timed
from tidemark.messages import Trouble
from tidemark.node_reports import known_to


def test_the_owner_is_killed_and_a_session_elsewhere_goes_on(cluster):
    a = cluster.account()
    o, (x, y) = a.owner, cluster.others(a.owner)
    t = Tally(cluster.connect(x, a))
    t.wait_for_more()
    cluster.kill(o)
    t.wait_for_more()
    t.end()
    assert t.longest < STALL_LIMIT, t.longest
    assert cluster.owner(a.name) != o
    for n in (x, y):
        assert subjects(cluster.connect(n, a, select="INBOX")) == t.done
    print("longest stall %.2f s" % t.longest)


@pytest.mark.slow  # as test_a_killed_node_catches_up_and_can_lead_again
def test_a_follower_is_killed(cluster):
    cluster.wait_spread()
    a = cluster.account()
    o, (x, y) = a.owner, cluster.others(a.owner)
    t = Tally(cluster.connect(y, a))
    t.wait_for_more()
    cluster.kill(x)
    t.wait_for_more()
    t.end()
    assert t.longest < STALL_LIMIT
    assert cluster.owner(a.name) == o
    s = cluster.status()
    assert not s["healthy"] and any("node %d is down" % x in w for w in s["why"]), s["why"]
    cluster.heal()
    for n in cluster.ids():
        assert subjects(cluster.connect(n, a, select="INBOX")) == t.done


def test_the_owner_is_killed_under_idle(cluster):
    a = cluster.account()
    o, (x, y) = a.owner, cluster.others(a.owner)
    append(cluster.connect(x, a), simple_mail())
    c = cluster.connect(y, a, select="INBOX")
    tag = c.idle()
    cluster.kill(o)
    append(cluster.connect(x, a), simple_mail(subject="after"))
    c.idle_until(lambda got: any(r.name == "EXISTS" and r.number == 2 for r in got), 20)
    c.idle_done(tag)


@pytest.mark.slow
def test_the_owner_is_killed_under_a_fetch_of_10000(cluster):
    a = cluster.account()
    o, (x, y) = a.owner, cluster.others(a.owner)
    c = cluster.connect(x, a)
    fill(c, 10000)
    c.select()
    got = {}

    def fetch():
        got["r"] = c.cmd("FETCH 1:* (UID FLAGS BODY.PEEK[HEADER.FIELDS (SUBJECT)])")
    t = threading.Thread(target=fetch)
    t.start()
    time.sleep(0.1)
    cluster.kill(o)
    t.join()
    assert got["r"].ok, got["r"].tagged
    assert [n for n, _ in got["r"].fetches()] == list(range(1, 10001))


@pytest.mark.ci
def test_the_owner_is_killed_under_an_append_of_20_mb(cluster):
    a = cluster.account()
    o, (x, y) = a.owner, cluster.others(a.owner)
    c = cluster.connect(x, a)
    mail = simple_mail(subject="20 MB", body=("y" * 76 + "\r\n") * (20 * 1024 * 1024 // 78))
    half = len(mail) // 2
    c.send_raw("a1 APPEND INBOX {%d+}\r\n" % len(mail))
    c.send_raw(mail[:half])
    cluster.kill(o)
    c.send_raw(mail[half:])
    c.send_raw("\r\n")
    r = c.read_response()
    while r.kind == "*":
        r = c.read_response()
    assert r.kind == "a1" and r.name == "OK", r
    f = cluster.connect(y, a, select="INBOX").okay("FETCH 1:* BODY.PEEK[]").fetches()
    assert len(f) == 1 and f[0][1]["BODY[]"] == mail


def test_the_owner_is_killed_under_100_pipelined_stores(cluster):
    a = cluster.account()
    o, (x, y) = a.owner, cluster.others(a.owner)
    c = cluster.connect(x, a)
    append(c, simple_mail())
    r = c.select()
    before = int(r.codes()["HIGHESTMODSEQ"][0])
    tags = [c.send("STORE 1 +FLAGS (k%d)" % i) for i in range(100)]
    cluster.kill(o)
    assert all(c.wait(t).ok for t in tags)
    d = cluster.connect(y, a)
    r = d.okay("SELECT INBOX (CONDSTORE)")
    flags = d.okay("FETCH 1 (FLAGS)").fetches()[0][1]["FLAGS"]
    assert {"k%d" % i for i in range(100)} <= set(flags)
    # Each took effect once: 100 changes are 100 mod-sequences.
    assert int(r.codes()["HIGHESTMODSEQ"][0]) == before + 100


def test_a_paused_owner_comes_back_deposed(cluster):
    a = cluster.account()
    o, (x, y) = a.owner, cluster.others(a.owner)
    append(cluster.connect(x, a), simple_mail())
    old = cluster.connect(o, a, select="INBOX")
    cluster.pause(o)
    c = cluster.connect(x, a, select="INBOX")
    r, stall = timed(lambda: c.cmd("STORE 1 +FLAGS (while-paused)"))
    assert r.ok and stall < STALL_LIMIT, (r, stall)
    # What the paused one finds in its socket when it goes on must not be answered from old state.
    old.send_raw("x1 FETCH 1 (FLAGS)\r\n")
    let_time_pass(10, "the pause outlasts the leases and the timeouts of the connections")
    assert cluster.owner(a.name) != o  # afterwards, the balancer may give the partition back
    cluster.resume(o)
    flags = []
    r = old.read_response()
    while r.kind != "x1":
        if r.name == "FETCH":
            flags.append(r.items.get("FLAGS"))
        r = old.read_response()
    assert r.name == "OK" and any("while-paused" in f for f in flags), (r, flags)
    cluster.wait_healthy()
    for n in cluster.ids():
        f = cluster.connect(n, a, select="INBOX").okay("FETCH 1 (FLAGS)").fetches()[0][1]
        assert "while-paused" in f["FLAGS"]


def test_all_nodes_are_killed_at_once(cluster):
    a = cluster.account()
    tallies = [Tally(cluster.connect(n, a)) for n in cluster.ids()]
    for t in tallies:
        t.wait_for_more()
    for n in cluster.ids():
        cluster.kill(n)
    answered = 0
    for t in tallies:
        with contextlib.suppress(Closed, OSError):  # it may just have had its last answer
            t.end()
        answered += len(t.done)
    assert answered > 0
    cluster.heal()
    c = cluster.connect(1, a, select="INBOX")
    there = subjects(c)
    # One may have been on its way for each, and happened or not.
    assert answered <= len(there) <= answered + len(tallies)
    for t in tallies:
        assert set(t.done) <= set(there)


@pytest.mark.slow  # as test_without_etcd_nothing_is_begun
def test_etcd_is_killed_and_everything_goes_on(cluster):
    a = cluster.account()
    o, (x, y) = a.owner, cluster.others(a.owner)
    c = cluster.connect(x, a)
    t = Tally(c)
    cluster.etcd_signal(1, signal.SIGKILL)
    wait_for_etcd_health(cluster, ETCD_UNREACHABLE)
    t.wait_for_more()
    t.end()
    assert t.longest < STALL_LIMIT, t.longest
    s = cluster.status()
    assert any("etcd" in w for w in s["why"]) or not s["healthy"], s["why"]
    cluster.heal()
    assert subjects(cluster.connect(y, a, select="INBOX")) == t.done


@pytest.mark.slow
def test_without_etcd_the_owner_is_away_for_a_moment(cluster):
    """Nobody can take over meanwhile, and nobody's attempt is in its way when it is back."""
    cluster.wait_spread()
    a = cluster.account()
    t = Tally(cluster.connect(cluster.others(a.owner)[0], a))
    cluster.etcd_signal(1, signal.SIGKILL)
    time.sleep(0.5)
    cluster.pause(a.owner)
    let_time_pass(3, "the pause outlasts the lease")
    cluster.resume(a.owner)
    seen = len(t.done)
    cluster.wait_until(lambda s: len(t.done) > seen + 20, STALL_LIMIT, "going on without etcd")
    t.end()
    c = cluster.connect(a.owner, a, select="INBOX")
    assert subjects(c) == t.done
    assert cluster.owner(a.name) == a.owner
    cluster.heal()


@pytest.mark.ci
def test_after_a_restart_without_etcd_the_status_knows_which_nodes_run(make_cluster):
    def states():
        with contextlib.suppress(Trouble):  # node 1 is starting
            return [node["state"] for node in known_to(cluster.nodes[1]["admin"])]
    cluster = make_cluster(partitions=2)
    cluster.etcd_signal(1, signal.SIGKILL)
    cluster.kill(1)
    starting = subprocess.Popen(  # It would wait for etcd.
        [os.path.join(ROOT, "ops", "cluster"), "start", "--dir", cluster.dir, "--node", "1"],
        env=cluster.env, stdout=subprocess.DEVNULL)
    try:
        wait_until(lambda: "etcd is unreachable" in cluster.log(1).rpartition("listening")[2])
        wait_until(lambda: states() == ["up", "up", "up"], 30, step=0.2)
    finally:
        starting.kill()
        starting.wait()
    cluster.kill(3)
    wait_until(lambda: states() == ["up", "up", "down"], 30, step=0.2)
    health = cluster.admin(1).checked("GET", "/cluster/health")
    assert [node["state"] for node in health["nodes"]][:2] == ["up", "up"]


@pytest.mark.ci
def test_etcd_and_then_the_owner_are_killed(cluster):
    """No failover without the coordinator; when it is back, it happens."""
    a = cluster.account()
    o, (x, y) = a.owner, cluster.others(a.owner)
    c = cluster.connect(x, a)
    append(c, simple_mail())
    cluster.etcd_signal(1, signal.SIGKILL)
    time.sleep(0.5)
    cluster.kill(o)
    got = {}

    def later():
        got["r"] = c.cmd("APPEND INBOX ", Lit(simple_mail(subject="late"), plus=True))
    t = threading.Thread(target=later)
    t.start()
    let_time_pass(3, "etcd is away for longer than a takeover would take")
    assert t.is_alive()
    cluster.ops("start", "--etcd", 1)
    t.join(30)
    assert got["r"].ok, got["r"]
    assert cluster.owner(a.name) != o


@pytest.mark.slow
def test_the_leaders_of_both_are_killed(make_cluster):
    """The owner, and the one of three etcd members that leads."""
    cluster = make_cluster(etcd=3)
    a = cluster.account()
    t = Tally(cluster.connect(cluster.others(a.owner)[0], a))
    cluster.wait_until(lambda s: len(t.done) > 10, what="under load")
    cluster.etcd_signal(cluster.etcd_leader(), signal.SIGKILL)
    cluster.kill(a.owner)
    seen = len(t.done)
    cluster.wait_until(lambda s: len(t.done) > seen + 10, what="going on")
    t.end()
    assert t.longest < STALL_LIMIT, t.longest
    assert cluster.owner(a.name) != a.owner
    print("longest stall %.2f s" % t.longest)


@pytest.mark.ci
def test_a_killed_node_catches_up_and_can_lead_again(cluster):
    a = cluster.account()
    o, (x, y) = a.owner, cluster.others(a.owner)
    c = cluster.connect(x, a)
    cluster.kill(y)
    fill(c, 300)
    cluster.heal()
    assert all(y in p["followers"] + [p["leader"]] for p in cluster.status()["partitions"])
    cluster.kill(o)
    r, stall = timed(lambda: c.cmd("SELECT INBOX"))
    assert r.ok and r.one("EXISTS").number == 300 and stall < 15
    if cluster.owner(a.name) == x:
        cluster.heal()
        cluster.kill(x)
    d = cluster.connect(y, a)
    assert d.okay("SELECT INBOX").one("EXISTS").number == 300


@pytest.mark.slow
def test_strangers_at_the_inner_ports(cluster):
    import socket
    cluster.wait_spread()
    a = cluster.account()
    o, (x, y) = a.owner, cluster.others(a.owner)
    t = Tally(cluster.connect(x, a))
    for place in (4, 5, 6):
        for n in cluster.ids():
            port = cluster.port(n) + place
            for data in (b"", b"GET / HTTP/1.0\r\n\r\n", os.urandom(4096),
                         b"\0SP\0\0\x50\0\0" + b"\xff" * 64,
                         b"\0SP\0\0\x50\0\0" + (100).to_bytes(8, "big") + os.urandom(100)):
                with socket.create_connection(("127.0.0.1", port), timeout=10) as s:
                    try:
                        s.sendall(data)
                        s.settimeout(0.1)
                        s.recv(100)
                    except OSError:
                        pass
    t.end()
    assert t.longest < STALL_LIMIT, t.longest
    cluster.wait_healthy()
    assert cluster.owner(a.name) == o


def taken_back(log):
    """Whom the leader took on because too few were left: partition -> the first of them."""
    found = {}
    for line in log.splitlines():
        if "adding learner (not enough replicas)" in line:
            partition, peer = re.search(r"partition=(\d+) peer=(\d+)", line).groups()
            found.setdefault(int(partition), int(peer))
    return found


@pytest.mark.slow
def test_a_leader_that_was_left_alone_and_restarts_takes_former_members_back(make_cluster):
    """They have everything; whoever was none would have to be sent it."""
    cluster = make_cluster(nodes=4)
    led = {p["id"]: p["followers"] for p in cluster.wait_healthy()["partitions"] if p["leader"] == 1}
    for n in (2, 3, 4):
        cluster.kill(n)
    cluster.wait_until(lambda s: all(p["leader"] == 1 and not p["followers"]
                                     for p in s["partitions"] if p["id"] in led), 60, "alone")
    cluster.kill(1)
    before = len(cluster.log(1))
    for n in (4, 3, 2, 1):
        cluster.start(n)
    cluster.wait_healthy()
    taken = taken_back(cluster.log(1)[before:])
    assert taken and all(peer in led[p] for p, peer in taken.items() if p in led), (taken, led)
