"""kill -9 between the steps that change a member of a domain.
The sweep makes the domain's rows match its accounts again."""
import http.client
import signal

import pytest

from checks import consistent
from lib.server import with_hooks
from lib.waiting import wait_until

PAGE = "/domains/example.org"
SWEEP = ["--collect-after", "1"]


def totals(server):
    domain = server.admin.checked("GET", PAGE)
    return domain["accounts"], domain["allocated"]


@pytest.mark.parametrize("point, accounts", [("member.reserved", 0), pytest.param(
    "member.changed", 1, marks=pytest.mark.slow)])
def test_killed_while_creating_an_account(make_server, point, accounts):
    if not with_hooks():
        pytest.skip("built without TIDEMARK_HOOKS")
    server = make_server(env={"TIDEMARK_CRASH_AT": point + ":1"}, args=SWEEP).start()
    server.admin.checked("POST", "/domains", {"name": "example.org", "default_quota": 1024})
    with pytest.raises((OSError, http.client.HTTPException)):
        server.admin.add("ann@example.org", None)
    assert server.wait_end() == -signal.SIGKILL
    del server.env["TIDEMARK_CRASH_AT"]
    server.start()
    server.wait_log("members of domains reconciled")
    wait_until(lambda: totals(server) == (accounts, accounts * 1024))
    assert len(server.admin.checked("GET", "/accounts?domain=example.org")["accounts"]) == accounts
    assert server.stop() == 0
    consistent(server)
