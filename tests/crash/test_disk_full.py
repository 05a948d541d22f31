"""A full disk: changes are refused with certainty, reads go on, and it recovers by itself."""
import itertools
import os
import threading
import time
from types import SimpleNamespace

import pytest

import book as books
from checks import EXTRA, consistent
from full_disks import FULL_LIMIT, RESUME_LIMIT, SIZE, fill, fill_until_full, is_full
from lib import dovecots, erasure, imapc, lmtpc, moves
from lib.imapc import Lit
from lib.jmap_mail import Mail, append, letter
from lib.jmap_sharing import Shared
from lib.mails import simple_mail
from lib.ports import free_ports
from lib.retries import attempt
from lib.traces import deliver, trace
from lib.waiting import wait_until

STOP_LIMIT = 90.0     # it takes some 7 s
CALM = 10.0           # a disk that is full stays full for so long
FREED_LIMIT = 300.0   # what is deleted is kept for a minute, and its files go some time later


def append_all(server, load, ends):
    """One client that appends until the disk is full, and waits for the answer of its last one. If
    the server goes instead: its last words."""
    with books.connect(server) as c:
        c.timeout = FULL_LIMIT + RESUME_LIMIT
        n = 0
        try:
            while not load.ending.is_set():
                n += 1
                load.append_one(c, "INBOX", load.token("fill", n, big=True))
        except imapc.Closed:
            ends.append(c.log[-1])


def start_appending(server, load):
    """(thread, its last words)"""
    ends = []
    t = threading.Thread(target=load.guard,
                         args=(lambda *_: append_all(server, load, ends), "fill", None))
    t.start()
    return t, ends


@pytest.mark.ci
def test_full_and_back(make_server, small_disk):
    server = make_server(parent=small_disk).start()
    server.admin.add("sue", books.PASSWORD)
    book = books.Book()
    load = books.Load(server, book, 1)
    with books.connect(server, "INBOX") as c:
        load.append_one(c, "INBOX", "first-s")
        c.okay("CREATE scratch")
        ballast = fill(small_disk)
        appending, ends = start_appending(server, load)
        wait_until(lambda: is_full(server), limit=FULL_LIMIT)
        refused_and_readable(server, c)
        deferral_is_explained(server)
        os.remove(ballast)
        wait_until(lambda: not is_full(server), limit=RESUME_LIMIT)
        load.ending.set()
        appending.join(120)
        assert not appending.is_alive() and not ends, ends
        wait_until(lambda: load.append_one(c, "INBOX", "last-s") is not None)
        c.okay("DELETE scratch")  # the book does not know its messages
    assert server.running()
    books.check(server, book)
    assert server.stop() == 0
    server.start()
    books.check(server, book)
    assert server.stop() == 0
    consistent(server)


def deferral_is_explained(server):
    """Support can use the account history, although it takes no more events."""
    wait_until(lambda: deliver(server, "sue", b"Subject: x\r\n\r\nx\r\n")[0].code == 452)
    assert "deferred: the server's disk is full, from ann@" in trace(server, "sue")[1]


def refused_and_readable(server, c):
    """The server may win some space back at any time, which the client that appends takes again."""
    def is_refused(*command):
        r = c.cmd(*command)
        assert r.ok or r.code == "UNAVAILABLE", (command, r)
        return r.no

    numbers = itertools.count()
    for attempt in (lambda: is_refused("UID STORE 1 %sFLAGS (\\Seen)" % "+-"[next(numbers) % 2]),
                    lambda: is_refused("CREATE full%d" % next(numbers)),
                    lambda: is_refused("UID COPY 1 scratch"),
                    lambda: is_refused("APPEND scratch ", Lit(b"Subject: x\r\n\r\n", plus=True))):
        wait_until(attempt, limit=FULL_LIMIT)
    assert b"first-s" in c.okay("UID FETCH 1 (FLAGS BODY.PEEK[])").by_uid()[1]["BODY[]"]
    assert 1 in c.okay("UID SEARCH SUBJECT first").search()
    with books.connect(server, "claims") as other:
        assert other.mirror.exists == books.CLAIMS
    wait_until(lambda: server.admin.request("GET", "/readyz")[0] == 503, limit=FULL_LIMIT)
    assert imapc.Client(server.host, server.ports["imap"]).close() is None


def test_jmap_can_delete_and_must_retry_other_changes(make_server, small_disk):
    port, = free_ports(1)
    server = make_server(parent=small_disk, extra=EXTRA + "jmap: {listen: '127.0.0.1:%d'}\n" % port)
    server.ports["jmap"] = port
    server.start()
    ida, tom = (SimpleNamespace(name=name, password=books.PASSWORD) for name in ("ida", "tom"))
    for account in ida, tom:
        server.admin.add(account.name, account.password)
    with books.connect(server, user="ida") as c:
        for name in "Trash", "Old", "Team":
            c.okay("CREATE " + name)
        c.okay("SETACL Team tom lrx")
        for name in "INBOX", "INBOX", "Old":
            append(c, letter(), name)
    with books.connect(server, user="tom") as c:
        c.okay('SUBSCRIBE "Other Users/ida/Team"')
    mail, guest = Mail(server, ida), Shared(Mail(server, tom), ida)
    box = {name: m["id"] for name, m in mail.mailboxes().items()}
    first, second = mail.find(inMailbox=box["Inbox"])
    draft = {"new": {"mailboxIds": {box["Inbox"]: True}, "subject": "draft"}}
    ballast = fill_until_full(server, small_disk)

    for change in ({"create": draft}, {"create": draft, "destroy": [first]},
                   {"update": {first: {"keywords/$seen": True}}},
                   {"update": {first: {"mailboxIds/" + box["Trash"]: True}}}):
        assert mail.refused("Email/set", **change) == "serverUnavailable", change
    assert mail.refused("Mailbox/set", create={"new": {"name": "New"}}) == "serverUnavailable"

    to_trash = {"mailboxIds": {box["Trash"]: True}, "keywords/$seen": True}
    assert mail.call("Email/set", update={first: to_trash})["updated"]
    assert len(mail.call("Email/set", destroy=[first, second])["destroyed"]) == 2
    assert mail.call("Email/set", destroy=[first])["notDestroyed"][first]["type"] == "notFound"
    assert mail.call("Mailbox/set", destroy=[box["Old"]], onDestroyRemoveEmails=True)["destroyed"]
    assert guest.call("Mailbox/set", destroy=[box["Team"]])["destroyed"]
    assert mail.find() == [] and is_full(server)

    os.remove(ballast)
    wait_until(lambda: not is_full(server), limit=RESUME_LIMIT)
    assert mail.call("Email/set", create=draft)["created"]
    assert server.stop() == 0
    consistent(server)


def test_a_retry_that_cannot_be_recognized_does_not_bounce(make_server, small_disk):
    server = make_server(parent=small_disk).start()
    server.admin.add("sue", books.PASSWORD)
    server.admin.checked("PUT", "/accounts/sue/quota", {"storage": 10240})
    port, mail = server.ports["lmtp"], simple_mail(body=("x" * 98 + "\r\n") * 60)
    assert attempt(port, ["sue"], mail) == [250]
    ballast = fill_until_full(server, small_disk)
    assert attempt(port, ["sue"], mail, parameters=" SIZE=%d" % len(mail)) == [452]
    os.unlink(ballast)
    wait_until(lambda: not is_full(server), limit=RESUME_LIMIT)
    assert attempt(port, ["sue"], mail) == [250]


@pytest.mark.slow
@pytest.mark.skipif(not dovecots.here(), reason="no Dovecot, or not root")
def test_an_import_goes_on_when_there_is_room(make_server, small_disk):
    """Nothing overtakes what found none."""
    server, dovecot = make_server(parent=small_disk).start(), dovecots.Dovecot().start()
    try:
        people = [moves.Person(server, "moved%d" % n) for n in range(2)]
        for p in people:
            c = moves.at(dovecot, p)
            for n in range(40):
                size = 900_000 if n == 20 else 60_000 - 1000 * n  # small ones still find some
                c.okay("APPEND INBOX ", Lit(b"Subject: %d\r\n\r\n%s\r\n" % (
                    n, os.urandom(size // 2).hex().encode()), plus=True))
        ballast = fill(small_disk)
        _, said = moves.bring(dovecot, server, *(p.name for p in people), code=1)
        assert "fix this problem, then run the same command again" in said
        os.remove(ballast)
        wait_until(lambda: not is_full(server), limit=RESUME_LIMIT)
        moves.bring(dovecot, server, *(p.name for p in people))
        for p in people:
            assert moves.contents(moves.at(server, p)) == moves.contents(moves.at(dovecot, p))
    finally:
        dovecot.stop()


def append_until_full(c, text, most=10 ** 6, boxes=("INBOX",)):
    """How many mails there was room for, when none is taken for CALM seconds."""
    n = 0
    taken = time.monotonic()
    while time.monotonic() < taken + CALM and n < most:
        mails = [Lit(b"Subject: %d\r\n\r\n%d%s" % (n + i, n + i, text[i:]), plus=True)
                 for i in range(20)]
        r = c.cmd("APPEND " + boxes[n // len(mails) % len(boxes)],
                  *[part for mail in mails for part in (" ", mail)])
        if r.ok:
            n += len(mails)
            taken = time.monotonic()
        else:
            assert r.code == "UNAVAILABLE", r
            time.sleep(0.2)
    return n


@pytest.mark.slow
@pytest.mark.parametrize("size", [100 * 1024, 8 * 1024])
def test_who_deletes_mails_has_room_again(make_server, small_disk, size):
    """Nobody else makes any; and not only once."""
    server = make_server(parent=small_disk).start()
    text = os.urandom(size // 2).hex().encode()
    with books.connect(server, "INBOX") as c:
        first = append_until_full(c, text)
        for _ in range(2):
            c.okay("UID STORE 1:* +FLAGS.SILENT (\\Deleted)")
            c.okay("EXPUNGE")
            wait_until(lambda: server.admin.metrics()["tidemark_disk_free_bytes"] > SIZE / 5,
                       limit=FREED_LIMIT, step=0.5)
            assert server.admin.request("GET", "/readyz")[0] == 200
            assert append_until_full(c, text) > first / 5
    assert server.stop() == 0
    consistent(server)


@pytest.mark.slow
@pytest.mark.parametrize("small_disk", [2 * SIZE], indirect=True)
def test_who_deletes_some_mails_has_room_again(make_server, small_disk):
    """The others lie between them."""
    server = make_server(parent=small_disk).start()
    text = os.urandom(4096).hex().encode()
    with books.connect(server, "INBOX") as c:
        first = append_until_full(c, text, boxes=("INBOX", "out"))
        c.okay("UID STORE 1:* +FLAGS.SILENT (\\Deleted)")
        c.okay("EXPUNGE")
        end = time.monotonic() + FREED_LIMIT
        taken = 0
        while taken < first / 5:
            assert time.monotonic() < end, (taken, first)
            taken += append_until_full(c, text, most=first / 5)
    assert server.stop() == 0
    consistent(server)


@pytest.mark.slow
@pytest.mark.parametrize("crash", [False, True])
def test_who_deletes_mails_has_room_though_others_took_it(make_server, small_disk, crash):
    """They leave nothing, so that the reserve is needed at once; and they keep what they have."""
    server = make_server(parent=small_disk).start()
    text = os.urandom(4096).hex().encode()
    with books.connect(server, "INBOX") as c:
        assert append_until_full(c, text, most=12000) == 12000
        fill(small_disk)
        append_until_full(c, text)
    if crash:
        server.kill()
        server.start()
    with books.connect(server, "INBOX") as c:
        c.okay("UID STORE 1:* +FLAGS.SILENT (\\Deleted)")
        c.okay("EXPUNGE")
        wait_until(lambda: server.admin.metrics()["tidemark_disk_free_bytes"] > SIZE / 5,
                   limit=FREED_LIMIT, step=0.5)
        wait_until(lambda: c.cmd("APPEND INBOX ", Lit(books.mail("late"), plus=True)).ok)
    assert server.stop() == 0
    consistent(server)


@pytest.mark.slow
def test_stopped_while_full(make_server, small_disk):
    """Nobody waits for a disk that may stay full: what was under way gets no false answer."""
    server = make_server(parent=small_disk).start()
    book = books.Book()
    load = books.Load(server, book, 1)
    idler = books.connect(server, "claims")
    idler.idle()
    ballast = fill(small_disk)
    appending, ends = start_appending(server, load)
    wait_until(lambda: is_full(server), limit=FULL_LIMIT)
    load.ending.set()
    began = time.monotonic()
    assert server.stop() == 0, server.log_tail()
    assert time.monotonic() - began < STOP_LIMIT
    appending.join(30)
    assert not appending.is_alive()
    assert all(b"* BYE " in said for said in ends), ends
    assert "BYE" in [r.name for r in idler.expect_closed()]
    os.remove(ballast)
    server.start()
    books.check(server, book)
    assert server.stop() == 0
    consistent(server)


class Patient:
    """Clients that go on whatever they are answered: two append, one delivers, each its own mail."""

    def __init__(self, server, book):
        self.server, self.load = server, books.Load(server, book, 1)
        self.refused, self.problems = 0, []
        self.threads = [threading.Thread(target=self.guard, args=(work, i)) for i, work in
                        enumerate((self.append, self.append, self.deliver))]
        for t in self.threads:
            t.start()

    def guard(self, work, i):
        try:
            work("p%d" % i)
        except (imapc.Closed, AssertionError, OSError, EOFError) as e:
            self.problems.append(repr(e))

    def pause(self, done):
        """Whoever is refused comes again."""
        if not done:
            self.refused += 1
        time.sleep(0.01 if done else 0.2)

    def append(self, name):
        with books.connect(self.server) as c:
            n = 0
            while self.load.more():
                n += 1
                token = self.load.token(name, n, big=n % 20 == 0)
                self.pause(self.load.append_one(c, "INBOX", token) is not None)

    def deliver(self, name):
        book = self.load.book.friend
        with lmtpc.Lmtp(self.server.host, self.server.ports["lmtp"], timeout=books.LIMIT) as c:
            c.lhlo()
            n = 0
            while self.load.more():
                n += 1
                token = self.load.token(name, n)
                book.doubt(token, {}, {"INBOX": None})
                reply = c.deliver([books.FRIEND], books.mail(token))[1][0]
                if reply.code == 250:
                    book.put(token, {"INBOX": None})
                else:
                    assert (reply.code, reply.enhanced) == (452, "4.3.1"), reply
                    book.doubt(token, {})
                self.pause(reply.code == 250)

    def end(self):
        self.load.ending.set()
        for t in self.threads:
            t.join(books.LIMIT)
            assert not t.is_alive()
        assert not self.problems, self.problems


def delete_one(c):
    """Mail can be deleted to make room."""
    c.okay("STORE 1 +FLAGS (\\Deleted)")
    c.okay("EXPUNGE")


def full_under_load(server, where, seconds):
    server.admin.add("tidy", books.PASSWORD)
    with books.connect(server, "INBOX", user="tidy") as c:
        for i in range(20):
            c.okay("APPEND INBOX ", Lit(books.mail("tidy%d" % i), plus=True))
        book = books.Book()
        load = Patient(server, book)
        wait_until(lambda: book.answered > 50)
        ballast = fill(where)
        wait_until(lambda: is_full(server), limit=FULL_LIMIT)
        c.okay("NOOP")
        end = time.monotonic() + seconds
        for i in range(19):
            delete_one(c)
            assert server.admin.request("GET", "/readyz")[0] == 503
            time.sleep(max(0.0, end - time.monotonic()) / (19 - i))
        assert load.refused > 0
        refused = c.cmd("APPEND INBOX ", Lit(books.mail("more"), plus=True))
        assert refused.no and refused.code == "UNAVAILABLE", refused
        os.remove(ballast)
        began = time.monotonic()
        wait_until(lambda: not is_full(server) and
                   server.admin.request("GET", "/readyz")[0] == 200, limit=RESUME_LIMIT)
        answered = book.answered
        wait_until(lambda: book.answered > answered + 20, limit=RESUME_LIMIT)
        print("went on after %.1f s" % (time.monotonic() - began))
    load.end()
    told = [line for line in server.logs if "the disk is full" in line]
    assert 1 <= len(told) <= 2 and where in told[0], told  # the second: the reserve as well
    books.check(server, book)
    assert server.stop() == 0
    server.start()
    books.check(server, book)
    assert server.stop() == 0
    consistent(server)


@pytest.mark.ci
def test_full_under_load(make_server, small_disk):
    """Also when the store should have been flushed many times meanwhile."""
    server = make_server(parent=small_disk, env={"TIDEMARK_UNFLUSHED_SECONDS": "2"}).start()
    full_under_load(server, small_disk, 15)


@pytest.mark.slow
def test_full_for_ten_minutes(make_server, small_disk):
    full_under_load(make_server(parent=small_disk).start(), small_disk, 600)


def test_start_on_a_full_disk(make_server, small_disk):
    """It comes up, is read, and takes mail again when there is room."""
    server = make_server(parent=small_disk).start()
    wait_until(lambda: server.admin.metrics()["tidemark_disk_reserve_bytes"] > 0)
    server.kill()
    ballast = os.path.join(small_disk, "ballast")
    with open(ballast, "wb") as f:
        st = os.statvfs(small_disk)
        # The rest is for the log of the test.
        os.posix_fallocate(f.fileno(), 0, st.f_bavail * st.f_frsize - 65536)
    server.start()
    with books.connect(server, "claims") as c:
        assert c.mirror.exists == books.CLAIMS
        wait_until(lambda: is_full(server))
        os.remove(ballast)
        wait_until(lambda: c.cmd("APPEND INBOX ", Lit(books.mail("late"), plus=True)).ok,
                   limit=RESUME_LIMIT)
    assert server.stop() == 0
    consistent(server)


@pytest.mark.slow
def test_an_account_is_erased_on_a_full_disk(make_server, small_disk):
    """The neighbour's mail, with which the account shares all files, exceeds the free space."""
    server = make_server(parent=small_disk).start()
    clients = {}
    for name in "neighbour", "former":
        server.admin.add(name, "pw")
        clients[name] = imapc.Client(server.host, server.ports["imap"])
        clients[name].login(name, "pw")
    markers = erasure.fill_account(clients["former"])
    kept = []
    for i in range(1200):
        kept.append(erasure.message("neighbour", 400000 if i % 20 == 0 else 50000))
        erasure.append(clients["neighbour"], kept[-1])
        if i % 50 == 0:
            erasure.append(clients["former"], erasure.message(markers["medium body"], 5000))
            erasure.append(clients["former"], erasure.message(markers["large body"], 100000))
    assert server.stop() == 0
    server.start()
    fill_until_full(server, small_disk)
    server.admin.delete("former")
    done = erasure.run_erase(server.admin, "former")
    assert done.returncode == 0, done.stderr
    assert erasure.find(server.data, markers) == {}
    with imapc.Client(server.host, server.ports["imap"]) as c:
        c.login("neighbour", "pw")
        assert erasure.bodies(c) == kept
