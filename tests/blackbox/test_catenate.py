"""CATENATE (RFC 4469): messages put together on the server, of literals and of what is there."""
import pytest

from binary_mail import MAIL as PARTS
from lib.imapc import Client, Lit
from lib.mails import simple_mail
from lib.server import Server

pytestmark = pytest.mark.needs("CATENATE")

HEAD = b"From: a@b.example\r\nSubject: new\r\n\r\n"


def last(c, mailbox="INBOX"):
    c.okay("SELECT " + mailbox)
    (_, items), = c.okay("UID FETCH * (BODY.PEEK[] FLAGS)").fetches()
    return items


def test_the_example_of_the_rfc(c):
    """An attachment is taken out of a mail, without its bytes crossing the line."""
    c.okay("CREATE Drafts")
    r = c.okay("APPEND Drafts ", Lit(PARTS, plus=True))
    validity, uid = r.code_args
    url = "/Drafts;UIDVALIDITY=%s/;UID=%s" % (validity, uid)
    r = c.okay('APPEND Drafts (\\Seen $MDNSent) CATENATE (URL "%s/;section=HEADER" TEXT ' % url,
               Lit(b"\r\n--x\r\n"), ' URL "%s/;section=1.MIME" URL "%s/;Section=1" TEXT '
               % (url, url), Lit(b"\r\n--x--\r\n"), ")")
    assert r.code == "APPENDUID"
    c.okay("SELECT Drafts")
    items = c.okay("UID FETCH %s (BODY.PEEK[HEADER] BODY.PEEK[1.MIME] BODY.PEEK[1])" % uid)
    old = items.fetches()[0][1]
    new = last(c, "Drafts")
    assert new["BODY[]"] == (old["BODY[HEADER]"] + b"\r\n--x\r\n" + old["BODY[1.MIME]"] +
                             old["BODY[1]"] + b"\r\n--x--\r\n")
    assert {"\\Seen", "$MDNSent"} <= set(new["FLAGS"])


def test_only_a_url_and_of_the_selected_mailbox(c):
    c.okay("APPEND INBOX ", Lit(simple_mail(subject="one"), plus=True))
    c.select()
    for url in ("/;UID=1", ";UID=1", "/INBOX/;UID=1"):
        c.okay('APPEND INBOX CATENATE (URL "%s")' % url)
        assert last(c)["BODY[]"] == simple_mail(subject="one")
    c.okay('APPEND INBOX CATENATE (URL "/;UID=1/;SECTION=HEADER.FIELDS%20(Subject)" TEXT ',
           Lit(b"x", plus=True), ")")
    assert last(c)["BODY[]"] == b"Subject: one\r\n\r\nx"
    c.okay("APPEND INBOX CATENATE (URL /;UID=1/;PARTIAL=5.20)")
    assert last(c)["BODY[]"] == simple_mail(subject="one")[5:25]


def test_it_sets_no_seen_flag(c):
    c.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
    c.select()
    c.okay("APPEND INBOX CATENATE (URL /;UID=1)")
    assert "\\Seen" not in c.okay("FETCH 1 FLAGS").fetches()[0][1]["FLAGS"]


def test_other_names_and_other_peoples_text(c):
    c.okay('CREATE "a b/&AOQ-"')
    c.okay('APPEND "a b/&AOQ-" ', Lit(simple_mail(subject="x"), plus=True))
    c.okay('APPEND INBOX CATENATE (URL "/a%20b/%C3%A4/;UID=1")')
    assert last(c)["BODY[]"] == simple_mail(subject="x")


def test_several_messages_at_once(c):
    c.okay("APPEND INBOX ", Lit(simple_mail(subject="one"), plus=True))
    r = c.okay("APPEND INBOX CATENATE (URL /INBOX/;UID=1) (\\Flagged) ", Lit(HEAD, plus=True),
               " CATENATE (TEXT ", Lit(HEAD, plus=True), " URL /INBOX/;UID=1)")
    assert r.code_args[1] == "2:4"
    c.select()
    bodies = [f["BODY[]"] for _, f in c.okay("FETCH 2:4 BODY.PEEK[]").fetches()]
    one = simple_mail(subject="one")
    assert bodies == [one, HEAD, HEAD + one]


def test_large_ones(c):
    """More than any window between client, server and disk."""
    large = HEAD + b"0123456789" * 130000
    c.okay("APPEND INBOX ", Lit(large, plus=True))
    c.okay("APPEND INBOX CATENATE (TEXT ", Lit(HEAD, plus=True),
           " URL /INBOX/;UID=1 URL /INBOX/;UID=1 TEXT ", Lit(large, plus=True), ")")
    assert last(c)["BODY[]"] == HEAD + large * 3


@pytest.mark.parametrize("url", ["/INBOX/;UID=7", "/INBOX/;UID=1/;SECTION=9", "/None/;UID=1",
                                 "/INBOX;UIDVALIDITY=1/;UID=1", "/INBOX", "nonsense[x]",
                                 "imap://elsewhere.example/INBOX/;UID=1"])
@pytest.mark.parametrize("plus", [False, True])
def test_a_bad_url_is_named_and_nothing_is_added(c, url, plus):
    c.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
    r = c.cmd('APPEND INBOX CATENATE (URL "%s")' % url)
    assert r.no and r.code == "BADURL", r
    if plus:
        r = c.cmd('APPEND INBOX CATENATE (URL /INBOX/;UID=1 URL "%s" TEXT ' % url,
                  Lit(HEAD, plus=True), " TEXT ", Lit(HEAD, plus=True), ")")
        assert r.no and r.code == "BADURL", r
    assert c.okay("STATUS INBOX (MESSAGES)").one("STATUS").values[1] == ["MESSAGES", 1]


def test_empty_ones_and_a_missing_target(c):
    c.okay("APPEND INBOX ", Lit(simple_mail(), plus=True))
    assert c.cmd("APPEND INBOX CATENATE (TEXT ", Lit(b"", plus=True), ")").no
    assert c.cmd("APPEND Nowhere CATENATE (URL /INBOX/;UID=1)").code == "TRYCREATE"
    assert c.okay("STATUS INBOX (MESSAGES)").one("STATUS").values[1] == ["MESSAGES", 1]


def test_too_big_ones():
    """4.2: as soon as the size is known, whether URLs or literals make it so large."""
    server = Server(extra="limits: {message-size: 100000}\n").start()
    try:
        server.admin.add("ann", "pw")
        with Client(server.host, server.ports["imap"]) as c:
            c.login("ann", "pw")
            c.okay("APPEND INBOX ", Lit(HEAD + b"x" * 60000, plus=True))
            for parts in ["(URL /INBOX/;UID=1 URL /INBOX/;UID=1)"], \
                    ["(URL /INBOX/;UID=1 TEXT ", Lit(b"x" * 60000, plus=True), ")"], \
                    ["(TEXT ", Lit(b"x" * 60000), " URL /INBOX/;UID=1)"]:
                r = c.cmd("APPEND INBOX CATENATE ", *parts)
                assert r.no and r.code == "TOOBIG", r
            c.okay("APPEND INBOX CATENATE (URL /INBOX/;UID=1 TEXT ", Lit(b"x" * 30000), ")")
        assert server.stop() == 0
    finally:
        if server.running():
            server.stop()
        server.remove()
