"""The search index of each node is its own, made from what it has: after a failover, and after a
loss of changes, searches find what is there, and nothing else."""
import random

import pytest

from accidents import copy_disk, kill, put_back, without
from lib.imapc import Lit
from lib.mails import simple_mail
from lib.search_results import wait_for_index

WORDS = ("alpha", "beta", "gamma", "delta", "設定", "встреча")


class Mailbox:
    """INBOX as a model: the words of each mail, by UID."""

    def __init__(self, account, seed):
        self.account, self.rng, self.words = account, random.Random(seed), {}

    def add(self, c, count, always=()):
        for _ in range(count):
            words = self.rng.sample(WORDS, 2) + list(always)
            r = c.okay("APPEND INBOX ", Lit(simple_mail(body=" ".join(words) + "\r\n"), plus=True))
            self.words[r.code_args[1]] = words

    def check(self, c, *more):
        c.select()
        for word in WORDS + more:
            wanted = sorted(uid for uid, words in self.words.items()
                            if any(word[1:] in w for w in words))
            got = c.okay("UID SEARCH CHARSET UTF-8 BODY ", Lit(word[1:].encode(), plus=True))
            assert got.search() == wanted, word


def test_searches_are_exact_whoever_leads(cluster):
    """Also while mails are not in the index yet, and when a node leads again that was away."""
    a = cluster.account()
    x, y = cluster.others(a.owner)
    box = Mailbox(a, 1)
    c = cluster.connect(x, a)
    box.add(c, 30)
    wait_for_index(cluster, 30)
    box.add(c, 10)
    cluster.kill(a.owner)
    box.check(c)
    c.okay("STORE 5:9 +FLAGS (\\Deleted)")
    c.okay("EXPUNGE")
    for uid in sorted(box.words)[4:9]:
        del box.words[uid]
    box.add(c, 10)
    box.check(cluster.connect(y, a))
    cluster.heal()
    for n in x, y:
        if cluster.owner(a.name) == n:
            cluster.kill(n)
            break
    box.check(cluster.connect(cluster.up()[0], a))


@pytest.mark.slow
def test_what_was_lost_is_not_found(make_cluster):
    """Node 3 has messages in its index that the partition loses; others get their UIDs."""
    cluster = make_cluster(partitions=2)
    a = cluster.account()
    box = Mailbox(a, 2)
    box.add(cluster.connect(1, a), 20)
    for n in 1, 2:
        copy_disk(cluster, n)
    cluster.wait_healthy()
    kept = dict(box.words)
    box.add(cluster.connect(1, a), 20, always=["lost"])
    wait_for_index(cluster, 40)
    box.words = kept
    kill(cluster, 1, 2, 3)
    for n in 1, 2:
        put_back(cluster, n)
        cluster.start(n)
    cluster.wait_until(without(3), what="without node 3")
    box.add(cluster.connect(1, a), 20, always=["found"])
    assert sorted(box.words) == list(range(1, 41))
    cluster.start(3)
    cluster.wait_healthy()
    for _ in range(20):  # either follower may take over
        c = cluster.connect(3, a)
        if (owner := cluster.owner(a.name)) != 3:
            cluster.kill(owner)
        box.check(c, "lost", "found")
        if cluster.owner(a.name) == 3:
            return
        cluster.heal()
    pytest.fail("node 3 never led the account's partition")
