"""What the configuration of a cluster can change: strict reads, min-insync, when a node is replaced."""
import time

import pytest

from lib.imapc import Closed, Lit
from lib.mails import simple_mail
from loads import STALL_LIMIT, Tally, append, subjects

ALONE_LIMIT = 90.0    # after 30 s alone a partition is read-only
REPLACE_LIMIT = 90.0
SHORT, LONG = 1.5, 9.0  # seconds, for 30 frames


def test_strict_reads_are_never_stale(make_cluster):
    """The owner is paused, and what others then changed it shows when it goes on, though no clock of
    its own has told it that it leads no more."""
    cluster = make_cluster(options=["reads: strict"])
    a = cluster.account()
    o, (x, y) = a.owner, cluster.others(a.owner)
    append(cluster.connect(x, a), simple_mail())
    old = cluster.connect(o, a, select="INBOX")
    c = cluster.connect(x, a, select="INBOX")
    for round_ in range(20):
        assert c.cmd("STORE 1 +FLAGS (r%d)" % round_).ok
        old.okay("NOOP")
        flags = old.okay("FETCH 1 (FLAGS)").fetches()[-1][1]["FLAGS"]
        assert "r%d" % round_ in flags, (round_, flags)
    cluster.pause(o)
    old.send_raw("x1 NOOP\r\nx2 FETCH 1 (FLAGS)\r\n")
    assert c.cmd("STORE 1 +FLAGS (while-paused)").ok
    cluster.resume(o)
    shown = []
    r = old.read_response()
    while r.kind != "x2":
        if r.name == "FETCH":
            shown = r.items.get("FLAGS")
        r = old.read_response()
    assert r.name == "OK" and "while-paused" in shown, (r, shown)


@pytest.mark.slow
def test_fewer_than_min_insync_take_no_changes(make_cluster):
    """Of three nodes two are gone: the last one refuses changes, soon shows what it has, and takes
    changes again when one is back. What was under way has happened on one disk at most, and is not
    answered OK."""
    cluster = make_cluster()
    a = cluster.account(owner=1)
    append(cluster.connect(1, a), simple_mail(subject="tally 1"))
    c = cluster.connect(1, a, select="INBOX")
    cluster.kill(2)
    cluster.wait_until(lambda s: all(len(p["followers"]) == 1 for p in s["partitions"]))
    under_way = cluster.connect(1, a)  # after the kill, a login works only until the lease ends
    cluster.kill(3)
    tag = under_way.send("APPEND INBOX ", Lit(simple_mail(subject="tally 9"), plus=True))
    cluster.wait_until(lambda s: all(not p["followers"] and p["state"] == "leading"
                                     for p in s["partitions"]), ALONE_LIMIT, "read-only")
    c.timeout = under_way.timeout = ALONE_LIMIT  # they wait for the others, until their deadline
    with pytest.raises(Closed):
        print(under_way.wait(tag))
    r = c.cmd("APPEND INBOX ", Lit(simple_mail(subject="tally 2"), plus=True))
    assert r.no and r.code == "UNAVAILABLE", r
    assert subjects(cluster.connect(1, a, select="INBOX")) in ([1], [1, 9])
    cluster.start(2)
    cluster.wait_until(lambda s: all(p["followers"] for p in s["partitions"]), what="two again")
    append(cluster.connect(2, a), simple_mail(subject="tally 3"))
    assert subjects(cluster.connect(1, a, select="INBOX")) in ([1, 3], [1, 3, 9])


@pytest.mark.ci
def test_a_node_that_is_gone_is_replaced(make_cluster):
    cluster = make_cluster(4, options=["replace-after: 5s"])
    a = cluster.account(owner=4)
    t = Tally(cluster.connect(1, a))
    cluster.kill(4)
    s = cluster.wait_until(
        lambda s: all(sorted([p["leader"]] + p["followers"]) == [1, 2, 3]
                      for p in s["partitions"]), REPLACE_LIMIT, "on the other three")
    t.end()
    assert t.longest < STALL_LIMIT, t.longest
    assert any("node 4 is down" in w for w in s["why"]), s["why"]
    for n in (1, 2, 3):
        assert subjects(cluster.connect(n, a, select="INBOX")) == t.done


@pytest.mark.ci
def test_strict_reads_of_guests_are_not_slow(make_cluster):
    """Whether a guest may go on is proven for each frame, which takes a heartbeat."""
    cluster = make_cluster(options=["reads: strict"])
    owner, guest = cluster.account(owner=1), cluster.account(owner=2)
    host, c = cluster.connect(1, owner), cluster.connect(2, guest)
    big = simple_mail() + (b"x" * 76 + b"\r\n") * 50000
    append(host, big)
    host.okay("SETACL INBOX %s lr" % guest.name)
    c.okay('SELECT "Other Users/%s/INBOX"' % owner.name)
    took = []
    while len(took) < 5 and min(took + [LONG]) > SHORT:
        start = time.monotonic()
        assert len(c.okay("FETCH 1 BODY.PEEK[]").fetches()[0][1]["BODY[]"]) == len(big)
        took.append(time.monotonic() - start)
    assert min(took) < SHORT, took
