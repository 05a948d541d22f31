"""What packing leaves in a node's own files: keys until they are erased, and no bodies."""
import os
import random
import re

import pytest

from lib.bitflips import LARGE, SMALL, append_all, assert_consistent, bodies, files, random_mail
from lib.cold_stores import cold_section, file_store
from lib.erasure import erase, log_in, restart
from lib.server import Server, with_hooks
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only

KEY_IN_RECORD = re.compile(rb"\x22\x20(.{32})\x28\x01\x30", re.S)  # ColdRow: key, format 1, size


@pytest.fixture
def node(tmp_path):
    section = cold_section({"main": file_store(tmp_path / "store")},
                           test={"round": "200ms", "min-age": 0, "min-size": 0})
    s = Server(extra="partitions: 1\n" + section, env={"TIDEMARK_RECLAIM_QUIET_SECONDS": "1"})
    yield s.start()
    try:
        assert s.stop() == 0, s.log_tail()
        assert_consistent(s.data)
    finally:
        s.remove()


def contents(node, kind):
    """Returns the bytes of the node's files that match the pattern."""
    found = b""
    for path in filter(os.path.isfile, files(node.data, kind)):
        try:
            with open(path, "rb") as f:
                found += f.read()
        except FileNotFoundError:
            pass
    return found


def pack(node, name, sizes):
    """Stores messages in a new account. Returns them and their keys when they are packed."""
    def logged_keys():
        return set(KEY_IN_RECORD.findall(contents(node, "log/*")))

    known, mails = logged_keys(), [random_mail(random, size) for size in sizes]
    append_all(log_in(node, name), mails)
    wait_until(lambda: len(logged_keys() - known) >= len(mails), step=0.2)
    return mails, logged_keys() - known


def test_erasing_an_account_erases_its_keys(node):
    _, keys = pack(node, "joe", [SMALL, LARGE])
    kept, _ = pack(node, "ann", [SMALL])
    wait_until(lambda: restart(node) or any(key in contents(node, "state/*.sst") for key in keys))
    assert not any(key in contents(node, "state/*.blob") for key in keys)
    assert b"\nprotocol 8\n" in contents(node, "node")
    node.admin.delete("joe")
    erase(node, "joe")
    remains = contents(node, "*/*")
    assert not any(key[:16] in remains or key[16:] in remains for key in keys)
    assert bodies(log_in(node, "ann", create=False)) == kept


@pytest.mark.slow
@pytest.mark.skipif(not with_hooks(), reason="needs a build with hooks")
def test_an_idle_node_frees_the_space_of_packed_bodies(node):
    def stored_bytes():
        return sum(len(contents(node, kind)) for kind in ("bulk/*", "state/*.sst", "state/*.blob"))

    mails, _ = pack(node, "joe", [SMALL] * 100 + [LARGE] * 10)
    wait_until(lambda: files(node.data, "state/*.sst") and stored_bytes() < 1500 * len(mails),
               limit=120, step=0.5)
    assert bodies(log_in(node, "joe", create=False)) == mails
