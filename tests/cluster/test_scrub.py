"""Flipped bits in the files of running nodes: no client gets a wrong byte or loses a message, and
the nodes repair each other."""
import os
import random
import re
import threading
from pathlib import Path

import pytest

from lib.bitflips import (KINDS, LARGE, SMALL, append_all, bodies, files, flip, flip_anywhere,
                          flip_in_mail, random_mail, scrub)
from lib.imapc import Lit
from lib.server import with_hooks
from lib.waiting import wait_until
from repairs import assert_repaired, reports, stored

pytestmark = pytest.mark.ci

BALANCER_CHANGES = 8    # of configurations, while the balancer still moves leaders
CHANGES_PER_STALL = 16  # A node that stalls leaves and rejoins each partition.


def versions(cluster):
    return [p["version"] for p in cluster.status()["partitions"]]


def stalls(cluster):
    return sum(cluster.log(n).count(text) for n in cluster.ids()
               for text in ("peer unreachable", "this node has stalled"))


def test_each_node_has_other_damaged_messages(make_cluster):
    cluster, rng = make_cluster(partitions=4), random.Random(1)
    account, mails = stored(cluster, rng, [LARGE] * 3 + [SMALL] * 3)
    cluster.wait_spread()
    before, stalled = sum(versions(cluster)), stalls(cluster)
    for i, n in enumerate(cluster.ids()):
        flip_in_mail(cluster.data(n), "bulk/*", mails[i])
        flip_in_mail(cluster.data(n), "state/*.blob", mails[3 + i])
        flip_in_mail(cluster.data(n), "log/*", mails[3])  # the next write renews the last page
    for n in cluster.ids():
        assert bodies(cluster.connect(n, account)) == mails
    lmtp = cluster.lmtp(1)
    lmtp.lhlo()
    assert lmtp.deliver([account.name], b"Subject: new\r\n\r\ntext\r\n")[1][0].code == 250
    wait_until(lambda: any(r["repaired"] >= 2 for r in reports(cluster)))  # without a scrub
    scrub(cluster.admin(1), "--now")
    changes, stalled = sum(versions(cluster)) - before, stalls(cluster) - stalled
    assert changes <= BALANCER_CHANGES + CHANGES_PER_STALL * stalled  # no storm
    assert_repaired(cluster, [])
    # A write may have renewed the damaged page of the log. A rebuild that precedes the scrub of
    # bulk/ may have replaced the damaged chunk, except on the node whose read has found it.
    repaired = [re.findall(r'data repaired" directory=(\w+)', cluster.log(n))
                for n in cluster.ids()]
    assert all("state" in areas for areas in repaired) and any("bulk" in a for a in repaired)
    assert not any("partition stopped" in cluster.log(n) for n in cluster.ids())
    times = sorted((line.split()[0], "rebuilding" in line) for n in cluster.ids()
                   for line in cluster.log(n).splitlines()
                   if "rebuilding the message store" in line or "store rebuilt" in line)
    assert [begins for _, begins in times] == [True, False] * 3  # one node at a time
    if changes > BALANCER_CHANGES:
        pytest.skip("cannot judge: %d stalls may have caused the %d configuration changes"
                    % (stalled, changes))


@pytest.mark.slow
def test_a_node_without_large_mail_records_the_format_of_its_tables(make_cluster) -> None:
    cluster = make_cluster(partitions=4)
    cluster.restart(1)  # Only an existing store may have to suit an earlier release.
    node = Path(cluster.data(1), "node")
    wait_until(lambda: re.search(r"^protocol \d\d", node.read_text(), re.M), 600, 0.5)


class Writer(threading.Thread):
    """Appends and flags messages until it is stopped."""

    def __init__(self, cluster, rng, account, mails):
        super().__init__()
        self.client, self.rng, self.mails = cluster.connect(1, account, "INBOX"), rng, mails
        self.stopping, self.error = threading.Event(), None
        self.start()

    def run(self):
        try:
            while not self.stopping.wait(0.05):
                self.client.cmd("STORE %d FLAGS.SILENT (k%d)" % (
                    self.rng.randint(1, len(self.mails)), self.rng.randrange(5)))
                mail = random_mail(self.rng, self.rng.choice([500, SMALL, SMALL, 70_000]))
                if self.client.cmd("APPEND INBOX ", Lit(mail, plus=True)).ok:
                    self.mails.append(mail)
        except Exception as e:
            self.error = e

    def end(self):
        self.stopping.set()
        self.join()
        assert self.error is None


@pytest.mark.slow
def test_random_bits_in_all_files(make_cluster, seed):
    cluster, rng = make_cluster(partitions=4), random.Random(seed)
    expected = [stored(cluster, rng, [500, LARGE] * 4 + [SMALL] * 30) for _ in range(4)]
    for n in cluster.ids():  # which writes words/ to disk, and empties the caches
        cluster.ops("stop", "--node", n)
        cluster.start(n)
        cluster.wait_healthy()
    for spared in rng.sample(cluster.ids(), 2):  # so that each message has an intact copy
        writer = Writer(cluster, random.Random(rng.random()), *expected[0])
        try:
            for n in cluster.ids():
                for kind in ("log/*.log", "words/*.sst") if n == spared else KINDS * 3:
                    flip_anywhere(rng, cluster.data(n), kind)
            for account, mails in expected[1:]:
                assert bodies(cluster.connect(rng.choice(cluster.ids()), account)) == mails
            scrub(cluster.admin(rng.choice(cluster.ids())), "--now")
        finally:
            writer.end()
    assert all(n["repaired"] for n in assert_repaired(cluster, expected))


def ruin_tables(data):
    """Damages the first block and the footer of every table."""
    for path in files(data, "state/*.sst"):
        flip(path, 10)
        flip(path, os.path.getsize(path) - 1)


@pytest.mark.slow
def test_a_node_starts_with_an_unreadable_store_and_rebuilds_it(make_cluster):
    cluster = make_cluster(partitions=4)
    account, mails = stored(cluster, random.Random(1), [LARGE, SMALL])
    cluster.ops("stop", "--node", 2)
    ruin_tables(cluster.data(2))
    mails.append(random_mail(random.Random(2), SMALL))
    append_all(cluster.connect(1, account), mails[-1:])
    cluster.start(2)
    cluster.wait_for_log(2, lambda log: "partition started again" in log, what="that it starts")
    assert re.search(r"fetched_rows=[1-9]", cluster.log(2))
    assert_repaired(cluster, [(account, mails)])


@pytest.mark.slow
def test_before_finalize_damage_is_remembered_and_causes_no_storm(make_cluster, monkeypatch):
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    monkeypatch.setenv("TIDEMARK_PROTOCOL", "6")
    cluster = make_cluster(partitions=1)
    del cluster.env["TIDEMARK_PROTOCOL"]
    for n in cluster.ids():
        cluster.ops("stop", "--node", n)
        cluster.start(n)
        cluster.wait_healthy()
    account, mails = stored(cluster, random.Random(1), [LARGE] * 3)
    for i, n in enumerate(cluster.ids()):
        flip_in_mail(cluster.data(n), "bulk/*", mails[i])
    before, c = versions(cluster)[0], cluster.connect(1, account, "INBOX")
    for _ in range(2):  # each read stops the leader
        leader = cluster.owner(account.name)
        assert c.okay("FETCH %d BODY.PEEK[]" % leader).by_number()[leader]["BODY[]"] \
            == mails[leader - 1]
    for n in cluster.ids():
        text, _ = scrub(cluster.admin(n), "--now", code=3)
        assert "not finalized" in text
    assert versions(cluster)[0] < before + 30
    cluster.admin(1).checked("POST", "/cluster/finalize")
    wait_until(lambda: [len(n["damage"]) + n["stopped"] for n in reports(cluster)] == [0] * 3)
    assert_repaired(cluster, [(account, mails)])
