"""A pack that the store refuses to deliver withholds only its own messages."""
import random

import pytest

from lib.bitflips import SMALL, append_all, random_mail
from lib.cold_commands import wait_packed
from lib.cold_stores import S3Mock
from lib.packing import Node

pytestmark = pytest.mark.tidemark_only


def test_a_refused_pack_does_not_withhold_the_others(tmp_path):
    node, mails = Node(), [random_mail(random, SMALL) for _ in range(2)]
    with S3Mock(tmp_path) as mock:
        try:
            node.start_with_account()
            append_all(node.connect(), mails[:1])
            node.configure({"main": mock.store}, cache=0)
            wait_packed(node.admin, mails[:1])
            first = max(mock.objects.copy().items(), key=lambda item: len(item[1]))[0]
            append_all(node.connect(), mails[1:])
            wait_packed(node.admin, mails)
            mock.latency = 0.2  # Refusals are not delayed, so the first pack fails first.
            for fault in "archived", "denied":
                mock.refused = {first: fault}
                c = node.connect()
                c.okay("EXAMINE INBOX")
                r = c.cmd("FETCH 1:2 BODY.PEEK[]")
                assert r.no and r.code == "UNAVAILABLE"
                assert {n: items["BODY[]"] for n, items in r.by_number().items()} == {2: mails[1]}
        finally:
            node.remove()
