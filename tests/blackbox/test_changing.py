"""Long answers from a mailbox that somebody else changes meanwhile: what was there when they began
comes, or the tagged answer says that some of it is gone (RFC 5530, EXPUNGEISSUED)."""
import socket
import time

from lib.imapc import Lit
from lib.mails import simple_mail

LIMIT = 60.0
MAILS = 2000
TEXT = "All of it, and a little more.\r\n" * 130  # together much more than sockets hold


def fill(c, box):
    """Each mail says its UID."""
    parts = ["APPEND " + box]
    for uid in range(1, MAILS + 1):
        parts += [" ", Lit(simple_mail(subject="m%d" % uid, body=TEXT), plus=True)]
    c.okay("CREATE " + box)
    c.okay(*parts)


def begin(c, box, command):
    """The server sends as much as fits on the way, and waits."""
    c.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 32768)
    c.select(box)
    tag = c.send(command)
    while not c.buf:
        c.fill()
    return tag


def settle(server):
    """What was changed is on the disk."""
    end = time.monotonic() + LIMIT
    while server.admin.metrics()["tidemark_flush_pending_bytes"] > 0:
        assert time.monotonic() < end
        time.sleep(0.05)


def expunge(c):
    c.okay("STORE 1:* +FLAGS.SILENT (\\Deleted)")
    c.okay("EXPUNGE")


def move(c):
    c.okay("CREATE Away")
    c.okay("MOVE 1:* Away")


def test_all_that_was_there_comes(connect, account, server):
    c, other = connect(account), connect(account)
    fill(other, "One")
    other.select("One")
    other.okay("COPY 1:* INBOX")
    settle(server)
    for box, command, change in (("One", "UID FETCH 1:* (FLAGS BODY.PEEK[])", expunge),
                                 ("INBOX", "FETCH 1:* (UID ENVELOPE BODY.PEEK[])", move)):
        other.select(box)
        tag = begin(c, box, command)
        change(other)
        settle(server)
        r = c.wait(tag)
        assert r.ok and r.code is None, r.tagged
        mails = r.by_uid()
        assert list(mails) == list(range(1, MAILS + 1))
        for uid, items in mails.items():
            assert b"Subject: m%d\r\n" % uid in items["BODY[]"]
        assert c.okay("NOOP").expunged()
