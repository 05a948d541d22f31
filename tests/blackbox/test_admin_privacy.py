"""GET /accounts/NAME shows each kind of token only what that token may know."""
import json

import pytest

from lib.imapc import Client
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from panel import Panel, Reached, token
from sieve_scripts import NEEDS_SIEVE

SCRIPT = 'require "reject"; if header "Subject" "reject" { reject "No"; } else { discard; }'
ANNA = "anna@example.org"
pytestmark = NEEDS_SIEVE


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    script = tmp_path_factory.mktemp("sieve") / "global.sieve"
    script.write_text(SCRIPT)
    s = Reached(extra='sieve: {enabled: true, before: "%s"}\n' % script).start()
    s.admin.add(ANNA, "pw")
    yield s
    assert s.stop() == 0
    s.remove()


def report(server, name, rights):
    status, account = Panel(server, token(server, name, rights)).call("get", "/accounts/" + ANNA)
    assert status == 200
    return account


def test_a_domain_token_sees_no_failed_logins_of_a_bare_name(server):
    for name in "anna", "anna+x@example.org":
        with Client(server.host, server.ports["imap"]) as c:
            assert c.cmd('LOGIN "%s" wrong' % name).no
    everything = report(server, "operator", "all")
    assert {f["tried"] for f in everything["failures"]} == {"anna", "anna+x@example.org"}
    domain = report(server, "panel", "domain:example.org")
    assert [f["tried"] for f in domain["failures"]] == ["anna+x@example.org"]
    assert "log in as anna," not in json.dumps(domain)


def test_a_read_token_sees_no_correspondents(server):
    with Lmtp(server.host, server.ports["lmtp"]) as m:
        m.lhlo()
        for subject in "discard", "reject":
            m.deliver([ANNA], simple_mail(subject), "doctor@clinic.example")
    support = report(server, "support", "domain:example.org")
    assert ["doctor@clinic" in f["detail"] for f in support["filters"]] == [True, True]
    monitoring = report(server, "monitoring", "read")
    assert {f["what"] for f in monitoring["filters"]} == {"discarded", "refused"}
    assert "clinic" not in json.dumps(monitoring)
