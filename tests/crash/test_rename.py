"""kill -9 in each step of a rename and of a release. The account keeps one name or the other, and
the sweeps bring the name rows and the domain's totals into line."""
import http.client
import signal

import pytest

from checks import consistent
from lib.imapc import Client
from lib.server import with_hooks
from lib.waiting import wait_until

OLD, NEW = "joe@old.example", "jim@new.example"
RENAME = "POST", "/accounts/%s/rename" % OLD, {"name": NEW}
slow = pytest.mark.slow


def can_log_in(server, name):
    with Client(server.host, server.ports["imap"]) as c:
        return c.cmd("LOGIN %s pw" % name).status == "OK"


def totals(server):
    return [server.admin.checked("GET", "/domains/" + domain)[what]
            for domain in ("old.example", "new.example") for what in ("accounts", "aliases")]


def crash(make_server, point, *requests):
    """Returns a restarted server that died during the last request."""
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    server = make_server(env={"TIDEMARK_CRASH_AT": point}).start()
    for domain in "old.example", "new.example":
        server.admin.checked("POST", "/domains", {"name": domain})
    server.admin.add(OLD, "pw")
    for request in requests[:-1]:
        server.admin.checked(*request)
    with pytest.raises((OSError, http.client.HTTPException)):
        server.admin.request(*requests[-1])
    assert server.wait_end() == -signal.SIGKILL
    del server.env["TIDEMARK_CRASH_AT"]
    return server


# Creating the account passes the points of the member first.
@pytest.mark.parametrize("point, is_renamed", [
    ("name.reserved:1", False), pytest.param("member.reserved:2", False, marks=slow),
    pytest.param("member.changed:2", True, marks=slow),
    pytest.param("name.committed:1", True, marks=slow)])
@pytest.mark.parametrize("then", ["reuse", pytest.param("repeat", marks=slow),
                                  pytest.param("sweep", marks=slow)])
def test_killed_while_renaming(make_server, point, is_renamed, then):
    server = crash(make_server, point, RENAME)
    if then == "sweep":
        server.args += ["--collect-after", "1"]
        server.env["TIDEMARK_RESERVATION_SECONDS"] = "1"
    server.start()
    assert can_log_in(server, OLD) and can_log_in(server, NEW) == is_renamed
    assert server.admin.checked("GET", "/accounts/" + OLD)["name"] == (NEW if is_renamed else OLD)
    if then == "reuse":
        status = server.admin.request("POST", "/accounts", {"name": NEW, "password": "other"})[0]
        assert status == (409 if is_renamed else 201)
        assert can_log_in(server, NEW) == is_renamed
    elif then == "repeat":
        server.admin.checked(*RENAME)
        assert can_log_in(server, NEW) and totals(server) == [0, 1, 1, 0]
    else:
        wait_until(lambda: totals(server) == ([0, 1, 1, 0] if is_renamed else [1, 0, 0, 0]),
                   limit=120, step=0.2)
        if not is_renamed:
            server.wait_log("outdated names removed")
    assert server.stop() == 0
    consistent(server)


@slow
def test_killed_while_releasing(make_server):
    newer = "tim@new.example"
    server = crash(make_server, "name.released:1", RENAME,
                   ("POST", "/accounts/%s/rename" % NEW, {"name": newer}),
                   ("DELETE", "/former-names/" + NEW)).start()
    assert [can_log_in(server, name) for name in (OLD, NEW, newer)] == [True, False, True]
    server.admin.checked("POST", "/aliases", {"name": NEW, "targets": [OLD]})
    assert server.stop() == 0
    consistent(server)
