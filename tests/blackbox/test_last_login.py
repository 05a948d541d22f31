"""The time of each account's last login, in the account list."""
import time

import pytest

from lib import imapc
from lib.server import Server
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only


def last_logins(s):
    return {a["name"]: a["last_login"] for a in s.admin.list() if "last_login" in a}


def log_in(s, name, password="pw"):
    with imapc.Client(s.host, s.ports["imap"]) as c:
        return c.cmd("LOGIN %s %s" % (name, password)).ok


def writes(s):
    return s.admin.metrics()['tidemark_ops_total{op="NoteAccount"}']


@pytest.fixture
def own_server():
    s = Server(extra="partitions: 4\n")
    s.write_config()
    with open(s.config) as f:
        text = f.read().replace("auth: {", "auth: {master-users: [help], failure-delay: 0, ")
    with open(s.config, "w") as f:
        f.write(text)
    yield s.start()
    assert s.stop() == 0
    s.remove()


def test_only_the_owners_successful_login_is_recorded_and_only_once(own_server):
    s, began = own_server, int(time.time())
    for name in "joe", "ann", "help", "blocked":
        s.admin.add(name, "pw")
    s.admin.checked("PUT", "/accounts/blocked/access", {"blocked": "no"})
    assert not (log_in(s, "ann", "wrong") or log_in(s, "nobody") or log_in(s, "blocked"))
    assert log_in(s, "ann*help") and log_in(s, "joe")
    wait_until(lambda: last_logins(s))
    recorded = last_logins(s)
    assert list(recorded) == ["joe"] and began <= recorded["joe"] <= time.time()
    assert all(log_in(s, "joe") for _ in range(3))
    s.admin.passwd("joe", "new")
    assert writes(s) == 1
    s.kill()
    s.start()
    assert last_logins(s) == recorded
    s.admin.delete("joe")
    s.admin.add("joe", "pw")
    assert last_logins(s) == {}


@pytest.mark.slow
def test_more_logins_than_may_be_written_at_once_are_all_recorded(own_server):
    names = ["u%d" % i for i in range(450)]
    for name in names:
        own_server.admin.add(name, "pw")
    clients = [imapc.Client(own_server.host, own_server.ports["imap"]) for _ in names]
    tags = [c.send("LOGIN %s pw" % name) for c, name in zip(clients, names)]
    assert all(c.wait(tag).ok for c, tag in zip(clients, tags))
    wait_until(lambda: len(last_logins(own_server)) == len(names), step=0.5)
    assert writes(own_server) == len(names)
