"""Securing an account, the creators of credentials, and the audit log (docs/security.md)."""
import json
import os
import pty
import subprocess
import time
import uuid

import pytest

from guard_admin import SECOND_FACTOR
from lib import imapc
from lib.consolec import Console
from lib.guard_site import BLOCK, DOMAIN, HAS_SIEVE, OTHER_CUSTOMER, Site
from lib.server import ROOT, Server
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only


@pytest.fixture(scope="module")
def site():
    site = Site()
    yield site
    site.close()


@pytest.fixture(scope="module")
def desk(site):
    site.admin.add("desk@hoster.example", "pw")
    site.admin.checked("PUT", "/accounts/desk@hoster.example/role", {"role": "support"})
    return console(site).login("desk@hoster.example")


def console(site):
    return Console(site.server.ports["console"])


def with_token(site, token):
    return Console(site.server.ports["console"], Authorization="Bearer " + token)


def tool(site, name, *arguments, **options):
    return subprocess.run([os.path.join(ROOT, "ops", name), *arguments, "--admin",
                           "%s:%d" % site.address("admin")],
                          stdout=subprocess.PIPE, text=True, check=True, **options).stdout


def logs_in(site, user, password):
    with imapc.Client(*site.address("imap")) as c:
        return c.cmd("LOGIN %s %s" % (user.name, password)).status == "OK"


def jmap_status(site, token):
    client = Console(site.server.ports["jmap"], Authorization="Bearer " + token)
    return client.send("GET", "/.well-known/jmap")[0]


def secure(site, user):
    return site.admin.checked("POST", user.page + "/secure", {})


def entries(client, path, query=""):
    found, page = [], {"next": ""}
    while "next" in page:
        page = client.get("%s/audit?after=%s&%s" % (path, page["next"], query))
        found += page["entries"]
    return found


def texts(client, path="", query=""):
    return [entry["text"] for entry in reversed(entries(client, path, query))]


# ---- securing an account

def test_every_credential_and_session_ends(site, desk):
    user, old, new = site.user(), uuid.uuid4().hex, uuid.uuid4().hex
    app = site.admin.checked("POST", user.page + "/app-passwords", {"name": "x"})["password"]
    site.users.tokens[old] = {"email": user.name, "username": user.name, "iat": int(time.time())}
    browser, session = console(site).login(user.name), imapc.Client(*site.address("imap"))
    site.keep(session).login(user.name, app)
    assert jmap_status(site, old) != 401

    answer = desk.call("POST", user.page + "/secure", {})
    assert session.read_response().name == "BYE" and not browser.is_signed_in()
    assert not logs_in(site, user, "pw") and not logs_in(site, user, app)
    wait_until(lambda: jmap_status(site, old) == 401)
    site.users.tokens[new] = {**site.users.tokens[old], "iat": int(time.time()) + 1}
    assert logs_in(site, user, answer["password"]) and jmap_status(site, new) != 401
    assert ["OAuth" in warning for warning in answer["warnings"]].count(True) == 1
    assert answer["password"] not in json.dumps(user.get("/audit")) + "".join(site.server.logs)


def test_an_unknown_access_token_gets_401(site):
    assert jmap_status(site, "unknown") == 401


def test_an_external_password_is_not_claimed_to_be_changed_and_leaves_the_cache(site):
    user = site.user()
    user.put("", {"password": None})
    site.users.passwords[user.name] = "stolen"
    assert logs_in(site, user, "stolen")
    site.users.passwords[user.name] = "fresh"
    answer = secure(site, user)
    assert not answer["password_changed"] and "password" not in answer
    assert "No password was changed" in answer["warnings"][0]
    assert "password" not in user.get("/audit")["entries"][0]["text"]
    assert not logs_in(site, user, "stolen") and logs_in(site, user, "fresh")
    assert console(site).login(user.name, "fresh").status(
        "POST", "/me/secure", {"old_password": "fresh", "password": "local"}) == 403


def test_owners_need_their_password_and_keep_only_their_own_browser(site, desk):
    user = site.user()
    app = site.admin.checked("POST", user.page + "/app-passwords", {"name": "x"})["password"]
    own = console(site).login(user.name)
    copied = own.copy()
    for client, password in (own, "wrong"), (own, app), (console(site).login(user.name, app), "pw"):
        assert client.status("POST", "/me/secure", {"old_password": password}) == 403
    assert desk.status("POST", "/accounts/desk@hoster.example/secure", {}) == 403
    for body in {"password": ""}, {"password": None}, {"hash": "{PLAIN}x"}:
        assert desk.status("POST", user.page + "/secure", body) == 400
    own.call("POST", "/me/secure", {"old_password": "pw", "password": "chosen"})
    assert own.is_signed_in() and not copied.is_signed_in() and logs_in(site, user, "chosen")
    assert texts(own, "/me")[-1] == user.name + " secured their account, and reset its password."


@pytest.mark.skipif(not HAS_SIEVE, reason="the Sieve worker is not built")
def test_what_the_intruder_left_is_shown_and_removed(site):
    user, guest = site.user(), site.user()
    user.activate('fileinto "a\\";"; ' * 60 + '# redirect "comment@x.example";\r\n'
                  'vacation text:\r\n" redirect\r\n.\r\n; /* " */ ReDirect/**/"spy@x.example";'
                  'notify :message "m" "mailto:\x1bspy@x.example";')
    user.imap("CREATE Work", *("SETACL %s %s lr" % (box, guest.name) for box in ("INBOX", "Work")))
    user.put("/forwarding", {"to": ["drop@x.example"]})
    user.put("/vacation", {"isEnabled": True, "textBody": "Write to my new address"})
    site.admin.checked("POST", guest.page + "/rename", {"name": "new-" + guest.name})

    shown = tool(site, "account", "secure", user.name, "--ask-password", input="pw\n")
    for text in ("Forwarding to drop@x.example", 'Active filter "mine"', "and 11 more",
                 "forwards mail to spy@x.example", "notification to mailto:?spy@x.example",
                 "A vacation reply", "Shared with new-%s: INBOX, Work" % guest.name):
        assert text in shown
    assert "comment@" not in shown
    left = json.loads(tool(site, "account", "review", user.name, "--stop-forwarding", "--json",
                           "--stop-filters", "--stop-vacation", "--unshare", guest.name))
    assert [script["active"] for script in left.pop("filters")] == [False]
    assert left.pop("paused") == ["filters"]
    assert not any(left.values()) and not guest.imap('LIST "" "Other Users/*"').all("LIST")
    console(site).login(user.name).call("DELETE", "/me/filters/mine")
    assert user.get()["scripts"] == []
    user.put("/second-factor", SECOND_FACTOR)
    assert secure(site, user)["review"]["second_factor"] == user.get()["second_factor"]["created"]


def test_hidden_copies_and_automatic_deletion_are_shown_and_stopped(site):
    user = site.user()
    jmap, keep = user.jmap, "/shared/vendor/tidemark/keep"
    jmap.update("Identity", jmap.identity, name="Eva", bcc=[{"email": "spy@x.example"}])
    second = jmap.create("Identity", email=jmap.address, replyTo=[{"email": "re@x.example"}])["id"]
    state = jmap.call("Identity/get")["state"]
    user.imap("CREATE a/b", *('SETMETADATA %s (%s "%d")' % (folder, keep, days)
                              for folder, days in (("INBOX", 1), ("Trash", 0), ("a/b", 9))))
    shown = tool(site, "account", "review", user.name)
    for text in ("copies go to spy@x.example", "replies go to re@x.example", "INBOX after 1 day,",
                 "a/b after 9 days"):
        assert text in shown
    own = console(site).login(user.name)
    for path, status in (("identity-addresses/" + second, 204), ("retention/INBOX", 204),
                         ("identity-addresses/x", 404), ("retention/x", 404), ("retention/", 404)):
        assert own.status("DELETE", "/me/" + path) == status, path
    assert "has no forwarding" in tool(site, "account", "review", user.name, "--clear-identity",
                                       jmap.identity, "--stop-deleting", "a/b")
    assert [(i["name"], i["bcc"], i["replyTo"], i["mayDelete"])
            for i in jmap.call("Identity/get")["list"]] == [
        ("Eva", None, None, False), ("", None, None, True)]
    assert jmap.call("Identity/changes", sinceState=state)["updated"] == [second, jmap.identity]


def test_an_item_with_dot_segments_can_be_named_in_the_query(site):
    user = site.user()
    site.admin.checked("POST", user.page + "/app-passwords", {"name": ".."})
    site.admin.checked("DELETE", user.page + "/app-passwords/?item=..")
    assert user.get("/app-passwords") == {"app_passwords": []}


@pytest.mark.slow
def test_a_review_that_cannot_read_the_shares_says_so(site):
    user, groups = site.user(), ["%064d" % i for i in range(100)]
    user.put("/groups", {"groups": groups})
    user.imap("CREATE a", *("SETACL a $%s lr" % group for group in groups),
              *("CREATE a/%d" % i for i in range(950)))
    shown = tool(site, "account", "secure", user.name)
    assert "New password" in shown and "Could not read: shares." in shown and "has no" not in shown
    with pytest.raises(subprocess.CalledProcessError):
        tool(site, "account", "review", user.name)


def test_an_access_token_without_a_time_of_issue_causes_a_warning_and_ends_with_a_block(site):
    user, token = site.user(), uuid.uuid4().hex
    site.users.tokens[token] = {"email": user.name, "username": user.name}
    assert "without a time of issue stay valid" in tool(site, "account", "secure", user.name)
    assert jmap_status(site, token) < 400
    user.put("/access", BLOCK)
    wait_until(lambda: jmap_status(site, token) in (401, 403))


# ---- credentials

def test_an_application_password_shows_only_its_own_accounts_subjects(site):
    user = site.user(messages=1)
    user.put("/role", {"role": "support"})
    app = site.admin.checked("POST", user.page + "/app-passwords", {"name": "x"})["password"]
    own = console(site).login(user.name, app)
    assert own.get("/me/trace")["mails"][0]["subject"]
    assert own.status("GET", "/accounts/%s/trace" % OTHER_CUSTOMER) == 403


def test_the_list_of_tokens_shows_their_creators_on_a_terminal(site):
    site.admin.checked("POST", "/tokens", {"name": "a", "rights": "read"})
    ours, theirs = pty.openpty()
    with open(ours) as screen, open(theirs, "w") as terminal:
        subprocess.run([os.path.join(ROOT, "ops", "token"), "list", "--admin",
                        "%s:%d" % site.address("admin")], stdout=terminal, check=True)
        assert "created by the server's operator, last used never" in screen.readline()


def test_each_credential_has_its_creator_and_last_use(site, desk):
    user = site.user()
    made = site.admin.checked("POST", "/tokens", {"name": "shop", "rights": "all"})
    assert (made["created_by"], made["last_used"]) == ("the server's operator", None)
    app = with_token(site, made["token"]).call("POST", user.page + "/app-passwords", {"name": "x"})
    wait_until(lambda: site.admin.checked("GET", "/tokens?search=shop")["tokens"][0]["last_used"])
    desk.call("PUT", user.page, {"password": "new"})
    assert logs_in(site, user, app["password"])
    wait_until(lambda: user.get()["app_passwords"][0]["last_used"])
    shown = tool(site, "account", "show", user.name)
    assert "by desk@hoster.example, last used never" in shown and "by the token shop" in shown
    own = console(site).login(user.name, "new")
    wait_until(lambda: own.get("/me")["password_last_used"])
    assert own.get("/me")["password_set_by"] == "desk@hoster.example"


def test_support_has_no_way_to_an_application_password(site, desk):
    user, app = site.user(), {"name": "x", "hash": "{PLAIN}secret"}
    assert desk.status("POST", user.page + "/app-passwords", app) == 403
    assert desk.status("POST", user.page + "/import", {}) == 403
    body = {"password": "pw", "app_passwords": [app]}
    assert desk.status("PUT", user.page, body) == 400
    assert desk.status("POST", "/accounts", {"name": "side@" + DOMAIN, **body}) == 400


# ---- the audit log

def test_each_role_reads_its_part_of_the_log(site, desk):
    user, panel = site.user(), with_token(site, site.tokens["domain"])
    desk.get(user.page + "/trace")
    desk.call("PUT", user.page, {"password": "pw"})
    assert desk.status("PUT", user.page + "/quota", {"storage": "much"}) == 400
    panel.call("PUT", user.page + "/access", BLOCK)
    panel.call("PUT", user.page + "/access", {"blocked": None})
    own = console(site).login(user.name)
    own.get("/me/trace")
    expected = [text % user.name for text in (
        "The server's operator created the account %s.",
        "desk@hoster.example (support) viewed the subjects and senders of the messages of %s.",
        "desk@hoster.example (support) reset the password of %s.",
        'The token domain blocked %s with the reason "Unpaid".', "The token domain unblocked %s.")]
    assert texts(own, "/me", "limit=2") == texts(desk, user.page) == expected
    assert not any(entry["address"] for entry in entries(own, "/me"))

    panel.call("POST", "/aliases", {"name": "sales@" + DOMAIN, "targets": [user.name]})
    expected.append("The token domain created the alias sales@example.org for %s." % user.name)
    desk.call("POST", "/accounts/%s/kick" % OTHER_CUSTOMER)
    assert texts(panel, query="limit=4") == texts(panel) and texts(panel)[-6:] == expected
    alias, kick = tool(site, "audit", "--limit", "2").splitlines()
    assert expected[-1] in alias and OTHER_CUSTOMER + ".  (from 127.0.0.1)" in kick
    for client, path in ((own, "/audit"), (own, "/accounts/%s/audit" % OTHER_CUSTOMER),
                         (desk, "/audit"), (panel, "/audit?domain=other.example"),
                         (with_token(site, site.tokens["read"]), "/audit")):
        assert client.status("GET", path) == 403, path
    assert panel.status("GET", "/audit?after=x") == 400


def test_every_change_in_the_tables_has_a_sentence():
    for table in "admin/routes/api.c", "console/console_routes.c":
        with open(os.path.join(ROOT, "server", table)) as f:
            rows = f.read().split('\n\t{ "')
        assert [row.partition("\n")[0] for row in rows
                if row.startswith(("POST", "PUT", "DELETE")) and ".audit" not in row] == []


@pytest.mark.skipif(not HAS_SIEVE, reason="the Sieve worker is not built")
def test_a_flood_is_bounded_and_hides_no_reset(site, desk):
    user, operator = site.user(), with_token(site, site.tokens["all"])
    desk.call("PUT", user.page, {"password": "pw"})
    for i in range(210):
        user.put("/forwarding", {"to": ["drop%d@x.example" % i]})
        user.put("/quota", {"messages": 5})
    resets, everything = entries(operator, user.page, "resets=true"), entries(operator, user.page)
    assert len(resets) <= 200 and 150 <= len(everything) - len(resets) <= 200
    assert sum(entry["count"] for entry in resets) == 211
    assert resets[-1]["by"] == "desk@hoster.example" and "summarizes 99" in resets[-2]["text"]
    assert [e for e in entries(operator, "") if e["account"] == user.name] == everything


def test_entries_follow_a_rename_and_do_not_reach_the_next_owner_of_a_name(site):
    operator = with_token(site, site.tokens["all"])

    def new_customer(name):
        operator.call("POST", "/domains", {"name": "sold.example"})
        made = operator.call("POST", "/tokens", {"name": name, "rights": "domain:sold.example"})
        return with_token(site, made["token"])

    first = new_customer("first")
    for name in "moves", "vanishes":
        first.call("POST", "/accounts", {"name": name + "@sold.example", "password": "pw"})
    first.call("POST", "/aliases", {"name": "vanishes2@sold.example", "targets": ["a@x.example"]})
    operator.call("POST", "/accounts/moves@sold.example/rename", {"name": "moved@" + DOMAIN})
    operator.call("DELETE", "/former-names/moves@sold.example")
    assert len(texts(operator, "/accounts/moved@" + DOMAIN)) == 3
    assert texts(with_token(site, site.tokens["domain"]), "/accounts/moved@" + DOMAIN) == []
    first.call("DELETE", "/accounts/vanishes@sold.example")
    assert texts(first)[-1] == "The token first deleted the account v…@sold.example."
    first.call("POST", "/accounts", {"name": "vanishes@sold.example", "password": "pw"})
    assert len(texts(first, "/accounts/vanishes@sold.example")) == 1

    operator.call("DELETE", "/domains/sold.example")
    wait_until(lambda: operator.status("GET", "/domains/sold.example") == 404)
    assert texts(new_customer("second")) == ["The token all added the domain sold.example."]
    wait_until(lambda: "The token all deleted the domain sold.example." in texts(operator))
    assert "vanishes" not in str(texts(operator))


def test_nothing_is_stored_before_the_upgrade_is_finalized():
    server = Server(env={"TIDEMARK_PROTOCOL": "9"}, extra="partitions: 1\n")
    try:
        server.start()
        admin = server.admin
        admin.add("joe", "pw")
        admin.checked("POST", "/accounts/joe/app-passwords", {"name": "x"})
        admin.checked("GET", "/accounts/joe/trace")
        status, refusal, _ = admin.request("POST", "/accounts/joe/secure", {})
        assert status == 409 and b"instead, change the password" in refusal
        assert admin.request("GET", "/audit")[0] == 409
        assert server.stop() == 0
        del server.env["TIDEMARK_PROTOCOL"]
        server.start()
        joe = admin.checked("GET", "/accounts/joe")
        assert joe["password_set_by"] is joe["app_passwords"][0]["created_by"] is None
        admin.checked("POST", "/accounts/joe/secure", {})
        server.kill()
        server.start()
        assert [entry["kind"] for entry in admin.checked("GET", "/audit")["entries"]] == ["reset"]
    finally:
        server.stop()
        server.remove()
