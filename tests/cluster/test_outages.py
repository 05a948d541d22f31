"""Every listener, times every outage that the manual describes, answers within its stated time.

The requests are in lib/outage_requests.py. All of them are sent concurrently, so an outage takes
about one deadline. The times are those of "What clients notice" in docs/troubleshooting.md.

The table covers only TCP listeners, because each Unix socket shares the code of its TCP listener.
The manual's other outages have their own tests:

    an OAuth URL     unit/test_key_source.c and blackbox/test_users.py
    an LDAP server   blackbox/test_ldap.py
    the relay        blackbox/test_sieve.py and blackbox/test_jmap_sending.py
    one of two machines without a witness   cluster/test_two_machines.py
"""
import concurrent.futures
import contextlib
import email.utils
import glob
import os
import re
import signal
import socket
import subprocess
import time

import pytest

from lib import nets, slowness
from lib.cold_commands import wait_packed
from lib.cold_stores import S3Mock, cold_section
from lib.erasure import Clock
from lib.managesievec import WORKER
from lib.outage_requests import (BODY, CHANGE, KINDS, LOCAL, LOGIN, LOOKUP, READ, REFUSED, REPORT,
                                 ROWS, SASL, SERVED, Client)
from lib.outage_site import ASKED, HOST, MAIL, Site
from lib.server import ROOT
from lib.waiting import let_time_pass, wait_until

SLACK = 9  # seconds, for a busy machine; less than the shortest timeout
EITHER = "served or refused"


def served_within(seconds):
    return dict.fromkeys(KINDS, (SERVED, seconds)) | {REPORT: (EITHER, 40)}


UNAVAILABLE = dict.fromkeys((LOGIN, LOOKUP, READ, BODY), (REFUSED, 30)) | {
    SASL: (REFUSED, 10), CHANGE: (REFUSED, 40), REPORT: (EITHER, 40), LOCAL: (SERVED, 0)}
READS_MAY_RESUME = UNAVAILABLE | {kind: (EITHER, UNAVAILABLE[kind][1])
                                  for kind in (LOGIN, SASL, LOOKUP, READ, BODY)}
READ_ONLY = served_within(0) | {CHANGE: (REFUSED, 0)}


def listeners():
    found = set()
    for path in glob.glob(os.path.join(ROOT, "server/config/options_*.c")):
        with open(path) as f:
            found.update(re.findall(r'"([\w.-]+)",\s+OPTION_LISTENS', f.read()))
    return sorted(found)


def test_every_listener_has_a_row():
    assert sorted({row.listener for row in ROWS}) == listeners(), "see tests/README.md"


def attempt(send):
    began = time.monotonic()
    try:
        answer = send()
    except (AssertionError, EOFError, OSError) as e:
        answer = repr(e)[:300]
    return answer, time.monotonic() - began


class Table:
    """Has a client for each row and each of `leaders`, with an account that this node leads."""

    def __init__(self, site, stack, leaders):
        self.site, self.cluster, self.stack, self.leaders = site, site.cluster, stack, leaders
        self.cells = self.prepare(*KINDS)

    def prepare(self, *kinds):
        with self.site.on_loopback():
            return [(row, leader, row.prepare(
                Client(self.site, row.listener, self.site.account(leader), self.stack)))
                for row in ROWS for leader in self.leaders
                if row.kind in kinds and ("script" not in row.name or os.path.exists(WORKER))]

    def check(self, stated, cells=None):
        cells, wrong = cells or self.cells, []
        with self.site.on_loopback(), concurrent.futures.ThreadPoolExecutor(len(cells)) as pool:
            results = list(pool.map(attempt, [send for _, _, send in cells]))
        for (row, leader, _), (answer, took) in zip(cells, results):
            expected, seconds = stated[row.kind]
            line = "%s %s, leader %d: %s after %.1f s; stated: %s within %d s" % (
                row.listener, row.name, leader, answer, took, expected, seconds)
            print(line)
            if answer not in expected.split(" or ") or took > seconds + SLACK:
                wrong.append(line)
        assert not wrong, "\n".join(wrong)

    def wait_silent(self, nodes):
        """The leases that depend on these nodes have then expired."""
        wait_until(lambda: self.site.admin.metrics()["tidemark_peers_silent"] == len(nodes),
                   step=0.2)


@pytest.fixture
def make_table():
    with contextlib.ExitStack() as stack:
        sites = []

        def make(leaders=(1, 2, 3), has_net=False, **options):
            if has_net:
                options["net"], why = nets.make(members=1)
                if why:
                    pytest.skip("no network namespaces here: " + why)
            try:
                sites.append(stack.enter_context(contextlib.closing(Site(listeners(), **options))))
            except OSError as e:
                if not any(name.endswith("_disks") for name in options):
                    raise
                pytest.skip("such a disk cannot be mounted here: %s" % e)
            return Table(sites[-1], stack, leaders)
        yield make
        assert [line for site in sites for line in site.cluster.complaints()] == []


def interrupt(cluster, how, nodes, etcd=False):
    """Nodes that are "cut off" keep running, and reach each other. With `etcd`, it is on their
    side of the split."""
    if how == "cut off":
        far, near = (["node%d" % n for n in side] for side in (nodes, cluster.others(*nodes)))
        (far if etcd else near).append("etcd1")
        cluster.net.cut(far, near)
        return
    if etcd:
        cluster.etcd_signal(1, signal.SIGSTOP if how == "paused" else signal.SIGKILL)
    for node in nodes:
        (cluster.pause if how == "paused" else cluster.kill)(node)


@pytest.mark.parametrize("how, nodes, leaders", [
    pytest.param("paused", [3], [2], id="one paused", marks=pytest.mark.ci),
    pytest.param("paused", [3], [1, 3], id="one paused, other leaders", marks=pytest.mark.slow),
    pytest.param("down", [3], [1, 2, 3], id="one down", marks=pytest.mark.slow),
    pytest.param("down", [2, 3], [1, 2], id="two down", marks=pytest.mark.slow),
    pytest.param("paused", [2, 3], [1, 2], id="two paused", marks=pytest.mark.slow),
    pytest.param("cut off", [2, 3], [1, 2], id="cut off", marks=pytest.mark.slow)])
def test_etcd_and_nodes_fail(make_table, how, nodes, leaders):
    table = make_table(leaders, has_net=how == "cut off")
    during, after = table.prepare(SASL, LOOKUP), table.prepare(SASL, LOOKUP)
    table.cluster.wait_healthy()  # A partition that has already removed the node keeps serving.
    interrupt(table.cluster, how, nodes, etcd=True)
    table.wait_silent(nodes)
    table.check(UNAVAILABLE)
    table.check(dict.fromkeys(KINDS, (REFUSED, 0)), during)
    if how == "down":
        table.cluster.ops("start", "--etcd", 1)  # A node does not start without it.
    elif how == "cut off":
        assert table.site.admin.request("GET", "/serving")[0] == 503
        table.cluster.net.mend()
    table.cluster.heal()
    table.check(served_within(0), after)


@pytest.mark.slow
@pytest.mark.parametrize("how", ["paused", "down"])
def test_etcd_fails(make_table, how):
    table = make_table()
    interrupt(table.cluster, how, [], etcd=True)
    table.check(served_within(0))


@pytest.mark.ci
def test_a_node_starts_while_etcd_is_down(make_table):
    def received(listener):
        with socket.create_connection((HOST, site.ports[listener]), 8 + SLACK) as connection:
            return connection.makefile("rb").read()
    site = make_table([]).site
    cluster, account = site.cluster, site.account(2)
    cluster.wait_healthy()
    cluster.etcd_signal(1, signal.SIGKILL)
    cluster.kill(ASKED)
    with subprocess.Popen([os.path.join(ROOT, "ops", "cluster"), "start", "--dir", cluster.dir,
                           "--node", str(ASKED)], env=cluster.env, stdout=subprocess.DEVNULL):
        try:
            wait_until(lambda: "etcd is unreachable" in
                       cluster.log(ASKED).rpartition("listening")[2])
            answers = {listener: received(listener) for listener in listeners()
                       if not listener.startswith(("admin.", "console.", "standby."))}
            assert cluster.admin(ASKED).request("GET", "/accounts/%s/quota" % account.name)[0] \
                in (200, 503)
        finally:
            cluster.ops("start", "--etcd", 1)
    assert answers["imap.listen"].startswith(b"* BYE [UNAVAILABLE] The server is starting")
    assert answers["lmtp.listen"].startswith(b"421 4.3.2 The server is starting")
    cluster.heal()
    cluster.connect(ASKED, account, select="INBOX")


@pytest.mark.slow
@pytest.mark.parametrize("how", ["paused", "down", "cut off"])
def test_one_node_fails(make_table, how):
    table = make_table(has_net=how == "cut off")
    interrupt(table.cluster, how, [3])
    table.check(served_within(2))


@pytest.mark.slow
def test_one_node_stops_cleanly(make_table):
    table = make_table()
    table.cluster.signal(3, signal.SIGTERM)
    table.check(served_within(1))


@pytest.mark.slow
def test_the_link_between_the_other_nodes_fails(make_table):
    table = make_table(has_net=True)
    table.cluster.net.cut(["node2"], ["node3"])
    table.check(served_within(2))


@pytest.mark.slow
def test_the_link_to_the_leader_fails(make_table):
    table = make_table([1, 3], has_net=True)
    ends = ["node%d" % ASKED], ["node3"]
    in_next_flap = table.prepare(*KINDS)
    table.cluster.net.cut(*ends)
    table.check(served_within(3))
    table.cluster.net.mend()
    table.wait_silent([])
    table.cluster.net.cut(*ends)
    table.check(served_within(0), in_next_flap)


@pytest.mark.slow
def test_the_link_to_the_leader_drops_large_packets(make_table):
    table = make_table([1, 3], has_net=True)
    table.cluster.net.drop_large("node%d" % ASKED, "node3")
    table.check(served_within(10))


@pytest.mark.slow
@pytest.mark.parametrize("fault, seconds", [(slowness.slow_disk, 0.5), (slowness.starved, 1)],
                         ids=["disk", "starved"])
def test_one_node_is_slow(make_table, fault, seconds):
    table = make_table(env=slowness.environment())
    later = table.prepare(*KINDS)
    with fault(table.cluster.nodes[3]["pid"], seconds):
        table.check(served_within(20))
        wait_until(lambda: not any(3 in (p["leader"], *p["followers"]) for p in
                                   table.site.admin.checked("GET", "/cluster")["partitions"]))
        table.check(served_within(0), later)


@pytest.mark.slow
def test_one_node_cannot_reach_etcd(make_table):
    table = make_table(has_net=True)
    in_failover = table.prepare(*KINDS)
    table.cluster.net.cut(["node%d" % ASKED], ["etcd1"])
    table.check(served_within(0))
    table.cluster.kill(3)
    table.check(served_within(3), in_failover)


@pytest.mark.slow
@pytest.mark.parametrize("hours", [23, -23], ids=["forward", "back"])
def test_the_clock_jumps(make_table, tmp_path, hours):
    clock = Clock(tmp_path)
    table = make_table(asked_env=clock.env)
    clock.set_ahead(hours / 24)
    date = email.utils.parsedate_to_datetime(table.site.admin.request("GET", "/healthz")[2]["Date"])
    assert round((date.timestamp() - time.time()) / 3600) == hours
    table.check(served_within(0))


@pytest.mark.slow
@pytest.mark.parametrize("how", ["paused", "down"])
def test_two_nodes_fail_and_leave_too_few_replicas(make_table, how):
    table = make_table()
    later = table.prepare(*KINDS)
    interrupt(table.cluster, how, [2, 3])
    table.wait_silent([2, 3])
    if how == "down":
        let_time_pass(5, "reads then resume in time for a change to take its next step")
    table.check(READS_MAY_RESUME)
    table.cluster.wait_until(lambda s: all(p["leader"] == ASKED and not p["followers"]
                                           for p in s["partitions"]), 120, "the only replica")
    table.check(READ_ONLY | {CHANGE: UNAVAILABLE[CHANGE]}, later)


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [[2], [1, 2, 3]], ids=["one", "all"])
def test_disks_are_full(make_table, nodes):
    table = make_table(small_disks=nodes)

    def is_full(node):
        table.cluster.disks[node].narrow(1 << 20)
        return table.cluster.admin(node).metrics()["tidemark_log_full"] == 1
    wait_until(lambda: all([is_full(node) for node in nodes]), step=0.2)
    table.check(served_within(2) if len(nodes) == 1 else READ_ONLY)


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [[2], [2, 3], [1, 2, 3]], ids=["one", "two", "all"])
def test_disks_hang(make_table, nodes):
    table = make_table(hanging_disks=nodes)
    for node in nodes:
        table.cluster.disks[node].hang()
    table.check(served_within(10) if len(nodes) == 1 else READS_MAY_RESUME)


@pytest.mark.slow
def test_the_user_database_hangs(make_table):
    table = make_table([2], has_userdb=True)
    table.site.users.is_answering.clear()
    table.check(served_within(0) | dict.fromkeys((LOGIN, SASL), (REFUSED, 10)))


@pytest.mark.slow
def test_the_object_store_hangs(make_table, tmp_path):
    with S3Mock(tmp_path) as store:
        (tmp_path / "cold.yaml").write_text(cold_section({"main": store.store}, cache=0))
        # The option speeds up the packing, but an upload expires after half of this time.
        table = make_table([1, 2], cold=tmp_path / "cold.yaml",
                           args="--collect-after %d" % (4 * SLACK))
        wait_packed(table.site.admin, [MAIL] * table.site.mails)
        store.fail("stall")
        table.check(served_within(0) | {BODY: (REFUSED, 10)})


# The rows of the manual's table, and the tests of each or the reason why it has none.
CASES = {
    "A node crashes or freezes": [test_one_node_fails],
    "The link between two nodes fails or flaps": [test_the_link_between_the_other_nodes_fails,
                                                  test_the_link_to_the_leader_fails],
    "A link drops large packets": [test_the_link_to_the_leader_drops_large_packets],
    "One node or its disk is slow": [test_one_node_is_slow],
    "A node stops cleanly": [test_one_node_stops_cleanly],
    "The network splits": [test_one_node_fails, test_etcd_and_nodes_fail],
    "Two of three machines fail": [test_etcd_and_nodes_fail],
    "All nodes crash": "No listener is left to answer.",
    "etcd is down": [test_etcd_fails, test_etcd_and_nodes_fail],
    "A node starts while etcd is down": [test_a_node_starts_while_etcd_is_down],
    "One node cannot reach etcd": [test_one_node_cannot_reach_etcd],
    "A disk hangs": [test_disks_hang],
    "The clock jumps": [test_the_clock_jumps]}


def test_every_outage_in_the_manual_has_a_case():
    with open(os.path.join(ROOT, "docs/troubleshooting.md")) as f:
        section = f.read().partition("\n## What clients notice\n")[2].partition("\n## ")[0]
    assert set(re.findall(r"^\| (.+?) \|", section, re.M)[1:]) == set(CASES)
