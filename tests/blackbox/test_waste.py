"""What an account takes on the disk beside its mail counts for it: bodies of deleted mail, and
uploads that were broken off. It is bounded by the quota and some slack, and goes soon."""
import os
import time

import pytest

from lib import imapc
from lib.imapc import Lit
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.server import Server

pytestmark = pytest.mark.tidemark_only
MB = 1 << 20
LIMIT, SLACK, SIZE = 50 * MB, 256 * MB, 20 * MB
BESIDE = 64 * MB       # logs, what is in flight, files that are a little longer
GONE_LIMIT = 480.0     # five minutes for uploads, and then what is left of files is moved


@pytest.fixture
def server(tmp_path):
    s = Server(folder=str(tmp_path), extra="partitions: 4\n")
    s.start()
    for name in ("joe", "ann"):
        s.admin.add(name, "secret")
    s.admin.checked("PUT", "/accounts/joe/quota", {"storage": LIMIT})
    yield s
    s.stop()
    s.remove()


def connect(server, name="joe"):
    c = imapc.Client(server.host, server.ports["imap"], timeout=60)
    c.login(name, "secret")
    return c


def on_disk(server):
    total = 0
    for where, _, files in os.walk(server.data):
        for name in set(files) - {"reserve"}:
            try:
                total += os.stat(os.path.join(where, name)).st_blocks * 512
            except FileNotFoundError:
                pass
    return total


def append(c, mail):
    return c.cmd("APPEND INBOX ", Lit(mail, plus=True))


def large():
    return simple_mail(body=(os.urandom(32).hex() * 2 + "\r\n") * (SIZE // 130))


def is_too_much(r):
    return r.no and r.code == "LIMIT" and b"Deleted mail" in r.tagged.raw


def append_and_delete(c):
    """Until it is refused; how often it was not."""
    mail, n = large(), 0
    c.select("INBOX")
    while n < 2 * (LIMIT + SLACK) // SIZE:
        r = append(c, mail)
        if not r.ok:
            assert is_too_much(r), r
            break
        c.okay("STORE 1:* +FLAGS.SILENT (\\Deleted)")
        c.okay("EXPUNGE")
        n += 1
    return n


def break_off(server):
    """An upload that never ends."""
    c = connect(server)
    c.send_raw(b"x APPEND INBOX {%d+}\r\n" % (2 * SIZE) + large())
    c.sock.close()


@pytest.mark.thorough
def test_deleted_mail_counts_until_it_is_collected(server):
    c = connect(server)
    n = append_and_delete(c)
    assert SLACK // SIZE - 1 <= n <= (LIMIT + SLACK) // SIZE + 1
    assert on_disk(server) < LIMIT + SLACK + BESIDE
    assert is_too_much(append(c, large()))
    assert append(connect(server, "ann"), large()).ok
    # Mail for the account is not refused for that.
    with Lmtp(server.host, server.ports["lmtp"]) as lmtp:
        lmtp.lhlo()
        assert lmtp.deliver(["joe"], simple_mail())[1][0].code == 250
        assert lmtp.deliver(["joe"], simple_mail(body="x" * 70 + "\r\n") * 2000)[1][0].code == 250


def test_copies_share_their_body(server):
    """Who moves mail by COPY and EXPUNGE, as old programs do, takes no room by it."""
    c = connect(server)
    c.okay("CREATE other")
    assert append(c, large()).ok
    for n in range(2 * (LIMIT + SLACK) // SIZE):
        here, there = ("INBOX", "other") if n % 2 == 0 else ("other", "INBOX")
        c.select(here)
        c.okay("COPY 1 %s" % there)
        c.okay("STORE 1 +FLAGS.SILENT (\\Deleted)")
        c.okay("EXPUNGE")
    assert append(c, simple_mail()).ok


@pytest.mark.slow
def test_uploads_that_are_broken_off_count(server):
    before = on_disk(server)
    keeper = connect(server)
    for _ in range(2 * (LIMIT + SLACK) // SIZE):
        break_off(server)
    assert on_disk(server) - before < LIMIT + SLACK + BESIDE
    deadline = time.monotonic() + 30
    while not is_too_much(append(keeper, simple_mail())):
        assert time.monotonic() < deadline
        time.sleep(0.2)


@pytest.mark.slow
def test_much_that_waits_goes_soon(server):
    c = connect(server)
    for _ in range(8):
        break_off(server)
    append_and_delete(c)
    deadline = time.monotonic() + GONE_LIMIT
    while on_disk(server) > BESIDE + SIZE or not append(c, simple_mail()).ok:
        assert time.monotonic() < deadline, on_disk(server) / MB
        time.sleep(1)
