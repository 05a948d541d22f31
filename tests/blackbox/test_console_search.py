"""How users and staff find messages and accounts."""
import json
import pathlib
import re
import time
from urllib.parse import quote

import pytest

from console_users import console, signed_in, tool
from lib.guard_site import DOMAIN, HAS_SIEVE, OTHER_CUSTOMER, Site
from lib.mails import simple_mail
from lib.traces import deliver, mails, program
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only

JARGON = re.compile(r"expunge|\bMTA\b|LMTP|\bUID\b|partition|relay|tidemark|queue", re.I)


@pytest.fixture(scope="module")
def site():
    site = Site()
    yield site
    site.close()


def test_names_and_words_in_any_order(site):
    user = site.user(messages=1)
    deliver(site.server, user.name, simple_mail(
        "Invoice for October", sender="=?utf-8?q?J=C3=BCrgen_Wei=C3=9F?= <jw@mill.example>"))
    own = console(site).login(user.name)
    for words, total in (("JÜRGEN", 1), ("october  weiss invoice", 1), ("invoice november", 0),
                         ('"Weiß, Jürgen" <jw@mill.example>', 1), ("inbox", 2), ("<>", 0)):
        assert own.get("/me/trace?search=" + quote(words))["total"] == total, words
    for option in ("--search", "invoice weiß"), ("--subject", "oct inv"), ("--address", "weiß jü"):
        assert [m["from_name"] for m in mails(site.server, user.name, *option)] == ["Jürgen Weiß"]


def test_a_restored_message_ends_with_its_restoration(site):
    """The history joins the two flag changes, so that they span the restoration."""
    user = site.user(messages=2)
    user.put("/keep-deleted", {"days": 14})
    own = console(site).login(user.name)
    with program(site.server, user.name, "Phone") as c:
        for command in "SELECT INBOX", "UID STORE 1 +FLAGS (\\Deleted)", "EXPUNGE":
            c.okay(command)
        lost, = [m for m in own.get("/me/trace")["mails"] if m["restore"]]
        began = lost["steps"][-1]["when"]
        wait_until(lambda: time.time() > began + 1.1)
        assert own.call("POST", "/me/restore", lost["restore"]) == {"folder": "INBOX"}
        c.okay("UID STORE 2 +FLAGS (\\Deleted)")
    query = "/trace?message_id=" + lost["message_id"]
    for trace in user.get(query), user.get(query + "&complete=true"), own.get("/me" + query):
        steps = trace["mails"][0]["steps"]
        assert [s["text"].split()[0] for s in steps] == ["arrived", "marked", "deleted", "restored"]
    assert steps[-1]["by"] == "you, on this page"


def test_the_owner_sees_no_jargon_and_nothing_of_others(site):
    user, guest = site.user(messages=1), site.user()
    guest.imap("CREATE Private", "SELECT " + user.share_inbox(guest, "lrte"), "MOVE 1 Private")
    deliver(site.server, user.name, b"Received: by mx id 4XyZ\r\n" + simple_mail())
    user.imap("SELECT INBOX", "STORE 1 +FLAGS (\\Deleted)", "EXPUNGE")
    own = console(site).login(user.name)
    text, of_staff = json.dumps(own.get("/me/trace")), json.dumps(user.get("/trace"))
    assert not JARGON.search(text) and '"by": "%s"' % guest.name in text
    for private in "4XyZ", "Private", "tidemark undelete":
        assert private in of_staff and private not in text
    for page in "/me/trace?complete=true", guest.page + "/trace", user.page + "/trace":
        assert own.status("GET", page) == 403


@pytest.mark.skipif(not HAS_SIEVE, reason="needs Sieve")
def test_the_owner_sees_no_details_of_global_scripts(site):
    user, script = site.user(), pathlib.Path(site.server.path("rules.sieve"))
    script.write_text('require ["copy", "fileinto"]; redirect :copy "archive@outside.example"; '
                      'fileinto "Trash";')
    original = pathlib.Path(site.server.config).read_text()
    site.reload(original.replace("\nsieve: {", '\nsieve: {before: "%s", ' % script))
    site.deliver(user)
    site.reload(original)
    text = json.dumps(console(site).login(user.name).get("/me/trace"))
    assert "filed into Trash by the server's filter" in text
    for private in "archive@", "rules.sieve":
        assert private in json.dumps(user.get("/trace")) and private not in text


def test_an_account_is_found_by_its_alias(site):
    def found(client):
        rows, page = [], {"next": ""}
        while "next" in page:
            page = client.get("/accounts?by_alias=true&search=SALE&limit=1&after=" + page["next"])
            rows += [(a["name"], a.get("alias")) for a in page["accounts"]]
        return rows

    amy, named, zoe, sales = (n + "@" + DOMAIN for n in ("amy", "salem", "zoe", "sales"))
    for name in amy, named, zoe:
        site.admin.add(name, "pw")
    reused = site.user()
    for alias, targets in ((sales, [amy, named, reused.name, OTHER_CUSTOMER, "x@outside.example"]),
                           ("sales@other.example", [zoe])):
        site.admin.checked("POST", "/aliases", {"name": alias, "targets": targets})
    reused.recreate()
    assert found(signed_in(site, "support")) == [
        (amy, sales), (OTHER_CUSTOMER, sales), (named, None), (zoe, "sales@other.example")]
    assert found(signed_in(site, "domain-admin")) == [(amy, sales), (named, None)]
    assert amy in tool(site, "account", "list", "--search", sales, "--by-alias").stdout
    assert site.admin.checked("GET", "/accounts?search=" + sales)["accounts"] == []
