"""kill -9 between all steps of packing, of the round, and of a recall. Afterwards every message is
intact, the work is completed, and nothing is left in the store."""
import glob
import random
import signal

import pytest

from checks import consistent
from lib.bitflips import LARGE, SMALL, append_all, bodies, random_mail
from lib.cold_commands import wait_packed
from lib.cold_stores import file_store
from lib.packing import Node
from lib.server import with_hooks
from lib.variants import slow
from lib.waiting import wait_until


@pytest.mark.parametrize("point", [
    "pack.written", *slow("pack.begun", "pack.verified", "pack.committed",
                          "round.heartbeat-written", "round.listed", "round.committed",
                          "round.deleted", "recall.chunk-stored")])
def test_killed_at(tmp_path, point):
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    node, store = Node(), file_store(tmp_path)
    mails = [random_mail(random, size) for size in (LARGE, SMALL)]
    node.env["TIDEMARK_CRASH_AT"] = point + ":1"
    try:
        append_all(node.start_with_account().connect(), mails)
        node.configure({"main": store}, keep="1d")
        if point.startswith("recall"):
            wait_packed(node.admin, mails)
            node.configure({"main": store | {"drain": True}}, keep="1d")
        assert node.wait_end() == -signal.SIGKILL, node.log_tail()
        consistent(node)
        del node.env["TIDEMARK_CRASH_AT"]
        assert bodies(node.start().connect()) == mails
        if not point.startswith("recall"):
            wait_packed(node.admin, mails)
            assert bodies(node.connect()) == mails
            node.configure({"main": store | {"drain": True}}, keep="1d")
        wait_until(lambda: not glob.glob("%s/*/0/*" % tmp_path))
        assert bodies(node.connect()) == mails
        assert node.stop() == 0
        consistent(node)
    finally:
        node.remove()
