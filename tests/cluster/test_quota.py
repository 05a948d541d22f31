"""Quotas of a cluster: exact while the node that decides dies."""
import os
import signal
import threading

import pytest

from lib.imapc import Lit
from lib.mails import simple_mail
from lib.waiting import wait_until

MAIL = simple_mail()


def set_quota(cluster, node, a, **limits):
    path = "/accounts/%s/quota" % a.name
    return cluster.admin(node).checked("PUT", path, limits)


def fill_up(c, answers):
    """Until there is no room."""
    while not answers or answers[-1].ok:
        answers.append(c.cmd("APPEND INBOX ", Lit(MAIL, plus=True)))


def test_the_owner_is_killed_while_an_account_fills_up(cluster):
    a = cluster.account()
    o, others = a.owner, cluster.others(a.owner)
    set_quota(cluster, others[0], a, messages=400)
    clients = [cluster.connect(n, a) for n in others * 2]
    answers = [[] for _ in clients]
    threads = [threading.Thread(target=fill_up, args=x) for x in zip(clients, answers)]
    watching = cluster.connect(others[0], a, select="INBOX")
    for t in threads:
        t.start()
    while watching.okay("NOOP") and watching.mirror.exists < 50:
        pass
    cluster.kill(o)
    for t in threads:
        t.join()
    assert all(x[-1].code == "OVERQUOTA" for x in answers), [x[-1] for x in answers]
    assert sum(r.ok for x in answers for r in x) == 400
    cluster.heal()
    for n in cluster.ids():
        c = cluster.connect(n, a, select="INBOX")
        assert c.mirror.exists == 400
        assert c.okay("GETQUOTAROOT INBOX").one("QUOTA").values[-1] == ["MESSAGE", 400, 400]


@pytest.mark.slow
def test_warnings_and_the_last_login_survive_a_failover(make_cluster):
    cluster = make_cluster(partitions=4)
    for node in cluster.ids():
        with open(os.path.join(cluster.dir, "node%d" % node, "tidemarkd.yaml"), "a") as f:
            f.write("quota-warnings: {percent: [80, 95]}\n")
        cluster.signal(node, signal.SIGHUP)
        cluster.wait_for_log(node, lambda log: 'msg="reloaded"' in log)
    a = cluster.account()
    other = cluster.others(a.owner)[0]
    set_quota(cluster, other, a, messages=20)
    c = cluster.connect(other, a, select="INBOX")

    def append(count):
        for _ in range(count):
            c.okay("APPEND INBOX ", Lit(MAIL, plus=True))

    def warnings(percent):
        return c.okay('SEARCH SUBJECT "%d%% full"' % percent).search()

    def last_login():
        return cluster.admin(other).list()[-1].get("last_login")
    wait_until(last_login)
    before = last_login()
    append(16)
    cluster.kill(a.owner)
    append(2)
    wait_until(lambda: c.okay("NOOP") and warnings(95))
    assert len(warnings(80)) == len(warnings(95)) == 1 and c.mirror.exists == 20
    assert last_login() == before
