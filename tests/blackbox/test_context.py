"""CONTEXT=SEARCH and CONTEXT=SORT (RFC 5267 4): a client is told how results change."""
import random

import pytest

from lib.imapc import Lit
from lib.mails import simple_mail
from lib.search_results import Result
from lib.variants import slow

pytestmark = pytest.mark.needs("CONTEXT=SEARCH", "CONTEXT=SORT")


def test_new_mail_comes_after_exists(pair):
    """4.3.3: a number is good only then."""
    a, b = pair(2)
    result = Result(a, "SORT RETURN (%s) (REVERSE SIZE) UTF-8 ALL")
    b.okay("APPEND INBOX ", Lit(simple_mail(body="x" * 9000 + "\r\n")))
    r = a.okay("NOOP")
    names = [u.name for u in r.untagged]
    assert names.index("EXISTS") < names.index("ESEARCH")
    result.hear(r.untagged)
    assert result.numbers == [3, 1, 2]


def test_what_is_said(connect, account, fill):
    """The forms of 4.3.3 and 4.3.4."""
    c = connect(account)
    fill(c, "INBOX", 5)
    c.select()
    tag = c.okay("UID SEARCH RETURN (UPDATE COUNT) DELETED").tagged.kind
    r = c.okay(r"STORE 2:3 +FLAGS (\Deleted)")
    assert r.one("ESEARCH").raw == b'* ESEARCH (TAG "%s") UID ADDTO (0 2:3)\r\n' % tag.encode()
    r = c.okay("EXPUNGE")
    assert r.one("ESEARCH").raw.endswith(b" UID REMOVEFROM (0 2:3)\r\n")
    assert [u.name for u in r.untagged][0] == "ESEARCH"
    tag = c.okay("SORT RETURN (UPDATE) (ARRIVAL) UTF-8 FLAGGED").tagged.kind
    r = c.okay(r"STORE 2 +FLAGS (\Flagged)")
    assert r.one("ESEARCH").raw == b'* ESEARCH (TAG "%s") ADDTO (1 2)\r\n' % tag.encode()


def test_an_update_alone_has_an_empty_answer(box):
    c = box(1)
    assert c.okay("SEARCH RETURN (UPDATE) ALL").one("ESEARCH").raw.endswith(b'")\r\n')
    assert c.okay("SEARCH RETURN (CONTEXT COUNT) ALL").esearch()[2] == {"COUNT": 1}


def test_tags_and_cancel(box):
    """4.3, 4.3.5"""
    c = box(2)
    first = c.okay("SEARCH RETURN (UPDATE COUNT) SEEN").tagged.kind
    tag = c.send("SORT RETURN (UPDATE) (DATE) UTF-8 ALL", tag=first)
    assert c.wait(tag).bad
    assert c.wait(c.send("SEARCH RETURN (COUNT) SEEN", tag=first)).ok
    c.okay('CANCELUPDATE "%s" "none"' % first)
    assert not c.okay(r"STORE 1 +FLAGS (\Seen)").has("ESEARCH")
    for bad in ("CANCELUPDATE", "CANCELUPDATE x", "CANCELUPDATE ()"):
        assert c.cmd(bad).bad


def test_too_many(box):
    """4.3.1: the others go on, and the search itself is answered."""
    c = box(1)
    for _ in range(16):
        assert not c.okay("SEARCH RETURN (UPDATE COUNT) SEEN").has("NO")
    r = c.okay("SEARCH RETURN (UPDATE COUNT) SEEN")
    no = r.one("NO")
    assert no.code == "NOUPDATE" and no.code_args == [r.tagged.kind.encode()]
    assert r.esearch()[2] == {"COUNT": 0}
    assert len(c.okay(r"STORE 1 +FLAGS (\Seen)").all("ESEARCH")) == 16


def test_ends_with_the_mailbox(box):
    c = box(1)
    c.okay("SEARCH RETURN (UPDATE) SEEN")
    c.select()
    assert not c.okay(r"STORE 1 +FLAGS (\Seen)").has("ESEARCH")


def test_numbers_mean_the_messages_of_then(pair):
    """4.3: message numbers are evaluated when the command is received; UIDs are not."""
    a, b = pair(2)
    numbers = Result(a, "UID SEARCH RETURN (%s) 1:*")
    uids = Result(a, "UID SEARCH RETURN (%s) UID 1:*")
    b.okay("APPEND INBOX ", Lit(simple_mail()))
    r = a.okay("NOOP")
    for result in (numbers, uids):
        result.hear(r.untagged)
    assert (numbers.numbers, uids.numbers) == ([1, 2], [1, 2, 3])


def test_while_it_idles(pair):
    a, b = pair(2)
    result = Result(a, "UID SEARCH RETURN (%s) FLAGGED")
    tag = a.idle()
    b.okay(r"STORE 2 +FLAGS (\Flagged)")
    got = a.idle_until(lambda got: any(r.name == "ESEARCH" for r in got))
    a.idle_done(tag)
    result.hear(got)
    assert result.numbers == [2]


KEYS = ["ALL", "SEEN", "UNSEEN UNDELETED", "OR FLAGGED KEYWORD red", "SUBJECT a",
        "UID 3:4294967295", "LARGER 400 NOT ANSWERED"]
ORDERS = ["", "(SUBJECT) UTF-8 ", "(REVERSE SIZE TO) UTF-8 ", "(REVERSE ARRIVAL SUBJECT) UTF-8 "]
FLAGS = [r"\Seen", r"\Flagged", r"\Answered", r"\Deleted", "red"]


def random_result(c, rng):
    order = rng.choice(ORDERS)
    command = "SORT RETURN (%s) " + order if order else "SEARCH RETURN (%s) "
    return Result(c, rng.choice(["", "UID "]) + command + rng.choice(KEYS))


def random_step(rng, c):
    """Its untagged responses."""
    what = rng.randrange(6)
    numbers = "%d:%d" % (rng.randrange(1, 20), rng.randrange(1, 20))
    if what == 0:
        return c.okay("APPEND INBOX ", Lit(simple_mail(
            subject=rng.choice("abc"), body="x" * rng.choice([1, 300]) + "\r\n")))
    if what == 1:
        return c.okay("EXPUNGE")
    if what == 2:
        return c.okay("NOOP")
    if what == 3:
        return c.okay("UID FETCH 1:* UID")
    return c.okay("UID STORE %s %sFLAGS (%s)" % (numbers, rng.choice("+-"), rng.choice(FLAGS)))


@pytest.mark.parametrize("qresync", [True, *slow(False)])
def test_updates_equal_a_fresh_search(pair, seed, qresync):
    rng = random.Random(seed * 2 + qresync)
    a, b = pair(5, enable="QRESYNC" if qresync else None, enable_b="")
    results = [random_result(a, rng) for _ in range(8)]
    if qresync:
        results = [r for r in results if r.uid]
    for _ in range(60):
        if rng.random() < .5:
            random_step(rng, b)
        untagged = random_step(rng, a).untagged + a.okay("NOOP").untagged
        for r in results:
            r.hear(untagged)
            assert r.numbers == r.fresh(a), r.command
    assert sum(r.changes for r in results) > 0
