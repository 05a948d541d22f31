"""Accounts that Dovecot knows and does not let in, or not from everywhere, or not by every service;
and a Dovecot that takes its time. What its own login program does was seen on the wire."""
import os
import time

import pytest

import dovecot_users
from lib import http_users, imapc
from lib.managesievec import WORKER, Sieve, needs_worker
from lib.popc import Pop
from lib.ports import free_ports
from lib.server import Server
from lib.waiting import let_time_pass, wait_until
from logins import bearer, plain

pytestmark = pytest.mark.tidemark_only


@pytest.fixture(scope="module")
def dovecot():
    if not dovecot_users.here():
        pytest.skip("needs root, dovecot-core and dovecot-sqlite")
    d = dovecot_users.DovecotUsers()
    d.start()
    yield d
    d.stop()
    d.remove()


def started(dovecot, users="", extra=""):
    port = free_ports(1)[0]
    sieve = 'sieve: {enabled: true}\nmanagesieve: {listen: "127.0.0.1:%d"}\n' % port
    s = Server(extra="""
users:
  dovecot-socket: %s
  dovecot-userdb-socket: %s
  create-accounts: true
%s%s%s""" % (dovecot.path("tidemark-client"), dovecot.path("tidemark-userdb"), users, extra,
             sieve if os.path.exists(WORKER) else ""))
    s.ports["sieve"] = port
    s.env["TIDEMARKD_AUTH_MASTER_USERS"] = "boss"
    s.start()
    return s


def ended(s):
    assert s.stop() == 0
    s.remove()


@pytest.fixture(scope="module")
def service():
    service = http_users.Service()
    yield service
    service.close()


@pytest.fixture(scope="module")
def server(dovecot, service, tmp_path_factory):
    secret = tmp_path_factory.mktemp("oauth") / "secret"
    secret.write_text("client secret\n")
    s = started(dovecot, "  cache: 1h\n", """
oauth: {introspection-url: "%s/introspect", client-id: "tidemark:1", client-secret-file: "%s"}
""" % (service.url, secret))
    yield s
    ended(s)


def connect_from(s, address):
    """A client on another address of this machine."""
    return imapc.Client(s.host, s.ports["imap"], source=address)


def app_password(s, name):
    return s.admin.checked("POST", "/accounts/%s/app-passwords" % name,
                           {"name": "phone"})["password"]


def test_a_blocked_account(server, dovecot, service):
    """It has a session, a password that is remembered, one for its phone, and a token."""
    s = server
    dovecot.set_users({"bob": "pw"})
    session = plain(s, "bob", "pw").client
    phone = app_password(s, "bob")
    service.tokens["bob"] = {"email": "bob"}
    assert plain(s, "bob", phone).ok and bearer(s, "XOAUTH2", "bob", "bob").ok

    dovecot.set_users({"bob": "pw"}, bob="nologin=y reason=Please_pay")
    wait_until(lambda: not plain(s, "bob", phone).ok)
    session.expect_closed()  # The user has departed.
    other = connect_from(s, "127.0.0.2")  # where nothing is remembered
    for r in (plain(s, "bob", phone), bearer(s, "XOAUTH2", "bob", "bob"),
              other.cmd("LOGIN bob pw"), plain(s, "bob", "pw")):
        assert r.code == "CONTACTADMIN" and r.text.endswith("Please_pay"), r
    p = Pop(s.host, s.ports["pop3"])
    p.okay("USER bob")
    assert p.err("PASS pw") == "[AUTH] Please_pay"
    assert plain(s, "bob", "x").code == "AUTHENTICATIONFAILED"
    s.wait_log("outcome=blocked")


def test_an_outage_does_not_let_a_blocked_account_back_in(dovecot):
    dovecot.set_users({"eve": "pw", "max": "pw"}, eve="nologin=y")
    s = started(dovecot)
    try:
        phones = {}
        for name in "eve", "max":
            s.admin.add(name, None)
            phones[name] = app_password(s, name)
        wait_until(lambda: plain(s, "eve", phones["eve"]).code == "CONTACTADMIN")
        s.wait_log("status=disabled")
        dovecot.set_users({"max": "pw"})  # It cannot overrule a directory that is down.
        for outage in ({"TIDEMARKD_LDAP_SERVERS": "ldaps://127.0.0.1:%d" % free_ports(1)[0],
                        "TIDEMARKD_LDAP_BASE": "o=a"},
                       {"TIDEMARKD_USERS_DOVECOT_USERDB_SOCKET": dovecot.path("absent-userdb")}):
            assert s.stop() == 0
            s.env.update(outage)
            s.start()
            assert [plain(s, *login).ok for login in phones.items()] == [False, True]
    finally:
        ended(s)


def test_a_blocked_account_stays_locked_out_after_its_removal(server, dovecot):
    s = server
    dovecot.set_users({"gil": "pw"}, gil="nologin=y")
    s.admin.add("gil", None)
    phone = app_password(s, "gil")
    wait_until(lambda: plain(s, "gil", phone).code == "CONTACTADMIN")
    s.wait_log("account=gil status=disabled")
    dovecot.set_users({"hal": "pw"})
    wait_until(lambda: plain(s, "hal", "pw").ok)
    assert plain(s, "gil", phone).code == "CONTACTADMIN"


def test_only_nologin_refuses_the_token_of_a_master_user(server, dovecot, service):
    def acts_for_ida():
        return bearer(server, "XOAUTH2", "ida*boss", "boss")
    server.admin.add("ida", "pw")
    service.tokens["boss"] = {"email": "boss"}
    assert acts_for_ida().ok  # Dovecot does not know the user.
    dovecot.set_users({"boss": "pw"}, boss="nologin=y")
    wait_until(lambda: acts_for_ida().code == "CONTACTADMIN")
    dovecot.set_users({"boss": "pw"})  # Only an answer that admits the user ends the departure.
    wait_until(lambda: acts_for_ida().ok)
    dovecot.set_users({"boss": "pw"}, boss="allow_nets=192.0.2.0/24")
    wait_until(lambda: bearer(server, "XOAUTH2", "boss", "boss").code == "CONTACTADMIN")
    assert acts_for_ida().ok


def test_accounts_that_may_come_from_some_addresses(server, dovecot):
    s = server
    dovecot.set_users({"ann": "pw"}, ann="allow_nets=127.0.0.1/32")
    wait_until(lambda: plain(s, "ann", "pw").ok)
    phone = app_password(s, "ann")
    assert plain(s, "ann", phone).ok
    assert connect_from(s, "127.0.0.2").cmd("LOGIN ann pw").code == "AUTHENTICATIONFAILED"
    assert connect_from(s, "127.0.0.2").cmd("LOGIN ann " + phone).code == "CONTACTADMIN"
    assert connect_from(s, "127.0.0.1").cmd("LOGIN ann pw").ok


@needs_worker
def test_accounts_that_may_use_some_services(server, dovecot):
    s = server
    for service in ("imap", "pop3", "sieve"):
        dovecot.set_users({"only" + service: "pw"}, service)

    def pop3(name):
        p = Pop(s.host, s.ports["pop3"])
        p.okay("USER " + name)
        return p.cmd("PASS pw").startswith("+OK")

    logins = {"imap": lambda name: plain(s, name, "pw").ok, "pop3": pop3,
              "sieve": lambda name: Sieve(s.host, s.ports["sieve"]).login(name, "pw").ok}
    for allowed in logins:
        wait_until(lambda: logins[allowed]("only" + allowed))
        for service, login in logins.items():
            assert login("only" + allowed) == (service == allowed), (allowed, service)


def test_nologin_for_one_service_is_no_departure(server, dovecot):
    def pop3(password):
        p = Pop(server.host, server.ports["pop3"])
        p.okay("USER una")
        return p.cmd("PASS " + password)

    def is_departed():
        return "departed" in server.admin.checked("GET", "/accounts/una")

    dovecot.set_users({"una": "pw"}, "pop3", una="nologin=y reason=No_POP")
    dovecot.set_users({"una": "pw"}, "imap")
    wait_until(lambda: plain(server, "una", "pw").ok and "No_POP" in pop3("pw"))
    phone = app_password(server, "una")
    session = plain(server, "una", phone).client
    assert pop3("pw") == pop3(phone) == "-ERR [AUTH] No_POP"
    assert plain(server, "una", "pw").ok and session.cmd("NOOP").ok and not is_departed()
    os.unlink(dovecot.path("only-imap"))
    os.symlink("only-imap", dovecot.path("only-imap"))  # Dovecot fails temporarily.
    let_time_pass(2, "Dovecot checks its files once a second")
    assert pop3("pw") == "-ERR [AUTH] No_POP"
    assert session.cmd("NOOP").ok and not is_departed()
    dovecot.set_users({}, "imap")
    dovecot.set_users({"una": "pw"}, una="nologin=y")
    wait_until(lambda: pop3("pw").startswith("-ERR") and is_departed())
    session.expect_closed()


@pytest.mark.ci
def test_mail_that_is_on_another_server(server, dovecot):
    """Dovecot would send its clients there. An account that is here is opened."""
    s = server
    dovecot.set_users({"far": "pw", "near": "pw"}, far="proxy=y host=127.0.0.9",
                      near="proxy=y host=127.0.0.9")
    s.admin.checked("POST", "/accounts", {"name": "near", "password": None})
    wait_until(lambda: plain(s, "near", "pw").ok)
    for _ in range(2):  # the second time it is remembered
        assert plain(s, "far", "pw").code == "CONTACTADMIN"
    assert "far" not in [a["name"] for a in s.admin.list()]


@pytest.mark.slow
def test_guesses_delay_nobody_else(server, dovecot):
    """Dovecot would delay all answers for their address, up to 15 s."""
    dovecot.set_users({"joe": "pw", "kim": "pw"})
    wait_until(lambda: plain(server, "kim", "pw").ok)
    for i in range(6):
        assert plain(server, "guess%d" % i, "x").code == "AUTHENTICATIONFAILED"
    began = time.monotonic()
    assert plain(server, "joe", "pw").ok
    assert time.monotonic() - began < 5


@pytest.mark.slow
def test_a_reload_of_dovecot_is_not_noticed(server, dovecot):
    names = {"rel%d" % i: "pw" for i in range(40)}
    dovecot.set_users(names)
    wait_until(lambda: plain(server, "rel0", "pw").ok)
    for i, name in enumerate(names):
        if i % 8 == 0:
            dovecot.reload()
        assert plain(server, name, "pw").ok, name


@pytest.mark.slow
def test_a_late_answer_is_none():
    """What was right before a change opens nothing, though Dovecot is late with its no; and the
    guess counts once it has come."""
    if not dovecot_users.here():
        pytest.skip("needs root, dovecot-core and dovecot-sqlite")
    dovecot = dovecot_users.DovecotUsers(delay=4)
    dovecot.set_users({"joe": "old"})
    dovecot.start()
    s = started(dovecot, "  cache: 0s\n  timeout: 1s\n")
    wait_until(lambda: plain(s, "joe", "old").ok)
    dovecot.set_users({"joe": "newest"})
    wait_until(lambda: not plain(s, "joe", "old").ok)
    for _ in range(3):
        assert plain(s, "joe", "old").code == "UNAVAILABLE"
    wait_until(lambda: sum("outcome=failed" in line for line in s.logs) >= 3)
    ended(s)
    dovecot.stop()
    dovecot.remove()
