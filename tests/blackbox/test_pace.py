"""Programs that do too much: they are served later, lose nothing, and others notice nothing."""
import json
import os
import subprocess
import time

import pytest

from lib.imapc import Lit
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.popc import Pop
from lib.server import ROOT

pytestmark = pytest.mark.tidemark_only
CREDIT = 60  # commands that may come at once, if one a second is allowed


def limits(admin, account, **to):
    return admin.checked("PUT", "/accounts/%s/limits" % account.name, to)


def today(admin, account, service="imap"):
    shown = admin.checked("GET", "/accounts/" + account.name)
    found = [t for t in shown["today"] if t["service"] == service]
    return found[0], {one["what"]: one["text"] for one in shown["odd"]}


def poll(c, count):
    """Seconds that so many pipelined commands take; all are answered, in order."""
    begun = time.monotonic()
    tags = [c.send("NOOP") for _ in range(count)]
    assert all(c.wait(tag).ok for tag in tags)
    return time.monotonic() - begun


def test_who_polls_too_fast_is_answered_later(server, connect, admin, account):
    assert limits(admin, account, commands=1)["commands"] == {"limit": 1, "own": True}
    with connect(account) as c:
        poll(c, CREDIT - 10)  # a burst is no offence
        assert today(admin, account)[0]["slowed"] == 0
        assert poll(c, 13) > 1  # three are too many
        with Lmtp(server.host, server.ports["lmtp"]) as m:  # mail is no program's fault
            m.lhlo()
            assert m.deliver([account.name], simple_mail())[1][0].code == 250
        pop = Pop(server.host, server.ports["pop3"])  # another service counts for itself
        pop.login(account)
        pop.close()
        assert today(admin, account, "pop3")[0]["slowed"] == 0
        assert c.okay("STATUS INBOX (MESSAGES)")
        counted, odd = today(admin, account)
        assert counted["slowed"] > 0 and counted["commands"] >= CREDIT
        assert counted["commands_limit"] == 1 and counted["traffic_limit"] is None
        assert "the command rate exceeded limits.commands" in odd["slowed"]
    assert admin.metrics()["tidemark_clients_slowed_total"] > 0


@pytest.mark.ci
def test_more_bytes_than_a_day_allows_come_slowly_and_whole(connect, admin, account):
    limits(admin, account, traffic=100000)
    body = simple_mail(body="".join("%070d\r\n" % i for i in range(4000)))
    with connect(account) as c:
        begun = time.monotonic()
        assert c.cmd("APPEND INBOX ", Lit(body, plus=True)).ok
        assert time.monotonic() - begun > 1
        c.okay("SELECT INBOX")
        assert c.okay("FETCH 1 BODY.PEEK[]").by_number()[1]["BODY[]"] == body
    counted, odd = today(admin, account)
    assert counted["traffic"] > 2 * len(body)
    assert "limits.traffic" in odd["slowed"]


def test_limits_of_an_account(admin, account):
    assert limits(admin, account, commands=None, traffic=5000) == {
        "commands": {"limit": None, "own": True}, "traffic": {"limit": 5000, "own": True}}
    assert limits(admin, account, traffic="default")["traffic"] == {"limit": None, "own": False}
    for bad in {}, {"commands": 0}, {"commands": "many"}, {"commands": 1, "bytes": 5}, []:
        status, said, _ = admin.request("PUT", "/accounts/%s/limits" % account.name, bad)
        assert status == 400 and b"no limit" in said
    assert admin.request("GET", "/accounts/nobody.here/limits")[0] == 404


@pytest.mark.slow
def test_who_keeps_the_server_busy_is_named(server, connect, account):
    with connect(account) as c:
        c.okay("NOOP")
        r = subprocess.Popen([os.path.join(ROOT, "ops", "account"), "busy", "--admin",
                              "%s:%d" % (server.host, server.ports["admin"])],
                             stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
        while r.poll() is None:
            c.okay("NOOP")
        last = json.loads(r.stdout.read())["accounts"][-1]
    assert r.returncode == 0
    assert (last["name"], last["service"]) == (account.name, "imap")
    assert last["commands"] > 1 and last["traffic"] > 10
