"""What securing and a block pause, the second factor while securing, and messages to the owner
(docs/security.md)."""
import email
import json
import re
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from console_users import console, signed_in, tool
from guard_admin import SECOND_FACTOR
from lib import imapc
from lib.authenticator import enroll
from lib.guard_site import BLOCK, DOMAIN, HAS_SIEVE, Site, User
from lib.server import Server
from lib.waiting import let_time_pass, wait_until
from tidemark.configuration import BEGIN
from tidemark.machine import data_says

pytestmark = pytest.mark.tidemark_only
needs_sieve = pytest.mark.skipif(not HAS_SIEVE, reason="the Sieve worker is not built")

SPY, FAR, VISITOR = "spy@x.example", "far@x.example", "visitor@example.com"


@pytest.fixture(scope="module")
def site() -> Iterator[Site]:
    site = Site()
    configure(site, "auth", "notify-owner: true")
    yield site
    site.close()


def configure(site: Site, section: str, option: str) -> None:
    with open(site.server.config) as f:
        text = re.sub(option.split()[0] + r" \w+, ", "", f.read())
    site.reload(text.replace("\n%s: {" % section, "\n%s: {%s, " % (section, option)))


def secure(user: User) -> Any:
    return user.site.admin.checked("POST", user.page + "/secure", {"password": "pw"})


def recipients(user: User) -> list[str]:
    """Delivers a message, and returns to whom the account has sent mail."""
    assert user.site.deliver(user) == 250
    return sorted(to for mail in user.site.relay.take() for to in mail.recipients)


def delivered(user: User, folder: str = "INBOX") -> int:
    return len(user.imap("SELECT " + folder, "SEARCH NOT FROM Postmaster").search())


def leave_traces(user: User, script: str) -> None:
    user.activate(script)
    user.put("/forwarding", {"to": [FAR], "keep_copy": False})
    user.put("/vacation", {"isEnabled": True, "textBody": "Away"})


# ---- pauses

@pytest.mark.parametrize("setting, body", [("forwarding", {"to": [SPY]}),
                                           ("vacation", {"isEnabled": True})])
def test_a_request_that_is_under_way_does_not_end_the_pause(site: Site, setting: str,
                                                            body: dict[str, Any]) -> None:
    def repeat(intruder: Any, statuses: list[int]) -> None:
        end = time.monotonic() + 60
        while 401 not in statuses and time.monotonic() < end:
            text = {"textBody": str(len(statuses))} if setting == "vacation" else {}
            statuses.append(intruder.status("PUT", "/me/" + setting, {**body, **text}))

    for _ in range(10):
        user = site.user()
        intruder = console(site).login(user.name)
        statuses: list[int] = []
        with ThreadPoolExecutor(6) as pool:
            repeating = [pool.submit(repeat, intruder.copy(), statuses) for _ in range(6)]
            wait_until(lambda: sum(status < 300 for status in statuses) >= 6)
            secure(user)
            for one in repeating:
                one.result()
        assert user.get()["paused"] == [setting]


@needs_sieve
def test_each_setting_is_paused_until_it_is_confirmed(site: Site) -> None:
    user, start = site.user(), int(time.time())
    leave_traces(user, 'ReDirect "%s"; notify "mailto:n@x.example"; discard;' % SPY)
    review = secure(user)["review"]
    assert review["paused"] == user.get()["paused"] == ["forwarding", "filters", "vacation"]
    assert start <= min(review["forwarding_changed"], review["vacation_changed"],
                        review["filters"][0]["changed"])
    assert recipients(user) == [] and delivered(user) == 1
    assert SPY + ": sending by filters is paused" in json.dumps(user.get("/trace"))

    user.activate('redirect "%s"; # edited' % SPY)
    app = site.admin.checked("POST", user.page + "/app-passwords", {"name": "x"})["password"]
    assert console(site).login(user.name, app).status("DELETE", "/me/pauses/filters") == 403
    own = console(site).login(user.name)
    assert own.status("DELETE", "/me/pauses/all") == 404
    own.call("DELETE", "/me/pauses/forwarding")
    assert recipients(user) == [FAR] and delivered(user) == 2
    signed_in(site, "support").call("DELETE", user.page + "/pauses/vacation")
    assert recipients(user) == [FAR, VISITOR]
    assert "(paused: --confirm=filters)" in tool(site, "account", "review", user.name).stdout
    assert "paused" not in tool(site, "account", "review", user.name, "--confirm", "filters").stdout
    assert recipients(user) == [FAR, SPY] and delivered(user) == 3 and own.is_signed_in()


@needs_sieve
def test_filing_continues_and_new_settings_are_not_paused(site: Site) -> None:
    user = site.user()
    user.imap("CREATE Work")
    leave_traces(user, 'fileinto "Work"; redirect "%s"; vacation "Write to me";' % SPY)
    secure(user)
    assert recipients(user) == [] and (delivered(user, "Work"), delivered(user)) == (1, 0)
    user.activate('fileinto "Work";')
    user.put("/forwarding", {"to": [FAR]})
    user.put("/vacation", {"isEnabled": False})
    assert user.get()["paused"] == [] and recipients(user) == [FAR]
    assert secure(user)["review"]["paused"] == ["forwarding"]


@needs_sieve
def test_a_rejection_is_paused_and_a_deletion_is_pointed_out(site: Site, tmp_path: Path) -> None:
    user, script = site.user(), tmp_path / "refuse.sieve"
    user.activate('if false { %s discard; } reject "Pay here";' % ('fileinto "a";' * 50))
    answer = secure(user)
    assert answer["review"]["paused"] == ["filters"] and "deletes mail" in str(answer["warnings"])
    assert [each["command"] for each in answer["review"]["filters"][0]["actions"]][:2] == [
        "discard", "reject"]
    assert recipients(user) == [] and delivered(user) == 1
    assert VISITOR + ": sending by filters is paused" in json.dumps(user.get("/trace"))
    script.write_text('require "reject"; reject "No";')
    original = Path(site.server.config).read_text()
    site.reload(original.replace("\nsieve: {", '\nsieve: {before: "%s", ' % script))
    try:
        assert site.deliver(user) == 550
    finally:
        site.reload(original)
    site.admin.checked("DELETE", user.page + "/pauses/filters")
    assert site.deliver(user) == 550


@needs_sieve
@pytest.mark.parametrize("top", ["Other Users", r"Oth\er Users", "${top}"])
def test_filing_into_another_account_is_paused(site: Site, top: str) -> None:
    user, spy = site.user(), site.user()
    spy.share_inbox(user, "li")
    user.activate('require "variables"; set :upperfirst "top" "other Users"; '
                  'fileinto "%s/%s/INBOX";' % (top, spy.name))
    assert secure(user)["review"]["paused"] == ["filters"]
    assert recipients(user) == [] and (delivered(user), delivered(spy)) == (1, 0)
    assert "/INBOX: sending by filters is paused" in json.dumps(user.get("/trace"))
    site.admin.checked("DELETE", user.page + "/pauses/filters")
    assert recipients(user) == [] and (delivered(user), delivered(spy)) == (1, 1)
    user.put("/access", {**BLOCK, "pause_forwarding": True})
    assert recipients(user) == [] and delivered(spy) == 1


@needs_sieve
def test_a_global_archive_continues_and_the_owner_keeps_a_copy(site: Site, tmp_path: Path) -> None:
    user, archive, script = site.user(), site.user(), tmp_path / "archive.sieve"
    script.write_text('require ["fileinto", "copy"]; fileinto :copy %s;'
                      % archive.share_inbox(user, "li"))
    user.activate('redirect "%s";' % SPY)
    secure(user)
    original = Path(site.server.config).read_text()
    site.reload(original.replace("\nsieve: {", '\nsieve: {before: "%s", ' % script))
    try:
        assert recipients(user) == [] and (delivered(user), delivered(archive)) == (1, 1)
    finally:
        site.reload(original)


@needs_sieve
def test_a_block_pauses_only_with_its_flag(site: Site) -> None:
    user = site.user()
    leave_traces(user, 'redirect "%s";' % SPY)
    for body in {"pause_forwarding": True}, {**BLOCK, "pause_forwarding": 1}:
        assert site.admin.request("PUT", user.page + "/access", body)[0] == 400
    assert tool(site, "account", "block", user.name, "Spam", "--pause-forwarding").returncode == 0
    user.put("/access", BLOCK)
    assert recipients(user) == [] and user.get()["pause_forwarding"]
    user.put("/access", {"blocked": None})
    assert delivered(user) == 1
    user.put("/access", BLOCK)
    assert recipients(user) == [FAR, SPY, VISITOR]


def test_a_domain_cannot_end_a_pause_during_the_operators_block(site: Site) -> None:
    user, owner, reply = site.user(), signed_in(site, "domain-admin"), {"textBody": "Back"}
    user.put("/vacation", {"isEnabled": True, "textBody": "Away"})
    secure(user)
    with site.restricted(user.name, BLOCK):
        assert owner.status("PUT", user.page + "/vacation", reply) == 403
        assert user.get()["paused"] == ["vacation"]
    assert owner.status("PUT", user.page + "/vacation", reply) == 200
    assert not user.get().get("paused")


def test_shares_are_paused_in_all_folders(site: Site) -> None:
    user, spy, friend = site.user(messages=1), site.user(), site.user()
    inbox = user.share_inbox(spy, "lra")
    user.share_inbox(friend, "lr")
    user.imap("SETACL INBOX -%s r" % friend.name, "CREATE a", "SETACL a %s lr" % spy.name,
              *("CREATE a/%d" % i for i in range(70)))
    session = site.keep(imapc.Client(*site.address("imap")))
    session.login(spy.name, "pw")
    session.okay("SELECT " + inbox)
    shares = {share["id"]: share for share in secure(user)["review"]["shares"]}
    assert len(shares[spy.name]["paused_folders"]) == 72 and shares[spy.name]["changed"]
    session.send("FETCH 1 BODY[]")
    assert session.read_response().name in ("NO", "BYE")
    assert not spy.imap('LIST "" "Other Users/*"').all("LIST")
    acl = user.imap("GETACL INBOX").one("ACL").raw.decode()
    assert spy.name not in acl and "-" + friend.name in acl

    assert site.admin.request("DELETE", user.page + "/share-pauses/nobody")[0] == 404
    assert "confirmed" not in json.dumps(user.get("/audit"))
    tool(site, "account", "review", user.name, "--confirm-share", friend.name)
    assert friend.imap('LIST "" ' + inbox).all("LIST")
    user.imap("SETACL a %s +l" % spy.name)
    assert len(user.get("/review")["shares"][0]["paused_folders"]) == 71
    site.admin.checked("DELETE", user.page + "/shares/" + spy.name)
    assert [share["id"] for share in user.get("/review")["shares"]] == [friend.name]


def test_signatures_are_shown_and_removed(site: Site) -> None:
    user = site.user()
    user.jmap.update("Identity", user.jmap.identity, textSignature="Our new\nIBAN",
                     htmlSignature="<b>Pay</b>")
    shown = tool(site, "account", "review", user.name).stdout
    assert "A signature of %s, changed" % user.name in shown
    assert "| IBAN" in shown and "| <b>Pay</b>" in shown
    tool(site, "account", "review", user.name, "--clear-signature", user.jmap.identity)
    assert user.jmap.call("Identity/get")["list"][0]["textSignature"] == ""
    assert user.get("/review")["signatures"] == []


def test_nothing_is_paused_before_finalize_and_old_shares_stay() -> None:
    server = Server(env={"TIDEMARK_PROTOCOL": "10", "TIDEMARK_RECENT_SHARE_SECONDS": "1"},
                    extra="partitions: 1\n")

    def share(guest: str) -> None:
        server.admin.add(guest, "pw")
        with imapc.Client(server.host, server.ports["imap"]) as c:
            c.login("joe", "pw")
            c.okay("SETACL INBOX %s lr" % guest)

    def secured() -> tuple[bool, list[str]]:
        answer = server.admin.checked("POST", "/accounts/joe/secure", {"password": "pw"})
        return ("Nothing was paused" in str(answer["warnings"]),
                [share["id"] for share in answer["review"]["shares"] if share["paused_folders"]])

    try:
        server.start()
        server.admin.add("joe", "pw")
        share("unknown")
        assert secured() == (True, [])
        assert server.admin.request("PUT", "/accounts/joe/access",
                                    {**BLOCK, "pause_forwarding": True})[0] == 409
        assert server.stop() == 0
        del server.env["TIDEMARK_PROTOCOL"]
        server.start()
        share("old")
        let_time_pass(2, "the share must become old")
        assert data_says(server.data, "protocol") != "11"
        assert secured() == (False, ["unknown"])
        assert data_says(server.data, "protocol") == "11"
        server.kill()
        server.start()
        assert server.admin.checked("GET", "/accounts/joe/review")["shares"][0]["paused_folders"]
        with imapc.Client(server.host, server.ports["imap"]) as c:
            c.login("joe", "pw")
            assert c.okay("STATUS INBOX (MESSAGES)").one("STATUS").raw.count(b"MESSAGES 0")
    finally:
        server.stop()
        server.remove()


# ---- the second factor

def test_securing_clears_the_lock_and_warns_of_the_factor(site: Site) -> None:
    user = site.user()
    c = console(site).login(user.name)
    app = enroll(c)
    assert [c.try_login(user.name, code=app.wrong_code()) for _ in range(6)][-1] == 429
    assert "has a second factor" in str(secure(user)["warnings"])
    assert c.try_login(user.name) == 401 and c.try_login(user.name, code=app.code(1)) == 200


def test_support_removes_only_a_recent_factor_if_that_is_allowed(site: Site) -> None:
    user, old, staff = site.user(), site.user(), site.user()
    support, body = signed_in(site, "support"), {"password": "new", "remove_second_factor": True}
    staff.put("/role", {"role": "domain-admin"})
    for each in user, old, staff:
        each.put("/second-factor", SECOND_FACTOR)
    assert support.status("POST", user.page + "/secure", body) == 403
    configure(site, "console", "removable-factor-age: 7d")
    assert signed_in(site, "domain-admin").status("POST", user.page + "/secure", body) == 403
    assert support.status("POST", staff.page + "/secure", body) == 403
    assert support.call("POST", user.page + "/secure", body)["review"]["second_factor"] is None
    assert console(site).try_login(user.name, "new") == 200
    assert "removed its second factor" in user.get("/audit")["entries"][0]["text"]
    assert support.status("POST", user.page + "/secure", body) == 409

    configure(site, "console", "removable-factor-age: 1s")
    wait_until(lambda: time.time() > old.get()["second_factor"]["created"] + 2)
    assert support.status("POST", old.page + "/secure", body) == 403
    assert old.get()["password_set_by"] == "the server's operator"
    assert tool(site, "account", "secure", old.name, "--remove-second-factor").returncode == 0
    assert "second_factor" not in old.get()


# ---- messages to the owner

@needs_sieve
def test_the_owner_is_told_despite_filters_and_quota(site: Site) -> None:
    assert "notify-owner: true" in BEGIN
    user = site.user(messages=1)
    user.activate("discard;")
    user.exhaust_quota()
    own = console(site).login(user.name)
    for to in [FAR], [FAR], [FAR, SPY], []:
        own.call("PUT", "/me/forwarding", {"to": to})
    own.call("POST", "/me/app-passwords", {"name": "Zoë's phone", "password": "pw"})
    own.call("PUT", "/me/password", {"old_password": "pw", "password": "own"})
    enroll(console(site).login(user.name, "own"), "own")
    site.admin.checked("DELETE", user.page + "/second-factor")
    user.put("", {"password": "pw"})
    secure(user)
    wait_until(lambda: user.used() >= 8)
    mails = [email.message_from_bytes(items["BODY[]"])
             for _, items in user.imap("SELECT INBOX", "FETCH 2:* BODY.PEEK[]").fetches()]
    assert [mail["Subject"] for mail in mails] == [
        "Your mail is now forwarded", "Your mail is now forwarded",
        "Your account has a new application password", "Your account has a new second factor",
        "Your second factor was removed", "Your password was reset", "Your account was secured"]
    texts = [str(mail.get_payload()) for mail in mails]
    assert SPY in texts[1] and FAR not in texts[1] and "phone" in texts[2]
    assert "postmaster@" + DOMAIN in mails[0]["From"] and not site.relay.take()


def test_the_reason_of_a_block_does_not_silence_the_messages(site: Site) -> None:
    user = site.user(messages=1)
    user.put("/access", {"blocked": "This account is being restored"})
    user.put("", {"password": "pw"})
    wait_until(lambda: user.used() == 2)


def test_an_unused_account_stays_empty_for_its_import(site: Site) -> None:
    user = site.user()
    user.put("", {"password": "pw"})
    assert site.deliver(user) == 250
    site.admin.checked("POST", user.page + "/app-passwords", {"name": "x"})
    wait_until(lambda: user.imap("SELECT INBOX", "SEARCH SUBJECT application").search())
    assert user.used() == 2
