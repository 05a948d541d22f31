"""Web push in a cluster: any node takes subscriptions and changes, and the leader sends."""
import contextlib
import os
import re

import pytest

from lib.bitflips import run_script
from lib.cold_commands import health_problems
from lib.imapc import Lit
from lib.jmapc import Node
from lib.push_service import Device, PushService, push_section
from lib.waiting import wait_until


@pytest.fixture
def service():
    with contextlib.closing(PushService()) as s:
        yield s


@pytest.fixture
def push_cluster(make_cluster, monkeypatch):
    monkeypatch.setenv("NODE_OPTIONS", push_section())
    return make_cluster(partitions=4, jmap=True)


def append(client):
    client.okay("APPEND INBOX ", Lit(b"Subject: hello\r\n\r\n", plus=True))


def test_the_next_leader_sends_what_the_dead_one_has_not(push_cluster, service):
    cluster, account = push_cluster, push_cluster.account()
    here, there = cluster.others(account.owner)
    device = Device(service, Node(cluster, here), account.name, account.password).subscribe()
    writer = cluster.connect(there, account)
    device.may_respond.clear()
    append(writer)
    device.changes()
    append(writer)
    cluster.kill(account.owner)
    device.may_respond.set()
    assert "EmailDelivery" in device.catch_up()
    append(writer)
    device.catch_up()


@pytest.mark.slow
def test_a_shared_account_on_a_node_that_fails(push_cluster, service):
    cluster = push_cluster
    cluster.wait_spread()
    guest, owner = cluster.account(owner=1), cluster.account(owner=2)
    writer = cluster.connect(3, owner)
    writer.okay("SETACL INBOX %s lr" % guest.name)
    device = Device(service, Node(cluster, 3), guest.name, guest.password).subscribe()
    shared, = set(device.jmap.session()["accounts"]) - {device.account}
    append(writer)
    device.catch_up(account=shared)
    cluster.kill(2)
    append(writer)
    device.catch_up(account=shared)


@pytest.mark.slow
def test_a_new_node_inherits_the_section_and_one_without_it_is_reported(make_cluster):
    cluster = make_cluster(nodes=2, partitions=1)

    def warnings():
        texts = (health_problems(cluster.admin(1)),
                 run_script("cluster", "status", "--dir", cluster.dir)[1])
        return [re.findall(r"node (\d) does not have push.enabled", text) for text in texts]

    assert warnings() == [[], []]
    section = "push:\n  enabled: true\n  key-version: 7\n"
    with open(os.path.join(cluster.dir, "node2", "tidemarkd.yaml"), "a") as f:
        f.write(section)
    added = cluster.add()
    with open(os.path.join(cluster.dir, "node%d" % added, "tidemarkd.yaml")) as f:
        assert section in f.read()
    wait_until(lambda: warnings() == [["1", "2"]] * 2)
    cluster.restart(2)
    wait_until(lambda: warnings() == [["1"]] * 2)
