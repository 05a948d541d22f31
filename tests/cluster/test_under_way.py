"""What is in the middle of its way when the leader of the mailbox dies: a part of a mail to the
client (BINARY), a mail that is put together (CATENATE), one that takes another's place (REPLACE),
what is told of other mailboxes (NOTIFY), and a mail that POP3 fetches."""
import base64
import os
import random

import pytest

from lib.imapc import Lit
from lib.mails import simple_mail
from lib.notifications import BOTH, hear, statuses
from lib.popc import Pop
from lib.ports import free_ports

ATTACHMENT_BYTES = 3 << 20  # more than the sockets and windows on its way hold
COPIES = 6


def append_attachment(c, data):
    c.okay("APPEND Large ", Lit(b"Subject: large\r\nContent-Type: application/octet-stream\r\n"
                                b"Content-Transfer-Encoding: base64\r\n\r\n" +
                                base64.encodebytes(data).replace(b"\n", b"\r\n"), plus=True))


def begin(c, command):
    """Up to the literal that the server now waits for."""
    c.send_raw(command)
    line = c.read_line()
    assert line.startswith(b"+"), line


def end(c, rest):
    """The rest of it, and what its tag says, whatever is told before."""
    c.send_raw(rest)
    while True:
        line = c.read_line()
        if line.startswith(b"z "):
            return line


def copies_come(reader, data):
    """What was begun comes whole, although it is expunged; the tag says that others are gone."""
    count = 0
    while True:
        assert reader.read_exact(len(data)) == data and reader.read_line() == b")\r\n"
        count += 1
        line = reader.read_line()
        if line.startswith(b"z "):
            assert line.startswith(b"z OK [EXPUNGEISSUED]"), (count, line)
            return count


def test_the_leader_dies_in_the_middle(cluster):
    cluster.wait_spread()  # otherwise a node that an earlier test killed can take the lead back
    a = cluster.account()
    x, y = cluster.others(a.owner)
    data = random.Random(1).randbytes(ATTACHMENT_BYTES)
    c = cluster.connect(x, a)
    c.okay("CREATE Large")
    append_attachment(c, data)
    c.select("Large")
    for _ in range(COPIES):
        c.okay("UID COPY 1 Large")
    for n in range(3):
        c.okay("APPEND INBOX ", Lit(simple_mail(subject="old %d" % n), plus=True))
    listener = cluster.connect(y, a)
    listener.okay("NOTIFY SET (personal (%s))" % BOTH)
    reader = cluster.connect(x, a, select="Large")
    reader.send_raw("z FETCH 2:* (BINARY.PEEK[1])\r\n")
    head = reader.read_line()
    assert head.endswith(b"BINARY[1] ~{%d}\r\n" % len(data)) or \
        head.endswith(b"BINARY[1] {%d}\r\n" % len(data)), head
    maker, replacer = cluster.connect(x, a), cluster.connect(y, a, select="INBOX")
    begin(maker, "z APPEND INBOX CATENATE (URL /Large/;UID=1/;SECTION=1 TEXT {6}\r\n")
    new = simple_mail(subject="new")
    c.okay("UID STORE 2:* +FLAGS (\\Deleted)")
    c.okay("EXPUNGE")
    begin(replacer, "z REPLACE 2 INBOX {%d}\r\n" % len(new))

    if cluster.owner(a.name) != a.owner:
        pytest.skip("the leader stalled, and was replaced before the fault")
    cluster.kill(a.owner)
    assert end(maker, "middle URL /Large/;UID=1/;SECTION=1)\r\n").startswith(b"z OK [APPENDUID ")
    assert end(replacer, new + b"\r\n").startswith(b"z OK")
    assert copies_come(reader, data) < COPIES
    hear(listener, "STATUS", lambda r: statuses([r]) == [
        ("INBOX", {"MESSAGES": 4, "UIDNEXT": 6})])
    text = base64.encodebytes(data).replace(b"\n", b"\r\n")
    last = cluster.connect(y, a, select="INBOX")
    bodies = [f["BODY[]"] for _, f in last.okay("FETCH 1:* BODY.PEEK[]").fetches()]
    old = [simple_mail(subject="old %d" % n) for n in (0, 2)]
    assert sorted(bodies) == sorted(old + [new, text + b"middle" + text])


def pop3_at(cluster, node):
    """A client of that node, which is restarted for it."""
    port, = free_ports(1)
    with open(os.path.join(cluster.dir, "node%d" % node, "tidemarkd.yaml"), "a") as f:
        f.write('pop3: {listen: "%s:%d"}\n' % (cluster.host(node), port))
    cluster.restart(node)
    return Pop(cluster.host(node), port)


@pytest.mark.ci
def test_the_leader_dies_while_pop3_fetches(cluster):
    """The mail comes whole, and what was deleted is gone, by whoever leads afterwards."""
    x, owner = cluster.ids()[:2]
    mail = simple_mail(body=(".%s\r\n" % ("x" * 70)) * (ATTACHMENT_BYTES // 73))
    p = pop3_at(cluster, x)
    a = cluster.account(owner)
    c = cluster.connect(x, a)
    for m in (mail, simple_mail(subject="stays")):
        c.okay("APPEND INBOX ", Lit(m, plus=True))
    p.login(a)
    p.okay("RETR 1")
    cluster.kill(a.owner)
    assert p.lines() == mail
    p.okay("DELE 1")
    p.okay("QUIT")
    p.close()
    c.select()
    assert [f["UID"] for _, f in c.okay("FETCH 1:* UID").fetches()] == [2]
