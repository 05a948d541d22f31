"""ManageSieve (RFC 5804): every command, what is refused, logins as for IMAP, several clients."""
import base64
import threading
import uuid

import pytest

from lib import imapc, scram
from lib.lmtpc import Lmtp
from lib.mails import simple_mail
from lib.managesievec import Sieve, literal, needs_worker, serve

pytestmark = [pytest.mark.tidemark_only, needs_worker]

KEEP = 'require ["fileinto"];\r\nfileinto "Lists";\r\n'


@pytest.fixture(scope="module")
def node():
    s = serve().start()
    s.admin.add("boss", "secret")
    yield s
    assert s.stop() == 0
    s.remove()


@pytest.fixture
def person(node):
    """A new account's name; the password is "pass"."""
    name = "p" + uuid.uuid4().hex[:12]
    node.admin.add(name, "pass")
    return name


@pytest.fixture
def connect(node):
    there = []

    def one(name=None):
        there.append(Sieve(node.host, node.ports["sieve"]))
        if name:
            assert there[-1].login(name, "pass").ok
        return there[-1]
    yield one
    for c in there:
        c.close()


def test_capabilities(connect, person):
    c = connect()
    before = c.capabilities(c.greeting)
    assert {"fileinto", "reject"} <= set(before["SIEVE"].split())
    assert {"PLAIN", "SCRAM-SHA-1"} <= set(before["SASL"].split())
    assert (before["VERSION"], before["STARTTLS"]) == ("1.0", None)
    assert before["MAXREDIRECTS"] == "0" and "NOTIFY" not in before  # there is no relay
    assert "OWNER" not in before
    assert c.login(person, "pass").ok
    after = c.capabilities()
    assert after["OWNER"] == person
    assert "STARTTLS" not in after
    assert after["SIEVE"] == before["SIEVE"]


def test_the_life_of_a_script(connect, person):
    c = connect(person)
    assert c.scripts() == []
    assert c.okay("HAVESPACE \"Lists\" 100")
    assert c.okay("PUTSCRIPT", "Lists", KEEP)
    assert c.okay("PUTSCRIPT", "Grüße \"1\"", "keep;\r\n")
    assert c.scripts() == ["Lists", 'Grüße "1"']
    assert c.okay("SETACTIVE", "Lists")
    assert c.scripts() == ["Lists*", 'Grüße "1"']
    assert c.okay("GETSCRIPT", "Lists").lines == [[KEEP.encode()]]
    assert c.okay("RENAMESCRIPT", "Lists", "All lists")
    assert c.scripts() == ["All lists*", 'Grüße "1"']
    assert c.cmd("DELETESCRIPT", "All lists").code == "ACTIVE"
    assert c.okay('SETACTIVE ""')
    assert c.okay("DELETESCRIPT", "All lists")
    assert c.scripts() == ['Grüße "1"']


def test_what_is_missing_or_there(connect, person):
    c = connect(person)
    assert c.okay("PUTSCRIPT", "a", "keep;")
    assert c.okay("PUTSCRIPT", "b", "keep;")
    for command in ("GETSCRIPT", "SETACTIVE", "DELETESCRIPT"):
        assert c.cmd(command, "x").code == "NONEXISTENT"
    assert c.cmd("RENAMESCRIPT", "x", "y").code == "NONEXISTENT"
    assert c.cmd("RENAMESCRIPT", "a", "b").code == "ALREADYEXISTS"
    assert c.cmd("PUTSCRIPT", "", "keep;").status == "NO"
    assert c.cmd("PUTSCRIPT", "a\nb", "keep;").status == "NO"
    assert c.cmd("PUTSCRIPT", "a", "").ok  # people empty the editor
    assert c.okay("GETSCRIPT", "a").lines == [[b""]]


def test_only_scripts_that_work_are_stored(connect, person):
    c = connect(person)
    assert c.okay("PUTSCRIPT", "a", "keep;\r\n")
    for command in (("PUTSCRIPT", "a"), ("CHECKSCRIPT",)):
        r = c.cmd(*command, "keep;\r\nkeep;\r\nnonsense;\r\n")
        assert r.status == "NO" and "line 3" in r.text, r
        r = c.cmd(*command, 'fileinto "x";\r\n')  # without its require
        assert r.status == "NO" and "line 1" in r.text, r
    assert c.okay("CHECKSCRIPT", KEEP)
    assert c.okay("GETSCRIPT", "a").lines == [[b"keep;\r\n"]]
    assert c.scripts() == ["a"]


def test_a_script_that_includes_another(connect, person):
    """It may come later (RFC 6609 3.2); a mistake in it is told."""
    c = connect(person)
    main = 'require "include"; include "part";'
    assert c.okay("PUTSCRIPT", "main", main).code == "WARNINGS"
    assert c.okay("PUTSCRIPT", "part", "keep;")
    assert c.okay("PUTSCRIPT", "main", main).code is None


def test_quotas(connect, person):
    c = connect(person)
    assert c.cmd('HAVESPACE "big" 1000000000').code == "QUOTA/MAXSIZE"
    big = "# %s\r\n" % ("x" * 70) * 5000
    assert c.cmd("PUTSCRIPT", "big", big).code == "QUOTA/MAXSIZE"
    assert c.cmd("CHECKSCRIPT", big).ok  # it has no quota (RFC 5804 2.12)
    big = big[:250000] + "\r\nkeep;\r\n"
    assert c.okay("PUTSCRIPT", "big", big)
    assert c.okay("GETSCRIPT", "big").lines == [[big.encode()]]
    for i in range(99):
        c.send(b"PUTSCRIPT %s %s\r\n" % (literal(str(i)), literal("keep;")))
    assert all(c.answer().ok for _ in range(99))
    assert c.cmd("PUTSCRIPT", "more", "keep;").code == "QUOTA/MAXSCRIPTS"
    assert c.cmd('HAVESPACE "more" 5').code == "QUOTA/MAXSCRIPTS"


def test_bad_input(connect, person):
    c = connect(person)
    for command in ("FOO", "GETSCRIPT", "LOGOUT now", 'GETSCRIPT "a', "HAVESPACE a b"):
        r = c.cmd(command)
        assert r.status == "NO" and r.text, command
    assert c.okay("NOOP", "tag \"1\"").code == 'TAG "tag \\"1\\""'
    c.send(b"\r\nnoop\n")  # blank lines, and those who forget the CR
    assert c.answer().ok
    for _ in range(30):
        c.send(b"FOO\r\n")
    said = [c.answer().status for _ in range(21)]
    assert said == ["NO"] * 20 + ["BYE"]


def test_strangers_have_no_scripts(connect):
    c = connect()
    for command in ("LISTSCRIPTS", 'GETSCRIPT "a"', 'HAVESPACE "a" 1', "UNAUTHENTICATE"):
        assert c.cmd(command).status == "NO"
    c.send(b"NOOP {100000+}\r\n")
    assert c.answer().status == "BYE"


def test_starttls(connect, person):
    c = connect()
    c.start_tls(imapc.insecure_tls())  # whereupon the capabilities come again
    assert "STARTTLS" not in c.capabilities(c.greeting)
    assert "SCRAM-SHA-256-PLUS" in c.capabilities(c.greeting)["SASL"]
    assert c.login(person, "pass").ok
    assert c.cmd("STARTTLS").status == "NO"


def test_logins(connect, person):
    c = connect()
    assert c.login(person, "wrong").status == "NO"
    assert c.cmd("AUTHENTICATE", "FOO").status == "NO"
    assert c.login("%s*boss" % person, "secret").ok  # a master user
    assert c.capabilities()["OWNER"] == person
    assert c.login(person, "pass").status == "NO"
    assert c.okay("UNAUTHENTICATE")
    assert c.cmd("LISTSCRIPTS").status == "NO"
    assert c.login(person, "pass").ok


@pytest.mark.parametrize("response", [b'"a" "b"', b'"a', b"{3+}\r\nabc d", b"", b"{x}"])
def test_responses_that_are_no_string(connect, person, response):
    """What a stranger says must not end the server."""
    c = connect()
    c.send(b'AUTHENTICATE "PLAIN"\r\n')
    assert c.value() == b"" and c.value() is None
    c.send(response + b"\r\n")
    assert c.answer().text == "Malformed authentication response"
    assert c.login(person, "pass").ok


def test_scram_ends_with_the_ok(connect, person):
    """The server's last words come with it; clients that check them know who it is."""
    c = connect()
    client = scram.Scram(person, "pass")
    c.send(b'AUTHENTICATE "SCRAM-SHA-256" %s\r\n' % literal(base64.b64encode(client.first())))
    c.send(literal(base64.b64encode(client.final(base64.b64decode(c.value())))) + b"\r\n")
    assert c.value() is None
    r = c.answer()
    assert r.ok and r.code.startswith('SASL "')
    client.check(base64.b64decode(r.code[6:-1]))


def test_a_new_password_ends_sessions(node, connect, person):
    c = connect(person)
    node.admin.passwd(person, "new")
    assert c.answer().status == "BYE"


def test_two_clients_at_once_lose_nothing(connect, person):
    """Each change is made to the list as the other has left it."""
    def put(c, names):
        for name in names:
            assert c.cmd("PUTSCRIPT", name, "keep;\r\n").ok
    clients = [connect(person), connect(person)]
    threads = [threading.Thread(target=put, args=(c, ["%d-%d" % (i, n) for n in range(15)]))
               for i, c in enumerate(clients)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    assert len(clients[0].scripts()) == 30


def test_the_active_script_filters(node, connect, person):
    c = connect(person)
    mails = imapc.Client(node.host, node.ports["imap"])
    mails.login(person, "pass")
    for name in ("One", "Two"):
        text = 'require ["fileinto", "mailbox"]; fileinto :create "%s";\r\n' % name
        assert c.okay("PUTSCRIPT", name, text)
    for name, box in (("One", "One"), ("Two", "Two"), ("", "INBOX")):
        assert c.okay("SETACTIVE", name)
        with Lmtp(node.host, node.ports["lmtp"]) as lmtp:
            lmtp.lhlo()
            assert [r.code for r in lmtp.deliver([person], simple_mail())[1]] == [250]
        assert mails.okay("STATUS %s (MESSAGES)" % box).one("STATUS").values[1][1] == 1


def test_nothing_is_stored_that_an_older_node_could_lose():
    """Its leaders would not see that two change the list at once."""
    s = serve()
    s.env["TIDEMARK_PROTOCOL"] = "1"
    s.start()
    s.admin.add("ann", "pass")
    c = Sieve(s.host, s.ports["sieve"])
    assert c.login("ann", "pass").ok
    assert "finalize" in c.cmd("PUTSCRIPT", "a", KEEP).text
    assert c.scripts() == []
    assert s.stop() == 0
    s.remove()


def test_scripts_survive_a_restart(node, connect, person):
    c = connect(person)
    assert c.okay("PUTSCRIPT", "a", KEEP)
    assert c.okay("SETACTIVE", "a")
    node.kill()
    node.start()
    c = connect(person)
    assert c.scripts() == ["a*"]
    assert c.okay("GETSCRIPT", "a").lines == [[KEEP.encode()]]


def test_logout(connect, person):
    c = connect(person)
    c.send(b"LOGOUT\r\nLISTSCRIPTS\r\n")
    assert c.answer().ok
    with pytest.raises(EOFError):
        c.answer()
