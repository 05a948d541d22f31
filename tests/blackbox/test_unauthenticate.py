"""UNAUTHENTICATE (RFC 8437): the connection stays, and nothing of who was there."""
import base64
import zlib

import pytest

from lib.imapc import Lit, Mirror, quote

pytestmark = pytest.mark.needs("UNAUTHENTICATE")


def leave(c):
    r = c.okay("UNAUTHENTICATE")
    assert not r.untagged, "no expunge, nothing else (section 3)"
    c.mirror = Mirror()


def plain(account):
    return base64.b64encode(b"\0%s\0%s" % (account.name.encode(), account.password.encode()))


def test_back_to_not_authenticated(c, account, new_account, fill):
    fill(c, n=2)
    for select in (None, "SELECT INBOX", "EXAMINE INBOX"):
        if select:
            c.okay(select)
        leave(c)
        assert c.cmd("STATUS INBOX (MESSAGES)").bad
        assert c.cmd("UNAUTHENTICATE").bad
        assert "UNAUTHENTICATE" not in c.capabilities()
        assert c.cmd("LOGIN %s wrong" % account.name).code == "AUTHENTICATIONFAILED"
        c.login(account.name, account.password)
        assert c.cmd("FETCH 1 UID").bad, "nothing is selected"
    leave(c)
    other = new_account()
    c.login(other.name, other.password)
    assert c.okay("STATUS INBOX (MESSAGES)").one("STATUS").values[1] == ["MESSAGES", 0]


def test_what_was_enabled_is_gone(c, account, connect, fill):
    fill(c, n=3)
    c.okay("ENABLE CONDSTORE QRESYNC METADATA")
    c.select()
    c.okay("SEARCH RETURN (SAVE UPDATE) ALL")
    leave(c)
    c.login(account.name, account.password)
    assert c.cmd("SELECT INBOX (QRESYNC (1 1))").bad
    c.select()
    assert c.okay("FETCH $ UID").fetches() == []
    other = connect(account, select="INBOX")
    other.okay(r"STORE 1 +FLAGS.SILENT (\Deleted \Seen)")
    other.okay("SETMETADATA INBOX (/private/comment x)")
    r = c.okay("NOOP")
    assert "MODSEQ" not in r.one("FETCH").items
    assert not r.has("METADATA") and not r.has("ESEARCH")
    other.okay("EXPUNGE")
    assert c.okay("NOOP").expunged() == [1]


def test_pipelined(connect, account, new_account):
    """Section 3: so that a gateway needs one round trip for each of its users."""
    c = connect(account, select="INBOX")
    other = new_account()
    tags = [c.send("NOOP"), c.send("UNAUTHENTICATE")]
    tags += [c.send("AUTHENTICATE PLAIN " + plain(other).decode()), c.send("GETQUOTAROOT INBOX")]
    results = [c.wait(t) for t in tags]
    assert all(r.ok for r in results)
    assert results[-1].one("QUOTAROOT").values[1].endswith(other.name)


@pytest.mark.parametrize("flush", [zlib.Z_SYNC_FLUSH, zlib.Z_FINISH])
@pytest.mark.parametrize("pipelined", [False, True])
@pytest.mark.parametrize("port", ["imap", "imaps"])
def test_compression_ends(connect, account, fill, flush, pipelined, port):
    """4.1: each side's stream ends behind its line; with or without an end that deflate knows."""
    c = connect(account, port=port)
    fill(c, n=1, mails=[b"Subject: x\r\n\r\n" + b"x" * 300000])
    for _ in range(2):
        c.select()
        c.okay("COMPRESS DEFLATE")
        z = zlib.compressobj(wbits=-15)
        answers = zlib.decompressobj(wbits=-15)
        login = b"c LOGIN %s %s\r\n" % (account.name.encode(), account.password.encode())
        # FETCH keeps the server busy: what follows has to wait, and is not all deflate.
        sent = z.compress(b"a FETCH 1 BODY.PEEK[]\r\n") + z.flush(zlib.Z_SYNC_FLUSH)
        sent += z.compress(b"b UNAUTHENTICATE\r\n") + z.flush(flush)
        c.sock.sendall(sent + (login if pipelined else b""))
        got = b""
        while not got.endswith(b"b OK Logged out\r\n"):
            got += answers.decompress(c.sock.recv(4096))
        assert b"a OK" in got and len(got) > 300000
        if not pipelined:
            c.sock.sendall(login)
        rest = answers.unused_data
        while not rest.endswith(b"\r\n"):
            rest += c.sock.recv(4096)
        assert rest.startswith(b"c OK") and b"COMPRESS=DEFLATE" in rest
        c.mirror = Mirror()
    c.select()


def test_many_users_on_one_connection(connect, new_account):
    """Each finds his own mail, also where the loop of his mailbox is another one."""
    accounts = [new_account() for _ in range(5)]
    c = connect()
    for _ in range(2):
        for a in accounts:
            c.login(a.name, a.password)
            c.okay("APPEND INBOX ", Lit(b"Subject: %s\r\n\r\n" % a.name.encode(), plus=True))
            c.select()
            found = c.okay("SEARCH SUBJECT " + quote(a.name)).search()
            assert len(found) == c.mirror.exists
            leave(c)
