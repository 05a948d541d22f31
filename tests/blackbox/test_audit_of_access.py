"""The audit log shows master logins, and who may send as another domain."""
from pathlib import Path
from typing import Any

import pytest

from lib import imapc
from lib.consolec import Console
from lib.guard_site import DOMAIN, MASTER, Site
from lib.mtac import Sasl, add_alias, add_domain
from lib.server import Admin
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only


def entries(admin: Admin, page: str) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = []
    after = ""
    while True:
        answer = admin.checked("GET", page + after)
        found += answer["entries"]
        if "next" not in answer:
            return found
        after = ("&" if "?" in page else "?") + "after=" + answer["next"]


def domain_log(admin: Admin, domain: str) -> str:
    return "\n".join(e["text"] for e in entries(admin, "/audit?domain=" + domain))


def test_master_logins_are_recorded_and_displace_nothing(site: Site) -> None:
    user = site.user()
    login = user.name + "*" + MASTER
    user.get("/history")
    user.put("", {"password": "pw"})
    before = entries(site.admin, user.page + "/audit")

    def added() -> list[dict[str, Any]]:
        return [e for e in entries(site.admin, user.page + "/audit") if e not in before]

    assert Console(site.server.ports["console"]).try_login(login) == 403
    for _ in range(10):
        with imapc.Client(*site.address("imap")) as c:
            c.login(login, "pw")
    with Sasl(site.server.ports["sasl"]) as smtp:
        assert smtp.plain(login, "pw")[0] == "OK"
        wait_until(lambda: "by smtp" in str(added()))
        assert len(added()) <= 3  # An hour may have begun.
        assert {e["text"] for e in added()} == {
            "%s (master user) logged in to %s by %s." % (MASTER, user.name, service)
            for service in ("imap", "smtp")}
        for host in range(250):
            assert smtp.plain(login, "pw", "192.0.2.%d" % host)[0] == "OK"
    wait_until(lambda: sum(e["count"] for e in added()) >= 252)
    own = Console(site.server.ports["console"]).login(user.name).get("/me/audit")["entries"]
    assert (own[0]["by"], own[0]["address"]) == (MASTER, None)
    assert len(added()) <= 200
    assert all(e in entries(site.admin, user.page + "/audit") for e in before)


def test_a_domain_sees_who_may_send_as_it(site: Site, tmp_path: Path) -> None:
    add_domain(site.admin, "bank.test")
    (tmp_path / "token").write_text(site.admin.checked(
        "POST", "/tokens", {"name": "bank", "rights": "domain:bank.test"})["token"])
    bank = Admin(*site.address("admin"), tmp_path / "token")
    user = site.user()
    user.put("/addresses", {"addresses": ["*@Bank.test", "ceo@bank.test", "info@" + DOMAIN,
                                          "me@outside.example"]})
    user.put("/addresses", {"addresses": ["ceo@bank.test"]})
    log = domain_log(bank, "bank.test")
    assert "operator granted the right to send as *@bank.test to %s." % user.name in log
    assert "operator withdrew the right to send as *@bank.test from %s." % user.name in log
    assert log.count("withdrew") == 1 and "info@" not in log and "outside" not in log
    assert "granted" not in domain_log(site.admin, DOMAIN)

    add_alias(site.admin, "far@bank.test", "friend@outside.example")
    site.admin.delete(user.name)
    site.admin.checked("POST", user.page + "/erase", {})
    wait_until(lambda: user.name not in domain_log(bank, "bank.test"))
    log = domain_log(bank, "bank.test")
    assert "*@bank.test to u…@" + DOMAIN in log and "friend@outside.example" in log
