"""Passwords as other servers keep them, lists of accounts, application passwords."""
import json
import os
import pathlib
import subprocess
import uuid

import pytest

from lib import imapc
from lib.scram import Scram
from lib.server import ROOT, Server, with_hooks
from lib.waiting import wait_until

pytestmark = [pytest.mark.ci, pytest.mark.tidemark_only]

PASSWORD = "Gr\u00fc\u00dfe 1"
# By doveadm pw, by crypt(3) the yescrypt one, and by Passlib that of Mailu.
HASHES = {
    "yescrypt": "$y$j75$abcdefgh1234$O2cIhzv/cSnG8F3gYkOvrKuXojoEoV5IhmKHg37yrSA",
    "bcrypt": "{BLF-CRYPT}$2y$05$CGDn4XynMUUR/YQmhbvwGeWnYLAbAY3ZjQ7DWNTqFAuFyhKAyhKIK",
    "argon2id": "{ARGON2ID}$argon2id$v=19$m=65536,t=3,p=1$68Ttl3ErJDlunMHgJGwwVA$"
                "DfFZC509Ad6XqNrYDC3MuTnx0suHIZzryWLbVK5k3j8",
    "ssha": "{SSHA}1z6yFootF4Q76jBN9wc3uWrC/cQkizhU",
    "md5": "{PLAIN-MD5}66a3b97330f7d94ed84bf9b7cb634e2c",
    "md5 as a digest": "{MD5}66a3b97330f7d94ed84bf9b7cb634e2c",
    "cram": "{CRAM-MD5}f19bc1d6a7430e2adc353f1fb48b5370f177f9f9fe0e3ba847251b785e85effe",
    "mailu": "$bcrypt-sha256$v=2,t=2b,r=4$KD6ZIDzZJOFJYY6gno3fTu$g75xqSz9dV7J.d8ybwp/GRfy6RHr4Z.",
    "plain": "{PLAIN}" + PASSWORD,
    "scram": "{SCRAM-SHA-256}4096,MpGkxPDBWpsDsf0BcgQmTA==,"
             "Ca/Uxh2xxksoii1y5aIuUPnHnT9xkZuEtKoXrxDM0LE=,"
             "zwRndD95VYUUeDNYBzqnyeVpmJH2iltVh2xYH+va1A8=",
}


@pytest.fixture
def name():
    return "h" + uuid.uuid4().hex[:12]


def plain(c, who, password, acts_for=""):
    return c.authenticate("PLAIN", b"", initial="\0".join((acts_for, who, password)).encode())


def scram(c, who, password):
    s = Scram(who, password)
    return c.authenticate("SCRAM-SHA-256", s.final, s.check, initial=s.first())


@pytest.mark.parametrize("kind", HASHES)
def test_a_hash_becomes_a_verifier_at_the_first_login(connect, admin, server, name, kind):
    admin.checked("POST", "/accounts", {"name": name, "hash": HASHES[kind]})
    kept = kind not in ("plain", "scram")
    c = connect()
    assert scram(c, name, PASSWORD).ok != kept
    if kept:
        assert plain(c, name, "1" + PASSWORD).code == "AUTHENTICATIONFAILED"
        first = [connect(), connect()]  # a mail program comes with several connections at once
        assert all(plain(one, name, PASSWORD).ok for one in first)
        wait_until(lambda: scram(connect(), name, PASSWORD).ok)
        assert all(one.okay("NOOP") for one in first)
    assert not connect().cmd("LOGIN %s wrong" % name).ok
    assert connect().cmd("LOGIN %s " % name, imapc.Lit(PASSWORD)).ok


def test_a_hash_that_cannot_be_used_is_refused(admin, name):
    for body in ({"hash": "{NTLM}x"}, {"hash": "!"}, {"hash": "secret"},
                 {"password": HASHES["ssha"]}):
        status, said, _ = admin.request("POST", "/accounts", dict(body, name=name))
        assert status == 400 and b"invalid password: " in said
    assert name not in [a["name"] for a in admin.list()]


def ops_account(s, *args, text=None):
    return subprocess.run(["ops/account", *args, "--admin", "127.0.0.1:%d" % s.ports["admin"]],
                          cwd=ROOT, capture_output=True, text=True, timeout=120, input=text)


def test_a_passwd_file_is_imported(connect, admin, server, name):
    """As Dovecot's, with what people leave in such files."""
    lines = ["# users", "",
             name + "-a:" + HASHES["bcrypt"] + ":1000:1000::/home/a::"
             "userdb_quota_rule=*:storage=5G:messages=1000",
             name + "-b:" + HASHES["argon2id"] + "::::::  ",
             name + "-c\t" + HASHES["yescrypt"],
             name + "-d",
             name + "-e:{NTLM}x",
             "a b:" + HASHES["ssha"]]
    text = "\ufeff" + "\r\n".join(lines)
    r = ops_account(server, "import", "-", text=text)
    assert r.returncode == 1
    assert json.loads(r.stdout) == {"added": 4, "changed": 0, "existing": 0, "failed": 2}
    assert "line 7, %s-e: invalid password: the hash scheme is not supported" % name in r.stderr
    assert "line 8, a b: invalid account name" in r.stderr
    assert all(plain(connect(), name + "-" + one, PASSWORD).ok for one in "abc")
    assert not plain(connect(), name + "-d", PASSWORD).ok
    quota = {a["name"]: a["quota"] for a in admin.list()}[name + "-a"]
    assert (quota["storage"], quota["messages"]) == (5 << 30, 1000)

    again = ops_account(server, "import", "-", text=text)
    assert json.loads(again.stdout) == {"added": 0, "changed": 0, "existing": 4, "failed": 2}
    r = ops_account(server, "import", "-", "--update", "--scheme", "PLAIN", text=name + "-d:new")
    assert json.loads(r.stdout) == {"added": 0, "changed": 1, "existing": 0, "failed": 0}
    assert plain(connect(), name + "-d", "new").ok


def test_a_spreadsheet_is_imported(connect, admin, server, name):
    text = "sep=;\r\nemail;password;quota;\r\n%s@example.org;Sommer2026;500MB;\r\n;;;\r\n" % name
    r = ops_account(server, "import", "-", text=text)
    assert json.loads(r.stdout) == {"added": 1, "changed": 0, "existing": 0, "failed": 0}
    assert plain(connect(), name + "@example.org", "Sommer2026").ok
    assert " of 500 MB" in ops_account(server, "show", name + "@example.org").stdout


def test_a_mask_or_a_disabled_row_opens_no_account(connect, admin, server, name):
    text = "username,password,active,vip\n{0}-a,****,1,no\n{0}-b,pw,0,no\n{0}-c,pw,1,yes\n".format(
        name)

    def run(*options, code=0):
        r = ops_account(server, "import", "-", *options, text=text)
        assert r.returncode == code, r.stderr
        return r
    assert "--column vip=ignore" in run(code=1).stderr
    r = run("--column", "vip=ignore", "--dry-run")
    assert json.loads(r.stdout)["added"] == 3 and "with a password, blocked" in r.stderr
    assert not any(a["name"].startswith(name) for a in admin.list())
    assert "1 account is blocked" in run("--column", "vip=ignore").stderr
    audit = admin.checked("GET", "/audit")["entries"]
    assert sum(entry["account"] == name + "-b" for entry in audit) == 1  # It was never open.
    assert not plain(connect(), name + "-a", "****").ok
    assert plain(connect(), name + "-b", "pw").code == "CONTACTADMIN"
    admin.checked("PUT", "/accounts/%s-a" % name, {"password": "own"})
    text = text.replace("pw,1", "pw,0")
    assert "but not blocked in Tidemark" in run("--column", "4=ignore").stderr
    run("--column", "4=ignore", "--update")
    assert plain(connect(), name + "-a", "own").ok
    assert plain(connect(), name + "-c", "pw").code == "CONTACTADMIN"


def test_an_update_changes_only_the_passwords_that_its_table_states(connect, admin, server, name):
    def opens_after(text):
        assert ops_account(server, "import", "-", "--update", text=text % name).returncode == 0
        return plain(connect(), name, "pw").ok
    admin.add(name, "pw")
    assert opens_after("email,active\n%s,1\n")
    assert not opens_after("name\tpassword\n%s\tNULL\n")


def test_an_update_lifts_only_the_restrictions_that_its_table_states(admin, server, name):
    def restrictions_after(text):
        assert ops_account(server, "import", "-", "--update", text=text % name).returncode == 0
        return [sorted({"blocked", "networks"} & set(a)) for a in admin.list() if a["name"] == name]
    admin.add(name, "pw")
    admin.checked("PUT", "/accounts/%s/access" % name, {"blocked": "Unpaid", "networks": ["::1"]})
    assert restrictions_after("name,password\n%s,new\n") == [["blocked", "networks"]]
    assert restrictions_after("name,password\n%s,new,allow_nets=::2\n") == [["blocked", "networks"]]
    assert restrictions_after("name,password,active\n%s,new,1\n") == [["networks"]]
    assert restrictions_after("%s:{PLAIN}new\n") == [[]]


def test_who_may_log_in(connect, admin, server, name):
    """However right the password is, and whatever else opens the account."""
    admin.add(name, "pw")
    phone = admin.checked("POST", "/accounts/%s/app-passwords" % name,
                          {"name": "phone"})["password"]
    session = connect()
    assert plain(session, name, "pw").ok
    assert json.loads(ops_account(server, "block", name, "Please pay").stdout)["done"] == "blocked"
    session.expect_closed()
    for password in ("pw", phone):
        r = plain(connect(), name, password)
        assert (r.code, r.text) == ("CONTACTADMIN", "Please pay")
    assert scram(connect(), name, "pw").code == "CONTACTADMIN"
    assert plain(connect(), name, "x").code == "AUTHENTICATIONFAILED"
    assert [a["blocked"] for a in admin.list() if a["name"] == name] == ["Please pay"]
    assert ops_account(server, "unblock", name).returncode == 0
    assert plain(connect(), name, "pw").ok

    assert ops_account(server, "networks", name, "192.0.2.0/24", "2001:db8::/32").returncode == 0
    assert plain(connect(), name, "pw").code == "CONTACTADMIN"
    assert ops_account(server, "networks", name, "127.0.0.0/8").returncode == 0
    assert plain(connect(), name, "pw").ok
    assert ops_account(server, "networks", name).returncode == 0
    for body in ({"blocked": "a\nb"}, {"blocked": ""}, {"networks": ["here"]}, {"networks": "::1"},
                 {}, {"x": 1}, {"blocked": "x" * 1000}):
        assert admin.request("PUT", "/accounts/%s/access" % name, body)[0] == 400, body


@pytest.mark.slow
def test_what_a_passwd_file_says_of_logins_counts(connect, admin, server, name):
    line = name + "-%s:{PLAIN}pw:5000:5000::/srv/mail::%s\n"
    text = "".join(line % one for one in (
        ("a", "nologin=y reason=Please_pay"), ("b", "userdb_quota_rule=*:storage=1G nologin"),
        ("c", "allow_nets=192.0.2.0/24,2001:db8::/32"), ("d", "allow_nets=local"), ("e", "")))
    r = ops_account(server, "import", "-", text=text)
    assert json.loads(r.stdout)["added"] == 5 and "2 accounts are blocked" in r.stderr
    said = {x: plain(connect(), "%s-%s" % (name, x), "pw") for x in "abcde"}
    assert [said[x].code for x in "abc"] == ["CONTACTADMIN"] * 3
    assert said["a"].text == "Please_pay" and said["d"].ok and said["e"].ok
    # It has been paid, and another one has not.
    text = line % ("a", "") + line % ("e", "nologin=y")
    assert ops_account(server, "import", "-", "--update", text=text).returncode == 0
    assert plain(connect(), name + "-a", "pw").ok
    assert plain(connect(), name + "-e", "pw").code == "CONTACTADMIN"


@pytest.mark.slow
def test_how_dovecot_here_names_folders(server, name, tmp_path, monkeypatch):
    """Who imports its accounts hears how all others can have these names, too."""
    (tmp_path / "doveconf").write_text("#!/bin/sh\necho INBOX.\necho .\n")
    (tmp_path / "doveconf").chmod(0o755)
    monkeypatch.setenv("PATH", "%s:%s" % (tmp_path, os.environ["PATH"]))
    r = ops_account(server, "import", "-", text=name)
    assert r.returncode == 0 and "accounts: {names: INBOX.}" in r.stderr
    assert "INBOX." not in ops_account(server, "import", "-", text=name).stderr


@pytest.mark.slow
def test_of_a_system_only_people_are_imported(connect, admin, server, name):
    """Users of the system, and who has no password or a locked one, are left out."""
    shadow = ["root:%s:19000:0:99999:7:::", "daemon:*:19000:0:99999:7:::",
              name + "-a:%s:19000:0:99999:7:::", name + "-b:!%s:19000:0:99999:7:::",
              name + "-c:!:19000::::::", name + "-d::19000:0:99999:7:::"]
    text = "\n".join(line.replace("%s", HASHES["yescrypt"]) for line in shadow)
    r = ops_account(server, "import", "-", text=text)
    assert json.loads(r.stdout) == {"added": 1, "changed": 0, "existing": 0, "failed": 0}
    assert "skipped 5 system users or users who cannot log in: root, daemon, " in r.stderr
    assert plain(connect(), name + "-a", PASSWORD).ok

    passwd = ["root:x:0:0:root:/root:/bin/bash", "nobody:x:65534:65534:nobody:/:/usr/sbin/nologin",
              name + "-e:x:1000:1000:Joe,,,:/home/e:/bin/bash",
              name + "-f:x:110:110::/var/vmail/f"]  # Dovecot's: mail of all belongs to one user
    r = ops_account(server, "import", "-", text="\n".join(passwd))
    assert json.loads(r.stdout)["added"] == 2
    assert {a["name"] for a in admin.list() if a["name"].startswith(name)} == {
        name + "-a", name + "-e", name + "-f"}


def test_application_passwords(connect, account, server):
    phone = json.loads(ops_account(server, "app-password", account.name, "--new", "phone").stdout)
    tablet = json.loads(ops_account(server, "app-password", account.name,
                                    "--new", "tablet").stdout)
    r = ops_account(server, "app-password", account.name, "--new", "phone")
    assert "an application password with this name already exists" in r.stderr
    c = connect()
    assert plain(c, account.name, phone["password"]).ok
    assert plain(connect(), account.name, tablet["password"]).ok
    assert connect().login(account.name, account.password)

    def listed():
        r = ops_account(server, "app-password", account.name)
        return {a["name"]: a["last_used"] for a in json.loads(r.stdout)["app_passwords"]}
    assert set(listed()) == {"phone", "tablet"}
    wait_until(lambda: all(listed().values()))
    assert c.okay("NOOP")  # a use, and another one's password, end no session

    assert ops_account(server, "app-password", account.name, "--revoke", "phone").returncode == 0
    assert [r for r in c.expect_closed() if r.name == "BYE"]
    assert not plain(connect(), account.name, phone["password"]).ok
    assert plain(connect(), account.name, tablet["password"]).ok
    assert ops_account(server, "app-password", account.name, "--revoke", "phone").returncode == 1


def test_an_application_password_is_not_kept_itself():
    label, password = "label-" + uuid.uuid4().hex, "secret-" + uuid.uuid4().hex
    s = Server().start()
    s.admin.add("joe", "pw")
    s.admin.checked("POST", "/accounts/joe/app-passwords",
                    {"name": label, "hash": "{PLAIN}" + password})
    assert plain(imapc.Client(s.host, s.ports["imap"]), "joe", password).ok
    assert s.stop() == 0
    kept = b"".join(p.read_bytes() for p in pathlib.Path(s.data).rglob("*") if p.is_file())
    assert label.encode() in kept and password.encode() not in kept
    s.remove()


def test_few_application_passwords_have_hashes_of_another_server(connect, account, admin):
    """A wrong password is compared with each of them."""
    page = "/accounts/%s/app-passwords" % account.name
    for i in range(5):
        admin.checked("POST", page, {"name": "old%d" % i, "hash": HASHES["bcrypt"]})
    status, said, _ = admin.request("POST", page, {"name": "old5", "hash": HASHES["bcrypt"]})
    assert status == 409 and b"with hashes imported from another server" in said
    admin.checked("POST", page, {"name": "new"})
    assert plain(connect(), account.name, PASSWORD).ok
    assert not plain(connect(), account.name, "wrong").ok


def test_hashes_wait_until_all_nodes_know_them():
    """A node of the version before would make an account of it that nobody can open."""
    if not with_hooks():
        pytest.skip("this build speaks one version of the protocol")
    s = Server(env={"TIDEMARK_PROTOCOL": "1"}).start()
    try:
        s.admin.add("joe", "pw")
        s.admin.checked("POST", "/accounts", {"name": "ann", "hash": HASHES["scram"]})
        for path, body in (("/accounts", {"name": "eve", "hash": HASHES["ssha"]}),
                           ("/accounts/joe/app-passwords", {"name": "phone"})):
            status, said, _ = s.admin.request("POST", path, body)
            assert status == 409 and b"finalized" in said
        status, said, _ = s.admin.request("PUT", "/accounts/joe/access", {"blocked": "x"})
        assert status == 409 and b"finalized" in said
        assert s.stop() == 0
        del s.env["TIDEMARK_PROTOCOL"]
        s.start()
        s.admin.checked("POST", "/accounts", {"name": "eve", "hash": HASHES["ssha"]})
        s.admin.checked("POST", "/accounts/joe/app-passwords", {"name": "phone"})
        for name, password in (("joe", "pw"), ("ann", PASSWORD), ("eve", PASSWORD)):
            assert plain(imapc.Client(s.host, s.ports["imap"]), name, password).ok
        assert s.stop() == 0
    finally:
        s.remove()
