"""POP3: RFC 1939, 2449, 2595, 3206, 5034, and what a program finds that comes from a Dovecot."""
import base64
import re
import time

import pytest

from lib import imapc
from lib.mails import simple_mail
from lib.memory import assert_growth_below, resident_bytes
from lib.popc import Pop
from lib.scram import Scram
from lib.server import Server

pytestmark = pytest.mark.tidemark_only

DOTS = simple_mail(subject="dots", body=".\r\n..\r\n.a\r\nb.\r\n\r\n.\r\n")


@pytest.fixture
def pop(server):
    """pop(account): a client, logged in if an account is given; all are closed at the end."""
    made = []

    def make(login=None, port="pop3"):
        p = Pop(server.host, server.ports[port], tls=port == "pop3s")
        made.append(p)
        if login is not None:
            p.login(login)
        return p
    yield make
    for p in made:
        p.close()


def flags(c):
    """{UID: flags}, as IMAP sees INBOX now."""
    c.select()
    return {f.items["UID"]: {str(x) for x in f.items["FLAGS"]} - {r"\Recent"}
            for f in c.okay("UID FETCH 1:* (FLAGS)").all("FETCH")}


def capabilities(p):
    return {line.split()[0]: line.split()[1:] for line in p.many("CAPA").decode().splitlines()}


# ---- the mailbox ----

def test_a_whole_session(pop, account, c, fill):
    mails = fill(c, mails=[DOTS, simple_mail(subject="two"), simple_mail(subject="three")])
    octets = sum(map(len, mails))
    p = pop()
    assert re.match(r"\+OK [^<>]+$", p.greeting)  # with <...> it would offer APOP
    p.okay("USER " + account.name)
    assert p.okay("PASS " + account.password) == "3 messages (%d octets)" % octets
    assert p.okay("STAT") == "3 %d" % octets
    assert p.table("LIST") == {n: str(len(m)) for n, m in enumerate(mails, 1)}
    assert p.okay("LIST 2") == "2 %d" % len(mails[1])
    assert p.okay("RETR 1") == "%d octets" % len(DOTS)
    assert p.lines() == DOTS
    assert p.many("retr 2") == mails[1]
    head = DOTS.partition(b"\r\n\r\n")[0] + b"\r\n\r\n"
    assert p.many("TOP 1 0") == head
    assert p.many("TOP 1 2") == head + b".\r\n..\r\n"
    assert p.many("TOP 3 1000") == mails[2]
    p.okay("NOOP")
    p.okay("DELE 2")
    for text in ("DELE 2", "RETR 2", "LIST 2", "UIDL 2", "TOP 2 0"):
        assert "deleted" in p.err(text)
    assert sorted(p.table("LIST")) == sorted(p.table("UIDL")) == [1, 3]
    assert p.okay("STAT") == "2 %d" % (octets - len(mails[1]))
    p.okay("RSET")
    assert p.okay("STAT") == "3 %d" % octets
    p.okay("DELE 3")
    p.okay("QUIT")
    assert p.is_closed()
    assert flags(c) == {1: {r"\Seen"}, 2: {r"\Seen"}}  # TOP reads nothing


def test_unique_ids_are_uid_and_uidvalidity(pop, account, c, fill):
    fill(c, n=3)
    c.select()
    c.okay(r"STORE 2 +FLAGS (\Deleted)")
    c.okay("EXPUNGE")
    validity = c.okay("EXAMINE INBOX").codes()["UIDVALIDITY"][0]
    p = pop(account)
    assert p.table("UIDL") == {1: "%08x%08x" % (1, validity), 2: "%08x%08x" % (3, validity)}
    assert p.okay("UIDL 2") == "2 %08x%08x" % (3, validity)


def test_unique_ids_of_another_server(pop, account, c, fill):
    """As ops/import notes them; what could not stand in an answer is none."""
    fill(c, n=3)
    c.select()
    for n, text in ((1, '"old \\"1\\""'), (2, '"old.\\"2\\""')):
        c.okay("STORE %d ANNOTATION (/vendor/tidemark/pop3-uidl (value.priv %s))" % (n, text))
    found = pop(account).table("UIDL")
    assert found[2] == 'old."2"'
    assert [found[n][:8] for n in (1, 3)] == ["00000001", "00000003"]


def test_an_empty_mailbox(pop, account):
    p = pop(account)
    assert p.okay("STAT") == "0 0"
    assert p.many("LIST") == p.many("UIDL") == b""
    assert "No such message" in p.err("RETR 1")
    p.okay("QUIT")


def test_only_what_was_named_is_deleted(pop, account, c, fill):
    """What others have marked as \\Deleted stays, marks and all."""
    fill(c, n=4)
    c.select()
    c.okay(r"STORE 1:2 +FLAGS (\Deleted)")
    p = pop(account)
    assert len(p.table("LIST")) == 4
    p.okay("DELE 2")
    p.okay("DELE 3")
    p.okay("QUIT")
    assert flags(c) == {1: {r"\Deleted"}, 4: set()}


@pytest.mark.parametrize("last", [b"", b"RSET\r\nSTAT\r\nDELE 1\r\n", b"QUIT"])
def test_a_dead_connection_deletes_nothing(pop, account, c, fill, last):
    fill(c, n=2)
    p = pop(account)
    p.many("RETR 1")
    p.okay("DELE 1")
    p.send(last)
    p.close()
    end = time.monotonic() + 30
    while not flags(c)[1] and time.monotonic() < end:
        time.sleep(0.02)
    assert flags(c) == {1: {r"\Seen"}, 2: set()}


def test_others_change_the_mailbox_meanwhile(pop, account, c, fill):
    fill(c, n=3)
    p, other = pop(account), pop(account)
    c.select()
    c.okay(r"STORE 1,2 +FLAGS (\Deleted)")
    c.okay("EXPUNGE")
    fill(c, n=1)
    before = p.table("UIDL")
    assert sorted(before) == [1, 2, 3]
    assert "deleted by another session" in p.err("RETR 1")
    assert "deleted by another session" in p.err("TOP 1 0")
    p.many("RETR 3")
    p.okay("DELE 2")
    p.okay("DELE 3")
    other.okay("DELE 3")
    p.okay("QUIT")
    other.okay("QUIT")  # both wanted it gone, and it is
    assert list(flags(c)) == [4]
    assert list(pop(account).table("UIDL").values())[0][:8] == "00000004"


def test_more_messages_than_fit_the_output(pop, account, c):
    """LIST waits for who reads slowly, and so do the commands behind it."""
    c.okay("APPEND INBOX", *[x for _ in range(3000) for x in (" ", imapc.Lit(b"x", plus=True))])
    c.select()
    for _ in range(4):
        c.okay("COPY 1:3000 INBOX")
    p = pop(account)
    p.send("UIDL\r\n" * 4 + "NOOP\r\n")
    for _ in range(4):
        assert p.line().startswith("+OK 15000 messages")
        assert p.lines().count(b"\r\n") == 15000
    assert p.line() == "+OK NOOP completed"


# ---- lines ----

def test_everything_may_be_pipelined(pop, account, c, fill):
    mails = fill(c, n=2)
    p = pop()
    p.send("USER %s\r\nPASS %s\r\nRETR 2\r\nDELE 2\r\nUIDL\r\nSTAT\r\nQUIT\r\nSTAT\r\n"
           % (account.name, account.password))
    assert [p.line()[:3] for _ in range(3)] == ["+OK"] * 3
    assert p.lines() == mails[1]
    assert [p.line()[:3] for _ in range(2)] == ["+OK"] * 2
    assert p.lines().startswith(b"1 00000001")
    assert p.line() == "+OK 1 %d" % len(mails[0])
    assert p.line() == "+OK Bye" and p.is_closed()
    assert list(flags(c)) == [1]


def test_lines_that_end_with_lf(pop, account):
    p = pop()
    p.send("user %s\npass %s\nstat\n" % (account.name, account.password))
    assert [p.line()[:3] for _ in range(3)] == ["+OK"] * 3


@pytest.mark.parametrize("line, why", [
    ("XTND XMIT", "Unknown command"), ("", "Unknown command"), ("\0\xff", "Unknown command"),
    ("RETR", "expected a message number"), ("RETR 0", "expected a message number"),
    ("RETR one", "expected a message number"), ("LIST -1", "expected a message number"),
    ("TOP 1", "a number of lines"), ("DELE 4294967297", "No such message"),
    ("STAT 1", "no arguments"), ("USER joe", "Already logged in"), ("STLS", "Already logged in"),
    pytest.param("x" * 100000, "Line too long", id="long"),
])
def test_bad_lines(pop, account, c, fill, line, why):
    fill(c, n=1)
    p = pop(account)
    assert why in p.err(line)
    assert p.okay("STAT").startswith("1 ")


def test_commands_before_login(pop):
    p = pop()
    for text in ("STAT", "LIST", "RETR 1", "DELE 1", "RSET", "NOOP"):
        assert p.err(text) == "Log in first"
    assert "APOP" in p.err("APOP joe c4c9334bac560ecc979e58001b3e22fb")
    assert p.err("PASS secret") == "Send USER first"
    p.okay("UTF8")
    p.okay("QUIT")
    assert p.is_closed()


def test_who_talks_nonsense_is_hung_up_on(pop):
    p = pop()
    p.send("GET / HTTP/1.1\r\n" * 30)
    for _ in range(20):
        assert p.line().startswith("-ERR")
    assert p.is_closed()


# ---- login ----

def test_capabilities(pop, account):
    p = pop()
    before = capabilities(p)
    assert {"TOP", "UIDL", "USER", "STLS", "PIPELINING", "RESP-CODES", "AUTH-RESP-CODE",
            "UTF8"} <= set(before)
    assert {"PLAIN", "SCRAM-SHA-256"} <= set(before["SASL"])
    assert p.many("AUTH").decode().split() == before["SASL"]
    p.login(account)
    assert set(before) - set(capabilities(p)) == {"STLS"}


def test_a_wrong_password(pop, account, server):
    p = pop()
    failed = server.admin.metrics()['tidemark_auth_attempts_total{outcome="failed"}']
    p.okay("USER nobody-of-this-name")
    assert p.err("PASS x") == "[AUTH] Authentication failed"
    p.okay("USER " + account.name)
    assert p.err("PASS  " + account.password) == "[AUTH] Authentication failed"
    assert p.login(account)
    assert server.admin.metrics()['tidemark_auth_attempts_total{outcome="failed"}'] == failed + 2


def plain(account, password=None):
    text = "\0%s\0%s" % (account.name, password or account.password)
    return base64.b64encode(text.encode()).decode()


def test_sasl_plain(pop, account):
    pop().okay("AUTH PLAIN " + plain(account))
    p = pop()
    assert p.cmd("AUTH plain") == "+ "
    assert p.okay(plain(account)).startswith("0 messages")
    p = pop()
    assert p.err("AUTH PLAIN " + plain(account, "wrong")).startswith("[AUTH]")
    assert p.cmd("AUTH PLAIN") == "+ "
    assert "cancelled" in p.err("*")
    assert p.cmd("AUTH PLAIN") == "+ "
    assert "Malformed" in p.err("x" * 20000)
    assert "Unsupported" in p.err("AUTH CRAM-MD5")
    p.okay("AUTH PLAIN " + plain(account))


def test_sasl_scram(pop, account):
    p, s = pop(), Scram(account.name, account.password)
    said = p.cmd("AUTH SCRAM-SHA-256 " + base64.b64encode(s.first()).decode())
    said = p.cmd(base64.b64encode(s.final(base64.b64decode(said[2:]))).decode())
    s.check(base64.b64decode(said[2:]))
    assert p.okay("").startswith("0 messages")


def test_stls_throws_away_what_was_said_before(pop, account):
    p = pop()
    p.okay("USER " + account.name)
    p.send("STLS\r\nPASS %s\r\n" % account.password)
    assert p.line().startswith("+OK")
    p.start_tls()
    assert p.err("PASS " + account.password) == "Send USER first"
    assert "already" in p.err("STLS")
    assert "STLS" not in capabilities(p)
    p.login(account)


def test_pop3s(pop, account, c, fill):
    mails = fill(c, n=1)
    assert pop(account, "pop3s").many("RETR 1") == mails[0]


def test_a_new_password_ends_the_session(pop, account, c, fill, admin):
    fill(c, n=1)
    p = pop(account)
    p.okay("DELE 1")
    admin.passwd(account.name, "another")
    assert "password was changed" in p.line() and p.is_closed()
    account.password = "another"
    assert pop(account).okay("STAT").startswith("1 ")


# ---- much ----

@pytest.mark.slow
def test_a_mail_of_150_mb_is_not_held_in_memory(fill):
    s = Server(extra="limits: {message-size: 200M}\n").start()
    try:
        s.admin.add("joe", "pass")
        c = imapc.Client(s.host, s.ports["imap"])
        c.login("joe", "pass")
        mail = simple_mail(body=("." + "x" * 70 + "\r\n") * (150 * 1024 * 1024 // 73))
        fill(c, mails=[mail])
        c.close()
        before = resident_bytes(s.process.pid, "VmHWM")
        p = Pop(s.host, s.ports["pop3"])
        p.okay("USER joe")
        p.okay("PASS pass")
        assert p.many("RETR 1") == mail
        grown = resident_bytes(s.process.pid, "VmHWM") - before
        p.close()
        assert s.stop() == 0
        assert_growth_below(grown, 32 << 20)
    finally:
        s.remove()
