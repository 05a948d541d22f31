"""A node's disk is put back from a copy, as when a virtual machine is restored (R20 to R22, D2)."""
import glob
import os
import re
import shutil
import subprocess
import time

import pytest

import releases
from accidents import copy_disk, kill, put_back, without
from lib.clusters import ROOT
from lib.erasure import run_erase
from lib.imapc import Lit
from lib.mails import simple_mail
from lib.server import binary

pytestmark = pytest.mark.ci

PARTITIONS = 3
ALONE_SECONDS = 30  # R13


class Mail:
    """An account in each partition, and all that was acknowledged for them."""

    def __init__(self, cluster):
        self.cluster, self.count, by_partition = cluster, 0, {}
        while len(by_partition) < PARTITIONS:
            a = cluster.account()
            owner = cluster.admin(1).checked("GET", "/cluster/owner/" + a.name)
            by_partition[owner["partition"]] = a
        self.subjects = {a: {} for a in by_partition.values()}
        self.append(1)
        self.validities = self.read(1)[0]

    def append(self, node, each=1, size=10):
        for a, subjects in self.subjects.items():
            c = self.cluster.connect(node, a)
            for _ in range(each):
                self.count += 1
                mail = simple_mail("number %d" % self.count, os.urandom(size).hex() + "\r\n")
                r = c.okay("APPEND INBOX ", Lit(mail, plus=True))
                subjects[int(r.codes()["APPENDUID"][1])] = self.count

    def read(self, node):
        """The UIDVALIDITY of each account, and its messages by UID."""
        validities, found = {}, {}
        for a in self.subjects:
            c = self.cluster.connect(node, a)
            validities[a] = int(c.select().codes()["UIDVALIDITY"][0])
            answers = c.okay("UID FETCH 1:* BODY.PEEK[]").untagged
            found[a] = {int(re.search(rb"UID (\d+)", u.raw)[1]):
                        int(re.search(rb"Subject: number (\d+)", u.raw)[1]) for u in answers}
        return validities, found

    def check_whole(self):
        self.cluster.wait_healthy()
        assert self.read(self.cluster.up()[0]) == (self.validities, self.subjects)
        assert not any(items(self.cluster, n) for n in self.cluster.ids())


def items(cluster, node):
    return sorted(glob.glob(cluster.data(node) + "/aside/*-discarded-p*/data"))


def stop(cluster, node):
    cluster.ops("stop", "--node", node)
    cluster.wait_until(without(node), what="without node %d" % node)


def members(s):
    return {n for p in s["partitions"] for n in [p["leader"]] + p["followers"]}


def wait_for_waiting(cluster):
    text = "%d partitions (0, 1, 2) unavailable: node 1 did not stop cleanly, and waits for node 2"
    cluster.wait_until(lambda s: any(text % PARTITIONS in why for why in s["why"]), what="waiting")


@pytest.fixture
def cluster(make_cluster):
    return make_cluster(partitions=PARTITIONS)


@pytest.fixture
def mail(cluster):
    return Mail(cluster)


def roll_back_one_of_two(cluster, mail):
    """Only node 2 has everything, and stays down."""
    stop(cluster, 3)
    copy_disk(cluster, 1)
    mail.append(1, 6)
    kill(cluster, 1, 2)
    put_back(cluster, 1)
    cluster.start(3)
    cluster.start(1)
    wait_for_waiting(cluster)


def test_a_rolled_back_node_waits_for_the_intact_one(cluster, mail):
    roll_back_one_of_two(cluster, mail)
    cluster.start(2)
    mail.check_whole()


@pytest.mark.slow
def test_neither_time_nor_a_clean_restart_ends_the_wait(cluster, mail):
    roll_back_one_of_two(cluster, mail)
    cluster.ops("stop", "--node", 1)
    cluster.start(1)
    end = time.monotonic() + ALONE_SECONDS + 5
    cluster.wait_until(lambda s: members(s) != {1, 2} or time.monotonic() > end)
    wait_for_waiting(cluster)
    cluster.start(2)
    mail.check_whole()


def test_removing_the_lost_node_ends_the_wait(cluster, mail):
    roll_back_one_of_two(cluster, mail)
    cluster.ops("remove", "--node", 2, "--lost")
    cluster.wait_healthy()
    validities, found = mail.read(3)
    assert all(validities[a] > mail.validities[a] and len(found[a]) == 1 for a in found)


@pytest.mark.slow
def test_after_a_clean_stop_a_node_goes_on_alone(cluster, mail):
    stop(cluster, 3)
    mail.append(1)
    kill(cluster, 2)
    cluster.ops("stop", "--node", 1)
    cluster.start(3)
    cluster.start(1)
    cluster.wait_until(lambda s: members(s) == {1, 3}, 4 * ALONE_SECONDS, "without node 2")
    cluster.start(2)
    mail.check_whole()


def test_a_rolled_back_follower_blocks_no_writes(cluster, mail):
    """The leader cannot remove it in the meantime, because too few replicas would remain."""
    stop(cluster, 3)
    follower = cluster.status()["partitions"][0]["followers"][0]
    copy_disk(cluster, follower)
    mail.append(1, 3)
    kill(cluster, follower)
    put_back(cluster, follower)
    cluster.start(follower)
    mail.append(3 - follower)
    assert mail.read(follower) == (mail.validities, mail.subjects)


def lose_mail(cluster, mail):
    """Nodes 1 and 2 are rolled back alike, and go on without node 3. Returns what only that has."""
    for n in (1, 2):
        copy_disk(cluster, n)
    cluster.wait_healthy()
    before = {a: dict(s) for a, s in mail.subjects.items()}
    mail.append(1, 2, size=20000)
    kill(cluster, 1, 2, 3)
    for n in (1, 2):
        put_back(cluster, n)
    for n in (1, 2):
        cluster.start(n)
    cluster.wait_until(without(3), what="without node 3")
    lost, mail.subjects = mail.subjects, before
    return lost


def wait_until_set_aside(cluster, mail):
    cluster.wait_until(lambda s: s["healthy"] and len(items(cluster, 3)) >= PARTITIONS,
                       what="set aside")
    validities, found = mail.read(3)
    assert found == mail.subjects
    assert all(validities[a] > mail.validities[a] for a in validities)


def run(*command):
    done = subprocess.run(command, env=dict(os.environ, TIDEMARKD=binary()), text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=240)
    assert done.returncode == 0, done.stdout


def is_alarm_raised(cluster):
    problems = cluster.admin(1).checked("GET", "/cluster/health")["problems"]
    return "node 3: acknowledged changes were set aside" in [p["what"] for p in problems]


def test_lost_mail_is_set_aside_and_can_be_restored(cluster, mail):
    lost = lose_mail(cluster, mail)
    mail.append(1)  # under a UID that another message had
    session = cluster.connect(1, next(iter(lost)), select="INBOX")
    cluster.start(3)
    wait_until_set_aside(cluster, mail)
    assert "UIDVALIDITY" in session.okay("UID FETCH 1:* FLAGS").codes()
    assert "the partition has lost acknowledged changes" in cluster.log(3)
    cluster.wait_until(lambda _: is_alarm_raised(cluster), what="reported")
    run(ROOT + "/ops/rescue", cluster.data(3) + "/aside", "--admin", cluster.nodes[3]["admin"],
        "--server", cluster.nodes[3]["imap"])
    for a, found in mail.read(1)[1].items():
        assert sorted(found.values()) == sorted({*lost[a].values(), *mail.subjects[a].values()})


def test_an_erasure_waits_for_the_lost_mail_of_its_partition(cluster, mail):
    """The new UIDVALIDITY comes with a gap in the account ids, which is no deletion."""
    erased = next(iter(lose_mail(cluster, mail)))
    mail.append(1)
    cluster.start(3)
    wait_until_set_aside(cluster, mail)
    partition = cluster.admin(1).checked("GET", "/cluster/owner/" + erased.name)["partition"]
    others = [item for item in items(cluster, 3) if "-p%d/" % partition not in item]
    cluster.restart(3)
    cluster.admin(1).delete(erased.name)
    done = run_erase(cluster.admin(1), erased.name)
    assert done.returncode == 1 and "only copy of other mail: 3." in done.stderr, done.stderr
    assert len(items(cluster, 3)) > len(others)
    for mark in glob.glob(cluster.data(3) + "/aside/*/unerased"):
        shutil.rmtree(os.path.dirname(mark))
    assert run_erase(cluster.admin(1), erased.name).returncode == 0
    assert items(cluster, 3) == others


def test_lost_mail_returns_if_nothing_was_written_since(cluster, mail):
    mail.subjects = lose_mail(cluster, mail)
    cluster.start(3)
    mail.check_whole()


@pytest.mark.slow
def test_a_snapshot_does_not_replace_lost_mail_silently(cluster, mail):
    """After an erasure, the logs no longer reach back to where the histories differ."""
    lose_mail(cluster, mail)
    mail.append(1, 12)
    erased = cluster.account()
    cluster.admin(1).delete(erased.name)
    assert "may still have the data: 3." in run_erase(cluster.admin(1), erased.name).stderr
    cluster.start(3)
    wait_until_set_aside(cluster, mail)


@pytest.mark.slow
def test_a_crash_after_setting_aside_loses_nothing(cluster, mail):
    lose_mail(cluster, mail)
    mail.append(1)
    cluster.start(3)
    cluster.wait_until(lambda s: items(cluster, 3), what="set aside")
    kill(cluster, 1, 2, 3)
    cluster.ops("up")
    wait_until_set_aside(cluster, mail)


@pytest.mark.slow
def test_the_other_nodes_may_run_an_earlier_release(make_cluster):
    """The rolled-back node 1 is the only one that is upgraded, and then the intact node 3."""
    old = {"TIDEMARKD": releases.program(8)}
    cluster = make_cluster(partitions=PARTITIONS, program=old["TIDEMARKD"])
    mail = Mail(cluster)
    stop(cluster, 3)
    copy_disk(cluster, 1)
    mail.append(1, 3)
    kill(cluster, 1, 2)
    put_back(cluster, 1)
    cluster.env["TIDEMARKD"] = binary()
    cluster.start(1)
    wait_for_waiting(cluster)
    cluster.env.update(old)
    cluster.ops("up")
    mail.check_whole()

    cluster.restart(1)
    cluster.env["TIDEMARKD"] = binary()
    cluster.restart(3)
    cluster.env.update(old)
    lose_mail(cluster, mail)
    mail.append(1)
    cluster.env["TIDEMARKD"] = binary()
    cluster.start(3)
    wait_until_set_aside(cluster, mail)


def damage_boots(cluster, node):
    with open(cluster.data(node) + "/boots", "r+b") as f:
        f.write(b"\xff\0")


def remove_boots(cluster, node):
    os.remove(cluster.data(node) + "/boots")


def put_back_boots(cluster, node):
    shutil.copy(cluster.data(node) + ".copy/boots", cluster.data(node))


@pytest.mark.parametrize("spoil", [put_back, damage_boots, remove_boots, put_back_boots])
def test_a_directory_that_does_not_know_the_last_start_rejoins(cluster, mail, spoil):
    """The copy is of a stopped node, and so records a clean stop."""
    cluster.ops("down")
    copy_disk(cluster, 1)
    cluster.ops("up")
    cluster.wait_healthy()
    mail.append(1, 2)
    kill(cluster, 1, 2, 3)
    spoil(cluster, 1)
    cluster.ops("up")
    cluster.wait_for_log(1, lambda log: "replica is outdated" in log, what="outdated")
    mail.check_whole()
    mail.append(1)
    kill(cluster, 2)
    assert mail.read(1) == (mail.validities, mail.subjects)
