"""UTF8=ACCEPT (RFC 6855)."""
import pytest

from lib.imapc import Lit, quote

pytestmark = pytest.mark.needs("UTF8=ACCEPT")

MAIL = ("From: Jörg <jörg@bücher.example>\r\nSubject: Grüße aus Köln\r\n"
        "Message-ID: <x@y>\r\n\r\nHallo\r\n").encode()


@pytest.fixture
def c(connect, account):
    made = connect(account)
    assert made.okay("ENABLE UTF8=ACCEPT").one("ENABLED").values == ["UTF8=ACCEPT"]
    return made


def name_of(r, kind="LIST", at=2):
    name = r.one(kind).values[at]
    return name if isinstance(name, str) else name.decode()


def test_names(c, connect, account):
    """Section 3: in whatever names a mailbox."""
    c.okay('CREATE "Grüße"')
    assert b'"Gr\xc3\xbc\xc3\x9fe"' in c.okay('LIST "" Gr*').one("LIST").raw, "quoted, no literal"
    c.okay('SUBSCRIBE "Grüße"')
    assert name_of(c.okay('LSUB "" *'), "LSUB") == "Grüße"
    assert name_of(c.okay('STATUS "Grüße" (UIDNEXT)'), "STATUS", 0) == "Grüße"
    assert name_of(c.okay('GETACL "Grüße"'), "ACL", 0) == "Grüße"
    assert name_of(c.okay('MYRIGHTS "Grüße"'), "MYRIGHTS", 0) == "Grüße"
    assert name_of(c.okay('GETQUOTAROOT "Grüße"'), "QUOTAROOT", 0) == "Grüße"
    c.okay('SETMETADATA "Grüße" (/private/comment "schön")')
    r = c.okay('GETMETADATA "Grüße" /private/comment').one("METADATA")
    assert r.values == ["Grüße".encode(), ["/private/comment", "schön".encode()]]
    assert name_of(connect(account).okay('LIST "" Gr*')) == "Gr&APwA3w-e"


@pytest.mark.parametrize("bad", [b"\xff", b"\xc3", b"\xc0\xaf", b"\xed\xa0\x80"])
def test_what_is_no_utf8_is_bad(c, bad):
    assert c.cmd(b'CREATE "a' + bad + b'"').bad
    assert c.cmd(b'LIST "" "a' + bad + b'"').bad


@pytest.mark.parametrize("bad", ["a\x01", "a\x7f", "a\u0085", "a\u2028", "a\u2029"])
def test_names_without_controls(c, bad):
    assert c.cmd("CREATE " + quote(bad)).code == "CANNOT"


def test_search(c):
    """Section 3: no CHARSET; strings are UTF-8."""
    c.okay("APPEND INBOX ", Lit(MAIL, plus=True))
    c.select()
    assert c.okay('SEARCH SUBJECT "köln"').search() == [1]
    assert c.cmd('SEARCH CHARSET UTF-8 SUBJECT "köln"').bad
    assert c.cmd('UID SEARCH RETURN () CHARSET US-ASCII ALL').bad
    assert c.okay('SORT (SUBJECT) UTF-8 SUBJECT "köln"').sorted() == [1], "RFC 5256 wants one"


@pytest.mark.parametrize("waits", [False, True])
def test_append_utf8(c, waits):
    """Section 4, as Thunderbird does it; with others in one command (RFC 3502)."""
    plus = b"" if waits else b"+"
    tag = c.tag()
    c.pending.append((tag, "APPEND"))
    c.send_raw(tag.encode() + b" APPEND INBOX (\\Seen) UTF8 (~{%d%s}\r\n" % (len(MAIL), plus))
    assert not waits or c.wait_plus(tag)
    c.send_raw(MAIL + b") (\\Draft) {%d%s}\r\n" % (len(MAIL), plus))
    assert not waits or c.wait_plus(tag)
    c.send_raw(MAIL + b" UTF8 (~{%d%s}\r\n" % (len(MAIL), plus))
    assert not waits or c.wait_plus(tag)
    c.send_raw(MAIL + b")\r\n")
    r = c.wait(tag)
    assert r.ok and r.code_args[1] == "1:3"
    c.select()
    got = c.okay("FETCH 1:3 (FLAGS BODY.PEEK[])").by_number()
    assert [got[n]["BODY[]"] for n in (1, 2, 3)] == [MAIL] * 3
    assert r"\Draft" in got[2]["FLAGS"] and r"\Seen" in got[1]["FLAGS"]


@pytest.mark.parametrize("rest", [b"\r\n", b"))\r\n", b" )\r\n", b") x\r\n"])
def test_append_utf8_needs_its_parenthesis(c, rest):
    tag = c.tag()
    c.pending.append((tag, "APPEND"))
    c.send_raw(tag.encode() + b" APPEND INBOX UTF8 (~{%d+}\r\n" % len(MAIL) + MAIL + rest)
    assert c.wait(tag).bad
    assert c.select().one("EXISTS").number == 0


def test_headers_in_utf8(c, connect, account):
    """Section 7: everybody gets a message as it is; strings with 8-bit are literals."""
    old = connect(account)
    assert old.okay("APPEND INBOX ", Lit(MAIL, plus=True)).ok
    for client in (c, old):
        client.select()
        items = client.okay("FETCH 1 (ENVELOPE BODY.PEEK[HEADER.FIELDS (SUBJECT)])").fetches()[0][1]
        assert items["ENVELOPE"][1] == "Grüße aus Köln".encode()
        assert items["ENVELOPE"][2] == [["Jörg".encode(), None, "jörg".encode(),
                                         "bücher.example".encode()]]
        assert items["BODY[HEADER.FIELDS (SUBJECT)]"] == "Subject: Grüße aus Köln\r\n\r\n".encode()
