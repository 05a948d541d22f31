"""People log in with their mail address: bert@example.org is bert, unless one is called so."""
import time
import timeit

import pytest

import dovecot_users
from lib import imapc
from lib.managesievec import Sieve, needs_worker, serve as serve_sieve
from lib.popc import Pop
from lib.server import Server
from lib.waiting import wait_until
from logins import connect, plain, scram, start

pytestmark = pytest.mark.tidemark_only


def ended(s):
    assert s.stop() == 0
    s.remove()


@pytest.fixture(scope="module")
def server():
    s = start(Server())
    for name in ("bert", "ernie", "ernie@example.org", "oscar@example.org"):
        s.admin.add(name, name + "-pw")
    yield s
    ended(s)


def test_an_address_opens_the_account(server):
    s = server
    marker = plain(s, "bert", "bert-pw").client
    marker.okay("CREATE bert-was-here")
    for name in ("bert@example.org", "Bert@EXAMPLE.org", "bert+shop@example.net"):
        r = plain(s, name, "bert-pw")
        assert r.ok, name
        assert r.client.okay('LIST "" bert-was-here').has("LIST")
        assert connect(s).cmd('LOGIN "%s" bert-pw' % name).ok
        assert scram(s, name, "bert-pw").ok
        assert not scram(s, name, "x").ok
        p = Pop(s.host, s.ports["pop3"])
        p.okay("USER " + name)
        p.okay("PASS bert-pw")
    phone = s.admin.checked("POST", "/accounts/bert/app-passwords", {"name": "phone"})["password"]
    assert plain(s, "bert@example.org", phone).ok


def test_what_is_no_address_of_an_account(server):
    for name in ("bert@elsewhere.example", "bert@", "@example.org", "bert+shop", "bert@a@b.org",
                 "nobody@example.org"):
        assert plain(server, name, "bert-pw").code == "AUTHENTICATIONFAILED", name


def test_an_account_that_is_called_so_decides_alone(server):
    s = server
    assert plain(s, "ernie@example.org", "ernie@example.org-pw").ok
    assert not plain(s, "ernie@example.org", "ernie-pw").ok
    assert not scram(s, "ernie@example.org", "ernie-pw").ok
    assert plain(s, "ernie@example.net", "ernie-pw").ok  # that is nobody's name
    assert plain(s, "oscar@example.org", "oscar@example.org-pw").ok
    assert not plain(s, "oscar", "oscar@example.org-pw").ok


def test_both_names_fail_together(server):
    """Who changes the spelling gains no free guesses."""
    s = server
    s.admin.add("kermit", "pw")
    for name in ("kermit", "kermit@example.org", "kermit+a@example.net"):
        assert not plain(s, name, "x").ok
    began = time.monotonic()
    assert not plain(s, "kermit+b@example.org", "x").ok
    assert time.monotonic() - began > 0.9


def test_accounts_with_whole_addresses_have_no_others():
    s = start(Server(), "recipients: whole-address")
    s.admin.add("bert", "pw")
    assert plain(s, "bert", "pw").ok
    assert not plain(s, "bert@example.org", "pw").ok
    ended(s)


def test_a_certificate_is_for_the_name_that_it_states(server):
    s = server
    s.admin.add("alice", "pw")
    tls = imapc.insecure_tls()
    tls.load_cert_chain(s.path("alice.pem"), s.path("alice.key"))
    c = imapc.Client(s.host, s.ports["imaps"], tls=tls)
    assert not c.authenticate("EXTERNAL", initial=b"alice@example.org").ok
    assert c.authenticate("EXTERNAL", initial=b"alice").ok


@needs_worker
def test_managesieve():
    s = start(serve_sieve())
    s.admin.add("bert", "pw")
    assert Sieve(s.host, s.ports["sieve"]).login("bert@example.org", "pw").ok
    assert not Sieve(s.host, s.ports["sieve"]).login("bert@example.org", "x").ok
    assert not Sieve(s.host, s.ports["sieve"]).login("bert@elsewhere.example", "pw").ok
    ended(s)


@pytest.mark.slow
def test_another_server_knows_the_address():
    """It alone decides then; and what time it takes tells nothing."""
    if not dovecot_users.here():
        pytest.skip("needs root, dovecot-core and dovecot-sqlite")
    d = dovecot_users.DovecotUsers(delay=2)
    d.set_users({"bert@example.org": "theirs"})
    d.start()
    s = start(Server(extra="""
users:
  dovecot-socket: %s
  dovecot-userdb-socket: %s
  create-accounts: true
""" % (d.path("tidemark-client"), d.path("tidemark-userdb"))))
    for name in ("bert", "ernie"):
        s.admin.add(name, "ours")
    wait_until(lambda: plain(s, "bert@example.org", "theirs").ok)
    s.admin.delete("bert@example.org")  # which was made by that
    assert not scram(s, "bert@example.org", "ours").ok
    assert not plain(s, "bert@example.org", "ours").ok
    assert plain(s, "ernie@example.org", "ours").ok and plain(s, "bert", "ours").ok
    took = {}
    for name in ("bert@example.org", "ernie@example.org", "nobody@example.org", "ernie", "nobody2"):
        began = time.monotonic()
        assert plain(s, name, "x").code == "AUTHENTICATIONFAILED"
        took[name] = time.monotonic() - began
    assert min(took.values()) > 0.5, took  # Dovecot's delay
    ended(s)
    d.stop()
    d.remove()


def test_time_does_not_tell_names(server):
    """An address that is an account, one that means one, and one of nobody: two rows are read."""
    s = server
    s.admin.add("gonzo", "pw")
    s.admin.add("piggy@example.org", "pw")
    kinds = ("gonzo%d@example.org", "gonzo@example.org", "piggy@example.org")
    reads = []
    for name in kinds:
        before = s.admin.metrics()
        assert not plain(s, name % 1 if "%" in name else name, "x").ok
        after = s.admin.metrics()
        reads.append(sum(after[k] - before.get(k, 0) for k in after
                         if k.startswith("tidemark_reads_total")))
    assert reads == [2, 2, 2]


def acl(c):
    return c.okay("GETACL Box").one("ACL").values[1:]


def test_sharing_with_an_address(server):
    """It is the account that would log in so."""
    s = server
    c = plain(s, "bert", "bert-pw").client
    c.okay("CREATE Box")
    for name, who in (("oscar@example.org", "oscar@example.org"), ("ernie@example.org", None),
                      ("ernie+shop@example.net", "ernie"), ("ERNIE", "ernie")):
        c.okay("SETACL Box %s lr" % name)
        assert acl(c)[2:] == [who or name, "lr"]
        c.okay("DELETEACL Box %s" % name)
        assert acl(c)[2:] == []
    c.okay("SETACL Box -ernie@example.net lr")
    assert acl(c)[2:] == ["-ernie", "lr"]
    c.okay("DELETEACL Box -ernie@example.net")
    assert c.cmd("SETACL Box bert@example.org lr").code == "CANNOT"  # the owner
    assert c.cmd("SETACL Box ernie@elsewhere.example lr").code == "NONEXISTENT"


@pytest.mark.ci
def test_who_tries_names_waits(server):
    """With however many connections; and stands in the log. Others share at once."""
    s = server
    s.admin.add("snoop", "pw")
    clients = [plain(s, "snoop", "pw").client for _ in range(8)]
    clients[0].okay("CREATE Box")
    tried, end = 0, time.monotonic() + 6
    waiting = {}
    while time.monotonic() < end:
        for c in clients:
            if c not in waiting:
                tried += 1
                waiting[c] = c.send("SETACL Box nobody%d lr" % tried)
        c = clients[tried % len(clients)]
        assert c.wait(waiting.pop(c)).code in ("NONEXISTENT", "LIMIT")
    answers = sum("asked for an account that does not exist" in line for line in s.logs)
    assert 3 <= answers <= 12
    s.wait_log("account=snoop name=nobody1")
    other = plain(s, "ernie", "ernie-pw").client
    other.okay("CREATE Box")
    assert min(timeit.repeat(lambda: other.okay("SETACL Box bert lr"), number=1, repeat=3)) < 1
