"""The network between nodes is cut, loses packets or is slow; clients still reach every node."""
import json
import threading
import time

import pytest

from accidents import cut_cluster
from lib.mails import simple_mail
from lib.waiting import let_time_pass, wait_until
from loads import STALL_LIMIT, Tally, append, subjects
from repairs import STOPPED, fill_state, spoil_state, start_as_leader

PAUSE_LIMIT = 5.0  # seconds, where nothing should be noticed; on a busy machine
READY_LIMIT = 15.0  # without waiting for anybody to hand over to it
ROUNDS, ROUNDS_LIMIT = 20, 60.0  # undisturbed rounds of probes, and the seconds to collect them


@pytest.fixture(scope="module")
def apart():
    with cut_cluster() as c:
        yield c


@pytest.fixture
def wide(apart):
    apart.heal()
    yield apart
    apart.net.mend()
    apart.close_clients()


def places(cluster, node):
    return ["node%d" % node], ["node%d" % n for n in cluster.others(node)]


@pytest.mark.parametrize("way", ["both", *(pytest.param(w, marks=pytest.mark.slow)
                                          for w in ("it is not heard", "it does not hear"))])
def test_an_owner_that_is_cut_off_answers_nothing_stale(wide, way):
    a = wide.account()
    o, (x, y) = a.owner, wide.others(a.owner)
    append(wide.connect(x, a), simple_mail())
    old = wide.connect(o, a, select="INBOX")
    old.timeout = 120
    c = wide.connect(x, a, select="INBOX")
    one, others = places(wide, o)
    if way == "it does not hear":
        wide.net.cut(others, one, both=False)
    else:
        wide.net.cut(one, others, both=way == "both")
    assert c.cmd("STORE 1 +FLAGS (while-cut)").ok
    shown = []

    def look():
        old.okay("NOOP")
        shown.append(old.okay("FETCH 1 (FLAGS)").fetches()[-1][1]["FLAGS"])
    looking = threading.Thread(target=look)
    looking.start()
    looking.join(3)
    assert not shown or "while-cut" in shown[0]  # it waits, or has learnt it
    wide.net.mend()
    looking.join(120)
    assert shown and "while-cut" in shown[0], shown
    wide.wait_healthy()


@pytest.mark.ci
def test_a_leader_that_has_missed_a_new_password_ends_no_session_when_it_returns(wide):
    a = wide.account()
    x = wide.others(a.owner)[0]
    wide.admin(x).passwd(a.name, "the-first-change")
    wide.net.cut(*places(wide, a.owner))
    a.password = "the-second-change"
    wide.admin(x).passwd(a.name, a.password)
    session = wide.connect(x, a)
    let_time_pass(2, "the former leader repeats the first change")
    wide.net.mend()
    wide.wait_healthy()
    session.okay("NOOP")


def silent_to(cluster, node):
    """What the others that this node reaches say: node -> who does not answer it."""
    status, body, _ = cluster.admin(node).request("GET", "/cluster/reach")
    assert status == 200, body
    return {n["node"]: n["silent"] for n in json.loads(body)["nodes"]}


@pytest.mark.ci
def test_the_backups_of_a_node_that_is_not_heard_do_not_count(wide):
    def detail():
        backups = wide.admin(a).checked("GET", "/cluster/health")["backups"]
        assert backups["lacking"]
        return backups["detail"]
    a, b, _ = wide.ids()
    wait_until(lambda: "unknown" not in detail())
    wide.net.cut(["node%d" % a], ["node%d" % b])
    wait_until(lambda: "the backups of node %d are unknown" % b in detail())


@pytest.mark.slow
def test_one_line_is_cut_and_a_third_node_says_so(wide):
    """One of the two has just started, so it leads little, or nothing yet."""
    a, b, c = wide.ids()
    wide.kill(b)
    wide.start(b)
    wait_until(lambda: b in silent_to(wide, c))
    wide.net.cut(["node%d" % a], ["node%d" % b])
    wait_until(lambda: silent_to(wide, c) == {a: [b], b: [a]})
    assert silent_to(wide, a) == {c: []}
    wide.net.mend()
    wide.wait_healthy()


def is_welcome(cluster, node):
    """What a load balancer hears: are clients welcome there?"""
    said = [cluster.admin(node).request("GET", path)
            for path in ("/serving", "/readyz", "/serving")]
    if b"has stalled" not in said[1][1]:  # A slow disk affects only the readiness.
        assert said[1][0] in (said[0][0], said[2][0]), said  # the state may change in between
    return said[0][0] == 200


def wait_welcome(cluster, node, wanted, limit):
    end = time.monotonic() + limit
    while is_welcome(cluster, node) != wanted:
        assert time.monotonic() < end, "node %d: welcome is not %s" % (node, wanted)
        time.sleep(0.1)


def late_beats(cluster, nodes):
    return [cluster.admin(n).metrics()["tidemark_heartbeat_late_total"] for n in nodes]


def count_welcome_rounds(cluster, nodes, late):
    """Asserts that the only two nodes of a majority stay welcome, and returns in how many rounds.
    If one stalls, neither reaches a majority, so a late heartbeat suspends the check for
    PAUSE_LIMIT. `late` is an earlier result of late_beats()."""
    rounds, resumes = 0, time.monotonic()
    end = resumes + ROUNDS_LIMIT
    while rounds < ROUNDS and (began := time.monotonic()) < end:
        unwelcome = [n for n in nodes if not is_welcome(cluster, n)]
        earlier, late = late, late_beats(cluster, nodes)
        if late != earlier:
            resumes = time.monotonic() + PAUSE_LIMIT
        elif began >= resumes:
            assert not unwelcome
            rounds += 1
        time.sleep(0.1)
    return rounds


@pytest.mark.parametrize("way", ["both", *(pytest.param(w, marks=pytest.mark.slow)
                                          for w in ("it is not heard", "it does not hear"))])
def test_a_node_that_is_cut_off_gets_no_clients(wide, way):
    """They would wait for half a minute there. The others are still welcome to them."""
    lonely, *others = wide.ids()
    late = late_beats(wide, others)
    assert all(is_welcome(wide, n) for n in wide.ids())
    one, rest = places(wide, lonely)
    if way == "it does not hear":
        wide.net.cut(rest + ["etcd1"], one, both=False)
    else:
        wide.net.cut(one, rest + ["etcd1"], both=way == "both")
    wait_welcome(wide, lonely, False, PAUSE_LIMIT)
    assert b"cut off" in wide.admin(lonely).request("GET", "/serving")[1]
    rounds = count_welcome_rounds(wide, others, late)
    wide.net.mend()
    wait_welcome(wide, lonely, True, READY_LIMIT)
    wide.wait_healthy()
    if rounds < ROUNDS:
        pytest.skip("cannot judge: late heartbeats left %d of %d rounds" % (rounds, ROUNDS))


def leader_of_most(cluster):
    """A node that leads more than half of all partitions, as after a rolling restart; all run."""
    for _ in range(5):
        leads = [p["leader"] for p in cluster.status()["partitions"]]
        most = max(cluster.ids(), key=leads.count)
        if 2 * leads.count(most) > len(leads):
            return most
        for n in cluster.others(most):
            cluster.ops("stop", "--node", n)
            cluster.start(n)
    return pytest.skip("cannot judge: the partitions were spread too quickly")


@pytest.mark.slow
def test_all_stay_welcome_while_most_accounts_wait_for_a_takeover(wide):
    """If all said no, nobody would be served, however soon another node leads."""
    gone = leader_of_most(wide)
    wide.kill(gone)
    end = time.monotonic() + 5
    while time.monotonic() < end:
        assert all(is_welcome(wide, n) for n in wide.others(gone))
        time.sleep(0.05)
    wide.start(gone)
    wide.wait_healthy()


@pytest.mark.slow
def test_a_node_that_is_cut_off_from_etcd_alone_goes_on(wide):
    wide.wait_spread()
    a = wide.account()
    x, _ = wide.others(a.owner)
    t = Tally(wide.connect(x, a))
    wide.net.cut(["node%d" % a.owner], ["etcd1"])
    wide.wait_until(lambda s: any("etcd" in w for w in s["why"]), what="noticed")
    assert wide.owner(a.name) == a.owner
    wide.net.mend()
    wide.wait_healthy()
    t.end()
    assert t.longest < PAUSE_LIMIT, t.longest


def follow_a_takeover(cluster, a, x):
    """Node x cannot reach etcd, and serves accounts after others have taken them over: one that is
    written to, and one whose session only waits."""
    quiet = cluster.account(owner=a.owner)
    t = Tally(cluster.connect(x, a))
    idle = cluster.connect(x, quiet, select="INBOX")
    tag = idle.idle()
    cluster.net.cut(["node%d" % x], ["etcd1"])
    y = cluster.others(a.owner, x)[0]
    cluster.kill(a.owner)
    append(cluster.connect(y, a), simple_mail())
    before = len(t.done)
    append(cluster.connect(y, quiet), simple_mail())
    idle.idle_until(lambda got: any(b"EXISTS" in r.raw for r in got), 2 * STALL_LIMIT)
    idle.idle_done(tag)
    t.end()
    assert len(t.done) > before and t.longest < STALL_LIMIT, t.longest
    cluster.net.mend()


@pytest.mark.slow
def test_a_node_stops_in_order_although_etcd_is_slow():
    """What it led and held is given away little by little, so that nobody waits for the rest. One
    quick stop of three is the proof."""
    with cut_cluster(etcd=3, partitions=256) as c:
        nodes = ["node%d" % n for n in c.ids()]
        for etcd in ("etcd1", "etcd2", "etcd3"):
            for place in [*nodes, *({"etcd1", "etcd2", "etcd3"} - {etcd})]:
                c.net.spoil(place, etcd, loss=0.0, delay=0.01)
        pauses = []
        for stops in c.ids():
            tallies = [Tally(c.connect(n, c.account(owner=o)))
                       for n in c.others(stops) for o in c.ids()]
            c.ops("stop", "--node", stops)
            c.start(stops)
            c.wait_healthy(120)
            for t in tallies:
                t.end()
            pauses.append(max(t.longest for t in tallies))
            if pauses[-1] < 1.0:
                return
        raise AssertionError(pauses)


def test_a_node_without_etcd_learns_who_took_over(wide):
    a = wide.account()
    follow_a_takeover(wide, a, wide.others(a.owner)[0])


@pytest.mark.slow
def test_a_follower_that_restarts_without_etcd_follows(wide):
    """It died while nobody could leave it out: what others lead waits for it, and not for etcd."""
    a = wide.account()
    wide.ops("kill", "--etcd", 1)  # from now on nobody's leadership moves
    x, y = wide.others(wide.owner(a.name))
    c = wide.connect(x, a)
    append(c, simple_mail())
    wide.kill(y)
    starting = threading.Thread(target=wide.start, args=[y])  # ends when it is ready: with etcd
    starting.start()
    try:
        append(c, simple_mail())
        assert c.okay("SELECT INBOX").one("EXISTS").number == 2
    finally:
        wide.ops("start", "--etcd", 1)
        starting.join()
    wide.wait_healthy()


@pytest.mark.slow
def test_a_leader_that_restarts_cut_off_is_ready_when_it_is_back(wide):
    """It learns from etcd alone that others took over what it was about to lead again."""
    a = wide.account()
    one, others = places(wide, a.owner)
    wide.kill(a.owner)
    wide.net.cut(one, others)
    starting = threading.Thread(target=wide.start, args=[a.owner])  # ends when it is ready
    starting.start()
    wide.wait_until(lambda s: all(p["leader"] not in (None, 0, a.owner) for p in s["partitions"]),
                    what="taken over")
    wide.net.mend()
    starting.join(READY_LIMIT)
    assert not starting.is_alive()
    wide.wait_healthy()


@pytest.mark.parametrize("how", [
    pytest.param({"loss": 0.1}, id="lossy"),
    pytest.param({"loss": 0.0, "delay": 0.05, "jitter": 0.05}, id="late", marks=pytest.mark.slow)])
def test_a_bad_line_costs_time_only(wide, how):
    a = wide.account()
    tallies = [Tally(wide.connect(n, a)) for n in wide.ids()]
    one, others = places(wide, a.owner)
    for other in others:
        wide.net.spoil(one[0], other, **how)
        wide.net.spoil(other, one[0], **how)
    before = [len(t.done) for t in tallies]
    while any(len(t.done) < b + 10 and t.thread.is_alive() for t, b in zip(tallies, before)):
        time.sleep(0.05)
    wide.net.mend()
    for t in tallies:
        t.end()
        assert t.longest < 3 * STALL_LIMIT, t.longest
    wide.wait_healthy()
    done = sorted(i for t in tallies for i in t.done)
    assert subjects(wide.connect(wide.others(a.owner)[0], a, select="INBOX")) == done


@pytest.mark.slow
def test_a_node_without_etcd_and_without_a_copy_learns_who_took_over():
    """It hears of nothing by a replica of its own: it asks the others that had the partition."""
    with cut_cluster(nodes=4) as c:
        a = c.account()
        said = c.admin(1).checked("GET", "/cluster/owner/" + a.name)
        p = next(p for p in c.status()["partitions"] if p["id"] == said["partition"])
        follow_a_takeover(c, a, c.others(a.owner, *p["followers"])[0])


@pytest.mark.slow
def test_a_node_without_etcd_and_without_a_copy_leaves_an_owner_that_stopped():
    """Whose copy is damaged. That one is heard, and knows of no other owner than itself."""
    with cut_cluster(nodes=4) as c:
        a = c.account(owner=2)
        there = fill_state(c.connect(2, a, select="INBOX"))
        c.ops("stop", "--node", 2)  # writes the rows to files, and empties the caches
        start_as_leader(c, a, 2)
        said = c.admin(1).checked("GET", "/cluster/owner/" + a.name)
        p = next(p for p in c.status()["partitions"] if p["id"] == said["partition"])
        x, y = c.others(2, *p["followers"])[0], p["followers"][0]
        reader = c.connect(x, a, select="INBOX")
        idle = c.connect(x, a, select="INBOX")
        tag = idle.idle()
        c.net.cut(["node%d" % x], ["etcd1"])
        spoil_state(c.data(2))  # any earlier, a compaction could find it and start the repair
        assert subjects(c.connect(y, a, select="INBOX")) == there
        assert STOPPED in c.log(2)
        append(c.connect(y, a), simple_mail())
        idle.idle_until(lambda got: any(b"EXISTS" in r.raw for r in got), 2 * STALL_LIMIT)
        idle.idle_done(tag)
        assert reader.cmd("STORE 1 +FLAGS (afterwards)").ok
        c.net.mend()
