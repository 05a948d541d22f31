"""FETCH of messages whose rows are in no cache."""
import random

import pytest

from lib import imapc
from lib.bitflips import append_all, random_mail
from lib.server import Server

pytestmark = pytest.mark.tidemark_only


@pytest.mark.ci
def test_a_message_that_must_be_read_from_disk_is_not_reported_as_expunged():
    server = Server(extra="partitions: 1\n")
    mails = [random_mail(random.Random(i), 200) for i in range(200)]
    try:
        server.start().admin.add("joe", "password")
        with imapc.Client(server.host, server.ports["imap"]) as c:
            c.login("joe", "password")
            append_all(c, mails)
        assert server.stop() == 0
        server.start()
        with imapc.Client(server.host, server.ports["imap"]) as c:
            c.login("joe", "password")
            c.select("INBOX")
            for number in 100, 1, 200:
                result = c.okay("FETCH %d (BODY.PEEK[])" % number)
                assert result.by_number()[number]["BODY[]"] == mails[number - 1]
                assert result.code is None
    finally:
        server.remove()
