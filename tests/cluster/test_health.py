"""An idle cluster finds blocked ports, hanging disks and partitions that cannot commit."""
import json
import os
import subprocess

import pytest

import releases
from accidents import cut_cluster, mounted
from diagnoses import console_problems, problems_from_one_machine, screen
from lib.clusters import ROOT
from lib.mails import simple_mail
from lib.server import binary
from lib.waiting import wait_until
from loads import append
from status_mock import partition, show
from tidemark import cluster_state

pytestmark = pytest.mark.ci

LIMIT = 90.0  # seconds
LANES = ("control", "bulk", "heartbeat")


@pytest.fixture(scope="module")
def shared():
    with cut_cluster(partitions=6) as c:
        yield c


@pytest.fixture
def cluster(shared):
    shared.heal()
    yield shared
    shared.net.mend()
    shared.close_clients()


def address(cluster, node, lane):
    row, = [r for r in cluster.admin(cluster.up()[0]).checked("GET", "/cluster")["nodes"]
            if r["id"] == node]
    host, _, ports = row["address"].rpartition(":")
    return host, int(ports.split(",")[LANES.index(lane)])


def block(cluster, node, lane, sources=None):
    """Returns the problem that the cluster has to report."""
    host, port = address(cluster, node, lane)
    sources = sources or cluster.others(node)
    for source in sources:
        cluster.net.block_port("node%d" % source, "node%d" % node, port)
    return "the %s port of node %d (%s:%d) cannot be reached from node %s" % (
        lane, node, host, port, ", ".join(map(str, sources)))


def wait_for_problems(cluster, node, problems):
    """Waits until the script and the console report exactly these problems."""
    cluster.wait_until(lambda s: sorted(s["why"]) == sorted(problems), LIMIT, str(problems))
    wait_until(lambda: sorted(console_problems(cluster, node)) == sorted(problems), LIMIT)
    wait_until(lambda: sorted(problems_from_one_machine(cluster, node)) == sorted(problems), LIMIT)


def answering(cluster, path):
    return [n for n in cluster.ids() if cluster.admin(n).request("GET", path)[0] == 200]


def wait_leaderless(cluster, *nodes):
    cluster.wait_until(lambda s: all(p["leader"] not in nodes and p["state"] == "leading"
                                     for p in s["partitions"]), LIMIT, "led by others")


def exchange_large_mail(cluster, account, nodes):
    mail = simple_mail() + b"".join(b"%s\r\n" % os.urandom(32).hex().encode() for _ in range(5000))
    for node in nodes:
        append(cluster.connect(node, account, timeout=LIMIT), mail)
        reader = cluster.connect(node, account, select="INBOX", timeout=LIMIT)
        assert reader.okay("FETCH * (BODY.PEEK[])").fetches()[-1][1]["BODY[]"] == mail


@pytest.mark.parametrize("lane", ["bulk", "control"])
def test_an_idle_cluster_finds_a_blocked_port_and_serves_around_it(cluster, lane):
    account = cluster.account()
    victim, others = account.owner, cluster.others(account.owner)
    problem = block(cluster, victim, lane)
    wait_leaderless(cluster, victim)
    wait_for_problems(cluster, others[0], [problem])
    wait_until(lambda: answering(cluster, "/readyz") == others, LIMIT)
    wait_until(lambda: answering(cluster, "/serving") == cluster.ids(), LIMIT)
    metric = 'tidemark_lane_blocked_peers{lane="%s",direction="in"}' % lane
    wait_until(lambda: [cluster.admin(n).metrics()[metric] for n in (victim, *others)] == [2, 0, 0],
               LIMIT)
    assert "open this TCP port" in screen(cluster)
    exchange_large_mail(cluster, account, cluster.ids())
    cluster.net.mend()
    wait_for_problems(cluster, victim, [])
    wait_until(lambda: answering(cluster, "/readyz") == cluster.ids(), LIMIT)


@pytest.mark.parametrize("lane", ["bulk", pytest.param("control", marks=pytest.mark.slow)])
@pytest.mark.parametrize("victims, ready", [([1, 2], [3]), ([1, 2, 3], [1, 2, 3])])
def test_a_port_that_is_blocked_on_most_nodes_leaves_leaders_and_ready_nodes(
        cluster, lane, victims, ready):
    account = cluster.account()
    wait_for_problems(cluster, 1, [block(cluster, node, lane) for node in victims])
    wait_leaderless(cluster, *cluster.others(*ready))
    exchange_large_mail(cluster, account, cluster.ids())
    wait_until(lambda: answering(cluster, "/readyz") == ready, LIMIT)


@pytest.mark.slow
def test_one_blocked_direction_moves_no_leadership(cluster):
    cluster.wait_spread()
    account = cluster.account(owner=1)
    wait_for_problems(cluster, 3, [block(cluster, 2, "bulk", sources=[1])])
    exchange_large_mail(cluster, account, cluster.ids())
    assert answering(cluster, "/readyz") == cluster.ids()
    assert cluster.owner(account.name) == 1


def test_a_node_that_starts_with_a_blocked_port_is_the_one_that_is_named(cluster):
    """No handshake can finish, so messages pass in neither direction."""
    account = cluster.account()
    cluster.kill(3)
    problem = block(cluster, 3, "bulk")
    cluster.start(3)
    cluster.wait_until(lambda s: [why for why in s["why"] if " port " in why] == [problem], LIMIT)
    wait_until(lambda: answering(cluster, "/readyz") == [1, 2], LIMIT)
    exchange_large_mail(cluster, account, cluster.ids())


@pytest.mark.slow
def test_a_node_with_nothing_but_heartbeats_gives_up_its_leadership(cluster):
    account = cluster.account()
    victim, others = account.owner, cluster.others(account.owner)
    problems = {block(cluster, victim, lane) for lane in ("control", "bulk")}
    wait_leaderless(cluster, victim)
    exchange_large_mail(cluster, account, others)
    wait_until(lambda: answering(cluster, "/serving") == others, LIMIT)
    problems.add("the link between node %d and node %d is bad: heartbeats pass, but large packets "
                 "are lost" % tuple(sorted((victim, others[0]))))
    assert problems <= set(console_problems(cluster, others[0]))
    assert problems <= set(problems_from_one_machine(cluster, others[0]))


@pytest.mark.slow
def test_a_node_with_a_blocked_heartbeat_port_is_removed_from_its_partitions(cluster):
    """As a follower, it would miss its leader and take over again and again."""
    account = cluster.account()
    problem = block(cluster, account.owner, "heartbeat")
    cluster.wait_until(lambda s: problem in s["why"], LIMIT)
    cluster.wait_until(lambda s: not any(account.owner in (p["leader"], *p["followers"])
                                         for p in s["partitions"]), LIMIT)
    exchange_large_mail(cluster, account, cluster.others(account.owner))


@pytest.mark.slow
def test_a_blocked_node_gets_no_new_replicas():
    with cut_cluster(4, partitions=8) as cluster:
        cluster.wait_spread()
        block(cluster, 4, "bulk")
        wait_leaderless(cluster, 4)

        def held(s):
            return {p["id"] for p in s["partitions"]
                    if 4 in (p["leader"], p["learner"], *p["followers"])}
        before = held(cluster.status())
        cluster.admin(1).checked("POST", "/cluster/nodes/1", {"state": "draining"})
        s = cluster.wait_until(lambda s: all(
            1 not in (p["leader"], *p["followers"]) for p in s["partitions"] if p["id"] in before),
            LIMIT, "drained as far as it can be")
        assert held(s) == before and len(before) < 8
        cluster.net.mend()
        cluster.wait_until(lambda s: len(held(s)) == 8, LIMIT)


def test_an_idle_cluster_finds_a_hanging_disk_and_the_commits_that_it_stops(make_cluster):
    cluster = mounted(make_cluster, nodes=2, partitions=2, hanging_disks=(2,))
    cluster.wait_spread()
    disk = "node 2: the disk is hanging"
    cluster.disks[2].hang()
    try:
        cluster.wait_until(lambda s: disk in s["why"], LIMIT)
        wait_until(lambda: answering(cluster, "/readyz") == [1], LIMIT)
        assert cluster.admin(2).metrics()["tidemark_disk_probe_ok"] == 0
        wait_until(lambda: cluster.admin(1).metrics()["tidemark_partitions_stalled"], LIMIT)

        def stalls(problems):
            return {p for p in problems if p == disk or "cannot commit changes" in p}
        wait_until(lambda: {disk} < stalls(cluster.status()["why"])
                   == stalls(console_problems(cluster, 1))
                   == stalls(problems_from_one_machine(cluster, 1)), LIMIT)
    finally:
        cluster.disks[2].go_on()
    wait_until(lambda: not stalls(cluster.status()["why"]), LIMIT)


@pytest.mark.slow
def test_before_finalize_no_node_counts_as_blocked_and_a_lost_answer_fails_in_time(monkeypatch):
    monkeypatch.setenv("TIDEMARK_PROTOCOL", "8")
    with cut_cluster(partitions=3, program=releases.program(8)) as cluster:
        cluster.env.update(TIDEMARKD=binary(), TIDEMARK_PROTOCOL="9")
        cluster.restart(1)
        cluster.wait_spread()  # Until then, node 2 may lead a partition that returns to node 1.
        account = cluster.account(owner=2)
        exchange_large_mail(cluster, account, [1])
        wait_for_problems(cluster, 1, [])
        reader = cluster.connect(1, account, select="INBOX", timeout=LIMIT)
        problem = block(cluster, 1, "bulk")
        assert reader.cmd("FETCH 1 (BODY.PEEK[])").no
        assert not any(cluster.admin(1).checked("GET", "/cluster")["probes"][key]
                       for key in ("blocked", "unproven"))
        cluster.net.mend()
        for node in (2, 3):
            cluster.restart(node)
        assert "not probed until the upgrade is finalized" in screen(cluster)
        cluster.ops("finalize")
        block(cluster, 1, "bulk")
        wait_for_problems(cluster, 2, [problem])


PROBES = {"disk": "working", "why": "", "blocked": [], "unproven": [], "stalled": []}


@pytest.mark.parametrize("protocol, probes, why", [
    (9, PROBES, None), (8, None, None), (9, None, "it has sent no report"),
    (9, dict(PROBES, disk="unknown"), "the probe of its disk has no result"),
    (9, dict(PROBES, unproven=[1]), "it has no result of its probes to node 1")])
def test_health_is_unknown_without_a_measurement(protocol, probes, why):
    rows = [{"id": node, "state": "member", "here": True, "address": "", "protocol": version}
            for node, version in ((1, 9), (2, protocol))]
    report = {"protocol": 9, "coordinator": {"protocol": protocol}, "nodes": rows, "probes": PROBES,
              "partitions": [{"id": 0, "leader": 2, "followers": [1]}]}
    found, _ = cluster_state.status({"etcd": [], "nodes": [
        {"id": 1, "report": report},
        {"id": 2, "state": "up", "relayed": {"probes": probes, "problems": []}}]})
    assert found["why"] == (["the health of node 2 is unknown: " + why] if why else [])
    assert found["healthy"] == (why is None)


@pytest.mark.parametrize("probes, problems, lines", [
    (None, [], ["health unknown", "check the log of node 2"]),
    (dict(PROBES, disk="failing", stalled=[{"why": "x", "seconds": 12, "count": 1,
                                            "partitions": [0]}]), [],
     ["1 problem", "node 2: the disk is failing", "kernel's log on node 2", "cannot commit"]),
    (PROBES, [{"check": "readable", "what": "node 2: damaged data", "severity": "problem",
               "impact": "", "advice": "tidemark scrub", "since": None}],
     ["1 problem", "node 2: damaged data", "ops/scrub"])])
def test_status_shows_what_another_machine_reports(says, probes, problems, lines):
    rows = [{"id": node, "state": "member", "here": True, "address": "h:1", "protocol": 9}
            for node in (1, 2)]
    shown = show(says({
        "/cluster": {"node": 1, "protocol": 9, "coordinator": {"protocol": 9}, "nodes": rows,
                     "probes": PROBES, "partitions": [{"id": 0, "leader": 2, "followers": [1]}]},
        "/cluster/health": {"nodes": [{"id": 2, "probes": probes}], "problems": problems}}))
    assert shown.returncode == 3 and all(line in shown.stderr for line in lines), shown.stderr


def test_the_checks_from_the_outside_agree_with_the_server(cluster):
    def inside():
        problems = cluster.admin(1).checked("GET", "/cluster/health")["problems"]
        return {p["check"]: p for p in problems if p["check"] in cluster_state.Cluster.CHECKS}

    def outside():
        state = cluster_state.Cluster({"nodes": [dict(cluster.nodes[n], id=n) for n in (1, 2, 3)]})
        return {check for check in state.CHECKS if any(getattr(state, check)())}

    cluster.kill(3)
    wait_until(lambda: set(inside()) == outside() == {"running", "copied"}, LIMIT)
    printed = subprocess.run([ROOT + "/ops/cluster", "status", "--dir", cluster.dir],
                             env=cluster.env, text=True, capture_output=True).stderr
    problem = inside()["running"]
    for line in problem["impact"], *problem["advice"].split("\n"):
        assert line.removeprefix(ROOT + "/") in printed


def lone_node(problems):
    """Returns the pages of a node of release 0.12.0. Without `problems`, one is missing."""
    return {"/cluster": {"node": 1, "protocol": 8, "partitions": [partition(0, 1, [], "leading")],
                         "nodes": [{"id": 1, "state": "member", "here": True, "address": "h:1"}]},
            "/cluster/health": problems and {"problems": problems}}


@pytest.mark.parametrize("check, severity, called, action", [
    ("repaired", "warning", "", "ops/scrub"),  # only a warning in 0.12.0
    ("packs", "problem", "ops/tidemark", "ops/tidemark scrub")])
def test_a_diagnosed_problem_is_also_in_the_json(says, check, severity, called,
                                                 action):
    what = "node 1: something is damaged"
    shown = show(says(lone_node([{"check": check, "what": what, "impact": "None.", "since": None,
                                  "advice": "tidemark scrub", "severity": severity}])),
                 TIDEMARK_CALLED=called)
    assert shown.returncode == 3 and shown.stderr.count(what) == 1, shown.stderr
    assert "  %s\n" % action in shown.stderr
    status = json.loads(shown.stdout)
    assert not status["healthy"] and status["why"] == [what]


def test_a_node_without_a_diagnosis_is_not_healthy(says):
    shown = show(says(lone_node(None)))
    assert shown.returncode == 3 and "it has sent no diagnosis" in shown.stderr, shown.stderr
    assert not json.loads(shown.stdout)["healthy"]
