"""JMAP over sockets: how a program gets in, behind which servers, and what it is told."""
import json
import signal
import threading
import time
from http.client import IncompleteRead

import pytest

from account_commands import Person, ops_account
from lib.jmapc import CORE, Jmap, jmap_server, say, serve  # noqa: F401
from lib.waiting import wait_until

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def server(jmap_server):  # noqa: F811
    return jmap_server


@pytest.fixture
def program(server, account):
    """program(): a connection of the account's; all are closed at the end."""
    made = []

    def make(password=None, **how):
        made.append(Jmap(server, account.name, password or account.password, **how))
        return made[-1]
    yield make
    for one in made:
        one.close()


@pytest.mark.parametrize("tls", (False, True))
def test_a_program_gets_in_by_what_the_session_says(program, account, tls):
    p = program(tls=tls)
    session = p.session()
    assert session["username"] == account.name
    assert list(session["accounts"]) and CORE in session["capabilities"]
    host = "%s:%d" % (p.http.host, p.http.port)
    assert session["apiUrl"] == "http%s://%s/jmap/api" % ("s" * tls, host)
    assert p.call(["Core/echo", {"a": [1, "ä"]}]) == [["Core/echo", {"a": [1, "ä"]}, "0"]]


def test_a_wrong_password(program):
    status, headers, body = program("wrong").request("GET", "/.well-known/jmap")
    assert status == 401 and json.loads(body)["status"] == 401
    assert headers["WWW-Authenticate"].startswith("Basic ")


def test_a_name_and_its_password_as_a_token(program, account):
    """For programs that know Bearer alone, such as jmap-jam."""
    p = program(Authorization="Bearer %s:%s" % (account.name, account.password))
    assert p.session()["username"] == account.name
    for wrong in (account.name + ":wrong", account.password):
        p = program(Authorization="Bearer " + wrong)
        assert p.request("GET", "/.well-known/jmap")[0] == 401


def test_another_password_counts_at_once(program, server, account):
    p = program()
    p.session()
    server.admin.passwd(account.name, "another")
    p.close()
    assert program().request("GET", "/.well-known/jmap")[0] == 401
    program("another").session()


def test_a_removed_application_password_stops_at_once_and_no_other(program, server, account):
    path = "/accounts/%s/app-passwords" % account.name
    phone, tablet = (server.admin.checked("POST", path, {"name": name})["password"]
                     for name in ("phone", "tablet"))
    for password in (phone, tablet, None):
        p = program(password)
        p.session()
        p.close()  # the login is remembered all the same
    watching = program(phone)
    watching.http.request("GET", "/jmap/events?types=*&closeafter=no&ping=0",
                          headers=watching.headers)
    events = watching.http.getresponse()
    server.admin.checked("DELETE", path + "/phone")
    with pytest.raises(IncompleteRead):
        events.read()
    assert program(phone).request("GET", "/.well-known/jmap")[0] == 401
    program(tablet).session()
    program().session()


def test_passwords_need_tls_on_the_way_to_a_proxy(program, server):
    """The web server in front is this machine, and speaks for 192.0.2.7."""
    open_way = program(X_Forwarded_For="192.0.2.7", X_Forwarded_Proto="http")
    assert open_way.request("GET", "/.well-known/jmap")[0] == 403
    p = program(X_Forwarded_For="10.0.0.1, 192.0.2.7", X_Forwarded_Proto="https")
    assert p.session()["apiUrl"].startswith("https://")
    server.wait_log("service=jmap peer=192.0.2.7:")
    assert open_way.request("GET", "/.well-known/jmap")[0] == 403  # also with a cached login


@pytest.mark.parametrize("written, address", [
    ("192.0.2.10:50123", "192.0.2.10"), ("10.0.0.1:1,\t192.0.2.11:2", "192.0.2.11"),
    ("2001:db8::a", "[2001:db8::a]"), ("[2001:db8::b]", "[2001:db8::b]"),
    ("[2001:db8::c]:50123", "[2001:db8::c]"), ("fe80::d%eth0", "[fe80::d]")])
def test_a_proxy_may_add_a_port_to_the_address(program, server, account, written, address):
    program(X_Forwarded_For=written, X_Forwarded_Proto="https").session()
    server.wait_log("account=%s service=jmap peer=%s:" % (account.name, address))


@pytest.mark.parametrize("host, base", [("mail.example.org:443", "https://mail.example.org"),
                                        ("mail.example.org:8443", "https://mail.example.org:8443")])
def test_urls_omit_the_default_port_that_a_proxy_adds(program, host, base):
    session = program(Host=host, X_Forwarded_For="192.0.2.7", X_Forwarded_Proto="https").session()
    assert session["apiUrl"] == base + "/jmap/api"


@pytest.mark.parametrize("connection", ("keep-alive", "close"))
def test_each_call_counts_for_the_limits(program, server, account, connection):
    """Also on a connection for each request, as nginx has it. 60 may come at once."""
    server.admin.checked("PUT", "/accounts/%s/limits" % account.name, {"commands": 1})
    p, begun = program(Connection=connection), time.monotonic()
    assert len(p.call(*[["Core/echo", {}]] * 58)) == 58
    for _ in range(4):
        p.call(["Core/echo", {}])
    assert time.monotonic() - begun > 0.9
    today, = server.admin.checked("GET", "/accounts/" + account.name)["today"]
    assert (today["service"], today["commands"]) == ("jmap", 62) and today["slowed"] > 0


def test_a_connection_for_each_request_does_not_flood_the_log(program, server, account):
    p = program(Connection="close")
    for _ in range(20):
        p.call(["Core/echo", {}])
    program(X_Forwarded_For="192.0.2.99", X_Forwarded_Proto="https").session()
    server.wait_log("account=%s service=jmap peer=192.0.2.99:" % account.name)
    lines = [line for line in server.log_tail(1000).splitlines()
             if 'msg="logged ' in line and "account=%s " % account.name in line]
    assert len(lines) <= 3, lines  # two logins, and the end of the first connection


def test_deleting_other_accounts_keeps_a_cached_login():
    """The first account of each partition has the same id."""
    s = serve().start()
    try:
        for name in ("joe", "ann", "bob"):
            s.admin.add(name, "long enough")
        p = Jmap(s, "joe", "long enough", Connection="close")
        for name in ("ann", "bob"):
            p.call(["Core/echo", {}])
            s.admin.delete(name)
        p.call(["Core/echo", {}])
        p.close()
        s.stop()
        assert s.log_tail(1000).count('msg="logged in"') == 1
    finally:
        s.remove()


def test_blocked_accounts_and_other_networks(program, server, account):
    def status(address):
        p = program(X_Forwarded_For=address, X_Forwarded_Proto="https")
        status = p.request("GET", "/.well-known/jmap")[0]
        p.close()
        return status

    assert status("192.0.2.7") == status("198.51.100.7") == 200
    ops_account(server, "networks", account.name, "192.0.2.0/24")
    assert status("198.51.100.7") in (401, 403)
    wait_until(lambda: status("192.0.2.7") == 200)
    ops_account(server, "block", account.name, "Please call us")
    wait_until(lambda: status("192.0.2.7") == 403)


@pytest.fixture
def one_session():
    s = serve("limits: {sessions-per-account: 1}\n").start()
    yield s
    assert s.stop() == 0
    s.remove()


def test_connections_count_as_sessions_of_the_account(one_session):
    own = one_session
    own.admin.add("joe", "pw")
    first, second = Jmap(own, "joe", "pw"), Jmap(own, "joe", "pw")
    first.session()
    assert second.request("GET", "/.well-known/jmap")[0] == 429
    first.close()
    wait_until(lambda: second.request("GET", "/.well-known/jmap")[0] == 200)
    second.close()


def test_no_push_subscription_can_be_made(program):
    (_, made, _), (_, there, _) = program().call(
        ["PushSubscription/set", {"create": {"a": {"url": "https://push.example.org/"}}}],
        ["PushSubscription/get", {"ids": None}])
    assert made["notCreated"]["a"]["type"] == "forbidden" and made["created"] is None
    assert there == {"list": [], "notFound": []}


def test_what_support_sees(server):
    joe = Person(server, "joe")
    p = Jmap(server, "joe", "pw", User_Agent="Mailer/3")
    p.session()
    assert "jmap 127.0.0.1 Mailer/3" in joe.screen()
    p.close()


def test_a_request_for_each_mistake(program):
    p = program()
    assert p.post(b"{")[1]["type"].endswith(":notJSON")
    assert p.post({"using": []})[1]["type"].endswith(":notRequest")
    assert p.post({"using": ["urn:x"], "methodCalls": []})[1]["type"].endswith(
        ":unknownCapability")
    status, problem = p.post(b'{"using":[],"methodCalls":[%s]}' % (b"{}," * 300000))
    assert (status, problem["limit"]) == (400, "maxSizeRequest")
    status, problem = p.post(b" " * 10000001)
    assert (status, problem["limit"]) == (413, "maxSizeRequest")


@pytest.mark.slow
def test_many_programs_at_once(program):
    """Each gets its own answers, on one connection or on several."""
    wrong = []

    def play(p, n):
        for i in range(50):
            said = {"n": n, "i": i, "long": "x" * (i * 997)}
            if p.call(["Core/echo", said]) != [["Core/echo", said, "0"]]:
                wrong.append((n, i))
    threads = [threading.Thread(target=play, args=(program(), n)) for n in range(8)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    assert not wrong


@pytest.mark.parametrize("odd", (
    b"GET / HTTP/1.1\nHost: a\n\n",
    b"POST /jmap/api HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n"
    b"\r\n0\r\n\r\nGET / HTTP/1.1\r\nHost: a\r\n\r\n",
    b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
))
def test_what_could_be_two_requests_is_none(server, odd):
    answer = say(server, odd)
    assert answer.startswith(b"HTTP/1.1 400 ") and answer.count(b"HTTP/1.1 ") == 1


def test_connections_are_counted(server, program):
    def sessions():
        return server.admin.metrics()["tidemark_jmap_sessions"]
    before = sessions()
    p = program()
    p.session()
    assert sessions() == before + 1
    p.close()
    wait_until(lambda: sessions() == before)


def test_the_operator_says_what_it_is_called(server, program):
    with open(server.config) as f:
        text = f.read()

    def reload(new):
        with open(server.config, "w") as f:
            f.write(new)
        server.signal(signal.SIGHUP)
    reload(text.replace("jmap: {", "jmap: {url: 'https://mail.example.org', "))
    p = program()
    wait_until(lambda: p.session()["apiUrl"] == "https://mail.example.org/jmap/api")
    reload(text)
    wait_until(lambda: p.session()["apiUrl"].startswith("http://127.0.0.1:"))
