"""Disks get full: of one node, and nobody is told; of too many, and changes are refused, but reads
go on. And a disk hangs."""
import concurrent.futures
import os
import threading
import time

import pytest

from accidents import mounted
from lib.clusters import OpsError
from lib.imapc import Closed, Lit
from lib.mails import simple_mail
from loads import STALL_LIMIT, Tally, append, subjects, timed

pytestmark = pytest.mark.ci

LEFT = 1 << 20
FULL_LIMIT = 120.0   # files that the log has already are filled first
LOOKED_AT = 2.0      # seconds, after a node says that its disk hangs
CALM = 5.0           # a disk that is full stays full for so long
ROOM_LIMIT = 120.0   # from a deletion on: promised
NOTICED_LIMIT = 60.0
AGAIN_LIMIT = 180.0  # RocksDB looks every 5 s; then the partitions come back


@pytest.fixture
def with_small_disks(make_cluster):
    return lambda *nodes, **kw: mounted(make_cluster, small_disks=nodes, **kw)


class Filler:
    """Appends what is large through some node, until it is stopped or refused."""

    def __init__(self, client):
        self.client, self.refused, self.over = client, None, threading.Event()
        self.client.timeout = FULL_LIMIT
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        while self.refused is None and not self.over.is_set():
            # What can be compressed fills no disk.
            mail = simple_mail(subject="large", body=os.urandom(50000).hex() + "\r\n")
            try:
                r = self.client.cmd("APPEND INBOX ", Lit(mail, plus=True))
                self.refused = None if r.ok else r
            except Closed as e:
                self.refused = e

    def end(self):
        self.over.set()
        self.thread.join()


def is_full(cluster, node):
    cluster.disks[node].narrow(LEFT)
    return cluster.admin(node).metrics()["tidemark_log_full"] == 1


def test_the_owners_disk_is_full_and_nobody_is_told(with_small_disks):
    cluster = with_small_disks(2)
    a = cluster.account(owner=2)
    cluster.wait_healthy()  # While another node is out of sync, a full disk refuses changes (R4).
    tallies = [Tally(cluster.connect(n, a)) for n in cluster.ids()]
    filler = Filler(cluster.connect(1, cluster.account(owner=2)))
    cluster.wait_until(lambda s: is_full(cluster, 2) and all(
        p["leader"] != 2 for p in s["partitions"]), FULL_LIMIT, "led by the others")
    there = len(subjects(cluster.connect(2, a, select="INBOX")))
    assert there > 0
    c = cluster.connect(2, a, select="INBOX")
    assert c.cmd("STORE 1 +FLAGS (while-full)").ok
    cluster.disks[2].widen()
    cluster.wait_healthy(AGAIN_LIMIT)
    filler.end()
    for t in tallies:
        t.end()
        assert t.longest < STALL_LIMIT, t.longest
    assert filler.refused is None
    done = sorted(i for t in tallies for i in t.done)
    for n in cluster.ids():
        assert subjects(cluster.connect(n, a, select="INBOX")) == done
    print("longest stall %.2f s" % max(t.longest for t in tallies))


def is_refused(cluster, n, a):
    """A change through node n. One that was under way when the disks got full may have happened."""
    try:
        r = cluster.connect(n, a, select="INBOX").cmd("STORE 1 +FLAGS (k)")
    except Closed:
        return False
    return r.no and r.code == "UNAVAILABLE"


@pytest.mark.slow
def test_too_many_disks_are_full(with_small_disks):
    """Two of three: what the third has left, nobody can use any more."""
    cluster = with_small_disks(1, 2, 3)
    a = cluster.account(owner=1)
    append(cluster.connect(2, a), simple_mail(subject="tally 1"))
    fillers = [Filler(cluster.connect(n, cluster.account(owner=n))) for n in cluster.ids()]
    cluster.wait_until(lambda s: sum([is_full(cluster, n) for n in cluster.ids()]) > 1 and
                       is_refused(cluster, 1, a), FULL_LIMIT, "full")
    for n in cluster.ids():
        c = cluster.connect(n, a, select="INBOX")
        assert subjects(c) == [1]
        r = c.cmd("STORE 1 +FLAGS (k)")
        assert r.no and r.code == "UNAVAILABLE", r
    for n in cluster.ids():
        cluster.disks[n].widen()
    cluster.wait_healthy(AGAIN_LIMIT)
    for f in fillers:
        f.end()
    for n in cluster.ids():
        assert cluster.connect(n, a, select="INBOX").cmd("STORE 1 +FLAGS (again%d)" % n).ok


def test_mail_is_deleted_to_make_room(with_small_disks):
    """All disks are full: what takes away goes on, through every node."""
    cluster = with_small_disks(1, 2, 3)
    a = cluster.account(owner=1)
    for i in range(1, 5):
        append(cluster.connect(2, a), simple_mail(subject="tally %d" % i))
    cluster.wait_until(lambda s: all(
        cluster.admin(n).metrics()["tidemark_disk_reserve_bytes"] > 0 for n in cluster.ids()),
        what="reserves")
    for n in cluster.ids():
        cluster.disks[n].narrow(LEFT)
    cluster.wait_until(lambda s: all(
        cluster.admin(n).metrics()["tidemark_log_full"] == 1 for n in cluster.ids()),
        what="full")
    cluster.wait_until(lambda s: is_refused(cluster, 1, a), what="refusing")
    for n in cluster.ids():
        c = cluster.connect(n, a, select="INBOX")
        assert c.cmd("STORE 1 +FLAGS (\\Deleted)").ok
        assert c.cmd("EXPUNGE").ok
    for n in cluster.ids():
        assert subjects(cluster.connect(n, a, select="INBOX")) == [4]
        cluster.disks[n].widen()
    cluster.wait_healthy(AGAIN_LIMIT)
    cluster.wait_until(lambda s: not is_refused(cluster, 1, a), what="taking changes")


def takes_mail(c, size=1000):
    """An attachment: random text would be a search index as large as the mail."""
    mail = b"Subject: large\r\nContent-Type: image/png\r\n\r\n%s\r\n"
    r = c.cmd("APPEND INBOX ", Lit(mail % os.urandom(size // 2).hex().encode(), plus=True))
    assert r.ok or r.code == "UNAVAILABLE", r
    return r.ok


def fill_all(people, size):
    """Until nobody's mail has found a place for some seconds."""
    taken = [time.monotonic()]

    def fill(c):
        while time.monotonic() < taken[0] + CALM:
            if takes_mail(c, size):
                taken[0] = time.monotonic()
            else:
                time.sleep(0.1)
    with concurrent.futures.ThreadPoolExecutor(len(people)) as pool:
        for done in [pool.submit(fill, c) for c in people]:
            done.result()


def free_bytes(cluster):
    return min(cluster.admin(n).metrics()["tidemark_disk_free_bytes"] for n in cluster.ids())


@pytest.mark.slow
@pytest.mark.parametrize("megabytes, size, args", [
    (300, 900_000, "--loops 1 --collect-after 5"),
    (600, 300_000, "--loops 2"),
    (300, 20_000, "--loops 2"),
])
def test_what_is_deleted_makes_room_on_all_nodes(with_small_disks, megabytes, size, args):
    """Equal disks get full together, whichever was the first, and stay as small."""
    cluster = with_small_disks(1, 2, 3, disk_bytes=megabytes << 20, partitions=4, args=args)
    people = [cluster.connect(n, cluster.account(owner=n), select="INBOX", timeout=FULL_LIMIT)
              for n in cluster.ids()]
    fill_all(people, size)
    assert free_bytes(cluster) < megabytes << 18
    for c in people:
        c.okay("NOOP")
        c.okay("STORE 1:%d +FLAGS.SILENT (\\Deleted)" % (c.mirror.exists * 3 // 4))
        c.okay("EXPUNGE")
    cluster.wait_until(lambda s: all([takes_mail(c) for c in people]) and
                       free_bytes(cluster) > megabytes << 18, ROOM_LIMIT, "taking mail")
    cluster.wait_healthy()


@pytest.mark.slow
def test_a_node_starts_on_a_full_disk(with_small_disks):
    """Nothing is left on it but the reserve: mail can be read and deleted there, and it is ready when
    there is room. Whatever else keeps it from writing there is said."""
    cluster = with_small_disks(2)
    a = cluster.account(owner=1)
    append(cluster.connect(1, a), simple_mail(subject="tally 1"))
    cluster.wait_until(lambda s: cluster.admin(2).metrics()["tidemark_disk_reserve_bytes"] > 0)
    cluster.kill(2)
    cluster.disks[2].narrow(0)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        ready = pool.submit(cluster.start, 2)
        try:
            cluster.wait_until(lambda s: serves(cluster, 2), what="serving")
            c = cluster.connect(2, a, select="INBOX")
            assert c.cmd("STORE 1 +FLAGS (\\Deleted)").ok and c.cmd("EXPUNGE").ok
        finally:
            cluster.disks[2].widen()
        ready.result()
    cluster.kill(2)
    in_the_way = os.path.join(cluster.data(2), "boots.new")
    os.mkdir(in_the_way)
    with pytest.raises(OpsError, match="cannot note this start in the data directory"):
        cluster.start(2)
    os.rmdir(in_the_way)
    cluster.start(2)
    cluster.wait_healthy(AGAIN_LIMIT)


def serves(cluster, node):
    try:
        return cluster.admin(node).request("GET", "/serving")[0] == 200
    except OSError:
        return False


def test_the_owners_disk_hangs(make_cluster):
    """The node is alive and answers heartbeats; it gives up by itself what it leads."""
    cluster = mounted(make_cluster, hanging_disks=(2,))
    a = cluster.account(owner=2)
    t = Tally(cluster.connect(1, a))
    cluster.wait_until(lambda s: len(t.done) > 10, what="under load")
    cluster.disks[2].hang()
    cluster.wait_until(lambda s: all(p["leader"] != 2 for p in s["partitions"]), what="led by others")
    seen = len(t.done)
    cluster.wait_until(lambda s: len(t.done) > seen + 10, what="going on")
    assert 2 in cluster.up()
    cluster.disks[2].go_on()
    cluster.wait_healthy()
    t.end()
    assert t.longest < STALL_LIMIT, t.longest
    for n in cluster.ids():
        assert subjects(cluster.connect(n, a, select="INBOX")) == t.done
    print("longest stall %.2f s" % t.longest)


@pytest.mark.slow
@pytest.mark.parametrize("hangs", ["owner", "other"])
def test_of_two_nodes_ones_disk_hangs(make_cluster, hangs):
    """A change needs both; who reads goes on, and changes do when the disk does. (Nothing is selected:
    to claim what is \\Recent is a change.)"""
    cluster = mounted(make_cluster, nodes=2, partitions=4, hanging_disks=(2,))
    a = cluster.account(owner=2 if hangs == "owner" else 1)
    c, under_way = cluster.connect(1, a), cluster.connect(1, a)
    cluster.disks[2].hang()
    under_way.send("APPEND INBOX ", Lit(simple_mail(), plus=True))
    longest, since, end = 0.0, None, time.monotonic() + NOTICED_LIMIT
    while since is None or time.monotonic() < since + LOOKED_AT:
        assert since is not None or time.monotonic() < end, "it has not noticed its disk"
        r, t = timed(lambda: c.cmd("STATUS INBOX (MESSAGES)"))
        assert r.ok, r
        longest = max(longest, t)
        if since is None and "this node has stalled" in cluster.log(2):
            since = time.monotonic()
    assert longest < STALL_LIMIT, longest
    cluster.disks[2].go_on()
    cluster.wait_until(lambda s: not is_refused(cluster, 1, a), what="taking changes")
    append(cluster.connect(1, a), simple_mail())
    print("longest stall %.2f s" % longest)
