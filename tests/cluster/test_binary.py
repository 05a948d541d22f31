"""FETCH BINARY (RFC 3516) of a large attachment through every node, whoever leads the mailbox."""
import base64
import hashlib
import random

import pytest

from lib.imapc import Lit
from lib.memory import assert_growth_below, resident_bytes

ATTACHMENT_BYTES = 46 << 20  # almost 64 MiB in base64
MEMORY_BYTES = 32 << 20      # that it may take meanwhile
LARGE_SECONDS = 300  # for one command on the attachment, under ASan


def resident(cluster, node):
    return resident_bytes(cluster.nodes[node]["pid"], "VmHWM")


def digest(c, what):
    """Read one literal without keeping it -> its length and hash."""
    c.send_raw("big FETCH 1 (%s)\r\n" % what)
    head = c.read_line()
    size = int(head.rpartition(b"{")[2].partition(b"}")[0])
    left, h = size, hashlib.sha256()
    while left > 0:
        part = c.read_exact(min(left, max(len(c.buf), 1)))
        h.update(part)
        left -= len(part)
    assert c.read_line() == b")\r\n" and c.read_line().startswith(b"big OK")
    return size, h.digest()


@pytest.mark.slow
def test_a_large_attachment_through_every_node(cluster):
    data = random.Random(1).randbytes(ATTACHMENT_BYTES)
    a = cluster.account(owner=1)
    cluster.connect(1, a, timeout=LARGE_SECONDS).okay("APPEND INBOX ", Lit(
        b"Subject: large\r\nContent-Type: application/octet-stream\r\n"
        b"Content-Transfer-Encoding: base64\r\n\r\n" +
        base64.encodebytes(data).replace(b"\n", b"\r\n")))
    wanted = len(data), hashlib.sha256(data).digest()
    grown = []
    for n in cluster.ids():
        c = cluster.connect(n, a, select="INBOX", timeout=LARGE_SECONDS)
        size = c.okay("FETCH 1 BINARY.SIZE[1]").one("FETCH").items["BINARY.SIZE[1]"]
        assert size == len(data)
        before = [resident(cluster, m) for m in cluster.ids()]
        assert digest(c, "BINARY.PEEK[1]") == wanted
        grown += [resident(cluster, m) - x for m, x in zip(cluster.ids(), before)]
    assert_growth_below(max(grown), MEMORY_BYTES)
