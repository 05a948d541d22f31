"""What a stranger can find out, guess, or use up: little."""
import os
import re
import signal
import ssl
import subprocess
import threading
import time

import pytest

from lib import imapc
from lib.scram import Scram
from lib.server import ROOT, Server, issue, openssl

pytestmark = pytest.mark.tidemark_only


@pytest.fixture
def own_server():
    made = []

    def make(auth=None, extra=""):
        """`auth`: that group of the configuration, instead of the tests' own."""
        s = Server(extra=extra)
        made.append(s)
        s.write_config()
        if auth:
            edit(s, lambda text: re.sub(r"(?m)^auth: .*$", "auth: {%s}" % auth, text))
        return s.start()
    yield make
    for s in made:
        if s.running():
            s.stop()
        s.remove()


def edit(s, change):
    with open(s.config) as f:
        text = f.read()
    with open(s.config, "w") as f:
        f.write(change(text))


def client(s, port="imap", **kw):
    return imapc.Client(s.host, s.ports[port], **kw)


# --- who is there

def looks(s, name):
    """The salt and the iterations that SCRAM shows of a name."""
    seen = {}

    def remember(challenge):
        seen.update(x.split("=", 1) for x in challenge.decode().split(","))
        return b"*"
    c = client(s)
    c.authenticate("SCRAM-SHA-256", remember, initial=Scram(name, "x").first())
    c.close()
    return seen["s"], int(seen["i"])


def test_names_cannot_be_probed_after_a_change_of_iterations(own_server):
    """Old accounts keep their count and new ones have another; so do those that do not exist."""
    s = own_server(auth="iterations: 5000, failure_delay: 0, failure_delay_max: 0")
    for i in range(3):
        s.admin.add("old%d" % i, "pw")
    assert {looks(s, n)[1] for n in ("old0", "nobody", "somebody")} == {5000}
    s.stop()
    edit(s, lambda text: text.replace("5000", "7000"))
    s.start()
    s.admin.add("new", "pw")
    assert looks(s, "old0")[1] == 5000 and looks(s, "new")[1] == 7000
    unknown = {"user%d" % i: looks(s, "user%d" % i) for i in range(40)}
    assert {i for _, i in unknown.values()} == {5000, 7000}
    assert all(looks(s, n) == seen for n, seen in unknown.items())


# --- guessing

def test_many_guesses_at_once_are_no_faster(own_server):
    """40 wrong passwords at once: a few are looked at, a few wait, the others hear it at once.
    The user gets in meanwhile, also from the same address."""
    s = own_server(auth="plaintext_on_loopback: true, iterations: 4096, failure_delay: 1s, "
                        "failure_delay_max: 4s")
    s.admin.add("joe", "right")
    answers = []

    def guess(c):
        r = c.cmd("LOGIN joe wrong")
        answers.append((r.code, time.monotonic() - start))
    clients = [client(s) for _ in range(40)]
    start = time.monotonic()
    threads = [threading.Thread(target=guess, args=(c,)) for c in clients]
    for t in threads:
        t.start()
    while len(answers) < 24:  # those that hear it at once
        time.sleep(0.01)
    user = client(s)
    while not user.cmd("LOGIN joe right").ok:  # a guess may have taken the place for newcomers
        time.sleep(0.1)
        assert time.monotonic() - start < 15
    for t in threads:
        t.join(60)
    codes = [code for code, _ in answers]
    assert codes.count("AUTHENTICATIONFAILED") <= 16
    assert codes.count("LIMIT") >= 24
    assert len(codes) == 40


# --- using it up

def test_sessions_of_one_account_are_bounded(own_server):
    s = own_server(extra="limits: {sessions_per_account: 3}\n")
    s.admin.add("joe", "pw")
    s.admin.add("ann", "pw")
    joe = [client(s) for _ in range(4)]
    for c in joe[:3]:
        assert c.cmd("LOGIN joe pw").ok
    r = joe[3].cmd("LOGIN joe pw")
    assert r.no and r.code == "LIMIT"
    assert s.admin.metrics()["tidemark_imap_sessions_refused_total"] == 1
    assert client(s).cmd("LOGIN ann pw").ok
    joe[0].logout()
    end = time.monotonic() + 10
    while not joe[3].cmd("LOGIN joe pw").ok:
        assert time.monotonic() < end


# --- TLS

def test_cbc_is_not_spoken(server):
    tls = imapc.insecure_tls(maximum_version=ssl.TLSVersion.TLSv1_2)
    tls.set_ciphers("ECDHE-ECDSA-AES128-SHA256:ECDHE-ECDSA-AES256-SHA384:ECDHE-ECDSA-AES128-SHA")
    with pytest.raises(ssl.SSLError):
        client(server, "imaps", tls=tls)


def revoke(s, *names):
    """A new list of the test's CA, as clients.crl."""
    config = s.path("crl.cnf")
    with open(config, "w") as f:
        f.write("[ca]\ndefault_ca = a\n[a]\ndatabase = index\ndefault_md = sha256\n"
                "default_crl_days = 30\n")
    if not os.path.exists(s.path("index")):
        open(s.path("index"), "w").close()
    base = ("ca", "-config", config, "-keyfile", "ca.key", "-cert", "ca.pem")
    for name in names:
        openssl(*base, "-revoke", name + ".pem", cwd=s.folder)
    openssl(*base, "-gencrl", "-out", "clients.crl", cwd=s.folder)


def external(s, name):
    tls = imapc.insecure_tls(maximum_version=ssl.TLSVersion.TLSv1_2)
    tls.load_cert_chain(s.path(name + ".pem"), s.path(name + ".key"))
    return client(s, "imaps", tls=tls).authenticate("EXTERNAL", initial=b"").ok


def test_a_revoked_certificate_is_refused():
    s = Server()
    issue(s.folder, "bob")
    revoke(s)
    s.write_config()
    edit(s, lambda text: text.replace("client_ca:", 'client_crl: "%s", client_ca:'
                                      % s.path("clients.crl")))
    try:
        s.start()
        for name in ("alice", "bob"):
            s.admin.add(name, "pw")
            assert external(s, name)
        revoke(s, "bob")
        s.signal(signal.SIGHUP)
        s.wait_log('msg="reloaded"')
        assert external(s, "alice")
        with pytest.raises((ssl.SSLError, OSError, imapc.Closed)):
            external(s, "bob")
    finally:
        s.stop()
        s.remove()


# --- names

@pytest.mark.parametrize("name", ["-x", "..", "p\u0430ypal", "joe\ufe0f", "\uff4aoe", "joe\u2603"])
def test_new_accounts_have_names_that_can_be_told_apart(server, admin, name):
    status, body, _ = admin.request("POST", "/accounts", {"name": name, "password": "pw"})
    assert status == 400 and b"name" in body


def test_scripts_can_name_accounts_that_look_like_options(server, admin):
    """They may exist from before."""
    for name in ("-x", ".."):
        r = subprocess.run([os.path.join(ROOT, "ops", "account"), "delete", "--admin",
                            "%s:%d" % (server.host, server.ports["admin"]), "--", name],
                           stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=60)
        assert r.returncode != 0 and "no such account" in r.stderr, r.stderr
