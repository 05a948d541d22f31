"""Every node serves every account, whoever leads it."""
import re
import threading
import time

import pytest

from lib.imapc import Lit
from lib.mails import simple_mail
from lib.scram import Scram

SOON = 7.0  # seconds; the renewal of a watch would report the change after ten
LEADERS_LIMIT = 120.0  # ... until leaderships are back where they were


def append(c, mail, mailbox="INBOX"):
    return c.okay("APPEND %s " % mailbox, Lit(mail, plus=True))


def leads(s, node):
    return sum(1 for p in s["partitions"] if p["leader"] == node)


def test_each_node_leads_a_part(cluster):
    """Also some time after one was away: what others took over from it comes back."""
    s = cluster.wait_until(lambda s: s["healthy"] and all(leads(s, n) for n in cluster.ids()),
                           LEADERS_LIMIT, "led by all nodes")
    assert sum(leads(s, n) for n in cluster.ids()) == len(s["partitions"])
    assert all(sorted([p["leader"]] + p["followers"]) == cluster.ids() for p in s["partitions"])


@pytest.mark.parametrize("leader", [1, 2, 3])
def test_what_one_node_took_every_node_shows(cluster, leader):
    a = cluster.account(owner=leader)
    mails = [simple_mail(subject="by node %d" % n) for n in cluster.ids()]
    for n, mail in zip(cluster.ids(), mails):
        append(cluster.connect(n, a), mail)
    for n in cluster.ids():
        c = cluster.connect(n, a, select="INBOX")
        bodies = [f["BODY[]"] for _, f in c.okay("FETCH 1:* BODY.PEEK[]").fetches()]
        assert sorted(bodies) == sorted(mails)


def test_an_account_made_on_one_node_is_known_on_all(cluster):
    for n in cluster.ids():
        name = "made%d%d" % (n, time.monotonic_ns())
        cluster.admin(n).add(name, "pw-1234")
        for m in cluster.ids():
            c = cluster.connect(m)
            assert c.cmd('LOGIN "%s" "pw-1234"' % name).ok
        cluster.admin(n % 3 + 1).passwd(name, "pw-5678")
        assert not cluster.connect(n).cmd('LOGIN "%s" "pw-1234"' % name).ok
        assert cluster.connect(n).cmd('LOGIN "%s" "pw-5678"' % name).ok


def test_an_unknown_name_looks_the_same_on_all_nodes(cluster):
    """Else two nodes together would tell that there is nobody of that name."""
    def shown(node):
        seen = []

        def remember(challenge):
            seen.append(challenge.decode().partition(",")[2])  # behind the nonce
            return b"*"
        cluster.connect(node).authenticate("SCRAM-SHA-256", remember,
                                           initial=Scram("nobody", "x").first())
        return seen[0]
    end = time.monotonic() + LEADERS_LIMIT
    while len({shown(n) for n in cluster.ids()}) > 1:
        assert time.monotonic() < end


def test_one_node_shows_what_all_have_seen(cluster):
    a = cluster.account(owner=2)
    for n in cluster.ids():
        cluster.connect(n, a)
        assert cluster.connect(n).cmd('LOGIN "%s" "wrong"' % a.name).no
    for n in cluster.ids():
        shown = cluster.admin(n).checked("GET", "/accounts/" + a.name)
        assert sorted(s["node"] for s in shown["sessions"]) == cluster.ids()
        assert [(f["what"], f["times"]) for f in shown["failures"]] == [("password", 3)]
        assert shown["nodes_missing"] == []


def test_sessions_end_on_all_nodes(cluster):
    """A changed password, and a deleted account, end what is open anywhere, IDLE too."""
    for change in ("password", "delete"):
        a = cluster.account(owner=2)
        clients = [cluster.connect(n, a, select="INBOX") for n in cluster.ids()]
        clients += [cluster.connect(n, a) for n in cluster.ids()]
        for c in clients[:3]:
            c.idle()
        if change == "password":
            cluster.admin(1).passwd(a.name, "pw-another")
        else:
            cluster.admin(1).delete(a.name)
        start = time.monotonic()
        for c in clients:
            assert c.expect_closed()[-1].code == "EXPIRED"
        assert time.monotonic() - start < SOON


@pytest.mark.parametrize("leader", [1, 2, 3])
def test_of_three_nodes_one_wins_a_race(cluster, leader):
    a = cluster.account(owner=leader)
    append(cluster.connect(leader, a), simple_mail())
    clients = [cluster.connect(n, a, select="INBOX") for n in cluster.ids()]
    for round_ in range(10):
        r = clients[0].okay("FETCH 1 (MODSEQ)")
        modseq = r.fetches()[0][1]["MODSEQ"][0]
        start = threading.Barrier(3)
        results = {}

        def race(i):
            start.wait()
            results[i] = clients[i].cmd("STORE 1 (UNCHANGEDSINCE %d) +FLAGS (round%d)" % (
                modseq, round_))
        threads = [threading.Thread(target=race, args=(i,)) for i in range(3)]
        [t.start() for t in threads]
        [t.join() for t in threads]
        assert len(results) == 3
        won = [i for i, r in results.items() if r.ok and r.code != "MODIFIED"]
        assert len(won) == 1, results


def test_idle_wakes_on_every_node(cluster):
    a = cluster.account(owner=1)
    idle = [cluster.connect(n, a, select="INBOX") for n in cluster.ids()]
    tags = [c.idle() for c in idle]
    writer = cluster.connect(2, a)
    for count in (1, 2, 3):
        append(writer, simple_mail(subject="wake %d" % count))
        told = time.monotonic()
        for c in idle:
            c.idle_until(lambda got: any(r.name == "EXISTS" and r.number == count for r in got))
        assert time.monotonic() - told < SOON
    for c, tag in zip(idle, tags):
        c.idle_done(tag)


def test_a_flag_set_on_one_node_is_told_to_idle_on_another(cluster):
    a = cluster.account(owner=3)
    append(cluster.connect(1, a), simple_mail())
    c = cluster.connect(2, a, select="INBOX")
    tag = c.idle()
    cluster.connect(1, a, select="INBOX").okay("STORE 1 +FLAGS (\\Flagged)")
    c.idle_until(lambda got: any("\\Flagged" in repr(r) for r in got), SOON)
    c.idle_done(tag)


def test_lmtp_on_any_node_to_recipients_of_several(cluster):
    accounts = [cluster.account(owner=n) for n in cluster.ids()]
    names = [a.name + "@example.org" for a in accounts]
    for n in cluster.ids():
        with cluster.lmtp(n) as l:
            l.lhlo()
            rcpt, final = l.deliver(names + ["nobody-at-all@example.org"],
                                    simple_mail(subject="to all, by %d" % n))
            assert [r.code for r in rcpt] == [250] * 3 + [550]
            assert [r.code for r in final] == [250] * 3
    for a in accounts:
        for n in cluster.ids():
            c = cluster.connect(n, a, select="INBOX")
            text = repr(c.okay("FETCH 1:* BODY.PEEK[HEADER.FIELDS (SUBJECT)]"))
            assert sorted(re.findall(r"to all, by (\d)", text)) == ["1", "2", "3"]


@pytest.mark.parametrize("leader", [1, 2])
def test_a_large_mail_through_a_node_that_does_not_lead(cluster, leader):
    a = cluster.account(owner=leader)
    body = "".join("%08d%s\r\n" % (i, "x" * 60) for i in range(8 * 1024 * 1024 // 70))
    mail = simple_mail(subject="large", body=body)
    append(cluster.connect(3, a), mail)
    for n in cluster.ids():
        c = cluster.connect(n, a, select="INBOX")
        f = c.okay("FETCH 1 (RFC822.SIZE BODY.PEEK[])").fetches()[0][1]
        assert f["RFC822.SIZE"] == len(mail)
        assert f["BODY[]"] == mail


def test_search_copy_move_expunge_through_another_node(cluster):
    a = cluster.account(owner=1)
    c = cluster.connect(2, a)
    for i in range(5):
        append(c, simple_mail(subject="number %d" % i))
    c.okay("CREATE elsewhere")
    c.select()
    assert c.okay('SEARCH SUBJECT "number 3"').search() == [4]
    c.okay("COPY 1:2 elsewhere")
    c.okay("MOVE 3 elsewhere")
    c.okay("STORE 1 +FLAGS (\\Deleted)")
    c.okay("EXPUNGE")
    d = cluster.connect(3, a)
    r = d.okay("SELECT elsewhere")
    assert r.one("EXISTS").number == 3
    assert d.okay("SELECT INBOX").one("EXISTS").number == 3


def test_qresync_on_another_node_after_leaving_one(cluster):
    a = cluster.account(owner=2)
    c = cluster.connect(1, a)
    for i in range(6):
        append(c, simple_mail(subject="mail %d" % i))
    c.okay("ENABLE QRESYNC")
    r = c.okay("SELECT INBOX")
    known = (r.codes()["UIDVALIDITY"], r.codes()["HIGHESTMODSEQ"])
    c.close()
    other = cluster.connect(3, a, select="INBOX")
    other.okay("STORE 2 +FLAGS (\\Deleted)")
    other.okay("EXPUNGE")
    other.okay("STORE 1 +FLAGS (\\Seen)")
    d = cluster.connect(2, a)
    d.okay("ENABLE QRESYNC")
    r = d.okay("SELECT INBOX (QRESYNC (%s %s))" % tuple(
        k[0] for k in known))
    assert r.vanished(earlier=True) == [2]
    assert sorted(r.by_uid()) == [1]
