"""Machines become members of etcd (etcd_joining.py, etcd_keeping.py): at the same moment, and after
one that never came up. Real members, each a process here; and, without them, which machine should
do it."""
import concurrent.futures
import contextlib
import os
import subprocess
import time

import pytest

import etcds
from lib.ports import free_ports
from tidemark import programs
from tidemark.etcd import Etcd, Member, Silent
from tidemark.etcd_arguments import arguments
from tidemark.node import etcd_joining
from tidemark.node.etcd_keeping import View

TOKEN = "members"


def client_of(etcd):
    return Etcd(etcd.urls().split(","), etcd.folder)


class Machine:
    """One that could become a member."""

    def __init__(self, etcd, number):
        self.etcd, self.name = etcd, "machine%d" % number
        self.folder = os.path.join(etcd.folder, self.name)
        client, peer = free_ports(2)
        self.client, self.peer = ("https://127.0.0.1:%d" % p for p in (client, peer))
        self.process = None

    def become_learner(self, wanted=3):
        """What it is to be started with; empty: there were enough."""
        return etcd_joining.join(client_of(self.etcd), self.name, self.peer, wanted)

    def join(self):
        """As ops/node does it: learner, start, vote. False: there were enough."""
        initial = self.become_learner()
        if initial:
            self.start(initial)
            etcd_joining.promote(client_of(self.etcd), self.peer)
        return bool(initial)

    def start(self, initial):
        words = arguments(self.etcd.folder, self.name, self.folder, (self.client, self.peer),
                          initial, TOKEN)
        self.process = subprocess.Popen(
            [programs.etcd("etcd"), *words, "--initial-cluster-state", "existing"], env={},
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def end(self):
        if self.process:
            self.process.kill()
            self.process.wait()


@pytest.fixture
def etcd(make_etcd):
    """Of three members one is gone, and was removed."""
    e = make_etcd(3)
    client = Etcd(e.urls().split(",")[:2], e.folder)
    gone = next(m for m in client.members() if m.name == "etcd3")
    e.kill(3)
    e.members = 2
    deadline = time.monotonic() + etcds.LIMIT
    while any(m.id == gone.id for m in client.members()):
        assert time.monotonic() < deadline
        with contextlib.suppress(Silent):
            client.remove(gone)
    return e


@pytest.fixture
def machines(etcd):
    made = [Machine(etcd, i) for i in range(3)]
    yield made
    for m in made:
        m.end()


def names(etcd):
    return sorted(line.split(", ")[2] for line in etcd.ctl("member", "list").splitlines())


def test_of_three_machines_that_want_to_at_once_one_becomes_a_member(etcd, machines):
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        became = list(pool.map(Machine.join, machines))
    assert sum(became) == 1
    assert names(etcd) == sorted(["etcd1", "etcd2", machines[became.index(True)].name])
    assert "true" not in etcd.ctl("member", "list")  # nobody is left as a learner


def test_a_machine_that_never_came_up_takes_nothing_from_others(etcd, machines):
    assert machines[0].become_learner()
    etcd.ctl("put", "x", "1")  # two of two, as before
    joining = etcd_joining.Joining(client_of(etcd), machines[1].peer, 3)
    with pytest.raises(Silent, match="too many learner"):
        joining.step()
    joining.other = joining.other[0], joining.other[1] - etcd_joining.LEFT_SECONDS - 1
    assert joining.step() is None  # that one goes, and this one is let in
    assert machines[1].join()
    assert names(etcd) == sorted(["etcd1", "etcd2", machines[1].name])


# ---- which machine should do it


def node(number, zone="", state="member", here=True, silent_ms=0):
    return {"id": number, "address": "10.0.0.%d:7143" % number, "zone": zone, "state": state,
            "here": here, "silent_ms": silent_ms}


def view(me, nodes, members, wanted=3, has_data=None, missing_seconds=0.0):
    said = {"node": me, "nodes": nodes, "coordinator": {"members_wanted": wanted},
            "replace_after_ms": 600000}
    made = [Member(str(m), "m%d" % m, "https://10.0.0.%d:7148" % m, "https://10.0.0.%d:7147" % m,
                   False) for m in members]
    return View(said, made, me in members if has_data is None else has_data, missing_seconds)


@pytest.mark.parametrize("me, changes, due", [
    (4, {}, True),
    (5, {}, False),                                # the fourth comes first
    (5, {"missing_seconds": 60.0}, True),          # and did not
    (1, {}, False),                                # has one
    (1, {"has_data": False}, True),                # its disk is gone
    (4, {"members": [1, 2, 3]}, False),            # nothing is missing
    (4, {"members": [1, 2, 3], "has_data": True}, True),  # was replaced while it was away
    (4, {"members": [1, 2, 3], "wanted": 5}, True),
    (4, {"wanted": 0}, False),                     # somebody else's etcd
])
def test_who_becomes_a_member(me, changes, due):
    given = {"members": [1, 2], **changes}
    assert bool(view(me, [node(i) for i in (1, 2, 4, 5)], **given).why()) == due


@pytest.mark.parametrize("here", [True, False])
def test_a_member_follows_its_machine_to_an_address_that_others_reach(here):
    v = view(4, [node(1, here=here), node(2, here=here), node(4)], [1, 2], has_data=True)
    v.members.append(Member("3", "m", "https://10.0.0.9:7148", "", False))
    v.known_as = "https://10.0.0.9:7148"
    assert ("address of this machine has changed" in v.why()) == here and "removed" not in v.why()


def test_machines_that_are_away_or_leave_are_not_waited_for():
    nodes = [node(1), node(2), node(4, here=False), node(5, state="draining"), node(6)]
    assert view(6, nodes, [1, 2]).why()
    assert not view(5, nodes, [1, 2], missing_seconds=100.0).why()


def test_members_are_in_different_zones():
    nodes = [node(1, "a"), node(2, "b"), node(4, "a"), node(5, "c")]
    assert view(5, nodes, [1, 2]).why() and not view(4, nodes, [1, 2]).why()


@pytest.mark.parametrize("silent_ms, lost", [(5000, []), (700000, ["3"])])
def test_a_member_is_lost_when_its_node_is(silent_ms, lost):
    nodes = [node(1), node(2), node(3, here=False, silent_ms=silent_ms), node(4)]
    assert [m.id for m in view(4, nodes, [1, 2, 3]).lost()] == lost
