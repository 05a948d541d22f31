"""Large message bodies travel on the bulk lane, once to each node, and survive failures."""
import os
import threading

import pytest

from lib.imapc import Lit
from lib.mails import simple_mail

MIB = 1024 * 1024


def large_mail(mib):
    return simple_mail(subject="large", body="".join(
        os.urandom(4).hex() * 124 + "\r\n" for _ in range(mib * MIB // 994)))


def total(cluster, name):
    return sum(cluster.admin(n).metrics()[name] for n in cluster.up())


def bodies(cluster, node, account):
    c = cluster.connect(node, account, select="INBOX")
    return [f["BODY[]"] for _, f in c.okay("FETCH 1:* BODY.PEEK[]").fetches()]


def test_a_body_crosses_the_network_twice_on_the_bulk_lane(cluster):
    """A busy machine repeats messages and syncs early, so one good upload of several is enough."""
    a, mail = cluster.account(owner=1), large_mail(2)
    c, seen = cluster.connect(2, a), []
    for _ in range(20):
        def counts():
            return (cluster.sent_bytes("control"), cluster.sent_bytes("bulk"),
                    total(cluster, "tidemark_body_syncs_total"))
        before = counts()
        c.okay("APPEND INBOX ", Lit(mail, plus=True))
        control, bulk, syncs = (now - then for now, then in zip(counts(), before))
        seen.append((control, bulk, syncs))
        if control < len(mail) / 10 and 1.9 < bulk / len(mail) < 2.1 and 3 <= syncs <= 3 * 4:
            break
    else:
        pytest.fail(repr(seen))
    assert bodies(cluster, 3, a) == [mail] * len(seen)


def begin_upload(cluster, node, account, mail):
    """Sends the first half, and returns when the replicas have synced a part of it."""
    c, before = cluster.connect(node, account), total(cluster, "tidemark_body_syncs_total")
    c.send_raw(b"big APPEND INBOX {%d+}\r\n" % len(mail) + mail[:len(mail) // 2])
    cluster.wait_until(lambda _: total(cluster, "tidemark_body_syncs_total") > before)
    return c


def finish_upload(c, mail):
    c.send_raw(mail[len(mail) // 2:] + b"\r\n")
    while not (line := c.read_line()).startswith(b"big "):
        pass
    assert line.startswith(b"big OK"), line


@pytest.mark.slow
@pytest.mark.parametrize("victim", [1, 3], ids=["leader", "follower"])
def test_an_upload_survives_the_death_of_a_replica(make_cluster, victim):
    """With eight loops, each lane has several channels."""
    cluster = make_cluster(args="--loops 8")
    a, mail = cluster.account(owner=1), large_mail(12)
    c = begin_upload(cluster, 2, a, mail)
    cluster.kill(victim)
    finish_upload(c, mail)
    cluster.env["TIDEMARK_ARGS"] = "--loops 1"  # it returns with one channel
    cluster.start(victim)
    cluster.wait_healthy()
    cluster.kill(2)
    assert bodies(cluster, victim, a) == [mail]


@pytest.mark.slow
def test_large_and_small_messages_share_a_partition(make_cluster):
    cluster = make_cluster(args="--loops 8")
    a, large, small = cluster.account(owner=1), large_mail(3), simple_mail(subject="small")

    def upload(c, mail, count):
        for _ in range(count):
            c.okay("APPEND INBOX ", Lit(mail, plus=True))
    threads = [threading.Thread(target=upload, args=(cluster.connect(n, a), *load))
               for n in cluster.ids() for load in ((large, 2), (small, 30))]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    cluster.kill(1)
    assert sorted(bodies(cluster, 3, a), key=len) == [small] * 90 + [large] * 6
