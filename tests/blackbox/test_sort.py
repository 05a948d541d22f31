"""SORT and THREAD (RFC 5256), SORT=DISPLAY (5957), I18NLEVEL=1 (5255), MODSEQ (7162 3.1.9)."""
import copy
import email.header
import email.utils
import random
import time
from contextlib import closing

import pytest

import sort_model as model
from lib.imapc import Client, Lit
from lib.mails import simple_mail
from lib.server import Server
from lib.waiting import wait_until

pytestmark = pytest.mark.needs("SORT")
KEYS = ["ARRIVAL", "CC", "DATE", "FROM", "SIZE", "SUBJECT", "TO"]
DAY = 24 * 3600


def put(c, subject="s", sender="a@x", date="Mon, 7 Feb 1994 21:52:25 +0000", when=1, extra="",
        body="", box="INBOX"):
    c.okay('APPEND %s () "%2d-Jan-2020 12:00:00 +0000" ' % (box, when), Lit(simple_mail(
        subject=subject, sender=sender, date=date, extra=extra, body=body, to="t@x")))


def put_subjects(c, *subjects):
    for s in subjects:
        put(c, subject=s)
    c.select()


# --- each key

def test_each_key(c):
    put(c, "b", "Zoe <carl@x>", "Tue, 1 Feb 2000 10:00:00 +0000", 3, "Cc: m@x\r\n", "x" * 30)
    put(c, "C", "adam@x", "Tue, 1 Feb 2000 11:30:00 +0200", 1, "", "x" * 10)
    put(c, "a", "Bob <dora@x>", "Wed, 2 Feb 2000 10:00:00 +0000", 2, "Cc: L@x\r\n", "x" * 20)
    c.select()
    for key, wanted in (("ARRIVAL", [2, 3, 1]), ("DATE", [2, 1, 3]), ("SUBJECT", [3, 1, 2]),
                        ("FROM", [2, 1, 3]), ("CC", [2, 3, 1]), ("SIZE", [2, 3, 1]),
                        ("TO", [1, 2, 3]), ("DISPLAYFROM", [2, 3, 1]), ("DISPLAYTO", [1, 2, 3]),
                        ("REVERSE SUBJECT", [2, 1, 3]), ("REVERSE TO", [1, 2, 3]),
                        ("TO REVERSE DATE", [3, 1, 2]), ("reverse to date", [2, 1, 3])):
        assert c.okay("SORT (%s) UTF-8 ALL" % key).sorted() == wanted, key


def test_uids_and_numbers(c):
    put_subjects(c, "d", "c", "b", "a")
    c.okay("UID STORE 2 +FLAGS (\\Deleted)")
    c.okay("EXPUNGE")
    assert c.okay("SORT (SUBJECT) US-ASCII ALL").sorted() == [3, 2, 1]
    assert c.okay("UID SORT (SUBJECT) US-ASCII ALL").sorted() == [4, 3, 1]
    assert c.okay("UID SORT (SUBJECT) US-ASCII 1:2").sorted() == [3, 1]
    assert c.okay("SORT (SUBJECT) US-ASCII UID 1:3").sorted() == [2, 1]
    assert c.okay("UID THREAD ORDEREDSUBJECT UTF-8 ALL").one("THREAD").text == "(1)(3)(4)"


def test_nothing_found(c):
    c.select()
    for what in ("ALL", "SUBJECT nothing"):
        r = c.okay("SORT (DATE) UTF-8 " + what)
        assert r.one("SORT").values == []
        r = c.okay("THREAD REFERENCES UTF-8 " + what)
        assert r.one("THREAD").raw == b"* THREAD\r\n"
        put_subjects(c, "one")


def test_criteria_and_charset(c):
    put_subjects(c, "b Ärger", "a Ärger", "c")
    assert c.okay("SORT (SUBJECT) UTF-8 SUBJECT ", Lit("ärger")).sorted() == [2, 1]
    assert c.okay("SORT (SUBJECT) ISO-8859-1 SUBJECT ", Lit(b"\xe4rger")).sorted() == [2, 1]
    assert c.okay('SORT (SUBJECT) "UTF-8" NOT SUBJECT c').sorted() == [2, 1]
    r = c.cmd("SORT (SUBJECT) X-NONE ALL")
    assert r.no and r.code == "BADCHARSET" and not r.has("SORT")
    assert c.cmd("THREAD REFERENCES X-NONE ALL").code == "BADCHARSET"


@pytest.mark.parametrize("bad", [
    "SORT", "SORT (SUBJECT)", "SORT (SUBJECT) UTF-8", "SORT () UTF-8 ALL", "SORT SUBJECT UTF-8 ALL",
    "SORT (REVERSE) UTF-8 ALL", "SORT (REVERSE REVERSE DATE) UTF-8 ALL", "SORT (XYZZY) UTF-8 ALL",
    "SORT (DATE)UTF-8 ALL", "SORT (DATE) UTF-8 XYZZY", "THREAD", "THREAD REFERENCES",
    "THREAD XYZZY UTF-8 ALL", "THREAD (REFERENCES) UTF-8 ALL", "THREAD REFERENCES UTF-8",
    "SORT (%s) UTF-8 ALL" % " ".join(["DATE"] * 21),
])
def test_bad_arguments(box, bad):
    c = box(1)
    assert c.cmd(bad).bad and c.cmd("UID " + bad).bad


def test_only_with_a_mailbox(c):
    assert c.cmd("SORT (DATE) UTF-8 ALL").bad and c.cmd("THREAD REFS UTF-8 ALL").bad


# --- dates

def test_sent_date(c):
    """RFC 5256 2.2: in UTC; without a date, or with an unreadable one, the internal date."""
    put(c, date="Fri, 10 Jan 2020 01:00:00 +0200")  # the 9th, 23:00
    put(c, date="Thu, 9 Jan 2020 23:30:00 +0000")
    put(c, date="no date at all", when=8)
    c.okay('APPEND INBOX " 7-Jan-2020 12:00:00 +0000" ', Lit(b"Subject: none\r\n\r\nx\r\n"))
    c.select()
    assert c.okay("SORT (DATE) UTF-8 ALL").sorted() == [4, 3, 1, 2]


def test_date_without_a_good_time(c):
    """RFC 5256 2.2: such a time is 00:00:00, and such a zone is UTC."""
    for date in ("10 Jan 2020 00:00:01 +0000", "Fri, 10 Jan 2020", "9 Jan 2020 23:59:59 +0000",
                 "10 Jan 2020 99:99:99 +0000", "10 Jan 2020 00:00:03",
                 "10 Jan 2020 00:00:02 +9999"):
        put(c, date=date, when=20)
    c.select()
    assert c.okay("SORT (DATE) UTF-8 ALL").sorted() == [3, 2, 4, 1, 6, 5]


# --- subjects

@pytest.mark.parametrize("subject,base", [
    ("Re: x", "x"), ("RE: re: x", "x"), ("Fwd: x", "x"), ("fw: x", "x"), ("Re[2]: x", "x"),
    ("re [list] : x", "x"), ("[list] x", "x"), ("[list] Re: [other] x", "x"), ("x (fwd)", "x"),
    ("x (FWD) (fwd) ", "x"), ("[fwd: x]", "x"), ("[Fwd: Re: x (fwd)]", "x"), ("  x  ", "x"),
    ("[x]", "[x]"), ("[a] [x]", "[x]"), ("Re: [x]", "[x]"), ("Rex", "Rex"), ("Ref: x", "Ref: x"),
    ("Aw: x", "Aw: x"), ("x Re: y", "x Re: y"), ("[a[b] x", "[a[b] x"), ("a\r\n  b", "a b"),
    ("=?utf-8?q?Re=3A_x?=", "x"), ("=?iso-8859-1?q?=E4?=", "Ä"), ("Re:", ""), ("Re: Fwd: ", ""),
])
def test_base_subject(c, subject, base):
    """Two subjects have the same base if they make one thread of ORDEREDSUBJECT."""
    put(c, subject=subject)
    put(c, subject=str(email.header.Header(base, "utf-8")) if base else "")
    put(c, subject="something else")
    c.select()
    assert c.okay("THREAD ORDEREDSUBJECT UTF-8 ALL").one("THREAD").text == "(1 2)(3)"


def test_collation(c):
    """RFC 5051: without case, accents decomposed; other scripts by their characters."""
    words = ["_", "Zoo", "Éa", "e", "apple", "Яблоко", "яблоки", "日本", "ｂ"]
    put_subjects(c, *[str(email.header.Header(w, "utf-8")) for w in words])
    order = [words[n - 1] for n in c.okay("SORT (SUBJECT) UTF-8 ALL").sorted()]
    assert order == sorted(words, key=model.casemap)
    assert order[:6] == ["apple", "ｂ", "e", "Éa", "Zoo", "_"]


def test_unknown_charsets_come_last(c):
    """RFC 5255 4.6: what can't be converted is behind all that can, by its bytes."""
    put_subjects(c, "=?x-nobody?q?b?=", "=?x-nobody?q?a?=", "=?utf-8?b?5pel5pys?=", "b",
                 "=?utf-8?q?=FF?=", "=?us-ascii?q?c?=")
    assert c.okay("SORT (SUBJECT) UTF-8 ALL").sorted() == [4, 6, 3, 2, 1, 5]


# --- threads

def test_example_of_the_grammar(c):
    """RFC 5256 4: THREAD (2)(3 6 (4 23)(44 7 96)), with smaller numbers."""
    parents = {1: 0, 2: 0, 3: 2, 4: 3, 5: 4, 6: 3, 7: 6, 8: 7}
    for n, parent in parents.items():
        put(c, subject="s%d" % n, date="%d Jan 2020 00:00:00 +0000" % n,
            extra="In-Reply-To: <s%d@example.org>\r\n" % parent if parent else "")
    c.select()
    for how in ("REFERENCES", "REFS"):
        assert c.okay("THREAD %s UTF-8 ALL" % how).one("THREAD").text == "(1)(2 3 (4 5)(6 7 8))"
    assert c.okay("UID THREAD REFERENCES UTF-8 NOT UID 2:3").one("THREAD").text == \
        "(1)((4 5)(6 7 8))"


@pytest.mark.parametrize("field", ["References", "In-Reply-To"])
def test_quoted_ids(c, field):
    """RFC 5256 3: <"a"@x> is <a@x>."""
    for n, (own, parent) in enumerate([('"a"', None), ("b", "a"), ("c", '"b"'), ("d", '"c"')], 1):
        extra = "%s: <%s@q>\r\n" % (field, parent) if parent else ""
        c.okay("APPEND INBOX ", Lit(
            "Date: %d Jan 2020 00:00:00 +0000\r\nSubject: s%d\r\nMessage-ID: <%s@q>\r\n%s\r\nx\r\n"
            % (n, n, own, extra)))
    c.select()
    for how in ("REFERENCES", "REFS"):
        assert c.okay("THREAD %s UTF-8 ALL" % how).one("THREAD").text == "(1 2 3 4)"


def test_a_parent_that_is_named_behind_many(c):
    """References of a long thread are cut somewhere, but not there."""
    for n, parents in ((1, 0), (2, 1000), (3, 1)):
        named = "".join(" <p%d@x>\r\n" % i for i in range(parents)) + " <s1@example.org>\r\n"
        put(c, subject="s%d" % n, extra="References:" + named if parents else "")
    c.select()
    assert c.okay("THREAD REFERENCES UTF-8 ALL").one("THREAD").text == "(1 (2)(3))"


def test_missing_parent_with_several_answers(c):
    for n in (1, 2):
        put(c, subject="s%d" % n, extra="References: <gone@x>\r\n")
    put(c, subject="alone", extra="References: <other@x>\r\n")
    c.select()
    assert c.okay("THREAD REFERENCES UTF-8 ALL").one("THREAD").text == "((1)(2))(3)"


def test_a_thread_as_deep_as_there_are_messages(c):
    mails = []
    for n in range(500):
        extra = "References: <s%d@example.org>\r\n" % (n - 1) if n else ""
        mails.append(simple_mail(subject="s%d" % n, extra=extra))
        mails.append(simple_mail(subject="x%d" % n, extra=extra))
    parts = ["APPEND INBOX"]
    for m in mails:
        parts += [" ", Lit(m, plus=True)]
    c.okay(*parts)
    c.select()
    text = c.okay("THREAD REFS UTF-8 ALL").one("THREAD").text
    assert text.startswith("(2)(1 (3 (5 (7 ") and text.count("(") == text.count(")") == 1000


# --- what is told meanwhile

def test_expunge_is_held_for_numbers(pair):
    a, b = pair(3)
    b.okay("STORE 1 +FLAGS.SILENT (\\Deleted)")
    b.okay("EXPUNGE")
    r = a.okay("SORT (ARRIVAL) UTF-8 ALL")
    assert not r.has("EXPUNGE") and r.sorted() == [2, 3] and r.code == "EXPUNGEISSUED"
    r = a.okay("THREAD REFS UTF-8 ALL")
    assert not r.has("EXPUNGE") and r.one("THREAD").text == "(2)(3)"
    assert not a.okay("UID SORT (ARRIVAL) UTF-8 1:3").has("EXPUNGE")
    r = a.okay("UID SORT (ARRIVAL) UTF-8 ALL")
    assert r.expunged() == [1] and r.sorted() == [2, 3]
    assert [u.name for u in r.untagged if u.name != "RECENT"] == ["EXPUNGE", "SORT"]


def test_new_mail_is_announced_and_sorted(pair):
    a, b = pair(2)
    assert len(a.okay("SORT (REVERSE ARRIVAL) UTF-8 ALL").sorted()) == 2
    b.okay('APPEND INBOX " 1-Jan-1990 00:00:00 +0000" ', Lit(simple_mail()))
    r = a.okay("SORT (REVERSE ARRIVAL) UTF-8 ALL")
    assert r.one("EXISTS").number == 3 and r.sorted()[2] == 3
    assert a.okay("SORT (ARRIVAL) UTF-8 ALL").sorted()[0] == 3
    assert a.okay("SORT (ARRIVAL) UTF-8 *").sorted() == [3]


@pytest.mark.needs("CONDSTORE")
def test_modseq(box):
    c = box(3)
    r = c.okay("STORE 2 +FLAGS (\\Seen)")
    high = c.okay("STATUS INBOX (HIGHESTMODSEQ)").one("STATUS").values[1][1]
    r = c.okay("SORT (ARRIVAL) UTF-8 MODSEQ %d" % high)
    assert r.one("SORT").values == [2, ["MODSEQ", high]]
    assert c.okay("SORT (ARRIVAL) UTF-8 MODSEQ %d" % (high + 1)).one("SORT").values == []
    assert c.okay("THREAD REFS UTF-8 MODSEQ %d" % high).one("THREAD").text == "(2)"


def test_examine(connect, account, fill):
    c = connect(account)
    fill(c, "INBOX", 2)
    c.okay("EXAMINE INBOX")
    assert c.okay("SORT (ARRIVAL) UTF-8 RECENT").sorted() == [1, 2]


# --- against the model

SUBJECTS = ["", "apple", "Apple pie", "ärger", "Zebra", "[list] apple", "[list]", "日本語"]
PREFIXES = ["", "", "", "Re: ", "Fwd: ", "RE[3]: ", "[x] Re: ", "[Fwd: "]
NAMES = ["", "", "Ann", "bob", "Ärmel", "Zoe"]


def random_mail(rng, n):
    """(bytes, internal date, model.Mail)"""
    subject = rng.choice(PREFIXES) + rng.choice(SUBJECTS)
    subject += "]" if subject.startswith("[Fwd: ") else rng.choice(["", "", " (fwd)"])
    people = [(rng.choice(NAMES), rng.choice(["A", "b", "c.d"]) + "@x.example") for _ in range(3)]
    arrival = rng.randrange(10) * DAY + 10 ** 9
    sent = None if rng.random() < .1 else rng.randrange(10) * DAY + 10 ** 9
    ids = ["m%d@x" % i for i in range(n + 3)]
    msgid = rng.choice([None] + ids + ["m%d@x" % n] * 40)
    refs = rng.sample(ids, min(len(ids), rng.choice([0, 0, 1, 1, 2, 3, 5])))
    head = ["Subject: " + email.header.Header(subject, "utf-8").encode(maxlinelen=900)]
    for field, (name, address) in zip(("From", "To", "Cc"), people):
        name = email.header.Header(name, "utf-8").encode() if name else ""
        head.append("%s: %s <%s>" % (field, name, address) if name else field + ": " + address)
    if sent is not None:
        head.append("Date: " + email.utils.formatdate(sent))
    if msgid:
        head.append("Message-ID: <%s>" % msgid)
    if refs and rng.random() < .8:
        head.append("References: " + " ".join("<%s>" % r for r in refs))
    elif refs:
        head.append("In-Reply-To: " + " ".join("<%s>" % r for r in refs))
        refs = refs[:1]
    raw = "\r\n".join(head + ["", "x" * rng.randrange(9), ""]).encode()
    return raw, arrival, model.Mail(0, len(raw), arrival, sent, subject, *people, msgid, refs)


def append_random(c, rng, mails, count):
    parts = ["APPEND INBOX"]
    for _ in range(count):
        raw, arrival, mail = random_mail(rng, len(mails))
        mail.uid = len(mails) + 1
        mails.append(mail)
        date = time.strftime("%d-%b-%Y %H:%M:%S +0000", time.gmtime(arrival))
        parts += [' "%s" ' % date, Lit(raw, plus=True)]
    c.okay(*parts)


def criteria(rng):
    names = KEYS + ["DISPLAYFROM", "DISPLAYTO"]
    return [(rng.random() < .4, rng.choice(names)) for _ in range(rng.choice([1, 1, 2, 3]))]


def compare(c, rng, mails):
    some = [m for m in mails if m and rng.random() < rng.choice([.1, .9, 1])]
    what = "UID " + ",".join(str(m.uid) for m in some) if some else "NOT ALL"
    for _ in range(3):
        keys = criteria(rng)
        text = " ".join(("REVERSE " if r else "") + k for r, k in keys)
        got = c.okay("UID SORT (%s) UTF-8 %s" % (text, what)).sorted()
        assert got == model.sort(some, keys), text
    for how in ("ORDEREDSUBJECT", "REFERENCES", "REFS"):
        got = c.okay("UID THREAD %s UTF-8 %s" % (how, what)).one("THREAD").text
        assert model.parse(got) == model.thread(some, how), (how, got)


def test_random_histories_agree_with_the_model(connect, account, seed):
    rng = random.Random(seed)
    c = connect(account)
    c.select()
    mails = []
    for _ in range(12):
        append_random(c, rng, mails, rng.choice([1, 2, 5, 20]))
        gone = [m.uid for m in mails if m and rng.random() < .1]
        if gone:
            c.okay("UID STORE %s +FLAGS.SILENT (\\Deleted)" % ",".join(map(str, gone)))
            c.okay("EXPUNGE")
            mails = [m if m and m.uid not in gone else None for m in mails]
        compare(c, rng, mails)


@pytest.mark.ci
@pytest.mark.parametrize("chunk", [300, 10000], ids=["prepared", "read"])
def test_stored_mail_agrees_with_the_model(seed, chunk):
    """After a restart the indexer has prepared what is compared, or it is read from the disk, that
    of copies too, in several turns if the texts are long."""
    rng = random.Random(seed)
    server = Server(env={"TIDEMARK_SORT_TEXTS_MAX_BYTES": "50000",
                         "TIDEMARK_SORT_CHUNK_MESSAGES": str(chunk)}).start()
    try:
        server.admin.add("joe", "pw")
        mails = []
        with closing(Client(server.host, server.ports["imap"])) as c:
            c.login("joe", "pw")
            c.select()
            for _ in range(3):
                append_random(c, rng, mails, 500)
            c.okay("UID COPY 100:199 INBOX")
            mails += [copy.copy(m) for m in mails[99:199]]
            for uid in range(1501, 1601):
                mails[uid - 1].uid = uid
            c.okay("UID STORE 1:1600 +FLAGS.SILENT (\\Seen)")
            c.okay("UID STORE 120:180,700 +FLAGS.SILENT (\\Deleted)")
            c.okay("EXPUNGE")
            for uid in [*range(120, 181), 700]:
                mails[uid - 1] = None
        wait_until(lambda: server.admin.metrics()["tidemark_search_index_waiting"] == 0)
        server.stop()
        server.start()
        with closing(Client(server.host, server.ports["imap"])) as c:
            c.login("joe", "pw")
            c.select()
            compare(c, rng, mails)
    finally:
        server.kill()
        server.remove()
