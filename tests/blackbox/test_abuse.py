"""What a stranger or a broken client may do to the server: everything is bounded, others notice
nothing (limits.h)."""
import os
import resource
import socket
import struct
import time

import pytest

from lib.imapc import Closed, Lit, ProtocolError
from lib.mails import simple_mail
from lib.memory import assert_growth_below, resident_bytes
from lib.variants import slow

pytestmark = pytest.mark.tidemark_only
SERVED_LIMIT = 30.0  # seconds; on a busy machine


@pytest.fixture
def others(connect, account):
    """A well-behaved client, which must be served whatever happens beside it."""
    c = connect(account, select="INBOX")

    def check():
        start = time.monotonic()
        assert c.okay("NOOP")
        assert time.monotonic() - start < SERVED_LIMIT
    yield check
    check()


def drain(c, limit=30):
    """Read until the connection ends or nothing comes; the responses."""
    out = []
    c.timeout = limit
    try:
        while True:
            out.append(c.read_response())
    except ProtocolError:
        return out


def flood(c, data, times):
    try:
        for _ in range(times):
            c.sock.sendall(data)
    except OSError:
        pass


def memory(server):
    return resident_bytes(server.process.pid)


def test_a_line_without_end_before_login(connect, others, server):
    before = memory(server)
    c = connect()
    flood(c, b"a" * 65536, 600)
    drain(c, 5)
    assert_growth_below(memory(server) - before, 64 << 20)


@pytest.mark.slow
def test_a_line_without_end_after_login(connect, account, others, server):
    before = memory(server)
    c = connect(account)
    flood(c, b"a NOOP " + b"x" * 65536, 600)
    drain(c, 5)
    assert_growth_below(memory(server) - before, 64 << 20)


def test_a_long_line_is_bad_or_bye(connect, account, others):
    c = connect(account)
    c.send_raw(b"a1 SELECT " + b"x" * 200000 + b"\r\n")
    c.pending.append(("a1", "SELECT"))
    seen = drain(c, 3)
    assert seen and seen[0].name in ("BAD", "NO", "BYE")


def test_twenty_bad_commands_end_the_connection(connect, others):
    c = connect()
    c.send_raw(b"x XYZZY\r\n" * 100)
    c.pending = [("x", "XYZZY")] * 100
    seen = drain(c, 10)
    assert seen[-1].name == "BYE"
    assert len(seen) < 100


def test_nul_in_a_command(connect, account, others):
    c = connect(account)
    c.send_raw(b"n1 SELECT IN\0BOX\r\n")
    c.pending.append(("n1", "SELECT"))
    r = c.read_response()
    assert r.name in ("BAD", "BYE")


def test_bare_lf_and_bare_cr(connect, account, others):
    c = connect(account)
    c.send_raw(b"n1 NOOP\nn2 NOOP\r\n")
    seen = [c.read_response()]
    assert seen[0].name in ("OK", "BAD")
    c.close()


@pytest.mark.ci
@pytest.mark.parametrize("seqs", ["1:4294967295", "4294967295:1", "1,4294967295", "*:1",
                                  "4294967295", "1:4294967295," * 500 + "1"])
def test_huge_sets(box, seqs):
    c = box(3)
    assert c.okay("UID FETCH %s FLAGS" % seqs)
    assert c.okay("UID SEARCH UID %s" % seqs)
    assert c.okay(r"UID STORE %s +FLAGS.SILENT (\Seen)" % seqs)
    r = c.cmd("FETCH %s FLAGS" % seqs)
    assert r.status in ("OK", "BAD", "NO")


def test_a_set_with_too_many_ranges(box, others):
    c = box(1)
    seqs = ",".join("%d" % (i * 2 + 1) for i in range(9000))
    r = c.cmd("UID FETCH %s FLAGS" % seqs)
    assert r.status in ("OK", "BAD", "NO")
    assert c.okay("NOOP")


@pytest.mark.parametrize("count", [500, 5000])
def test_deep_lists(box, count):
    c = box(1)
    for text in ("SEARCH " + "(" * count, "FETCH 1 " + "(" * count, "STORE 1 FLAGS " + "(" * count,
                 "SEARCH " + "OR " * count + "ALL ALL", "ID " + "(" * count):
        assert c.cmd(text).bad
    assert c.okay("NOOP")


def test_too_many_fetch_items(box):
    c = box(1)
    r = c.cmd("FETCH 1 (%s)" % " ".join("BODY.PEEK[HEADER.FIELDS (X%d)]" % i for i in range(1500)))
    assert r.status in ("OK", "BAD", "NO")
    assert c.okay("NOOP")


def test_literals_that_promise_much(connect, account, others, server):
    before = memory(server)
    for _ in range(50):
        c = connect(account)
        c.send_raw(b"a APPEND INBOX {60000000+}\r\n" + b"x" * 1000)
    assert_growth_below(memory(server) - before, 512 << 20)  # of 3 GB


def test_a_literal_larger_than_the_limit_is_not_asked_for(connect, account):
    c = connect(account)
    assert not c.wait(c.send("APPEND INBOX {9999999999}")).ok
    assert c.okay("NOOP")


def test_a_literal_in_a_command_that_takes_none(connect):
    c = connect()
    tag = c.send("NOOP {5}")
    assert c.wait(tag).bad
    assert c.okay("NOOP")


def test_many_literals_in_one_command(connect, account):
    c = connect(account)
    parts = ["LIST \"\" ("]
    for i in range(300):
        parts += [Lit("x%d" % i, plus=True), " "]
    r = c.cmd(*parts[:-1], ")")
    assert r.status in ("OK", "BAD", "NO")
    assert c.okay("NOOP")


def test_one_byte_at_a_time(connect, account):
    c = connect()
    line = b"a LOGIN {%d+}\r\n%s {%d+}\r\n%s\r\n" % (
        len(account.name), account.name.encode(), len(account.password), account.password.encode())
    for i in range(len(line)):
        c.sock.sendall(line[i:i + 1])
    c.pending.append(("a", "LOGIN"))
    assert c.wait("a").ok


def test_a_client_that_never_reads(connect, account, fill, others, server):
    """Slow reader: its answers pause, memory stays bounded, others are served."""
    c = connect(account)
    fill(c, "INBOX", mails=[simple_mail(body="x" * 500000 + "\r\n")])
    c.select()
    before = memory(server)
    c.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    c.sock.settimeout(5)
    try:
        for i in range(2000):
            c.sock.sendall(b"f%d FETCH 1 BODY.PEEK[]\r\n" % i)
    except OSError:
        pass
    others()
    assert_growth_below(memory(server) - before, 100 << 20)


@pytest.mark.ci
@pytest.mark.parametrize("how", ["reset", *slow("close")])
def test_a_client_that_goes_in_the_middle_of_a_long_answer(connect, account, others, how):
    """Its read waits for room in a connection that is gone."""
    with connect(account) as c:
        for _ in range(12):
            c.okay("APPEND INBOX ", Lit(b"Subject: big\r\n\r\n" + b"x" * 999 * 1000, plus=True))
    for _ in range(5):
        c = connect(account, select="INBOX")
        c.send_raw(b"x FETCH 1:* (BODY.PEEK[])\r\n")
        c.sock.recv(1)
        time.sleep(0.3)  # until it stands still
        if how == "reset":
            c.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        c.sock.close()
    connect(account, select="INBOX").okay("FETCH 1:* (BODY.PEEK[])")


def test_a_slow_reader_gets_everything_in_the_end(connect, account, fill):
    c = connect(account)
    big = simple_mail(body="0123456789" * 300000 + "\r\n")
    fill(c, "INBOX", mails=[big])
    c.select()
    tags = [c.send("FETCH 1 BODY.PEEK[]") for _ in range(4)]
    for t in tags:
        assert c.wait(t).one("FETCH").items["BODY[]"] == big


def test_random_bytes_before_login(connect, others, seed):
    import random
    rng = random.Random(seed)
    for _ in range(20):
        c = connect()
        flood(c, rng.randbytes(3000), 3)
        c.close()


def test_random_commands_made_of_right_words(connect, account, others, seed):
    """Words of the grammar in random order: an answer for each line, or BYE; never silence."""
    import random
    rng = random.Random(seed)
    words = ("FETCH STORE SEARCH UID COPY MOVE APPEND SELECT LIST STATUS 1 * 1:* INBOX ( ) FLAGS "
             r"BODY[ ] BODY[] <0.5> (\Seen) +FLAGS MODSEQ UNCHANGEDSINCE CHANGEDSINCE VANISHED 0 "
             "NOT OR ALL CHARSET UTF-8 RETURN (MIN) (SAVE) $ \"\" \"x\" {0+} ENABLE QRESYNC "
             "99999999999999999999 -1 , :").split()
    c = connect(account, select="INBOX")
    c.mirror.untagged = lambda *_: None
    for i in range(400):
        line = " ".join(rng.choice(words) for _ in range(rng.randrange(1, 8)))
        line = line.replace("{0+}", "{0+}\r\n")
        c.send_raw("w%d %s\r\n" % (i, line))
        try:
            while True:
                r = c.read_response()
                if r.kind == "w%d" % i or (r.kind == "*" and r.name in ("BAD", "BYE")):
                    break
                if r.kind == "+":
                    c.send_raw(b"*\r\nDONE\r\n")
        except Closed:
            c = connect(account, select="INBOX")
            c.mirror.untagged = lambda *_: None


def test_connections_that_come_and_go(server, others):
    for _ in range(300):
        s = socket.create_connection((server.host, server.ports["imap"]))
        s.close()


def test_reset_connections(server, others):
    import struct
    for _ in range(100):
        s = socket.create_connection((server.host, server.ports["imap"]))
        s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        s.sendall(b"a LOGIN x y\r\nb NOOP\r\n")
        s.close()


@pytest.mark.parametrize("count", [1000, pytest.param(10000, marks=pytest.mark.slow)])
def test_many_connections_at_once(server, connect, account, others, count):
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if hard < count + 200:
        pytest.skip("only %d file descriptors" % hard)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    socks = []
    try:
        for _ in range(count):
            socks.append(socket.create_connection((server.host, server.ports["imap"]), 60))
        for s in socks:
            s.settimeout(60)
            assert s.recv(1000).startswith(b"* OK")
        assert connect(account).okay("NOOP")
    finally:
        for s in socks:
            s.close()


# --- LIST
@pytest.mark.ci

def test_list_patterns_full_of_wildcards_hold_up_nobody(connect, account, others):
    """What can match in very many ways is matched in one way; and the patterns are not too many."""
    c = connect(account)
    for i in range(200):
        c.okay("CREATE %03d%s" % (i, "a" * 900))
    start = time.monotonic()
    for pattern in ("*%" * 5000, "%" + "a%" * 900 + "b", "*" + "a*" * 900 + "b", "%a*" * 600):
        assert c.okay('LIST "" ' + pattern)
        assert c.okay('LSUB "" ' + pattern)
    assert time.monotonic() - start < SERVED_LIMIT
    assert c.okay('LIST "" (%s)' % " ".join(["%0%b%"] * 50))
    for many in ("%a%b% " * 5000, ("%" + "a%" * 450 + " ") * 5):
        r = c.cmd('LIST "" (%s)' % many.strip())
        assert r.no and r.code == "LIMIT"
        assert not r.has("LIST")
    others()


@pytest.mark.slow
@pytest.mark.thorough
def test_names_of_an_account_are_bounded_and_all_listed(connect, account, others):
    """Six megabytes of them; what is there then is listed, and what makes room is taken."""
    c = connect(account)
    names = ["%05d%s" % (i, "n" * 990) for i in range(6200)]
    made = []
    for at in range(0, len(names), 100):
        tags = [(n, c.send("CREATE " + n)) for n in names[at:at + 100]]
        for name, tag in tags:
            r = c.wait(tag)
            assert r.ok or r.code == "LIMIT"
            made += [name] if r.ok else []
    assert made == names[:len(made)] and 5000 < len(made) < len(names)
    for refused in ("CREATE " + names[-1], "SUBSCRIBE " + names[-1], "RENAME INBOX " + names[-1]):
        assert c.cmd(refused).code == "LIMIT"
    assert len(c.okay('LIST "" * RETURN (STATUS (MESSAGES))').all("LIST")) == len(made) + 1
    assert c.okay('LIST "" (%5*n 00001* INBOX)').has("LIST")
    for many in ("(%s)" % " ".join(["*n*b"] * 64), "%" + "n%" * 900 + "b"):
        assert c.cmd('LIST "" ' + many).code == "LIMIT"
    c.okay("DELETE " + made[0])
    c.okay("SUBSCRIBE " + names[-1])
    others()


# --- SEARCH

def long_search(connect, account):
    """A client whose SEARCH, which is on its way, takes very long.

    The index has both words of each phrase, but not that they never follow each other: all mail is
    read."""
    c = connect(account)
    c.okay("CREATE long")
    words = " ".join("c%d" % i for i in range(900)).encode()
    mail = b"Subject: long\r\n\r\n" + words + b"\r\n\r\n" + (b"a" * 76 + b"\r\n") * 400
    for _ in range(10):
        c.okay("APPEND long", *[part for _ in range(60) for part in (" ", Lit(mail, plus=True))])
    c.select("long")
    c.send("SEARCH ", " ".join('NOT TEXT "%s c%d"' % ("a" * 45, i) for i in range(900)))
    return c


def long_fetch(connect, account):
    """Little is wanted of long headers, so that for minutes there is next to nothing to send."""
    c = connect(account)
    c.okay("CREATE long")
    c.okay("APPEND long ", Lit(b"To: a@b\r\n" * 3000000 + b"\r\n", plus=True))
    c.select("long")
    c.send("FETCH 1 (%s)" % " ".join("BODY.PEEK[HEADER.FIELDS (X%d)]" % i for i in range(190)))
    return c


def search_in_one_mail(connect, account):
    """It lets go of its thread only between two messages, and here is one, which takes hours."""
    c = connect(account)
    c.okay("APPEND INBOX ", Lit(b"\r\n" + (b"a" * 76 + b"\r\n") * 300000, plus=True))
    c.select("INBOX")
    c.send("SEARCH ", " ".join('NOT TEXT "%s c%d"' % ("a" * 45, i) for i in range(900)))
    return c


@pytest.mark.ci
@pytest.mark.parametrize("long_read", [long_search, *slow(search_in_one_mail, long_fetch)])
def test_a_long_read_ends_when_its_client_is_gone(connect, account, admin, others, long_read):
    before = admin.metrics()["tidemark_imap_sessions"]
    c = long_read(connect, account)
    time.sleep(0.5)
    c.close()
    end = time.monotonic() + 60
    while admin.metrics()["tidemark_imap_sessions"] > before:
        assert time.monotonic() < end, "it goes on for nobody"
        time.sleep(0.2)


@pytest.mark.slow
def test_a_half_closed_client_is_told_that_the_search_goes_on(connect, account, others):
    c = long_search(connect, account)
    c.sock.shutdown(socket.SHUT_WR)
    r = c.read_response()
    assert r.kind == "*" and r.name == "OK" and r.code is None and r.text


def test_long_searches_hold_up_no_reader(connect, account, new_account, fill):
    victim = connect(new_account())
    fill(victim, "INBOX", 1)
    victim.select()
    for _ in range(os.cpu_count() + 1):
        search_in_one_mail(connect, account)
    for _ in range(5):
        assert victim.okay("FETCH 1 BODY.PEEK[]")


# --- the log

LOG_STRANGERS_MAX_LINES = 30  # limits.h: of each loop, in ten seconds
LOG_FAILURES_AT_ONCE, LOG_FAILURES_A_SECOND = 250, 25  # failed logins have limits of their own


def shake_no_hands(server):
    with socket.create_connection((server.host, server.ports["imaps"]), 30) as s:
        s.sendall(b"not a handshake\r\n\r\n")
        s.settimeout(30)
        while s.recv(1000):
            pass


def send_rubbish(server):
    with socket.create_connection((server.host, server.ports["imap"]), 30) as s:
        s.sendall(b"rubbish\r\n" * 20)
        s.settimeout(30)
        while s.recv(1000):
            pass


@pytest.mark.ci
@pytest.mark.parametrize("what", ["rubbish", *slow("handshakes", "ids", "sasl")])
def test_strangers_do_not_fill_the_log(server, connect, others, what):
    """What may be caused without a login is counted, but not all of it written."""
    count = 10 * LOG_STRANGERS_MAX_LINES * server.loops
    before = len(server.logs)
    start = time.monotonic()
    if what in ("handshakes", "rubbish"):
        for _ in range(count):
            (shake_no_hands if what == "handshakes" else send_rubbish)(server)
    else:
        line = b'x ID ("name" "' + b"x" * 500 + b'")\r\n' if what == "ids" \
            else b"x AUTHENTICATE PLAIN !!\r\nx NOOP\r\n"
        c = connect()
        for _ in range(10):
            c.send_raw(line * (count // 10) + b"y NOOP\r\n")
            while not c.read_line().startswith(b"y "):
                pass
    seconds = time.monotonic() - start
    lines = len(server.logs) - before
    if what == "sasl":
        assert lines < LOG_FAILURES_AT_ONCE + (seconds + 1) * LOG_FAILURES_A_SECOND
    else:
        assert lines < LOG_STRANGERS_MAX_LINES * server.loops * (seconds // 10 + 2) + 20


@pytest.mark.thorough
def test_file_descriptors_do_not_leak(server, connect, account):
    def count():
        return len(os.listdir("/proc/%d/fd" % server.process.pid))
    connect(account).logout()
    before = count()
    for _ in range(100):
        c = connect(account, select="INBOX")
        c.logout()
        c = connect()
        c.close()
    end = time.monotonic() + 20
    while count() > before + 5:
        assert time.monotonic() < end, "%d, then %d file descriptors" % (before, count())
        time.sleep(0.1)


def test_mail_with_deep_mime(c):
    mail = b""
    for i in range(500):
        mail += b"Content-Type: multipart/mixed; boundary=b%d\r\n\r\n--b%d\r\n" % (i, i)
    c.okay("APPEND INBOX ", Lit(mail))
    c.select()
    assert c.okay("FETCH 1 (BODYSTRUCTURE ENVELOPE RFC822.SIZE)").one("FETCH")
    assert c.okay("FETCH 1 BODY.PEEK[%s]" % ".".join(["1"] * 400))


def test_mail_with_very_many_parts(c):
    mail = b"Content-Type: multipart/mixed; boundary=b\r\n\r\n" + b"--b\r\n\r\nx\r\n" * 20000
    c.okay("APPEND INBOX ", Lit(mail))
    c.select()
    assert c.okay("FETCH 1 (BODYSTRUCTURE RFC822.SIZE)").one("FETCH")
    assert c.okay("FETCH 1 BODY.PEEK[]").one("FETCH").items["BODY[]"] == mail


def test_mail_with_a_huge_header(c):
    mail = b"".join(b"X-H%d: %s\r\n" % (i, b"v" * 70) for i in range(20000)) + b"\r\nbody\r\n"
    c.okay("APPEND INBOX ", Lit(mail))
    c.select()
    assert c.okay("FETCH 1 BODY.PEEK[HEADER]").one("FETCH").items["BODY[HEADER]"] == mail[:-6]
    assert c.okay("FETCH 1 ENVELOPE")


def test_fields_behind_a_huge_header_count(c):
    mail = b"X: " + b"v" * 100 + b"\r\n"
    c.okay("APPEND INBOX ", Lit(mail * 20000 + b"Subject: s\r\nContent-Type: text/html\r\n\r\nb\r\n"))
    c.select()
    items = c.okay("FETCH 1 (ENVELOPE BODY)").one("FETCH").items
    assert items["ENVELOPE"][1] == b"s" and items["BODY"][1].lower() == b"html"


def test_very_many_address_fields(c, server):
    """Each adds to one list of the envelope; that must not cost memory by the square."""
    before = memory(server)
    c.okay("APPEND INBOX ", Lit(b"To: a@b\r\n" * 100000 + b"\r\n"))
    grown = memory(server) - before
    c.select()
    assert len(c.okay("FETCH 1 ENVELOPE").one("FETCH").items["ENVELOPE"][5]) > 1000
    assert_growth_below(grown, 100 << 20)


def test_envelope_with_very_many_addresses(c):
    mail = b"To: " + b",\r\n ".join(b"u%d@example.org" % i for i in range(20000)) + b"\r\n\r\n"
    c.okay("APPEND INBOX ", Lit(mail))
    c.select()
    assert c.okay("FETCH 1 ENVELOPE").one("FETCH")


def is_all_read(port):
    """The server at this port has all that its clients have sent; they may have some of it left."""
    end, nothing = ":%04X" % port, "0" * 8
    with open("/proc/net/tcp") as f:
        rows = [line.split() for line in f]
    return (all(row[4].endswith(nothing) for row in rows if row[1].endswith(end)) and
            all(row[4].startswith(nothing) for row in rows if row[2].endswith(end)))


@pytest.mark.slow
@pytest.mark.thorough
def test_unfinished_commands_of_an_account_share_their_memory(server, connect, new_account,
                                                              others):
    """Each may name 10,000 messages, which are known until it ends: sixty of them took 1.2 GB."""
    mail = simple_mail(subject="one of many")
    piece = b" {%d+}\r\n" % len(mail) + mail
    greedy, modest = new_account(), new_account()
    clients = [connect(greedy) for _ in range(10)]  # Each may have 1,900 messages left unparsed.
    for c in clients:
        c.send_raw(b"x APPEND INBOX" + piece * 9000)
    assert connect(modest).cmd(b"APPEND INBOX" + piece * 1500).ok
    while not is_all_read(server.ports["imap"]):
        time.sleep(0.1)
    for c in clients:
        c.send_raw(b"\r\n")
    said = []
    for c in clients:
        c.timeout = 300
        line = next(line for line in iter(c.read_line, b"") if line.startswith(b"x "))
        said.append(line.split(b" ")[1:3])
    assert [b"NO", b"[LIMIT]"] in said
    assert all(one in ([b"NO", b"[LIMIT]"], [b"OK", b"[APPENDUID"]) for one in said)
    assert connect(greedy).cmd(b"APPEND INBOX" + piece * 9000).ok
