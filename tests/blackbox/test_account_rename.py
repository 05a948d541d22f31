"""Renaming an account changes only its name. A released name leads nowhere, or to a new account."""
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import imapc
from lib.backups import Place, append, expunge, mails
from lib.guard_site import HAS_SIEVE, MASTER
from lib.imapc import Lit
from lib.jmap_sender import Sender
from lib.jmapc import Jmap
from lib.mails import simple_mail
from lib.server import ROOT
from lib.waiting import wait_until
from named_site import running

pytestmark = pytest.mark.tidemark_only


@pytest.fixture(scope="module")
def site():
    yield from running()


def text_of(result):
    return b"".join(r.raw for r in result.untagged).decode()


def test_clients_find_everything_as_it_was(site):
    def state(name):
        c = site.login(name)
        codes = c.okay("EXAMINE INBOX (CONDSTORE)").codes()
        return ([codes[k] for k in ("UIDVALIDITY", "UIDNEXT", "HIGHESTMODSEQ")],
                c.okay("UID FETCH 1:* (FLAGS MODSEQ EMAILID)").by_uid(),
                session_of(name)["primaryAccounts"],
                site.admin.checked("GET", "/cluster/owner/" + name))

    def session_of(name):
        return site.keep(Jmap(site.server, name, "pw")).session()

    d = site.domain()
    old, = site.add("joe@" + d)
    new = "jim@" + d
    site.send(old)
    before, connected = state(old), site.login(old)
    site.rename(old, new)
    assert connected.read_response().raw.startswith(b"* BYE")
    assert state(new) == state(old) == before
    assert session_of(old)["username"] == new
    assert "user/" + new in text_of(site.login(old).okay("GETQUOTAROOT INBOX"))
    assert site.send(old) == site.send(new) == ([250], [250])
    report = site.admin.checked("GET", "/accounts/" + old)
    assert (report["name"], report["former_names"]) == (new, [old])
    for query in "", "?domain=" + d, "?domain=%s&limit=5" % d, "?search=jim@" + d:
        assert [a["name"] for a in site.admin.checked("GET", "/accounts" + query)["accounts"]
                if a["name"].endswith("@" + d)] == [new], query


def test_the_jmap_identity_keeps_its_id_and_its_signature(site):
    user = site.user()
    before = user.jmap
    before.update("Identity", before.identity, textSignature="Joe")
    site.rename(user.name, "new-" + user.name, release=True)
    after = Sender(site.server, "new-" + user.name)
    site.keep(after.http)
    assert [(i["id"], i["email"], i["textSignature"]) for i in after.call("Identity/get")[
        "list"]] == [(before.identity, "new-" + user.name, "Joe")]
    assert "id" in after.send()
    assert [mail.sender for mail in site.relay.take()] == ["new-" + user.name]


def test_a_released_name_is_free_and_inherits_nothing(site):
    d = site.domain(max_accounts=2)
    old, = site.add("joe@" + d)
    new = "jim@" + d
    site.admin.checked("PUT", "/domains/" + d, {"catch_all": [old]})
    site.send(old)
    site.rename(old, new)
    assert site.status("POST", "/accounts", {"name": old, "password": "pw"}) == 409
    assert site.status("DELETE", "/former-names/" + new) == 409
    site.admin.checked("DELETE", "/former-names/" + old)
    assert site.admin.checked("GET", "/domains/" + d)["catch_all"] == [new]
    assert not site.can_log_in(old)
    for method, path in ("GET", ""), ("DELETE", ""), ("POST", "/kick"), ("GET", "/history"):
        assert site.status(method, "/accounts/" + old + path) == 404
    site.add(old)
    site.send(old)
    site.send(old)
    assert site.count(old, new) == [2, 1]
    assert site.keep(Jmap(site.server, old, "pw")).session()["username"] == old
    site.admin.delete(old)
    site.rename(new, old)
    site.rename(old, new)
    assert site.count(old, new) == [1, 1]
    site.admin.delete(old)
    site.add(old, new)
    assert site.count(old, new) == [0, 0]


def test_guests_see_the_folders_under_the_new_name(site):
    d = site.domain()
    old, guest = site.add("joe@" + d, "ann@" + d)
    new = "jim@" + d
    was, now = ('"Other Users/%s/INBOX"' % name for name in (old, new))
    site.login(old).okay("SETACL INBOX %s lrswia" % guest)
    site.send(old)
    site.login(guest).okay("SUBSCRIBE " + was)
    site.rename(old, new)
    site.login(guest).okay("SELECT " + was)
    site.admin.checked("DELETE", "/former-names/" + old)
    for command in 'LIST "" *', 'LSUB "" *', 'LIST (SUBSCRIBED) "" *', "GETACL " + now:
        listed = text_of(site.login(guest).okay(command))
        assert now in listed and old not in listed, command
    assert now in text_of(site.login(guest).okay(
        "NOTIFY SET STATUS (SUBSCRIBED (MessageNew MessageExpunge))"))
    c = site.login(guest)
    assert c.cmd("SELECT " + was).status == "NO"
    c.okay("APPEND %s " % now, Lit(simple_mail()))
    site.login(guest).okay('APPEND INBOX CATENATE (URL "/Other%%20Users/%s/INBOX/;UID=1")' % new)
    accounts = site.keep(Jmap(site.server, guest, "pw")).session()["accounts"]
    assert {a["name"] for a in accounts.values()} == {guest, new}
    site.add(old)
    site.login(old).okay("SETACL INBOX %s lr" % guest)
    assert ["MESSAGES 0" in text_of(c.okay("STATUS %s (MESSAGES)" % name))
            for name in (was, now)] == [True, False]
    assert all(name in text_of(c.okay('LIST "" *')) for name in (was, now))
    c.okay("UNSUBSCRIBE " + now)
    assert "Other Users" not in text_of(c.okay('LSUB "" *'))


def test_a_renamed_guest_keeps_its_rights(site):
    d = site.domain()
    owner, old = site.add("joe@" + d, "ann@" + d)
    new, shared = "anna@" + d, '"Other Users/%s/INBOX"' % owner
    c = site.login(owner)
    c.okay("SETACL INBOX %s lrw" % old)
    c.okay("SETACL INBOX -%s w" % old)
    site.rename(old, new, release=True)
    site.add(old)
    acl = text_of(c.okay("GETACL INBOX"))
    assert acl.count(new) == 2 and old not in acl
    assert site.admin.checked("GET", "/accounts/" + owner)["folders"][0]["shared_with"][0][
        "who"] == new
    assert site.login(old).cmd("SELECT " + shared).status == "NO"
    c.okay("DELETEACL INBOX " + old)
    site.login(new).okay("SELECT " + shared)
    for identifier in new, "-" + new:
        c.okay("DELETEACL INBOX " + identifier)
    assert new not in text_of(c.okay("GETACL INBOX"))
    assert site.login(new).cmd("SELECT " + shared).status == "NO"


@pytest.mark.skipif(not HAS_SIEVE, reason="built without dovecot-dev")
def test_scripts_use_the_new_names(site):
    owner, user = site.user(), site.user()
    owner.share_inbox(user, "lri")
    user.activate('fileinto "Other Users/new-%s/INBOX"; vacation "Away";' % owner.name)
    for one in owner, user:
        site.rename(one.name, "new-" + one.name, release=True)
    assert site.send("new-" + user.name) == ([250], [250])
    assert site.count("new-" + owner.name, "new-" + user.name) == [1, 0]
    reply, = site.relay.take()
    assert b"new-" + user.name.encode() in reply.data.split(b"From:")[1].splitlines()[0]


def test_an_account_moves_to_another_domain_with_its_share_of_the_limits(site):
    first, second, full = site.domain(), site.domain(), site.domain(max_accounts=1)
    old, _ = site.add("joe@" + first, "ann@" + full)
    token = site.as_domain(first)
    assert site.status("POST", "/accounts/%s/rename" % old, {"name": "joe@" + full}) == 409
    site.rename("ann@" + full, "anna@" + full)
    site.rename(old, "joe@" + second)
    assert [[site.admin.checked("GET", "/domains/" + d)[what] for what in ("accounts", "aliases")]
            for d in (first, second)] == [[0, 1], [1, 0]]
    assert token.request("PUT", "/accounts/" + old, {"password": "mine"})[0] == 403
    assert token.checked("GET", "/accounts")["accounts"] == []
    token.checked("DELETE", "/former-names/" + old)
    assert site.can_log_in("joe@" + second)


def test_renames_do_not_evade_the_limit_of_aliases(site):
    d = site.domain(max_aliases=0)
    old, = site.add("joe@" + d)
    site.rename(old, "jim@" + d)
    assert site.status("POST", "/accounts/%s/rename" % old, {"name": "jack@" + d}) == 409
    site.admin.checked("PUT", "/domains/" + d, {"max_aliases": 0, "max_accounts": 5})
    site.rename("jim@" + d, old, release=True)
    site.rename(old, "jack@" + d)


def test_deleting_a_domain_releases_its_former_names(site):
    first, second = site.domain(), site.domain()
    old, stays = site.add("joe@" + first, "ann@" + first)
    site.rename(old, "joe@" + second)
    site.rename(stays, "anna@" + first)
    site.alias("info@" + first, old)
    site.admin.checked("DELETE", "/domains/" + first)
    wait_until(lambda: site.status("GET", "/domains/" + first) == 404, step=0.1)
    assert site.admin.checked("GET", "/accounts/joe@" + second)["former_names"] == []
    assert site.send(old, stays, "anna@" + first, "info@" + first)[0] == [550] * 4


def test_deleting_a_domain_releases_the_former_names_in_other_domains(site):
    first, second = site.domain(), site.domain()
    old, = site.add("joe@" + first)
    site.rename(old, "joe@" + second)
    site.admin.checked("DELETE", "/domains/" + second)
    wait_until(lambda: site.status("GET", "/domains/" + second) == 404, step=0.1)
    assert site.admin.checked("GET", "/domains/" + first)["aliases"] == 0


@pytest.mark.slow
def test_an_erasure_leaves_no_name_of_a_renamed_account(site):
    first, second = site.domain(), site.domain()
    names = {first: ["qxzjkwvy", "vywkjzxq"], second: ["zqjxvkyw", "wykvxjqz"]}
    for d, (old, new) in names.items():
        site.add("%s@%s" % (old, d))
        site.rename("%s@%s" % (old, d), "%s@%s" % (new, d))
    site.admin.delete("%s@%s" % (names[first][1], first))
    site.admin.checked("DELETE", "/domains/" + second)
    wait_until(lambda: site.status("GET", "/domains/" + second) == 404, step=0.1)
    site.tool("account", "erase", "%s@%s" % (names[second][1], second))
    for name in names[first] + names[second]:
        found = subprocess.run(["grep", "-rla", name, site.server.data], capture_output=True)
        assert found.stdout == b"", name


def test_refusals(site):
    d = site.domain()
    joe, ann = site.add("joe@" + d, "ann@" + d)
    site.admin.checked("POST", "/accounts", {"name": "external@" + d, "password": None})
    for old, new, status in ((joe, ann, 409), (joe, "a b", 400), (joe, "anyone", 400),
                             ("nobody@" + d, "x@" + d, 404), (MASTER, "x@" + d, 409),
                             ("external@" + d, "x@" + d, 409), (joe, joe, 200)):
        assert site.status("POST", "/accounts/%s/rename" % old, {"name": new}) == status, old


@pytest.mark.slow
def test_concurrent_renames_to_one_name_have_one_winner(site):
    d = site.domain()
    names = site.add(*("u%d@%s" % (i, d) for i in range(4)))
    with ThreadPoolExecutor(4) as pool:
        for i in range(20):
            wanted = "wanted%d@%s" % (i, d)
            statuses = list(pool.map(lambda name: site.status(
                "POST", "/accounts/%s/rename" % name, {"name": wanted}), names))
            assert statuses.count(200) <= 1 and set(statuses) <= {200, 409}
            assert site.can_log_in(wanted) == (200 in statuses)
    assert site.admin.checked("GET", "/domains/" + d)["accounts"] == 4


@pytest.fixture
def place():
    p = Place()
    yield p
    assert p.server.stop() == 0
    p.server.remove()


@pytest.mark.slow
def test_backups_from_before_and_after_a_rename(place):
    def as_jim():
        c = imapc.Client(place.server.host, place.server.ports["imap"])
        c.login("jim", "secret")
        return c

    def run_account(*words):
        subprocess.run([os.path.join(ROOT, "ops", "account"), *words, "--admin",
                        "127.0.0.1:%d" % place.server.ports["admin"]], check=True)

    append(place.client(), ["first"])
    place.ops("backup")
    run_account("rename", "joe", "jim", "--release")
    place.server.admin.add("joe", "secret")
    expunge(as_jim())
    place.ops("restore", "jim", "--into")
    assert list(mails(as_jim())[0]) == ["first"]
    append(as_jim(), ["second"])
    place.ops("backup")
    expunge(as_jim(), "2")
    place.ops("undelete", "jim")
    assert sorted(mails(as_jim())[0]) == ["first", "second"]
    assert mails(place.client())[1] == 0
    place.ops("backup")
    place.server.admin.delete("jim")
    run_account("erase", "jim")
    place.ops("restore", "jim", "--into")
    assert sorted(mails(as_jim())[0]) == ["first", "second"]
