"""Accounts and application passwords that may only send, or not send. test_guards.py has the
logins of each protocol."""
import json
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from lib import imapc
from lib.consolec import Console
from lib.guard_site import DOMAIN, MASTER, NO_SEND, SEND_ONLY, Site
from lib.jmap_sender import Sender
from lib.managesievec import Sieve, needs_worker
from lib.mtac import tidemark
from lib.server import Admin, Server, with_hooks
from sieve_scripts import Scripts
from tidemark.machine import data_says

pytestmark = pytest.mark.tidemark_only


def account_command(site: Site, *words: str) -> Any:
    done = tidemark("account", *words, "--admin", "%s:%d" % site.address("admin"), "--json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def sends(site: Site, name: str, password: str = "pw") -> bool:
    sender = Sender(site.server, name, password)
    site.keep(sender.http)
    site.relay.reset()
    result = sender.call("EmailSubmission/set", create={"k": {
        "identityId": sender.identity, "emailId": sender.draft()}})
    if result.get("notCreated"):
        assert result["notCreated"]["k"]["type"] == "forbiddenToSend" and site.relay.take() == []
    return bool(result.get("created"))


def test_jmap_submissions_follow_every_scope(site: Site) -> None:
    user, other = site.user(), site.user()
    made = account_command(site, "app-password", user.name, "--new", "backup", "--scope", "no-send")
    assert [app["scope"] for app in user.get()["app_passwords"]] == ["no-send"]
    for _ in "checked", "cached":
        assert not sends(site, user.name, made["password"])
    assert sends(site, user.name)
    with site.restricted(MASTER, NO_SEND):
        assert not sends(site, other.name + "*" + MASTER)
    user = site.user()
    account_command(site, "scope", user.name, "no-send")
    assert account_command(site, "scope", user.name)["scope"] == "no-send"
    assert not sends(site, user.name) and not sends(site, user.name + "*" + MASTER)


@needs_worker
@pytest.mark.parametrize("limited", ["password", "account"])
def test_a_login_that_may_not_send_sets_up_nothing_that_sends(site: Site, limited: str) -> None:
    user, password, script = site.user(), "pw", b'redirect "spy@x.example";'
    away = {"isEnabled": True, "textBody": "Buy"}
    if limited == "password":
        password = site.admin.checked("POST", user.page + "/app-passwords",
                                      {"name": "backup", **NO_SEND})["password"]
    with closing(Sieve(*site.address("sieve"))) as owner:
        assert owner.login(user.name, "pw").ok
        owner.okay("PUTSCRIPT", b"old", script)
    if limited == "account":
        user.put("/access", NO_SEND)
    with closing(Sieve(*site.address("sieve"))) as sieve:
        assert sieve.login(user.name, password).ok
        assert not sieve.cmd("SETACTIVE", b"old").ok
        sieve.okay("DELETESCRIPT", b"old")
        assert "may not send" in repr(sieve.cmd("PUTSCRIPT", b"new", script))
        sieve.okay("PUTSCRIPT", b"new", b"keep;")
        sieve.okay("SETACTIVE", b"new")
    with imapc.Client(*site.address("imap")) as c:
        c.login(user.name, password)
        for entry in "sieve/script/1", "jmap/away":
            assert c.cmd('SETMETADATA "" (/private/vendor/tidemark/%s "notify")'
                         % entry).code == "NOPERM"
    scripts = Scripts(site.server, SimpleNamespace(name=user.name, password=password))
    sender = Sender(site.server, user.name, password)
    site.keep(scripts.http)
    site.keep(sender.http)
    assert scripts.refused("SieveScript/set", create={
        "a": {"name": "a", "blobId": scripts.blob(script)}}) == "forbidden"
    assert sender.call("VacationResponse/set", update={
        "singleton": away})["notUpdated"]["singleton"]["type"] == "forbidden"
    own = Console(site.server.ports["console"]).login(user.name, password)
    assert own.status("PUT", "/me/vacation", away) == 403
    assert own.status("PUT", "/me/forwarding", {"to": ["spy@x.example"]}) == 403
    for setting in "forwarding", "filters", "vacation":
        assert own.status("DELETE", "/me/pauses/" + setting) == 403
    assert site.deliver(user) == 250 and site.relay.take() == []
    user.put("/vacation", away)
    own.call("PUT", "/me/vacation", {"isEnabled": False})


def test_users_limit_their_own_passwords_and_support_sees_the_cause(site: Site) -> None:
    user = site.user()
    c = Console(site.server.ports["console"]).login(user.name)
    made = c.call("POST", "/me/app-passwords", {"name": "printer", "password": "pw", **SEND_ONLY})
    assert Console(c.port).try_login(user.name, made["password"]) == 403
    assert [f["what"] for f in user.get()["failures"]] == ["scope"]


def test_a_domain_token_changes_only_its_own_scope(site: Site, tmp_path: Path) -> None:
    (tmp_path / "token").write_text(site.tokens["domain"])
    token = Admin(*site.address("admin"), tmp_path / "token")
    name = "printer@" + DOMAIN
    page = "/accounts/%s/access" % name
    token.checked("POST", "/accounts", {"name": name, "password": "pw", **SEND_ONLY})
    assert [a["scope"] for a in site.admin.list() if a["name"] == name] == ["send-only"]
    for scope in "no-send", "all":
        token.checked("PUT", page, {"scope": scope})
    site.admin.checked("PUT", page, NO_SEND)
    token.checked("PUT", page, NO_SEND)
    assert token.request("PUT", page, {"scope": "all"})[0] == 403


@pytest.mark.parametrize("scope", ["send", "", None, 1])
def test_an_unknown_scope_is_refused(site: Site, scope: Any) -> None:
    for method, page, body in scope_requests("/accounts/" + MASTER):
        assert site.admin.request(method, page, {**body, "scope": scope})[0] == 400


def scope_requests(page: str) -> list[tuple[str, str, dict[str, Any]]]:
    return [("PUT", page + "/access", {"blocked": None}),
            ("POST", page + "/app-passwords", {"name": "printer"}),
            ("POST", "/accounts", {"name": "new", "password": "pw"})]


@pytest.fixture
def unfinalized() -> Iterator[Server]:
    if not with_hooks():
        pytest.skip("needs TIDEMARK_PROTOCOL")
    s = Server(env={"TIDEMARK_PROTOCOL": "10"}, extra="partitions: 1\n")
    s.start()
    yield s
    s.stop()
    s.remove()


def test_no_older_release_meets_a_scope(unfinalized: Server) -> None:
    s = unfinalized
    s.admin.add("joe", "pw")
    for method, page, body in scope_requests("/accounts/joe"):
        assert s.admin.request(method, page, {**body, **NO_SEND})[0] == 409
    assert s.stop() == 0
    del s.env["TIDEMARK_PROTOCOL"]
    s.start()
    assert data_says(s.data, "protocol") != "11"
    s.admin.checked("PUT", "/accounts/joe/access", NO_SEND)
    assert data_says(s.data, "protocol") == "11"
