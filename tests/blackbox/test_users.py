"""Accounts that another server knows: Dovecot, an HTTP service, access tokens; master users."""
import uuid

import pytest

import dovecot_users
from lib import http_users
from lib.scram import Scram
from lib.server import Server
from lib.waiting import wait_until
from logins import bearer, connect, deliver, ended, plain

pytestmark = pytest.mark.tidemark_only


def started(extra):
    s = Server(extra=extra)
    s.start()
    return s


# ---- Dovecot ----

@pytest.fixture(scope="module")
def dovecot():
    if not dovecot_users.here():
        pytest.skip("needs root, dovecot-core and dovecot-sqlite")
    d = dovecot_users.DovecotUsers()
    d.set_users({"joe": "pencil", "ann": "secret"})
    d.add_sql("sql@example.org", "nick", "lite")
    d.start()
    yield d
    d.stop()
    d.remove()


@pytest.fixture(scope="module")
def with_dovecot(dovecot):
    s = started("""
users:
  dovecot-socket: %s
  dovecot-userdb-socket: %s
  create-accounts: true
  cache: 0s
""" % (dovecot.path("tidemark-client"), dovecot.path("tidemark-userdb")))
    yield s
    ended(s)


def test_dovecot_checks_passwords_and_finds_accounts(with_dovecot, dovecot):
    s = with_dovecot
    assert plain(s, "joe", "pencil").ok  # and is made here
    assert plain(s, "joe", "pencils").code == "AUTHENTICATIONFAILED"
    assert plain(s, "nobody", "x").code == "AUTHENTICATIONFAILED"
    assert connect(s).cmd("LOGIN sql@example.org lite").ok
    r = plain(s, "nick", "lite")  # Dovecot says what the account is called
    assert r.ok and r.client.select()
    assert "nick" not in [a["name"] for a in s.admin.list()]

    assert deliver(s, "ann@example.org") == 250  # at the first mail
    assert deliver(s, "nobody@example.org") == 550
    assert plain(s, "ann", "secret").client.select().one("EXISTS").number == 1

    assert deliver(s, "nick@example.org") == 250  # and his mail goes where he logs in
    assert plain(s, "nick", "lite").client.select().one("EXISTS").number == 1
    assert "nick" not in [a["name"] for a in s.admin.list()]

    s.admin.add("local", "mine")  # has its password here
    assert plain(s, "local", "mine").ok and not plain(s, "local", "x").ok
    c = connect(s)  # SCRAM cannot be checked there; the client goes on with PLAIN
    scram = Scram("joe", "pencil")
    assert not c.authenticate("SCRAM-SHA-256", scram.final, b"", initial=scram.first()).ok
    assert c.authenticate("PLAIN", b"", initial=b"\0joe\0pencil").ok


def test_a_password_here_is_the_only_one(with_dovecot, dovecot):
    s = with_dovecot
    dovecot.add_sql("moved@example.org", "mover", "old")
    s.admin.add("moved@example.org", "new")
    assert plain(s, "moved@example.org", "new").ok
    assert plain(s, "moved@example.org", "old").code == "AUTHENTICATIONFAILED"
    assert plain(s, "mover", "old").code == "AUTHENTICATIONFAILED"


@pytest.mark.slow
def test_what_is_remembered_works_while_dovecot_is_down(with_dovecot, dovecot):
    s = with_dovecot
    assert plain(s, "joe", "pencil").ok and plain(s, "ann", "secret").ok
    assert deliver(s, "ann") == 250
    dovecot.set_users({"joe": "pencil", "ann": "changed!"})
    wait_until(lambda: plain(s, "ann", "changed!").ok)
    dovecot.stop()
    try:
        assert plain(s, "joe", "pencil").ok
        assert plain(s, "ann", "changed!").ok
        for name, password in (("joe", "x"), ("ann", "secret"), ("new", "x")):
            assert plain(s, name, password).code == "UNAVAILABLE"
        assert deliver(s, "ann") == 250
        assert deliver(s, "new") == 451
    finally:
        dovecot.start()
    wait_until(lambda: plain(s, "joe", "x").code != "UNAVAILABLE")
    assert plain(s, "ann", "secret").code == "AUTHENTICATIONFAILED"


# ---- HTTP ----

@pytest.fixture(scope="module")
def service():
    service = http_users.Service()
    yield service
    service.close()


@pytest.fixture(scope="module")
def with_http(service, tmp_path_factory):
    secret = tmp_path_factory.mktemp("oauth") / "secret"
    secret.write_text("client secret\n")
    s = started("""
users: {url: "%s/", create-accounts: true, cache: 1h}
oauth: {introspection-url: "%s/introspect", client-id: "tidemark:1", client-secret-file: "%s",
        audience: mail}
""" % (service.url, service.url, secret))
    yield s
    ended(s)


def test_an_http_service_checks_passwords(with_http, service):
    s = with_http
    service.passwords["joe@example.org"] = 'a "b" \u00fc'
    for _ in range(3):
        assert plain(s, "Joe@Example.org", 'a "b" \u00fc').ok
    assert service.asked == [{"username": "joe@example.org", "password": 'a "b" \u00fc',
                              "real_rip": "127.0.0.1", "service": "imap"}]
    assert plain(s, "joe@example.org", "x").code == "AUTHENTICATIONFAILED"
    service.broken = True
    assert plain(s, "joe@example.org", 'a "b" \u00fc').ok
    assert plain(s, "joe@example.org", "y").code == "UNAVAILABLE"
    service.broken = False


@pytest.mark.parametrize("mechanism", ["XOAUTH2", "OAUTHBEARER"])
def test_access_tokens_by_introspection(with_http, service, mechanism):
    s, ann = with_http, "ann" + uuid.uuid4().hex[:8]
    service.tokens["right" + ann] = {"email": ann, "aud": "mail"}
    service.tokens["other" + ann] = {"email": ann, "aud": "calendar"}
    assert "AUTH=" + mechanism in connect(s).capabilities()
    assert bearer(s, mechanism, ann, "right" + ann).ok
    assert not bearer(s, mechanism, ann, "other" + ann, refused=True).ok
    assert not bearer(s, mechanism, ann, "wrong", refused=True).ok
    assert not bearer(s, mechanism, "bob", "right" + ann, refused=True).ok
    service.tokens["brief" + ann] = service.tokens["right" + ann]
    assert bearer(s, mechanism, ann, "brief" + ann).ok
    del service.tokens["brief" + ann]  # revoked
    assert not bearer(s, mechanism, ann, "brief" + ann, refused=True).ok
    if mechanism == "OAUTHBEARER":
        assert bearer(s, mechanism, "", "right" + ann).ok
    assert connect(s).authenticate(mechanism, b"", initial=b"x").status == "BAD"
    service.broken = True
    assert bearer(s, mechanism, ann, "fresh").code == "UNAVAILABLE"
    service.broken = False


def test_tokens_are_signed_with_published_keys(service, tmp_path):
    signer = http_users.Signer(tmp_path)
    service.keys = [signer.public()]
    s = started("""
oauth: {keys-url: "%s/keys", audience: mail}
""" % service.url)
    s.admin.add("joe@example.org", "pw")
    token = signer.token(email="joe@example.org", aud="mail")
    assert bearer(s, "XOAUTH2", "joe@example.org", token).ok
    other = signer.token(email="joe@example.org", aud="calendar")
    assert not bearer(s, "XOAUTH2", "joe@example.org", other, refused=True).ok
    ended(s)


# ---- master users ----

def test_master_users():
    s = Server()
    s.write_config()
    with open(s.config) as f:
        text = f.read()
    with open(s.config, "w") as f:
        f.write(text.replace("auth: {", 'auth: {master-users: ["support"], '))
    s.start()
    for name in ("joe", "support", "eve"):
        s.admin.add(name, name + "-pw")
    s.admin.add("a*b", "ab")
    assert plain(s, "a*b", "ab").ok  # a star in a name means nothing else then
    for r in (plain(s, "joe*support", "support-pw"), plain(s, "support", "support-pw", "joe")):
        assert r.ok
        r.client.okay("CREATE seen")
        r.client.okay("DELETE seen")
    assert "joe" in s.wait_log("a master user logs in") and s.wait_log("master=support")
    scram = Scram("support", "support-pw", authzid="joe")
    assert connect(s).authenticate("SCRAM-SHA-256", scram.final, scram.check,
                                   initial=scram.first()).ok
    assert plain(s, "joe*support", "joe-pw").code == "AUTHENTICATIONFAILED"
    assert plain(s, "joe*eve", "eve-pw").code == "AUTHENTICATIONFAILED"
    assert plain(s, "eve", "eve-pw", "joe").code == "AUTHORIZATIONFAILED"
    assert plain(s, "nobody*support", "support-pw").code == "AUTHORIZATIONFAILED"
    phone = s.admin.checked("POST", "/accounts/support/app-passwords",
                            {"name": "phone"})["password"]
    assert plain(s, "support", phone).ok
    assert plain(s, "joe*support", phone).code == "AUTHORIZATIONFAILED"
    assert plain(s, "support", "support-pw").ok and plain(s, "joe", "joe-pw").ok
    ended(s)
