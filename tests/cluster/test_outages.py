"""Every listener, times every outage that the manual describes, answers within its stated time.

The requests are in lib/outage_requests.py. All of them are sent concurrently, so an outage takes
about one deadline. The times are those of "What clients notice" in docs/troubleshooting.md.
"""
import concurrent.futures
import contextlib
import glob
import os
import re
import signal
import time

import pytest

from lib.cold_commands import wait_packed
from lib.cold_stores import S3Mock, cold_section
from lib.managesievec import WORKER
from lib.outage_requests import (BODY, CHANGE, KINDS, LOCAL, LOGIN, LOOKUP, READ, REFUSED, REPORT,
                                 ROWS, SASL, SERVED, Client)
from lib.outage_site import ASKED, MAIL, Site
from lib.server import ROOT
from lib.waiting import wait_until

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
        return [(row, leader, row.prepare(
            Client(self.site, row.listener, self.site.account(leader), self.stack)))
            for row in ROWS for leader in self.leaders
            if row.kind in kinds and ("script" not in row.name or os.path.exists(WORKER))]

    def check(self, stated, cells=None):
        cells, wrong = cells or self.cells, []
        with concurrent.futures.ThreadPoolExecutor(len(cells)) as pool:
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

        def make(leaders=(1, 2, 3), **options):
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
    if etcd:
        cluster.etcd_signal(1, signal.SIGSTOP if how == "paused" else signal.SIGKILL)
    for node in nodes:
        (cluster.pause if how == "paused" else cluster.kill)(node)


@pytest.mark.parametrize("how, nodes, leaders", [
    pytest.param("paused", [3], [2], id="one paused", marks=pytest.mark.ci),
    pytest.param("paused", [3], [1, 3], id="one paused, other leaders", marks=pytest.mark.slow),
    pytest.param("down", [3], [1, 2, 3], id="one down", marks=pytest.mark.slow),
    pytest.param("down", [2, 3], [1, 2], id="two down", marks=pytest.mark.slow),
    pytest.param("paused", [2, 3], [1, 2], id="cut off", marks=pytest.mark.slow)])
def test_etcd_and_nodes_fail(make_table, how, nodes, leaders):
    table = make_table(leaders)
    during, after = table.prepare(SASL, LOOKUP), table.prepare(SASL, LOOKUP)
    interrupt(table.cluster, how, nodes, etcd=True)
    table.wait_silent(nodes)
    table.check(UNAVAILABLE)
    table.check(dict.fromkeys(KINDS, (REFUSED, 0)), during)
    if how == "down":
        table.cluster.ops("start", "--etcd", 1)  # A node does not start without it.
    table.cluster.heal()
    table.check(served_within(0), after)


@pytest.mark.slow
@pytest.mark.parametrize("how", ["paused", "down"])
def test_etcd_fails(make_table, how):
    table = make_table()
    interrupt(table.cluster, how, [], etcd=True)
    table.check(served_within(0))


@pytest.mark.slow
@pytest.mark.parametrize("how", ["paused", "down"])
def test_one_node_fails(make_table, how):
    table = make_table()
    interrupt(table.cluster, how, [3])
    table.check(served_within(2))


@pytest.mark.slow
@pytest.mark.parametrize("how", ["paused", "down"])
def test_two_nodes_fail_and_leave_too_few_replicas(make_table, how):
    table = make_table()
    later = table.prepare(*KINDS)
    interrupt(table.cluster, how, [2, 3])
    table.wait_silent([2, 3])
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
        table = make_table([1, 2], cold=tmp_path / "cold.yaml", args="--collect-after 1")
        wait_packed(table.site.admin, [MAIL] * table.site.mails)
        store.fail("stall")
        table.check(served_within(0) | {BODY: (REFUSED, 10)})
