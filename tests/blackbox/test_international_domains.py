"""kim@bücher.test and kim@xn--bcher-kva.test are one name, unless both accounts exist."""
import json
import os
import subprocess
import tarfile
import urllib.parse

import pytest

import dovecot_users
from lib import imapc
from lib.jmap_sender import Sender, serve_sending
from lib.popc import Pop
from lib.server import ROOT, Server, binary
from lib.smtp_relay import Relay
from logins import deliver, ended, plain, scram, start
from panel import Panel, Reached, token

pytestmark = pytest.mark.tidemark_only

UNICODE, ASCII = "bücher.test", "xn--bcher-kva.test"
BOTH_WAYS = pytest.mark.parametrize("stored, typed", [("kim@" + UNICODE, "kim@" + ASCII),
                                                      ("lee@" + ASCII, "lee@" + UNICODE)])


def page(name, below=""):
    return "/accounts/" + urllib.parse.quote(name) + below


def session(s, name, password="pw", acts_for=""):
    r = plain(s, name, password, acts_for)
    assert r.ok, r
    return r.client


def messages(s, name, password="pw"):
    return session(s, name, password).select().one("EXISTS").number


def grantees(c):
    values = c.okay("GETACL INBOX").one("ACL").values[3::2]
    return [v.decode() if isinstance(v, bytes) else v for v in values]


def acl(c, verb, name, rights=""):
    return c.cmd("%s INBOX " % verb, imapc.Lit(name), rights and " " + rights)


def configure(s, old, new):
    with open(s.config) as f:
        text = f.read()
    with open(s.config, "w") as f:
        f.write(text.replace(old, new))


@pytest.fixture(scope="module")
def server():
    s = Reached(extra="partitions: 4\nsharing: {with: domain}\n")
    s.write_config()
    configure(s, "auth: {", "auth: {master-users: boss@%s, administrators: boss@%s, "
              % (UNICODE, UNICODE))
    configure(s, "lmtp: {", "lmtp: {domains: %s, example.org, " % UNICODE)
    s.start()
    for name in ("kim@" + UNICODE, "lee@" + ASCII, "boss@" + UNICODE, "joe", "ann@fass.test"):
        s.admin.add(name, "pw")
    yield s
    ended(s)


@BOTH_WAYS
def test_either_spelling_logs_in_and_receives_mail(server, stored, typed):
    before = messages(server, stored)
    assert deliver(server, typed) == deliver(server, typed.upper().replace("@", "+tag@")) == 250
    assert messages(server, typed) == before + 2
    assert scram(server, typed, "pw").ok and not plain(server, typed, "wrong").ok
    assert plain(server, typed, "pw", acts_for=stored).ok
    assert session(server, "boss@" + ASCII, acts_for=typed).select().one("EXISTS").number > 0
    assert plain(server, "%s*boss@%s" % (typed, ASCII), "pw").ok
    pop = Pop(server.host, server.ports["pop3"])
    pop.okay("USER " + typed)
    pop.okay("PASS pw")


def test_listed_domains_match_in_either_spelling(server):
    assert [deliver(server, "joe@" + d) for d in (ASCII, UNICODE, "example.org")] == [250] * 3
    assert plain(server, "joe@" + ASCII, "pw").ok
    assert deliver(server, "joe@bucher.test") == deliver(server, "ann@faß.test") == 550


def test_the_salt_does_not_reveal_whether_an_account_exists(server):
    def salt(name):
        seen = []
        c = imapc.Client(server.host, server.ports["imap"])
        c.authenticate("SCRAM-SHA-256", lambda first: seen.append(first) or b"x",
                       initial=("n,,n=%s,r=nonce" % name).encode())
        return seen[0].split(b",")[1]

    for local in ("kim@", "nobody1@", "nobody2@", "nobody3@", "nobody4@"):
        assert salt(local + UNICODE) == salt(local + ASCII)


@BOTH_WAYS
def test_imap_commands_take_either_spelling(server, stored, typed):
    boss = session(server, "boss@" + UNICODE)
    for sign in ("", "-"):
        assert acl(boss, "SETACL", sign + typed, "lr").ok
        assert grantees(boss) == [sign + stored]
        assert acl(boss, "DELETEACL", sign + typed).ok
        assert grantees(boss) == []
    boss.okay("SETQUOTA ", imapc.Lit("user/" + typed), " (MESSAGE 77)")
    assert boss.okay("GETQUOTA ", imapc.Lit("user/" + typed)).has("QUOTA")
    assert server.admin.checked("GET", page(stored, "/quota"))["messages"]["limit"] == 77


@BOTH_WAYS
def test_the_admin_api_takes_either_spelling(server, stored, typed):
    panel = Panel(server, token(server, stored[:3], "domain:" + typed.partition("@")[2]))
    assert panel.call("get", page(typed))[1]["name"] == stored
    assert panel.call("put", page(typed, "/quota"), {"mailboxes": 9})[0] == 200
    assert panel.call("get", page(stored, "/quota"))[1]["mailboxes"]["limit"] == 9
    assert panel.call("post", "/accounts", {"name": typed, "password": "x"})[0] == 409
    assert panel.call("get", page("nobody@" + ASCII))[0] == 404
    assert panel.call("get", page("ann@fass.test"))[0] == 403
    listed = panel.call("get", "/accounts?domain=" + ASCII)[1]["accounts"]
    assert {a["name"][:3] for a in listed} == {"kim", "lee", "bos"}
    owners = [server.admin.checked("GET", "/cluster/owner/" + urllib.parse.quote(name))
              for name in (stored, typed)]
    assert owners[0] == owners[1]


@pytest.mark.slow
def test_the_tools_take_either_spelling(server, tmp_path):
    imap = "127.0.0.1:%d" % server.ports["imap"]

    def ops(script, *args):
        r = subprocess.run([os.path.join(ROOT, "ops", script), *args, "--admin",
                            str(server.ports["admin"])], capture_output=True, text=True,
                           timeout=300, env=dict(os.environ, TIDEMARKD=binary()))
        assert r.returncode == 0, r.stderr
        return json.loads(r.stdout.splitlines()[-1])

    typed, vault = "tool@" + ASCII, str(tmp_path / "vault")
    server.admin.add("tool@" + UNICODE, "pw")
    assert deliver(server, "joe") == 250
    (tmp_path / "list").write_text(typed + ",joe,pw\n")
    added = ops("import", "--from", imap, "--server", imap, "--list", tmp_path / "list")["added"]
    assert added == messages(server, typed) > 0
    ops("backup", "--to", vault)
    ops("account", "delete", typed)
    assert ops("restore", typed, "--into", "--from", vault, "--server", imap)["added"] == added
    assert ops("trace", typed, "--json")["account"] == "tool@" + UNICODE


def test_an_account_sends_from_either_spelling():
    relay = Relay()
    relay.start()
    s = serve_sending(relay).start()
    try:
        s.admin.add("kim@" + UNICODE, "pw")
        s.admin.checked("PUT", page("kim@" + ASCII, "/addresses"), {"addresses": ["*@faß.test"]})
        kim = Sender(s, "kim@" + ASCII)
        for address, is_allowed in (("kim@" + ASCII, True), ("any@xn--fa-hia.test", True),
                                    ("lee@" + ASCII, False), ("any@fass.test", False)):
            assert ("id" in kim.create("Identity", email=address)) == is_allowed, address
        assert "id" in kim.send(b"From: kim@%s\r\nTo: a@example.com\r\n\r\nx\r\n" % ASCII.encode())
    finally:
        ended(s)
        relay.stop()


@pytest.mark.slow
@pytest.mark.skipif(not dovecot_users.here(), reason="needs root and Dovecot")
def test_an_external_user_gets_no_second_account():
    d = dovecot_users.DovecotUsers()
    d.set_users({"kim@" + ASCII: "pw", "kim@" + UNICODE: "pw"})
    d.start()
    s = Server(extra="users: {dovecot-socket: %s, dovecot-userdb-socket: %s, create-accounts: true}"
               % (d.path("tidemark-client"), d.path("tidemark-userdb"))).start()
    try:
        assert deliver(s, "kim@" + UNICODE) == deliver(s, "kim@" + ASCII) == 250
        assert messages(s, "kim@" + ASCII) == 2 and len(s.admin.list()) == 1
    finally:
        ended(s)
        d.stop()
        d.remove()


@pytest.mark.ci
def test_two_accounts_of_an_earlier_release_stay_separate(tmp_path):
    """Version 0.10.0 wrote the archive, which has nothing but these two accounts."""
    with tarfile.open(os.path.join(ROOT, "tests/blackbox/released", "two_spellings.tar.xz")) as t:
        t.extractall(tmp_path)
    s = Server(folder=str(tmp_path))
    start(s, "recipients: whole-address")
    try:
        first, second = "kim@" + UNICODE, "kim@" + ASCII
        assert deliver(s, first) == 250
        assert (messages(s, first, "unicode"), messages(s, second, "ascii")) == (1, 0)
        assert not plain(s, first, "ascii").ok and not plain(s, second, "unicode").ok
        s.admin.add("owner", "pw")
        owner = session(s, "owner")
        assert acl(owner, "SETACL", first, "lr").ok and acl(owner, "DELETEACL", second).ok
        assert grantees(owner) == [first]
        assert s.stop() == 0
        configure(s, "auth: {", "auth: {master-users: %s, " % first)
        s.start()
        assert plain(s, first, "unicode", acts_for="owner").ok
        assert not plain(s, second, "ascii", acts_for="owner").ok
        s.admin.checked("DELETE", page(second))
        assert messages(s, second, "unicode") == 1
    finally:
        ended(s)
