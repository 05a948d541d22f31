"""BINARY (RFC 3516): parts without their transfer encoding, and messages with NULs."""
import base64

import pytest

from binary_mail import DATA, LARGE, MAIL, PARTS, TEXT, mixed
from lib.imapc import Client, Lit
from lib.mails import simple_mail
from lib.server import Server
from lib.variants import slow

pytestmark = pytest.mark.needs("BINARY")


DECODED = {"1": TEXT, "2": DATA, "3": PARTS[2][2], "5": LARGE, "": MAIL}


@pytest.fixture
def one(c):
    c.okay("APPEND INBOX ", Lit(MAIL, plus=True))
    c.select()
    return c


def item(c, what, n=1):
    (_, items), = c.okay("FETCH %d %s" % (n, what)).fetches()
    return items


@pytest.mark.parametrize("section", sorted(DECODED))
def test_sections_are_decoded(one, section):
    """4.2, 4.3: and the size is that of what FETCH BINARY sends."""
    data = DECODED[section]
    r = one.okay("FETCH 1 (BINARY.PEEK[%s] BINARY.SIZE[%s])" % (section, section))
    items = r.one("FETCH").items
    assert items["BINARY[%s]" % section] == data
    assert items["BINARY.SIZE[%s]" % section] == len(data)
    is_literal8 = b"~{%d}\r\n" % len(data) in r.one("FETCH").raw
    assert is_literal8 == (b"\0" in data)


@pytest.mark.parametrize("section", ["1", "2", "5"])
@pytest.mark.parametrize("offset,length", [(0, 1), (1, 9), (3, 100000), (255, 2), (257, 255),
                                           (40000, 70000), (10 ** 9, 5), (0, 2 ** 32 - 1)])
def test_partial_counts_decoded_bytes(one, section, offset, length):
    r = one.okay("FETCH 1 BINARY.PEEK[%s]<%d.%d>" % (section, offset, length)).one("FETCH")
    wanted = DECODED[section][offset:offset + length]
    assert r.items["BINARY[%s]<%d>" % (section, offset)] == wanted
    assert (b"~{" in r.raw[:80]) == (b"\0" in wanted)


def test_seen(one):
    """4.2: only BINARY itself sets the flag."""
    for what in ("BINARY.PEEK[1]", "BINARY.SIZE[1]"):
        item(one, what)
        assert r"\Seen" not in item(one, "FLAGS")["FLAGS"]
    assert r"\Seen" in item(one, "BINARY[1]")["FLAGS"]


def test_no_such_section(one):
    items = item(one, "(BINARY.PEEK[9] BINARY.SIZE[9] BINARY.PEEK[1.1])")
    assert items["BINARY[9]"] is None and items["BINARY[1.1]"] is None
    assert items["BINARY.SIZE[9]"] == 0


@pytest.mark.parametrize("what", ["BINARY.PEEK[4]", "BINARY.SIZE[4]", "BINARY[4]<0.1>",
                                  "(BINARY.PEEK[4] BINARY.PEEK[3])"])
def test_an_unknown_encoding_fails_the_request(one, what):
    """4.3; the rest is answered all the same."""
    one.okay("APPEND INBOX ", Lit(mixed([PARTS[2]] * 4), plus=True))
    one.okay("NOOP")
    r = one.cmd("FETCH 1:2 " + what)
    assert r.status == "NO" and r.code == "UNKNOWN-CTE"
    (_, first), (_, second) = r.fetches()
    assert not any("[4]" in name for name in first)
    assert any("[4]" in name for name in second)
    assert ("BINARY[3]" in first) == ("[3]" in what)
    assert one.okay("FETCH 1 BODY.PEEK[4]").one("FETCH").items["BODY[4]"] == b"?"


@pytest.mark.parametrize("what", [
    "BINARY", "BINARY.PEEK", "BINARY.SIZE", "BINARY[TEXT]", "BINARY[1.MIME]", "BINARY[HEADER]",
    "BINARY[0]", "BINARY[1.]", "BINARY[1]<0.0>", "BINARY[1]<1>", "BINARY.SIZE[1]<0.1>",
    "BINARY.NONE[1]"])
def test_wrong_items(one, what):
    assert one.cmd("FETCH 1 %s" % what).status == "BAD"


def test_a_message_of_one_part(c):
    mail = (b"Subject: x\r\nContent-Transfer-Encoding: base64\r\n\r\n" +
            base64.encodebytes(b"\0one") + b"\r\n")
    c.okay("APPEND INBOX ", Lit(mail, plus=True))
    c.select()
    items = item(c, "(BINARY.PEEK[1] BINARY.PEEK[])")
    assert items["BINARY[1]"] == b"\0one" and items["BINARY[]"] == mail


# --- APPEND

NUL_MAIL = (b"Subject: binary\r\nContent-Type: application/octet-stream\r\n"
            b"Content-Transfer-Encoding: binary\r\n\r\n")


@pytest.mark.parametrize("plus", [False, True])
def test_append_of_a_literal8(c, plus):
    c.okay("APPEND INBOX (\\Seen) ~", Lit(NUL_MAIL + b"none", plus=plus))
    c.select()
    items = item(c, "(BINARY[1] BINARY[] BINARY.SIZE[1] RFC822.SIZE BODY[1])")
    assert items["BINARY[1]"] == items["BODY[1]"] == b"none"
    assert items["BINARY[]"] == NUL_MAIL + b"none"
    assert items["BINARY.SIZE[1]"] == 4 and items["RFC822.SIZE"] == len(NUL_MAIL) + 4


def binary(parts):
    """A mail of these parts, some with a NUL, and how it is stored: these in base64."""
    kind = "application/octet-stream"
    coded = [(kind, "base64", base64.encodebytes(d).replace(b"\n", b"\r\n")[:-2])
             if b"\0" in d else (kind, "binary", d) for d in parts]
    return mixed([(kind, "binary", d) for d in parts]), mixed(coded)


@pytest.mark.parametrize("plus", [False, True])
@pytest.mark.parametrize("data", [b"a\0b", b"\0" * 70000, *slow(b"x" * 3_000_000 + b"\0")],
                         ids=["small", "chunks", "large"])
def test_a_binary_part_with_a_nul_is_stored_in_base64(c, plus, data):
    """4.4. BODY could not show it as it is."""
    sent, stored = binary([b"no nul\r\n--y\r\n\r\n", data, b"\n.\n", b"\r\n--y--\0\r\n"])
    c.okay("APPEND INBOX ~", Lit(NUL_MAIL + data, plus=plus), " ~", Lit(sent, plus=plus))
    c.select()
    first, second = (c.okay("FETCH %d (BINARY.PEEK[%d] BODY.PEEK[])" % (n, n)).one("FETCH").items
                     for n in (1, 2))
    assert second["BODY[]"] == stored and second["BINARY[2]"] == data
    assert first["BINARY[1]"] == data
    assert first["BODY[]"].startswith(NUL_MAIL.replace(b"binary\r\n\r\n", b"base64\r\n\r\n"))


def test_a_signed_part_stays_beside_one_with_a_nul(c):
    """Also where headers say it in other ways, and within a message that is attached."""
    signed = (b"Content-Type: multipart/signed; boundary=s\r\n\r\n--s\r\n"
              b"Content-Type: text/plain\r\nContent-Transfer-Encoding: binary\r\n\r\n"
              b"signed\n\r\n--s\r\n\r\nkey\r\n--s--\r\n")
    inner = (b"Subject: inner\r\nContent-type: image/x-odd\r\ncontent-transfer-encoding :\r\n"
             b" Binary\r\nX-Last: 1\r\n\r\n")
    mail = (b"Subject: outer\r\nContent-Transfer-Encoding: binary\r\n"
            b"Content-Type: multipart/mixed; boundary=o\r\n\r\n--o\r\n%s\r\n--o\r\n"
            b"Content-Type: message/rfc822\r\n\r\n%s%s\r\n--o--\r\n")
    c.okay("APPEND INBOX ~", Lit(mail % (signed, inner, DATA), plus=True))
    c.select()
    changed = inner.replace(b"content-transfer-encoding :\r\n Binary",
                            b"Content-Transfer-Encoding: base64")
    items = item(c, "(BODY.PEEK[] BINARY.PEEK[2.1])")
    assert items["BODY[]"] == mail % (
        signed, changed, base64.encodebytes(DATA).replace(b"\n", b"\r\n")[:-2])
    assert items["BINARY[2.1]"] == DATA


@pytest.mark.parametrize("mail", [
    NUL_MAIL.replace(b"binary\r\n\r", b"8bit\r\n\r") + b"a\0b",
    b"X-Odd: \0\r\n" + NUL_MAIL + b"\0",
    mixed([("text/plain", "binary", b"\0")]).replace(b"--x\r\n", b"\0\r\n--x\r\n")],
                         ids=["8bit", "header", "preamble"])
def test_a_nul_elsewhere_is_refused(c, mail):
    r = c.cmd("APPEND INBOX ~", Lit(mail, plus=True))
    assert r.status == "NO" and r.code == "UNKNOWN-CTE"
    r = c.cmd("APPEND INBOX ~", Lit(NUL_MAIL, plus=True), " ", Lit(NUL_MAIL + b"\0", plus=True))
    assert r.status == "NO" and r.code == "CANNOT"  # no literal8
    assert c.okay("STATUS INBOX (MESSAGES)").one("STATUS").values[1] == ["MESSAGES", 0]


@pytest.mark.needs("CATENATE")
def test_catenate_of_a_nul(c):
    c.okay("APPEND INBOX CATENATE (TEXT ", Lit(NUL_MAIL, plus=True), " TEXT ~",
           Lit(DATA, plus=True), ")")
    c.select()
    assert item(c, "(BINARY[1])")["BINARY[1]"] == DATA


def test_literals_of_both_kinds_in_one_append(c):
    c.okay("APPEND INBOX ~", Lit(NUL_MAIL, plus=True), " ", Lit(simple_mail(), plus=True))
    assert c.okay("STATUS INBOX (MESSAGES)").one("STATUS").values[1] == ["MESSAGES", 2]


@pytest.mark.parametrize("text", ["~", "~ {1+}\r\nx", "~~{1+}\r\nx", "~\"x\"", "~{+}"])
def test_wrong_literal8(c, text):
    c.send_raw("x APPEND INBOX %s\r\n" % text)
    c.pending.append(("x", "APPEND"))
    assert c.wait("x").status == "BAD"


# --- versions

@pytest.mark.tidemark_only
def test_not_before_finalize():
    """Leaders of the version before do not know what is asked."""
    server = Server(env={"TIDEMARK_PROTOCOL": "1"}).start()
    try:
        server.admin.add("ann", "pw")
        with Client(server.host, server.ports["imap"]) as c:
            c.login("ann", "pw")
            assert "BINARY" not in c.capabilities()
            c.okay("APPEND INBOX ", Lit(MAIL, plus=True))
            c.select()
            r = c.cmd("FETCH 1 BINARY[1]")
            assert r.status == "NO" and r.code == "CANNOT"
        assert server.stop() == 0
    finally:
        if server.running():
            server.stop()
        server.remove()
