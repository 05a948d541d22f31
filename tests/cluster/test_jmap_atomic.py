"""JMAP updates are atomic when the clients use different nodes, also during an upgrade."""
import threading

import pytest

import releases
from lib.jmap_mail import Mail, wire
from lib.jmap_mailboxes import make, paths, succeed
from lib.jmap_races import MAILS, all_keywords, race, updater
from lib.jmapc import Node
from lib.server import binary


def race_on(cluster, account, nodes):
    """Two clients on these nodes replace the keywords of Emails, and rename and move a mailbox."""
    c = cluster.connect(nodes[0], account)
    c.okay("APPEND INBOX", *(part for i in range(MAILS) for part in (" ", wire(b"%d" % i))))
    c.select()
    first, second = (Mail(Node(cluster, n), account) for n in nodes)
    race(c, updater(first, {"keywords": {"red": True}}),
         updater(second, {"keywords": {"blue": True}}))
    assert all_keywords(first) <= {frozenset(["red"]), frozenset(["blue"])}
    parent, *boxes = make(first, "parent", *("old%d" % i for i in range(MAILS))).values()
    race(c, lambda n, _: first.call("Mailbox/set", update={boxes[n - 1]: {"name": "new%d" % n}}),
         lambda n, _: second.call("Mailbox/set", update={boxes[n - 1]: {"parentId": parent}}))
    found = paths(first)
    assert [found[box] for box in boxes] == ["parent/new%d" % (n + 1) for n in range(MAILS)]
    return first, boxes


def race_in_a_busy_account(cluster, account):
    """The account's state never holds still for an update, which must succeed all the same."""
    c, is_over = cluster.connect(1, account, select="INBOX"), threading.Event()
    c.okay("APPEND INBOX ", wire(b"Subject: noise\r\n\r\n"))

    def make_noise(client):
        while not is_over.is_set():
            for sign in "+-":
                client.okay("UID STORE %d %sFLAGS (\\Answered)" % (MAILS + 1, sign))
    first, second = (Mail(Node(cluster, n), account) for n in (1, 2))
    noisy = [cluster.connect(n, account, select="INBOX") for n in (1, 2, 3)]
    threads = [threading.Thread(target=make_noise, args=[client]) for client in noisy]
    for thread in threads:
        thread.start()
    try:
        race(c, updater(first, {"keywords": {"green": True}}), updater(second, {"keywords": {}}))
    finally:
        is_over.set()
        for thread in threads:
            thread.join()
    assert {k - {"$answered"} for k in all_keywords(first)} <= {frozenset(["green"]), frozenset()}


def swap(boxes):
    return {boxes[0]: {"name": "new2"}, boxes[1]: {"name": "new1"}}


@pytest.mark.slow
def test_updates_through_two_followers_and_a_swap_that_outlives_the_leader(cluster):
    account = cluster.account()
    mail, boxes = race_on(cluster, account, cluster.others(account.owner))
    succeed(mail, update=swap(boxes))
    before = mail.call("Mailbox/get")
    cluster.kill(account.owner)
    assert mail.call("Mailbox/get") == before


@pytest.mark.slow
def test_updates_before_the_cluster_is_finalized(make_cluster):
    cluster = make_cluster(program=releases.program(6), jmap=True)
    cluster.env["TIDEMARKD"] = binary()
    for node in (1, 2):
        cluster.restart(node)
    cluster.wait_spread()
    for leader in (3, 1):
        account = cluster.account(owner=leader)
        mail, boxes = race_on(cluster, account, (1, 2))
        race_in_a_busy_account(cluster, account)
        assert not mail.call("Mailbox/set", update=swap(boxes))["updated"]
        assert mail.call("Mailbox/set", update={boxes[0]: {"role": "important"}})["notUpdated"]
    cluster.restart(3)
    cluster.ops("finalize")
    cluster.wait_until(lambda _: mail.call("Mailbox/set", update=swap(boxes))["updated"],
                       what="able to swap names")
