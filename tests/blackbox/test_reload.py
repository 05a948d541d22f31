"""What a reload (SIGHUP) changes for sessions, and what waits for a restart."""
import signal

import pytest

from lib.imapc import Client
from lib.server import Server

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def s():
    server = Server(extra="about: {comment: Before}\nsharing: {accounts: [public]}\n"
                          "limits: {message-size: 1M}\n")
    server.start()
    server.admin.add("joe", "p")
    yield server
    server.stop()
    server.remove()


def log_in(s):
    c = Client(s.host, s.ports["imap"])
    c.login("joe", "p")
    return c


def facts(c):
    comment = c.okay('GETMETADATA "" /shared/comment').one("METADATA").values[-1][1]
    namespace = str(c.okay("NAMESPACE").one("NAMESPACE").values)
    sizes = [w for w in c.okay("CAPABILITY").one("CAPABILITY").values if "APPENDLIMIT" in str(w)]
    return comment, "Shared" in namespace, str(sizes)


def test_sessions_use_what_was_reloaded_and_keep_the_rest(s):
    before = log_in(s)
    comment, shared, limit = facts(before)
    assert comment == b"Before" and shared and "1048576" in limit
    with open(s.config) as f:
        text = f.read()
    with open(s.config, "w") as f:
        f.write(text.replace("Before", "After").replace("[public]", "[]").replace("1M", "2M"))
    s.signal(signal.SIGHUP)
    s.wait_log('msg="reloaded"')
    for c in (before, log_in(s)):
        assert facts(c) == (b"After", False, limit)
