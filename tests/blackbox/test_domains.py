"""Domains: limits, adoption, suspension, deletion, lists and usage, on a standalone node."""
import concurrent.futures
import csv
import io
import json
import os
import subprocess
import uuid
from urllib.parse import quote

import pytest

from lib import imapc
from lib.lmtpc import Lmtp
from lib.server import ROOT, Server
from lib.smtp_relay import Relay
from lib.waiting import wait_until
from panel import Panel, Reached, faults, token
from sieve_scripts import Filtered, codes

pytestmark = pytest.mark.tidemark_only

K = 1024


class Hosting(Reached):
    def write_config(self):
        super().write_config()
        with open(self.config) as f:
            text = f.read()
        with open(self.config, "w") as f:
            f.write(text.replace("auth: {", "auth: {administrators: [boss], "))


@pytest.fixture(scope="module")
def s():
    server = Hosting().start()
    server.admin.add("boss", "pw")
    yield server
    assert server.stop() == 0
    server.remove()


class Domain:
    def __init__(self, server, name=None):
        self.server, self.admin = server, server.admin
        self.name = name or uuid.uuid4().hex[:8] + ".test"
        self.page = "/domains/" + quote(self.name)

    def call(self, method, path, body=None):
        status, data, _ = self.admin.request(method, path, body)
        return status, json.loads(data) if data else None

    def settled(self):
        wait_until(lambda: not self.admin.checked("GET", self.page)["busy"])
        return self.admin.checked("GET", self.page)

    def add(self, **settings):
        self.admin.checked("POST", "/domains", {"name": self.name, **settings})
        self.settled()
        return self

    def change(self, method, page, **body):
        self.admin.checked(method, self.page + page, body)
        return self.settled()

    def create(self, local, **settings):
        return self.call("POST", "/accounts",
                         {"name": "%s@%s" % (local, self.name), "password": None, **settings})

    def account(self, local):
        return "/accounts/" + quote("%s@%s" % (local, self.name))

    def quota(self, local):
        return self.admin.checked("GET", self.account(local) + "/quota")["storage"]["limit"]

    def totals(self):
        domain = self.settled()
        return domain["accounts"], domain["allocated"]

    def log_in(self, local):
        c = imapc.Client(self.server.host, self.server.ports["imap"])
        return c, c.cmd("LOGIN %s@%s pw" % (local, self.name))


@pytest.fixture
def d(s):
    return Domain(s)


def test_concurrent_creations_stop_exactly_at_the_limit(d):
    d.add(max_accounts=3)
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(d.create, "abcdefgh"))
    assert sorted(status for status, _ in answers) == [201] * 3 + [409] * 5
    assert {"error": "the domain has reached its limit of 3 accounts"} in [a for _, a in answers]
    first = next(a["name"] for status, a in answers if status == 201)
    assert d.create(first[0]) == (409, {"error": "the account already exists"})
    assert d.call("PUT", d.page, {"max_accounts": 2})[0] == 409
    d.admin.delete(first)
    assert d.create("z")[0] == 201 and d.totals()[0] == 3


def test_the_total_bounds_the_quotas_on_every_path(d):
    d.add(max_storage=10 * K, default_quota=2 * K)
    assert d.create("a")[0] == d.create("b", quota={"storage": 7 * K})[0] == 201
    assert (d.quota("a"), d.totals()) == (2 * K, (2, 9 * K))
    assert d.create("c")[0] == d.create("c", quota={"storage": None})[0] == 409
    for storage, status in (None, 409), (4 * K, 409), (3 * K, 200):
        assert d.call("PUT", d.account("a") + "/quota", {"storage": storage})[0] == status
    with imapc.Client(d.server.host, d.server.ports["imap"]) as c:
        c.login("boss", "pw")
        for limits in "(STORAGE 8)", "(MESSAGE 5)", "()":
            assert c.cmd('SETQUOTA "user/b@%s" %s' % (d.name, limits)).code == "LIMIT"
        c.okay('SETQUOTA "user/b@%s" (STORAGE 1)' % d.name)
    d.admin.checked("DELETE", d.account("a") + "/quota")
    assert (d.quota("a"), d.quota("b"), d.totals()) == (2 * K, K, (2, 3 * K))
    assert d.call("PUT", d.page, {"max_storage": 2 * K})[0] == 409


def test_existing_accounts_are_adopted_if_they_fit(s):
    d, other_spelling = Domain(s, "bücher.test"), Domain(s, "xn--bcher-kva.test")
    assert d.create("a")[0] == other_spelling.create("b", quota={"storage": 5 * K})[0] == 201
    for settings in ({"max_accounts": 1}, {"max_storage": 9 * K},
                     {"max_storage": 6 * K, "default_quota": 2 * K}):
        assert d.call("POST", "/domains", {"name": d.name, **settings})[0] == 409
        assert d.call("GET", d.page)[0] == 404
    d.add(max_storage=7 * K, default_quota=2 * K)
    assert (d.quota("a"), other_spelling.totals()) == (2 * K, (2, 7 * K))
    assert d.call("POST", "/domains", {"name": other_spelling.name.upper()})[0] == 409


def test_an_account_is_created_with_its_settings(d):
    assert d.create("a", quota={"messages": 5}, limits={"commands": 7}, groups=["Staff"],
                    blocked="unpaid", networks=["192.0.2.0/24"], names=".",
                    keep_deleted=3)[0] == 201
    a = d.admin.checked("GET", d.account("a"))
    assert (a["quota"]["messages"]["limit"], a["groups"], a["blocked"], a["networks"]) == (
        5, ["staff"], "unpaid", ["192.0.2.0/24"])
    assert any(folder["deleted_mail"] for folder in a["folders"])
    assert d.admin.checked("GET", d.account("a") + "/limits")["commands"]["limit"] == 7
    assert d.admin.checked("GET", d.account("a") + "/names")["names"] == "."
    assert d.create("b", networks=["nowhere"])[0] == 400
    assert d.call("GET", d.account("b"))[0] == 404


def test_the_schema_of_a_new_account_demands_a_password_or_a_hash(s):
    doc = s.admin.checked("GET", "/openapi.json")
    schema = doc["paths"]["/accounts"]["post"]["requestBody"]["content"]["application/json"]
    assert [not faults(schema["schema"], {"name": "joe", "groups": [], **dict.fromkeys(keys, "x")},
                       doc) for keys in ([], ["password"], ["hash"], ["password", "hash"])
            ] == [False, True, True, False]


def test_a_suspension_ends_sessions_and_stops_logins(d):
    d.add()
    d.create("a", password="pw")
    d.create("b", password="pw", blocked="spam")
    session, _ = d.log_in("a")
    assert d.change("POST", "/suspend")["state"] == "suspended"
    with pytest.raises(imapc.Closed):
        session.okay("SELECT INBOX")
    assert d.log_in("a")[1].code == "CONTACTADMIN"
    assert d.create("c") == (409, {"error": "the domain is suspended"})
    d.change("POST", "/resume")
    assert d.log_in("a")[1].ok and not d.log_in("b")[1].ok


def test_a_suspended_domain_keeps_mail_instead_of_forwarding_it():
    relay = Relay()
    relay.start()
    f = Filtered("keep;", ', relay: "smtp://127.0.0.1:%d"' % relay.port)
    d = Domain(f.server).add()
    ann = "ann@" + d.name
    f.activate(ann, 'redirect "ann@elsewhere.example";')
    d.change("POST", "/suspend")
    assert codes(f.deliver(ann)) == [250] and relay.take() == []
    for mail, code in ("defer", 450), ("reject", 550):
        d.change("POST", "/suspend", mail=mail)
        with Lmtp(f.server.host, f.server.ports["lmtp"]) as m:
            m.lhlo()
            m.okay("MAIL FROM:<sender@example.org>")
            assert m.cmd("RCPT TO:<%s>" % ann).code == code
    d.change("POST", "/resume")
    assert codes(f.deliver(ann, "later")) == [250] and len(relay.take()) == 1
    assert len(f.mails(ann)) == 1
    f.end()
    relay.stop()


def test_a_deletion_removes_only_the_domain(s, d):
    d.add()
    neighbour, mirror = Domain(s, "not" + d.name), Domain(s).add(alias_of=d.name)
    assert d.call("PUT", d.page, {"alias_of": mirror.name})[0] == 409
    for local in "abc":
        assert d.create(local)[0] == neighbour.create(local)[0] == 201
    s.admin.checked("POST", "/tokens", {"name": d.name, "rights": "domain:" + d.name})
    assert d.call("DELETE", d.page)[0] == 202
    wait_until(lambda: d.call("GET", d.page)[0] == 404)
    assert [a["name"] for a in s.admin.list() if a["name"].endswith(d.name)] == [
        "%s@%s" % (local, neighbour.name) for local in "abc"]
    assert d.name not in str(s.admin.checked("GET", "/tokens"))
    assert mirror.settled()["alias_of"] is None
    assert d.add().totals() == (0, 0)


def test_aliases_and_former_names_are_adopted_and_deleted(s, d):
    alias = {"name": "info@" + d.name, "targets": ["ann@elsewhere.example"]}
    left = "left@%s.example" % d.name
    d.create("a")
    s.admin.checked("POST", d.account("a") + "/rename", {"name": left})
    s.admin.checked("POST", "/aliases", alias)
    assert d.add(max_aliases=2).settled()["aliases"] == 2
    assert d.call("POST", "/aliases", {**alias, "name": "more@" + d.name})[0] == 409
    s.admin.checked("DELETE", d.page)
    wait_until(lambda: d.call("GET", d.page)[0] == 404)
    assert d.call("GET", "/aliases/" + alias["name"])[0] == 404
    assert s.admin.checked("GET", "/accounts/" + left)["former_names"] == []


def pages(admin, path, key):
    found, after = [], ""
    while after is not None:
        page = admin.checked("GET", "%s&after=%s" % (path, quote(after)))
        found.append([one["name"] for one in page[key]])
        after = page.get("next")
    return found


@pytest.mark.parametrize("is_added", [False, True])
def test_accounts_are_paged_and_searched(d, is_added):
    if is_added:
        d.add()
    for local in "eve", "ann", "joe", "bob", "anna":
        d.create(local)
    names = ["%s@%s" % (local, d.name) for local in ("ann", "anna", "bob", "eve", "joe")]
    for query in "domain=", "search=@":
        assert pages(d.admin, "/accounts?limit=2&" + query + d.name.upper(), "accounts") == [
            names[:2], names[2:4], names[4:]]
    assert pages(d.admin, "/accounts?search=NN&limit=2&domain=" + d.name, "accounts") == [names[:2]]
    for bad in "limit=0", "limit=1001", "limit=x", "search=%ff", "after=" + "x" * 300:
        assert d.call("GET", "/accounts?" + bad)[0] == 400


def test_domains_are_paged_and_searched(s, d):
    names = [Domain(s, "%s.%s" % (label, d.name)).add().name for label in "abc"]
    assert pages(s.admin, "/domains?limit=2&search=" + d.name, "domains") == [names[:2], names[2:]]
    for name in "", "a b.test", "a..test", "-a.test", "a/b", "x" * 64 + ".test", "joe@a.test":
        assert d.call("POST", "/domains", {"name": name})[0] == 400, name


def test_usage_stays_text_in_a_spreadsheet(s, d):
    d.add(default_quota=8 * K)
    for name in "=1+1@" + d.name, 'a"b,c@' + d.name, "007":
        s.admin.add(name, "pw")
    with imapc.Client(s.host, s.ports["imap"]) as c:
        c.login("=1+1@" + d.name, "pw")
        c.okay("APPEND INBOX ", imapc.Lit(b"Subject: x\r\n\r\n" + b"y" * 84 + b"\r\n", plus=True))
    assert s.admin.checked("GET", "/usage/domains?domain=" + d.name)["domains"] == [
        {"domain": d.name, "state": "active", "accounts": 2, "aliases": 0, "messages": 1,
         "storage": 100, "allocated": 16 * K, "max_storage": None}]
    text = s.admin.checked("GET", "/usage/accounts.csv").decode()
    rows = {row["account"]: row["storage"] for row in csv.DictReader(io.StringIO(text))}
    assert (rows["'=1+1@" + d.name], rows['a"b,c@' + d.name], rows["'007"]) == ("100", "0", "0")


def test_a_domain_token_works_within_its_limits_and_its_domain(s, d):
    d.add(max_accounts=1)
    other = Domain(s).add()
    other.create("a")
    panel = Panel(s, token(s, "panel", "domain:" + d.name))
    new = {"name": "a@" + d.name, "password": None}
    for setting in {"groups": ["staff"]}, {"limits": {"commands": None}}:
        assert panel.call("post", "/accounts", {**new, **setting})[0] == 403
    assert panel.call("post", "/accounts", new)[0] == 201
    assert panel.call("post", "/accounts", {**new, "name": "b@" + d.name})[0] == 409
    assert panel.call("put", d.page, {"catch_all": [new["name"]]})[0] == 200
    for body in {"max_accounts": 2}, {"catch_all": [], "max_storage": None}, {"alias_of": None}:
        assert panel.call("put", d.page, body)[0] == 403
    for path in ("/domains", "/accounts", "/usage/domains", "/usage/domains.csv",
                 "/usage/accounts", "/usage/accounts.csv"):
        status, text = panel.call("get", path + "?search=test")
        assert status == 200 and d.name in str(text) and other.name not in str(text)
        assert panel.call("get", path + "?domain=" + other.name)[0] == 403
    d.change("POST", "/suspend")
    for page in d.page + "/resume", d.account("a") + "/import":
        assert panel.call("post", page, {})[0] == 403


@pytest.mark.skipif("TIDEMARK_COLD" in os.environ, reason="packs require a later protocol")
def test_earlier_releases_refuse_data_with_domains(s, d):
    d.add()
    with open(os.path.join(s.data, "node")) as f:
        assert f.read().endswith("\nprotocol 7\n")


@pytest.mark.slow
def test_the_commands(s, d):
    def tidemark(*words):
        return subprocess.run([os.path.join(ROOT, "ops", "tidemark"), *words, "--admin",
                               str(s.ports["admin"])], capture_output=True, text=True, input="")

    def answer(*words):
        done = tidemark(*words)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    added = answer("domain", "add", d.name, "--max-storage", "1M", "--catch-all", "A@b.test,c@d.ee")
    assert (added["max_storage"], added["catch_all"]) == (K * K, ["a@b.test", "c@d.ee"])
    assert "needs a quota" in tidemark("account", "add", "a@" + d.name, "--no-password").stderr
    answer("account", "add", "a@" + d.name, "--no-password", "--storage", "2K")
    assert answer("domain", "suspend", d.name, "--mail", "defer")["mail"] == "defer"
    assert answer("domain", "show", d.name)["allocated"] == 2 * K
    assert answer("domain", "delete", d.name) == {"name": d.name, "done": "deleted"}


@pytest.mark.slow
def test_a_wrong_call_names_the_help_as_it_was_called():
    done = subprocess.run(["ops/tidemark", "domain", "add"], cwd=ROOT, capture_output=True)
    assert b"(see ops/tidemark domain --help)" in done.stderr


def test_the_first_account_of_a_partition_that_had_only_a_domain():
    """Ids start at 1 also if the partition's row was written before it had an account."""
    server = Server(extra="partitions: 1\n").start()
    d = Domain(server).add(default_quota=K)
    assert server.stop() == 0
    server.start()
    assert d.create("a")[0] == 201
    assert (server.admin.checked("GET", d.account("a"))["id"], d.quota("a")) == (1, K)
    assert server.stop() == 0
    server.remove()


def test_a_list_finds_stored_new_and_renamed_accounts_of_a_domain_that_was_never_added(s, d):
    def listed(domain):
        found = s.admin.checked("GET", "/accounts?domain=" + domain.name)["accounts"]
        return [a["name"] for a in found]

    new, other = Domain(s), Domain(s)
    d.create("stored")
    assert s.stop() == 0
    s.start()
    assert listed(new) == []  # from now on, each partition knows its domains
    assert listed(d) == ["stored@" + d.name]
    new.create("new")
    assert listed(new) == ["new@" + new.name]
    s.admin.checked("POST", d.account("stored") + "/rename", {"name": "moved@" + other.name})
    assert listed(other) == ["moved@" + other.name]
