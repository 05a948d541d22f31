"""The steady-state replication of many partitions travels in streams (R19)."""
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.imapc import Lit
from lib.mails import simple_mail
from lib.waiting import wait_until

STORES = 40
ROUND_STORES = 10


def with_one_message(cluster, node, account):
    c = cluster.connect(node, account, select="INBOX")
    c.okay("APPEND INBOX ", Lit(simple_mail(subject="flags"), plus=True))
    return c


def add_keywords(c):
    for i in range(STORES):
        c.okay("STORE 1 +FLAGS.SILENT (k%d)" % i)


def test_replication_does_not_repeat_the_configuration(cluster):
    """Two Appends and two Acks with the configuration need over 450 bytes. A busy machine repeats
    messages, so one good round of many short ones is enough."""
    cluster.wait_spread()  # If the partition moved, node 1 would also have to forward each STORE.
    c, seen = with_one_message(cluster, 1, cluster.account(owner=1)), []
    while len(seen) < 200 and min(seen, default=1000) > 420:
        before = cluster.sent_bytes("control")
        for i in range(ROUND_STORES):
            c.okay("STORE 1 %sFLAGS.SILENT (\\Flagged)" % "+-"[i % 2])
        cost = (cluster.sent_bytes("control") - before) / ROUND_STORES
        seen.append(cost if cost > 0 else 1000)  # a probe was counted, but not yet sent
    assert min(seen) <= 420, seen


def test_the_padding_of_probes_is_counted_as_part_of_the_bytes_sent(cluster):
    def counted(name):
        return cluster.admin(1).metrics()['tidemark_peer_%s_bytes_total{lane="control"}' % name]
    padding, sent = counted("probe"), counted("sent")
    wait_until(lambda: (more := counted("probe") - padding) > 3000 and
               counted("sent") - sent > more)


@pytest.mark.slow
def test_nodes_with_different_numbers_of_loops_replicate_every_change(make_cluster):
    cluster = make_cluster(args="--loops 1")
    for node, loops in ((2, 3), (3, 8)):
        cluster.kill(node)
        cluster.env["TIDEMARK_ARGS"] = "--loops %d" % loops
        cluster.start(node)
        cluster.wait_healthy()
    accounts = [cluster.account() for _ in range(18)]
    clients = [with_one_message(cluster, 1 + i % 3, a) for i, a in enumerate(accounts)]
    with ThreadPoolExecutor(len(clients)) as pool:
        list(pool.map(add_keywords, clients))
    cluster.kill(1)
    for a in accounts:
        c = cluster.connect(3, a, select="INBOX")
        (_, fetched), = c.okay("FETCH 1 FLAGS").fetches()
        assert sum(str(f).lstrip("b'").startswith("k") for f in fetched["FLAGS"]) == STORES


def test_clients_of_a_follower_move_to_the_loop_of_their_partition(cluster):
    """Otherwise each of their ops would pass through a second thread."""
    def moves():
        return cluster.admin(front).metrics()["tidemark_connection_moves_total"]

    account = cluster.account()
    front = cluster.others(account.owner)[0]
    for use in (lambda: cluster.connect(front, account, "INBOX"),
                lambda: deliver_twice(cluster.lmtp(front), account)):
        before = moves()
        assert any(use() and moves() > before for _ in range(30))


def deliver_twice(c, account):
    c.lhlo()
    for _ in range(2):
        _, (reply,) = c.deliver([account.name + "@localhost"], simple_mail())
        assert reply.code == 250, reply
    return c
